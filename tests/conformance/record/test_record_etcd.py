"""`kubeproof record etcd`: answers that `check` judges, Runs of clusters under faults, and nothing left however it ends."""

import json
import os
import signal
import subprocess
import sys
import time
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.record.etcd import moments
from kubeproof.conformance.record.etcd.answers import record_answers
from kubeproof.conformance.record.etcd.command import CannotBeRecorded, record
from kubeproof.conformance.record.etcd.faults import CALM_S, FAULTS
from kubeproof.conformance.record.etcd.record import Plan, record_run
from kubeproof.conformance.record.etcd.server import run_etcd_cluster
from kubeproof.conformance.record.etcd.traffic import OddTraffic, Traffic
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import Event, RunReader
from kubeproof.impl.store import Version
from tests.conformance.record.etcd import BINARY, needs_etcd, require_fixed_etcd
from tests.sampling import sample_first
from tests.timing import TIMEOUT_S, wait_until

pytestmark = pytest.mark.xdist_group("processes")


KUBEPROOF = Path(sys.executable).parent / "kubeproof"


@pytest.fixture(scope="module")
def answers(tmp_path_factory: pytest.TempPathFactory) -> list[str]:
    path = tmp_path_factory.mktemp("answers") / "answers.ndjson"
    with path.open("wb") as file:
        record_answers(require_fixed_etcd(), 600, 7, file)
    return path.read_text().splitlines(keepends=True)


def verdict(path: Path, lines: list[str]) -> Verdict:
    path.write_text("".join(lines))
    return check_file(str(path), None, Limits()).verdict


@pytest.mark.long
@needs_etcd
def test_recorded_answers_hold(answers: list[str], tmp_path: Path) -> None:
    assert len(answers) == 601
    assert verdict(tmp_path / "answers.ndjson", answers) is Verdict.HOLDS
    for text in ("database space exceeded", "corrupt cluster", '"hash":', '"op":"Defragment"', '"request_txn"'):
        assert any(text in line for line in answers), text


@pytest.mark.long
def test_each_altered_hash_is_reported_and_nothing_else(answers: list[str], tmp_path: Path) -> None:
    path = tmp_path / "altered.ndjson"
    path.write_text("".join(answers).replace('"hash":', '"hash":1'))
    result = check_file(str(path), None, Limits(), all_violations=True)
    reported = [violation.evidence[0].line for violation in result.details.violations]
    assert reported == [number for number, line in enumerate(answers, 1) if '"hash":' in line]


@pytest.mark.long
@needs_etcd
def test_an_altered_answer_is_violated(answers: list[str], tmp_path: Path) -> None:
    place = max(place for place, line in enumerate(answers) if '"op":"Put"' in line and '"resp"' in line)
    line = json.loads(answers[place])
    line["resp"]["header"]["revision"] += 1
    altered = [*answers[:place], json.dumps(line) + "\n", *answers[place + 1 :]]
    assert verdict(tmp_path / "altered.ndjson", altered) is Verdict.VIOLATED


@pytest.mark.long
@needs_etcd
def test_answers_of_a_server_that_was_in_use_are_invalid(tmp_path: Path) -> None:
    assert BINARY is not None
    traffic = Traffic(seed=7, client=0)
    with run_etcd_cluster(BINARY) as cluster, cluster.members[0].connect() as client:
        exchanged = [client.ask(*traffic.generate_request()) for _ in range(60)]
    lines = [
        {"meta": {"server": cluster.version, "operations": 30}},
        *({"i": n, **line} for n, line in enumerate(exchanged[30:])),
    ]
    assert verdict(tmp_path / "late.ndjson", [json.dumps(line) + "\n" for line in lines]) is Verdict.INVALID


@pytest.mark.long
def test_a_run_of_three_members_under_faults(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(moments, "MOMENTS", ())  # test_etcd_moments.py has these.
    path = tmp_path / "run.ndjson"
    plan = Plan(members=3, clients=4, operations=600, seed=3, faults=("kill", "pause", "leader"))
    with path.open("wb") as file:
        run = record_run(require_fixed_etcd(), plan, file)
    assert [failure.message for failure in run.failures] == []
    reader = RunReader[Event](str(path))
    events = list(reader)
    assert reader.header.system == "etcd"
    count = Counter(event.action for event in events)
    assert count["invoke"] == count["return"]
    senders = Counter(event.actor for event in events if event.action == "invoke")
    assert all(senders[f"client-{number}"] >= 150 for number in range(4))
    assert count["start"] == 3 + count["crash"]
    assert count["pause"] == count["resume"]
    assert count["crash"] + count["pause"] + count["move_leader"] > 0
    assert "panic" not in count
    assert_each_client_sees_all(events, clients=4)
    with pytest.raises(AssertionError):
        assert_each_client_sees_all(without_last_changes(events, "watcher-3"), clients=4)


def without_last_changes(events: list[Event], actor: str) -> list[Event]:
    """What a recorder would write that had lost what a watcher was told last."""
    last = max(
        place for place, event in enumerate(events) if event.actor == actor and "events" in (event.args or {}).get("resp", {})
    )
    return [*events[:last], *events[last + 1 :]]


Changes = list[dict[str, Any]]


def assert_each_client_sees_all(events: list[Event], clients: int) -> None:
    """The watch of each client is told of every write that was acknowledged, and all are told the same."""
    watched = {f"watcher-{number}": seen_by(events, f"watcher-{number}") for number in range(clients)}
    told: dict[int, Changes] = {}
    for changes, _ in watched.values():
        told |= changes
    acknowledged = {
        event.args["resp"]["header"]["revision"]
        for asked, event in exchanges(events)
        if event.args and "resp" in event.args and asked["op"] == "Put"
    }
    assert len(acknowledged) > 50
    for changes, compacted in watched.values():
        assert list(changes) == sorted(changes)
        missed = (acknowledged | told.keys()) - changes.keys()
        assert all(any(first <= revision < last for first, last in compacted) for revision in missed)
        assert all(told[revision] == here for revision, here in changes.items())


def exchanges(events: list[Event]) -> Iterator[tuple[dict[str, Any], Event]]:
    """What clients have asked, and what came of it."""
    asked: dict[str, dict[str, Any]] = {}
    for event in events:
        if event.action == "invoke":
            asked[event.actor] = dict(event.args or {})
        elif event.action == "return":
            yield asked[event.actor], event


def seen_by(events: list[Event], actor: str) -> tuple[dict[int, Changes], list[tuple[int, int]]]:
    """The changes that a watcher is told, by revision; and from where to where they were compacted before it was."""
    changes: dict[int, Changes] = {}
    compacted: list[tuple[int, int]] = []
    for event in events:
        if event.actor == actor and event.action == "watch_response":
            resp = (event.args or {})["resp"]
            for change in resp.get("events", []):
                without_previous = {name: value for name, value in change.items() if name != "prev_kv"}  # it may be compacted
                changes.setdefault(change["kv"]["mod_revision"], []).append(without_previous)
            if resp.get("canceled"):
                compacted.append((max(changes, default=0) + 1, resp["compact_revision"]))
    return changes, compacted


@needs_etcd
def test_a_run_without_operations_cannot_be_judged(tmp_path: Path) -> None:
    path = tmp_path / "run.ndjson"
    path.write_text('{"kubeproof":"run","version":1,"system":"etcd"}\n{"action":"start","actor":"m1"}\n')
    result = check_file(str(path), None, Limits())
    assert result.verdict is Verdict.INVALID
    assert "expected a history of at least one operation" in result.message


@pytest.mark.long
@needs_etcd
@pytest.mark.parametrize("number", sample_first([signal.SIGHUP, signal.SIGINT, signal.SIGTERM]))
def test_an_interrupted_recording_leaves_whole_lines_and_nothing_else(number: signal.Signals, tmp_path: Path) -> None:
    out = interrupted(tmp_path, number, *CLUSTER)
    content = out.read_bytes()
    assert content.endswith(b"\n")
    assert len(list(RunReader[Event](str(out)))) == content.count(b"\n") - 1 > 10


@pytest.mark.long
def test_interrupted_answers_are_judged(tmp_path: Path) -> None:
    # On a fast machine, the recording reaches the quota before the signal, and so the known bugs of an older release.
    out = interrupted(tmp_path, signal.SIGTERM, "--format", "etcd-answers", "--etcd", require_fixed_etcd())
    result = check_file(str(out), None, Limits())
    assert result.verdict is Verdict.HOLDS
    assert result.details["events"] == out.read_bytes().count(b"\n") - 1 > 10
    assert "of 1,000,000 requests are missing" in result.message


CLUSTER = ("--members", "3", "--clients", "2", "--faults", "kill,pause,leader")


def interrupted(folder: Path, number: signal.Signals, *options: str) -> Path:
    """What a recording has written when a signal ends it. Its processes and temporary files are gone."""
    temporary, out = folder / "tmp", folder / "run.ndjson"
    temporary.mkdir()
    command = [KUBEPROOF, "record", "etcd", "--out", out, "--etcd", BINARY or "", "--operations", "1000000", *options]
    process = subprocess.Popen(
        list(map(str, command)),
        env=os.environ | {"TMPDIR": str(temporary)},
        stderr=subprocess.DEVNULL,
    )
    try:
        wait_until(lambda: process.poll() is not None or (out.exists() and out.stat().st_size))
        assert process.poll() is None
        time.sleep(CALM_S + 1.0 if "--faults" in options else 1.0)  # some faults later
        process.send_signal(number)
        time.sleep(0.05)
        process.send_signal(number)  # closing a terminal sends SIGHUP twice
        assert process.wait(TIMEOUT_S) in (130, -number)  # the second one may come when all is done
    finally:
        process.kill()
        process.wait()
    assert not list(temporary.iterdir())
    assert not has_process(str(temporary))
    return out


def has_process(argument: str) -> bool:
    """Whether a process has this in its command line."""
    return any(argument in path.read_text(errors="replace") for path in Path("/proc").glob("[0-9]*/cmdline") if path.exists())


@pytest.mark.long
def test_without_etcd_one_line_tells_how_to_get_it(tmp_path: Path) -> None:
    command = list(map(str, (KUBEPROOF, "record", "etcd", "--out", tmp_path / "run.ndjson")))
    done = subprocess.run(command, env=os.environ | {"PATH": ""}, capture_output=True, text=True, check=False)
    assert done.returncode == 3
    assert done.stderr.splitlines() == ["Error: no etcd is installed: install Debian's etcd-server, or name a binary with --etcd"]


@needs_etcd
@pytest.mark.parametrize(
    ("plan", "format_", "scenario", "problem"),
    [
        (Plan(faults=("fire",)), "run", None, "--faults: expected some of kill, restart, pause, leader, got fire"),
        (Plan(clients=2), "etcd-answers", None, "expects one client, one member and no faults"),
        (Plan(), "run", "nothing", "--scenario: expected one of put-without-previous, .*, got nothing"),
    ],
)
def test_what_cannot_be_recorded(plan: Plan, format_: str, scenario: str | None, problem: str, tmp_path: Path) -> None:
    out = tmp_path / "out"
    out.write_text("an earlier recording")
    with pytest.raises(CannotBeRecorded, match=problem):
        record(BINARY, plan, format_, scenario, str(out))
    assert out.read_text() == "an earlier recording"


def test_equal_seeds_and_answers_make_equal_requests() -> None:
    for make in (lambda seed: Traffic(seed, 1), lambda seed: OddTraffic(seed, 1, Version.V3_6)):
        one, same, other = ([traffic.generate_request() for _ in range(200)] for traffic in map(make, (1, 1, 2)))
        assert one == same != other


def test_faults_are_documented() -> None:
    page = (Path(__file__).parents[3] / "docs" / "client-histories.md").read_text()
    assert all(f"`{name}`" in page for name in FAULTS)
