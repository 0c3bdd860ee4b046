"""Each assumption of a proof is compared with the log, and properties are about the objects that are really stored."""

import re
from pathlib import Path

import pytest

from kubeproof.conformance.designs.checker.assumptions import CHECKS
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.models import typed_store
from tests.conformance.designs.checker.audit_logs import COLLECTOR, OPERATOR, USER, AuditLog, check_log, merge, own
from tests.conformance.designs.checker.test_logs import (
    ADDRESSES,
    PROTECTED,
    RELEASED,
    allocate,
    edit,
    get_remarks,
    link,
)


@pytest.fixture
def design(tmp_path):
    path = tmp_path / "design.py"
    path.write_text(ADDRESSES)
    return path


def test_each_assumption_has_a_check_or_a_reason_why_no_run_shows_it():
    source = "".join(file.read_text() for file in Path(typed_store.__file__).parent.rglob("*.py"))
    assert set(re.findall(r'\bHypothesis\(\s*"?(\w+)', source)) == {assumption.name for assumption in CHECKS}


def delete_in_the_foreground(log, claim, _record):
    log.delete(USER, claim, policy="Foreground")


def add_a_finalizer(log, claim, _record):
    log.patch(USER, claim, {"metadata": {"finalizers": ["backup.example/keep"]}})


def misname_the_owner(log, claim, record):
    log.patch(USER, record, {"metadata": own(merge(claim, {"metadata": {"name": "mail"}}))})


def add_an_owner(log, claim, record):
    references = own(claim)["ownerReferences"] + own(log.create(USER, "Pool", "public"))["ownerReferences"]
    log.patch(USER, record, {"metadata": {"ownerReferences": references}})


def use_another_namespace(log, _claim, _record):
    claim = log.create(USER, "Claim", "web", {"namespace": "team"})
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED | {"namespace": "team"})
    link(log, claim)


def overtake_a_removal(log, claim, _record):
    log.update(OPERATOR, claim, {"metadata": {"finalizers": ["shop.example/held"]}})
    log.delete(USER, claim)


def restore_a_backup(log, claim, _record):
    log.update(USER, claim, {"spec": {"size": 1}})
    log.read(USER, "Claim", "web")
    log.events[-1] |= {"level": "RequestResponse", "responseObject": claim}
    log.update(USER, claim, {"spec": {"size": 2}})


BREACHES = {
    delete_in_the_foreground: "background_deletion",
    add_a_finalizer: "declared_writes",
    misname_the_owner: "declared_writes",
    restore_a_backup: "declared_writes",
    add_an_owner: "declared_writes",
    use_another_namespace: "one_namespace",
    overtake_a_removal: "atomic_removals",
}


@pytest.mark.parametrize("event", BREACHES, ids=lambda event: event.__name__)
def test_a_broken_assumption_is_named_and_lets_no_property_hold(design, event):
    log = AuditLog()
    claim, record = allocate(log)
    event(log, link(log, claim), record)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS, result.message
    assert f"against the assumption {BREACHES[event]}" in result.get_details(CheckDetails).not_judged["one_claim_per_address"]


def test_a_clean_run_names_the_assumptions_that_it_has_met_and_those_that_it_cannot_show(design):
    log = AuditLog()
    log.delete(USER, link(log, allocate(log)[0]))
    remarks = get_remarks(check_log(design, log.events))
    assert re.search("met these assumptions of the proof: .*background_deletion.*declared_writes", remarks)
    assert "not checked: the assumption atomic_removals" in remarks


@pytest.mark.parametrize("reads_setting", [False, True])
def test_no_log_shows_that_the_operator_has_the_settings_of_the_proof(design, reads_setting):
    if reads_setting:
        design.write_text("import os\n" + ADDRESSES.replace("protected=True", "protected=not os.getenv('SHOP_UNPROTECTED')"))
    log = AuditLog()
    allocate(log)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS, result.message
    met, _, unchecked = get_remarks(result).partition("not checked: the assumption")
    assert "same_settings" not in met
    assert ("same_settings" in unchecked) is reads_setting


@pytest.mark.parametrize(("policy", "verdict"), [("Background", Verdict.HOLDS), ("Foreground", Verdict.VIOLATED)])
def test_a_property_is_also_about_an_object_that_only_a_foreign_finalizer_keeps(design, policy, verdict):
    log = AuditLog()
    claim, record = allocate(log)
    log.delete(USER, link(log, claim), policy=policy)
    log.update(OPERATOR, log.delete(COLLECTOR, record), RELEASED)
    link(log, allocate(log, "mail")[0])
    assert check_log(design, log.events).get_details(CheckDetails).properties["one_claim_per_address"] is verdict


def test_an_object_in_another_namespace_hides_no_violation(design):
    log = AuditLog()
    log.create(USER, "Claim", "unrelated", {"namespace": "team"})
    link(log, allocate(log)[0])
    link(log, log.create(USER, "Claim", "mail"))
    assert check_log(design, log.events).get_details(CheckDetails).properties["one_claim_per_address"] is Verdict.VIOLATED


def test_a_design_may_declare_the_deletion_in_the_foreground(design):
    edit(design, "Record = ", 'Claim.finalizer("cascading", "foregroundDeletion", users=["update"])\nRecord = ')
    log = AuditLog()
    log.delete(USER, link(log, allocate(log)[0]), policy="Foreground")
    assert check_log(design, log.events).get_details(CheckDetails).properties["one_claim_per_address"] is Verdict.HOLDS


@pytest.mark.parametrize("is_overtaken", [False, True])
def test_a_fence_is_broken_by_a_write_that_changes_the_result_of_the_read(design, is_overtaken):
    edit(design, 'sender="manager"', 'sender="manager", fenced=True')
    edit(design, "deleting=False", "deleting=False, live=True")
    log = AuditLog()
    claim = log.create(USER, "Claim", "web")
    log.read(OPERATOR, "Claim", "web")
    if is_overtaken:
        log.delete(USER, claim)
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS
    assert ("against the assumption fenced_reads" in get_remarks(result)) is is_overtaken


def test_a_log_neither_confirms_nor_refutes_a_goal(design):
    design.write_text(f"{ADDRESSES}\n@design.goal\ndef has_address(claim: Claim):\n    return claim.address.is_set\n")
    log = AuditLog()
    allocate(log)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS
    assert "has_address" in result.get_details(CheckDetails).not_judged
