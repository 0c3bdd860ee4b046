"""The state of the Service controller's specification: Services, nodes, the cloud, and what each process knows."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import NO_FENCING
from kubeproof.models.logic import (
    TRUE,
    Action,
    Element,
    Formula,
    Hypothesis,
    Real,
    Release,
    Specification,
    exists,
    forall,
    iff,
    ite,
)


class Service(Element):
    """A Service."""


class Nodes(Element):
    """A set of nodes."""


class Controller(Element):
    """One run of the cloud controller manager as leader."""


class Call(Element):
    """A call to the cloud. When it has ended, the element may stand for another one."""


OWN_BALANCERS = Hypothesis(
    "own_balancers", "only the controller's calls change load balancers, and each changes only that of its Service, atomically"
)
PROVIDED = Hypothesis("balancers_provided", "the provider implements load balancers, and never responds ImplementedElsewhere")
SERIALIZED = Hypothesis("serialized_cloud_calls", "a leader waits for one call at a time for each Service", unmet=True)
HANDLED = Hypothesis("balancer_changes_handled", "each change of the eligible nodes is one that starts a sync", unmet=True)
KEPT = Hypothesis(
    "cleanup_finalizer_kept",
    "neither a user nor a stale or late patch leaves a Service with a load balancer, but without the finalizer",
    unmet=True,
)
RESYNCED = Hypothesis(
    "balancers_resynced",
    "after the last late call, each Service that wants a load balancer is queued again, as by a change of an annotation",
    unmet=True,
)

one = {"service": 1, "nodes": 2, "controller": 2, "call": 3}
load_balancers = Specification(
    "load_balancers",
    "Only Services that have wanted a cloud load balancer get one. A late or overlapping call leaves at most one wrong, which a"
    " new sync of its Service repairs, unless it has leaked.",
    (Service, Nodes, Controller, Call, Real),
    universes=(one | {"call": 2}, one | {"service": 2}),
    release=Release(
        "Kubernetes",
        differs=("In the model, a cache gets a list of nodes at once. During a relist, it can mix two states of the nodes.",),
        unmet=(
            "The controller's two workers, for Services and for nodes, share no lock. A node that joins while a load balancer"
            " is created does not become a backend (kubernetes#53462).",
            "A call that the cloud applies after its timeout leaks a load balancer, or leaves wrong backends.",
            "A Service can lose its finalizer if its type changes twice. The controller then does not act on its removal.",
            "A node that gets a deletionTimestamp or the autoscaler's taint stays a backend until another change starts a sync.",
            "No resync queues a Service that wants a load balancer.",
            NO_FENCING,
        ),
    ),
    hypotheses=(OWN_BALANCERS,),
)
spec = load_balancers
spec.finite(Service)

# ---- the store and the cloud

wants = spec.relation("wants", Service, says="it has the type LoadBalancer and no class, and is not being deleted")
eligible = spec.function("eligible", to=Nodes, says="the nodes that are not excluded from load balancers")
balancer = spec.relation("balancer", Service, says="the cloud has a load balancer for the Service")
backends = spec.function("backends", Service, to=Nodes, says="the nodes behind the Service's load balancer")

# ---- history

has_wanted = spec.relation("has_wanted", Service, ghost=True, says="it has wanted a load balancer at some time")
were_replaced = spec.relation("were_replaced", Nodes, ghost=True, says="these were the eligible nodes before a change")
lapses = spec.integer("lapses", Controller, ghost=True, says="how often it may have lost track of a load balancer")
has_lapse = spec.relation("has_lapse", Controller, Service, ghost=True, says="one of its lapses was about the Service")


def were_eligible(nodes: Any) -> Formula:
    return were_replaced(nodes) | (nodes == eligible())


# ---- the controllers

environment = Environment(spec, Controller, stored=[wants, eligible, balancer, backends])
leads = environment.leads
sees_wanted = environment.relation("sees_wanted", Service, says="the cached Service wants a load balancer")
cached_nodes = spec.function("cached_nodes", Controller, to=Nodes, says="the eligible nodes in its cache")
queued = environment.relation("queued", Service, says="it is in the first worker's queue, perhaps after a backoff")
node_sync_due = environment.relation("node_sync_due", Service, says="the second worker has yet to compare its nodes")
noted = spec.function("noted", Controller, Service, to=Nodes, says="the nodes of its last call (lastSyncedNodes)")
awaits = environment.relation("awaits", Call, Service, says="one of its workers waits for the call")

# These states recur, so even with consistent lists any past one may be the next.
service_cache = environment.cache(
    "service_cache",
    {sees_wanted: wants},
    was_stored=lambda s, is_wanted: is_wanted >> has_wanted(s),
    is_not_older=lambda *_: TRUE,
)
node_cache = environment.cache("node_cache", {cached_nodes: eligible}, was_stored=were_eligible, is_not_older=lambda *_: TRUE)

calls = environment.requests("in_flight", Call, Service, says="the cloud may yet apply the call", applies_once=True)
in_flight = calls.in_flight
ensures = spec.relation("ensures", Call, says="it is EnsureLoadBalancer")
updates = spec.relation("updates", Call, says="it is UpdateLoadBalancer; a call that is neither is EnsureLoadBalancerDeleted")
requested = spec.function("requested", Call, to=Nodes, says="the nodes of the call")

spec.init("services", forall(Service, lambda s: ~wants(s) & ~has_wanted(s) & ~balancer(s)))
spec.init("nodes", forall(Nodes, lambda nodes: ~were_replaced(nodes)))
spec.init("lapses", forall(Controller, lambda c: lapses(c) == 0) & ~exists(Controller, Service, has_lapse))


def deletes(k: Any) -> Formula:
    return ~ensures(k) & ~updates(k)


def is_used(k: Any) -> Formula:
    return exists(Service, lambda s: in_flight(k, s))


def is_calling(c: Any, s: Any) -> Formula:
    """One of the workers waits for a call for the Service."""
    return exists(Call, lambda k: awaits(c, k, s))


def is_syncing(c: Any, s: Any) -> Formula:
    """The first worker waits for a call for the Service."""
    return exists(Call, lambda k: awaits(c, k, s) & ~updates(k))


def must_update(c: Any, s: Any) -> Formula:
    """The second worker will find that the nodes of a load balancer have changed."""
    return sees_wanted(c, s) & node_sync_due(c, s) & (noted(c, s) != cached_nodes(c))


def is_right(s: Any) -> Formula:
    """The Service has a load balancer exactly if it wants one, with the eligible nodes."""
    return iff(balancer(s), wants(s)) & (wants(s) >> (backends(s) == eligible()))


def count_lapse(do: Action, s: Service, is_affected: Callable[[Any], Formula]) -> None:
    """Record that some processes may no longer know the state of a Service's load balancer."""
    do.set(lapses, lambda d: ite(is_affected(d), lapses(d) + 1, lapses(d)))
    do.set(has_lapse, lambda d, t: has_lapse(d, t) | ((t == s) & is_affected(d)))


spec.in_use(Call, is_used)
