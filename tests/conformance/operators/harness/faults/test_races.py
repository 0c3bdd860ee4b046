"""Each fault at a request reveals a planted bug, a correct operator survives it, and a sample keeps what differs."""

from types import SimpleNamespace

import pytest

from kubeproof.conformance.operators.harness.faults.faults import describe, list_single_faults
from kubeproof.conformance.operators.harness.faults.races import list_races, list_second_races
from kubeproof.conformance.operators.harness.inputs import Fault, FaultKind, OperatorTest, Point, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, OTHER_PARTY, Assessment, Ending, Key, Record, RecordedRequest
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.operators.harness.timing.silence import Silence
from tests.conformance.operators.harness.widgets import (
    CREATE,
    DELETE,
    GROW,
    STARTUP,
    WIDGETS,
    Counts,
    maps,
    operator,
    run,
)

WIDGET = Key(WIDGETS, "default", "a")


def before(kind: FaultKind, step: int, verb: str, resource: str, name: str = "*", number: int = 1) -> Fault:
    return Fault(kind, step, Point(step, verb, resource, name, number), span=2 if kind == "next-step" else 1)


@pytest.mark.parametrize("has_bug", [True, False])
def test_a_failed_read_is_taken_for_absence(has_bug: bool) -> None:
    tested = operator("careful", *["guesses"] * has_bug, steps=[CREATE, GROW])
    record = run(tested, before("fail-read", 2, "get", "configmaps", "default/a-key"), judge=Counts([3, 4]))
    assert (record.ending.reason, None in record.reached) == ("completed", False)
    first, second = (state[Key("configmaps", "default", "a-key")]["data"] for state in record.states[1:])
    assert (first != second) == has_bug


@pytest.mark.parametrize("has_bug", [True, False])
def test_the_next_step_lands_within_a_reconcile(has_bug: bool) -> None:
    tested = operator("careful", *["rereads"] * has_bug, steps=[CREATE, GROW])
    record = run(tested, before("next-step", 1, "create", "configmaps"), judge=Counts([3, 4]))
    assert record.states[1] is None
    assert record.states[2][WIDGET]["status"] == {"size": 3}
    assert ("a-3" not in maps(record.states[2])) == has_bug


def test_a_step_that_comes_too_early_is_taken_in_its_turn() -> None:
    child = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a-1"}, "data": {"a": "b"}}
    tested = operator(steps=[CREATE, Step("patch", child)])
    record = run(tested, before("next-step", 1, "create", "configmaps"), judge=Counts([2, 2]))
    assert (record.ending.reason, [len(maps(state)) for state in record.states]) == ("completed", [0, 2, 2])
    assert {write.step for write in record.writes if write.actor == OPERATOR} == {1}


@pytest.mark.parametrize("has_bug", [True, False])
def test_another_party_causes_a_conflict(has_bug: bool) -> None:
    record = run(operator("careful", *["drops"] * has_bug), before("touch", 1, "update", WIDGETS, "default/a"), judge=Counts([3]))
    assert [write.key for write in record.writes if write.actor == OTHER_PARTY] == [WIDGET]
    assert ("status" not in record.states[1][WIDGET]) == has_bug


@pytest.mark.parametrize(("step", "verb", "reason"), [(0, "list", "completed"), (1, "get", "exit")])
def test_an_exit_after_a_failed_read_is_allowed_only_at_the_start(step: int, verb: str, reason: str) -> None:
    fault = before("fail-read", step, verb, WIDGETS)
    record = run(operator("careful", "panics"), fault, judge=Counts([3]))
    assert (record.ending.reason, None in record.reached) == (reason, False)


@pytest.mark.parametrize("is_batch", [True, False])
def test_held_events_arrive_singly_or_in_one_batch(is_batch: bool) -> None:
    """Only an operator that gets them singly acts on a Widget that is deleted again."""
    fault = Fault("hold", 1, resource=WIDGETS, span=2, is_batch=is_batch)
    record = run(operator("dawdles", steps=[CREATE, DELETE]), fault, judge=Counts([2, 0]), timer_s=0.1)
    assert record.ending.reason == "completed"
    assert any(write.actor == OPERATOR for write in record.writes) != is_batch


def test_the_races_of_an_operator() -> None:
    tested = operator("careful", steps=[CREATE, GROW])
    with Harness(tested) as harness:
        record = harness.run(OperatorTest(startup=STARTUP), Counts([3, 4]))
    races = list_races(tested, [record], list_single_faults(tested, [record]))
    assert {
        f"fail-read 0 list {WIDGETS} * #1",
        "fail-read 2 get configmaps default/a-key #1",
        f"next-step 1 get {WIDGETS} default/a #1",
        f"touch 2 update {WIDGETS} default/a #1",
        f"hold 1-2 {WIDGETS}, in one batch",
        "lag 1 create configmaps default/a-1 #1, in one batch",
    } <= {*map(str, races)}
    assert {fault.step for fault in races if fault.kind == "next-step"} == {1}
    assert len({describe(fault, record.kinds) for fault in races}) == len(races)


def test_a_repeated_request_comes_after_all_that_differ() -> None:
    names = [*"a" * 50, "b", "a"]
    points = [Point(1, "get", "secrets", name, names[: index + 1].count(name)) for index, name in enumerate(names)]
    record = Record(OperatorTest(), Ending("completed", 1), requests=tuple(map(RecordedRequest, points)))
    assert [fault.point for fault in list_races(operator(), [record], [])[:5]] == [*points[:2], *points[-3:]]


def test_only_a_timer_makes_a_repeated_request_a_poll() -> None:
    silence = Silence()
    silence.note_request("GET", "/a", 200)
    assert not silence.is_poll("GET", "/a")
    silence.note_sleep(1)
    assert (silence.is_poll("GET", "/a"), silence.is_poll("GET", "/b")) == (True, False)
    silence.note_change()
    silence.note_sleep(1)
    assert not silence.is_poll("GET", "/a")


@pytest.mark.parametrize("has_bug", [True, False])
def test_a_read_fails_at_a_restart(has_bug: bool) -> None:
    tested = operator("keyed", *["guesses"] * has_bug, steps=[])
    [fault] = [fault for fault in list_races(tested, [run(tested)], []) if fault.is_at_restart]
    assert str(fault) == "fail-read 0 get configmaps default/key #2, at a restart"
    record = run(tested, fault)
    assert (record.ending.reason, None in record.reached) == ("completed", False)
    assert [write.verb for write in record.writes if write.actor == OPERATOR] == ["create", *["update"] * has_bug]


def test_a_lag_ends_if_the_start_waits_for_an_event() -> None:
    judge = SimpleNamespace(violated=lambda *_: (), assess=lambda *_: Assessment.EXPECTED)
    fault = before("lag", 0, "create", "configmaps", "default/key")
    record = run(operator("keyed"), fault, judge=judge, patience_s=3600)
    assert (record.ending.reason, None in record.reached) == ("completed", False)


@pytest.mark.parametrize(("replaces", "first", "expected"), [(("job",), "hold", 1), (("job",), "expire", 0), ((), "hold", 0)])
def test_the_next_step_follows_a_held_watch_of_a_component_at_each_write(replaces, first, expected):
    points = [Point(step, verb, "pods", "default/a", 1) for step, verb in [(1, "list"), (1, "update"), (2, "update")]]
    record = SimpleNamespace(test=OperatorTest((Fault(first, 1),)), requests=[*map(RecordedRequest, points)])
    tested = SimpleNamespace(replaces=replaces, steps=[CREATE, GROW, DELETE])
    assert list_second_races(tested, record) == [Fault("next-step", 1, points[1], span=2)][:expected]
