"""A report says what happened, to what, and why: quoted errors, lanes of workloads, and diffs."""

import json
from datetime import timedelta
from io import BytesIO

import pytest

from kubeproof.conformance.check import check_file
from kubeproof.conformance.commands.check.time_axis import build_time_axis
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report import write_report
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import FieldDifference, UnexplainedWrite, WriteCounts
from kubeproof.conformance.run.results.details.evidence import Evidence, PropertyViolation
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.incident.diffs import diff_objects
from kubeproof.conformance.systems.kubernetes.logs.incident.summary import find_main_event
from kubeproof.conformance.systems.kubernetes.logs.readers.components.errors import MAX_QUOTED
from tests.conformance.check.screens import diagnose, format_result
from tests.conformance.systems.kubernetes.logs.summaries import summarize
from tests.conformance.systems.kubernetes.logs.test_components import (
    ACQUIRES,
    BEGIN,
    cluster,
    follows,
    handover,
    iso,
    klog,
    saved,
    start,
    wins,
)
from tests.timing import count_lines

FORBIDDEN = 'leases.coordination.k8s.io "kcm" is forbidden: User "ann" cannot get resource "leases" in the namespace "shop"'
EXPIRED = "x509: certificate has expired or is not yet valid"
REFUSED = 'Get "https://192.0.2.1/leases/kcm?timeout=5s": dial tcp 192.0.2.1:443: connect: connection refused'
TIMES_OUT = "failed to renew lease kube-system/kcm: timed out waiting for the condition"
RETRIEVING = "error retrieving resource lock kube-system/kcm"
LOCK = "kube-system/kcm"
LEASE_ERRORS = {
    "text": lambda time, error: klog(time, f"{RETRIEVING}: {error}"),
    "update": lambda time, error: klog(time, f"Failed to update lock: {error}"),
    "fields": lambda time, error: klog(time, f'"Failed to update lease" err={json.dumps(error)} lock="{LOCK}"'),
    "JSON": lambda time, error: json.dumps({"ts": iso(time), "msg": "Error retrieving lease lock", "err": error, "lock": LOCK}),
    "JSON of text": lambda time, error: json.dumps({"ts": iso(time), "msg": f"{RETRIEVING}: {error}", "v": 0}),
    "logrus": lambda time, error: f'time="{iso(time)}" level=error msg={json.dumps(f"{RETRIEVING}: {error}")} subsys=klog',
    "zap": lambda time, error: f"{iso(time)}\terror\tFailed to update lease\t{json.dumps({'lock': LOCK, 'error': error})}",
}


def log_elsewhere(time, text):
    return klog(time, text).replace("leaderelection.go", "controller.go")


def log_fields(time, fields):
    return json.dumps({"level": "warn", "ts": iso(time), "caller": "server.go:1", **fields})


@pytest.mark.parametrize("form", LEASE_ERRORS)
@pytest.mark.parametrize("error", [FORBIDDEN, REFUSED, "an error that no table has"], ids=["forbidden", "refused", "other"])
def test_the_error_of_a_candidate_is_quoted_whole(tmp_path, form, error):
    result = saved(tmp_path, {"a": [(second, error) for second in (1, 3, 5)]}, LEASE_ERRORS[form])
    what, _, why = summarize(result)
    assert result.verdict is Verdict.UNKNOWN
    assert error in result.message
    assert what.startswith("At 23:59:31 UTC, a cannot read or update")
    assert why == f'The logs state the cause "{error}".'


def test_a_long_error_keeps_its_end(tmp_path):
    result = saved(tmp_path, {"a": [(1, "wrapped: " * 100 + EXPIRED)]}, LEASE_ERRORS["text"])
    [mark] = result.details.incident.sentences
    assert (len(mark.error), mark.error.endswith(EXPIRED)) == (MAX_QUOTED, True)


@pytest.mark.parametrize(("second", "is_near"), [(98, True), (2, False)])
def test_a_lost_lease_has_the_error_of_its_requests_and_a_nearby_sign(screen, tmp_path, second, is_near):
    logs = {
        "a": [(1, ACQUIRES), (99, f"{RETRIEVING}: Unauthorized"), (100, TIMES_OUT)],
        "api": [(second, f'"Unable to authenticate the request" err="{EXPIRED}"')],
    }
    what, subject, why = summarize(saved(tmp_path, logs, klog))
    assert ("00:01:10" in what, LOCK in subject, '"Unauthorized"' in why) == (True, True, True)
    assert (f'"{EXPIRED}" (api.log:1)' in why) == is_near
    screen(what, subject, why)


@pytest.mark.parametrize(
    ("fields", "quoted"),
    [
        ({"msg": "alarm raised", "alarm": "NOSPACE", "from": "a"}, "alarm=NOSPACE"),
        ({"msg": "alarm NOSPACE raised by peer a"}, "alarm NOSPACE raised"),
        ({"msg": "rejected connection", "error": "remote error: tls: bad certificate"}, "remote error: tls: bad certificate"),
        ({"msg": "prober detected unhealthy status", "error": REFUSED}, "dial tcp 192.0.2.1:443: connect: connection refused"),
        ({"level": "fatal", "msg": "failed to save", "error": "no space left on device"}, "no space left on device"),
        ({"msg": "Failed to watch", "err": FORBIDDEN, "type": "x"}, FORBIDDEN),
    ],
)
def test_an_error_alone_has_a_timeline(tmp_path, fields, quoted):
    result = saved(tmp_path, {"a": [(1, fields)]}, log_fields)
    assert result.verdict is Verdict.UNKNOWN
    assert [(lane.name, mark.error) for lane in result.details.incident.lanes for mark in lane.marks if mark.error] == [
        ("a", quoted)
    ]


@pytest.mark.parametrize("text", ["GET /health?exclude=NOSPACE", "shop: connection refused"])
def test_other_lines_are_no_errors_of_a_control_plane(tmp_path, text):
    assert saved(tmp_path, {"a": [(1, text)]}).verdict is Verdict.INVALID


def test_errors_change_no_verdict(tmp_path):
    logs = handover((25, TIMES_OUT), (70, EXPIRED)) | {"api": [(1, FORBIDDEN)]}
    assert saved(tmp_path, logs, klog).details.properties == {"one_active_leader": Verdict.HOLDS}


@pytest.mark.parametrize(
    ("logger", "text"),
    [
        (log_elsewhere, f'"Failed to update lease" err={json.dumps(REFUSED)}'),
        (log_elsewhere, f'"Failed to ensure lease exists, will retry" err={json.dumps(REFUSED)} interval="7s"'),
        (log_elsewhere, f"failed to update node lease, error: {REFUSED}"),
        (log_elsewhere, f"failed to ensure node lease exists, will retry in 7s, error: {REFUSED}"),
        (log_fields, {"msg": "Failed to update lease", "err": REFUSED}),
    ],
    ids=range(5),
)
def test_a_heartbeat_is_no_election(screen, tmp_path, logger, text):
    result = saved(tmp_path, {"kubelet": [(second, text) for second in (0, 7, 14, 21)]}, logger)
    [lane] = result.details.incident.lanes
    assert [band.what for band in lane.bands] == ["failing"]
    assert lane.marks[0].error == REFUSED
    screen(lane.marks[0].what, match=r"heartbeat \(4 times in 21.0 s")


@pytest.mark.parametrize("wrapper", ["file", "journal"])
@pytest.mark.parametrize("second_win", [wins(5, "b", 8), follows(5, "b", "c", 8)], ids=["own", "witnessed"])
@pytest.mark.parametrize(
    ("ids", "verdict"), [(("", ""), "unknown"), (("c1", ""), "unknown"), (("c1", "c1"), "violated"), (("c1", "c2"), "holds")]
)
def test_two_leaders_of_a_term_hold_only_with_two_cluster_ids(tmp_path, wrapper, second_win, ids, verdict):
    a, b = (start(0, member, 7, id_) if id_ else [] for member, id_ in zip("ab", ids, strict=True))
    result = saved(tmp_path, {"cp-a": [*a, *wins(4, "a", 8)], "cp-b": [*b, *second_win]}, wrapper=wrapper)
    assert result.verdict == verdict
    assert ("term 8" in summarize(result)[0]) == (verdict != "holds")


@pytest.mark.parametrize("seconds", [0, 1])
def test_the_work_grows_linearly_with_the_terms(tmp_path_factory, seconds):
    def count_work(terms):
        texts = ("a became candidate", "raft.node: a lost leader b", "raft.node: a elected leader b")
        lines = [(40 + term * seconds, f"{text} at term {term}") for term in range(4, terms) for text in texts]
        folder = saved(tmp_path_factory.mktemp("logs"), cluster(a=lines)).subject
        return count_lines(lambda: check_file(folder, None, Limits()))

    assert count_work(404) < 4.2 * count_work(104)


def make_request(second, verb, name, node, code=200):
    time = iso(BEGIN + timedelta(seconds=second))
    metadata = {"name": name, "namespace": "shop", "uid": name, "resourceVersion": str(second)}
    metadata["labels"] = {"pod-template-hash": "5d"}
    metadata["ownerReferences"] = [{"kind": "ReplicaSet", "name": name[:-2], "uid": "r", "controller": True}]
    event = {"auditID": str(second), "stage": "ResponseComplete", "verb": verb, "requestURI": "/", "level": "RequestResponse"}
    event |= {"user": {"username": "ann"}, "userAgent": "mover/v1", "sourceIPs": ["192.0.2.1"]}
    event |= {"requestReceivedTimestamp": time, "stageTimestamp": time}
    event["objectRef"] = {"resource": "pods", "namespace": "shop", "name": name, "apiVersion": "v1"}
    if code >= 400:
        return event | {"responseStatus": {"code": code, "message": FORBIDDEN}}
    pod = {"kind": "Pod", "apiVersion": "v1", "metadata": metadata, "spec": {"nodeName": node}}
    return event | {"responseStatus": {"code": code}, "responseObject": pod}


MOVED = [
    make_request(1, "create", "web-5d-a", "n1", 201),
    make_request(2, "create", "web-5d-b", "n1", 201),
    make_request(3, "create", "web-cache-5d-a", "n1", 201),
    make_request(4, "patch", "web-5d-a", "n2"),
]
AUDIT_FORMS = {
    "plain": lambda events: "".join(f"{json.dumps(event)}\n" for event in events),
    "prefixed": lambda events: "".join(f"cp-1 {json.dumps(event)}\n" for event in events),
    "CloudWatch": lambda events: json.dumps({"events": [{"message": json.dumps(event)} for event in events]}, indent=2),
}


def check_audit_log(folder, events, form="plain"):
    (folder / "audit.log").write_text(AUDIT_FORMS[form](events))
    return check_file(str(folder / "audit.log"), None, Limits())


@pytest.mark.parametrize("form", AUDIT_FORMS)
def test_a_wrong_write_is_a_diff_in_the_lanes_of_its_process_and_its_workload(screen, tmp_path, form):
    axis = build_time_axis(check_audit_log(tmp_path, MOVED, form))
    lanes = {lane["name"]: [mark["kind"] for mark in lane["marks"]] for lane in axis["lanes"]}
    assert lanes == {name: ["drawn", "drawn", "wrong"] for name in ("mover at 192.0.2.1", "Deployment shop/web")}
    assert axis["sentences"][0]["diff"] == ["@@ from resourceVersion 1 to 4", '- spec.nodeName: "n1"', '+ spec.nodeName: "n2"']
    assert "Deployment shop/web" in axis["summary"][1]
    assert "no cause" in axis["summary"][2]
    assert not axis["texts"]
    screen(*axis["summary"][1:])


def test_a_violation_opens_the_report_even_if_its_log_is_gone(tmp_path):
    result = check_audit_log(tmp_path, MOVED)
    (tmp_path / "audit.log").unlink()
    problem = diagnose(result).problems[0]
    assert problem.sentence.startswith("pod shop/web-5d-a is on n1")
    assert problem.places[0].line == 4


def test_failed_requests_of_an_audit_log_are_quoted(screen, tmp_path):
    result = check_audit_log(tmp_path, [make_request(second, "patch", "web-5d-a", "", 403) for second in (1, 2)])
    what, _, why = summarize(result)
    assert FORBIDDEN in why
    screen(what, match=r"23:59:31 .* ann .* shop/web-5d-a: 403 Forbidden \(2 ")


def test_a_diff_follows_the_names_of_items_and_hides_secrets():
    before = {"containers": [{"name": "web", "image": "a"}], "metadata": {"resourceVersion": "1"}}
    after = {"containers": [{"name": "proxy", "image": "b"}, *before["containers"]], "metadata": {"resourceVersion": "2"}}
    assert diff_objects(before, after) == ['+ containers[proxy].image: "b"']
    assert diff_objects({}, {"data": {"key": "c2VjcmV0"}}) == ['+ data.key: "<hidden 1>"']


def test_an_error_stays_text(tmp_path):
    pytest.importorskip("jinja2")
    result = saved(tmp_path, {"a": [(1, "</script><img>\x07")]}, LEASE_ERRORS["text"])
    write_report(page := BytesIO(), [present(result)])
    assert b"<img" not in page.getvalue()
    assert b"&lt;img&gt;" in page.getvalue()
    assert "\x07" not in format_result(result, is_verbose=True)


@pytest.mark.parametrize(("status", "lanes"), [("unexplained", 2), ("missing", 1), ("undecided", 0)])
def test_an_unexplained_write_is_compared_with_the_reference(tmp_path, status, lanes):
    pytest.importorskip("jinja2")
    result = check_audit_log(tmp_path, MOVED[:1])
    differences = [FieldDifference("image", logged="<img>", reference="web")]
    write = UnexplainedWrite("job", status, result.subject, 1, 0, "<img> is odd", "POST /", "POST /", differences, "a gap")
    result.details.unexplained_writes = [write]
    result.details.writes = {"job": WriteCounts(1234, 1, 0, 0, 0)}
    marks = [mark for lane in (build_time_axis(result) or {}).get("lanes", ()) for mark in lane["marks"]]
    assert [(mark["kind"], mark["diff"][2:]) for mark in marks] == [("doubt", ["- image: web", "+ image: <img>"])] * lanes
    write_report(page := BytesIO(), [present(result)])
    assert b"<img" not in page.getvalue()
    assert b">1,234</td>" in page.getvalue()
    assert (b"+ image: &lt;img&gt;" in page.getvalue()) == bool(lanes)


def test_all_unconfirmed_writes_are_one_problem(tmp_path):
    result = check_audit_log(tmp_path, MOVED[:2])
    result.details.unconfirmed = [
        PropertyViolation(f"rule_{line}", "a pod too many", [Evidence(result.subject, line, "a gap")]) for line in (1, 2)
    ]
    [problem] = [problem for problem in diagnose(result).problems if problem.ids]
    assert problem.why[:2] == ("a gap", "1 more may violate rule_2")
    assert problem.notes[0].lines == (f"{result.subject}:2: a pod too many [rule_2]; a gap",)


def test_an_unconfirmed_write_opens_the_report(screen, tmp_path):
    result = check_audit_log(tmp_path, MOVED[:2])
    result.details.unconfirmed = [PropertyViolation("rule", "a pod too many", [Evidence(result.subject, 2, "a gap")])]
    what, subject = summarize(result)[:2]
    assert ("23:59:32" in what, "not proven" in what, "Deployment shop/web" in subject) == (True, True, True)
    screen(what, subject)


ATTEMPTS = f"attempting to acquire leader lease {LOCK}..."
DENIED = f"{RETRIEVING}: {FORBIDDEN}"
SYNCED = "Caches are synced for nodes"
STARTS = {
    "acquires": ([(1, ATTEMPTS), (2, DENIED), (4, DENIED), (6, DENIED), (8, ACQUIRES)], False),
    "syncs": ([(2, FORBIDDEN), (3, REFUSED), (5, SYNCED)], False),
    "never succeeds": ([(1, ATTEMPTS), (2, DENIED)], True),
    "slow": ([(1, ATTEMPTS), (2, DENIED), (50, DENIED), (90, ACQUIRES)], True),
    "standby": ([(1, ATTEMPTS), (500, DENIED), (505, ACQUIRES), (506, SYNCED)], True),
    "errors persist": ([(2, FORBIDDEN), (5, SYNCED), (30, FORBIDDEN)], True),
    "errors return": ([(2, FORBIDDEN), (5, SYNCED), (300, FORBIDDEN)], True),
    "restart": ([(1, SYNCED), (2, FORBIDDEN), (3, "Requested to terminate"), (9, SYNCED)], True),
    "full disk": ([(2, "no space left on device"), (5, SYNCED)], True),
}


@pytest.mark.parametrize(("lines", "is_incident"), STARTS.values(), ids=STARTS)
def test_only_a_start_that_soon_succeeds_is_no_incident(tmp_path, lines, is_incident):
    assert bool(find_main_event(saved(tmp_path, {"a": lines}, klog).details.incident)) == is_incident


@pytest.mark.parametrize("between", [[], [(3, "raft.node: a elected leader b at term 4")]])
def test_repeated_elections_are_an_incident(tmp_path, between):
    campaign = "a is starting a new election at term 4"
    lines = [(2, campaign), *between, (6, campaign), (7, "raft.node: a elected leader b at term 4")]
    mark = find_main_event(saved(tmp_path, {"a": lines}).details.incident)
    assert mark.what == "a campaigns 2 times in 4.0 s"


@pytest.mark.parametrize(("second", "is_incident"), [(8, False), (200, True)])
def test_the_first_member_may_campaign_until_the_others_start(tmp_path, second, is_incident):
    campaigns = [(term, f"a became candidate at term {term}") for term in (2, 3, 4)]
    result = saved(tmp_path, {"a": [*start(0, "a", 1), *campaigns, *wins(second, "a", 5)]})
    assert bool(find_main_event(result.details.incident)) == is_incident


def log_apply(time, took):
    return log_fields(time, {"msg": "apply request took too long", "took": took})


def test_slow_applies_are_reported_by_the_slowest(screen, tmp_path):
    result = saved(tmp_path, {"a": [(1, "1.2s"), (20, "156.8ms"), (21, "6.66s"), (22, "900ms"), (23, "1..s")]}, log_apply)
    what, _, why = summarize(result)
    screen(what, match="23:59:50 .* 6.7s, 4 times")
    screen(why, match="no cause")


def test_brief_applies_are_no_incident(screen, tmp_path):
    incident = saved(tmp_path, {"a": [(1, "104ms"), (30, "199ms")]}, log_apply).details.incident
    assert not find_main_event(incident)
    [mark] = incident.sentences
    screen(mark.what, match="199ms")


@pytest.mark.parametrize("earlier", [[], wins(1, "a", 2)])
def test_a_shutdown_is_reported_once_with_or_without_an_election(tmp_path, earlier):
    result = saved(tmp_path, {"a": [*earlier, (9, "received signal; shutting down")]})
    assert [mark.what for mark in result.details.incident.sentences].count("a is shut down") == 1


def test_a_denial_names_the_impersonated_user(tmp_path):
    denial = make_request(1, "get", "web", "", 403) | {"impersonatedUser": {"username": "bob"}}
    assert "bob (impersonated by ann) cannot get" in summarize(check_audit_log(tmp_path, [denial]))[0]


@pytest.mark.parametrize(
    ("requests", "is_incident"),
    [
        ([(1, "get", 403), (2, "list", 200)], False),
        ([(1, "get", 403), (2, "get", 404), (500, "get", 403), (501, "get", 404)], False),
        ([(1, "get", 403)], True),
        ([(1, "get", 403), (90, "get", 200)], True),
        ([(1, "patch", 403), (2, "get", 200)], True),
        ([(1, "get", 200), (2, "get", 403), (3, "get", 200)], True),
        ([(1, "get", 403), (2, "get", 200), (300, "get", 403)], True),
    ],
)
def test_a_denial_during_a_start_is_no_incident(tmp_path, requests, is_incident):
    events = []
    for second, verb, code in requests:
        event = make_request(second, verb, "web", "", code) | {"user": {"username": "system:kube-scheduler"}, "level": "Metadata"}
        event.pop("responseObject", None)
        events.append(event | {"annotations": {"authorization.k8s.io/decision": "forbid" if code == 403 else "allow"}})
    assert ("Forbidden" in summarize(check_audit_log(tmp_path, events))[0]) == is_incident


def test_a_warning_affects_only_those_with_its_error(tmp_path):
    logs = {"a": [(1, FORBIDDEN)], "b": [(2, FORBIDDEN)], "c": [(300, FORBIDDEN.replace("ann", "bob"))]}
    assert summarize(saved(tmp_path, logs, klog))[1] == "This affects a and b."


@pytest.mark.parametrize(
    "message",
    [
        '"Slow SQL (started: 2025-12-31 23:59:31.1 +0000 UTC m=+9.1) (total time: 2.41s): SELECT id FROM kine : [hunter2]"',
        """"Slow SQL: SELECT id FROM kine WHERE name = 'hunter2'" duration=2.41s started=2025-12-31T23:59:31Z""",
    ],
    ids=["older", "newer"],
)
def test_slow_queries_of_k3s_are_the_sign_of_a_lost_lease(screen, tmp_path, message):
    def log(time, text):
        return f'time="{iso(time)}" level=info msg={text}' if text == message else klog(time, text)

    report = format_result(saved(tmp_path, {"k3s": [(1, message), (15, message), (20, TIMES_OUT)]}, log), is_verbose=True)
    assert "hunter2" not in report
    screen(report, match=r"23:59:45 k3s .*SQL.*\(2.4s\)")


@pytest.mark.parametrize("sign", ["X", "❌ "])
def test_a_failed_start_of_minikube_has_its_reason(screen, tmp_path, sign):
    reason = "wait 6m0s for node: wait for apiserver proc: apiserver process never appeared"
    line = f"W0330 20:11:15.626279    5773 out.go:241] {sign} Exiting due to K8S_APISERVER_MISSING: {reason}"
    (tmp_path / "logs.txt").write_text(f"==> Audit <==\n\n==> Last Start <==\n{line}\n")
    what, subject, why = summarize(check_file(str(tmp_path / "logs.txt"), None, Limits()))
    assert ("20:11:15" in what, "K8S_APISERVER_MISSING" in what, f'"{reason}"' in why) == (True, True, True)
    screen(what, subject, why)


def stall(folder, syncs, member="a", steps_down=25):
    """Member b is elected at second 15. Each sync has the second of its end, and its duration."""
    logs = cluster()
    logs["cp-a"] = [*start(0, "a", 1), *wins(5, "a", 2), *follows(steps_down, "a", "b", 3)]
    logs[f"cp-{member}"] += [(second, f"slow fdatasync took={took}") for second, took in syncs]
    return saved(folder, logs)


@pytest.mark.parametrize("earlier", [[], [(11, "1.5s")]])
def test_a_sync_that_spans_the_election_comes_first(screen, tmp_path, earlier):
    what, _, why = summarize(stall(tmp_path, [*earlier, (18, "5s")], steps_down=19))
    screen(what, match="cp-a .* 4.0 s .* cp-b .* disk")
    screen(why, match=rf"cp-a .* 5.0 s.* 2.0 s .*\(cp-a.log:{7 + len(earlier)}\)")


def test_a_sync_is_also_named_if_the_leader_steps_down_soon(screen, tmp_path):
    what, _, why = summarize(stall(tmp_path, [(16, "3s")], steps_down=16))
    screen(what, match="sync of cp-a")
    screen(why, match="cp-a .* sync .* 3.0 s")


@pytest.mark.parametrize(
    ("syncs", "member"),
    [([], "a"), ([(14, "5s")], "a"), ([(24, "5s")], "a"), ([(16, "0.5s"), (24, "5s")], "a"), ([(18, "5s")], "b")],
)
def test_another_sync_explains_no_election(screen, tmp_path, syncs, member):
    what, _, why = summarize(stall(tmp_path, syncs, member))
    assert ("disk" in what, "sync" in what, "no cause" in why) == (False, False, True)
    screen(what, why)


@pytest.mark.parametrize(("steps_down", "name", "seconds"), [(45, "cp-a", 10), (60, "cp-b", 20)])
def test_the_summary_names_the_leader_that_was_stale_for_longest(tmp_path, steps_down, name, seconds):
    what, _, _ = summarize(saved(tmp_path, cluster(a=wins(40, "a", 4), b=follows(steps_down, "b", "a", 4))))
    assert f"{name} does not step down until {seconds}.0 s" in what


def test_the_page_counts_checks_and_properties_in_words(tmp_path):
    page = BytesIO()
    write_report(page, [present(stall(tmp_path, []))])
    assert b"<title>kubeproof passed" in page.getvalue()
    assert b"<summary>Verdicts by property (" in page.getvalue()
