"""In a log, only a plausible lag excuses a hazard, and the result says which writes need a lag."""

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.designs.checker.audit_logs import OPERATOR, USER, AuditLog, own, write_log
from tests.conformance.proofs.test_design_hazards import BACKUPS, HAZARD, name_fault


def pause_and_start(log, name, lag_s):
    """Let the operator start a backup so long after its plan was paused. The lines of a log are ten seconds apart."""
    plan = log.patch(USER, log.create(USER, "Plan", name, spec={}), {"spec": {"paused": True}})
    for number in range(lag_s // 10 - 1):
        log.create(USER, "ConfigMap", f"{name}-{number}")
    log.create(OPERATOR, "Backup", name, own(plan))
    return log


@pytest.fixture
def check(tmp_path):
    def check(log, source=BACKUPS, **options):
        (tmp_path / "design.py").write_text(source)
        return check_against(
            str(tmp_path / "design.py"), [write_log(tmp_path / "audit.log", log.events)], None, Limits(), **options
        )

    return check


def test_a_short_lag_excuses_a_hazard_unless_it_is_forbidden(check):
    log = pause_and_start(AuditLog(), "a", 20)
    result = check(log)
    (excused,) = result.details.excused
    assert (result.verdict, result.details.warnings or None) == (Verdict.HOLDS, None)
    assert (excused.cause, excused.advice) == ("Its cache may lag; here, the lag is at least 20 s", "Wait a moment.")
    assert "none_while_paused" in result.details.not_judged
    assert check(log, forbidden=["none_while_paused"]).verdict is Verdict.VIOLATED
    assert check(log, BACKUPS.replace(HAZARD, "")).verdict is Verdict.VIOLATED
    assert check(log, name_fault(BACKUPS, "restart")).verdict is Verdict.VIOLATED
    assert check(log, forbidden=["none_while_pause"]).verdict is Verdict.INVALID


def test_a_long_lag_excuses_nothing_and_gets_a_warning(check):
    log = pause_and_start(AuditLog(), "a", 300)
    result = check(log)
    (warning,) = result.details.warnings
    assert (result.verdict, warning.line) == (Verdict.VIOLATED, len(log.events))
    assert "which start explains only by objects that had been outdated for 300 s" in warning.what
    assert check(log, cache_lag_s=301).verdict is Verdict.HOLDS


def test_a_write_that_needs_no_lag_is_no_hazard(check):
    result = check(pause_and_start(AuditLog(), "a", 10), BACKUPS.replace("Plan, paused=False", "Plan"))
    assert result.verdict is Verdict.VIOLATED
    assert "no lagging cache or late request" in result.details.violations[0].cause


def test_an_excused_breach_hides_no_later_one(check):
    result = check(pause_and_start(pause_and_start(AuditLog(), "a", 10), "b", 100))
    assert (result.verdict, len(result.details.excused)) == (Verdict.VIOLATED, 1)
    assert "Backup b" in result.message


def test_a_current_write_needs_no_lag(check):
    log = AuditLog()
    log.create(OPERATOR, "Backup", "a", own(log.create(USER, "Plan", "a", spec={})))
    result = check(log)
    assert result.details.properties["none_while_paused"] is Verdict.HOLDS
    assert "lagging cache" not in result.message


SLOTS = f"""
Backup.field("slot", design.value("Slot"), "spec.slot")
Backup.field("seen", bool, "spec.seen")

@design.controller
def assign(do):
    do.get(Plan, paused=False)
    do.patch(do.get(Backup), slot="first")

@design.controller
def note(do):
    do.get(Plan, paused=False)
    do.patch(do.get(Backup), seen=True)

{HAZARD}@design.invariant
def slots_differ(a: Backup, b: Backup):
    return (a.slot.is_set & (a.slot == b.slot)) >> (a == b)
"""


@pytest.mark.parametrize(("stale", "verdict"), [({"slot": "first"}, Verdict.HOLDS), ({"seen": True}, Verdict.VIOLATED)])
def test_an_earlier_stale_write_excuses_an_invariant_only_if_that_reads_its_field(check, stale, verdict):
    log = AuditLog()
    plan = log.create(USER, "Plan", "a", spec={})
    first, second = (log.create(OPERATOR, "Backup", name, own(plan)) for name in "ab")
    if "slot" not in stale:
        first = log.patch(OPERATOR, first, {"spec": {"slot": "first"}})
    plan = log.patch(USER, plan, {"spec": {"paused": True}})
    log.patch(OPERATOR, first, {"spec": stale})
    log.patch(USER, plan, {"spec": {"paused": False}})
    log.patch(OPERATOR, second, {"spec": {"slot": "first"}})
    result = check(log, BACKUPS + SLOTS)
    assert (result.verdict, len(result.details.excused or result.details.violations)) == (verdict, 1)


IDLE = f"""
{HAZARD}@design.invariant
def paused_plans_are_idle(plan: Plan):
    return plan.paused >> ~Backup.exists(owner=plan.uid)
"""


def test_a_lasting_breach_keeps_its_cause(check):
    log = AuditLog()
    plan = log.patch(USER, log.create(USER, "Plan", "a", spec={}), {"spec": {"paused": True}})
    log.create(OPERATOR, "Backup", "a", own(plan))
    log.create(OPERATOR, "Backup", "b", own(log.create(USER, "Plan", "b", spec={})))
    result = check(log, BACKUPS + IDLE)
    assert (result.verdict, len(result.details.excused)) == (Verdict.HOLDS, 2)


OWNED = f"""
{HAZARD}@design.invariant
def paused_plans_are_idle(backup: Backup):
    return ~Plan.exists(uid=backup.owner, paused=True)
"""


@pytest.mark.parametrize("invariant", [IDLE, OWNED], ids=["of plans", "of backups"])
def test_a_lasting_breach_hides_none_without_a_fault(check, invariant):
    log = AuditLog()
    plan = log.create(USER, "Plan", "b", spec={})
    log.create(OPERATOR, "Backup", "b", own(plan))
    pause_and_start(log, "a", 10)
    log.patch(USER, plan, {"spec": {"paused": True}})
    result = check(log, BACKUPS + invariant)
    assert result.verdict is Verdict.VIOLATED
    assert "changes paused of Plan b" in result.message


def test_a_breach_that_has_ended_needs_a_new_cause(check):
    log = AuditLog()
    plan = log.patch(USER, log.create(USER, "Plan", "a", spec={}), {"spec": {"paused": True}})
    log.create(OPERATOR, "Backup", "a", own(plan))
    log.patch(USER, log.patch(USER, plan, {"spec": {"paused": False}}), {"spec": {"paused": True}})
    result = check(log, BACKUPS + IDLE)
    assert result.verdict is Verdict.VIOLATED
    assert "changes paused of Plan a" in result.message
