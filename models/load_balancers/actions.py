"""What users, informers, the two workers of each process, and the cloud can do."""

from kubeproof.models.cloud import TIMELY
from kubeproof.models.load_balancers.state import (
    HANDLED,
    KEPT,
    SERIALIZED,
    Call,
    Controller,
    Nodes,
    Service,
    awaits,
    backends,
    balancer,
    cached_nodes,
    calls,
    count_lapse,
    deletes,
    eligible,
    ensures,
    environment,
    has_wanted,
    is_calling,
    is_syncing,
    is_used,
    leads,
    node_cache,
    node_sync_due,
    noted,
    queued,
    requested,
    sees_wanted,
    service_cache,
    spec,
    updates,
    wants,
    were_replaced,
)
from kubeproof.models.logic import (
    ANY,
    Action,
    Boolean,
    exists,
    ite,
)

# ---- users


@spec.action
def change_service(do: Action, s: Service) -> None:
    """A Service starts or ceases to want a load balancer: a user creates it, deletes it, or changes its type."""
    do.set(wants, lambda t: ite(t == s, ~wants(t), wants(t)))
    do.add(has_wanted, s)


@spec.action
def change_nodes(do: Action, nodes: Nodes) -> None:
    """Nodes join, leave, or are excluded."""
    do.set(eligible, lambda: nodes)
    do.add(were_replaced, eligible())


# ---- processes and informers


@environment.start
def restart(do: Action, c: Controller) -> None:
    """A new leader queues each Service that wants a load balancer, or has the finalizer because there still is one."""
    do.set(queued, lambda d, s: ite(d == c, wants(s) | balancer(s), queued(d, s)))


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A process crashes, or exits because it has lost its Lease."""


@service_cache.delivery
def observe_service(do: Action, c: Controller, s: Service, is_wanted: Boolean) -> None:  # noqa: ARG001
    """The cache gets a state of a Service, which is queued."""
    do.add(queued, c, s)


@node_cache.delivery
def observe_nodes(do: Action, c: Controller, nodes: Nodes) -> None:  # noqa: ARG001
    """The cache gets a state of the nodes, which wakes the second worker."""
    do.set(node_sync_due, lambda d, s: (d == c) | node_sync_due(d, s))


@spec.action
def enqueue(do: Action, c: Controller, s: Service) -> None:
    """A Service is queued for another change, such as of an annotation."""
    do.add(queued, c, s)


@spec.action
def overlook_service(do: Action, c: Controller, s: Service) -> None:
    """A Service is not queued for its cleanup, because it lacks the finalizer."""
    do.violate(KEPT)
    do.set(queued, lambda d, t: queued(d, t) & ((d != c) | (t != s) | sees_wanted(c, s)))
    count_lapse(do, s, lambda d: d == c)


@spec.action
def overlook_nodes(do: Action, c: Controller, s: Service) -> None:
    """A load balancer gets no update for a node's deletionTimestamp, or for the autoscaler's taint."""
    do.violate(HANDLED)
    do.remove(node_sync_due, c, s)
    count_lapse(do, s, lambda d: d == c)


# ---- workers


def read_nodes(do: Action, c: Controller, k: Call, s: Service, nodes: Nodes) -> None:
    do.require(nodes == cached_nodes(c), "cached_nodes")
    do.assign(noted, (c, s), nodes)
    do.assign(requested, (k,), nodes)


def send_call(do: Action, c: Controller, k: Call, s: Service) -> None:
    do.require(~is_used(k), "new_call")
    do.assume(SERIALIZED, ~is_calling(c, s), "no_call_in_flight")
    calls.send(do, k, s)
    do.add(awaits, c, k, s)
    count_lapse(do, s, lambda d: (d == c) & is_calling(c, s))


@environment.decision
def start_ensure(do: Action, c: Controller, k: Call, s: Service, nodes: Nodes) -> None:
    """The first worker calls EnsureLoadBalancer."""
    do.require(sees_wanted(c, s), "is_wanted")
    read_nodes(do, c, k, s, nodes)
    send_call(do, c, k, s)
    do.add(ensures, k)
    do.remove(updates, k)
    do.remove(queued, c, s)


@environment.decision
def delete_balancer(do: Action, c: Controller, k: Call, s: Service) -> None:
    """The first worker calls EnsureLoadBalancerDeleted. To find no load balancer is like such a call."""
    do.require(~sees_wanted(c, s), "is_unwanted")
    do.require(~is_syncing(c, s), "worker_is_free")
    send_call(do, c, k, s)
    do.remove(ensures, k)
    do.remove(updates, k)
    do.remove(queued, c, s)


@environment.decision
def update_backends(do: Action, c: Controller, k: Call, s: Service, nodes: Nodes) -> None:
    """The second worker calls UpdateLoadBalancer."""
    read_nodes(do, c, k, s, nodes)
    send_call(do, c, k, s)
    do.remove(ensures, k)
    do.add(updates, k)
    do.remove(node_sync_due, c, s)


@environment.timeout
def time_out(do: Action, c: Controller, k: Call, s: Service) -> None:
    """A worker stops waiting for a call. Its nodes stay noted, and the first worker retries."""
    do.remove(awaits, c, k, s)
    do.add(queued, c, s)


# ---- the cloud


def complete_call(do: Action, k: Call, s: Service) -> None:
    do.assume(TIMELY, exists(Controller, lambda c: awaits(c, k, s)), "is_awaited")
    do.remove(awaits, ANY, k, s)
    count_lapse(do, s, lambda c: leads(c) & ~awaits(c, k, s))


@calls.arrival
def complete_ensure(do: Action, k: Call, s: Service) -> None:
    """The cloud creates or changes the load balancer."""
    do.require(ensures(k), "is_this_call")
    complete_call(do, k, s)
    do.add(balancer, s)
    do.assign(backends, (s,), requested(k))


@calls.arrival
def complete_update(do: Action, k: Call, s: Service) -> None:
    """The cloud changes the backends. A missing load balancer is no error."""
    do.require(updates(k), "is_this_call")
    complete_call(do, k, s)
    do.assign(backends, (s,), requested(k))


@calls.arrival
def complete_deletion(do: Action, k: Call, s: Service) -> None:
    """The cloud deletes the load balancer, if there is one."""
    do.require(deletes(k), "is_this_call")
    complete_call(do, k, s)
    do.remove(balancer, s)


@calls.rejection
def fail(do: Action, k: Call, s: Service) -> None:
    """A call of either worker fails. Its nodes stay noted, and the first worker retries."""
    do.remove(awaits, ANY, k, s)
    do.set(queued, lambda c, t: queued(c, t) | ((t == s) & awaits(c, k, s)))


environment.close()
