"""Machine code is never older than its sources, needs no folder that can be written, and is not made where nobody explores."""

import ast
import json
import mmap
import os
import shutil
import subprocess
import sys
from pathlib import Path

import numpy as np
import pytest

from kubeproof.conformance.explore import seen
from kubeproof.conformance.explore.compiled.compiling import compiler as search_compiler
from kubeproof.conformance.run.disk import compiling as run_compiling
from kubeproof.conformance.run.disk.compiling import FOLDERS_MAX, Compiler
from tests import commands

ROOT = Path(__file__).parents[3]
COMMAND = "from kubeproof.conformance.cli import main; main()"
ALWAYS_COMPILED = "from kubeproof.conformance.explore.compiled.compiling import interpreter; interpreter.patience = 0"


def run(folder: Path, program: str, *arguments: str) -> subprocess.CompletedProcess[str]:
    """Run a program with the package in this folder."""
    environment = os.environ | {"PYTHONPATH": str(folder)}
    return subprocess.run(
        [sys.executable, "-c", program, *arguments], env=environment, capture_output=True, text=True, check=False
    )


def test_each_change_of_a_compiled_source_has_a_folder_of_its_own(tmp_path: Path) -> None:
    sources = tmp_path / "compiled"
    shutil.copytree(search_compiler.sources, sources, ignore=shutil.ignore_patterns("__pycache__"))
    other = tmp_path / "other.py"
    other.write_text("")

    def folder() -> Path | None:
        return Compiler(sources, other).folder

    found = [folder()]
    assert folder() == found[0]
    for path in (*sorted(sources.glob("*.py")), other):
        path.write_text(path.read_text() + "\n")
        found.append(folder())
    assert None not in found
    assert len({*found}) == len(found) > 3


@pytest.mark.slow
def test_a_change_in_what_a_compiled_function_calls_is_noticed(tmp_path: Path) -> None:
    package = tmp_path / "kubeproof"
    for name in ("conformance", "impl", "models"):
        shutil.copytree(ROOT / name, package / name, ignore=shutil.ignore_patterns("__pycache__"))
    shutil.copy(ROOT / "__init__.py", package)
    explore = f"{ALWAYS_COMPILED}; {COMMAND}", "explore", "--json", "two-phase-commit"
    done = run(tmp_path, *explore)
    assert json.loads(done.stdout)["distinct"] == 288
    assert done.stderr.count("compiling the search") == 1
    assert "compiling" not in run(tmp_path, *explore).stderr

    successors = package / "conformance/explore/compiled/simple.py"
    source, end = successors.read_text(), "    return pending if complete else -1\n"
    assert source.count(end) == 1
    successors.write_text(source.replace(end, "    batch.tally[:] = 0\n    return 0 if complete else -1\n"))
    done = run(tmp_path, *explore)
    found = json.loads(done.stdout)
    assert (found["verdict"], found["property"], found["distinct"]) == ("violated", "pinned_count", 1)
    assert "compiling the search" in done.stderr


def test_compiled_sources_depend_on_no_others() -> None:
    """Else their digest would not notice all changes."""
    for path in search_compiler.sources.glob("*.py"):
        imported = [each.module or "" for each in ast.walk(ast.parse(path.read_text())) if isinstance(each, ast.ImportFrom)]
        own = [name for name in imported if name.startswith("kubeproof") and "explore.compiled" not in name]
        assert own == (["kubeproof.conformance.run.disk.compiling"] if path.name == "compiling.py" else [])


def test_where_nothing_can_be_written_functions_are_compiled_all_the_same(
    monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.setattr(Compiler, "places", lambda _: [Path(os.devnull, "compiled")])
    monkeypatch.setattr(run_compiling, "locate_cache_folder", lambda name: Path(os.devnull, name))
    compiler = Compiler(search_compiler.sources, module=__name__, work="a test")
    assert compiler.folder is None

    def twice(number: int) -> int:
        return 2 * number

    assert compiler()(twice)(21) == 42
    assert f"compiling a test, in every run, as {os.devnull}/compiled cannot be written" in capsys.readouterr().err


def test_folders_of_old_versions_are_removed(tmp_path: Path) -> None:
    for number in range(FOLDERS_MAX + 3):
        assert run_compiling._is_writable(tmp_path / str(number))
        os.utime(tmp_path / str(number), (number, number))
    assert run_compiling._is_writable(tmp_path / "new")
    left = {path.name for path in tmp_path.iterdir()}
    assert len(left) == FOLDERS_MAX
    assert {"new", str(FOLDERS_MAX + 2)} <= left


SYSTEMS = [
    ".".join(path.relative_to(ROOT).with_suffix("").parts)
    for folder in ("systems", "sweep", "designs", "conform/cluster/comparison", "conform/cluster/trace")
    for path in sorted((ROOT / "conformance" / folder).rglob("*.py"))
    if path.stem != "__init__" and path.parent.name not in ("compiled", "records", "excerpt")  # these have compiled arrays
]


def test_what_explores_nothing_imports_no_numba(tmp_path: Path) -> None:
    ends = "\nimport sys; assert 'numba' not in sys.modules"
    imports = "".join(f"import kubeproof.{name}\n" for name in SYSTEMS)
    assert run(tmp_path, imports + ends).returncode == 0
    command = "import sys\nfrom kubeproof.conformance.cli.main import cli\ncli(standalone_mode=False)" + ends
    listed = run(tmp_path, command, "explore", "--list")
    assert "two-phase-commit" in listed.stdout
    assert listed.returncode == 0, listed.stderr
    explored = commands.run(["explore", "--json", "register-two-servers"], tmp_path)
    replayed = run(tmp_path, command, "replay", json.loads(explored.stdout)["counterexample"])
    assert "REPRODUCED" in replayed.stdout
    assert replayed.returncode == 0, replayed.stderr


def test_a_small_search_imports_no_numba(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Not even with many threads, for which the table of fingerprints is larger."""
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(tmp_path))
    program = """
import sys
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
print(explore("two-phase-commit", (), Limits(), How(threads=16)).details["distinct"], "numba" in sys.modules)
"""
    done = run(tmp_path, program)
    assert (done.stdout, done.stderr) == ("288 False\n", "")


def test_a_kernel_without_huge_pages_will_do(monkeypatch: pytest.MonkeyPatch) -> None:
    class Memory(mmap.mmap):
        def madvise(self, *_: int) -> None:
            raise OSError(22, "Invalid argument")

    monkeypatch.setattr(mmap, "mmap", Memory)
    table = seen.VisitedStates()
    table.table.words[0] = np.uint64(7)
    table.reserve(2 * seen.SLOTS_MIN)
    assert np.count_nonzero(table.table.words) == 1
