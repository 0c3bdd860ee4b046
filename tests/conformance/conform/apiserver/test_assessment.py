"""From the record of a test to its rows, and to a shrunk and drawn violation."""

from contextlib import nullcontext
from types import SimpleNamespace

import pytest

from kubeproof.conformance.commands.conform.apiserver.presenter import draw_lanes
from kubeproof.conformance.conform.apiserver import writes
from kubeproof.conformance.conform.apiserver.campaign import Record
from kubeproof.conformance.conform.apiserver.client import Address, Client, Request, Response
from kubeproof.conformance.conform.apiserver.faults import CompactedDeletion
from kubeproof.conformance.conform.apiserver.guarantees import assess
from kubeproof.conformance.conform.apiserver.hazards import FAILS_WATCHES, LOSES_DELETION, OF_ETCD
from kubeproof.conformance.conform.apiserver.resources import Resource
from kubeproof.conformance.conform.apiserver.shrinking import check_entries, shrink
from kubeproof.conformance.conform.apiserver.steps import list_steps
from kubeproof.conformance.conform.apiserver.watches import Stream
from kubeproof.conformance.conform.apiserver.work import Tally, Work
from kubeproof.conformance.run.results import decision
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.kubernetes.logs.facts.trials import StoreTraffic

CONFIG_MAPS = Resource("configmaps", "v1", {"apiVersion": "v1", "kind": "ConfigMap"})
ALL = Address(CONFIG_MAPS, "test")
A = {"metadata": {"name": "a", "namespace": "test", "uid": "u", "resourceVersion": "7"}}
END = {"metadata": {"resourceVersion": "7", "annotations": {"k8s.io/initial-events-end": "true"}}}


def record_patches(stale_at=None):
    """Record conditional patches of one object, which a server accepts even if their version is stale."""
    record = Record()
    client = Client("writer", {}, record.journal)
    for version in range(11, 40):
        known = {"metadata": {"resourceVersion": str(version - 2 if version == stale_at else version - 1)}}
        change = writes.Change(Address(CONFIG_MAPS, "test", "a"), client.make_mark(), known)
        stored = change.apply_to(CONFIG_MAPS.template, name="a", namespace="test", uid="u", resourceVersion=str(version))
        client._exchange = lambda *_, stored=stored: (200, stored)
        client.send(f"s{version % 2}", writes.patch(change, writes.VERSION))
    return record


def decide(record, forbidden=()):
    assessment = assess(record, record.journal.split_by_resource())
    return {row.id: row.verdict for row in assessment.list_rows(decision.decide(assessment.make_account(forbidden)))}


def respond(record, request, code, body):
    client = Client("tester", {}, record.journal)
    client._exchange = lambda *_: (code, body)
    return client.send("s0", request).entry


def explain(record):
    """Return the first violation that `check` finds in the Run, and require that it finds the same in its excerpt."""
    _, findings = check_entries("run", record.journal.entries)
    if not findings:
        return None
    excerpt = shrink(findings[0], record.journal.entries, findings)
    assert findings[0] in check_entries("excerpt", excerpt)[1]
    assert 0 < len(list_steps(excerpt, {})) <= 4
    return findings[0].message


def test_only_rows_with_comparisons_hold():
    assert set(decide(Record()).values()) == {"unknown"}
    rows = decide(record_patches())
    assert rows["cas_no_lost_update"] == "holds"
    assert rows["watch_reliable"] == rows["requests_succeed"] == "unknown"


def test_a_lost_update_is_shrunk_to_two_requests_and_drawn():
    record = record_patches(stale_at=30)
    assert decide(record)["cas_no_lost_update"] == "violated"
    _, findings = check_entries("run", record.journal.entries)
    excerpt = shrink(findings[0], record.journal.entries, findings)
    assert [line[10:] for line in draw_lanes(list_steps(excerpt, {}))] == [
        "writer  s0  s1",
        "o---------->|  patch a (version 28)",
        "|<----------o  200 a (uid u, version 29)",
        "o------>|   |  patch a (version 28)",
        "|<------o   |  200 a (uid u, version 30)",
    ]


def fail_watch(record, *, fits, code=500):
    status = {"kind": "Status", "code": code, "message": "RequestWatchProgress is disabled" if fits else "database is locked"}
    record_watch(record, {"sendInitialEvents": "true"}, [("ERROR", status)]).require("streaming list")
    return "requests_succeed"


def miss_deletion(record, *, fits):
    respond(record, Request("create", ALL._replace(name="a")), 201, A)
    record.compacted.append(CompactedDeletion("s0", ALL._replace(name="a" if fits else "b"), record.journal.read_clock()))
    removed = {"metadata": A["metadata"] | {"resourceVersion": "8"}}
    bookmark = ("BOOKMARK", {"metadata": {"resourceVersion": "9"}})
    record_watch(record, {"resourceVersion": "6"}, [("ADDED", A), ("DELETED", removed), bookmark])
    record_watch(record, {"resourceVersion": "6"}, [("ADDED", A), bookmark])
    return "watch_reliable"


@pytest.mark.parametrize("excuse", OF_ETCD, ids=lambda excuse: f"{excuse.id}-3.{excuse.releases.fixed_in[1]}")
def test_an_old_etcd_of_the_test_excuses_only_its_own_flaw(excuse):
    def decide_on(etcd, *, fits=True, forbidden=()):
        record = Record(cluster=SimpleNamespace(etcd=etcd and SimpleNamespace(version=etcd)))
        guarantee = {LOSES_DELETION: miss_deletion, FAILS_WATCHES: fail_watch}[excuse.id](record, fits=fits)
        return decide(record, forbidden)[guarantee]

    _, minor, patch = excuse.releases.fixed_in
    old = f"3.{minor}.{patch - 1}"
    assert decide_on(old) == "hazard"
    assert decide_on(old, fits=False) == "violated"
    assert decide_on(old, forbidden=[excuse.id]) == "violated"
    assert decide_on(f"3.{minor}.{patch}") == "violated"
    assert decide_on(None) == "violated"


@pytest.mark.parametrize("has_hazard", [False, True])
@pytest.mark.parametrize("code", [403, 504])
def test_a_form_that_fails_without_blame_is_unknown(code, has_hazard):
    record = Record(cluster=SimpleNamespace(etcd=SimpleNamespace(version="3.4.23")))
    if has_hazard:
        fail_watch(record, fits=True)
    fail_watch(record, fits=False, code=code)
    assert decide(record)["requests_succeed"] == "unknown"


@pytest.mark.parametrize(
    ("verb", "code", "message", "times", "has_fault", "verdict"),
    [
        ("patch", 500, "database is locked", 3, False, "violated"),
        ("patch", 500, "database is locked", 3, True, "holds"),
        ("patch", 500, "database is locked", 1, False, "unknown"),
        ("patch", 500, "etcdserver: request timed out", 3, False, "unknown"),
        ("patch", 429, "", 3, False, "unknown"),
        ("patch", 409, "", 3, False, "holds"),
        ("list", 409, "", 3, False, "unknown"),
        ("list", 404, "", 3, False, "violated"),
    ],
)
def test_concurrent_errors_count_unless_a_rival_or_a_fault_explains_them(verb, code, message, times, has_fault, verdict):
    record = Record()
    respond(record, Request("get", ALL._replace(name="a")), 200, A).require("get")
    tally = Tally(record.journal)
    request = Request(verb, ALL)
    body = {"message": message}
    with tally.suspend() if has_fault else nullcontext():
        entries = [respond(record, request, code, body) for _ in range(times)]
    for entry in entries:
        tally.check_response(request, Response(code, body, entry))
    record.gaps = tally.gaps
    assert decide(record)["requests_succeed"] == verdict


@pytest.mark.parametrize(("verb", "verdict"), [("patch", "unknown"), ("list", "holds")])
def test_work_is_due_again_after_a_fault_and_concerns_the_guarantees_that_rest_on_it(verb, verdict):
    record = record_patches()
    tally = Tally(record.journal)
    stuck = Work("s0", "configmaps", verb)
    working = stuck._replace(server="s1")
    tally.expect([stuck, working])
    tally.count_success(stuck, 0)
    with tally.suspend():
        pass
    tally.count_success(stuck, 0)
    tally.count_success(working, record.journal.read_clock())
    tally.end_phase("afterwards")
    assert [gap.reason for gap in tally.gaps] == [f"no {verb} of configmaps has succeeded on s0 afterwards"]
    record.gaps = tally.gaps
    assert decide(record)["cas_no_lost_update"] == verdict


@pytest.mark.parametrize(
    ("etcd", "count", "verdict"),
    [("3.3.25", 1, "violated"), ("3.5.12", 1, "violated"), ("3.5.12", 0, "holds"), ("3.4.31", 1, None), ("3.6.0", 1, None)],
)
def test_progress_requests_are_unsafe_only_on_an_old_etcd(etcd, count, verdict):
    record = Record()
    record.journal.add_traffic(StoreTraffic("s0", etcd, 5, count))
    assert (
        decision.decide(check_entries("run", record.journal.entries)[0].account).properties.get("no_unsafe_progress_request")
        == verdict
    )
    assert decide(record)["no_unsafe_progress_request"] == (verdict or "unknown")
    assert bool(explain(record)) == (verdict == "violated")


@pytest.mark.parametrize(
    ("verb", "query", "version", "code", "body", "problem"),
    [
        ("list", {}, 0, 400, {"message": "no"}, "responds with 400 no"),
        ("list", {}, 0, 200, {"metadata": {"resourceVersion": "7", "continue": "x"}}, "sends pages without an end"),
        ("patch", {}, 6, 200, A, "raises the version from 6 to 7, although nothing changes"),
        ("patch", {}, 7, 200, A, None),
        ("deletecollection", {}, 0, 200, {"items": []}, "deletes nothing"),
        ("deletecollection", {"labelSelector": "x"}, 0, 200, {"items": [A]}, "deletes a, which the selector excludes"),
        ("deletecollection", {"labelSelector": "!x"}, 0, 200, {"items": [A]}, None),
        ("deletecollection", {}, 0, 200, {"kind": "Status"}, None),
    ],
)
def test_only_a_required_request_must_do_its_job(verb, query, version, code, body, problem):
    record = Record()
    respond(record, Request(verb, ALL, query), code, body)
    assert explain(record) is None
    record = Record()
    respond(record, Request(verb, ALL, query), code, body).require("form", version)
    assert explain(record) == (problem and f"form (configmaps): s0 {problem}")


def record_watch(record, options, events, **end):
    stream = Stream("watcher", SimpleNamespace(name="s0"), ALL, record.journal)
    opening = stream.record("WATCH", {"namespace": "test", "requestURI": "/", **options})
    for type_, value in events:
        event = stream.record("EVENT", {"type": type_, "object": value}, opening=opening)
        if type_ == "ERROR":
            return event
    return stream.record("CLOSE", end, opening=opening)


@pytest.mark.parametrize(
    ("events", "problem"),
    [
        ([], "does not deliver version 7"),
        ([("ERROR", {"kind": "Status", "code": 500, "message": "no"})], "responds with 500 no"),
        ([("ADDED", A)], "never sends the bookmark that ends the list"),
        ([("ADDED", A), ("BOOKMARK", END)], None),
    ],
)
def test_a_required_streaming_list_must_deliver_and_end(events, problem):
    record = Record()
    record_watch(record, {"sendInitialEvents": "true"}, events).require("form", 7)
    assert explain(record) == (problem and f"form (configmaps): s0 {problem}")


@pytest.mark.parametrize(
    ("options", "verdict"),
    [
        ({}, "violated"),
        ({"sendInitialEvents": "true"}, "violated"),
        ({"fieldSelector": "spec.colour=red"}, "violated"),
        ({"fieldSelector": "spec.colour!=red"}, "holds"),
        ({"sendInitialEvents": "false"}, "holds"),
    ],
)
def test_a_watch_that_owes_its_first_objects_may_not_stay_silent(options, verdict):
    record = Record()
    respond(record, Request("create", ALL._replace(name="a")), 201, A | {"spec": {"colour": "red"}})
    record_watch(record, options, [], awaited="7")
    assert decide(record)["watch_makes_progress"] == verdict


@pytest.mark.parametrize("second", [[], [A]], ids=["empty", "repeated"])
@pytest.mark.parametrize(
    ("namespace", "selector", "verdict"),
    [
        ("", "metadata.namespace=test", "hazard"),
        ("test", "metadata.namespace=test", "violated"),
        ("", "metadata.namespace!=x", "violated"),
    ],
)
def test_only_a_selected_namespace_excuses_a_wrong_page(namespace, selector, second, verdict):
    record = Record()
    respond(
        record,
        Request("create", ALL._replace(name="b")),
        201,
        {"metadata": A["metadata"] | {"name": "b", "uid": "v", "resourceVersion": "8"}},
    )
    request = Request("list", Address(CONFIG_MAPS, namespace), {"limit": "1", "fieldSelector": selector})
    respond(record, request, 200, {"metadata": {"resourceVersion": "8", "continue": "x"}, "items": [A]})
    metadata = {"resourceVersion": "8", "continue": "y" if second else ""}
    respond(record, request.add_query({"continue": "x"}), 200, {"metadata": metadata, "items": second})
    assert decide(record)["list_consistent"] == verdict


def test_a_deletecollection_that_responds_with_a_status_explains_removals():
    record = Record()
    respond(record, Request("create", ALL._replace(name="a")), 201, A)
    respond(record, writes.delete_by_colour(writes.Change(ALL, {})), 200, {"kind": "Status", "status": "Success"})
    removed = {"metadata": A["metadata"] | {"resourceVersion": "8"}}
    record_watch(record, {"resourceVersion": "6"}, [("ADDED", A), ("DELETED", removed)])
    assert decide(record)["removal_is_requested"] == "holds"


def test_a_list_without_a_version_is_no_success():
    record = Record()
    respond(record, Request("list", ALL), 200, {"kind": "ConfigMapList", "metadata": {}, "items": []})
    assert explain(record) == "list (configmaps): s0 responds without a resourceVersion"
    assert decide(record)["requests_succeed"] == "violated"


@pytest.mark.parametrize("group", ["rbac.authorization.k8s.io", "example.com"])
def test_requests_and_watches_are_of_one_resource(group):
    record = Record()
    address = Address(Resource(f"roles.{group}", f"{group}/v1", {"apiVersion": f"{group}/v1", "kind": "Role"}), "test", "a")
    change = writes.Change(address, {"writer": "1"})
    stored = writes.create(change, namespace="test", uid="u", resourceVersion="5").body
    client = Client("writer", {}, record.journal)
    client._exchange = lambda *_: (201, stored)
    client.send("s0", writes.create(change))
    stream = Stream("informer", SimpleNamespace(name="s0"), address.collection, record.journal)
    stream.record("LIST", {"namespace": "test", "resourceVersion": "6", "items": []})
    assert "violated" in decide(record).values()


def test_the_errors_of_one_verb_hide_none_of_another():
    record = Record()
    tally = Tally(record.journal)
    for verb in ("list", "list", "list", "list", "patch"):
        request = Request(verb, ALL)
        tally.check_response(request, Response(500, {}, respond(record, request, 500, {})))
    assert [entry.verb for entry in record.journal.entries if "required" in entry.args] == ["list", "patch"]


@pytest.mark.parametrize(
    ("verb", "code", "message", "verdict"),
    [
        ("list", 500, "", "accepted"),
        ("patch", 500, "", "unknown"),
        ("list", 429, "", "unknown"),
        ("list", 500, "etcdserver: request timed out", "unknown"),
    ],
)
def test_accepted_errors_hide_no_doubt_with_another_cause(verb, code, message, verdict):
    record = Record()
    respond(record, Request("list", ALL), 500, {}).require("list")
    tally = Tally(record.journal)
    request = Request(verb, ALL)
    tally.check_response(request, Response(code, {"message": message}, respond(record, request, code, {})))
    record.gaps += tally.gaps
    with accept_keys(["requests_succeed: configmaps list gets 500"]):
        assert decide(record)["requests_succeed"] == verdict
