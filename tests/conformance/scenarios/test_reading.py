"""Scenario files: what people write is read as they mean it, or rejected with the field and its line."""

import re
from itertools import pairwise
from pathlib import Path

import pytest

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import load

OWN = """system: register
size:
  servers: 1
  clients: 2
expected: holds
"""
VIOLATED = OWN.replace("holds", "violated")


def written(folder: Path, text: str | bytes) -> str:
    path = folder / "own.yaml"
    path.write_bytes(text.encode() if isinstance(text, str) else text)
    return str(path)


def reject(folder: Path, text: str | bytes, place: str, fact: str = "") -> str:
    """Return the error for a file, which must be about this place in it. Long lists of known names are cut."""
    path = written(folder, text)
    with pytest.raises(InvalidInput) as rejected:
        load(path)
    assert str(rejected.value).startswith(f"{path}{place}: ")
    assert fact in str(rejected.value).removeprefix(path)
    return re.sub(r"((?:[\w.-]+, ){3})(?:[\w.-]+, ){5,}[\w.-]+", r"\1...", str(rejected.value))


WRONG = {
    "empty": ("", ""),
    "a list": ("[]", ""),
    "a long word": ("x" * 80, "", f"'{'x' * 59}...'"),
    "no system": ("expected: holds", "", "key system"),
    "a property that holds": ("system: register\nproperty: reads_a_write", ":2: property"),
    "a misspelt bug": ("system: raft\nbugs: [vote_granted_twise]", ":2: bugs[0]", "mean vote_granted_twice"),
    "a foreign bug": ("system: failover\nbugs:\n- controller-stale-leader\n- vote_granted_twice", ":4: bugs[1]", "of raft"),
    "an open list": (OWN + "system: [", ":6"),
    "an unknown key": (OWN + "colour: green\n", ":6: colour"),
    "a misspelt key": (OWN + "propery: x\n", ":6: propery", "mean property?"),
    "a misspelt system": (OWN.replace("register", "rafft"), ":1: system", "mean raft?"),
    "a misspelt size": (OWN.replace("servers", "server"), ":3: size.server", "mean servers?"),
    "a word as a size": (OWN.replace("servers: 1", "servers: many"), ":3: size.servers"),
    "a boolean as a size": (OWN.replace("servers: 1", "servers: true"), ":3: size.servers"),
    "too small a size": (OWN.replace("servers: 1", "servers: 0"), ":3: size.servers"),
    "too large a size": (OWN.replace("servers: 1", "servers: 99999999999999999999999"), ":3: size.servers"),
    "a misspelt verdict": (OWN.replace("holds", "hold"), ":5: expected"),
    "an unknown specification": (OWN + "refines: [raft, paxos]\n", ":6: refines[1]"),
    "bugs of a system without any": (OWN + "bugs: [no_fencing]\n", ":6: bugs"),
    "the same as faults": (OWN + "faults: [no_fencing]\n", ":6: bugs"),
    "a command as a node": (OWN + "node: python my_raft.py\n", ":6: node"),
    "an unknown size of a control": (VIOLATED + "bug: {control: {masters: 1}}\n", ":6: bug.control.masters"),
    "a boolean in a control": (VIOLATED + "bug: {control: {servers: true}}\n", ":6: bug.control.servers"),
    "an unknown specification of a bug": (VIOLATED + "bug: {refused_by: {paxos: prepare}}\n", ":6: bug.refused_by.paxos"),
    "an unknown size of a count": (OWN + "distinct:\n- {size: {client: 3}, states: 1}\n", ":7: distinct[0].size.client"),
    "a count without states": (OWN + "distinct:\n- {size: {}}\n", ":7: distinct[0]"),
}


@pytest.mark.parametrize("case", WRONG.values(), ids=WRONG)
def test_an_error_names_the_field_and_its_line(screen, tmp_path: Path, case: tuple) -> None:
    screen(reject(tmp_path, *case))


AMBIGUOUS = {
    "a repeated key": (OWN + "system: raft\n", ":6: system", "line 1"),
    "a repeated size": (OWN.replace("  clients: 2", "  servers: 2"), ":4: size.servers", "line 3"),
    "octal": (OWN.replace("2", "010"), ":4: size.clients", "decimal"),
    "base 60": (OWN.replace("2", "1:30"), ":4: size.clients", "decimal"),
    "base 60 with a fraction": (OWN.replace("2", "1:30.5"), ":4: size.clients", "decimal"),
}


@pytest.mark.parametrize("case", AMBIGUOUS.values(), ids=AMBIGUOUS)
def test_what_yaml_would_silently_change_is_an_error(screen, tmp_path: Path, case: tuple) -> None:
    screen(reject(tmp_path, *case))


HOSTILE = {
    "an alias": (OWN + "x: &a [1]\ny: *a\n", ":7", "aliases"),
    "nested aliases": ("a: &a [x, x]\n" + "".join(f"{b}: &{b} [*{a}, *{a}]\n" for a, b in pairwise("abcdefghi")), ":2"),
    "a tag of Python": ("!!python/object/apply:os.system ['true']", ":1", "YAML"),
    "two documents": ("a: 1\n---\nb: 2\n", ":2"),
    "two values": ("{}\n{}\n", ":2"),
    "NUL": ("\x00", ":1", "NUL"),
    "too long": ("x" * (2 << 20), "", "at most"),
    "too deep": ("[" * 100_000, "", "nested"),
    "Latin-1": (OWN.encode() + b"# caf\xe9\n", "", "YAML"),
}


@pytest.mark.parametrize("case", HOSTILE.values(), ids=HOSTILE)
def test_hostile_files_are_rejected(screen, tmp_path: Path, case: tuple) -> None:
    screen(reject(tmp_path, *case))


@pytest.mark.parametrize(
    "text",
    [
        "# clients read & write; all * of them\n" + OWN,
        VIOLATED + "property: 'reads & writes * all'\n",
        OWN.replace("\n", "\r\n"),
        b"\xef\xbb\xbf" + OWN.encode(),
        OWN.encode("utf-16"),
        b"\xfe\xff" + OWN.encode("utf-16-be"),
        OWN.replace("clients: 2", "clients: 0x2"),
        OWN.replace("clients: 2", "clients: +2"),
        "---\n" + OWN + "...\n",
    ],
)
def test_ordinary_files_are_read_as_people_save_them(tmp_path: Path, text: str | bytes) -> None:
    assert load(written(tmp_path, text)).size == {"servers": 1, "clients": 2}


@pytest.mark.parametrize(
    ("name", "problem"),
    [
        ("raft-election", "did you mean raft-elections or "),
        ("two_phase_commit", "did you mean two-phase-commit?"),
        ("xyzzy", "`kubeproof explore --list` prints"),
        ("/nonexistent.yaml", "expected a scenario's file: No such file or directory"),
    ],
)
def test_an_unknown_name_gets_close_matches(name: str, problem: str) -> None:
    with pytest.raises(InvalidInput) as rejected:
        load(name)
    assert problem in str(rejected.value)
    assert len(str(rejected.value)) < 250


def test_a_scenario_is_expected_to_hold_by_default(tmp_path: Path) -> None:
    assert load(written(tmp_path, "system: register")).expected == "holds"


@pytest.mark.parametrize(
    ("setting", "problem"),
    [("workload=daemonset", "expected one of replicaset, "), ("replicas=-1", "a number from 1 to 64, got 'replicas=-1'")],
)
def test_a_wrong_setting_gets_the_possible_values(setting: str, problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        load("failover", [setting])
