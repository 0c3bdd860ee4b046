"""Notices when a controller starts a sync although its previous one has not written its status.

An invariant sees the states within a sync, because a move may be only the first part of one, and a later move does the rest. If
the later moves do more than that rest before they write a status, a real controller would have lost a status write.

The first search allows this, since to remember each open sync would multiply its states. The searches of `search/orders.py` do
not, and a counterexample that still has such a step names the controller. StatefulSets and DaemonSets need none of this, as their
states have the unwritten status.
"""

from kubeproof.conformance.manifests.model.state import Move, OpenSyncs
from kubeproof.conformance.manifests.model.steps.failing_over import MANAGER
from kubeproof.conformance.manifests.outcomes import Write

CONFLICTING = "deployment-controller"
"""It loses status writes in ordinary rollouts: its next sync may start before its cache has its last write, and it does not
repeat a write after the conflict. The ReplicaSet controller repeats it, and the Job controller waits a second between syncs."""


def skips_status(syncs: OpenSyncs, move: Move) -> bool:
    """Whether a move makes more writes than the open sync of its object has left before that of the status."""
    part = move.sync_part
    return part is not None and any(owner == part.owner and part.writes > left for owner, left in syncs)


def advance_syncs(syncs: OpenSyncs, move: Move) -> OpenSyncs:
    """Return the syncs that are open after a move."""
    part = move.sync_part
    if part is None:
        is_leader_lost = any(isinstance(change, Write) and change.target == MANAGER for change in move.changes)
        return () if is_leader_lost else syncs
    left = dict(syncs)
    if part.left is None:
        left.pop(part.owner, None)
    elif part.owner in left and not skips_status(syncs, move):
        left[part.owner] = min(part.left, left[part.owner] - part.writes)
    else:
        left[part.owner] = part.left
    return tuple(sorted(left.items()))
