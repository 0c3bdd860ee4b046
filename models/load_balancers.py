"""The Service controller: in the end the cloud has exactly the load balancers that Services want, with the right backends.

After k8s.io/cloud-provider, controllers/service. For any number of Services, nodes, crashes and failed calls. One worker syncs
Services, and another updates backends if the nodes differ from those that were noted at the last call. Neither ever compares a
load balancer with the cloud, so a single lost or reordered call is permanent. Each hypothesis excludes one such case.

While an event is outstanding, a worker may read anything from its cache. Ports and the status of a Service are omitted. The
finalizer, by which a deleted Service stays until it is synced, is in cloud.py.
"""

from __future__ import annotations

from kubeproof.models.cloud import FINALIZERS, TIMELY
from kubeproof.models.hypotheses import ATOMIC_WRITES, NO_FENCING, ONE_WRITER
from kubeproof.models.logic import (
    ANY,
    TRUE,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Release,
    Script,
    Specification,
    View,
    forall,
    iff,
    ite,
    those,
)


class Service(Element):
    """A Service."""


class Nodes(Element):
    """A set of nodes."""


load_balancers = Specification(
    "load_balancers",
    "Cloud load balancers and their backends eventually match the Services and nodes, if the cloud applies the calls for a"
    " Service one by one and in time.",
    (Service, Nodes),
    universes=({"service": 1, "nodes": 2}, {"service": 2, "nodes": 3}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The controller's two workers, for Services and for nodes, share no lock. A node that joins while a load balancer"
            " is created does not become a backend (kubernetes#53462).",
            "A call that the cloud applies after its timeout leaks a load balancer, or leaves wrong backends.",
            "A Service can lose its finalizer if its type changes twice. The controller then does not act on its removal.",
            "A node that gets a deletionTimestamp or the autoscaler's taint stays a backend until another change starts a sync.",
            NO_FENCING,
        ),
    ),
    hypotheses=(ATOMIC_WRITES,),
)
spec = load_balancers

SERIALIZED = Hypothesis(
    "serialized_cloud_calls",
    "the cloud applies the calls for one Service in the order in which the workers have read their nodes",
    unmet=True,
    guards=("load_balancers.update_backends.no_call_in_flight",),
)
PROVIDED = Hypothesis("balancers_provided", "the provider implements load balancers, and never responds ImplementedElsewhere")
HANDLED = Hypothesis(
    "balancer_changes_handled",
    "no user removes the finalizer, and the last change of the eligible nodes is one that starts a sync",
    unmet=True,
)

# ---- the store and the cloud

wants = spec.relation("wants", Service, says="it has the type LoadBalancer and no class, and is not being deleted")
eligible = spec.function("eligible", to=Nodes, says="the nodes that are not excluded from load balancers")
balancer = spec.relation("balancer", Service, says="the cloud has a load balancer for the Service")
backends = spec.function("backends", Service, to=Nodes, says="the nodes behind the Service's load balancer")

# ---- the controller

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

# ---- users and informers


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


# ---- workers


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


# ---- invariants


@spec.invariant(assumes=[SERIALIZED, TIMELY])
def no_change_is_forgotten(s: Service) -> Formula:
    """Unless a Service will be synced, it has or is getting what it wants, with the noted nodes."""
    has_noted = noted(s) == ite(ensuring(s), requested(s), backends(s))
    is_followed = node_event() | node_sync_due(s) | (noted(s) == eligible())
    return service_event(s) | queued(s) | (iff(wants(s), balancer(s) | ensuring(s)) & (wants(s) >> (has_noted & is_followed)))


# ---- liveness

live = Liveness(spec)
it = live.every("service", Service)
live.stop("change_service", "change_nodes", "restart", "fail")
live.fair("observe_service", "s")
live.fair("observe_nodes")
live.fair("start_ensure", "s", only=lambda s: queued(s) & ~ensuring(s))
live.fair("complete_ensure", "s", only=lambda s: ensuring(s), because="the cloud responds")
live.fair("delete_balancer", "s", only=lambda s: queued(s))
live.fair("update_backends", "s", only=lambda s: node_sync_due(s))
live.settles(
    "caches_catch_up",
    "The controller observes the last changes.",
    ~service_event(it) & ~node_event(),
    rank=[those(service_event(it)), those(node_event())],
    helpful={"observe_service": lambda s: (s == it) & service_event(s), "observe_nodes": lambda: node_event()},
)
is_right = iff(balancer(it), wants(it)) & (wants(it) >> (backends(it) == eligible()))
is_outdated = ensuring(it) & (queued(it) | (requested(it) != eligible()))
live.settles(
    "balancers_converge",
    "Eventually exactly the Services that want a load balancer have one, and its backends are the eligible nodes.",
    is_right,
    rank=[those(queued(it)), those(is_outdated), those(~is_right), those(~is_right & ~ensuring(it))],
    helpful={
        "start_ensure": lambda s: (s == it) & queued(s) & ~ensuring(s) & wants(s),
        "delete_balancer": lambda s: (s == it) & queued(s) & ~ensuring(s) & ~wants(s),
        "complete_ensure": lambda s: (s == it) & ensuring(s) & ~is_right,
        "update_backends": lambda s: (s == it) & ~queued(s) & ~ensuring(s) & ~is_right,
    },
    source="Kubernetes, Services of type LoadBalancer; KEP-980; KEP-3458",
    assumes=(SERIALIZED, TIMELY, HANDLED, PROVIDED, FINALIZERS, ONE_WRITER),
)

# ---- pictures


@spec.picture(Service)
def draw(view: View, s: object) -> str:
    """`wants one, queued, load balancer with n1`."""
    marks = {"wants one": wants, "not observed": service_event, "queued": queued, "call in flight": ensuring}
    words = [word for word, relation in marks.items() if view.holds(relation, s)]
    return ", ".join([*words, f"load balancer with {view.value(backends, s)}" if view.holds(balancer, s) else "no load balancer"])


# ---- witnesses and mutants

one = {"service": 1, "nodes": 2}
changed = ("change_service", "observe_service")
called = (*changed, "start_ensure")
created = (*called, "complete_ensure")
joined = ("change_nodes", "observe_nodes")

spec.admits(
    "retry_after_failed_update",
    "A node joins, the update of the backends fails, and the first worker repairs them.",
    Script((*created, *joined, "fail", "start_ensure", "complete_ensure"), one),
    "balancers_converge",
)
spec.never(
    "missing_backend",
    "As released: a node joins while the load balancer is created, and never becomes a backend.",
    breaks="balancers_converge",
    without=["update_backends.no_call_in_flight"],
    script=Script((*called, *joined, "update_backends", "complete_ensure"), one),
)
spec.never(
    "leaked_balancer",
    "As released: a call times out, and the cloud applies it after the Service is deleted.",
    breaks="balancers_converge",
    without=["complete_ensure.is_awaited"],
    script=Script((*called, "fail", *changed, "delete_balancer", "complete_ensure"), one),
)
spec.never(
    "node_change_without_sync",
    "As released: a node gets the autoscaler's taint, which starts no sync.",
    breaks="balancers_converge",
    forgets=["observe_nodes.node_sync_due"],
    script=Script((*created, *joined), one),
)
spec.never(
    "failure_is_not_retried",
    "The update of the backends fails, and the Service is not queued.",
    breaks="balancers_converge",
    forgets=["fail.queued"],
    script=Script((*created, *joined, "fail"), one),
)

# ---- guards that are redundant for safety

spec.needs_not("observe_service.has_event", "a sync without a cause is harmless")
spec.needs_not("observe_nodes.has_event", "a sync without a cause is harmless")
