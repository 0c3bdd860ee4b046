"""The nodes and their pods: what is stored, what is in flight, what each process knows, and what has happened."""

from typing import Any

from kubeproof.models.environment import Environment
from kubeproof.models.hypotheses import NO_FENCING
from kubeproof.models.logic import (
    TRUE,
    Element,
    Formula,
    Hypothesis,
    Integer,
    Real,
    Release,
    Specification,
    View,
    exists,
    forall,
    iff,
    number,
)


class Node(Element):
    """A node."""


class Zone(Element):
    """A zone."""


class Pod(Element):
    """A pod, by its UID. Until it is scheduled, it counts as another pod of its name, on a node that is never tainted."""


class Name(Element):
    """The namespace and name of a pod."""


class Controller(Element):
    """One run of a controller process: after a restart it counts as another one."""


class Attempt(Element):
    """One attempt to delete a pod."""


RETRIED = Hypothesis("evictions_succeed", "one of the five attempts to delete a pod succeeds", unmet=True)
BY_UID = Hypothesis("evictions_by_uid", "the request that evicts a pod has its UID as a precondition", unmet=True)
REPLACEMENTS = Hypothesis(
    "replacements_noticed",
    "the eviction controller handles a pod as new if it has replaced one of the same name and node while the watch was broken",
    unmet=True,
)
AWAITS_TAINTS = Hypothesis(
    "pause_awaits_taints",
    "before the node lifecycle controller sets the eviction rates to zero, it waits for the taints that it is writing",
    unmet=True,
)
RATES = Hypothesis(
    "usable_eviction_rates",
    "no eviction rate is configured as 0, or as 1, which the controller fails to restore after it has stopped evictions"
    " (kubernetes#104639)",
)
COUNTED = Hypothesis("ready_node_counts", "no node has the label node.kubernetes.io/exclude-disruption, or moves to another zone")
TOLERATIONS = Hypothesis(
    "uniform_tolerations",
    "a pod's tolerations do not change, and treat unreachable and not-ready alike; its node has no other taint NoExecute;"
    " tolerationSeconds is less than 292 years, at which the controller's timer overflows",
)
ONE_TOLERATION = Hypothesis(
    "one_matching_toleration", "at most one toleration of a pod matches the taint; otherwise the first one sets the time"
)
NODES_STAY = Hypothesis(
    "lost_nodes_stay", "a lost node is not deleted; the pod garbage collector removes the pods of one that is"
)
SOURCE = "Kubernetes, taint-based evictions and rate limits on eviction"

taint_eviction = Specification(
    "taint_eviction",
    "The pods of a lost node are evicted, unless they tolerate that or too many nodes are lost.",
    (Node, Zone, Pod, Name, Controller, Attempt, Real, Integer),
    universes=(
        {"node": 1, "zone": 1, "pod": 1, "name": 1, "controller": 1, "attempt": 1},
        {"node": 2, "zone": 1, "pod": 2, "name": 2, "controller": 2, "attempt": 2},
    ),
    release=Release(
        "Kubernetes",
        unmet=(
            NO_FENCING,
            "The controller abandons an eviction after five failed attempts, which are 10 ms apart. The pod then stays until"
            " the NoExecute taints of its node change, or another leader starts.",
            "The controller deletes by name, so it can evict a pod's successor from a healthy node.",
            "After a broken watch, the controller overlooks a new pod with the name, node and tolerations of a cached one.",
            "A node can still be tainted after the last ready one is lost (kubernetes#111385).",
        ),
    ),
    hypotheses=(TOLERATIONS, ONE_TOLERATION),
)
spec = taint_eviction
zero = number(0)

# ---- configuration

grace = spec.constant("grace", Real, "node-monitor-grace-period")
zone = spec.function("zone", Node, to=Zone, rigid=True, says="the node's zone")
node = spec.function("node", Pod, to=Node, rigid=True, says="the pod's node")
name = spec.function("name", Pod, to=Name, rigid=True, says="the pod's name")
tolerates = spec.relation("tolerates", Pod, rigid=True, says="it tolerates the taint without a limit")
toleration = spec.function("toleration", Pod, to=Real, rigid=True, says="its tolerationSeconds, or 0 without a toleration")
spec.axiom("durations", (zero <= grace) & forall(Pod, lambda p: zero <= toleration(p)), "durations are not negative")

# ---- the store

ready = spec.relation("ready", Node, says="its condition Ready is True")
tainted = spec.relation("tainted", Node, says="it has the taint unreachable or not-ready with the effect NoExecute")
created = spec.relation("created", Pod, says="it is on its node, or has been")
bound = spec.relation("bound", Pod, says="it is on its node, and has no deletionTimestamp")
spec.init("pods", forall(Pod, lambda p: ~created(p) & ~bound(p)))

# ---- when the node lifecycle controller has to act. No guard reads these, so each leader may also act at other times.

lost = spec.relation("lost", Node, says="its heartbeats have stopped")
grace_left = spec.function("grace_left", Node, to=Real, says="the time until its grace period has ended for all leaders")
stopped = spec.relation("stopped", Zone, says="its eviction rate is zero, as when it is small and partially disrupted")
spec.init("nodes", forall(Node, lambda n: ~lost(n) & ~tainted(n) & (grace_left(n) == zero)))
spec.init("zones", forall(Zone, lambda z: ~stopped(z)))

# ---- history

was_unready = spec.relation("was_unready", Node, ghost=True, says="at some time its condition Ready was not True")
respite = spec.function(
    "respite", Pod, to=Real, ghost=True, says="its toleration, less the time since its node was first unready"
)
evicted_for = spec.relation("evicted_for", Pod, Pod, ghost=True, says="an eviction of the second pod has deleted the first")
has_scheduled = spec.relation("has_scheduled", Controller, Pod, ghost=True, says="it has ever scheduled the pod's eviction")
repeats = spec.integer("repeats", Pod, ghost=True, says="how often a timeout or a further event has scheduled its eviction again")
spec.init("first_versions", forall(Node, lambda n: iff(was_unready(n), ~ready(n))))
spec.init("no_evictions", forall(Pod, lambda p, q: ~evicted_for(q, p) & (repeats(p) == 0) & (respite(p) == toleration(p))))

# ---- processes and their requests

environment = Environment(spec, Controller, stored=[ready, tainted, created, bound])
leads = environment.leads
has_led = environment.has_led

# A process writes one taint at a time, with the resourceVersion of the node.
taints = environment.requests("tainting", Controller, Node, says="its taint for the node may yet be applied", applies_once=True)
evictions = environment.requests(
    "evicting", Attempt, Controller, Pod, says="this attempt of the process to evict the pod is in flight", applies_once=True
)
tainting = taints.in_flight
evicting = evictions.in_flight

paused = environment.relation("paused", says="it has found all zones fully disrupted, and set their eviction rates to zero")
event = environment.relation("event", Pod, says="it has yet to handle a change of the pod, or of its node's taints")
timer = environment.relation("timer", Pod, says="it has scheduled the pod's eviction")
attempted = environment.relation("attempted", Pod, says="it has tried to evict the pod")
time_left = spec.function("time_left", Controller, Pod, to=Real, says="the time until the scheduled eviction")
spec.init("no_timers", forall(Controller, Pod, lambda c, p: ~has_scheduled(c, p) & (time_left(c, p) == zero)))

sees_ready = environment.relation("sees_ready", Node, says="the cached node is ready")
sees_tainted = environment.relation("sees_tainted", Node, says="the cached node has the taint")
sees_bound = environment.relation("sees_bound", Pod, says="its cache has the pod on its node")
# No property needs the order of versions, so these caches may go back in every release.
node_cache = environment.cache(
    "node_cache",
    {sees_ready: ready, sees_tainted: tainted},
    was_stored=lambda n, is_ready, is_tainted: (~is_ready | is_tainted) >> was_unready(n),
    is_not_older=lambda *_: TRUE,
)
pod_cache = environment.cache(
    "pod_cache", {sees_bound: bound}, was_stored=lambda p, is_bound: is_bound >> created(p), is_not_older=lambda *_: TRUE
)


def is_in_flight(a: Any) -> Formula:
    return exists(Controller, Pod, lambda c, p: evicting(a, c, p))


def must_leave(c: Any, p: Any) -> Formula:
    return sees_bound(c, p) & sees_tainted(c, node(p)) & ~tolerates(p)


spec.finite(Node)
spec.in_use(Pod, created)
spec.in_use(Attempt, is_in_flight)

# ---- pictures


@spec.picture(Node)
def draw_node(view: View, n: object) -> str:
    """`lost, tainted`."""
    return ", ".join(relation.name for relation in (lost, ready, tainted) if view.holds(relation, n))


@spec.picture(Pod)
def draw_pod(view: View, p: object) -> str:
    """`on n1, evicted by c1 in 300`."""
    place = [f"on {view.value(node, p)}"] if view.holds(bound, p) else []
    timers = [f"evicted by {c} in {view.value(time_left, c, p)}" for c in view.all(Controller) if view.holds(timer, c, p)]
    return ", ".join([*place, *timers])
