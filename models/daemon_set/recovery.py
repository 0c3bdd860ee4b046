"""That each suited node returns to exactly one pod, from any state.

The last leader observes the pods that it does not expect. From then on it creates a pod only for an empty node, and has no cause
to delete that one. So the pods that the faults have left only become fewer.

That the leader stops taking unexpected pods for its own is assumed, and not proven: each such `mistake` makes its own pod an
unexpected one, which can cause the next.
"""

from typing import Any

from kubeproof.models.daemon_set.actions import is_surplus
from kubeproof.models.daemon_set.safety import WELL_FORMED
from kubeproof.models.daemon_set.state import (
    Node,
    Pod,
    are_twins,
    creating,
    creations,
    daemon_set,
    deleted,
    deleting,
    ended,
    environment,
    expects,
    is_present,
    is_running,
    is_used,
    node_cache,
    pod_cache,
    profile,
    removed,
    sees,
    sees_deleted,
    sees_ended,
    sees_removed,
    suits,
    target,
    template,
    template_cache,
    template_of,
    tolerates,
)
from kubeproof.models.hypotheses import WORKLOAD_STAYS
from kubeproof.models.logic import ENABLED, Formula, Liveness, exists, forall, those


def is_quiet(c: Any) -> Formula:
    """No request that changes a pod is in flight, and the process has observed all pods. In each release it may sync then."""
    return creations.have_ended() & forall(Pod, lambda p: pod_cache.is_current(c, p) & (deleting(p) >> deleted(p)))


def _is_watched(c: Any, p: Any, is_created: Any, has_ended: Any, is_deleted: Any, is_removed: Any) -> Formula:
    return pod_cache.is_not_older(c, p, is_created, has_ended, is_deleted, is_removed)


SYNCS = "the DaemonSet is synced after its expectations are met or have expired, at the latest at the resync after 12 to 24 hours"

live = Liveness(daemon_set)
live.start_anywhere(*WELL_FORMED)
live.stop("edit_template", "edit_node", "observe_past_template", "observe_past_node", "end", "evict")
live.stop("reject", "reject_deletion", "expire", "mistake")
live.calms("observe_past", _is_watched, "a watch delivers the states of a pod in their order")
live.calms("remove", lambda p: deleted(p), "no more running pods are removed by force")
live.assume("names_remain", exists(Pod, lambda p: ~is_used(p)), "only finitely many UIDs are in use")
leader = environment.end_failovers(live)
live.fair("create", each="c n", only=is_quiet, because=SYNCS)
live.fair(
    "delete",
    each="c p",
    only=lambda c, p: is_quiet(c) & is_surplus(c, p),
    because=f"{SYNCS}; a bound pod whose Node is removed is deleted by the pod garbage collector instead",
)
live.fair("apply_creation", each="p")
live.fair("apply_deletion", each="p")
live.fair("remove", each="p", because="the kubelet stops a terminating pod")
live.fair("observe", each="c p")
live.fair("observe_template", each="c")
live.fair("observe_node", each="c n")


def _is_unexpected(p: Any) -> Formula:
    return is_used(p) & ~sees(leader, p) & ~expects(leader, p)


live.settles(
    "specs_are_observed",
    "The leader's cache has the stored template and nodes.",
    template_cache.is_current(leader) & forall(Node, lambda n: node_cache.is_current(leader, n)),
    rank=[those(~template_cache.is_current(leader)), those(Node, lambda n: ~node_cache.is_current(leader, n))],
    helpful={
        "observe_template": lambda c: (c == leader) & ~template_cache.is_current(c),
        "observe_node": lambda c, n: (c == leader) & ~node_cache.is_current(c, n),
    },
)
live.settles(
    "pods_are_known",
    "The leader has observed or expects each pod.",
    ~exists(Pod, _is_unexpected),
    rank=[those(Pod, _is_unexpected), those(Pod, lambda p: _is_unexpected(p) & creating(p))],
    helpful={
        "apply_creation": lambda p: _is_unexpected(p) & creating(p),
        "observe": lambda c, p: (c == leader) & _is_unexpected(p) & ~creating(p),
    },
)


def _counts(p: Any) -> Formula:
    return is_used(p) & ~sees_removed(leader, p)


def _is_spared(p: Any) -> Formula:
    return is_used(p) & ~deleting(p) & ~deleted(p)


def _is_placed(p: Any) -> Formula:
    return tolerates(template(), profile(target(p)))


def _is_flawed(p: Any) -> Formula:
    return ~_is_spared(p) | ended(p) | ~_is_placed(p) | (template_of(p) != template())


def _has_its_pod(n: Any) -> Formula:
    has_pod = suits(template(), profile(n)) >> exists(Pod, lambda p: is_present(p) & (target(p) == n))
    return has_pod & forall(Pod, lambda p: (is_present(p) & (target(p) == n)) >> _is_right(p))


def _is_right(p: Any) -> Formula:
    return is_running(p) & _is_placed(p) & ~exists(Pod, lambda q: is_present(q) & are_twins(p, q))


live.settles(
    "daemons_recover",
    "A DaemonSet returns to exactly one pod on each node that suits it, and none on a node that it does not tolerate, and keeps"
    " them. That holds from any state, once one leader remains, requests succeed, watches lag by less than five minutes, the"
    " leader takes no more unexpected pods for its own, kubelets stop terminating pods, the template and the nodes no longer"
    " change, and no more pods are lost. It may take until the resync after 12 to 24 hours. The pods need not be ready or"
    " updated.",
    forall(Node, _has_its_pod),
    rank=[
        # The faults have left pods that will be deleted. No new pod is one of these.
        those(Pod, Pod, lambda p, q: _is_spared(p) & _counts(q) & are_twins(p, q)),
        those(Pod, lambda p: _counts(p) & _is_flawed(p)),
        # Each empty node gets a pod.
        those(Node, lambda n: ~exists(Pod, lambda p: _counts(p) & (target(p) == n))),
        # Each pod goes through its life, and the informer follows.
        those(Pod, lambda p: creating(p)),
        those(Pod, _is_spared),
        those(Pod, lambda p: is_used(p) & ~deleted(p)),
        those(Pod, lambda p: is_used(p) & ~removed(p)),
        those(Pod, lambda p: is_used(p) & ~sees(leader, p)),
        those(Pod, lambda p: ended(p) & ~sees_ended(leader, p)),
        those(Pod, lambda p: is_used(p) & ~sees_deleted(leader, p)),
        those(Pod, _counts),
    ],
    helpful={
        **dict.fromkeys(("create", "delete", "apply_creation", "remove", "observe"), ENABLED),
        "apply_deletion": lambda p: deleting(p) & ~deleted(p),
    },
    source="DaemonSet",
    assumes=(WORKLOAD_STAYS,),
)
