"""Runs in the form in which etcd-io/raft's own trace tells them: with much less in them they still hold, and still break."""

from collections import Counter, defaultdict, deque
from pathlib import Path
from random import Random

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.simulation.plan import draw_plan
from kubeproof.conformance.systems.raft.simulation.registry import BUGS, LIVENESS, Bug
from tests.conformance.systems.raft.trace.simulated import first_violation, planned_run, scheduled_run
from tests.conformance.systems.raft.trace.with_tla import Record, with_tla, write_trace
from tests.sampling import sample, sample_first

EVENTS = 2000
BATCHES = 8
# Of these seeds each has found a false alarm: a candidate that has just entered a joint configuration; a second restart while
# the first left open which entries were kept; a crash before the outgoing half of an applied change showed.
TELLING_SEEDS = (374, 695, 719, 938, 949, 2236)
LONGER = 3000

# Bugs that these traces cannot tell, and why.
NOT_TOLD = {
    "second_change_admitted": "whether the check of changes is switched off is not told",
    "pagination_skips_entries": "what applications apply is not told",
    "append_response_without_term": "what applications apply is not told",
    "read_index_before_own_commit": "reads are not told",
    "read_index_context_reused": "reads are not told",
    "read_served_locally": "reads are not told",
    "read_served_before_applied": "reads are not told",
    "single_voter_reads_at_once": "reads are not told",
    "lease_outlives_election": "reads are not told",
    "auto_leave_repeated": "panics are not told",
    "campaign_with_pending_snapshot": "panics are not told",
    "entries_applied_over_snapshot": "panics are not told",
}
# What a membership has become shows at once only where the Run tells it with the change.
TOLD_LATER = {"removal_not_applied", "joint_conf_state_lost"}


def judge(path: Path, lines: list[Record]) -> Result:
    return check_file(write_trace(path, lines), None, Limits())


def explanation(seed: int, result: Result) -> str:
    return f"seed {seed}: {result.property} on line {result.details['line']}: {result.message}"


@pytest.mark.parametrize("batch", sample_first(range(BATCHES)))
def test_correct_runs_hold(batch: int, tmp_path: Path) -> None:
    for seed in range(1 + batch, 97, BATCHES):
        run = planned_run(draw_plan(seed, EVENTS))
        assert first_violation(run) is None
        result = judge(tmp_path / "trace.ndjson", with_tla(run))
        assert result.verdict is Verdict.HOLDS, explanation(seed, result)
        assert result.details["format"] == "etcd-raft"
        assert int(str(result.details["events"])) == len(with_tla(run)) > 0


@pytest.mark.parametrize("seed", TELLING_SEEDS)
def test_telling_runs_hold(seed: int, tmp_path: Path) -> None:
    plan = draw_plan(seed, LONGER)
    run = planned_run(plan)
    violation = first_violation(run, plan.options())
    assert violation is None, violation.message if violation else ""
    result = judge(tmp_path / "trace.ndjson", with_tla(run))
    assert result.verdict is Verdict.HOLDS, explanation(seed, result)


@pytest.mark.parametrize("batch", sample(range(4), [0]))
def test_another_order_of_independent_lines_holds(batch: int, tmp_path: Path) -> None:
    for seed in range(1 + batch, 41, 4):
        lines = with_tla(planned_run(draw_plan(seed, EVENTS)))
        result = judge(tmp_path / "trace.ndjson", reordered(lines, Random(seed)))
        assert result.verdict is Verdict.HOLDS, explanation(seed, result)


def omit_stored_memberships(lines: list[Record]) -> list[Record]:
    """Return the trace of a copy of the library that reports no change at a start, or when it restores a snapshot."""
    kept = []
    previous: dict[str, Record] = {}
    for line in lines:
        event = line["event"]
        before = previous.get(event["nid"], {})
        is_stored = before.get("name") == "InitState" or before.get("msg", {}).get("type") == "MsgSnap"
        if not (event["name"] == "ApplyConfChange" and is_stored and not event["conf"][0]):
            kept.append(line)
        previous[event["nid"]] = event
    return kept


def test_a_stored_membership_needs_no_event_of_its_own(tmp_path: Path) -> None:
    lines = with_tla(planned_run(draw_plan(14, EVENTS)))
    shortened = omit_stored_memberships(lines)
    assert len(lines) - len(shortened) > sum(line["event"]["name"] == "InitState" for line in lines)  # It restores a snapshot.
    assert judge(tmp_path / "trace.ndjson", shortened).verdict is Verdict.HOLDS


def test_nodes_that_start_from_one_snapshot_must_have_the_same_voters(tmp_path: Path) -> None:
    def start(node: str, voters: str) -> list[Record]:
        event = {"nid": node, "state": {"term": 0, "vote": "0", "commit": 2}, "role": "StateFollower", "log": 2}
        shown = {"InitState": [], "BecomeFollower": [*voters]}
        return [{"tag": "trace", "event": {"name": name, **event, "conf": [ids, []]}} for name, ids in shown.items()]

    assert judge(tmp_path / "same.ndjson", [*start("1", "123"), *start("2", "123")]).verdict is Verdict.UNKNOWN
    assert judge(tmp_path / "other.ndjson", [*start("1", "123"), *start("2", "12")]).property == "config_change"


def reordered(lines: list[Record], random: Random) -> list[Record]:
    """The lines in another order that nodes cannot tell from the first: each node's own order, and sending before receiving."""
    queues: dict[str, deque[tuple[Record, int]]] = defaultdict(deque)
    sent: Counter[str] = Counter()
    for line in lines:
        event = line["event"]
        message = str(event.get("msg"))
        queues[event["nid"]].append((line, sent[message] if event["name"].startswith("Receive") else 0))
        sent[message] += event["name"].startswith("Send")
    sent.clear()
    order: list[Record] = []
    while len(order) < len(lines):
        queue = queues[random.choice(sorted(queues))]
        for _ in range(random.randint(1, 30)):
            if not queue:
                break
            line, sends = queue[0]
            message = str(line["event"].get("msg"))
            if sent[message] < sends:
                break
            sent[message] += line["event"]["name"].startswith("Send")
            order.append(queue.popleft()[0])
    return order


def test_the_other_order_is_another_one() -> None:
    lines = with_tla(planned_run(draw_plan(3, EVENTS)))
    order = reordered(lines, Random(1))
    assert order != lines
    assert sorted(map(str, order)) == sorted(map(str, lines))
    for node in "123":
        own = [line for line in lines if line["event"]["nid"] == node]
        assert [line for line in order if line["event"]["nid"] == node] == own


JUDGED = {name: fault for name, fault in BUGS.items() if fault.breaks != LIVENESS}


@pytest.mark.parametrize("fault", [fault for name, fault in JUDGED.items() if name not in NOT_TOLD], ids=lambda fault: fault.name)
def test_faults_show(fault: Bug, tmp_path: Path) -> None:
    run = scheduled_run(fault, on=True)
    violation = first_violation(run)
    assert violation is not None
    result = judge(tmp_path / "trace.ndjson", with_tla(run))
    assert (result.verdict, result.property) == (Verdict.VIOLATED, fault.breaks)
    line = int(str(result.details["line"]))
    told = len(with_tla(run[: violation.event]))
    assert line > told if fault.name in TOLD_LATER else line == told


@pytest.mark.parametrize("name", NOT_TOLD)
def test_what_is_not_told_does_not_show(name: str, tmp_path: Path) -> None:
    run = scheduled_run(BUGS[name], on=True)
    assert first_violation(run, options={}) is not None
    assert judge(tmp_path / "trace.ndjson", with_tla(run)).verdict is Verdict.HOLDS, NOT_TOLD[name]


@pytest.mark.parametrize("fault", BUGS.values(), ids=BUGS)
def test_schedules_without_their_fault_hold(fault: Bug, tmp_path: Path) -> None:
    result = judge(tmp_path / "trace.ndjson", with_tla(scheduled_run(fault, on=False)))
    assert result.verdict is Verdict.HOLDS, explanation(0, result)


def test_most_faults_show() -> None:
    assert len(JUDGED) - len(NOT_TOLD) >= 20
