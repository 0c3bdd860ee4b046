"""A request is checked by what it could have done, and a live read must have been sent."""

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.designs.checker.audit_logs import OPERATOR, USER, AuditLog, check_log, own
from tests.conformance.designs.checker.test_logs import (
    ADDRESSES,
    PROTECTED,
    RELEASED,
    allocate,
    edit,
    get_remarks,
    link,
)
from tests.recorded import find_recording, skip_without

RECORDED = find_recording("trials/designs/logs")
RETIRE = """
@design.controller
def retire(do):
    do.delete(do.get(Claim, size=None), precondition="uid")
"""
POOLS = """
from kubeproof.spec import Design

design = Design("pools", sender="manager")
Holder = design.value("Holder")
Pool = design.kind("Pool", users=["create"], resource="pools.shop.example")
Pool.field("holders", {Holder: bool}, "spec.holders")

@design.controller
def join(do):
    do.patch(do.get(Pool), holders={do.any(Holder): True})
"""
HELD = {"metadata": {"finalizers": ["shop.example/held"]}}
ADDRESS = {"status": {"address": "10.0.0.1"}}


@pytest.fixture
def design(tmp_path):
    path = tmp_path / "design.py"
    path.write_text(ADDRESSES + RETIRE)
    return path


def repeat_a_patch(log, claim, is_right):
    link(log, link(log, claim), precondition="test" if is_right else None)
    log.events[-1]["responseObject"] = log.events[-2]["responseObject"]


def repeat_a_field_with_another_change(log, claim, is_right):
    patch = {"status": {"note": "x"} | ({} if is_right else ADDRESS["status"])}
    log.patch(OPERATOR, link(log, claim), patch, subresource="status")


def replace_the_finalizers(log, claim, is_right):
    log.patch(OPERATOR, claim, RELEASED, precondition="resourceVersion" if is_right else None)


def patch_a_deleted_object(log, claim, is_right):
    log.delete(USER, claim)
    link(log, claim, precondition="test" if is_right else None)
    log.refuse(404, "NotFound")


def delete_a_deleted_object(log, claim, is_right):
    log.delete(USER, claim)
    log.delete(OPERATOR, claim, precondition="uid" if is_right else None)
    log.refuse(404, "NotFound")


def create_a_taken_name(log, claim, is_right):
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | (PROTECTED if is_right else {}))
    log.refuse(409, "AlreadyExists")


def put_a_new_object(log, claim, is_right):
    log.create(OPERATOR, "Record", "ip-10.0.0.2", own(claim) | PROTECTED, verb="create" if is_right else "update")


def misname_the_owner(log, claim, is_right):
    metadata = own(claim) | PROTECTED
    metadata["ownerReferences"][0]["name"] = "web" if is_right else "mail"
    log.create(OPERATOR, "Record", "ip-10.0.0.2", metadata)


def orphan_the_dependents(log, claim, is_right):
    log.delete(OPERATOR, claim, precondition="uid", policy="Background" if is_right else "Orphan")


MISTAKES = {
    repeat_a_patch: "link, but the request has no precondition on the UID",
    repeat_a_field_with_another_change: "writes address of Claim web again",
    replace_the_finalizers: "writes held of Claim web again",
    patch_a_deleted_object: "tries to update Claim web",
    delete_a_deleted_object: "retire, but the request has no precondition on the UID",
    create_a_taken_name: "allocate, but the write does not set protected",
    put_a_new_object: "the request is a PUT without a resourceVersion",
    misname_the_owner: "the owner reference has another name",
    orphan_the_dependents: "the propagation policy Orphan",
}


@pytest.mark.parametrize("is_right", [True, False])
@pytest.mark.parametrize("send", MISTAKES, ids=lambda send: send.__name__)
def test_a_request_that_could_do_harm_is_rejected_and_its_careful_twin_is_not(design, send, is_right):
    log = AuditLog()
    send(log, allocate(log)[0], is_right)
    result = check_log(design, log.events)
    assert result.verdict is (Verdict.HOLDS if is_right else Verdict.VIOLATED), result.message
    assert is_right or MISTAKES[send] in result.message


def test_a_patch_may_not_repeat_a_field_that_users_change(design):
    edit(design, 'resource="claims.shop.example"', 'resource="claims.shop.example", status_subresource=False')
    log = AuditLog()
    size = {"spec": {"size": 1}}
    log.patch(OPERATOR, log.patch(USER, allocate(log)[0], size), ADDRESS | size, precondition="uid")
    assert "the request also sets size" in check_log(design, log.events).message


def holders(value):
    return {"spec": {"holders": value}}


def operate(verb, pointer, value):
    return {"op": verb, "path": f"/spec/holders{pointer}", "value": value}


@pytest.mark.parametrize(
    ("stored", "sent", "problem"),
    [
        (dict, holders({"b": True}), ""),
        (dict, holders({"a": True, "b": True}), "also sets another entry of holders"),
        (dict, holders({"b": True, "c": None}), "also sets another entry of holders"),
        (dict, holders({"a": True, "b": True}) | {"metadata": {"resourceVersion": "104"}}, ""),
        (dict, [operate("add", "/b", True)], ""),
        (dict, [operate("add", "/a", True), operate("add", "/b", True)], "also sets another entry of holders"),
        (dict, [operate("add", "", {"a": True, "b": True})], "replaces all of holders"),
        (list, holders(["a", "b"]), "replaces all of holders"),
        (list, [operate("add", "/1", "b")], ""),
        (list, [operate("test", "", ["a"]), operate("add", "", ["a", "b"])], ""),
    ],
)
def test_a_patch_of_one_entry_may_not_overwrite_the_others(design, stored, sent, problem):
    design.write_text(POOLS)
    log = AuditLog()
    pool = log.create(USER, "Pool", "public", **holders(stored({"a": True})))
    log.patch(OPERATOR, pool, holders(stored({"a": True, "b": True})))
    log.events[-1]["requestObject"] = sent
    result = check_log(design, log.events)
    assert result.verdict is (Verdict.VIOLATED if problem else Verdict.HOLDS), result.message
    assert problem in result.message


def test_a_patch_may_replace_a_map_if_its_decision_sets_all_keys_of_the_design(design):
    design.write_text(POOLS.replace("do.any(Holder)", '"a"'))
    log = AuditLog()
    log.patch(OPERATOR, log.create(USER, "Pool", "public"), holders(["a"]))
    assert check_log(design, log.events).verdict is Verdict.HOLDS


def test_a_patch_may_remove_a_key_that_no_version_has_had(design):
    design.write_text(
        f"{POOLS}\n@design.controller\ndef leave(do):\n    do.patch(do.get(Pool), holders={{do.any(Holder): False}})\n"
    )
    log = AuditLog()
    log.patch(OPERATOR, log.patch(OPERATOR, log.create(USER, "Pool", "public"), holders({"a": True})), holders({"b": None}))
    assert check_log(design, log.events).verdict is Verdict.HOLDS


def test_a_conflict_is_named_as_not_checked(design):
    log = AuditLog()
    claim, _ = allocate(log)
    link(log, claim)
    log.update(OPERATOR, claim, HELD)
    log.refuse(409, "Conflict")
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS
    assert "not checked: 1 write of the operator that the API server has refused" in get_remarks(result)


def test_an_apply_without_a_uid_could_create_its_object(design):
    edit(design, "do.update(do.get(Claim), held", "do.patch(do.get(Claim), held")
    log = AuditLog()
    log.patch(OPERATOR, allocate(log)[0], HELD | {"kind": "Claim"})
    assert check_log(design, log.events).verdict is Verdict.HOLDS
    log.events[-1]["requestURI"] += "?fieldManager=manager&force=true"
    assert "would create the object again" in check_log(design, log.events).message


@pytest.mark.parametrize("is_empty", [False, True])
def test_the_deletion_of_a_collection_needs_a_decision_that_deletes_any_object(design, is_empty):
    edit(design, 'size=None), precondition="uid"', "size=None)")
    log = AuditLog()
    claim, _ = allocate(log)
    if is_empty:
        log.delete(USER, claim)
    log.delete(OPERATOR, claim)
    response = {"apiVersion": claim["apiVersion"], "kind": "ClaimList", "metadata": {}, "items": [] if is_empty else [claim]}
    log.events[-1] |= {"verb": "deletecollection", "responseObject": response}
    del log.events[-1]["objectRef"]["name"], log.events[-1]["requestObject"]
    assert "deletes a whole collection" in check_log(design, log.events).message
    edit(design, ", size=None", "")
    assert check_log(design, log.events).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    ("moment", "sender", "query", "verdict"),
    [
        ("in time", OPERATOR, "", Verdict.HOLDS),
        ("in time", OPERATOR, "?resourceVersion=0", Verdict.UNKNOWN),
        ("in time", OPERATOR, "?fieldSelector=metadata.name%3Dip-other", Verdict.UNKNOWN),
        ("in time", USER, "", Verdict.UNKNOWN),
        ("before the deletion", OPERATOR, "", Verdict.UNKNOWN),
        ("while a record exists", OPERATOR, "", Verdict.UNKNOWN),
        ("after the write", OPERATOR, "", Verdict.UNKNOWN),
    ],
)
def test_a_live_miss_needs_a_consistent_list_between_the_earlier_reads_and_the_write(design, moment, sender, query, verdict):
    def read(now):
        if now == moment:
            log.read(sender, "Record", query=query)

    log = AuditLog()
    claim = log.update(OPERATOR, log.create(USER, "Claim", "web"), HELD)
    read("before the deletion")
    terminating = log.delete(USER, claim)
    read("in time")
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED)
    read("while a record exists")
    log.update(OPERATOR, terminating, RELEASED)
    read("after the write")
    result = check_log(design, log.events)
    assert result.verdict is verdict, result.message
    assert verdict is Verdict.HOLDS or "finish reads the Record live" in result.message


@pytest.mark.parametrize(
    ("name", "is_terminating", "verdict"),
    [("web", False, Verdict.HOLDS), ("mail", False, Verdict.UNKNOWN), ("web", True, Verdict.UNKNOWN)],
)
def test_a_live_get_must_have_returned_the_version_that_meets_the_guard(design, name, is_terminating, verdict):
    edit(design, "deleting=False", "deleting=False, live=True")
    log = AuditLog()
    claim = log.create(USER, "Claim", "web", HELD["metadata"])
    if is_terminating:
        log.delete(USER, claim)
    log.read(OPERATOR, "Claim", name)
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED)
    assert check_log(design, log.events).verdict is verdict


@pytest.mark.parametrize(("selector", "verdict"), [("tier", Verdict.HOLDS), ("other", Verdict.UNKNOWN)])
def test_a_live_list_must_select_the_object_that_was_read(design, selector, verdict):
    edit(design, "deleting=False", "deleting=False, live=True")
    log = AuditLog()
    claim = log.patch(USER, log.create(USER, "Claim", "web"), {"metadata": {"labels": {"tier": "web"}}})
    log.read(OPERATOR, "Claim", query=f"?labelSelector={selector}")
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED)
    assert check_log(design, log.events).verdict is verdict


@pytest.mark.parametrize(("role", "verdict"), [("address", Verdict.HOLDS), ("route", Verdict.UNKNOWN)])
def test_a_list_of_another_kind_of_the_resource_is_no_live_miss(design, role, verdict):
    edit(design, "template=", 'selector="role=address", template=')
    log = AuditLog()
    log.create(USER, "Record", "unrelated")
    claim = log.delete(USER, log.update(OPERATOR, log.create(USER, "Claim", "web"), HELD))
    log.read(OPERATOR, "Record", query=f"?labelSelector=claim%3Dweb,role%3D{role}")
    log.update(OPERATOR, claim, RELEASED)
    assert check_log(design, log.events).verdict is verdict


def test_an_update_with_the_resource_version_needs_no_live_read_of_its_target(design):
    edit(design, "do.get(Claim), held", "do.get(Claim, live=True), held")
    log = AuditLog()
    log.update(OPERATOR, log.create(USER, "Claim", "web"), HELD)
    assert check_log(design, log.events).verdict is Verdict.HOLDS


@pytest.mark.long
@skip_without("trials/designs/logs")
def test_only_the_right_runs_on_a_real_api_server_hold():
    logs = [*RECORDED.glob("right_*"), *RECORDED.glob("wrong_*"), RECORDED / "story_foreground.log.gz"]
    results = {log.name: check_against(str(RECORDED / "design.py"), [str(log)], None, Limits()) for log in logs}
    holding = {name for name, result in results.items() if result.verdict is Verdict.HOLDS}
    assert holding == {name for name in results if name.startswith("right_")}
    assert results["story_foreground.log.gz"].property == "ports_are_unique"
