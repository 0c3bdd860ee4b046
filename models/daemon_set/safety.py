"""What never happens to a DaemonSet, how many pods a node can get, and what fencing would add."""

from collections.abc import Callable
from typing import Any

from kubeproof.models.daemon_set.state import (
    Controller,
    Node,
    Pod,
    Profile,
    Template,
    are_twins,
    created,
    creating,
    daemon_set,
    deleted,
    deleting,
    dismissed,
    ended,
    environment,
    expects,
    had_profile,
    had_template,
    has_led,
    is_present,
    is_running,
    is_used,
    leads,
    lost,
    maker,
    profile,
    removed,
    sees,
    sees_profile,
    sees_removed,
    sees_template,
    suits,
    target,
    template,
    template_of,
    tolerates,
)
from kubeproof.models.expectations import LASTING
from kubeproof.models.hypotheses import KNOWN_OUTCOMES, LISTS, ONE_WRITER
from kubeproof.models.logic import Formula, exists, forall
from kubeproof.models.quiet import After, stays_settled


def may_exist(p: Any) -> Formula:
    return is_present(p) | creating(p)


@daemon_set.invariant
def lives_once(p: Pod) -> Formula:
    """A pod is created before anything else happens to it, and once. It is deleted before it is removed."""
    is_in_order = ((ended(p) | deleted(p) | deleting(p)) >> created(p)) & ((removed(p) | dismissed(p)) >> deleted(p))
    return is_in_order & ~(creating(p) & created(p))


@daemon_set.invariant
def expects_own_requests(c: Controller, p: Pod) -> Formula:
    """A process expects only pods that it has requested and not observed."""
    return expects(c, p) >> (is_used(p) & (maker(p) == c) & ~sees(c, p))


@daemon_set.invariant
def versions_are_recorded(n: Node) -> Formula:
    """The histories of the DaemonSet and of a node include their stored versions."""
    return had_template(template()) & had_profile(n, profile(n))


WELL_FORMED = "leader_has_led", "pod_cache_shows_the_past", "lives_once", "expects_own_requests"
"""These allow any pods, any requests in flight, and any stale caches."""
BASICS = *WELL_FORMED, "template_cache_shows_the_past", "node_cache_shows_the_past"

# ---- what never happens


@daemon_set.invariant(layer=1, using=BASICS, source="DaemonSet")
def pods_suit_their_nodes(p: Pod) -> Formula:
    """The DaemonSet controller creates no pod for a node that never suited it. Each pod has a template that the DaemonSet has
    had, and its node has at some time had labels and taints that suit this template."""
    has_suited = exists(Profile, lambda f: had_profile(target(p), f) & suits(template_of(p), f))
    return is_used(p) >> (had_template(template_of(p)) & has_suited)


@daemon_set.invariant(layer=1, using=BASICS, source="DaemonSet")
def no_deletion_without_cause(p: Pod) -> Formula:
    """The DaemonSet controller deletes no pod without a cause. It deletes one only if that has ended, the DaemonSet has had
    another template, its node has at some time been absent or had labels or taints that the pod does not tolerate, or another pod
    has been created for its node."""
    was_outdated = exists(Template, lambda t: had_template(t) & (t != template_of(p)))
    was_misplaced = exists(Profile, lambda f: had_profile(target(p), f) & ~tolerates(template_of(p), f))
    had_twin = exists(Pod, lambda q: created(q) & are_twins(p, q))
    return (deleting(p) | dismissed(p)) >> (ended(p) | was_outdated | was_misplaced | had_twin)


daemon_set.leaves_epr("no_deletion_without_cause", "a pod may have a twin, which is another pod")


@daemon_set.step(source="DaemonSet")
def settled_pods_stay(p: Pod, after: After) -> Formula:
    """A failover does not disturb a node that has its pod. Suppose that a node's only pod is running, has the DaemonSet's
    template and tolerates the node, that each leader has observed this, and that no request for the node is in flight. Then no
    controller deletes the pod or creates another one for the node, until one of these facts changes or a cache gets an outdated
    state."""

    def is_right(pod_template: Any, node_profile: Any) -> Formula:
        is_fit: Formula = (template_of(p) == pod_template) & tolerates(pod_template, node_profile)
        return is_fit

    def is_alone(is_gone: Callable[[Any], Formula]) -> Formula:
        return forall(Pod, lambda q: (created(q) & are_twins(p, q)) >> is_gone(q))

    n = target(p)
    return stays_settled(
        after,
        environment,
        stored=is_running(p) & is_right(template(), profile(n)) & is_alone(removed),
        cached=lambda c: sees(c, p) & is_right(sees_template(c), sees_profile(c, n)) & is_alone(lambda q: sees_removed(c, q)),
        safe=~deleting(p) & ~exists(Pod, lambda q: creating(q) & (target(q) == n)),
    )


# ---- how many pods a node can get


@daemon_set.invariant(layer=1, using=BASICS)
def own_pods_are_counted(p: Pod) -> Formula:
    """A leader has observed or expects each of its pods, unless it has lost track of that."""
    c = maker(p)
    return is_used(p) >> (has_led(c) & ((leads(c) & ~lost(p)) >> (sees(c, p) | expects(c, p))))


@daemon_set.invariant(layer=1, using=(*BASICS, "own_pods_are_counted"), source="DaemonSet")
def one_pod_per_leader(p: Pod, q: Pod) -> Formula:
    """A failover can multiply the pods of a DaemonSet on a node, but only within a bound. A node has at most one pod from each
    leader, past or present, besides the pods of which their leader has lost track. Terminating pods count, until they have
    ended. A leader loses track of a pod if a response is lost, its expectation expires, it takes a pod that it has not expected
    for this one, or a stale list lacks the pod."""
    return (may_exist(p) & may_exist(q) & are_twins(p, q) & (maker(p) == maker(q))) >> (lost(p) | lost(q))


# ---- what fencing would add

FENCED = ONE_WRITER, LISTS, LASTING, KNOWN_OUTCOMES


@daemon_set.invariant(using=(), assumes=FENCED)
def one_leads(c: Controller, d: Controller) -> Formula:
    """Only one process acts."""
    return (leads(c) & leads(d)) >> (c == d)


@daemon_set.invariant(using=(*WELL_FORMED, "one_leads"), assumes=FENCED)
def leader_counts_all(c: Controller, p: Pod) -> Formula:
    """The leader has observed or expects each pod."""
    return (leads(c) & is_used(p)) >> (sees(c, p) | expects(c, p))


@daemon_set.invariant(layer=1, using=(*WELL_FORMED, "leader_counts_all"), source="DaemonSet", assumes=FENCED)
def one_pod_per_node(p: Pod, q: Pod) -> Formula:
    """A node never has two pods of a DaemonSet. Terminating pods count, until they have ended."""
    return ~(may_exist(p) & may_exist(q) & are_twins(p, q))
