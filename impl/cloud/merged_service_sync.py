"""The Service controller of the mix of releases, on which pinned counts and stored Runs depend.

It is safer than any release (services.py): one sync for each Service also updates its backends, waits for its own writes, and
cleans up after a Service that was removed without its finalizer.
"""

from __future__ import annotations

from collections.abc import Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Watched
from kubeproof.impl.client.requests import NODES, SERVICES, Object
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.cloud import balancers
from kubeproof.impl.cloud.balancers import RETRIES, Backends, wants_balancer
from kubeproof.impl.cloud.bugs import Bugs
from kubeproof.impl.cloud.calls import EnsureLoadBalancerDeleted
from kubeproof.impl.cloud.cloud import Cloud
from kubeproof.impl.cloud.steps import CloudStep, CloudWork, Refused, called, in_cloud


class Memory(NamedTuple):
    """What was done for a Service. `fields` are those for which its load balancer was created, or "" if that has failed."""

    fields: str = ""
    nodes: tuple[tuple[str, str], ...] = ()
    failures: int = 0


def reconcile(bugs: Bugs, view: View, memory: Memory | None, key: Key, _now: float) -> CloudStep:
    """Bring the load balancer of a Service up to date. After a failure it is tried again, later each time."""
    service, old = view.get(SERVICES, key), memory or Memory()
    try:
        if service is None:
            if memory:
                yield from called(EnsureLoadBalancerDeleted("/".join(key)))
            return None
        if not wants_balancer(service) or "deletionTimestamp" in service["metadata"]:
            yield from balancers.clean_up(service, may_be_gone=True)
            return None
        backends = balancers.list_backends(view)
        new = Memory(balancers.encode_fields(service), tuple(backends.items()))
        if old.fields == new.fields and old.nodes != new.nodes and (yield from balancers.update_backends(service, backends)):
            return Next(new)
        if old != new:
            yield from _ensure(service, backends, bugs)
        return Next(new)
    except Failed as failure:
        if isinstance(failure, Refused) and failure.after_s is not None:
            return Next(old._replace(fields=""), failure.after_s)
        delay = min(RETRIES.first_s * 2.0 ** min(old.failures, 30), RETRIES.longest_s)
        return Next(Memory(failures=old.failures + 1), delay)


def _ensure(service: Object, backends: Backends, bugs: Bugs) -> CloudWork:
    yield from balancers.add_finalizer(service, bugs)
    ingress = yield from balancers.ensure_balancer(service, backends)
    if ingress != [{"ip": point.get("ip")} for point in balancers.get_ingress(service)]:
        yield from balancers.write_ingress(service, ingress)


def _service_keys(_view: View, change: Change) -> Iterable[Key]:
    return (key_of(change.value),) if balancers.needs_sync(change) else ()


def _keys_of_node(view: View, change: Change) -> Iterable[Key]:
    return [*map(key_of, filter(wants_balancer, view.all(SERVICES)))] if balancers.needs_node_sync(change) else ()


def controller(cloud: Cloud, bugs: Bugs) -> Controller:
    """Return the controller."""
    watches = (Watched(SERVICES, _service_keys), Watched(NODES, _keys_of_node))
    return Controller(balancers.NAME, watches, in_cloud(cloud, partial(reconcile, bugs)))
