"""Compares the state that a Raft event reports with the state that the checker has predicted from the earlier events.

Nearly every event of an etcd trace includes the node's term, vote, role, commit index, last index and voters. Any unexplained
difference is a violation, and the field that differs determines which property is reported.

Some effects cannot be predicted, such as whether a received snapshot was restored. `catch_up` reads those from the event first.
"""

from kubeproof.conformance.systems.raft.trace import membership, replication
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    COMMIT_ADVANCES,
    LEADER_COMMIT_ADVANCES,
    NEWER_TERM,
    NEXT_INDEX,
    VOTED_FOR_NO_OTHER,
    Guard,
)
from kubeproof.conformance.systems.raft.trace.node import Node, format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    COMMIT_QUORUM,
    CONFIG_CHANGE,
    LEADER_APPEND_ONLY,
    LEADER_ONLY,
    LOG_MATCHING,
    MONOTONE_COMMIT,
    MONOTONE_TERM,
    ONE_VOTE_PER_TERM,
    Property,
)
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyConfChangeArgs, Event, Send, State
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, WrongEvent


def get_required_field(state: State | None, field: str, event: str) -> int:
    """Return a field of the state that this kind of event must report, since no other event implies it."""
    number: int | None = None if state is None else getattr(state, field)
    if number is None:
        raise CannotBeJudged(f"state.{field}: expected in an event {event}, since no other event contains it")
    return number


def check(cluster: Cluster, node: Node, event: Event) -> None:
    """Check the reported state of an event that itself changes neither the role nor the commit index."""
    node.pending = None
    if node.offered is not None or node.role == "StateLeader":
        catch_up(cluster, node, event)
    compare(cluster, node, event.state)


def catch_up(cluster: Cluster, node: Node, event: Event) -> None:
    """Apply the effects of earlier events that only this one reveals: a restored snapshot, or a leader's appended entries."""
    if node.offered is not None:
        replication.decide_snapshot(cluster, node, event)
    if node.role != "StateLeader":
        return
    state = event.state
    if state is not None and state.term is not None and state.term != node.term:
        return  # not the leader's doing
    last = None if state is None else state.last_index
    if last is None and isinstance(event, Send) and event.message.type == "MsgAppResp" and event.message.to == node.id:
        last = event.message.index  # it acknowledges its whole log to itself
    if last is not None and (last != node.log.last or node.announced or node.announced_changes):
        replication.append_announced(cluster, node, last)


def compare(cluster: Cluster, node: Node, state: State | None) -> None:
    """Compare the reported state with the predicted one. Usually they are equal, and one test suffices."""
    if state is None:
        cluster.assumptions += 1
    elif (
        state.term != node.term
        or state.commit != node.commit
        or state.last_index != node.log.last
        or state.vote != node.vote
        or state.role != node.role
        or state.voters != node.voters
        or state.voters_outgoing != node.outgoing
        or node.outgoing_options
    ):
        _check_differences(cluster, node, state)


def _check_differences(cluster: Cluster, node: Node, state: State) -> None:
    """Raise a violation for the first field that differs, unless the trace omits it or reveals it only now."""
    if None in (state.term, state.vote, state.commit, state.role, state.last_index, state.voters, state.voters_outgoing):
        cluster.assumptions += 1
    if state.term not in (None, node.term):
        reason = "its term is not what the events before give"
        guard = NEWER_TERM if state.term is not None and state.term < node.term else None
        raise WrongEvent(MONOTONE_TERM, node.id, reason, "state.term", node.term, state.term, guard=guard)
    if state.vote not in (None, node.vote):
        reason = f"its vote in term {node.term} is not the one it cast"
        expected = node.vote or "none"
        got = state.vote or "none"
        guard = VOTED_FOR_NO_OTHER if node.vote and state.vote else None
        raise WrongEvent(ONE_VOTE_PER_TERM, node.id, reason, "state.vote", expected, got, (node.cite_last_vote(),), guard)
    if state.last_index is not None and state.last_index != node.log.last:
        broken, guard = _classify_wrong_log(cluster, node, state.last_index)
        reason = "its log is not what the events before give"
        raise WrongEvent(broken, node.id, reason, "state.last_index", node.log.last, state.last_index, guard=guard)
    if state.commit is not None and state.commit != node.commit:
        broken, guard = _classify_wrong_commit(node, state.commit)
        reason = "its commit index is not what the events before give"
        raise WrongEvent(broken, node.id, reason, "state.commit", node.commit, state.commit, guard=guard)
    compare_configuration(cluster, node, state)
    if state.role not in (None, node.role):
        if state.role != "StatePreCandidate" or node.role == "StateLeader":
            reason = "its role is not what the events before give"
            raise WrongEvent(LEADER_ONLY, node.id, reason, "state.role", node.role, state.role)
        cluster.assumptions += 1  # Some traces have no event for becoming pre-candidate.
        node.role = "StatePreCandidate"


def _classify_wrong_log(cluster: Cluster, node: Node, last: int) -> tuple[Property, Guard | None]:
    if node.role == "StateLeader":
        return LEADER_APPEND_ONLY, NEXT_INDEX if last < node.log.last else None
    return LOG_MATCHING, replication.find_guard_broken_by_log(cluster, node, last)


def _classify_wrong_commit(node: Node, commit: int) -> tuple[Property, Guard | None]:
    if commit < node.commit:
        return MONOTONE_COMMIT, LEADER_COMMIT_ADVANCES if node.role == "StateLeader" else COMMIT_ADVANCES
    return COMMIT_QUORUM, replication.find_guard_broken_by_commit(node, commit)


def compare_configuration(cluster: Cluster, node: Node, state: State | None) -> None:
    """Compare the reported voters with the predicted ones. After a change, this also settles the outgoing half."""
    if state is None:
        return
    if node.awaits_membership and not node.starting and state.voters:  # No change has reported that of its snapshot.
        membership.require_ids(state.voters)
        membership.apply_snapshot(cluster, node, ApplyConfChangeArgs(voters=state.voters, voters_outgoing=state.voters_outgoing))
    reason = "its configuration is not what the changes that it applied give"
    if state.voters is not None and state.voters != node.voters:
        if not membership.are_same_voters(state.voters, node.voters):
            expected = format_voters(node.voters)
            got = format_voters(state.voters)
            raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters", expected, got)
        node.voters = state.voters
    outgoing = state.voters_outgoing
    if outgoing is None:
        return
    if node.outgoing_options:
        membership.settle_outgoing(cluster, node, outgoing)
    elif not membership.are_same_voters(outgoing, node.outgoing):
        expected = format_voters(node.voters, node.outgoing)
        got = format_voters(node.voters, outgoing)
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters_outgoing", expected, got)
