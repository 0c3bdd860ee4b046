"""Every console example in docs/ is run, and prints what it says it prints. packaging/test_installers.py runs the README's.

In a block marked `console`, a line `$ command` is run from the project's root with .venv/bin first on the path; the lines behind
it are its expected output, where `...` stands for anything. `console exit=1` names another exit code than 0. A block whose
language is followed by a file's name is an excerpt of it.

The commands of a block marked `console session` belong together, and run in an empty folder, or in a copy of docs/examples. One
that ends with & runs until the end of the block, and its output is its first line. `exit=1` is about the last command. A block
marked `console continued` continues the session before it.

A command that is nothing but a call of kubeproof needs no shell: it runs in a fork of a process that has imported everything.
"""

import doctest
import os
import re
import shlex
import shutil
import subprocess
import sys
from contextlib import ExitStack
from importlib.util import find_spec
from pathlib import Path
from typing import NamedTuple

import pytest

from kubeproof.conformance.nodes.catalogue import explain_not_installed
from tests import commands
from tests.blocks import read_block
from tests.conformance.record.etcd import put_fixed_etcd_first
from tests.timing import TIMEOUT_S

ROOT = Path(__file__).parent.parent
BLOCK = re.compile(r"^```console(?: exit=(\d+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)
SESSION = re.compile(r"^```console (session|continued)(?: exit=(\d+))?\n(.*?)^```$", re.MULTILINE | re.DOTALL)
EXCERPT = re.compile(r"^```\w+ (\S+\.\w+)\n(.*?)^```$", re.MULTILINE | re.DOTALL)
CALL = re.compile(r"kubeproof( [^|;&<>()$]*)?")
"""A command in which a shell has nothing to do but to split it, once variables are replaced."""
PROGRESS = re.compile(r"^\d+ of \d+ searches have finished\n", re.MULTILINE)
"""Only a slow machine prints this."""
PAGES = [*sorted(ROOT.glob("*.md")), *sorted(ROOT.glob("docs/**/*.md")), *sorted(ROOT.glob("findings/*.md"))]


class Example(NamedTuple):
    page: str
    command: str
    output: str
    exit_code: int


def commands_in(page: Path, block: str, code: str = "") -> list[Example]:
    parts = [part.partition("\n") for part in re.split(r"^\$ ", block, flags=re.MULTILINE)[1:]]
    return [Example(str(page.relative_to(ROOT)), command, output, int(code or 0)) for command, _, output in parts]


def read_examples(page: Path) -> list[Example]:
    return [each for code, block in BLOCK.findall(page.read_text()) for each in commands_in(page, block, code)]


def read_sessions(page: Path) -> list[list[Example]]:
    found: list[list[Example]] = []
    for mark, code, block in SESSION.findall(page.read_text()):
        *before, last = commands_in(page, block)
        if mark == "session":
            found.append([])
        found[-1] += [*before, last._replace(exit_code=int(code or 0))]
    return found


def pytest_generate_tests(metafunc: pytest.Metafunc) -> None:
    """Give each case only its place, so that it opens its own page.

    If the import of this module read the pages, `make test-changed` would run all examples after an edit of any one.
    """
    if metafunc.function is test_example:
        cases = [make_case(page, number, [each]) for page in PAGES for number, each in enumerate(read_examples(page))]
        metafunc.parametrize(("page", "number"), cases)
    elif metafunc.function is test_session:
        cases = [make_case(page, number, each) for page in PAGES for number, each in enumerate(read_sessions(page))]
        metafunc.parametrize(("page", "number"), cases)


def make_case(page: Path, number: int, examples: list[Example]) -> object:
    marks = []
    if any("kopf run" in example.command for example in examples):  # kopf takes two seconds of processor time for each start.
        marks = [pytest.mark.slow, pytest.mark.skipif(not find_spec("kopf"), reason="no kopf is installed")]
    return pytest.param(page, number, marks=marks, id=f"{examples[0].page}: {examples[0].command[:50]}")


def environment(folder: Path) -> dict[str, str]:
    changed = {"PATH": f"{Path(sys.executable).parent}:{os.environ['PATH']}", "TMPDIR": str(folder)}
    return {name: value for name, value in os.environ.items() if name != "PYTHONDONTWRITEBYTECODE"} | changed


def check_output(example: Example, output: str) -> None:
    flags = doctest.ELLIPSIS | doctest.NORMALIZE_WHITESPACE
    assert doctest.OutputChecker().check_output(example.output, output, flags), f"{example.command}: {output}"


@pytest.mark.long
def test_example(page: Path, number: int, tmp_path: Path) -> None:
    example = read_examples(page)[number]
    variables = environment(tmp_path)
    if "record etcd" in example.command:
        variables = put_fixed_etcd_first(variables, tmp_path / "bin")
    for node in re.findall(r"--node (\S+)", example.command):
        if why := explain_not_installed(node):
            pytest.skip(why)
    run(example, ROOT, variables)


def run(example: Example, folder: Path, variables: dict[str, str]) -> None:
    command = example.command.replace("$TMPDIR", variables["TMPDIR"])
    if CALL.fullmatch(command):
        done = commands.run(shlex.split(command)[1:], folder, variables)
    else:
        done = subprocess.run(
            ["bash", "-c", command],
            cwd=folder,
            env=variables,
            capture_output=True,
            text=True,
            timeout=TIMEOUT_S,
            check=False,
        )
    output = done.stdout + PROGRESS.sub("", done.stderr)
    assert done.returncode == example.exit_code, output
    check_output(example, output)


@pytest.mark.long
def test_session(page: Path, number: int, tmp_path: Path) -> None:
    session = read_sessions(page)[number]
    for program in ("kubectl", "etcdctl", "helm"):
        if any(example.command.startswith(f"{program} ") for example in session) and shutil.which(program) is None:
            pytest.skip(f"no {program} is installed")
    variables = environment(tmp_path) | {"HOME": str(tmp_path)}
    if "a copy of `docs/examples`" in page.read_text():
        shutil.copytree(ROOT / "docs" / "examples", tmp_path, dirs_exist_ok=True)
    if session[0].page == "docs/failover.md":
        shutil.copytree(ROOT / "conformance" / "cli" / "examples", tmp_path, dirs_exist_ok=True)
        (tmp_path / "fixed.yaml").write_text(read_block("docs/failover.md", "closes-connections: true"))
    if session[0].page == "docs/start.md":
        (tmp_path / "web.yaml").write_text(read_block("docs/start.md", "kind: Deployment"))
    with ExitStack() as at_the_end:
        for example in session:
            if not example.command.endswith("&"):
                run(example, tmp_path, variables)
                continue
            program = ["bash", "-c", f"exec {example.command.rstrip(' &')}"]
            process = at_the_end.enter_context(
                subprocess.Popen(program, cwd=tmp_path, env=variables, stdout=subprocess.PIPE, text=True)
            )
            at_the_end.callback(process.terminate)
            assert process.stdout
            check_output(example, process.stdout.readline())


def test_excerpts_are_in_their_files() -> None:
    excerpts = [(str(page.relative_to(ROOT)), *found) for page in PAGES for found in EXCERPT.findall(page.read_text())]
    assert "CONTRIBUTING.md" in {page for page, _, _ in excerpts}
    assert [f"{page} misquotes {file}" for page, file, text in excerpts if text not in (ROOT / file).read_text()] == []


def test_there_are_examples() -> None:
    """Since this reads every page, `make test-changed` also finds the first example of one."""
    assert ROOT / "docs/verdicts.md" in [page for page in PAGES if read_examples(page)]
    assert ROOT / "docs/start.md" in [page for page in PAGES if read_sessions(page)]
