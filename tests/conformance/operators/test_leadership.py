"""An operator that is cut off from its Lease must stop writing before that expires."""

import json
import re
from collections import defaultdict
from pathlib import Path
from types import SimpleNamespace

import pytest

from kubeproof.conformance.commands.table import present
from kubeproof.conformance.operators import leadership
from kubeproof.conformance.operators.campaign import is_starved
from kubeproof.conformance.operators.harness.inputs import CUTS, Fault, OperatorTest, Point, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, USER, Cut, Ending, Key, Lock, Record, RecordedWrite
from kubeproof.conformance.operators.ledger import Case, Entry, Pass, Status
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.operators.plan import Plan
from kubeproof.conformance.operators.result import check_operator
from kubeproof.conformance.report.together import format_plain_text
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide

widgets = pytest.importorskip("tests.conformance.operators.harness.widgets", exc_type=ImportError)
locks = pytest.importorskip("kubeproof.conformance.operators.harness.control_plane.locks", exc_type=ImportError)
partition = pytest.importorskip("kubeproof.conformance.operators.harness.faults.partition", exc_type=ImportError)

PROPERTY = "no_write_without_lease"
DURATION_S = 3
LOCK = Lock(Key("leases.coordination.k8s.io", "default", "widgets"), "Lease", "operator-1", 15, 0)
KEY = Key("configmaps", "default", "a-1")
STEPS = widgets.CREATE, widgets.GROW


# ---- whole campaigns


@pytest.fixture
def run_campaign(tmp_path, monkeypatch):
    monkeypatch.setattr(partition, "LATENESS_MAX_S", 1000)  # Else a busy machine would make the verdict unknown.
    # Only the tests that wait for the Lease get a short one, as with the components. Else a busy machine would starve the others.
    make_operator = Plan.make_operator
    flags = [f"renews={DURATION_S}"]
    monkeypatch.setattr(Plan, "make_operator", lambda *arguments: make_operator(*arguments)._replace(flags_for_cuts=(*flags,)))
    plan = tmp_path / "plan.yaml"

    def run(options, only="^lease-", **keys):
        steps = [{"create": widgets.CREATE.value}]
        plan.write_text(json.dumps({"setup": [widgets.DEFINITION], "nodes": 1, "steps": steps, **keys}))
        flags[1:] = options.split()
        command = [*widgets.COMMAND, "renews=600", *(flag for flag in flags if flag == "annotates")]
        flags.append(f"journal={tmp_path / 'journal'}")
        return check_operator(str(plan), command, Options(patience_s=0.5, only=re.compile(only)), Limits())

    return run


def has_written_late(journal: Path) -> bool:
    """The oracle: by its own clock, a process has written more than the duration after its last renewal."""
    renewed_at = defaultdict(lambda: float("inf"))
    for pid, event, time in map(str.split, journal.read_text().splitlines()):
        if event == "renews":
            renewed_at[pid] = float(time)
        elif float(time) > renewed_at[pid] + DURATION_S:
            return True
    return False


@pytest.mark.parametrize(
    ("options", "failing"),
    [
        pytest.param("blocks", ["lease-hangs 1"], marks=pytest.mark.long),
        pytest.param("", [], marks=pytest.mark.long),
        pytest.param("persists", ["lease-fails 1"], marks=pytest.mark.slow),
        pytest.param("deadline=12", ["lease-hangs 1", "lease-fails 1"], marks=pytest.mark.slow),
        pytest.param("idles", [], marks=pytest.mark.slow),
        pytest.param("annotates", [], marks=pytest.mark.slow),
        pytest.param("annotates blocks", ["lease-hangs 1"], marks=pytest.mark.slow),
        pytest.param("releases", ["lease-hangs 1"], marks=pytest.mark.slow, id="a release without a timeout"),
    ],
    ids=str,
)
@pytest.mark.usefixtures("one_order")
def test_an_operator_stops_writing_before_its_lease_expires(run_campaign, tmp_path, options, failing):
    result = run_campaign(options)
    verdict = "violated" if failing else "holds"
    assert (result.verdict, result.details.properties[PROPERTY]) == (verdict, verdict), result
    assert [name for group in result.details.groups for name in group.faults] == failing
    assert result.details.coverage == dict.fromkeys(CUTS, 1)
    assert not result.details.hazards
    assert has_written_late(tmp_path / "journal") == bool(failing)
    for group in result.details.groups:
        assert group.effect.startswith("the operator writes ConfigMap a-1 ")
        assert "a successor may start" in "\n".join(group.writes)
        assert "fix:  " + group.advice in format_plain_text([present(result)])


@pytest.mark.parametrize(
    ("options", "id_"),
    [
        pytest.param("releases=2.9", "release_before_cancel", marks=pytest.mark.long),
        pytest.param("releases=2.9 idles", "release_before_cancel", marks=pytest.mark.slow),
        pytest.param("retry=1.8 deadline=4.5", "unsafe_timers", marks=pytest.mark.slow),
    ],
)
@pytest.mark.usefixtures("one_order")
def test_what_client_go_allows_is_a_hazard(run_campaign, tmp_path, options, id_):
    result = run_campaign(options, only="^lease-hangs")
    assert result.verdict == "holds", result
    # On a busy machine the operator may have exited before it gets work.
    is_late = has_written_late(tmp_path / "journal")
    assert [hazard.id for hazard in result.details.hazards] == [id_] * is_late
    assert (PROPERTY in result.details.not_judged) == is_late
    assert (f"[{id_}" in format_plain_text([present(result)])) == is_late
    assert format_plain_text([present(result)]).startswith("HAZARD ") == is_late


@pytest.mark.usefixtures("one_order")
def test_a_release_does_not_excuse_another_bug(run_campaign):
    result = run_campaign("releases=2.9 persists")
    assert [name for group in result.details.groups for name in group.faults] == ["lease-fails 1"]
    assert result.verdict == "violated"


@pytest.mark.slow
def test_a_late_write_can_be_accepted(run_campaign):
    [group] = run_campaign("blocks", only="^lease-hangs").details.groups
    result = run_campaign("blocks", only="^lease-hangs", accept=[group.id])
    assert (result.verdict, [effect.id for effect in result.details.accepted]) == ("holds", [group.id])


@pytest.mark.slow
def test_a_test_that_misses_the_expiry_is_no_pass(run_campaign, monkeypatch):
    monkeypatch.setattr(partition, "LATENESS_MAX_S", 0)
    result = run_campaign("idles", only="^lease-hangs")
    assert (result.verdict, result.details.properties[PROPERTY]) == ("unknown", "unknown")
    assert result.details.properties["same_state"] == "holds"
    assert "too busy" in result.message


def test_steps_without_a_rest_are_taken_together(monkeypatch):
    monkeypatch.setattr(partition, "LATENESS_MAX_S", 1000)  # A busy machine may take the steps late.
    other = widgets.CREATE._replace(value={"apiVersion": "v1", "kind": "Secret", "metadata": {"name": "a"}}, rests=False)
    tested = widgets.operator(f"renews={DURATION_S}", "blocks", steps=[other, widgets.CREATE], nodes=1)
    record = widgets.run(tested, Fault("lease-hangs", 1))
    assert [(write.step, write.key.name) for write in record.cut.list_late_writes(record.writes)] == [(2, "a-1"), (2, "a-2")]


# ---- which tests there are


def write(step, actor=OPERATOR):
    point = Point(step, "create", "configmaps", "default/a-1", 1) if actor == OPERATOR else None
    return RecordedWrite(step, actor, "create", KEY, None, {"kind": "ConfigMap", "metadata": {"name": "a-1"}}, point=point)


def sample(*writes, locks=(LOCK,)):
    return Record(OperatorTest(), Ending("completed", 2), writes=writes, locks=locks)


WORKS = write(1, USER), write(1), write(2, USER), write(2)


@pytest.mark.parametrize(
    ("steps", "samples", "step"),
    [
        (STEPS, [sample(*WORKS)], 1),
        (STEPS, [sample(*WORKS), sample(write(0), *WORKS[2:])], 2),
        (STEPS, [sample(write(1), write(1, USER), *WORKS[2:])], 2),
        ((Step("wait", {"seconds": 9}), widgets.CREATE), [sample(*WORKS[1:])], 2),
        ((widgets.CREATE._replace(rests=False), widgets.GROW), [sample(*WORKS[2:])], 1),
        (STEPS, [sample(*WORKS, locks=(LOCK._replace(step=1, duration_s=0), LOCK))], 1),
    ],
    ids=["first", "in all runs", "webhook", "wait", "joined", "further lock"],
)
def test_the_step_makes_the_operator_write(steps, samples, step):
    assert leadership.plan_cuts(steps, samples, has_selection=False) == ([Fault(kind, step) for kind in CUTS], "")


@pytest.mark.parametrize(
    ("record", "reason"),
    [
        (sample(*WORKS, locks=(LOCK._replace(duration_s=137),)), "would wait 137 s for Lease widgets to expire: run it with"),
        (sample(*WORKS, locks=(LOCK._replace(duration_s=0),)), "set its leaseDurationSeconds"),
        (sample(*WORKS, locks=(LOCK._replace(step=1),)), "only in a step"),
        (sample(*WORKS, locks=(LOCK._replace(holder="widgets"),)), "heartbeat"),
        (sample(write(0), write(1, USER)), "no step makes the operator write"),
    ],
    ids=["long", "no duration", "late", "personal", "no work"],
)
def test_what_cannot_be_tried_is_not_checked(record, reason):
    cuts = leadership.plan_cuts(STEPS, [record], has_selection=False)
    assert not cuts.faults
    decision = decide(leadership.account_for_cuts(cuts, []))
    assert PROPERTY not in decision.properties
    assert reason in decision.not_judged[PROPERTY]


@pytest.mark.parametrize(
    ("record", "duration_s"),
    [
        ({"leaseDurationSeconds": 15}, 15),
        ({"leaseDurationSeconds": "15"}, 15),
        ({"leaseDuration": "PT1M5S"}, 65),
        ({"leaseDurationSeconds": "soon"}, 0),
        ({"leaseDurationSeconds": 1e999}, 0),
        ({"leaseDurationSeconds": -1}, 0),
        ({}, 0),
    ],
)
def test_the_duration_in_an_annotation(record, duration_s):
    annotations = {"control-plane.alpha.kubernetes.io/leader": json.dumps(record | {"holderIdentity": "one"})}
    value = {"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"name": "lock", "annotations": annotations}}
    assert locks.read_lock(SimpleNamespace(kind="configmaps", new=value, value=value), 0).duration_s == duration_s


def test_a_long_lease_is_tested_on_request():
    record = sample(*WORKS, locks=(LOCK._replace(duration_s=137),))
    assert len(leadership.plan_cuts(STEPS, [record], has_selection=True).faults) == len(CUTS)


def test_an_operator_without_a_lock_has_no_such_property():
    cuts = leadership.plan_cuts(STEPS, [sample(*WORKS, locks=())], has_selection=False)
    assert leadership.account_for_cuts(cuts, []) == Account()


@pytest.mark.parametrize(
    ("status", "passed", "verdict"),
    [
        (Status.PASSED, Pass(), "holds"),
        (Status.PASSED, Pass(is_event_refused=True), None),
        (Status.PASSED, Pass(hazards=["unsafe_timers"]), None),
        (Status.WAITING, None, None),
        (Status.FAILED, None, None),
        (Status.NOT_REACHED, None, "unknown"),
    ],
)
def test_the_property_holds_only_if_all_tests_pass(status, passed, verdict):
    cuts = leadership.plan_cuts(STEPS, [sample(*WORKS)], has_selection=False)
    first, second, _ = (Case((fault,), "forward") for fault in cuts.faults)
    entries = [Entry(first, 0, status, passed=passed, was_starved=True), Entry(second, 1, Status.PASSED, passed=Pass())]
    assert decide(leadership.account_for_cuts(cuts, entries)).properties.get(PROPERTY) == verdict


# ---- one test


@pytest.mark.parametrize(("cause", "hazard"), [(None, None), ("release", "release_before_cancel"), ("timers", "unsafe_timers")])
def test_only_its_cause_excuses_a_late_write(cause, hazard):
    cut = Cut(LOCK, position=1, active_s=15.3, cause=cause)
    record = sample(*WORKS[:2])._replace(test=OperatorTest((Fault("lease-hangs", 1),)), cut=cut)
    [finding] = leadership.find_late_writes(record)
    assert finding.message == "the operator writes ConfigMap a-1 15.3 s after its last renewal, although Lease widgets lasts 15 s"
    assert (finding.excuse and finding.excuse.id) == hazard


@pytest.mark.parametrize(("position", "is_void"), [(1, False), (2, True), (None, True)])
def test_an_overdue_test_counts_only_with_a_late_write(position, is_void):
    assert is_starved(sample(*WORKS[:2])._replace(cut=Cut(LOCK, position, is_overdue=True))) == is_void
