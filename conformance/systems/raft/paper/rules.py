"""The Raft paper's rules for a node's state changes: entering a term, voting, becoming leader, committing and applying.

The checkers of Runs (`runs`) and of `raft-facts` learn of these changes from different events, and then both call these
functions. They raise a `WrongEvent` if the change is not allowed. Otherwise they update the node, and note in `cluster.checked`
which properties the trace has exercised.
"""

from kubeproof.conformance.systems.raft.paper.cluster import UNKNOWN_MEMBERSHIP, PaperCluster, Server
from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    CONFIG_CHANGE,
    ELECTION_SAFETY,
    LEADER_COMPLETENESS,
    MONOTONE_COMMIT,
    MONOTONE_TERM,
    NO_PANIC,
    ONE_CHANGE_AT_A_TIME,
    ONE_VOTE_PER_TERM,
    STATE_MACHINE_SAFETY,
)
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


def enter_term(cluster: PaperCluster, node: Server, term: int) -> None:
    """Move the node to a term, which may be higher by any amount. A new term ends its campaign or leadership."""
    if term != node.term:
        safety.require_term_not_older(node, term, node.cite_last_term())
        node.become("StateFollower", term)
        node.term_line = cluster.line
        cluster.checked.add(MONOTONE_TERM.id)


def vote(cluster: PaperCluster, node: Server, candidate: str) -> None:
    """Check and record the node's vote in its current term. `candidate` is empty if it has none."""
    safety.require_no_other_vote(node, candidate)
    if candidate != node.vote:
        node.vote = candidate
        node.vote_line = cluster.line
        cluster.campaigns.add(node.term)
        cluster.checked.update((ONE_VOTE_PER_TERM.id, NO_PANIC.id))


def was_elected(cluster: PaperCluster, node: Server, term: int) -> bool:
    """Return whether the node was elected in a term. It may resume as that term's leader after a restart, as in openraft."""
    reign = cluster.reigns.get(term)
    return reign is not None and reign.leader == node.id


def make_leader(cluster: PaperCluster, node: Server) -> None:
    """Make the node leader of its term. The caller has checked its votes."""
    if was_elected(cluster, node, node.term):
        node.role = "StateLeader"
        cluster.reigns[node.term].log = node.log
    else:
        matched = node.matched
        safety.start_leadership(cluster, node)
        node.matched = matched
    cluster.checked.update((ELECTION_SAFETY.id, NO_PANIC.id))


def require_commit_not_lower(node: Server, index: int) -> None:
    """A commit index goes down only by a restart."""
    if index < node.commit:
        reason = Deed(f"lowers its commit index from {node.commit} to {index}")
        raise WrongEvent(MONOTONE_COMMIT, node.id, reason, evidence=(node.cite_last_commit(),))


def commit(cluster: PaperCluster, node: Server, index: int, term: int) -> None:
    """Raise the node's commit index. The entries were committed in `term` at the latest."""
    committed = cluster.committed
    if index > committed.last or node.log.segment is not committed.segment:
        cluster.commit(node, index, term)
        if cluster.reigns:
            cluster.checked.add(LEADER_COMPLETENESS.id)
        cluster.checked.add(STATE_MACHINE_SAFETY.id)
    node.commit = index
    node.commit_line = cluster.line
    node.former = UNKNOWN_MEMBERSHIP


def explain_second_change(cluster: PaperCluster, node: Server, pending: int, since: Evidence | None = None) -> WrongEvent:
    """Return the violation for a membership change appended before the one at `pending` is committed (Raft thesis, 4.1)."""
    reason = Deed(f"appends a membership change while that of entry {pending} is not committed")
    return WrongEvent(ONE_CHANGE_AT_A_TIME, node.id, reason, evidence=(since, cluster.cite_last_commit()))


def require_next(node: Server, index: int) -> None:
    """Require that entries are applied once and in order. Those without a command, or in a snapshot, may be skipped."""
    applied = node.applied
    if applied is None:
        return
    resume_points = {applied, *node.snapshots}
    before = max((point for point in resume_points if point < index), default=None)
    if before is None:
        reason = Deed(f"applies entry {index} to a state machine that has it already")
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_applied(),))
    if command := _find_last_command(node.log, before, index - 1):
        reason = Deed(f"applies entry {index}, but has not applied entry {command}")
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_applied(),))
    node.snapshots = [snapshot for snapshot in node.snapshots if snapshot > index]


def _find_last_command(log: Log, after: int, through: int) -> int:
    """Return the index of the last entry in a range that is known to be meant for the state machine, or 0."""
    for index in range(through, after, -1):
        log = log.take_prefix(index)
        if log.segment.term is None:  # from before the trace
            break
        if log.segment.get_payload(index) not in (None, "") and index not in log.segment.changes:
            return index
    return 0


def require_agreement(cluster: PaperCluster, node: Server, change: Log) -> None:
    """Every node has the same membership once it has applied the change that ends this log."""
    if cluster.is_bootstrap(change):  # all first members are in force from the beginning
        return
    own = node.get_membership()
    known = cluster.memberships.setdefault(change, own)
    here = Evidence(cluster.line, f"node {node.id} has applied entry {change.last} and has the voters {format_voters(*own)}")
    first = cluster.first_applied.setdefault(change, here)
    if first is not here:
        cluster.checked.add(CONFIG_CHANGE.id)
    if known != own:
        others = format_voters(*known)
        reason = Deed(
            f"has the voters {format_voters(*own)} after the change in entry {change.last}, but another node has {others}"
        )
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, evidence=(first,))
