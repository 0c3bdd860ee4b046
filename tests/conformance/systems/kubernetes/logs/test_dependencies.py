"""Logs do not pass while the API refuses requests because it cannot call a webhook or its KMS plugin."""

import tomllib

import pytest

import kubeproof
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.kubernetes.logs.test_causes import check_audit_log, make_request
from tests.conformance.systems.kubernetes.logs.test_service import SYNCED, UNREADABLE, check
from tests.conformance.systems.kubernetes.logs.test_state import repeat

REFUSED = 'Post "https://192.0.2.7:9443/check": dial tcp 192.0.2.7:9443: connect: connection refused'
NO_SERVICE = 'Post "https://hook.shop.svc:443/convert": service "hook" not found'
CALL = f'failed calling webhook "policy.example.com": failed to call webhook: {REFUSED}'
CLOSED = f"Failed calling webhook, failing closed policy.example.com: {CALL}"
INTERNAL = f"Internal error occurred: {CALL}"
POLICY = "the webhook policy.example.com"
CONVERSION = UNREADABLE.format(f"conversion webhook for example.com/v1, Kind=Book failed: {NO_SERVICE}")
AUTHORIZATION = f"Failed to make webhook authorizer request: {REFUSED}"


def serve(*lines):
    return {"kube-apiserver": sorted([(35, SYNCED), *lines])}


def list_outages(result):
    return [(outage.subject, outage.name) for outage in result.details.incident.outages if outage.is_open]


FAILURES = {
    "admission": (serve(*repeat(CLOSED, 60, 120, 2)), POLICY),
    "beside one that fails open": (serve(*repeat(CALL, 59, 121, 2), *repeat(CLOSED, 60, 120, 2)), POLICY),
    "a controller that backs off": (
        {"kube-controller-manager": [*((60 + 5 * 2**step, INTERNAL) for step in range(7)), (600, "Updating")]},
        POLICY,
    ),
    "conversion": (serve(*repeat(CONVERSION, 60, 120, 2)), "the conversion webhook of Book.example.com"),
    "authorization": (serve(*repeat(AUTHORIZATION, 60, 120, 2)), "the authorization webhook"),
    "KMS": (serve(*repeat("failed to decrypt DEK, error: rpc error: code = Unavailable", 60, 120, 2)), "the KMS plugin"),
}
HARMLESS = {
    "failing open": serve(*repeat(CLOSED.replace("closed", "open"), 60, 120, 2), *repeat(CALL, 61, 121, 2)),
    "a denial": serve(*repeat('admission webhook "policy.example.com" denied the request: no', 60, 120, 2)),
    "a recovery": serve(*repeat(CLOSED, 60, 120, 2), (150, "Adding GroupVersion")),
    "an installation": serve(*repeat(CLOSED, 60, 66, 1)),
    "scattered errors": serve(*((second, CLOSED) for second in (60, 120, 260, 600, 630, 900)), (1000, "Adding GroupVersion")),
    "two requests": serve((60, CLOSED), (90, CLOSED)) | {"kube-controller-manager": [(60, INTERNAL), (90, INTERNAL)]},
    "an aggregated API": serve(*repeat(f"v1beta1.metrics.k8s.io failed with: failing or missing response: {REFUSED}", 60, 120)),
    "the log of an operator": {"operator": repeat(INTERNAL, 60, 120, 2)},
}


@pytest.mark.parametrize(("logs", "name"), FAILURES.values(), ids=FAILURES)
def test_refused_requests_are_an_outage_of_the_dependency_alone(tmp_path, logs, name):
    result = check(tmp_path / "logs", logs)
    assert result.verdict is Verdict.UNKNOWN
    assert list_outages(result) == [("dependency", name)]


@pytest.mark.parametrize("logs", HARMLESS.values(), ids=HARMLESS)
def test_other_errors_of_extensions_pass(tmp_path, logs):
    assert check(tmp_path / "logs", logs).verdict is Verdict.HOLDS


@pytest.mark.parametrize("has_server_log", [False, True])
@pytest.mark.parametrize(
    ("verb", "namespace", "is_over"), [("create", "shop", True), ("create", "bank", False), ("patch", "shop", False)]
)
def test_only_a_write_like_the_refused_ones_ends_the_failure(tmp_path, verb, namespace, is_over, has_server_log):
    status = {"responseStatus": {"code": 500, "message": INTERNAL}}
    refused = [make_request(second, "create", f"web-{second}", "n1", 500) | status for second in (60, 70, 80)]
    later = make_request(85, verb, "web-2" if verb == "create" else "web-1", "n1")
    later["objectRef"]["namespace"] = later["responseObject"]["metadata"]["namespace"] = namespace
    folder = tmp_path / "logs"
    check(folder, serve(*repeat(CLOSED, 60, 80, 5)) if has_server_log else {})
    check_audit_log(folder, [make_request(1, "create", "web-1", "n1", 201), *refused, later])
    result = kubeproof.check(folder if has_server_log else folder / "audit.log", jobs=1)
    assert result.verdict == ("holds" if is_over else "unknown")


@pytest.mark.parametrize(
    ("verb", "refused", "accepted", "verdict"),
    [
        ("create", "?dryRun=All", "?dryRun=All", "holds"),
        ("create", "?dryRun=All", "", "holds"),
        ("create", "", "?dryRun=All", "unknown"),
        ("list", "", "", "holds"),
        ("list", "", "?resourceVersion=0", "unknown"),
        ("list", "", "?limit=1", "unknown"),
        ("list", "?limit=500", "?limit=500", "holds"),
    ],
)
def test_a_request_that_stores_nothing_ends_only_the_failure_of_its_like(tmp_path, verb, refused, accepted, verdict):
    def request(second, query, status):
        return make_request(second, verb, "web-3", "n1", 500) | {"requestURI": f"/{query}", "responseStatus": status}

    events = [make_request(second, "create", f"web-{second}", "n1", 201) for second in (1, 2)]
    events += [request(second, refused, {"code": 500, "message": INTERNAL}) for second in (60, 70, 80)]
    assert check_audit_log(tmp_path, [*events, request(85, accepted, {"code": 200})]).verdict == verdict


def test_a_dry_run_that_recovers_does_not_end_the_failure_of_writes(tmp_path):
    refused = {"responseStatus": {"code": 500, "message": INTERNAL}}
    dry = {"requestURI": "/?dryRun=All"}
    events = [make_request(second, "create", f"web-{second}", "n1", 201) for second in (1, 2)]
    events += [make_request(second, "create", "web-3", "n1", 500) | refused for second in (60, 70, 80)]
    events.append(make_request(82, "create", "web-3", "n1", 500) | dry | refused)
    events.append(make_request(85, "create", "web-3", "n1", 500) | dry | {"responseStatus": {"code": 200}})
    assert check_audit_log(tmp_path, events).verdict == "unknown"


def test_the_key_names_the_webhook_and_the_cause(tmp_path):
    file = tmp_path / "accepted.toml"

    def accept(name, error, **options):
        check(tmp_path / name, serve(*repeat(error, 60, 120, 2)))
        return kubeproof.check(tmp_path / name, accepted=file, jobs=1, **options).verdict

    accept("first", CLOSED, update_accepted=True)
    assert [*tomllib.loads(file.read_text())] == ["control_plane_recovers: dependency webhook policy.example.com cannot connect"]
    assert accept("same", CLOSED) == "holds"
    assert accept("webhook", CLOSED.replace("policy", "mesh")) == "unknown"
    assert accept("cause", CLOSED.replace(REFUSED, NO_SERVICE)) == "unknown"
