"""Eviction from a lost node: it is declared unreachable and tainted, and its pods are deleted when their tolerations end.

After pkg/controller/nodelifecycle and tainteviction. For any number of nodes, zones and pods, and any durations. Kubernetes
deliberately evicts nothing in three cases, which the theorem names:

- The pod tolerates the taint without tolerationSeconds, as those of DaemonSets do.
- No node of the whole cluster is ready. A zone that is lost entirely is evicted as long as another one has a ready node.
- The zone is *stopped*: it has at most 50 nodes, of which at least three and 55 % are not ready, but not all.

Nodes with the label node.kubernetes.io/exclude-disruption, which count for neither, are omitted. An evicted pod has a
deletionTimestamp, and stays until its kubelet returns (kubelets.py). When a node may be declared unreachable is in nodes.py.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Any

from kubeproof.models.hypotheses import ATOMIC_WRITES, CURRENT_CACHES
from kubeproof.models.logic import (
    ANY,
    Action,
    Element,
    Formula,
    Hypothesis,
    Liveness,
    Real,
    Release,
    Script,
    Specification,
    View,
    exists,
    forall,
    ite,
    number,
    those,
)


class Node(Element):
    """A node."""


class Zone(Element):
    """A zone."""


class Pod(Element):
    """A pod, by its UID."""


taint_eviction = Specification(
    "taint_eviction",
    "The pods of a lost node are evicted, unless they tolerate that or too many nodes are lost.",
    (Node, Zone, Pod, Real),
    universes=({"node": 2, "zone": 1, "pod": 1}, {"node": 2, "zone": 2, "pod": 2}),
    release=Release(
        "Kubernetes",
        unmet=(
            "The controller abandons an eviction after five failed attempts, which are 10 ms apart.",
            "A node can still be tainted after the last ready one is lost (kubernetes#111385). That does not affect"
            " `lost_pods_are_evicted`.",
        ),
    ),
    hypotheses=(ATOMIC_WRITES,),
)
spec = taint_eviction

RETRIED = Hypothesis("evictions_succeed", "one of the five attempts to delete a pod succeeds", unmet=True)
RATES = Hypothesis(
    "usable_eviction_rates",
    "no eviction rate is configured as 0, or as 1, which the controller fails to restore after it has stopped evictions"
    " (kubernetes#104639)",
)
COUNTED = Hypothesis("ready_node_counts", "a node that stays ready lacks the label node.kubernetes.io/exclude-disruption")
TOLERATIONS = Hypothesis(
    "uniform_tolerations",
    "a pod's tolerations do not change, and treat unreachable and not-ready alike; its node has no other taint NoExecute",
)
ONE_TOLERATION = Hypothesis(
    "one_matching_toleration", "at most one toleration of a pod matches the taint; otherwise the first one sets the time"
)
NODES_STAY = Hypothesis(
    "lost_nodes_stay", "a lost node is not deleted; the pod garbage collector removes the pods of one that is"
)
PAUSES = Hypothesis(
    "outage_stops_taints",
    "while no node is ready, the controller's eviction rate of zero really prevents every new taint",
    unmet=True,
    guards=("taint_eviction.taint.not_paused",),
)
SOURCE = "Kubernetes, taint-based evictions and rate limits on eviction"
zero = number(0)

# ---- configuration

grace = spec.constant("grace", Real, "node-monitor-grace-period")
zone = spec.function("zone", Node, to=Zone, rigid=True, says="the node's zone")
node = spec.function("node", Pod, to=Node, rigid=True, says="the pod's node")
tolerates = spec.relation("tolerates", Pod, rigid=True, says="it tolerates the taint without a limit")
toleration = spec.function("toleration", Pod, to=Real, rigid=True, says="its tolerationSeconds, or 0 without a toleration")
spec.axiom("durations", (zero <= grace) & forall(Pod, lambda p: zero <= toleration(p)), "durations are not negative")

# ---- state

lost = spec.relation("lost", Node, says="the controller observes no more heartbeats")
ready = spec.relation("ready", Node, says="its condition Ready is True")
tainted = spec.relation("tainted", Node, says="it has the taint unreachable or not-ready with the effect NoExecute")
bound = spec.relation("bound", Pod, says="it is on its node, and has no deletionTimestamp")

grace_left = spec.function("grace_left", Node, to=Real, says="the time until a lost node is declared unreachable")
paused = spec.relation("paused", says="the controller has found all zones fully disrupted")
stopped = spec.relation("stopped", Zone, says="it is small and partially disrupted, so its eviction rate is zero")
event = spec.relation("event", Pod, says="the controller has yet to handle a change of the pod, or of its node's taints")
timer = spec.relation("timer", Pod, says="its eviction is scheduled")
time_left = spec.function("time_left", Pod, to=Real, says="the time until that eviction")

spec.init("nodes", forall(Node, lambda n: ~lost(n) & ~ready(n) & ~tainted(n) & (grace_left(n) == zero)))
spec.init("zones", ~paused() & forall(Zone, lambda z: ~stopped(z)))
spec.init("pods", forall(Pod, lambda p: ~bound(p) & ~event(p) & ~timer(p) & (time_left(p) == zero)))

# ---- the environment


@spec.action
def time_passes(do: Action, d: Real) -> None:
    """All timers run."""
    do.require(zero <= d, "forwards")
    do.set(grace_left, lambda n: ite(d <= grace_left(n), grace_left(n) - d, zero))
    do.set(time_left, lambda p: ite(d <= time_left(p), time_left(p) - d, zero))


@spec.action
def lose(do: Action, n: Node) -> None:
    """The heartbeats of a node stop."""
    do.add(lost, n)
    do.assign(grace_left, (n,), grace)


@spec.action
def report_ready(do: Action, n: Node) -> None:
    """A node joins or returns."""
    do.remove(lost, n)
    do.add(ready, n)


@spec.action
def bind(do: Action, p: Pod) -> None:
    """A pod is bound to its node."""
    do.add(bound, p)
    do.add(event, p)


@spec.action
def restart(do: Action) -> None:
    """A new leader starts each grace period and each toleration anew."""
    do.set(grace_left, lambda _: grace)
    do.remove(timer, ANY)
    do.set(event, lambda p: bound(p))


# ---- the node lifecycle controller


@spec.action
def mark_unready(do: Action, n: Node) -> None:
    """A node is declared unreachable, or reports that it is not ready."""
    do.remove(ready, n)


@spec.action
def pause(do: Action) -> None:
    """No node is ready, so the controller suspects its own network, and sets all eviction rates to zero."""
    do.require(~exists(Node, ready), "no_node_is_ready")
    do.add(paused)


@spec.action
def resume(do: Action) -> None:
    """The controller restores the rates, and gives each node another grace period."""
    do.require(paused(), "is_paused")
    do.remove(paused)
    do.set(grace_left, lambda _: grace)


@spec.action
def change_rate(do: Action, z: Zone) -> None:
    """So many nodes of a zone have failed or returned that its evictions stop or resume."""
    do.set(stopped, lambda y: ite(y == z, ~stopped(y), stopped(y)))


@spec.action
def taint(do: Action, n: Node) -> None:
    """The controller taints a node."""
    do.require(~paused(), "not_paused")
    do.add(tainted, n)
    do.set(event, lambda p: event(p) | (bound(p) & (node(p) == n)))


@spec.action
def untaint(do: Action, n: Node) -> None:
    """The controller removes the taint of a node that is ready in its cache, or of any node when it pauses."""
    do.remove(tainted, n)
    do.set(event, lambda p: event(p) | (bound(p) & (node(p) == n)))


# ---- the taint eviction controller


def must_leave(p: Pod) -> Formula:
    return bound(p) & tainted(node(p)) & ~tolerates(p)


@spec.action
def observe(do: Action, p: Pod) -> None:
    """The controller schedules or cancels the eviction of a pod. One that is scheduled keeps its time."""
    do.remove(event, p)
    do.set(timer, lambda q: ite(q == p, must_leave(p), timer(q)))
    do.assign(time_left, (p,), ite(timer(p), time_left(p), toleration(p)))


@spec.action
def evict(do: Action, p: Pod) -> None:
    """A timer fires, and the controller deletes the pod."""
    do.require(timer(p), "is_scheduled")
    do.require(time_left(p) <= zero, "toleration_has_ended")
    do.remove(bound, p)
    do.remove(timer, p)


# ---- invariants


@spec.invariant
def timers_are_not_negative(n: Node, p: Pod) -> Formula:
    return (zero <= grace_left(n)) & (zero <= time_left(p))


@spec.invariant
def no_pod_is_forgotten(p: Pod) -> Formula:
    return (must_leave(p) >> (event(p) | timer(p))) & (timer(p) >> ~tolerates(p))


# ---- promised properties


@spec.step(source=SOURCE, assumes=(TOLERATIONS, ONE_TOLERATION))
def tolerant_pod_stays(p: Pod, after: Callable[[Any], Any]) -> Formula:
    """A pod that tolerates the taint without a time limit is never the target of an eviction."""
    return (bound(p) & tolerates(p)) >> after(bound(p))


@spec.step(source=SOURCE, assumes=(PAUSES,))
def outage_taints_no_node(n: Node, after: Callable[[Any], Any]) -> Formula:
    """While the controller finds all zones fully disrupted, it adds no NoExecute taint to a node that had none."""
    return (paused() & ~tainted(n)) >> ~after(tainted(n))


# ---- liveness

live = Liveness(spec)
it = live.every("pod", Pod)
host = node(it)
live.stop("lose", "bind", "restart", "change_rate")
live.calms("untaint", lambda n: ready(n) | paused(), "the cache of nodes catches up")
live.assume("a_node_is_ready", exists(Node, ready), "otherwise Kubernetes evicts nothing")
live.fair("resume", only=lambda: exists(Node, ready))
live.settles(
    "rates_are_restored",
    "The controller does not stay paused.",
    ~paused(),
    rank=[those(paused())],
    helpful={"resume": lambda: paused()},
)
live.fair("time_passes", only=lambda d: number(1) <= d, because="time passes without bound")
live.fair("mark_unready", "n", only=lambda n: lost(n) & ready(n) & (grace_left(n) <= zero))
live.fair(
    "taint",
    "n",
    only=lambda n: lost(n) & ~ready(n) & ~tainted(n) & ~paused() & ~stopped(zone(n)),
    because="a zone's queue is served in order",
)
is_due = lost(host) & ~stopped(zone(host))
is_in_grace = is_due & ready(host) & (zero < grace_left(host))
live.settles(
    "lost_node_is_tainted",
    "A lost node is tainted, unless its zone is stopped.",
    is_due >> (~ready(host) & tainted(host)),
    rank=[
        those(is_due),
        those(is_due & ready(host)),
        those(is_due & ~ready(host) & ~tainted(host)),
        those(is_in_grace),
        grace_left(host),
    ],
    helpful={
        "time_passes": lambda: is_in_grace,
        "mark_unready": lambda n: (n == host) & is_due & ready(n) & ~is_in_grace,
        "taint": lambda n: (n == host) & is_due & ~ready(n) & ~tainted(n),
    },
)
live.fair("observe", "p", only=lambda p: event(p))
live.fair("evict", "p")
is_stranded = bound(it) & is_due & ~tolerates(it)
is_waiting = is_stranded & timer(it) & (zero < time_left(it))
live.settles(
    "lost_pods_are_evicted",
    "If some node stays ready, each pod of a lost node is eventually evicted, unless it tolerates the taint forever, or"
    " evictions are stopped in its zone, as in a small one in which most nodes are not ready.",
    ~is_stranded,
    rank=[those(is_stranded), those(is_stranded & ~timer(it)), those(is_waiting), ite(is_waiting, time_left(it), zero)],
    helpful={
        "observe": lambda p: (p == it) & is_stranded & ~timer(p),
        "time_passes": lambda: is_waiting,
        "evict": lambda p: (p == it) & is_stranded & timer(p) & ~is_waiting,
    },
    source=SOURCE,
    assumes=(RETRIED, RATES, COUNTED, TOLERATIONS, ONE_TOLERATION, CURRENT_CACHES, NODES_STAY),
)

# ---- pictures


@spec.picture(Node)
def draw_node(view: View, n: object) -> str:
    """`lost, tainted`."""
    return ", ".join(relation.name for relation in (lost, ready, tainted) if view.holds(relation, n))


@spec.picture(Pod)
def draw_pod(view: View, p: object) -> str:
    """`on n1, evicted in 300`."""
    due = f", evicted in {view.value(time_left, p)}" if view.holds(timer, p) else ""
    return f"on {view.value(node, p)}{due}" if view.holds(bound, p) else ""


# ---- witnesses and mutants

pair = {"node": 2, "zone": 1, "pod": 1}
stranded = ("report_ready", "bind", "observe", "lose")
scheduled = (*stranded, "taint", "observe")
IDLE = ("time_passes",)

spec.admits(
    "eviction_after_an_outage",
    "All nodes are lost, and one returns. The pod of the other is evicted.",
    Script(("pause", *stranded, "resume", "taint", "observe", "time_passes", "evict"), pair, cycle=IDLE),
    "lost_pods_are_evicted",
)


def abandon(do: Action, p: Pod) -> None:
    """Five attempts to delete a pod fail, and its timer is dropped."""
    do.remove(timer, p)


spec.mutant(
    "eviction_is_abandoned",
    "As released: the API server is unavailable when a timer fires, and the pod stays on its lost node.",
    breaks="lost_pods_are_evicted",
    actions=[abandon],
    script=Script((*scheduled, "abandon"), pair, cycle=IDLE),
)
spec.never(
    "rates_stay_zero",
    "As released with node-eviction-rate=1: a node returns after an outage, and the rate stays zero.",
    breaks="lost_pods_are_evicted",
    forgets=["resume.paused"],
    script=Script(("pause", *stranded), pair, cycle=("resume", *IDLE)),
)
spec.never(
    "timers_are_lost",
    "A new leader does not schedule the evictions for taints that exist already.",
    breaks="lost_pods_are_evicted",
    forgets=["restart.event"],
    script=Script((*scheduled, "restart"), pair, cycle=IDLE),
)
spec.never(
    "toleration_is_ignored",
    "A pod that tolerates the taint is evicted.",
    breaks="tolerant_pod_stays",
    without=["evict.is_scheduled"],
    script=Script((*scheduled, "evict"), pair, forall(Pod, tolerates)),
)
spec.never(
    "taint_in_an_outage",
    "As released: no node is ready, and one is tainted nevertheless.",
    breaks="outage_taints_no_node",
    without=["taint.not_paused"],
    script=Script(("pause", "taint"), pair),
)

# ---- guards that are redundant for safety

for guard, because in {
    "time_passes.forwards": "only liveness needs it, so that timers run out",
    "pause.no_node_is_ready": "only liveness needs it, because a controller that pauses evicts nothing",
    "resume.is_paused": "only liveness needs it, so that the grace period does not start again and again",
    "evict.toleration_has_ended": "none of them says how early a pod may be evicted",
}.items():
    spec.needs_not(guard, because)
