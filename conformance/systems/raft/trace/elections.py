"""Terms, roles and votes (Raft paper, sections 5.1, 5.2 and 5.4.1)."""

from __future__ import annotations

from kubeproof.conformance.systems.raft.trace import membership, safety
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    IS_CANDIDATE,
    REQUEST_TELLS_OWN_LAST,
    VOTE_REQUESTED,
    VOTES,
)
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.properties import (
    ELECTION_QUORUM,
    MESSAGE_ORIGIN,
    VOTE_UP_TO_DATE,
)
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.violation import Evidence, Violation


def become_follower(node: Node, term: int) -> None:
    """A term may rise without a message in the trace (answers to pre-votes carry terms)."""
    safety.require_term_not_older(node, term)
    node.become("StateFollower", term)


def become_candidate(cluster: Cluster, node: Node, term: int | None) -> None:
    """The next term, a vote for itself. `term` is the one that the event shows."""
    membership.require_may_campaign(node)
    if term is not None:
        safety.require_newer_term(node, term)
    node.become("StateCandidate", node.term + 1)
    node.vote, node.vote_line = node.id, cluster.line


def become_pre_candidate(node: Node) -> None:
    """Neither term nor vote change."""
    membership.require_may_campaign(node)
    node.role = "StatePreCandidate"


def become_leader(cluster: Cluster, node: Node) -> None:
    """The first leader of its term, with the votes of a quorum, and with all that was committed before."""
    safety.require_no_other_leader(cluster, node, node.term)
    if node.role != "StateCandidate":
        reason = "it becomes leader without an election"
        raise Violation(ELECTION_QUORUM, node.id, reason, "state.role", "StateCandidate", node.role, guard=IS_CANDIDATE)
    if lack := node.lacks(node.votes, VOTES):
        votes = [Evidence(line, f"node {node.id} receives the vote of node {voter}") for voter, line in node.votes.items()]
        raise safety.too_few_votes(node, Membership(node.voters, node.outgoing), tuple(node.votes), votes, lack)
    safety.begin_reign(cluster, node)


def send_vote_request(cluster: Cluster, node: Node, message: Message) -> None:
    """A candidate requests votes with the end of its own log."""
    last = node.log.last_term()
    if last is None:
        cluster.assumptions += 1
        node.log.segment.learn_term(node.log.last, message.log_term)
        last = message.log_term
    own = f"{last}/{node.log.last}"
    seen = f"{message.log_term}/{message.index}"
    if own != seen:
        reason = "it requests votes with another last entry than its own"
        field = "message.log_term/index"
        raise Violation(VOTE_UP_TO_DATE, node.id, reason, field, own, seen, guard=REQUEST_TELLS_OWN_LAST)
    cluster.vote_requests.add((node.id, message.term, message.index, message.log_term))


def send_vote(cluster: Cluster, node: Node, message: Message) -> None:
    """An answer to a vote request; granting it is a vote."""
    if message.reject:
        return
    safety.require_no_other_vote(node, message.to)
    if message.to == node.id:
        return
    request = node.handling
    if request is None or request.type != "MsgVote" or request.from_ != message.to or request.term != message.term:
        reason = "it grants a vote that no candidate has requested"
        expected = "a vote request at hand, with the same term, from the node that gets the vote"
        asked_once = any((candidate, term) == (message.to, message.term) for candidate, term, _, _ in cluster.vote_requests)
        guard = None if asked_once else VOTE_REQUESTED
        raise Violation(MESSAGE_ORIGIN, node.id, reason, "message.to", expected, message.to, guard=guard)
    if node.log.last_term() is None:
        # entries from before the trace: their last term is at most that of whoever is granted a vote
        cluster.assumptions += 1
    elif not safety.is_up_to_date(request.log_term, request.index, node.log):
        asked = Evidence(node.handling_line, f"node {node.id} receives the request of node {message.to}")
        raise safety.behind(node, request.log_term, request.index, asked)
    node.vote, node.vote_line = message.to, cluster.line


def receive_vote(cluster: Cluster, node: Node, message: Message) -> None:
    """A vote that arrives counts for ever, whatever its sender forgets."""
    if message.reject:
        return
    shown = Evidence(cluster.line, f"node {message.to} receives the vote of node {message.from_} in term {message.term}")
    safety.count_vote(cluster, message.term, message.from_, message.to, shown)
    if node.role == "StateCandidate" and message.term == node.term:
        node.votes.setdefault(message.from_, cluster.line)
