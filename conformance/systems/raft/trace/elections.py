"""The rules of the Raft trace checker for terms, roles and votes (Raft paper, sections 5.1, 5.2 and 5.4.1).

For example, a node votes once in a term and only for an up-to-date candidate, and a new leader must have received a quorum of
votes. `checker` calls these functions when a node changes its role, and `messages` for vote requests and responses. Each raises
a `WrongEvent`, or else updates the node's reconstructed state.
"""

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
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


def become_follower(node: Node, term: int) -> None:
    """Make the node a follower. Its term may rise without a message in the trace, as responses to pre-votes carry terms."""
    safety.require_term_not_older(node, term)
    node.become("StateFollower", term)


def become_candidate(cluster: Cluster, node: Node, term: int | None) -> None:
    """Start a campaign: the node enters the next term and votes for itself. `term` is the one that the event reports."""
    membership.require_may_campaign(node)
    if term is not None:
        safety.require_newer_term(node, term)
    node.become("StateCandidate", node.term + 1)
    node.vote = node.id
    node.vote_line = cluster.line


def become_pre_candidate(node: Node) -> None:
    """Start a pre-vote, which changes neither the term nor the vote."""
    membership.require_may_campaign(node)
    node.role = "StatePreCandidate"


def become_leader(cluster: Cluster, node: Node) -> None:
    """Check that the node is the only leader of its term, has a quorum of votes, and has all committed entries."""
    safety.require_no_other_leader(cluster, node, node.term)
    if node.role != "StateCandidate":
        reason = Deed("becomes leader without an election")
        raise WrongEvent(ELECTION_QUORUM, node.id, reason, "state.role", "StateCandidate", node.role, guard=IS_CANDIDATE)
    if broken_guard := node.find_missing_quorum(node.votes, VOTES):
        votes = [Evidence(line, f"node {node.id} receives the vote of node {voter}") for voter, line in node.votes.items()]
        raise safety.explain_too_few_votes(node, Membership(node.voters, node.outgoing), tuple(node.votes), votes, broken_guard)
    safety.start_leadership(cluster, node)


def send_vote_request(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that a candidate's request states the last entry of its own log."""
    last_term = node.log.get_last_term()
    if last_term is None:
        cluster.assumptions += 1
        node.log.segment.learn_term(node.log.last, message.log_term)
        last_term = message.log_term
    expected = f"entry {node.log.last} of term {last_term}"
    got = f"entry {message.index} of term {message.log_term}"
    if expected != got:
        reason = Deed("requests votes with another last entry than its own")
        field = "message.log_term/index"
        raise WrongEvent(VOTE_UP_TO_DATE, node.id, reason, field, expected, got, guard=REQUEST_TELLS_OWN_LAST)
    cluster.vote_requests.add((node.id, message.term, message.index, message.log_term))


def send_vote(cluster: Cluster, node: Node, message: Message) -> None:
    """Check a response to a vote request. Unless it rejects, it is the node's vote."""
    if message.reject:
        return
    safety.require_no_other_vote(node, message.to)
    if message.to == node.id:
        return
    request = node.handling
    if request is None or request.type != "MsgVote" or request.from_ != message.to or request.term != message.term:
        reason = Deed("grants a vote that no candidate has requested")
        expected = "a vote request at hand, with the same term, from the node that gets the vote"
        was_requested = any((candidate, term) == (message.to, message.term) for candidate, term, _, _ in cluster.vote_requests)
        guard = None if was_requested else VOTE_REQUESTED
        raise WrongEvent(MESSAGE_ORIGIN, node.id, reason, "message.to", expected, message.to, guard=guard)
    if node.log.get_last_term() is None:
        # entries from before the trace: their last term is at most that of whoever is granted a vote
        cluster.assumptions += 1
    elif not safety.is_up_to_date(request.log_term, request.index, node.log):
        evidence = Evidence(node.handling_line, f"node {node.id} receives the request of node {message.to}")
        raise safety.explain_outdated_candidate(node, request.log_term, request.index, evidence)
    node.vote = message.to
    node.vote_line = cluster.line


def receive_vote(cluster: Cluster, node: Node, message: Message) -> None:
    """Count a received vote. It is binding from now on, even if its sender forgets it in a crash."""
    if message.reject:
        return
    evidence = Evidence(cluster.line, f"node {message.to} receives the vote of node {message.from_} in term {message.term}")
    safety.count_vote(cluster, message.term, message.from_, message.to, evidence)
    if node.role == "StateCandidate" and message.term == node.term:
        node.votes.setdefault(message.from_, cluster.line)
