"""The rules of the Raft trace checker for the application on top of Raft.

Its state machine must apply exactly the committed entries, in order. A linearizable read must not be served from a stale state,
nor from one that the node has not reached. `checker` calls these functions for the events `apply` and `read_served`.
"""

from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    COMMITTED_IN_OWN_TERM,
    COMMITTED_IN_OWN_TERM_ALONE,
    READ_IS_ANSWERED,
    READ_IS_APPLIED,
    Guard,
)
from kubeproof.conformance.systems.raft.trace.ledger import PendingRead
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.properties import CONFIG_CHANGE, READS_ARE_LINEARIZABLE, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyArgs
from kubeproof.conformance.systems.raft.trace.violation import Deed, WrongEvent


def apply_entry(cluster: Cluster, node: Node, entry: ApplyArgs) -> None:
    """Check that an applied entry is committed, is the next one after the last entry or snapshot, and matches the log."""
    index = entry.index
    if not index:
        raise WrongEvent(
            STATE_MACHINE_SAFETY, node.id, Deed("applies an entry before the first"), "args.index", "at least 1", index
        )
    if index > node.commit:
        raise safety.explain_early_apply(node, index)
    if node.applied is not None and index not in (node.applied + 1, max(node.applied, node.snapshot_index) + 1):
        raise safety.explain_apply_out_of_order(node, index, {node.applied, max(node.applied, node.snapshot_index)})
    own = safety.require_own_entry(node, index, entry.term, entry.payload)
    if own.find_last_change() == index and index not in node.applied_changes:
        reason = Deed("passes over a membership change that it should apply")
        expected = f"the change of entry {index} applied"
        got = f"that of entry {max(node.applied_changes)}"
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "args.index", expected, got)
    node.applied = index
    safety.note_applied(cluster, node, index)


def check_served_read(cluster: Cluster, node: Node, read: str, index: int) -> None:
    """Check a read that is served from the state as of `index`."""
    request = safety.take_read(cluster, read)
    if node.applied is not None and index > max(node.applied, node.snapshot_index):
        reason = f"the read {read} is served from a state that the node does not have"
        expected = f"at most {max(node.applied, node.snapshot_index)}"
        guard = READ_IS_APPLIED if index > node.commit else None
        raise WrongEvent(READS_ARE_LINEARIZABLE, node.id, reason, "args.index", expected, index, guard=guard)
    if index < request.least:
        raise safety.explain_stale_read(node, read, request, index, _find_broken_guard(cluster, node, request))


def _find_broken_guard(cluster: Cluster, node: Node, request: PendingRead) -> Guard | None:
    """Return the specification's guard that a stale read breaks, if that is certain.

    Either the node has no read index and is no leader, or it is a leader that has committed nothing in its own term.
    """
    if request.node != node.id:
        return None
    if request.leads != node.term or node.role != "StateLeader":
        return None if request.leads or cluster.may_know_read_index(request) else READ_IS_ANSWERED
    if node.log.take_prefix(node.commit).get_last_term() in (None, node.term):
        return None
    return COMMITTED_IN_OWN_TERM_ALONE if node.voters == (node.id,) and not node.outgoing else COMMITTED_IN_OWN_TERM
