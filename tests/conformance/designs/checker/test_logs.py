"""`kubeproof check LOG --spec FILE.py` for a design, on short logs with one mistake or one lack each."""

import base64
import json

import pytest

from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.cli.init import EXAMPLES
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from tests import commands
from tests.conformance.designs.checker.audit_logs import (
    COLLECTOR,
    OPERATOR,
    USER,
    AuditLog,
    check_log,
    drop_bodies,
    own,
    write_log,
)

ADDRESSES = '''
from kubeproof.spec import Design

design = Design("addresses", sender="manager")
Address = design.value("Address")
Claim = design.kind("Claim", users=["create", "delete"], resource="claims.shop.example")
Claim.field("address", Address, "status.address")
Claim.field("size", design.value("Size"), "spec.size", users=["create", "update"])
Claim.finalizer("held", "shop.example/held")
Record = design.kind("Record", name=Address, owner=Claim, resource="records.shop.example", template="ip-{name}")
Record.finalizer("protected", "shop.example/in-use")

@design.controller
def allocate(do):
    do.create(Record, name=do.any(Address), owner=do.get(Claim, deleting=False), protected=True)

@design.controller
def link(do):
    claim = do.get(Claim)
    do.patch(claim, precondition="uid", address=do.get(Record, owner=claim).name)

@design.controller
def release(do):
    do.update(do.get(Record, owner=do.removed(Claim)), protected=False)

@design.controller
def hold(do):
    do.update(do.get(Claim), held=True)

@design.controller
def finish(do):
    claim = do.get(Claim, deleting=True)
    do.missing(Record, live=True, owner=claim)
    do.update(claim, held=False)

@design.invariant
def one_claim_per_address(a: Claim, b: Claim):
    """No two claims have the same address."""
    return (a.address.is_set & (a.address == b.address)) >> (a == b)
'''
PASSWORDS = """
from kubeproof.spec import Design

design = Design("passwords", sender="manager")
Password = design.value("Password")
Database = design.kind("Database", users=["create"], resource="databases.shop.example")
Database.field("password", Password, "status.hint")
Server = design.kind("Server", owner=Database, resource="secrets", selector="role=server")
Server.field("password", Password, "data.db.password")

@design.controller
def generate(do):
    database = do.get(Database)
    server = do.create(Server, name=database.name, owner=database, password=do.any(Password))
    do.patch(database, password=server.password)
"""
COPIES = """
from kubeproof.spec import Design

design = Design("copies", sender="manager")
Data = design.value("Data")
Source = design.kind("Source", users=["create"], resource="sources.shop.example")
Source.field("data", Data, "data", users=["create"])
Copy = design.kind("Copy", resource="secrets")
Copy.field("data", Data, "data")

@design.controller
def copy(do):
    source = do.get(Source)
    do.create(Copy, name=source.name, data=source.data)

@design.invariant
def is_equal(source: Source, copy: Copy):
    return (source.name == copy.name) >> (source.data == copy.data)
"""
ORDERS = """
from kubeproof.spec import Design

design = Design("orders", sender="manager")
Certificate = design.kind("Certificate", users=["create"], resource="certificates.shop.example")
Certificate.field("phase", design.value("Phase"), "spec.phase", users=["update"])
Order = design.kind("Order", owner=Certificate, resource="orders.shop.example", selector="app=issuer")
Order.finalizer("open", "shop.example/open", users=["update"])

@design.controller
def issue(do):
    certificate = do.update(do.get(Certificate, phase=None), phase="Issuing")
    do.create(Order, owner=certificate)

@design.controller
def cancel(do):
    do.delete(do.get(Order))
"""
ISSUER = {"labels": {"app": "issuer"}}
PROTECTED = {"finalizers": ["shop.example/in-use"]}
RELEASED = {"metadata": {"finalizers": None}}


@pytest.fixture
def design(tmp_path):
    path = tmp_path / "design.py"
    path.write_text(ADDRESSES)
    return path


def edit(design, old, new):
    assert old in design.read_text()
    design.write_text(design.read_text().replace(old, new))


def allocate(log, name="web", address="10.0.0.1"):
    claim = log.create(USER, "Claim", name)
    return claim, log.create(OPERATOR, "Record", f"ip-{address}", own(claim) | PROTECTED)


def link(log, claim, address="10.0.0.1", precondition="test"):
    return log.patch(OPERATOR, claim, {"status": {"address": address}}, precondition=precondition, subresource="status")


def live_a_life(log):
    claim, record = allocate(log)
    log.delete(USER, link(log, claim))
    log.update(OPERATOR, log.delete(COLLECTOR, record, precondition="uid"), RELEASED)
    return log


def get_first_clause(result):
    return result.message.partition(";")[0]


def get_claims(result):
    return "\n".join(result.get_details(CheckDetails).claims)


def get_remarks(result):
    return "\n".join(result.get_details(CheckDetails).remarks)


def test_a_right_run_holds_and_names_the_decisions_that_it_never_took(screen, design):
    result = check_log(design, live_a_life(live_a_life(AuditLog())).events)
    details = result.get_details(CheckDetails)
    assert result.verdict is Verdict.HOLDS, result.message
    assert details.actions == {"allocate": 2, "link": 2, "release": 2, "hold": 0, "finish": 0}
    assert details.properties == {"follows_specification": Verdict.HOLDS, "one_claim_per_address": Verdict.HOLDS}
    screen(get_remarks(result), match="hold and finish")


def omit_finalizer(log):
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(log.create(USER, "Claim", "web")))


def omit_precondition(log):
    link(log, allocate(log)[0], precondition=None)


def send_a_uid_that_is_ignored(log):
    link(log, allocate(log)[0], precondition="uid")


def release_early(log):
    log.update(OPERATOR, allocate(log)[1], RELEASED)


def release_with_only_a_uid(log):
    claim, record = allocate(log)
    log.delete(USER, claim)
    log.patch(OPERATOR, log.delete(COLLECTOR, record), RELEASED, precondition="uid")


def link_the_record_of_a_predecessor(log):
    log.delete(USER, allocate(log)[0])
    link(log, log.create(USER, "Claim", "web"))


def change_a_further_field(log):
    log.update(OPERATOR, allocate(log)[0], {"status": {"address": "10.0.0.1"}, "spec": {"size": 2}})


def delete_a_claim(log):
    log.delete(OPERATOR, allocate(log)[0])


def apply_a_record(log):
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(log.create(USER, "Claim", "web")) | PROTECTED, verb="patch")


def finish_without_a_live_read(log):
    claim = log.update(OPERATOR, allocate(log)[0], {"metadata": {"finalizers": ["shop.example/held"]}})
    log.update(OPERATOR, log.delete(USER, claim), RELEASED)


MISTAKES = {
    omit_finalizer: "allocate, but .* protected",
    omit_precondition: "link, but .* no precondition",
    send_a_uid_that_is_ignored: "link, but .* ignores",
    release_early: "release, but claim",
    release_with_only_a_uid: "release, but .* resourceVersion",
    link_the_record_of_a_predecessor: "link, but .* record.owner == claim.uid",
    change_a_further_field: "link, but .* size",
    delete_a_claim: "no decision .* Claim",
    apply_a_record: "allocate, but .* patch",
    finish_without_a_live_read: "finish, but .* Record",
}


@pytest.mark.parametrize("mistake", MISTAKES, ids=lambda mistake: mistake.__name__)
def test_a_wrong_write_is_reported_with_the_nearest_decision(screen, design, mistake):
    log = AuditLog()
    mistake(log)
    result = check_log(design, log.events)
    assert (result.verdict, result.property) == (Verdict.VIOLATED, "follows_specification")
    assert result.get_details(CheckDetails).line == len(log.events)
    screen(get_first_clause(result), match=MISTAKES[mistake])


def test_a_stale_cache_is_no_mistake(design):
    log = AuditLog()
    claim = log.create(USER, "Claim", "web")
    log.delete(USER, claim)
    log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim) | PROTECTED)
    assert check_log(design, log.events).verdict is Verdict.HOLDS


def test_a_race_that_the_design_allows_violates_its_property(design):
    edit(design, 'precondition="uid", ', "")
    log = AuditLog()
    claim, record = allocate(log)
    log.delete(USER, claim)
    log.update(OPERATOR, log.delete(COLLECTOR, record), RELEASED)
    link(log, log.create(USER, "Claim", "web"), precondition=None)
    link(log, allocate(log, "mail")[0], precondition=None)
    result = check_log(design, log.events)
    assert result.get_details(CheckDetails).properties == {
        "follows_specification": Verdict.HOLDS,
        "one_claim_per_address": Verdict.VIOLATED,
    }


def test_a_user_is_never_blamed_for_a_write_but_can_make_a_property_false(screen, design):
    log = AuditLog()
    link(log, allocate(log)[0])
    log.patch(USER, log.create(USER, "Claim", "mail"), {"status": {"address": "10.0.0.1"}})
    result = check_log(design, log.events)
    assert result.property == "one_claim_per_address"
    assert result.get_details(CheckDetails).properties["follows_specification"] is Verdict.HOLDS
    screen(get_remarks(result), match="line 6: alice .* address of Claim mail")


def test_writes_outside_the_design_are_counted(screen, design):
    log = AuditLog()
    claim, _ = allocate(log)
    log.create(OPERATOR, "Record", "web-x7k2p")
    log.create(OPERATOR, "ConfigMap", "web")
    log.patch(OPERATOR, claim, {"metadata": {"labels": {"a": "b"}}})
    remarks = get_remarks(check_log(design, log.events))
    assert "1 of records.shop.example" in remarks
    assert "1 of configmaps" in remarks
    screen(remarks, match="1 write .* no field")


def test_an_apply_needs_a_decision_that_patches_all_its_fields(design):
    log = AuditLog()
    apply_a_record(log)
    edit(design, "do.update(do.get(Record, owner=do.removed(Claim)), ", "do.patch(do.get(Record), ")
    assert check_log(design, log.events).verdict is Verdict.VIOLATED
    edit(design, "do.patch(do.get(Record), ", "do.patch(do.get(Record), owner=do.get(Claim), ")
    assert check_log(design, log.events).verdict is Verdict.HOLDS


@pytest.mark.parametrize(("finalizers", "verdict"), [([], Verdict.HOLDS), (["shop.example/open"], Verdict.VIOLATED)])
def test_dropping_the_label_is_no_deletion_if_a_finalizer_would_keep_the_object(design, finalizers, verdict):
    design.write_text(ORDERS)
    log = AuditLog()
    order = log.create(USER, "Order", "web", ISSUER | {"finalizers": finalizers})
    log.patch(OPERATOR, order, {"metadata": {"labels": None}})
    assert check_log(design, log.events).verdict is verdict


def test_an_owner_may_have_an_irregular_plural(design):
    edit(design, "claims.shop.example", "claimen.shop.example")
    events = json.loads(json.dumps(live_a_life(AuditLog()).events).replace("claims", "claimen"))
    assert check_log(design, events).verdict is Verdict.HOLDS


def test_a_wrong_path_is_named_and_lets_no_invariant_about_its_field_hold(screen, design):
    edit(design, "status.address", "status.adress")
    result = check_log(design, live_a_life(AuditLog()).events)
    assert "one_claim_per_address" in result.get_details(CheckDetails).not_judged
    screen(get_remarks(result), match="Claim.address")


@pytest.mark.parametrize("options", [{}, {"cache_lag_s": 5}, {"forbidden": ["one_claim_per_address"]}])
@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "got an empty file"),
        ("\n  \n\n", "got an empty file"),
        ("hello\n", "got 'hello'"),
        ((EXAMPLES / "raft.log").read_text(), "expected an audit log for the design addresses, got the format raft-facts"),
    ],
    ids=["empty", "blank", "text", "raft"],
)
def test_a_file_that_is_no_audit_log_is_blamed_and_not_the_design(design, text, words, options):
    log = design.with_name("audit.log")
    log.write_text(text)
    result = check_against(str(design), [str(log)], None, Limits(), **options)
    assert result.verdict is Verdict.INVALID
    assert result.message.startswith(str(log))
    assert words in result.message


def test_a_log_without_the_resources_of_the_design_is_named_with_a_fix(screen, design):
    done = commands.run(["check", str(EXAMPLES / "expiry/audit.log.gz"), "--spec", str(design)], design.parent)
    first, fix, *_ = done.stdout.splitlines()
    assert done.returncode == 2
    assert "met these assumptions" not in done.stdout
    screen(first, match="^UNKNOWN .* claims.shop.example or records.shop.example")
    screen(fix, match="fix:")


def test_misspelt_resources_are_compared_with_those_that_the_operator_writes(design):
    design.write_text(design.read_text().replace("s.shop.example", "s.shop.exampel"))
    [gap] = check_log(design, live_a_life(AuditLog()).events).gaps
    assert "records.shop.example" in gap.doubts[0].fixes[-1]


def test_a_kind_without_any_object_is_named(screen, design):
    edit(design, "ip-{name}", "ip_{name}")
    screen(get_remarks(check_log(design, live_a_life(AuditLog()).events)), match="no object .* Record")


def test_a_log_without_a_write_of_the_operator_does_not_hold(design):
    edit(design, 'sender="manager"', 'sender="manger"')
    result = check_log(design, live_a_life(AuditLog()).events)
    assert result.verdict is Verdict.UNKNOWN
    assert "manger" in result.message


def test_without_a_sender_the_operator_is_whoever_takes_its_decisions(screen, design):
    edit(design, ', sender="manager"', "")
    log = AuditLog()
    omit_precondition(log)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.VIOLATED
    screen(get_remarks(result), match=f"assumed: .*{OPERATOR[0]}")

    log = AuditLog()
    omit_finalizer(log)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.UNKNOWN
    screen(get_first_clause(result), match="`sender`")


@pytest.mark.parametrize(("client", "verdict"), [("tokens-controller", Verdict.VIOLATED), ("other", Verdict.HOLDS)])
def test_the_user_agent_tells_a_controller_without_an_account_from_its_manager(design, client, verdict):
    edit(design, 'sender="manager"', 'sender="system:serviceaccount:kube-system:tokens-controller"')
    log = live_a_life(AuditLog())
    right = len(log.events)
    omit_finalizer(log)
    for position, event in enumerate(log.events):
        if event["user"]["username"] == OPERATOR[0]:
            event["user"]["username"] = "system:kube-controller-manager"
            name = "tokens-controller" if position < right else client
            event["userAgent"] = f"kube-controller-manager/v1.34.3 (linux/amd64) kubernetes/df11db1/{name}"
    result = check_log(design, log.events)
    assert result.get_details(CheckDetails).properties["follows_specification"] is verdict, result.message


# ---- what is unknown


def test_a_log_that_starts_midway_leaves_open_only_the_older_objects(design):
    log = AuditLog()
    claim, _ = allocate(log)
    start = len(log.events)
    link(log, allocate(log, "mail", "10.0.0.2")[0], "10.0.0.2")
    assert check_log(design, log.events[start:]).verdict is Verdict.HOLDS
    link(log, claim)
    assert check_log(design, log.events[start:]).verdict is Verdict.UNKNOWN
    link(log, log.create(USER, "Claim", "shop"), "10.0.0.9")
    assert check_log(design, log.events[start:]).verdict is Verdict.VIOLATED


def test_missing_bodies_hide_no_missing_precondition_of_another_write(screen, design):
    log = AuditLog()
    link(log, allocate(log)[0])
    link(log, allocate(log, "mail", "10.0.0.2")[0], "10.0.0.2", precondition=None)
    events = [drop_bodies(event) if event["objectRef"]["resource"] == "records" else event for event in log.events]
    result = check_log(design, events[:4])
    assert result.verdict is Verdict.UNKNOWN
    screen(get_first_clause(result), match="bodies of records.shop.example")
    assert check_log(design, events).verdict is Verdict.VIOLATED


@pytest.mark.parametrize("lost", range(1, 13))
def test_a_lost_line_that_later_lines_reveal_causes_no_alarm(design, lost):
    events = live_a_life(live_a_life(AuditLog())).events
    result = check_log(design, events[:lost] + events[lost + 1 :])
    assert result.verdict in (Verdict.HOLDS, Verdict.UNKNOWN), result.message


def test_a_deletion_reveals_a_lost_creation(design):
    edit(design, ", protected=True", "")
    log = AuditLog()
    claim = log.create(USER, "Claim", "web")
    log.create(OPERATOR, "Record", "ip-10.0.0.2", own(claim))
    record = log.create(OPERATOR, "Record", "ip-10.0.0.1", own(claim))
    del log.events[-1]
    log.delete(USER, link(log, claim))
    assert check_log(design, log.events).verdict is Verdict.VIOLATED
    log.delete(COLLECTOR, record)
    assert check_log(design, log.events).verdict is Verdict.UNKNOWN


def test_a_successor_reveals_the_lost_removal_of_a_finalizer(design):
    log = AuditLog()
    claim, record = allocate(log)
    held = log.update(OPERATOR, claim, {"metadata": {"finalizers": ["shop.example/held"]}})
    log.update(USER, log.delete(USER, held), RELEASED)
    del log.events[-1]
    log.update(OPERATOR, record, RELEASED)
    assert check_log(design, log.events).verdict is Verdict.VIOLATED
    log.create(USER, "Claim", "web")
    assert check_log(design, log.events).verdict is Verdict.UNKNOWN


def test_a_patch_is_not_blamed_for_an_unlogged_change_of_a_field_that_it_does_not_have(design):
    log = AuditLog()
    claim, _ = allocate(log)
    link(log, log.patch(USER, claim, {"spec": {"size": 2}}))
    del log.events[-2]
    assert check_log(design, log.events).verdict is not Verdict.VIOLATED


@pytest.mark.parametrize(("generation", "verdict"), [(2, Verdict.VIOLATED), (3, Verdict.UNKNOWN)])
def test_a_skipped_generation_reveals_a_version_that_the_operator_may_have_read(design, generation, verdict):
    edit(design, "address=do.get(Record, owner=claim).name", "size=do.get(Claim, name='template').size")
    log = AuditLog()
    template = log.create(USER, "Claim", "template", {"generation": 1}, spec={"size": 1})
    log.patch(OPERATOR, log.create(USER, "Claim", "web"), {"spec": {"size": 2}}, precondition="uid")
    log.patch(USER, template, {"metadata": {"generation": generation}, "spec": {"size": 3}})
    assert check_log(design, log.events).verdict is verdict


def test_a_deletion_may_have_preceded_a_write_that_another_server_has_logged_earlier(design):
    log = AuditLog()
    claim, record = allocate(log)
    log.update(OPERATOR, record, RELEASED)
    log.delete(USER, claim)
    log.create(USER, "ConfigMap", "last")
    *others, deletion, last = log.events
    for field in "requestReceivedTimestamp", "stageTimestamp":
        deletion[field] = others[-1][field].replace("30.0", "31.0")
    assert check_log(design, log.events).verdict is Verdict.VIOLATED
    files = [
        write_log(design.with_name("a.log"), [*others, last]),
        write_log(design.with_name("b.log"), [others[0], deletion, last]),
    ]
    assert check_against(str(design), files, None, Limits()).verdict is Verdict.UNKNOWN


def test_a_field_without_a_path_leaves_open_only_the_writes_of_its_kind(screen, design):
    edit(design, '"status.address"', '""')
    log = AuditLog()
    claim, _ = allocate(log)
    assert check_log(design, log.events).verdict is Verdict.HOLDS
    link(log, claim)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.UNKNOWN
    screen(get_first_clause(result), match="path for Claim.address")
    log.create(OPERATOR, "Record", "ip-10.0.0.2", own(claim))
    assert check_log(design, log.events).verdict is Verdict.VIOLATED


def test_guards_about_an_external_resource_are_named_and_cause_no_gap(screen, design):
    edit(design, "do.missing(Record, live=True, owner=claim)", "do.missing(Bucket, live=True, name=claim.name)")
    edit(design, "Record.finalizer", 'Bucket = design.external("Bucket")\nRecord.finalizer')
    log = AuditLog()
    finish_without_a_live_read(log)
    result = check_log(design, log.events)
    assert result.verdict is Verdict.HOLDS
    assert "several decisions" not in get_claims(result)
    for text in get_claims(result), get_remarks(result):
        screen(text, match="1 write with guards|guards of 1 write")


@pytest.mark.parametrize("has_twin", [False, True])
def test_a_result_says_if_it_counts_a_write_for_several_decisions(screen, design, has_twin):
    twin = "@design.controller\ndef retry(do):\n    do.create(Record, name=do.any(Address), owner=do.get(Claim), protected=True)"
    design.write_text(ADDRESSES + twin if has_twin else ADDRESSES)
    log = AuditLog()
    allocate(log)
    result = check_log(design, log.events)
    assert sum(result.get_details(CheckDetails).actions.values()) == (2 if has_twin else 1)
    assert ("several decisions" in get_claims(result)) is has_twin
    screen(get_claims(result), match="explains 1 write ")


# ---- Secrets, and decisions with several writes


@pytest.mark.parametrize(("published", "exit_code"), [("first-password", 0), ("second-password", 1)])
def test_a_value_of_a_secret_is_compared_but_never_printed(design, published, exit_code):
    design.write_text(PASSWORDS)
    encoded = base64.b64encode(b"first-password").decode()
    log = AuditLog()
    database = log.create(USER, "Database", "orders")
    log.create(OPERATOR, "Secret", "orders", own(database) | {"labels": {"role": "server"}}, data={"db.password": encoded})
    log.patch(OPERATOR, database, {"status": {"hint": published}})
    write_log(design.with_name("audit.log"), log.events)
    text = commands.run(["check", "audit.log", "--spec", "design.py", "-v"], design.parent)
    data = commands.run(["check", "audit.log", "--spec", "design.py", "--json"], design.parent)
    assert text.returncode == exit_code, text.stdout
    assert "generate (write 2)" in json.dumps(json.loads(data.stdout))
    for secret in published, encoded, "first-password":
        assert secret not in text.stdout + text.stderr + data.stdout + data.stderr


@pytest.mark.parametrize(
    ("value", "name", "exit_code", "hints"),
    [("a", "token", 0, 0), ("YQ==", "token", 1, 2), ("a", "other", 1, 0)],
    ids=["plain", "base64", "another mistake"],
)
def test_the_fix_for_a_difference_from_a_secret_names_the_field_that_may_hold_base64(design, value, name, exit_code, hints):
    design.write_text(COPIES)
    log = AuditLog()
    log.create(USER, "Source", "token", data={"key": value})
    log.create(OPERATOR, "Secret", name, data={"key": "YQ=="})
    write_log(design.with_name("audit.log"), log.events)
    done = commands.run(["check", "audit.log", "--spec", "design.py"], design.parent)
    assert done.returncode == exit_code, done.stdout
    assert done.stdout.count(". But if Source.data holds base64 and the Secret stores the same text") == hints, done.stdout


@pytest.mark.parametrize(
    ("senders", "orders", "problem"),
    [
        ([OPERATOR], 1, None),
        ([OPERATOR, OPERATOR], 2, None),
        ([OPERATOR], 2, "it has already gone on after its write of the Certificate"),
        ([USER], 1, "no earlier write of the operator has done that"),
    ],
)
def test_a_decision_goes_on_only_after_its_own_write_and_only_once(design, senders, orders, problem):
    design.write_text(ORDERS)
    log = AuditLog()
    certificate = log.create(USER, "Certificate", "web")
    for sender in senders:
        certificate = log.update(sender, certificate, {"spec": {"phase": "Issuing"}})
        certificate = log.update(USER, certificate, {"spec": {"phase": None}})
    for number in range(orders):
        log.create(OPERATOR, "Order", f"web-{number}", own(certificate) | ISSUER)
    result = check_log(design, log.events)
    assert result.verdict is (Verdict.VIOLATED if problem else Verdict.HOLDS), result.message
    assert not problem or problem in result.message


# ---- bad input


@pytest.mark.parametrize(
    ("old", "new", "place"),
    [
        ('"claims.shop.example"', '"Claim"', "design.py:6: Claim: resource: "),
        ('"status.address"', '"status..address"', "design.py:6: Claim: address: "),
        ('"ip-{name}"', '"ip-{address}"', "design.py:10: Record: template: "),
        ('template="ip-{name}"', 'selector="a b"', "design.py:10: Record: selector: "),
        ('"records.shop.example", template="ip-{name}"', '"claims.shop.example"', "design.py:10: Record: "),
    ],
    ids=["resource", "path", "template", "selector", "shared resource"],
)
def test_a_mistake_in_the_mapping_is_invalid(screen, design, old, new, place):
    edit(design, old, new)
    result = check_log(design, AuditLog().events)
    assert result.verdict is Verdict.INVALID
    assert place in result.message
    screen(result.message)


def test_a_design_needs_a_resource(screen, design):
    log = write_log(design.with_name("audit.log"), AuditLog().events)
    design.write_text(PASSWORDS.replace(', resource="databases.shop.example"', "").replace('resource="secrets", ', ""))
    result = check_against(str(design), [log], None, Limits())
    assert result.verdict is Verdict.INVALID
    screen(result.message, match="kinds with a resource")


# ---- the log of a real API server


def test_the_recorded_example_holds_once_its_patch_has_the_resource_version(design):
    design.write_text((EXAMPLES / "ports/design.py").read_text())
    events = [*map(json.loads, (EXAMPLES / "ports/audit.log").read_text().splitlines())]
    assert check_log(design, events).verdict is Verdict.VIOLATED
    for event in events:
        if event["verb"] == "patch":
            event["requestObject"]["metadata"]["resourceVersion"] = events[1]["responseObject"]["metadata"]["resourceVersion"]
    result = check_log(design, events)
    assert result.verdict is Verdict.HOLDS, result.message
