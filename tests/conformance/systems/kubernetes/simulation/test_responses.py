"""What a client is told is compared with a log that is written by hand here, without a simulation."""

import json

import pytest

from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation.commits import Commits
from kubeproof.conformance.systems.kubernetes.simulation.responses import Responses
from kubeproof.conformance.systems.kubernetes.simulation.watches import Watches
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.control_plane.messages import Call, Events

PODS = "/api/v1/namespaces/default/pods"
STREAMED = "sendInitialEvents=true"


def pod(name, version, **labels):
    metadata = {"name": name, "namespace": "default", "resourceVersion": str(version), "labels": labels}
    return {"kind": "Pod", "apiVersion": "v1", "metadata": metadata}


A2, A4, B3, B6 = pod("a", 2), pod("a", 4, app="web"), pod("b", 3), pod("b", 6)


def listed(version, *items):
    return {"metadata": {"resourceVersion": str(version)}, "items": [*items]}


def status(reason, name):
    return {"reason": reason, "details": {"name": name, "kind": "pods"}}


def bookmark(version):
    return "BOOKMARK", {"metadata": {"resourceVersion": str(version)}}


class Monitors:
    """The pod a is created at revision 2 and labelled at 4. The pod b is created at 3, and deleted at 6."""

    def __init__(self):
        self.violated = set()
        self.commits = Commits()
        self.responses = Responses(self.commits, self.report)
        self.watches = Watches(self.commits, self.report)
        for revision, old, new in ((2, None, A2), (3, None, B3), (4, A2, A4), (6, B3, None)):
            self.commits.add(Write("", "pods", old, new, revision=revision))

    def report(self, property_, problem):
        if problem:
            self.violated.add(property_)

    def send(self, method, url, since, body=None):
        request = Request.to(method, PODS + url, body=json.dumps(body).encode())
        return self.responses.take_call(Call("client", 0, request, 1), since)

    def watch(self, query, since, events):
        self.watches.open("server", self.send("GET", f"?watch=1&{query}", since))
        self.watches.take("client", Events("server", 0, tuple(Event(*event) for event in events), False))


@pytest.mark.parametrize(
    ("request_", "code", "body", "violated"),
    [
        (("GET", "/a", 3), 200, A2, None),
        (("GET", "/a", 4), 200, A2, "acknowledged_write_is_kept"),
        (("GET", "/a?resourceVersion=0", 4), 200, A2, None),
        (("GET", "/a", 2), 200, pod("a", 4), "acknowledged_write_is_kept"),
        (("GET", "/a", 1), 404, status("NotFound", "a"), None),
        (("GET", "/a", 2), 404, status("NotFound", "a"), "acknowledged_write_is_kept"),
        (("GET", "", 3), 200, listed(5, A4, B3), None),
        (("GET", "", 6), 200, listed(5, A4, B3), "list_consistent"),
        (("GET", "", 3), 200, listed(5, A4), "list_consistent"),
        (("GET", "", 3), 200, listed(6, A4, B3), "list_consistent"),
        (("GET", "?labelSelector=app=web", 3), 200, listed(5, A4), None),
        (("GET", "?labelSelector=app!=web", 3), 200, listed(5, B3), None),
        (("POST", "", 5), 409, status("AlreadyExists", "b"), None),
        (("POST", "", 6), 409, status("AlreadyExists", "b"), "rejection_is_justified"),
        (("POST", "", 1), 201, A2, "acknowledged_write_is_kept"),
        (("PUT", "/a", 3, A2), 409, status("Conflict", "a"), None),
        (("PUT", "/a", 4, A4), 409, status("Conflict", "a"), "rejection_is_justified"),
        (("PUT", "/a", 4, A4), 200, A4, None),
        (("PUT", "/a", 4, A2), 200, A4, "cas_no_lost_update"),
        (("DELETE", "/a", 4), 200, A4, "acknowledged_write_is_kept"),
    ],
)
def test_a_response_must_fit_a_state_during_its_request(request_, code, body, violated):
    monitors = Monitors()
    monitors.responses.take_response("server", monitors.send(*request_), Response(code, body))
    assert monitors.violated == {violated} - {None}


@pytest.mark.parametrize(("code", "violated"), [(504, set()), (409, {"rejected_write_has_no_effect"})])
def test_only_a_write_with_an_unknown_outcome_may_take_effect_after_its_response(code, violated):
    monitors = Monitors()
    exchange = monitors.send("POST", "", 6)
    monitors.responses.take_response("server", exchange, Response(code, {}))
    monitors.responses.take_write(Write("", "pods", None, pod("c", 7), revision=7), [exchange.call.request])
    assert monitors.violated == violated


@pytest.mark.parametrize("is_told_first", [True, False])
@pytest.mark.parametrize(("has_rival", "violated"), [(True, set()), (False, {"rejected_write_has_no_effect"})])
def test_a_deletion_may_lose_against_the_side_effect_of_another_request(is_told_first, has_rival, violated):
    responses = (monitors := Monitors()).responses
    endpoints = pod("a", 4) | {"kind": "Endpoints"}
    monitors.commits.add(Write("", "endpoints", None, endpoints, revision=7))
    requests = [Request.to("DELETE", f"/api/v1/namespaces/default/{kind}/a") for kind in ("endpoints", "services")]
    loser, _ = (responses.take_call(Call("client", 0, request, 1), 7) for request in requests)
    steps = [
        lambda: responses.take_write(Write("", "endpoints", endpoints, None, revision=8), requests[: 1 + has_rival]),
        lambda: responses.take_response("server", loser, Response(404, {})),
    ]
    for step in reversed(steps) if is_told_first else steps:
        step()
    assert monitors.violated == violated


@pytest.mark.parametrize(
    ("grace", "finalizers", "code", "is_allowed"),
    [(0, [], 409, True), (0, ["x"], 409, False), (0, [], 404, False), (30, [], 409, False), (None, [], 409, False)],
)
def test_only_a_deletion_that_has_yet_to_remove_its_marked_pod_can_meet_a_conflict(grace, finalizers, code, is_allowed):
    monitors = Monitors()
    exchange = monitors.send("DELETE", "/a", 6)
    marked = pod("a", 7)
    marked["metadata"] |= {"deletionGracePeriodSeconds": grace, "finalizers": finalizers}
    monitors.responses.take_write(Write("", "pods", A4, None if grace is None else marked, revision=7), [exchange.call.request])
    monitors.responses.take_response("server", exchange, Response(code, {}))
    assert monitors.violated == (set() if is_allowed else {"rejected_write_has_no_effect"})


@pytest.mark.parametrize(
    ("query", "since", "events", "violated"),
    [
        ("resourceVersion=2", 6, [("ADDED", B3), ("MODIFIED", A4), ("DELETED", B6), bookmark(9)], None),
        ("resourceVersion=2", 6, [("MODIFIED", A4)], "watch_reliable"),
        ("resourceVersion=2", 6, [bookmark(3)], "watch_reliable"),
        ("resourceVersion=3", 6, [("ADDED", A4)], "watch_reliable"),
        ("resourceVersion=3", 6, [("ADDED", B3)], "watch_ordered"),
        ("resourceVersion=2&labelSelector=app", 6, [("ADDED", A4), bookmark(9)], None),
        (STREAMED, 3, [("ADDED", A2), ("ADDED", B3), bookmark(3), ("MODIFIED", A4)], None),
        (STREAMED, 3, [("ADDED", A2), bookmark(3)], "watch_initial_state"),
        (STREAMED, 3, [("ADDED", A2), bookmark(2)], "watch_starts_fresh"),
        (f"{STREAMED}&resourceVersion=0", 3, [("ADDED", A2), bookmark(2)], None),
    ],
)
def test_a_watch_delivers_exactly_the_committed_changes(query, since, events, violated):
    monitors = Monitors()
    monitors.watch(query, since, events)
    assert monitors.violated == {violated} - {None}


@pytest.mark.parametrize(("version", "violated"), [(2, {"watch_ordered"}), (3, set()), (4, {"watch_reliable"})])
def test_a_component_resumes_where_its_watch_has_ended(version, violated):
    monitors = Monitors()
    monitors.watches.take_delivery(monitors.send("GET", "?watch=1", 6), Events("server", 0, (Event("ADDED", B3),), False))
    monitors.watches.take_call(monitors.send("GET", f"?watch=1&resourceVersion={version}", 6))
    assert monitors.violated == violated


@pytest.mark.parametrize(("sent", "violated"), [(A4, set()), (A2, {"cas_no_lost_update"})])
def test_an_update_replaces_only_the_version_that_it_names(sent, violated):
    monitors = Monitors()
    request = monitors.send("PUT", "/a", 6, sent).call.request
    monitors.responses.take_write(Write("", "pods", A4, pod("a", 7), revision=7), [request])
    assert monitors.violated == violated
