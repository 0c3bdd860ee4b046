"""Scenario files: what people write is read as they mean it, or rejected with the field and its line."""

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


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        ("", ": expected keys and values, got nothing"),
        ("[]", ": expected keys and values, got []"),
        ("x" * 80, f": expected keys and values, got '{'x' * 59}...'"),
        ("expected: holds", ": expected the key system, there is none"),
        ("system: register\nproperty: reads_a_write", ":2: property: expected `expected: violated` "),
        ("system: raft\nbugs: [vote_granted_twise]", "got 'vote_granted_twise', did you mean vote_granted_twice"),
        (
            "system: failover\nbugs:\n- controller-stale-leader\n- vote_granted_twice",
            ":4: bugs[1]: expected a bug of the system failover (`kubeproof bugs --list` lists all), "
            "got 'vote_granted_twice', a bug of raft",
        ),
        (OWN + "system: [", ":6: "),
        (OWN + "colour: green\n", ":6: colour: expected one of system, expected, size, "),
        (OWN + "propery: x\n", "did you mean property?"),
        (OWN.replace("register", "rafft"), ":1: system: expected one of "),
        (OWN.replace("register", "rafft"), "got 'rafft', did you mean raft?"),
        (OWN.replace("servers", "server"), ":3: size.server: expected one of servers, clients, did you mean servers?"),
        (OWN.replace("servers: 1", "servers: many"), ":3: size.servers: expected a number, got 'many'"),
        (OWN.replace("servers: 1", "servers: true"), ":3: size.servers: expected a number, got True"),
        (OWN.replace("servers: 1", "servers: 0"), ":3: size.servers: expected 1 to "),
        (OWN.replace("servers: 1", "servers: 99999999999999999999999"), ":3: size.servers: expected 1 to "),
        (
            OWN.replace("holds", "hold"),
            ":5: expected: expected one of holds, violated, ",
        ),
        (OWN + "refines: [raft, paxos]\n", ":6: refines[1]: expected one of raft, "),
        (OWN + "bugs: [no_fencing]\n", ":6: bugs: expected none for the system register"),
        (OWN + "faults: [no_fencing]\n", ":6: bugs: expected none for the system register"),
        (OWN + "node: python my_raft.py\n", ":6: node: expected one of reference, "),
        (VIOLATED + "bug: {control: {masters: 1}}\n", ":6: bug.control.masters: expected one of servers, clients"),
        (VIOLATED + "bug: {control: {servers: true}}\n", ":6: bug.control.servers: expected a number, got True"),
        (VIOLATED + "bug: {refused_by: {paxos: prepare}}\n", ":6: bug.refused_by.paxos: expected one of raft, "),
        (OWN + "distinct:\n- {size: {client: 3}, states: 1}\n", ":7: distinct[0].size.client: expected one of servers, clients"),
        (OWN + "distinct:\n- {size: {}}\n", ":7: distinct[0]: expected the key states, there is none"),
    ],
)
def test_an_error_names_the_field_and_its_line(tmp_path: Path, text: str, problem: str) -> None:
    path = written(tmp_path, text)
    with pytest.raises(InvalidInput) as rejected:
        load(path)
    assert problem in str(rejected.value).replace(path, "", 1) or str(rejected.value).startswith(path + problem)


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (OWN + "system: raft\n", ":6: system: expected this key once, it is on line 1 already"),
        (OWN.replace("  clients: 2", "  servers: 2"), ":4: size.servers: expected this key once, it is on line 3 already"),
        (OWN.replace("2", "010"), ":4: size.clients: expected a decimal number, got 010"),
        (OWN.replace("2", "1:30"), ":4: size.clients: expected a decimal number, got 1:30"),
        (OWN.replace("2", "1:30.5"), ":4: size.clients: expected a decimal number, got 1:30.5"),
    ],
)
def test_what_yaml_would_silently_change_is_an_error(tmp_path: Path, text: str, problem: str) -> None:
    path = written(tmp_path, text)
    with pytest.raises(InvalidInput) as rejected:
        load(path)
    assert str(rejected.value) == path + problem


@pytest.mark.parametrize(
    ("text", "problem"),
    [
        (OWN + "x: &a [1]\ny: *a\n", ":7: expected YAML: aliases are not used here"),
        ("a: &a [x, x]\n" + "".join(f"{b}: &{b} [*{a}, *{a}]\n" for a, b in zip("abcdefgh", "bcdefghi", strict=True)), ":2: "),
        ("!!python/object/apply:os.system ['true']", ":1: expected YAML: "),
        ("a: 1\n---\nb: 2\n", ":2: expected one YAML document, but a second one starts here"),
        ("{}\n{}\n", ":2: expected YAML: this line does not continue the value before it"),
        ("\x00", ":1: expected YAML: found a NUL byte"),
        ("x" * (2 << 20), ": expected at most "),
        ("[" * 100_000, ": expected YAML, got too deeply nested values"),
        (OWN.encode() + b"# caf\xe9\n", ": expected YAML: "),
    ],
)
def test_hostile_files_are_rejected(tmp_path: Path, text: str | bytes, problem: str) -> None:
    path = written(tmp_path, text)
    with pytest.raises(InvalidInput) as rejected:
        load(path)
    assert str(rejected.value).startswith(path + problem)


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
