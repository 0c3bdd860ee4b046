"""Tests without faults: the same writes in each run, the steps, rest, RBAC and webhooks."""

import pickle
import time
from typing import Any

import pytest

from kubeproof.conformance.operators.harness import play
from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster, Snapshot
from kubeproof.conformance.operators.harness.control_plane.server import Origin
from kubeproof.conformance.operators.harness.inputs import Fault, OperatorTest, Step
from kubeproof.conformance.operators.harness.record import OPERATOR, Denied, Key, Record
from kubeproof.conformance.operators.harness.runner import Harness
from kubeproof.conformance.operators.harness.sandbox.activity import SamplingProbe
from kubeproof.conformance.operators.harness.timing import idleness, lock_step
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.impl.client.requests import create
from tests.conformance.operators.harness.widgets import (
    COMMAND,
    CREATE,
    DEFINITION,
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
from tests.sampling import sample_first

RBAC = "rbac.authorization.k8s.io"
LABELS = {"app": "web"}
CONTAINER = {"name": "web", "image": "web", "readinessProbe": {"tcpSocket": {"port": 80}, "initialDelaySeconds": 100}}
DEPLOYMENT = {
    "apiVersion": "apps/v1",
    "kind": "Deployment",
    "metadata": {"name": "web"},
    "spec": {
        "selector": {"matchLabels": LABELS},
        "template": {"metadata": {"labels": LABELS}, "spec": {"containers": [CONTAINER]}},
    },
}
SERVICE = {
    "apiVersion": "v1",
    "kind": "Service",
    "metadata": {"name": "web"},
    "spec": {"selector": LABELS, "ports": [{"port": 80}]},
}
HOOK = {
    "name": "widgets.demo.example",
    "admissionReviewVersions": ["v1"],
    "sideEffects": "None",
    "clientConfig": {"service": {"namespace": "default", "name": "hooks"}, "caBundle": "Cg=="},
    "rules": [{"apiGroups": ["demo.example"], "apiVersions": ["*"], "resources": ["widgets"], "operations": ["CREATE"]}],
}
WEBHOOKS = {
    "apiVersion": "admissionregistration.k8s.io/v1",
    "kind": "MutatingWebhookConfiguration",
    "metadata": {"name": "widgets"},
    "webhooks": [HOOK],
}


def history(record: Record) -> list[tuple[int, str, str, str]]:
    return [(each.step, each.actor.rpartition("/")[2], each.verb, each.key.name) for each in record.writes]


def pods(state: Any) -> list[Any]:
    return [value for key, value in state.items() if key.resource == "pods"]


def test_writes_have_their_actors() -> None:
    record = run(operator(steps=[CREATE, GROW._replace(verb="apply"), DELETE]), startup=frozenset())
    assert history(record) == [
        (1, "user", "create", "a"),
        (1, "operator", "create", "a-1"),
        (1, "operator", "create", "a-2"),
        (2, "user", "apply", "a"),
        (2, "operator", "create", "a-3"),
        (3, "user", "delete", "a"),
        *[(3, "generic-garbage-collector", "delete", f"a-{number}") for number in (1, 2, 3)],
    ]
    assert [len(each or ()) for each in record.states] == [0, 3, 4, 0]
    assert (record.startup >= STARTUP, record.elects_leader) == (True, False)
    assert [each.text for each in record.timeline if each.kind == "log"] == ["starting"]
    assert pickle.loads(pickle.dumps(record)) == record


@pytest.mark.parametrize("wrapper", [(), ("sh", "-c", '"$@"; echo ended', "sh")], ids=["alone", "child of a shell"])
def test_an_operator_that_computes_is_not_at_rest(wrapper: tuple[str, ...]) -> None:
    record = run(operator(command=(*wrapper, *COMMAND, "compute", "tick")), judge=Counts([2]), patience_s=0)
    assert record.ending.reason == "completed"


def test_without_the_states_of_threads(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(idleness, "get_probe", SamplingProbe)
    record = run(operator(), at("kill-after", "a-1"), judge=Counts([2]), patience_s=5)
    assert (record.ending.reason, record.reached) == ("completed", (2,))


def test_heartbeats_are_neither_unrest_nor_points() -> None:
    record = run(operator("heartbeat"), patience_s=1.2)
    patches = [each.point is not None for each in record.writes if each.verb == "patch"]
    assert record.ending.reason == "completed"
    assert (patches[:2], any(patches[1:])) == ([True, False], False)


def test_a_hot_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(lock_step, "WRITES_MAX", 50)
    ending = run(operator("restless")).ending
    assert ending.reason == "no-convergence"
    assert f"has made 50 writes, the last: patch {WIDGETS} default/a; its last output: starting" in ending.message


def test_a_slow_loop(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(play, "RESTLESS_S", 0)
    # A pass takes over half of the patience, and may be half a second late on a busy machine.
    ending = run(operator("restless=0.6"), patience_s=1.1).ending
    assert (ending.reason, "objects still change" in ending.message) == ("no-convergence", True)


def test_orders_of_controllers_differ() -> None:
    with Harness(operator(steps=[Step("create", SERVICE)])) as harness:
        forward, reverse = (
            harness.run(OperatorTest(order=each, startup=STARTUP), Counts([0])) for each in ("forward", "reverse")
        )
    actors = [[each.actor for each in record.writes[1:]] for record in (forward, reverse)]
    assert (len(actors[0]), actors[0]) == (2, actors[1][::-1])


def test_lost_pods_and_nodes_are_replaced() -> None:
    selection = {"metadata": {"labels": LABELS}}
    steps = [Step("create", DEPLOYMENT), Step("lose-pod", selection), Step("lose-node", selection | {"kind": "Pod"})]
    record = run(operator(steps=steps), judge=Counts([0, 0, 0]))
    (first,), (second,), (third,) = map(pods, record.states[1:])
    assert len({each["metadata"]["uid"] for each in (first, second, third)}) == 3
    assert all(each["status"]["containerStatuses"][0]["ready"] for each in (first, second, third))
    assert (record.states[3] or {})[Key("nodes", "", second["spec"]["nodeName"])] is None


@pytest.mark.parametrize(
    ("step", "problem"),
    sample_first(
        [
            (Step("create", SERVICE | {"kind": "Servise"}), "the cluster has no kind Servise in v1"),
            (GROW, '(patch Widget a) was rejected: widgets.demo.example "a" not found'),
            (Step("create", SERVICE | {"spek": {}}), 'unknown field "spek"'),
            (Step("lose-pod", {"metadata": {"name": "a"}}), "the namespace default has no such pod"),
            (Step("lose-node", {"metadata": {"name": "a"}}), "the nodes are node-1, node-2, node-3"),
        ]
    ),
)
def test_a_rejected_step(step: Step, problem: str) -> None:
    ending = run(operator(steps=[step]), judge=Counts([0])).ending
    assert (ending.reason, problem in ending.message) == ("step-rejected", True), ending.message


def test_a_verb_that_only_the_recovery_needs_is_denied() -> None:
    rules = [{"apiGroups": ["", "demo.example"], "resources": ["configmaps", "widgets"], "verbs": ["list", "watch", "create"]}]
    named = {"apiVersion": f"{RBAC}/v1", "metadata": {"name": "own"}}
    subject = {"kind": "ServiceAccount", "namespace": "default", "name": "own"}
    setup = [
        named | {"apiVersion": "v1", "kind": "ServiceAccount"},
        named | {"kind": "Role", "rules": rules},
        named | {"kind": "RoleBinding", "subjects": [subject], "roleRef": {"apiGroup": RBAC, "kind": "Role", "name": "own"}},
    ]
    with Harness(operator("repairs", steps=[CREATE, GROW], setup=setup, service_account="default/own")) as harness:
        plain = harness.run(OperatorTest(startup=STARTUP), Counts([2, 3]))
        held = harness.run(OperatorTest((Fault("hold", 1, resource="configmaps", span=2),), startup=STARTUP), Counts([2, 3]))
    assert (plain.ending.reason, plain.denied) == ("completed", ())
    assert held.denied == (Denied("update", "", "configmaps", "default"),)


def test_an_unknown_service_account() -> None:
    with pytest.raises(InvalidInput, match="expected NAMESPACE/NAME of a ServiceAccount in the setup"):
        Harness(operator(service_account="own"))


@pytest.mark.parametrize("faults", [(), (Fault("down", 1),)], ids=["up", "down"])
def test_its_webhook_is_called(faults: tuple[Fault, ...]) -> None:
    record = run(operator("webhook={webhook_port}", setup=[WEBHOOKS]), *faults, judge=Counts([2]))
    widget = (record.states[1] or {})[Key(WIDGETS, "default", "a")] or {}
    assert (record.webhook_calls, widget["metadata"]["labels"], record.fixed_ports) == (1, {"namespace": "Active"}, ())
    assert any("connection refused" in each.text for each in record.timeline) == bool(faults)


def test_a_test_ends_if_a_denied_step_passes_a_webhook_that_is_down() -> None:
    tested = operator("webhook={webhook_port}", setup=[WEBHOOKS | {"webhooks": [HOOK | {"failurePolicy": "Ignore"}]}])
    record = run(tested, Fault("down", 1), judge=Counts([0]), denied_steps=frozenset({1}))
    assert (record.ending.reason, record.is_event_refused, len(record.states)) == ("completed", True, 1)
    assert any("`failurePolicy: Ignore` admits step 1" in warning for warning in record.warnings)


def test_a_successor_has_the_time_to_serve_the_webhooks_of_its_predecessor() -> None:
    tested = operator("webhook={webhook_port}", "tardy={replica}", setup=[WEBHOOKS])
    record = run(tested, Fault("down", 1), judge=Counts([2]))
    assert (record.ending.reason, record.webhook_calls) == ("completed", 1)


def test_only_webhooks_that_a_request_needs_in_vain_are_unserved() -> None:
    at_url = HOOK | {"name": "url.demo.example", "clientConfig": {"url": "https://127.0.0.1:1"}, "failurePolicy": "Ignore"}
    unmatched = at_url | {"name": "unmatched.demo.example", "objectSelector": {"matchLabels": LABELS}}
    install = Step("create", WEBHOOKS | {"kind": "ValidatingWebhookConfiguration", "webhooks": [at_url, unmatched]})
    record = run(operator("webhook={webhook_port}", setup=[WEBHOOKS], steps=[install, CREATE]), judge=Counts([0, 2]))
    assert [webhook.name for webhook in record.served_webhooks] == [HOOK["name"]]
    assert [webhook.name for webhook in record.unserved_webhooks] == [at_url["name"]]


def test_a_conversion_webhook_that_nothing_serves_is_named() -> None:
    [stored] = DEFINITION["spec"]["versions"]
    webhook = {"clientConfig": {"service": HOOK["clientConfig"]["service"]}, "conversionReviewVersions": ["v1"]}
    spec = {"versions": [stored, stored | {"name": "v2", "storage": False}]}
    spec["conversion"] = {"strategy": "Webhook", "webhook": webhook}
    step = Step("create", CREATE.value | {"apiVersion": "demo.example/v2"})
    record = run(operator(setup=[DEFINITION | {"spec": DEFINITION["spec"] | spec}], steps=[step]), judge=Counts([2]))
    assert [webhook.name for webhook in record.unserved_webhooks] == [WIDGETS]


def test_a_webhook_that_it_does_not_serve_is_named() -> None:
    record = run(operator(setup=[WEBHOOKS]), judge=Counts([2]))
    assert (maps(record.states[1]), record.webhook_calls) == (["a-1", "a-2"], 0)
    assert any('"widgets.demo.example" was not called' in each for each in record.warnings)
    assert [webhook.name for webhook in record.unserved_webhooks] == [HOOK["name"]]


@pytest.mark.parametrize(
    ("resource", "waits"), [("apis/apps/v1/namespaces/default/deployments", True), ("api/v1/namespaces", False)]
)
def test_a_step_outlasts_the_second_of_a_rollout(monkeypatch: pytest.MonkeyPatch, resource: str, waits: bool) -> None:
    cluster = Cluster(operator(), Snapshot(), "")
    monkeypatch.setattr(time, "time", lambda: 1_900_000_000.25)
    request = create(f"/{resource}", DEPLOYMENT if waits else {"metadata": {"name": "a"}})
    assert cluster.start_request(request, Origin(OPERATOR, "create", completes=lambda write: write))[1].code == 201
    assert max(0, cluster.compute_rollout_wait_s()) == 0.75 * waits
