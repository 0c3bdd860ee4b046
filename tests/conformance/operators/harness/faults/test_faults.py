"""Each fault reveals a planted bug, and a correct operator survives it."""

import socket
from pathlib import Path

import pytest

from kubeproof.conformance.operators.harness.faults.faults import describe, list_second_faults, list_single_faults
from kubeproof.conformance.operators.harness.inputs import AT_WRITES, Fault, FaultKind, OperatorTest, Point
from kubeproof.conformance.operators.harness.record import OPERATOR, Record
from kubeproof.conformance.operators.harness.runner import Harness
from tests.conformance.operators.harness.widgets import (
    CREATE,
    DELETE,
    GROW,
    STARTUP,
    WIDGETS,
    Counts,
    at,
    maps,
    operator,
    run,
)


def written(record: Record) -> list[tuple[int, str, str]]:
    return [(each.replica, each.verb, each.key.name) for each in record.writes if each.actor == OPERATOR]


@pytest.mark.parametrize(
    ("fault", "left"),
    [
        (at("kill-before", "a-2"), ["a-1"]),
        (at("kill-after", "a-1"), ["a-1"]),
        (at("reject", "a-2"), ["a-1"]),
        (at("lose-response", "a-1"), ["a-1"]),
    ],
    ids=str,
)
def test_an_interrupted_pass_is_never_finished(fault: Fault, left: list[str]) -> None:
    record = run(operator("first-only"), fault, judge=Counts([2]))
    assert (record.ending.reason, record.ending.step, record.reached) == ("unexpected-state", 1, (2,))
    assert maps(record.states[-1]) == left
    restarts = ["the operator restarts"] * fault.kind.startswith("kill")
    assert [each.text for each in record.timeline if each.kind == "process"] == ["the operator starts", *restarts]


@pytest.mark.parametrize(
    "fault", [at("lag", "a-*"), at("lose-response", "a-*"), Fault("hold", 1, resource="configmaps", span=2)], ids=str
)
def test_a_stale_cache_makes_duplicates(fault: Fault) -> None:
    record = run(operator("counts", steps=[CREATE, GROW]), fault, judge=Counts([2, 3], most=3))
    assert record.ending.reason in ("invariant", "unexpected-state")
    assert len(written(record)) > (2, 3)[record.ending.step - 1]


def test_a_violated_invariant_ends_the_record_with_its_write() -> None:
    record = run(operator(), judge=Counts([2], most=1))
    assert (record.ending.reason, record.ending.invariants) == ("invariant", ("few_maps",))
    assert record.writes[-1].key.name == "a-2"


@pytest.mark.parametrize("kind", ["expire", "down"])
def test_a_deletion_goes_unobserved(kind: FaultKind) -> None:
    record = run(operator("edges", steps=[CREATE, DELETE]), Fault(kind, 2), judge=Counts([2, 0]))
    assert (record.ending.reason, maps(record.states[-1])) == ("unexpected-state", ["a-1", "a-2"])


def test_a_held_deletion_is_observed_later() -> None:
    record = run(operator("edges", steps=[CREATE, DELETE]), Fault("hold", 2, resource=WIDGETS), judge=Counts([2, 0]))
    assert record.ending.reason == "completed"


def test_two_unobserved_steps_have_one_state() -> None:
    record = run(operator(steps=[CREATE, GROW]), Fault("down", 1, span=2), judge=Counts([2, 3]))
    assert (record.ending.reason, record.states[1]) == ("completed", None)
    assert {each.step for each in record.writes if each.actor == OPERATOR} == {2}


def test_a_step_that_needs_the_operator_waits_for_it() -> None:
    child = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "a-1"}, "data": {"a": "b"}}
    record = run(operator(steps=[CREATE, GROW._replace(value=child)]), Fault("down", 1, span=2), judge=Counts([2, 2]))
    assert record.ending.reason == "completed"
    assert [len(maps(each)) for each in record.states] == [0, 2, 2]


@pytest.mark.parametrize("is_allowed", [True, False])
def test_a_restart_is_stale_only_if_the_client_allows_it(is_allowed: bool) -> None:
    tested = operator("sweeps", *["any-version"] * is_allowed)
    record = run(tested, Fault("stale-restart", 1, resource=WIDGETS), judge=Counts([2]))
    assert record.ending.reason == "completed"
    assert (record.reached != (None,)) == is_allowed
    assert ((2, "delete", "a-1") in written(record)) == is_allowed
    assert any(each.kind == "stale-restart" for each in list_single_faults(tested, [record])) == is_allowed


def test_a_kind_is_stale_only_from_the_step_that_first_lists_it() -> None:
    tested = operator("any-version", steps=[CREATE, GROW])
    record = run(tested, judge=Counts([2, 3]))
    assert record.stale_lists == {WIDGETS: 0, "configmaps": 0}
    for since, steps in ((0, [1, 2]), (2, [2])):
        faults = list_single_faults(tested, [record._replace(stale_lists={"configmaps": since})])
        assert [each.step for each in faults if each.kind == "stale-restart"] == steps


def test_a_paused_leader_deletes_the_successor_of_its_object() -> None:
    tested = operator("elect", "sweeps", steps=[CREATE, DELETE, CREATE])
    record = run(tested, at("pause", "a-1", 2, "delete"), judge=Counts([2, 0, 2]))
    assert record.ending.reason == "completed"
    late = [(each.step, each.replica, each.key.name) for each in record.writes if each.hits_newer_uid]
    assert late == [(3, 1, "a-1"), (3, 1, "a-2")]


@pytest.mark.parametrize("lagging", ["", WIDGETS])
def test_a_former_leader_with_a_lagging_watch_deletes_what_its_successor_has_created(lagging: str) -> None:
    record = run(operator("elect", "sweeps"), Fault("freeze", 1, resource=lagging), judge=Counts([2]))
    assert (record.ending.reason, record.reached) == ("completed", (0,))
    assert written(record)[:2] == [(2, "create", "a-1"), (2, "create", "a-2")]
    assert ((1, "delete", "a-1") in written(record)) == bool(lagging)


def _free_low_port() -> int:
    for port in range(21000, 22000):
        try:
            socket.create_server(("127.0.0.1", port)).close()
        except OSError:
            continue
        return port
    raise AssertionError("no free port")


@pytest.mark.parametrize("shared", ["port", "flock"])
def test_a_late_write_arrives_although_two_replicas_cannot_run(shared: str, tmp_path: Path) -> None:
    option = f"port={_free_low_port()}" if shared == "port" else f"flock={tmp_path / 'lock'}"
    record = run(operator("elect", "counts", option), at("pause", "a-*"), judge=Counts([2]))
    assert record.ending.reason == "unexpected-state"
    assert [replica == 1 for replica, _, _ in written(record)] == [False, False, True]
    assert any(each.text.startswith("replica 2 starts") for each in record.timeline)


def test_an_exit_after_an_error() -> None:
    ending = run(operator("panics"), at("reject", "a-1"), judge=Counts([2])).ending
    assert ending.reason == "exit"
    assert ending.message == "the operator exited with code 7; its last output: POST failed: etcdserver: leader changed"


def test_a_fault_whose_point_does_not_come() -> None:
    record = run(operator(), at("kill-before", "a-3"), judge=Counts([2]))
    assert (record.ending.reason, record.reached) == ("completed", (None,))


def test_a_second_fault_on_the_recovery_path() -> None:
    tested, first = operator(), at("reject", "a-2")
    with Harness(tested) as harness:
        later = list_second_faults(tested, harness.run(OperatorTest((first,), startup=STARTUP), Counts([2])))
        assert {each.point for each in later} == {first.point}
        record = harness.run(OperatorTest((first, at("kill-after", "a-2")), startup=STARTUP), Counts([2]))
    assert (record.ending.reason, record.reached) == ("completed", (2, 3))


def test_points_of_invented_names_have_no_name() -> None:
    tested = operator("invents")
    with Harness(tested) as harness:
        records = [harness.run(OperatorTest(seed=seed, startup=STARTUP), Counts([2])) for seed in (1, 2)]
        fault = [each for each in list_single_faults(tested, records) if each.kind == "kill-after"][1]
        assert fault == at("kill-after", "*", number=2)
        assert harness.run(OperatorTest((fault,), startup=STARTUP), Counts([2])).reached == (3,)


def test_the_faults_of_an_operator() -> None:
    tested = operator("elect", steps=[CREATE, DELETE])
    record = run(tested, judge=Counts([2, 0]))
    faults = list_single_faults(tested, [record])
    kinds = [kind for kind in AT_WRITES if kind != "outage"]  # no timer runs, so it would equal kill-after
    freezes = [f"freeze {step}{lag}" for step in (1, 2) for lag in ("", ", behind in configmaps", f", behind in {WIDGETS}")]
    at_writes = [f"{kind} 1 create configmaps default/a-{number} #1" for kind in kinds for number in (1, 2)]
    holds = [f"hold {steps} {resource}" for steps in ("1", "1-2", "2") for resource in ("configmaps", WIDGETS)]
    others = [f"{kind} {steps}" for kind in ("expire", "down") for steps in ("1", "1-2", "2")]
    assert sorted(map(str, faults)) == sorted(at_writes + holds + others + freezes)
    assert len({describe(each, record.kinds) for each in faults}) == len(faults)
    assert describe(faults[0], record.kinds) == "the operator is killed before it creates ConfigMap a-1 in step 1"


@pytest.mark.parametrize(
    ("point", "text"),
    [
        (Point(2, "patch", "shops/status", "other/a", 2), "patches the status of Shop other/a (write 2) in step 2"),
        (Point(0, "deletecollection", "shops", "*", 1), "deletes any Shop (write 1) during start-up"),
    ],
)
def test_a_fault_names_its_write(point: Point, text: str) -> None:
    assert describe(Fault("kill-after", point.step, point), {"shops": "Shop"}) == f"the operator is killed after it {text}"


@pytest.mark.parametrize("kinds", [("pause",), pytest.param((), marks=pytest.mark.slow)], ids=["pause", "all"])
def test_a_correct_operator_survives(kinds: tuple[str, ...]) -> None:
    tested, judge = operator("elect", "any-version", steps=[CREATE] if kinds else [CREATE, GROW]), Counts([2, 3], most=3)
    with Harness(tested) as harness:
        plain = harness.run(OperatorTest(startup=STARTUP), judge)
        faults = [each for each in list_single_faults(tested, [plain]) if each.kind in kinds or not kinds]
        assert faults
        for fault in faults:
            record = harness.run(OperatorTest((fault,), startup=plain.startup), judge)
            assert (record.ending.reason, None in record.reached) == ("completed", False), fault
