"""The earlier vocabulary of `load_balancers`, for stored traces only."""

from kubeproof.models.logic import ANY, TRUE, Action, Element, Specification, forall, ite


class Service(Element):
    """A Service."""


class Nodes(Element):
    """A set of nodes."""


load_balancers = Specification("load_balancers", "The earlier vocabulary of load_balancers.", (Service, Nodes))
spec = load_balancers

wants = spec.relation("wants", Service, says="it has the type LoadBalancer and no class, and is not being deleted")
eligible = spec.function("eligible", to=Nodes, says="the nodes that are not excluded from load balancers")
balancer = spec.relation("balancer", Service, says="the cloud has a load balancer for the Service")
backends = spec.function("backends", Service, to=Nodes, says="the nodes behind the Service's load balancer")

service_event = spec.relation("service_event", Service, says="the cache lacks a change of the Service")
node_event = spec.relation("node_event", says="the cache lacks a change of the nodes")
queued = spec.relation("queued", Service, says="it is in the first worker's queue, perhaps after a backoff")
node_sync_due = spec.relation("node_sync_due", Service, says="the second worker has yet to compare its nodes")
noted = spec.function("noted", Service, to=Nodes, says="the nodes of the last call that was started (lastSyncedNodes)")
ensuring = spec.relation("ensuring", Service, says="the first worker waits for EnsureLoadBalancer")
requested = spec.function("requested", Service, to=Nodes, says="the nodes of that call")

spec.init("services", forall(Service, lambda s: ~wants(s) & ~balancer(s)))
spec.init("controller", forall(Service, lambda s: ~service_event(s) & ~queued(s) & ~node_sync_due(s) & ~ensuring(s)))
spec.init("nodes", ~node_event())


@spec.action
def change_service(do: Action, s: Service) -> None:
    """A Service starts or ceases to want a load balancer: a user creates it, deletes it, or changes its type."""
    do.set(wants, lambda t: ite(t == s, ~wants(t), wants(t)))
    do.add(service_event, s)


@spec.action
def change_nodes(do: Action, nodes: Nodes) -> None:
    """Nodes join, leave, or are excluded."""
    do.set(eligible, lambda: nodes)
    do.add(node_event)


@spec.action
def observe_service(do: Action, s: Service) -> None:
    """The cache catches up with a Service, which is queued."""
    do.require(service_event(s), "has_event")
    do.remove(service_event, s)
    do.add(queued, s)


@spec.action
def observe_nodes(do: Action) -> None:
    """The cache catches up with the nodes, which wakes the second worker."""
    do.require(node_event(), "has_event")
    do.remove(node_event)
    do.set(node_sync_due, lambda _: TRUE)


@spec.action
def restart(do: Action) -> None:
    """A new leader queues each Service that wants a load balancer, or has the finalizer because there still is one."""
    do.remove(ensuring, ANY)
    do.remove(node_sync_due, ANY)
    do.set(queued, lambda s: wants(s) | balancer(s))


def read_nodes(do: Action, s: Service, nodes: Nodes) -> None:
    do.require(node_event() | (nodes == eligible()), "cached_nodes")
    do.assign(noted, (s,), nodes)


@spec.action
def start_ensure(do: Action, s: Service, nodes: Nodes) -> None:
    """The first worker calls EnsureLoadBalancer."""
    do.require(service_event(s) | wants(s), "is_wanted")
    read_nodes(do, s, nodes)
    do.remove(queued, s)
    do.add(ensuring, s)
    do.assign(requested, (s,), nodes)


@spec.action
def complete_ensure(do: Action, s: Service) -> None:
    """The cloud creates or changes the load balancer."""
    do.require(ensuring(s), "is_awaited")
    do.remove(ensuring, s)
    do.add(balancer, s)
    do.assign(backends, (s,), requested(s))


@spec.action
def delete_balancer(do: Action, s: Service) -> None:
    """The first worker deletes the load balancer, if there is one."""
    do.require(service_event(s) | ~wants(s), "is_unwanted")
    do.require(~ensuring(s), "worker_is_free")
    do.remove(queued, s)
    do.remove(balancer, s)


@spec.action
def update_backends(do: Action, s: Service, nodes: Nodes) -> None:
    """The second worker calls UpdateLoadBalancer unless it has noted these nodes. A missing load balancer is no error."""
    do.require(~ensuring(s), "no_call_in_flight")
    read_nodes(do, s, nodes)
    do.remove(node_sync_due, s)
    do.assign(backends, (s,), ite(balancer(s) & (noted(s) != nodes), nodes, backends(s)))


@spec.action
def fail(do: Action, s: Service, nodes: Nodes) -> None:
    """A call of either worker fails or times out. Its nodes stay noted, and the first worker retries."""
    do.assign(noted, (s,), nodes)
    do.remove(ensuring, s)
    do.remove(node_sync_due, s)
    do.add(queued, s)
