"""Explains the writes of cloud-controller-manager: the initialization and removal of nodes, routes and load balancers.

No log has the provider's responses, so each sync gets those that its logged write implies: an ID, labels, addresses or ingress
points, or that an instance or a route exists. The cache decides all else, so no provider explains the deletion of a ready node.

A sync is assumed to wait for its provider for at most 15 minutes. The version number is the provider's own, so the writes of
any known release are accepted. No write is reported as missing, because the provider may have failed.
"""

from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import FORWARD, intercept, isolate
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import NODES, SERVICES, Object, Resource
from kubeproof.impl.client.view import View
from kubeproof.impl.cloud import balancers, node_lifecycle, nodes, routes, services
from kubeproof.impl.cloud.addresses import PROVIDED, read_addresses
from kubeproof.impl.cloud.bugs import AS_RELEASED
from kubeproof.impl.cloud.calls import CreateRoute
from kubeproof.impl.cloud.cloud import Refusal
from kubeproof.impl.cloud.resources import Address, Instance, Route

LONGEST_WAIT_S = 15 * 60
"""A sync is assumed to wait at most so long for its provider."""
ADDED = "the provider may have added a controller that uses this account; if so, declare it with --custom-controller"


def _isolate(attempt: Attempt, resource: Resource) -> View:
    """Return a view of the written object. A wait for the provider may reach back further than the store does."""
    cache = attempt.view
    store = cache.store
    if cache.since < store.calls[0].ended and not store.settings.is_complete:
        recent = store.list_recent(resource, attempt.key, cache.since, cache.until)
        if not recent or (recent[-1].ended >= cache.since and recent[-1].call.method != "POST"):
            cache.note_lack("the logs lack the versions from before a call to the provider")
    return isolate(cache, resource, attempt.key)


def _answer_with(steps: Steps, answer: object) -> Steps:
    return intercept(steps, lambda request: FORWARD if isinstance(request, Request) else answer)


def _get_map(body: object, *path: str) -> Object:
    """Return a part of a body. That of a rejected write may have any type."""
    found = at(body, *path)
    return found if isinstance(found, dict) else {}


# ---- nodes


def _start_node(attempt: Attempt) -> Steps:
    call = attempt.calls[0]
    view = _isolate(attempt, NODES)
    node = view.get(NODES, attempt.key)
    if node is None:
        return
    arguments = view, None, attempt.key, attempt.now
    if call.subresource:
        instance = Instance(call.key.name, "", addresses=_infer_addresses(call, node))
        yield from _answer_with(nodes.compare_addresses(0, *arguments), instance)
    elif call.method == "PUT" or _get_map(call.body, "metadata", "labels") or (call.method == "PATCH" and not call.body):
        yield from _answer_with(nodes.reconcile(*arguments), _infer_new_instance(call, node))
    else:
        stopped = None if call.method == "DELETE" else Instance(call.key.name, "", is_shut_down=True)
        yield from _answer_with(node_lifecycle.monitor(0, AS_RELEASED, *arguments), stopped)


def _infer_addresses(call: Call, node: Object) -> tuple[Address, ...]:
    logged = at(call.body, "status", "addresses")
    if not isinstance(logged, list):
        return read_addresses(node)
    return tuple(Address(str(entry["type"]), str(entry.get("address"))) for entry in logged if at(entry, "type"))


def _infer_new_instance(call: Call, node: Object) -> Instance:
    labels = _get_map(call.body, "metadata", "labels")
    cached = _get_map(node, "metadata", "labels")
    # A provider that lacks a fact leaves both of its labels as they are, even if they disagree.
    type_, zone, region = (
        "" if all(labels.get(name) == cached.get(name) for name in names) else labels.get(names[0], "")
        for names in nodes.LABELS.items()
    )
    provided = _get_map(node, "metadata", "annotations").get(PROVIDED, "")
    return Instance(
        name=call.key.name,
        provider_id=at(call.body, "spec", "providerID") or "",
        type=type_,
        zone=zone,
        region=region,
        labels=tuple(labels.items()),
        addresses=tuple(Address("InternalIP", address) for address in provided.split(",") if address),
    )


def _doubt_node_write(call: Call) -> str:
    if call.resource != NODES:
        return ADDED
    if call.method == "DELETE":
        return ""
    if call.method == "PUT" and not call.subresource:
        return "" if at(call.body, "spec", "providerID") else "a provider with the former interface Instances may have no IDs"
    is_usual = "addresses" in _get_map(call.body, "status") or "taints" in _get_map(call.body, "spec") or _mirrors_labels(call)
    return "" if is_usual else ADDED


def _mirrors_labels(call: Call) -> bool:
    return not _get_map(call.body, "metadata", "labels").keys().isdisjoint(nodes.LABELS.values())


def _is_about_instance(call: Call) -> bool:
    """Whether a write of the account node-controller is the cloud's, if nothing tells which manager has used that."""
    if call.resource != NODES:
        return False
    if call.subresource:
        return call.method == "PATCH"
    return call.method != "PATCH" or _mirrors_labels(call)


def _assigns_no_range(call: Call) -> bool:
    """A provider may run its own allocator of ranges with the account of the node controllers."""
    return call.method != "PATCH" or "podCIDR" not in _get_map(call.body, "spec")


# ---- routes and load balancers


def _start_route(attempt: Attempt) -> Steps:
    """The cloud has a route to the node, but none for its pods. The variant is its response to the creation of that."""
    steps = routes.reconcile(0, "::1/128", AS_RELEASED, _isolate(attempt, NODES), None, attempt.key, attempt.now)
    creating = intercept(steps, lambda request: attempt.variant if isinstance(request, CreateRoute) else FORWARD)
    return _answer_with(creating, (Route("::/0", attempt.key.name, ""),))


def _start_service(attempt: Attempt) -> Steps:
    view = _isolate(attempt, SERVICES)
    recent = [version.value for version in attempt.view.list_recent(SERVICES, attempt.key, attempt.view.until) if version.value]
    # The handlers queue no other Service. A sync would clear the status that the controller of its class has written.
    if any(balancers.wants_balancer(service) or balancers.needs_cleanup(service) for service in recent):
        statuses = (status for call in attempt.calls if (status := _get_map(call.body, "status", "loadBalancer")))
        ingress = at(next(statuses, None), "ingress") or []
        yield from _answer_with(services.sync_service(AS_RELEASED, view, None, attempt.key, attempt.now), ingress)


def _doubt_unless_status(resource: Resource, call: Call) -> str:
    return "" if (call.method, call.resource, call.subresource) == ("PATCH", resource, "status") else ADDED


def _follows_slow_calls(call: Call) -> bool:
    """Whether a write follows a change of the cloud, or a pass that has requested the addresses of all instances."""
    return call.subresource == "status" and not at(call.body, "metadata", "finalizers")


def _may_overtake(call: Call) -> bool:
    """Only finalizers and labels are added without a provider or a periodic pass. The response then contains their cause."""
    stored = call.response if at(call.response, "spec") is not None else None
    if call.resource == SERVICES and at(call.body, "metadata", "finalizers"):
        return stored is None or balancers.wants_balancer(stored)
    if call.method != "PATCH" or not _mirrors_labels(call):
        return False
    labels = _get_map(stored, "metadata", "labels")
    mirrored = {new: labels.get(old) for old, new in nodes.LABELS.items()}
    return stored is None or _get_map(call.body, "metadata", "labels").items() <= mirrored.items()


_make_subject = partial(Subject, longest_wait_s=LONGEST_WAIT_S, usually_waits=_follows_slow_calls, may_overtake=_may_overtake)
OF_CLOUD = (
    _make_subject(nodes.NAME, _start_node, sender="node-controller", claims=_is_about_instance, doubt=_doubt_node_write),
    _make_subject(nodes.NAME, _start_node, claims=_assigns_no_range, doubt=_doubt_node_write),
    _make_subject(
        "route-controller", _start_route, variants=(None, Refusal("no route")), doubt=partial(_doubt_unless_status, NODES)
    ),
    _make_subject(balancers.NAME, _start_service, doubt=partial(_doubt_unless_status, SERVICES)),
)
