"""Explains the writes of cloud-controller-manager: the initialization and removal of nodes, routes and load balancers.

No log has the cloud's responses, so each sync runs against the cloud that its logged write implies. That checks what must hold
in any cloud: a ready node is not deleted, for example. Providers build their own managers, so no mismatch is a violation.
"""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.explain.subjects.steering import FORWARD, intercept, isolate
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import NODES, SERVICES
from kubeproof.impl.cloud import node_lifecycle, nodes, routes, services
from kubeproof.impl.cloud.bugs import AS_RELEASED
from kubeproof.impl.cloud.calls import CreateRoute
from kubeproof.impl.cloud.cloud import Refusal
from kubeproof.impl.cloud.resources import Balancer, Instance, Resources, Route

LACK = "the cloud's responses are not logged, and its provider may have changed the controller"


def _answer_with(attempt: Attempt, steps: Steps, answer: object) -> Steps:
    attempt.view.note_lack(LACK)
    return intercept(steps, lambda request: FORWARD if isinstance(request, Request) else answer)


def _infer_instance(call: Call) -> Instance | None:
    if call.method == "DELETE":
        return None
    labels = at(call.body, "metadata", "labels") or {}
    type_, zone, region = (labels.get(name, "") for name in nodes.LABELS)
    addresses = {entry.get("type"): entry.get("address") for entry in at(call.body, "status", "addresses") or ()}
    return Instance(
        name=addresses.get("Hostname", call.key.name),
        provider_id=at(call.body, "spec", "providerID") or "",
        type=type_,
        zone=zone,
        region=region,
        address=addresses.get("InternalIP", ""),
        is_shut_down=True,
        labels=tuple(labels.items()),
    )


def _start_node(attempt: Attempt) -> Steps:
    call = attempt.calls[0]
    view = isolate(attempt.view, NODES, attempt.key)
    steps: Steps
    if call.subresource:
        steps = nodes.compare_addresses(0, view, None, attempt.key, attempt.now)
    elif call.method == "PUT" or at(call.body, "metadata", "labels"):
        steps = nodes.reconcile(view, None, attempt.key, attempt.now)
    else:
        steps = node_lifecycle.monitor(0, AS_RELEASED, view, None, attempt.key, attempt.now)
    return _answer_with(attempt, steps, _infer_instance(call))


def _start_route(attempt: Attempt) -> Steps:
    """The cloud has a route to the node, but none for its pods. The variant is its response to the creation of that."""
    view = isolate(attempt.view, NODES, attempt.key)
    steps = routes.reconcile(0, "::/128", AS_RELEASED, view, None, attempt.key, attempt.now)
    creating = intercept(steps, lambda request: attempt.variant if isinstance(request, CreateRoute) else FORWARD)
    return _answer_with(attempt, creating, (Route("::/0", attempt.key.name, ""),))


def _start_service(attempt: Attempt) -> Steps:
    ingress = at(attempt.calls[0].body, "status", "loadBalancer", "ingress") or ()
    balancers = tuple(Balancer("/".join(attempt.key), (), (), entry.get("ip", "")) for entry in ingress)
    steps = services.reconcile(AS_RELEASED, isolate(attempt.view, SERVICES, attempt.key), None, attempt.key, attempt.now)
    return _answer_with(attempt, steps, Resources(balancers=balancers))


def _is_about_instance(call: Call) -> bool:
    """Whether a write of the account node-controller is the cloud's. Both managers may use that account."""
    if call.resource != NODES:
        return False
    if call.subresource:
        return call.method == "PATCH"
    labels = at(call.body, "metadata", "labels") or {}
    return call.method != "PATCH" or not labels.keys().isdisjoint(nodes.LABELS.values())


OF_CLOUD = (
    Subject(nodes.NAME, _start_node, sender="node-controller", claims=_is_about_instance),
    Subject(nodes.NAME, _start_node),
    Subject("route-controller", _start_route, variants=(None, Refusal("no route"))),
    Subject("service-controller", _start_service),
)
