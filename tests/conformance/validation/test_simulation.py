"""Random runs of a specification are runs of it, in both formats, and depend only on the seed."""

import json
from itertools import product
from pathlib import Path

import pytest

import kubeproof
from kubeproof.models import catalogue
from tests import commands

TUTORIAL = Path(__file__).parents[3] / "docs/examples"
FENCING = str(TUTORIAL / "fencing.py")
IN_CI = {("election", ".ndjson"), ("api", ".itf.json"), ("job", ".ndjson"), ("availability", ".itf.json")}


def test_a_run_obeys_the_protocol_as_plain_python_has_it(tmp_path):
    out = tmp_path / "run.ndjson"
    assert kubeproof.simulate(spec=FENCING, settings={"client": ["a", "b"], "token": 20}, events=60, out=out).holds
    header, *events = map(json.loads, out.read_text().splitlines())
    assert header["sorts"] == {"client": ["a", "b"], "token": list(range(20))}
    assert {event["action"] for event in events} == {"acquire", "write", "compact"}
    owners = [None]
    highest = 0
    for event in events:
        if event["action"] == "acquire":
            assert event["args"]["t"] == len(owners) == event["changed"]["issued"]
            owners.append(event["args"]["c"])
        elif event["action"] == "write":
            assert event["args"]["t"] >= highest
            assert owners[event["args"]["t"]] == event["args"]["c"]
            highest = event["args"]["t"]


def test_the_seed_decides_the_file(tmp_path):
    for name, seed in (("a", 1), ("b", 1), ("c", 2)):
        kubeproof.simulate(spec=FENCING, seed=seed, events=20, out=tmp_path / name)
    assert (tmp_path / "a").read_text() == (tmp_path / "b").read_text() != (tmp_path / "c").read_text()


@pytest.mark.parametrize(
    ("name", "suffix"),
    [
        pytest.param(*case, marks=() if case in IN_CI else pytest.mark.slow)
        for case in product(catalogue.NAMES, [".ndjson", ".itf.json"])
    ],
)
def test_check_accepts_a_simulated_run(tmp_path, name, suffix):
    out = tmp_path / f"run{suffix}"
    assert kubeproof.simulate(spec=name, events=40, out=out).holds
    assert kubeproof.check(out, spec=name).holds


def test_a_wrong_specification_is_violated_and_check_confirms_it(tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    wrong = tmp_path / "wrong.py"
    wrong.write_text(Path(FENCING).read_text().replace('    do.require(highest() <= t, "not_stale")\n', ""))
    outcome = kubeproof.simulate(spec=wrong, events=100)
    assert outcome.verdict is kubeproof.Verdict.VIOLATED
    assert kubeproof.check(outcome.run, spec=wrong).property == outcome.property


def test_a_run_without_a_step_checks_nothing(tmp_path):
    stuck = tmp_path / "stuck.py"
    stuck.write_text(Path(FENCING).read_text().replace("@fencing.action\ndef compact", "def _compact"))
    assert kubeproof.simulate(spec=stuck, settings={"token": 1}).verdict is kubeproof.Verdict.UNKNOWN


def test_each_seed_has_its_file(tmp_path):
    done = commands.run(["simulate", "--spec", FENCING, "--seeds", "2", "--out", str(tmp_path / "run-{seed}.itf.json")])
    assert done.returncode == 0
    assert [len(json.loads(path.read_text())["states"]) for path in sorted(tmp_path.iterdir())] == [101, 101]


@pytest.mark.parametrize(
    ("arguments", "says"),
    [
        ("--set clients=2", "client"),
        ("--set client=0", "expected 1 to"),
        ("--set client", "expected NAME=VALUE"),
        ("--set token=a,b", "token"),
        ("--set issued=5", "issued"),
        ("--events 0", "expected 1 to"),
        ("--faults crash", "no meaning"),
        ("--seeds 2 --out run.ndjson", "{seed}"),
        ("raft", "either a system"),
    ],
)
def test_bad_options_are_invalid(arguments, says):
    done = commands.run(["simulate", "--spec", FENCING, *arguments.split()])
    assert done.returncode == 3
    assert says in done.stdout + done.stderr
