"""The earlier vocabulary of `taint_eviction`, for stored traces only."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.logic import ANY, Action, Element, Formula, Real, Specification, exists, forall, ite, number


class Node(Element):
    """A node."""


class Zone(Element):
    """A zone."""


class Pod(Element):
    """A pod, by its UID."""


taint_eviction = Specification("taint_eviction", "The earlier vocabulary of taint_eviction.", (Node, Zone, Pod, Real))
spec = taint_eviction

SOURCE = "Kubernetes, taint-based evictions and rate limits on eviction"
zero = number(0)

grace = spec.constant("grace", Real, "node-monitor-grace-period")
zone = spec.function("zone", Node, to=Zone, rigid=True, says="the node's zone")
node = spec.function("node", Pod, to=Node, rigid=True, says="the pod's node")
tolerates = spec.relation("tolerates", Pod, rigid=True, says="it tolerates the taint without a limit")
toleration = spec.function("toleration", Pod, to=Real, rigid=True, says="its tolerationSeconds, or 0 without a toleration")
spec.axiom("durations", (zero <= grace) & forall(Pod, lambda p: zero <= toleration(p)), "durations are not negative")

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


@spec.step(source=SOURCE)
def tolerant_pod_stays(p: Pod, after: Callable[[Any], Any]) -> Formula:
    """A pod that tolerates the taint without a time limit is never the target of an eviction."""
    return (bound(p) & tolerates(p)) >> after(bound(p))


@spec.step(source=SOURCE)
def outage_taints_no_node(n: Node, after: Callable[[Any], Any]) -> Formula:
    """While the controller finds all zones fully disrupted, it adds no NoExecute taint to a node that had none."""
    return (paused() & ~tainted(n)) >> ~after(tainted(n))
