"""No output of any command has a confidential value of its input, also not in base64."""

import os
import re
import shlex
from pathlib import Path

import pytest

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.systems.kubernetes.objects.confidential import Concealer
from tests.attacks.inputs import run_once_without_faults
from tests.commands import run
from tests.confidential import inputs
from tests.confidential.markers import FIELDS, PREFIX, Markers, encode, find_markers

FILES = {"--report": "page.html", "--junit": "junit.xml", "--sarif": "results.sarif"}
QUICK = "two_values_at_one_revision"
WITHOUT_OBJECTS = {
    "adapters",
    "bugs",
    "compare",
    "doctor",
    "envtest",
    "help",
    "prove",
    "recorder",
    "simulate",
    "spec",
}
EXEMPT = {
    "record": "the manual lists its files, and its own tests cover the fields that it omits",
}


def list_formats(line):
    """Return a command line once for text and all files, and once for JSON, as far as the command has them."""
    name, *words = shlex.split(line)
    command = cli.commands[name].commands[words[0]] if name == "conform" else cli.commands[name]
    options = set() if "--describe" in words else {option for parameter in command.params for option in parameter.opts}
    end = words.index("--") if "--" in words else len(words)
    formats = [[*(f"{option}=out/{file}" for option, file in FILES.items() if option in options), *options & {"--verbose"}]]
    if "--json" in options:
        formats.append(["--json"])
    return [[name, *words[:end], *chosen, *words[end:]] for chosen in formats]


def find_leaks(name, seed, *patches):
    """Run the commands of an input, and return the first marker in each output that has one."""
    Path("out").mkdir()
    leaks = {}
    for line, codes in inputs.INPUTS[name](Markers(seed)):
        for arguments in list_formats(line):
            done = run(arguments, variables=os.environ | {"GITHUB_ACTIONS": "true"}, patches=(run_once_without_faults, *patches))
            assert done.returncode in codes, f"{line}: {done.stdout}{done.stderr}"
            outputs = {path.name: path.read_text() for path in Path("out").rglob("*") if path.is_file()}
            outputs["JSON" if "--json" in arguments else "text"] = done.stdout + done.stderr
            leaks |= {(arguments[0], output): found[0] for output, text in outputs.items() if (found := find_markers(text))}
    return leaks


@pytest.fixture(autouse=True)
def _folder(tmp_path, monkeypatch):
    pytest.importorskip("jinja2")
    monkeypatch.chdir(tmp_path)


def list_cases():
    for name in inputs.INPUTS:
        for seed in range(1, FIELDS + 1):
            marks = pytest.mark.slow if seed > 1 else () if name == QUICK else pytest.mark.long
            yield pytest.param(name, seed, marks=marks)


@pytest.mark.parametrize(("name", "seed"), [*list_cases()])
def test_no_output_has_a_marker(name, seed):
    leaks = find_leaks(name, seed)
    assert not leaks, "\n".join(f"{output}: {text!r}" for output, text in leaks.items())


def hide_nothing():
    Concealer.hide = lambda _, value: value


def test_without_the_concealer_each_format_has_a_marker():
    assert {output for _, output in find_leaks(QUICK, 1, hide_nothing)} == {"text", "JSON", *FILES.values()}


@pytest.mark.parametrize("before", ["", "a", "ab"])
def test_a_marker_is_found_at_any_offset_in_base64(before):
    assert find_markers(encode(f"{before}{PREFIX}rest"))


def test_each_command_has_an_input_or_a_reason():
    source = Path(inputs.__file__).read_text()
    assert {name for name in cli.commands if not re.search(f'(yield f?|for command in .*)"{name}[ "]', source)} == {
        *WITHOUT_OBJECTS,
        *EXEMPT,
    }
