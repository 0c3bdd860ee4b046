"""What users, kubelets, the controller, its informers and the API servers do (pkg/controller/daemon).

A sync that creates pods for three nodes is three steps `create` in a row. The controller also waits for its deletions, but it
counts each update of a terminating pod as one (updatePod). So nothing here relies on that.
"""

from typing import Any

from kubeproof.models.daemon_set.state import (
    Controller,
    Node,
    Pod,
    Profile,
    Template,
    are_twins,
    created,
    creations,
    daemon_set,
    deleted,
    deletions,
    dismissed,
    ended,
    environment,
    expects,
    had_profile,
    had_template,
    is_cached,
    is_present,
    is_used,
    lost,
    maker,
    node_cache,
    pod_cache,
    profile,
    removed,
    sees,
    sees_deleted,
    sees_ended,
    sees_profile,
    sees_template,
    suits,
    target,
    template,
    template_cache,
    template_of,
    tolerates,
)
from kubeproof.models.expectations import LASTING
from kubeproof.models.logic import ANY, Action, Boolean, Formula, exists


def is_surplus(c: Any, p: Any) -> Formula:
    """By the cache, the pod has ended, its node no longer tolerates it, or that has another running pod (podsShouldBeOnNode)."""
    is_misplaced = ~tolerates(sees_template(c), sees_profile(c, target(p)))
    has_twin = exists(Pod, lambda q: are_twins(p, q) & sees(c, q) & ~sees_ended(c, q) & ~sees_deleted(c, q))
    return sees_ended(c, p) | is_misplaced | has_twin


# ---- users and kubelets


@daemon_set.action
def edit_template(do: Action, t: Template) -> None:
    """The DaemonSet gets another template."""
    do.assign(template, (), t)
    do.add(had_template, t)


@daemon_set.action
def edit_node(do: Action, n: Node, f: Profile) -> None:
    """A node joins or leaves, or its labels or taints change."""
    do.assign(profile, (n,), f)
    do.add(had_profile, n, f)


@daemon_set.action
def end(do: Action, p: Pod) -> None:
    """A pod fails or succeeds."""
    do.require(is_present(p), "exists")
    do.add(ended, p)


@daemon_set.action
def evict(do: Action, p: Pod) -> None:
    """Another client deletes a pod."""
    do.require(is_present(p), "exists")
    do.add(deleted, p)


@daemon_set.action
def remove(do: Action, p: Pod) -> None:
    """A terminating pod has stopped, or any pod is removed by force."""
    do.require(is_present(p), "exists")
    do.add(deleted, p)
    do.add(removed, p)


# An API server checks this on the version that it has read.
daemon_set.assume_guards("end.exists", "evict.exists", "remove.exists")

# ---- the controller


@environment.start
def start(do: Action, c: Controller) -> None:
    """A new leader lists the objects. It has no expectations."""


@environment.stop
def stop(do: Action, c: Controller) -> None:
    """A leader crashes, or exits because it has lost its Lease."""


@environment.decision
def create(do: Action, c: Controller, n: Node, p: Pod) -> None:
    """The controller observes a suited node without any pod, even a terminating one, and creates one."""
    do.require(~is_used(p), "new_pod")
    do.require(suits(sees_template(c), sees_profile(c, n)), "node_is_suited")
    do.require(~exists(Pod, lambda q: is_cached(c, q) & (target(q) == n)), "node_has_no_pod")
    do.require(~exists(Pod, lambda q: expects(c, q) & (target(q) == n)), "expects_no_pod")
    creations.send(do, p)
    do.add(expects, c, p)
    do.assign(target, (p,), n)
    do.assign(template_of, (p,), sees_template(c))
    do.assign(maker, (p,), c)


@environment.decision
def delete(do: Action, c: Controller, p: Pod) -> None:
    """The controller deletes a pod that is surplus, or that has another template than the cached one."""
    do.require(sees(c, p) & ~sees_deleted(c, p), "sees_pod")
    do.require(is_surplus(c, p) | (template_of(p) != sees_template(c)), "has_cause")
    deletions.send(do, p)


def _stop_expecting(do: Action, c: Controller, p: Pod) -> None:
    do.require(expects(c, p), "expected")
    do.remove(expects, c, p)
    do.add(lost, p)


@environment.timeout
def time_out(do: Action, c: Controller, p: Pod) -> None:
    """The response to a creation is lost. The controller takes that for a failure."""
    _stop_expecting(do, c, p)


@environment.decision
def expire(do: Action, c: Controller, p: Pod) -> None:
    """An expectation expires after five minutes, before the informer has delivered the pod."""
    do.violate(LASTING)
    _stop_expecting(do, c, p)


# ---- its informers


@daemon_set.action
def observe(do: Action, c: Controller, p: Pod) -> None:
    """The informer delivers the stored state of a pod."""
    do.require(~pod_cache.is_current(c, p), "differs")
    pod_cache.catch_up(do, c, p)
    do.remove(expects, c, p)


@daemon_set.action
def mistake(do: Action, c: Controller, p: Pod, other: Pod) -> None:
    """The informer delivers a pod that the controller does not expect. It takes that for an expected one, of any node."""
    do.require(created(other) & ~sees(c, other) & ~expects(c, other), "is_unexpected")
    do.add(sees, c, other)
    _stop_expecting(do, c, p)


@pod_cache.delivery
def observe_past(
    do: Action,
    c: Controller,
    p: Pod,
    is_created: Boolean,
    has_ended: Boolean,  # noqa: ARG001
    is_deleted: Boolean,  # noqa: ARG001
    is_removed: Boolean,  # noqa: ARG001
) -> None:
    """The informer delivers any state that a pod has had, since it lags or has listed from an API server that does."""
    do.set(expects, lambda d, q: expects(d, q) & ~((d == c) & (q == p) & is_created))
    do.set(lost, lambda q: lost(q) | ((q == p) & (maker(p) == c) & sees(c, p) & ~is_created))


@daemon_set.action
def observe_template(do: Action, c: Controller) -> None:
    """The informer delivers the stored DaemonSet."""
    template_cache.catch_up(do, c)


@template_cache.delivery
def observe_past_template(do: Action, c: Controller, t: Template) -> None:
    """The informer delivers a template that was stored at some time."""


@daemon_set.action
def observe_node(do: Action, c: Controller, n: Node) -> None:
    """The informer delivers the stored state of a node."""
    node_cache.catch_up(do, c, n)


@node_cache.delivery
def observe_past_node(do: Action, c: Controller, n: Node, f: Profile) -> None:
    """The informer delivers a profile that a node has had at some time."""


# ---- the API servers


@creations.arrival
def apply_creation(do: Action, p: Pod) -> None:
    """A creation is applied."""
    do.add(created, p)


@deletions.arrival
def apply_deletion(do: Action, p: Pod) -> None:
    """A deletion is applied."""
    do.add(deleted, p)
    do.add(dismissed, p)


@creations.rejection
def reject(do: Action, p: Pod) -> None:
    """A creation fails. A controller that still waits for the response no longer expects the pod."""
    do.remove(expects, ANY, p)


@deletions.rejection
def reject_deletion(do: Action, p: Pod) -> None:
    """A deletion fails."""


environment.close()

daemon_set.needs_not("reject_deletion.requested", "a rejection without a request changes nothing")
for name in ("time_out", "expire", "mistake"):
    daemon_set.needs_not(f"{name}.expected", "it only keeps the bound from excusing a pod that the leader has observed")
for name in ("observe_past_template", "observe_past_node"):
    daemon_set.needs_not(f"{name}.never_goes_back", "a later version can equal an earlier one")
for name in (
    *("time_out", "expire", "observe", "observe_past"),
    *("observe_template", "observe_past_template", "observe_node", "observe_past_node"),
):
    daemon_set.needs_not(f"{name}.leads", "nothing reads the memory of a process that does not act")
