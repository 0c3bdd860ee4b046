"""The reference's simulator as an independent source of facts and Runs, and systematic edits of its facts."""

from collections.abc import Iterator
from functools import cache

import pytest
from msgspec.structs import replace

from kubeproof.conformance.systems.raft.paper import RunChecker
from kubeproof.conformance.systems.raft.simulation.plan import Plan, draw_plan
from kubeproof.conformance.systems.raft.simulation.registry import BUGS
from kubeproof.conformance.systems.raft.trace import WrongEvent
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.raft_events import Event
from tests.conformance.systems.raft.facts.reference import printing_facts
from tests.conformance.systems.raft.facts.samples import ORDERED, Fact, by_node, outcome, without
from tests.conformance.systems.raft.trace.simulated import first_violation, planned_run, scheduled_run

SAFETY = {name: bug for name, bug in BUGS.items() if bug.breaks != "liveness_after_heal"}
# Their schedules break one of etcd's own precautions, and end before that does any harm.
HARMLESS_SO_FAR = {
    "campaign_with_unapplied_conf_change",
    "unapplied_check_ignores_v2",
    "unapplied_check_skipped_for_transfer",
    "joint_conf_state_lost",
}


def holds_by_the_paper(run: list[Event], options: dict[str, object] | None = None) -> bool:
    checker = RunChecker(options)
    try:
        for line, event in enumerate(run, 1):
            checker.take(line, event)
    except WrongEvent:
        return False
    return True


@pytest.mark.parametrize("seed", [*range(4), *(pytest.param(each, marks=pytest.mark.slow) for each in range(4, 40))])
def test_sound_runs_hold(seed: int) -> None:
    plan = draw_plan(seed, 2500)
    with printing_facts() as facts:
        run = planned_run(plan)
    if not plan.reads:  # Reads by a lease are stale in this world, whose clocks drift.
        facts = without(facts, "read_request", "read_served")
    states = without(facts, "send", "receive")
    assert holds_by_the_paper(run, plan.options())
    for each in (facts, states, without(states, "commit", "role")):
        assert outcome([ORDERED, *each]) == outcome(*by_node(each)) == ("holds", "")


@pytest.mark.parametrize("name", SAFETY)
def test_a_documented_bug_is_found_and_its_control_holds(name: str) -> None:
    bug = SAFETY[name]
    for is_on in (False, True):
        with printing_facts() as facts:
            run = scheduled_run(bug, on=is_on)
        is_harmful = is_on and name not in HARMLESS_SO_FAR
        assert holds_by_the_paper(run) != is_harmful
        for each in (facts, without(facts, "send", "receive")):
            found, explanation = outcome([ORDERED, *each])
            assert found not in ("invalid", "unknown"), explanation
            assert (found != "holds") == is_harmful, explanation


@cache
def sound() -> list[Fact]:
    with printing_facts() as facts:
        planned_run(Plan(nodes=3, seed=2, events=900, faults=("crash", "partition"), reads=False, client_ms=25))
    return without(facts, "send", "receive")


def edits(facts: list[Fact]) -> Iterator[tuple[str, int, list[Fact]]]:
    """Edits that no Raft can produce, each with the place of the fact that it replaces."""
    for at, fact in enumerate(facts):
        own = [each for each in facts[:at] if each["node"] == fact["node"]]
        match fact:
            case {"fact": "apply"}:
                yield "applied twice", at, [fact, fact]
                yield "other data applied", at, [fact | {"data": "other"}]
                yield "other term applied", at, [fact | {"term": fact["term"] + 1}]
            case {"fact": "append", "entries": [first, *others]}:
                yield "appended with a gap", at, [fact | {"index": 1000}]
                if any(
                    each["fact"] == "append" and each["index"] == fact["index"] and each["entries"][0] == first
                    for each in facts[:at]
                ):
                    yield "other data appended", at, [fact | {"entries": [first | {"data": "other"}, *others]}]
            case {"fact": "vote"}:
                yield "an older term", at, [fact, {"node": fact["node"], "fact": "term", "term": fact["term"] - 1}]
                if fact["vote"]:
                    yield "a second vote", at, [fact, fact | {"vote": fact["vote"] % 3 + 1}]
            case {"fact": "role", "role": "leader"}:
                yield "a second leader", at, [fact, fact | {"node": fact["node"] % 3 + 1}]
                yield "a leader of the next term", at, [fact | {"term": fact["term"] + 1}]
            case {"fact": "commit"}:
                yield "a lower commit index", at, [fact, fact | {"index": fact["index"] - 1}]
            case {"fact": "start"} if own:
                yield "a lost term", at, [fact | {"term": 0}]
                yield "a lost log", at, [fact | {"entries": [], "commit": 0}]


def test_every_impossible_edit_is_detected() -> None:
    facts = sound()
    assert outcome([ORDERED, *facts]) == ("holds", "")
    kinds = set()
    for kind, at, new in edits(facts):
        kinds.add(kind)
        assert outcome([ORDERED, *facts[:at], *new, *facts[at + 1 :]])[0] != "holds", (kind, at)
    assert len(kinds) == 12


def test_lines_in_another_order_are_never_a_violation() -> None:
    facts = sound()
    for at in range(len(facts) - 1):
        verdict, explanation = outcome([*facts[:at], facts[at + 1], facts[at], *facts[at + 2 :]])
        assert verdict in ("holds", "unknown", "invalid"), (at, explanation)


def run_edits(run: list[Event]) -> Iterator[tuple[str, int, list[Event]]]:
    """Edits of a Run that no Raft can produce, each with the place of the event that it replaces."""
    for at, event in enumerate(run):
        match event:
            case events.Apply(args=args):
                yield "applied twice", at, [event, event]
                yield "other term applied", at, [replace(event, args=replace(args, term=args.term + 1))]
            case events.BecomeLeader():
                yield "a second leader", at, [event, events.BecomeLeader(actor=str(int(event.actor) % 3 + 1), state=event.state)]
            case events.Commit(state=events.State() as state):
                yield "a commit beyond the log", at, [replace(event, state=replace(state, commit=1000))]
                yield "a lower commit index", at, [event, replace(event, state=replace(state, commit=0))]
            case events.Send(message=events.Message(type="MsgAppResp", reject=False) as message):
                yield "more acknowledged", at, [replace(event, message=replace(message, index=1000))]
            case events.Send(message=events.Message(type="MsgApp") as message):
                yield "another previous term", at, [replace(event, message=replace(message, log_term=1000))]
            case events.Receive(message=events.Message(type="MsgApp" | "MsgAppResp" | "MsgVoteResp") as message):
                yield "a changed message", at, [replace(event, message=replace(message, index=message.index + 1000))]


def test_every_impossible_edit_of_a_run_is_detected() -> None:
    run = planned_run(Plan(nodes=3, seed=2, events=250, reads=False, client_ms=25))
    assert holds_by_the_paper(run)
    kinds = set()
    for kind, at, new in run_edits(run):
        kinds.add(kind)
        assert not holds_by_the_paper([*run[:at], *new, *run[at + 1 :]]), (kind, at)
    assert len(kinds) == 8


def test_etcds_rules_find_a_replay_into_a_kept_state() -> None:
    run = planned_run(Plan(nodes=3, seed=2, events=900, faults=("crash",), reads=False, client_ms=25))
    kept = [
        replace(each, args=events.StartArgs(applied=3)) if isinstance(each, events.Start) and at > 100 else each
        for at, each in enumerate(run)
    ]
    violation = first_violation(kept)
    assert first_violation(run) is None
    assert violation is not None
    assert violation.property == "state_machine_safety"
