"""Service: each Service of type LoadBalancer has a load balancer in the cloud (k8s.io/cloud-provider, controllers/service).

One worker syncs Services, and another updates their backends when nodes change. They share what they have synced, but no lock,
and neither compares a load balancer with the cloud later. So a slow call can leave one wrong
(findings/load-balancer-missing-backend.md).
"""

from collections.abc import Iterable
from functools import partial

from kubeproof.impl.client.controller import Change, Controller, Enqueue, Failed, Next, Remember, Watched, no_keys
from kubeproof.impl.client.requests import NODES, SERVICES, Object, Resource
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.cloud import balancers
from kubeproof.impl.cloud.balancers import NAME, RETRIES, needs_cleanup, wants_balancer
from kubeproof.impl.cloud.bugs import NO_BUGS, Bugs
from kubeproof.impl.cloud.calls import EnsureLoadBalancerDeleted, GetLoadBalancer
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, Refused, called, in_cloud

SYNCED_SERVICES = Resource(NAME, "syncedservices")
"""Each Service as its last sync has found it, whether or not that has succeeded (serviceCache)."""
SYNCED_BACKENDS = Resource(NAME, "syncedbackends")
"""For each Service, the backends of the last call that was started (lastSyncedNodes)."""
ALL_NODES = Key("", "")
RESYNC_S = 30
"""A Service that needs a cleanup is queued so often, whatever its backoff (serviceSyncPeriod)."""


def sync_service(bugs: Bugs, view: View, _memory: None, key: Key, _now: float) -> CloudStep:
    """Create, change or delete the load balancer of a Service. That of a predecessor with its name is deleted first."""
    service = view.get(SERVICES, key)
    synced = view.get(SYNCED_SERVICES, key)
    try:
        if synced and wants_balancer(synced) and (service is None or service["metadata"]["uid"] != synced["metadata"]["uid"]):
            yield from called(EnsureLoadBalancerDeleted("/".join(key)))
        if service is None:
            yield from _forget(key)
            return None
        yield Remember(SYNCED_SERVICES, key, service)
        if needs_cleanup(service) or not wants_balancer(service):
            return (yield from _clean_up(service))
        yield from _ensure(view, service, bugs)
    except Refused as refusal:
        return Next(after_s=refusal.after_s, has_failed=refusal.after_s is None)
    return None


def _ensure(view: View, service: Object, bugs: Bugs) -> CloudWork:
    yield from balancers.add_finalizer(service, bugs)
    backends = balancers.list_backends(view)
    yield Remember(SYNCED_BACKENDS, key_of(service), backends)
    ingress = yield from balancers.ensure_balancer(service, backends)
    yield from balancers.write_ingress(service, ingress)


def _clean_up(service: Object) -> CloudStep:
    try:
        yield from balancers.clean_up(service)
    except Failed:
        # The delay that a provider requests is lost here, since the release does not wrap its error.
        return Next(after_s=RESYNC_S if needs_cleanup(service) else None, has_failed=True)
    yield from _forget(key_of(service))
    return None


def _forget(key: Key) -> CloudWork:
    yield Remember(SYNCED_SERVICES, key, None)
    yield Remember(SYNCED_BACKENDS, key, None)


def sync_nodes(view: View, _memory: None, _key: Key, _now: float) -> CloudWork:
    """Update the backends of all synced Services, and leave the failures to the other worker (nodeSyncService)."""
    failed = []
    for service in filter(wants_balancer, view.all(SYNCED_SERVICES)):
        key = key_of(service)
        backends = balancers.list_backends(view)
        if backends == (view.get(SYNCED_BACKENDS, key) or {}):
            continue
        yield Remember(SYNCED_BACKENDS, key, backends)
        is_updated = yield from balancers.update_backends(service, backends)
        # A missing load balancer counts as a success, although the other worker may be creating it with the old backends.
        if not is_updated and (yield GetLoadBalancer("/".join(key))) is not None:
            failed.append(key)
    for key in failed:
        yield Enqueue(key)


def _find_service_keys(bugs: Bugs, _view: View, change: Change) -> Iterable[Key]:
    """The finalizer has replaced the handler for removals. So a load balancer leaks if a user takes the finalizer away."""
    has_handler = change.new is not None or bugs.balancers_without_finalizer
    return (key_of(change.value),) if has_handler and balancers.needs_sync(change) else ()


def _find_node_keys(_view: View, change: Change) -> Iterable[Key]:
    return (ALL_NODES,) if balancers.needs_node_sync(change) else ()


def controllers(cloud: Cloud, bugs: Bugs = NO_BUGS) -> tuple[Controller, ...]:
    """Return the two workers."""
    worker = partial(Controller, NAME, expects=(), retries=RETRIES)
    of_services = Watched(SERVICES, partial(_find_service_keys, bugs)), Watched(NODES, no_keys)
    return (
        worker(of_services, in_cloud(cloud, partial(sync_service, bugs))),
        worker((Watched(NODES, _find_node_keys),), in_cloud(cloud, sync_nodes)),
    )
