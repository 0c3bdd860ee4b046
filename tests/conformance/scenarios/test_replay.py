"""`kubeproof replay`: what was recorded happens again, what was changed is found at its line, and nothing else is taken."""

import csv
import gzip
import json
import os
import random
import shlex
import subprocess
import sys
from collections.abc import Callable, Iterator
from functools import cache
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore, explore_scenario
from kubeproof.conformance.scenarios.own_model import import_model
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.scenarios.track_record import find_skip_reason
from kubeproof.conformance.systems.raft.simulation import simulate
from kubeproof.conformance.systems.raft.simulation.plan import draw_plan, read_plan
from kubeproof.conformance.systems.raft.simulation.simulate import run_plan
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS
from tests.commands import run
from tests.recorded import EXTERNAL, TESTDATA, skip_without
from tests.sampling import sample, sample_first
from tests.timing import expire_after

ROOT = Path(__file__).parents[3]
STORED = TESTDATA / "stored"
GOOD = ROOT / "traces" / "good-plain.ndjson"
OF_EACH_SYSTEM = (
    "backup-without-bump",
    "controller-stale-leader",
    "election-no-fencing",
    "etcd-answered-before-sync",
    "lease-expired-renewed",
    "pysyncobj-commit-index-falls",
    "raft-hard-state-not-stored",
    "register-two-servers",
    "store-checkpoint-lost",
    "watch-event-duplicated",
)
INSTALLED = [name for name in OF_EACH_SYSTEM if not find_skip_reason(load(name))]
OTHERS = [path.stem for path in list_shipped(BUGS) if path.stem not in OF_EACH_SYSTEM]


@pytest.mark.parametrize("path", sorted((ROOT / "traces").glob("*.ndjson")), ids=lambda path: path.stem)
def test_what_ships_happens_again(path: Path) -> None:
    result = replay(str(path), Limits())
    assert (result.verdict, result.kind, result.property, result.message) == (Verdict.HOLDS, "replay", None, "")
    events = len(path.read_bytes().splitlines()) - 1
    verdicts = {"properties": {"replay": "holds"}, "not_judged": {}}
    details = dict(result.details)
    assert bool(details.pop("reproduced", None)) == path.stem.startswith("bad-")
    assert details == {"events": events, "line": None, "steps": None, "evidence": []} | verdicts


@pytest.mark.parametrize("seed", sample(range(1, 9), [1, 2, 3]))
def test_varied_runs_happen_again(tmp_path: Path, seed: int) -> None:
    plan, out = draw_plan(seed, 700), str(tmp_path / "run.ndjson")
    run_plan(plan, Limits(), out)
    assert replay(out, Limits()).verdict is Verdict.HOLDS
    assert read_plan(json.loads(json.dumps(plan.options()))) == plan


def test_a_violated_run_happens_again(tmp_path: Path) -> None:
    out = str(tmp_path / "run.ndjson")
    done = simulate("raft", seed=1, events=50_000, faults=("crash",), bug=("vote_not_stored",), out=out)
    again = replay(out, Limits())
    assert (done.verdict, again.verdict) == (Verdict.VIOLATED, Verdict.HOLDS)
    assert again.details["events"] == done.details["events"]


@pytest.fixture(scope="module")
def counterexample(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Callable[[str], Path]]:
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("tempfile.tempdir", str(tmp_path_factory.mktemp("runs")))
        yield cache(lambda name: Path(str(explore(name, (), Limits()).details["counterexample"])))


@pytest.mark.long
@pytest.mark.parametrize("name", [*OF_EACH_SYSTEM, *(pytest.param(name, marks=pytest.mark.slow) for name in OTHERS)])
def test_counterexamples_happen_again(counterexample: Callable[[str], Path], name: str) -> None:
    if why := find_skip_reason(load(name)):
        pytest.skip(why)
    path = counterexample(name)
    result = replay(str(path), Limits())
    assert result.verdict is Verdict.HOLDS, result.message
    way = json.loads(path.read_bytes().splitlines()[0])["options"]["way"]
    evidence = result.details["evidence"]
    assert isinstance(evidence, list)
    assert result.details["steps"] == len(way)
    assert [each["what"].partition(". ")[0] for each in evidence] == [str(number) for number in range(1, len(way) + 1)]


@pytest.mark.long
@pytest.mark.parametrize("hash_seed", sample_first(["4242", "0"]))
def test_counterexamples_happen_again_in_another_process(counterexample: Callable[[str], Path], hash_seed: str) -> None:
    program = Path(sys.executable).with_name("kubeproof")
    command = [str(program), "replay", "--json", *(str(counterexample(name)) for name in INSTALLED)]
    environment = os.environ | {"PYTHONHASHSEED": hash_seed}
    done = subprocess.run(command, env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr
    answers = [json.loads(line) for line in done.stdout.splitlines()]
    assert [answer["verdict"] for answer in answers] == ["holds"] * len(INSTALLED)


def written(folder: Path, lines: list[bytes]) -> Result:
    path = folder / "run.ndjson"
    path.write_bytes(b"\n".join(lines) + b"\n")
    return replay(str(path), Limits())


# ---- what is not as recorded

LINES = GOOD.read_bytes().splitlines()


@pytest.mark.parametrize("line", [2, 300, len(LINES)])
@pytest.mark.parametrize(
    ("change", "field"),
    [
        (lambda event: event | {"actor": "9"}, "actor"),
        (lambda event: event | {"state": event["state"] | {"term": 99}}, "state.term"),
        (lambda event: {name: value for name, value in event.items() if name != "time_ms"}, "time_ms"),
        (lambda event: event | {"args": {"index": 1}}, "args"),
    ],
)
def test_a_changed_event_is_found(tmp_path: Path, line: int, change: Any, field: str) -> None:
    changed = json.dumps(change({"state": {}} | json.loads(LINES[line - 1]))).encode()
    result = written(tmp_path, [*LINES[: line - 1], changed, *LINES[line:]])
    assert (result.verdict, result.property, result.details["line"]) == (Verdict.VIOLATED, "replay", line)
    assert result.details["events"] == line - 2
    assert str(result.details["field"]).startswith(field.split(".")[0])
    assert result.message.startswith(f"line {line}: ")


def test_expected_and_seen_are_told(tmp_path: Path) -> None:
    event = json.loads(LINES[9])
    result = written(tmp_path, [*LINES[:9], json.dumps(event | {"actor": "9"}).encode(), *LINES[10:]])
    assert (result.details["field"], result.details["expected"], result.details["seen"]) == ("actor", "9", event["actor"])


def test_an_event_too_few_or_too_many_is_found(tmp_path: Path) -> None:
    short = written(tmp_path, LINES[:-1])
    assert (short.details["line"], short.details["expected"]) == (len(LINES), "the end of the Run")
    long = written(tmp_path, [*LINES, LINES[-1]])
    assert (long.details["line"], long.details["seen"]) == (len(LINES) + 1, "the end of the Run")
    assert short.verdict is long.verdict is Verdict.VIOLATED


def test_another_implementation_is_found(tmp_path: Path) -> None:
    bad = (ROOT / "traces" / "bad-vote-not-stored.ndjson").read_bytes().splitlines()
    mended = {"bugs": ["hard_state_not_stored"], "schedule": "vote_then_restart"}
    assert written(tmp_path, [header(options=mended), *bad[1:]]).verdict is Verdict.VIOLATED


def test_another_way_is_found(tmp_path: Path, counterexample: Callable[[str], Path]) -> None:
    head, *events = counterexample("raft-vote-granted-twice").read_bytes().splitlines()
    options = json.loads(head)["options"]
    other = written(tmp_path, [header(options=options | {"way": [1, *options["way"][1:]]}), *events])
    assert (other.verdict, other.property) == (Verdict.VIOLATED, "replay")
    without_fault = written(tmp_path, [header(options=options | {"faults": []}), *events])
    assert without_fault.verdict is Verdict.VIOLATED


def described(event: dict[str, Any], reword: Callable[[str], str]) -> dict[str, Any]:
    sends = [f"{to}: {reword(body)}" for to, _, body in (each.partition(": ") for each in event["args"]["sends"])]
    message = {"message": {"body": reword(event["message"]["body"])}} if "message" in event else {}
    return event | {"state": {name: reword(each) for name, each in event["state"].items()}, "args": {"sends": sends}} | message


def edited(folder: Path, path: Path, edit: Callable[[Any, list[Any]], object]) -> Result:
    """Replay a counterexample in other words, after an edit of its options and events."""
    head, *events = map(json.loads, path.read_bytes().splitlines())
    events = [described(each, lambda text: f"in other words: {text.upper()}") for each in events]
    edit(head["options"], events)
    return written(folder, [json.dumps(each).encode() for each in (head, *events)])


DESCRIBED = [name for name in OF_EACH_SYSTEM if "raft" not in name and "pysyncobj" not in name]
NOT_SAFETY = ["election-no-recovery", "watch-progress-silenced", "watch-starved"]


@pytest.mark.parametrize("name", [*DESCRIBED, *NOT_SAFETY])
def test_wording_makes_no_difference(tmp_path: Path, counterexample: Callable[[str], Path], name: str) -> None:
    assert edited(tmp_path, counterexample(name), lambda *_: None).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    "name", ["etcd-answered-before-sync", "lease-expired-renewed", "watch-event-duplicated", *NOT_SAFETY[1:]]
)
def test_a_counterexample_does_not_happen_without_its_bug(
    tmp_path: Path, counterexample: Callable[[str], Path], name: str
) -> None:
    assert edited(tmp_path, counterexample(name), lambda options, _: options["faults"].clear()).verdict is not Verdict.HOLDS


@pytest.mark.parametrize(
    ("edit", "field"),
    [
        (lambda _, events: events[1].update(action="crash"), "action"),
        (lambda _, events: events[1].update(actor="server 9"), "actor"),
        (lambda _, events: events[1]["state"].clear(), "state."),
        (lambda _, events: events[1]["state"].update(stranger="idle"), "state.stranger"),
        (lambda _, events: events[1].pop("message"), "message"),
        (lambda _, events: events[0]["args"]["sends"].pop(), "args.sends"),
        (lambda _, events: events[0]["args"].update(sends=["stranger: put"]), "args.sends"),
        (lambda _, events: events.pop(), "event"),
        (lambda options, events: (options["way"].pop(), events.pop()), "property"),
    ],
)
def test_another_structure_is_found(tmp_path: Path, counterexample: Callable[[str], Path], edit: Any, field: str) -> None:
    result = edited(tmp_path, counterexample("register-two-servers"), edit)
    assert result.verdict is Verdict.VIOLATED
    assert str(result.details["field"]).startswith(field)


WHEEL = """
from kubeproof import Event, Model, Step
from kubeproof.conformance.explore.system import Eventually


class Wheel:
    def __init__(self, following):
        self.following = following

    def initial(self):
        return (0,)

    def events(self, _, state):
        return [Event("turn")] if state in self.following else []

    def step(self, _, state, event):
        return Step(self.following[state])


def model():
    return Model(Wheel({following}), ("wheel",), {wanted})
"""
ARRIVES = "eventually=(Eventually('arrives', 'It arrives.', lambda state: state == {goal}),)"


@pytest.mark.parametrize(
    ("following", "wanted"),
    [({0: 1, 1: 2, 2: 1}, ARRIVES), ({0: 1, 1: 2}, ARRIVES), ({0: 1, 1: 2}, "may_end=lambda state: state == {goal}")],
)
def test_loops_and_deadlocks_must_still_violate(tmp_path: Path, following: dict[int, int], wanted: str) -> None:
    model = tmp_path / "wheel.py"
    model.write_text(WHEEL.format(following=following, wanted=wanted.format(goal=3)))
    with import_model(str(model)) as own:
        path = str(explore_scenario("wheel", own.make_scenario(), Limits()).details["counterexample"])
    assert replay(path, Limits(), model=str(model)).verdict is Verdict.HOLDS
    model.write_text(WHEEL.format(following=following, wanted=wanted.format(goal=2)))
    assert replay(path, Limits(), model=str(model)).details["field"] == "property"


def test_the_same_words_with_other_numbers_are_found(tmp_path: Path, counterexample: Callable[[str], Path]) -> None:
    text = counterexample("etcd-answered-before-sync").read_bytes()
    result = written(tmp_path, text.replace(b"revision 1", b"revision 7", 1).splitlines())
    assert (result.verdict, "revision 7" in result.message) == (Verdict.VIOLATED, True)


def test_counterexamples_of_earlier_versions_happen_again(monkeypatch: pytest.MonkeyPatch) -> None:
    with (STORED / "EXPECTED.tsv").open() as file:
        rows = [row for row in csv.DictReader(file, delimiter="\t", quoting=csv.QUOTE_NONE) if row["command"] == "replay"]
    paths = {STORED / row["path"]: shlex.split(row["options"]) for row in rows if "counterexample" in row["path"]}
    assert len(paths) >= 24
    monkeypatch.setenv("PYTHONDONTWRITEBYTECODE", "1")
    for path, options in paths.items():
        monkeypatch.chdir(path.parent)
        result = replay(path.name, Limits(), **({options[0].removeprefix("--"): options[1]} if options else {}))
        assert result.verdict is Verdict.HOLDS, (path, result.message)


@pytest.mark.parametrize(
    "name", ["9b8ae1ae/manifests-invariant", "9b8ae1ae/manifests-upgrade", "9b8ae1ae/failover-hazard", "150e3c07/search-hazard"]
)
def test_searches_of_earlier_versions_happen_again(name: str) -> None:
    result = replay(str(STORED / f"{name}.ndjson"), Limits())
    assert result.verdict is Verdict.HOLDS, result.message


@pytest.mark.slow
@skip_without("stored/judge")
def test_all_files_of_earlier_versions_open() -> None:
    environment = os.environ | {"KUBEPROOF": str(Path(sys.executable).with_name("kubeproof"))}
    done = subprocess.run([EXTERNAL / "stored/judge"], env=environment, capture_output=True, text=True, check=False)
    assert done.returncode == 0, done.stdout + done.stderr


def test_how_it_is_written_makes_no_difference(tmp_path: Path) -> None:
    spaced = [json.dumps(json.loads(line), indent=None, separators=(", ", " : ")).encode() for line in LINES]
    assert written(tmp_path, [*spaced[:5], b"", *spaced[5:]]).verdict is Verdict.HOLDS
    packed = tmp_path / "run.ndjson.gz"
    packed.write_bytes(gzip.compress(GOOD.read_bytes()))
    assert replay(str(packed), Limits()).verdict is Verdict.HOLDS


# ---- what cannot be made again


def header(system: str = "raft", **fields: Any) -> bytes:
    return json.dumps({"kubeproof": "run", "version": 1, "system": system, **fields}).encode()


SIMULATED = {"nodes": 3, "seed": 1, "events": 600}
EXPLORED: dict[str, Any] = {"size": {"servers": 2, "clients": 2}, "options": {}, "faults": [], "way": [0, 1, 1, 1, 1]}


@pytest.mark.parametrize(
    ("system", "options", "problem"),
    [
        ("raft", None, "expected a seed or a path"),
        ("raft", {}, "expected a seed or a path"),
        ("mars", SIMULATED, "expected a seed or a path"),
        ("raft", {"seed": 1}, "options: object missing required field `nodes`"),
        ("raft", SIMULATED | {"seed": "1"}, "seed: expected `int`"),
        ("raft", SIMULATED | {"seed": -1}, "seed: expected 0 to"),
        ("raft", SIMULATED | {"nodes": 10**6}, "nodes: expected 1 to"),
        ("raft", SIMULATED | {"events": 10**400}, "events: expected"),
        ("raft", SIMULATED | {"colour": 1}, "unknown option 'colour'"),
        ("raft", SIMULATED | {"settings": {}}, "unknown option 'settings'"),
        ("raft", SIMULATED | {"faults": ["crush"]}, "got 'crush', did you mean crash?"),
        ("raft", SIMULATED | {"faults": "crash"}, "faults: expected `array`"),
        ("raft", SIMULATED | {"bugs": ["none"]}, "bugs: expected one of "),
        ("raft", SIMULATED | {"tick_ms": 0}, "tick_ms: expected 1 to"),
        ("raft", SIMULATED | {"tick_ms": 10**12}, "tick_ms: expected 1 to"),
        ("raft", SIMULATED | {"election_tick": 10**9}, "election_tick: expected 0 to"),
        ("raft", SIMULATED | {"election_tick": 1}, "options: election tick must be greater"),
        ("raft", SIMULATED | {"disk_ms": [5, 1]}, "disk_ms: expected 0 to"),
        ("raft", SIMULATED | {"disk_ms": [1, 2, 3]}, "disk_ms: expected `array` of length 2"),
        ("raft", SIMULATED | {"client_ms": 0}, "client_ms: expected 1 to"),
        ("raft", SIMULATED | {"max_size_per_msg": -1}, "max_size_per_msg: expected 0 to"),
        ("raft", {"schedule": "vote_then_restart", "bugs": []}, "expected the schedule of a documented bug"),
        ("raft", {"schedule": "none", "bugs": ["vote_not_stored"]}, "expected the schedule of a documented bug"),
        ("raft", {"schedule": {}, "bugs": [[]]}, "expected the schedule of a documented bug"),
        ("paxos", EXPLORED, "system: expected one of"),
        ("register", {"way": [0]}, "options: object missing required field `size`"),
        ("register", EXPLORED | {"way": [0, 99]}, "options.way[1]: expected the number of a successor, got 99"),
        ("register", EXPLORED | {"way": [65_536]}, "options.way[0]: expected the number of a successor"),
        ("register", EXPLORED | {"way": [2**63]}, "expected `int` <= 65536"),
        ("register", EXPLORED | {"way": [10**400]}, "expected `int` <= 65536"),
        ("register", EXPLORED | {"way": [-1]}, "expected `int` >= 0"),
        ("register", EXPLORED | {"way": [0] * 100_000}, "way: expected `array` of length <= 1000"),
        ("register", EXPLORED | {"size": {"servers": 65}}, "size.servers: expected 1 to 64, got 65"),
        ("register", EXPLORED | {"size": {"masters": 1}}, "size.masters: expected one of servers, clients"),
        ("register", EXPLORED | {"faults": ["x"]}, "bugs: expected none"),
        ("register", EXPLORED | {"options": {"pre_vote": True}}, "options.pre_vote: expected none"),
        ("raft", EXPLORED | {"size": {}, "faults": ["x"]}, "bugs: expected one of"),
    ],
)
def test_what_cannot_be_made_again_is_invalid(tmp_path: Path, system: str, options: Any, problem: str) -> None:
    fields = {} if options is None else {"options": options}
    result = written(tmp_path, [header(system, **fields), *LINES[1:]])
    assert result.verdict is Verdict.INVALID
    assert problem in result.message
    assert "\n" not in result.message


@pytest.mark.parametrize("content", [b"", b"\n", b"rubbish", b"[" * 100_000, b"{}", LINES[1], b"\xff\x00", b"\x1f\x8b\x08"])
def test_what_is_no_run_is_invalid(tmp_path: Path, content: bytes) -> None:
    assert written(tmp_path, [content]).verdict is Verdict.INVALID
    assert written(tmp_path, [LINES[0], *LINES[1:40], content or b"x", *LINES[40:]]).verdict in (
        Verdict.INVALID,
        *((Verdict.HOLDS,) if content == b"\n" else ()),
        *((Verdict.VIOLATED,) if content == LINES[1] else ()),
    )


def test_files_that_are_not_there_are_invalid(tmp_path: Path) -> None:
    assert replay(str(tmp_path / "absent"), Limits()).verdict is Verdict.INVALID
    assert replay(str(tmp_path), Limits()).verdict is Verdict.INVALID


def test_a_limit_is_unknown(tmp_path: Path) -> None:
    assert replay(str(GOOD), Limits(time_limit_s=0)).verdict is Verdict.UNKNOWN
    out = str(tmp_path / "run.ndjson")
    simulate("raft", nodes=5, seed=2, events=6000, faults=ENVIRONMENT_FAULTS, out=out)
    result = replay(out, expire_after(checks=19))
    assert (result.verdict, "time limit" in result.message) == (Verdict.UNKNOWN, True)


class Impatient(Limits):
    """Is reached once, at the twentieth look."""

    looks = 0

    def check(self) -> None:
        self.looks += 1
        if self.looks == 20:
            raise LimitReached("memory limit reached")


def test_a_simulation_that_a_limit_stops_does_not_differ(tmp_path: Path) -> None:
    out = str(tmp_path / "run.ndjson")
    simulate("raft", events=6000, out=out)
    result = replay(out, Impatient())
    assert (result.verdict, result.message) == (Verdict.UNKNOWN, "memory limit reached")
    assert 0 < int(str(result.details["events"])) < 6000


@pytest.mark.long
@pytest.mark.parametrize("count", sample_first([100, 300]))
def test_hostile_runs_get_a_verdict(tmp_path: Path, counterexample: Callable[[str], Path], count: int) -> None:
    draw = random.Random(7)
    sources = [LINES[:60], (ROOT / "traces" / "bad-vote-not-stored.ndjson").read_bytes().splitlines()]
    sources += [path.read_bytes().splitlines() for path in map(counterexample, INSTALLED)]
    for _ in range(count):
        lines = list(draw.choice(sources))
        at = draw.choice((0, draw.randrange(len(lines))))
        line = bytearray(lines[at])
        for _ in range(draw.choice((1, 1, 3))):
            line[draw.randrange(len(line))] = draw.choice(b'0123456789"{}[],:-e.ntf\x00\xff')
        lines[at] = bytes(line)
        result = written(tmp_path, lines)
        assert result.verdict in Verdict
        assert "\n" not in result.message


@pytest.mark.parametrize("flag", ["--node", "--model"])
def test_an_empty_node_or_model_is_refused(flag: str) -> None:
    done = run(["replay", "tests/conformance/interactive/saved/raft.ndjson", flag, ""], ROOT)
    assert (done.returncode, f"{flag} is empty" in done.stderr) == (3, True)
