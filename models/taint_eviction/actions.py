"""What nodes, users, the two controllers and the API servers do.

A node can lose its condition Ready or its taint at any time. That covers every stale decision and every late request, so only new
taints and evictions are requests here.
"""

from typing import Any

from kubeproof.models.logic import TRUE, Action, Boolean, Formula, Real, exists, iff, ite
from kubeproof.models.taint_eviction.state import (
    AWAITS_TAINTS,
    BY_UID,
    REPLACEMENTS,
    RETRIED,
    Attempt,
    Controller,
    Node,
    Pod,
    Zone,
    attempted,
    bound,
    created,
    environment,
    event,
    evicted_for,
    evictions,
    grace,
    grace_left,
    has_scheduled,
    is_in_flight,
    lost,
    must_leave,
    name,
    node,
    node_cache,
    paused,
    pod_cache,
    ready,
    repeats,
    respite,
    sees_bound,
    sees_ready,
    sees_tainted,
    spec,
    stopped,
    tainted,
    tainting,
    taints,
    time_left,
    timer,
    toleration,
    was_unready,
    zero,
)


def _count_down(left: Any, d: Real) -> Any:
    return ite(d <= left, left - d, zero)


# ---- time, nodes and users


@spec.action
def time_passes(do: Action, d: Real) -> None:
    """All timers run."""
    do.require(zero <= d, "forwards")
    do.set(grace_left, lambda n: _count_down(grace_left(n), d))
    do.set(time_left, lambda c, p: _count_down(time_left(c, p), d))
    do.set(respite, lambda p: ite(was_unready(node(p)), _count_down(respite(p), d), respite(p)))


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
    do.require(~created(p), "new_pod")
    do.require(~exists(Pod, lambda q: bound(q) & (name(q) == name(p))), "name_is_free")
    do.add(created, p)
    do.add(bound, p)


@spec.action
def delete(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.remove(bound, p)


# ---- the processes and their informers


@environment.start
def restart(do: Action, c: Controller) -> None:
    """A new leader lists the objects, and starts each grace period and each toleration anew."""
    do.set(grace_left, lambda _: grace)
    do.set(event, lambda d, p: ite(d == c, bound(p), event(d, p)))


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@node_cache.delivery
def deliver_node(do: Action, c: Controller, n: Node, is_ready: Boolean, is_tainted: Boolean) -> None:  # noqa: ARG001
    """The informer delivers any state that a node has had. Only a change of its taint is an event, so a resync is none."""
    has_changed = ~iff(is_tainted, sees_tainted(c, n))
    do.set(event, lambda d, p: event(d, p) | ((d == c) & has_changed & sees_bound(c, p) & (node(p) == n)))


@pod_cache.delivery
def deliver_pod(do: Action, c: Controller, p: Pod, is_bound: Boolean) -> None:
    """The informer delivers any state that a pod has had."""
    do.set(event, lambda d, q: event(d, q) | ((d == c) & (q == p) & ~iff(is_bound, sees_bound(c, p))))


@spec.action
def overlook(do: Action, c: Controller, p: Pod, q: Pod) -> None:
    """A list replaces the cached pod p with q. The handler compares only their nodes and tolerations (PodUpdated)."""
    do.violate(REPLACEMENTS)
    do.require(sees_bound(c, p) & created(q) & (name(p) == name(q)) & (node(p) == node(q)), "is_replacement")
    do.set(sees_bound, lambda d, r: ite((d == c) & (name(r) == name(q)), r == q, sees_bound(d, r)))


# ---- the node lifecycle controller


@spec.action
def mark_unready(do: Action, n: Node) -> None:
    """A node is declared unreachable, or reports that it is not ready."""
    do.remove(ready, n)
    do.add(was_unready, n)


@environment.decision
def pause(do: Action, c: Controller) -> None:
    """No cached node is ready, so the controller suspects its own network, and sets all eviction rates to zero."""
    do.require(~exists(Node, lambda n: sees_ready(c, n)), "no_node_is_ready")
    do.assume(AWAITS_TAINTS, ~exists(Node, lambda n: tainting(c, n)), "no_taint_in_flight")
    do.add(paused, c)


@environment.decision
def resume(do: Action, c: Controller) -> None:
    """The controller restores the rates, and gives each node another grace period."""
    do.require(paused(c), "is_paused")
    do.remove(paused, c)
    do.set(grace_left, lambda _: grace)


@spec.action
def change_rate(do: Action, z: Zone) -> None:
    """So many nodes of a zone have failed or returned that its evictions stop or resume."""
    do.set(stopped, lambda y: ite(y == z, ~stopped(y), stopped(y)))


@environment.decision
def taint(do: Action, c: Controller, n: Node) -> None:
    """The controller decides to taint a node."""
    do.require(~paused(c), "not_paused")
    do.require(~sees_ready(c, n), "is_unready")
    taints.send(do, c, n)


@taints.arrival
def apply_taint(do: Action, c: Controller, n: Node) -> None:  # noqa: ARG001
    """A taint is applied, even if the node is ready by now: after a conflict, the controller only reads it again."""
    do.add(tainted, n)


@taints.rejection
def reject_taint(do: Action, c: Controller, n: Node) -> None:
    """The write of a taint fails. The next pass over the nodes finds it missing."""


@spec.action
def untaint(do: Action, n: Node) -> None:
    """A leader removes the taint of a node that is ready in its cache, or of any node when it pauses."""
    do.remove(tainted, n)


# ---- the taint eviction controller


@environment.decision
def observe(do: Action, c: Controller, p: Pod) -> None:
    """The controller handles an event, and schedules or cancels the eviction of a pod. One that is scheduled keeps its time."""
    do.remove(event, c, p)
    do.set(timer, lambda d, q: ite((d == c) & (q == p), must_leave(c, p), timer(d, q)))
    do.assign(time_left, (c, p), ite(timer(c, p), time_left(c, p), toleration(p)))

    is_repeat = must_leave(c, p) & ~timer(c, p) & has_scheduled(c, p)
    do.set(has_scheduled, lambda d, q: has_scheduled(d, q) | ((d == c) & (q == p) & must_leave(c, p)))
    do.assign(repeats, (p,), ite(is_repeat, repeats(p) + 1, repeats(p)))


@environment.decision
def evict(do: Action, c: Controller, p: Pod, a: Attempt) -> None:
    """A timer fires, and the controller deletes the pod by its name."""
    do.require(timer(c, p), "is_scheduled")
    do.require(time_left(c, p) <= zero, "toleration_has_ended")
    do.require(~is_in_flight(a), "new_attempt")
    evictions.send(do, a, c, p)
    do.remove(timer, c, p)
    do.add(attempted, c, p)


@evictions.arrival
def apply_eviction(do: Action, a: Attempt, c: Controller, p: Pod, q: Pod) -> None:  # noqa: ARG001
    """The eviction of p deletes the pod q, which has its name now."""
    do.require(bound(q), "exists")
    do.require(name(q) == name(p), "has_the_name")
    do.assume(BY_UID, q == p, "same_uid")
    do.remove(bound, q)
    do.add(evicted_for, q, p)


def _retry(do: Action, c: Controller, p: Pod, condition: Formula = TRUE) -> None:
    do.set(timer, lambda d, q: timer(d, q) | ((d == c) & (q == p) & condition))
    do.assign(time_left, (c, p), ite(condition, zero, time_left(c, p)))


@evictions.rejection
def reject_eviction(do: Action, a: Attempt, c: Controller, p: Pod) -> None:  # noqa: ARG001
    """An attempt fails and is repeated, or finds nothing to delete. The retries for a pod that is gone count as one attempt."""
    _retry(do, c, p, bound(p))


@environment.timeout
def time_out(do: Action, c: Controller, p: Pod) -> None:
    """The response to a deletion is lost, and the controller tries again."""
    do.require(attempted(c, p), "was_attempted")
    _retry(do, c, p)
    do.assign(repeats, (p,), repeats(p) + 1)


@environment.decision
def abandon(do: Action, c: Controller, p: Pod) -> None:
    """The last attempt to delete a pod has failed, and its timer is dropped (deletePodHandler)."""
    do.violate(RETRIED)
    do.require(attempted(c, p), "was_attempted")
    do.remove(timer, c, p)


environment.close()

spec.assume_guards("bind.name_is_free", "apply_eviction.exists")
spec.needs_not("pause.no_node_is_ready", "only liveness needs it, because a controller that pauses evicts nothing")
spec.needs_not("resume.is_paused", "only liveness needs it, so that the grace period does not start again and again")
spec.needs_not("restart.new_process", "a process that starts again has its evictions counted as repeats")
spec.needs_not("reject_taint.requested", "without a request, it changes nothing")
spec.needs_not("abandon.was_attempted", "a dropped timer evicts nothing")
for delivery in (deliver_node, deliver_pod):
    spec.needs_not(f"{delivery.name}.never_goes_back", "no property needs the order of versions")
for action in (deliver_node, deliver_pod, pause, resume, time_out, abandon):
    spec.needs_not(f"{action.name}.leads", "it changes only the memory of the process")
