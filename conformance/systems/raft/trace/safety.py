"""The core safety rules of Raft (Raft paper, figures 2 and 3), shared by all three trace checkers.

The checkers differ in how they learn what a node has done: trace/ predicts it from etcd's behaviour, paper/ infers it from
messages, and facts/ reads it from state changes. They all call these functions, so that a rule and its error message exist
once.

A `require_` function raises a `WrongEvent` if its rule is broken. Where each checker has to test the condition in its own way,
the function here only builds the `WrongEvent`.
"""

from collections.abc import Collection, Iterable

from kubeproof.conformance.systems.raft.trace import guards
from kubeproof.conformance.systems.raft.trace.guards import Guard
from kubeproof.conformance.systems.raft.trace.ledger import Leadership, Ledger, Membership, PendingRead
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import Replica, format_quorum, format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    COMMIT_QUORUM,
    ELECTION_QUORUM,
    ELECTION_SAFETY,
    LEADER_ONLY,
    MONOTONE_TERM,
    NO_PANIC,
    ONE_VOTE_PER_TERM,
    READS_ARE_LINEARIZABLE,
    STATE_MACHINE_SAFETY,
    VOTE_UP_TO_DATE,
)
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent

# ---- terms and votes


def require_term_not_older(node: Replica, term: int, since: Evidence | None = None) -> None:
    """Require that a node's term does not decrease."""
    if term < node.term:
        reason = Deed("becomes follower of an older term")
        expected = f"at least {node.term}"
        raise WrongEvent(MONOTONE_TERM, node.id, reason, "state.term", expected, term, (since,), guards.NEWER_TERM)


def require_newer_term(node: Replica, term: int) -> None:
    """Require that a campaign starts a new term."""
    if term <= node.term:
        reason = Deed("campaigns in a term that is not newer")
        expected = node.term + 1
        raise WrongEvent(MONOTONE_TERM, node.id, reason, "state.term", expected, term, guard=guards.CAMPAIGN_IN_NEWER_TERM)


def require_no_other_vote(node: Replica, candidate: str) -> None:
    """Require that a node neither changes nor withdraws its vote within a term."""
    if node.vote not in ("", candidate):
        action = f"votes for node {candidate}" if candidate else "withdraws its vote"
        reason = Deed(f"{action} in term {node.term} after it has voted for node {node.vote}")
        evidence = (node.cite_last_vote(),)
        guard = guards.VOTED_FOR_NO_OTHER
        raise WrongEvent(ONE_VOTE_PER_TERM, node.id, reason, "message.to", node.vote, candidate or "none", evidence, guard)


def count_vote(ledger: Ledger, term: int, voter: str, candidate: str, where: Evidence) -> None:
    """Record a vote permanently, so that a second one in the same term is found even after the voter has restarted."""
    first, other = ledger.votes.setdefault((term, voter), (candidate, where))
    if first != candidate:
        reason = Deed(f"has voted for two candidates in term {term}: node {first} and node {candidate}")
        raise WrongEvent(ONE_VOTE_PER_TERM, voter, reason, "message.to", first, candidate, (other,), guards.VOTED_FOR_NO_OTHER)


def is_up_to_date(last_term: int, last_index: int, log: Log) -> bool:
    """Return whether a log with this last entry is at least as up to date as `log`, as far as that is known."""
    own = log.get_last_term()
    return own is None or (last_term, last_index) >= (own, log.last)


def explain_outdated_candidate(node: Replica, last_term: int, last_index: int, request: Evidence) -> WrongEvent:
    """Return the violation for a vote for a candidate with this last entry, which is not up to date."""
    reason = Deed("votes for a candidate whose log is behind its own")
    expected = f"at least entry {node.log.last} of term {node.log.get_last_term()}"
    got = f"entry {last_index} of term {last_term}"
    field = "last term/index of the candidate"
    return WrongEvent(VOTE_UP_TO_DATE, node.id, reason, field, expected, got, (request,), guards.UP_TO_DATE)


# ---- leaders


def require_no_other_leader(ledger: Ledger, node: Replica, term: int) -> None:
    """Require that no other node was elected in this term."""
    earlier = ledger.reigns.get(term)
    if earlier is not None and earlier.leader != node.id:
        reason = f"a second node becomes leader of term {term}"
        evidence = (earlier.cite_election(),)
        guard = node.find_missing_quorum(node.votes, guards.VOTES)
        raise WrongEvent(ELECTION_SAFETY, node.id, reason, "actor", earlier.leader, node.id, evidence, guard)


def explain_too_few_votes(
    node: Replica, members: Membership, voters: tuple[str, ...], votes: Iterable[Evidence], guard: Guard | None = None
) -> WrongEvent:
    """Return the violation for a leader whose voters are no quorum of the members."""
    reason = Deed("becomes leader without a quorum of votes")
    expected = f"votes of {format_quorum(*members)}"
    return WrongEvent(ELECTION_QUORUM, node.id, reason, "votes", expected, format_voters(voters), votes, guard)


def start_leadership(ledger: Ledger, node: Replica) -> None:
    """Make the node leader of its term, after checking that it has all entries committed in earlier terms."""
    reign = Leadership(node.id, node.term, node.log, ledger.line)
    committed = ledger.find_commit_before(node.term)
    if committed is not None:
        ledger.require_completeness(reign, ledger.committed.take_prefix(committed.index), committed)
    node.become("StateLeader", node.term)
    ledger.add_leadership(reign)


def require_leader(ledger: Ledger, node: Replica, what: str, guard: Guard | None) -> None:
    """Require that the node is leader. `what` describes its action for the message."""
    if node.role != "StateLeader":
        reason = Deed(f"{what} without being leader")
        reign = ledger.reigns.get(node.term)
        was_elected = reign is not None and reign.leader == node.id  # for models/raft it is leader until the term ends
        raise WrongEvent(
            LEADER_ONLY, node.id, reason, "state.role", "StateLeader", node.role, guard=None if was_elected else guard
        )


# ---- commitment


def cite_acknowledgements(node: Replica) -> list[Evidence]:
    """Return the highest acknowledgement that a leader has received from each follower, as evidence."""
    return [Evidence(line, f"node {peer} has acknowledged up to index {index}") for peer, (index, line) in node.matched.items()]


def require_entry_of_own_term(node: Replica, index: int, evidence: Iterable[Evidence]) -> None:
    """Require that a leader commits by counting replicas only an entry of its own term (Raft paper, figure 8)."""
    if index > node.log.last:
        reason = Deed("commits entries that it does not have")
        expected = f"at most {node.log.last}"
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, "state.commit", expected, index, evidence, guards.COMMITS_OWN_ENTRY)
    if node.log.take_prefix(index).get_last_term() != node.term:
        raise explain_older_term_commit(node, index, evidence)


def explain_older_term_commit(node: Replica, index: int, evidence: Iterable[Evidence | None]) -> WrongEvent:
    """Return the violation for a leader that commits an entry of an older term without a later one of its own."""
    entry_term = node.log.take_prefix(index).get_last_term()
    reason = f"a leader commits an entry of an older term by counting (entry {index} of term {entry_term})"
    expected = f"{node.commit}, or an entry of term {node.term}"
    return WrongEvent(COMMIT_QUORUM, node.id, reason, "state.commit", expected, index, evidence, guards.ENTRY_OF_OWN_TERM)


def explain_too_few_holders(
    node: Replica,
    members: Membership,
    index: int,
    holders: Collection[str],
    evidence: Iterable[Evidence | None],
    guard: Guard | None = None,
) -> WrongEvent:
    """Return the violation for the commit of an entry that no quorum of the members has."""
    stored = f"{'node' if len(holders) == 1 else 'nodes'} {', '.join(sorted(holders))}" if holders else "no node"
    voters = f"{'both ' if members.outgoing else ''}the voters {format_voters(*members)}"
    reason = Deed(f"commits entry {index}, which is held by {stored}, and not by a majority of {voters}")
    for other in sorted(set(holders).difference(*members)):
        reason = Deed(f"{reason.predicate}; node {other} is not a voter")
    return WrongEvent(COMMIT_QUORUM, node.id, reason, "state.commit", node.commit, index, evidence, guard)


# ---- the state machine


def explain_early_apply(node: Replica, index: int, since: Evidence | None = None) -> WrongEvent:
    """Return the violation for an entry that is applied before it is committed."""
    reason = Deed("applies an entry that it does not know to be committed")
    expected = f"at most {node.commit}"
    return WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, "args.index", expected, index, (since,), guards.APPLIES_COMMITTED)


def explain_apply_out_of_order(node: Replica, index: int, after: Collection[int], since: Evidence | None = None) -> WrongEvent:
    """Return the violation for an applied entry that follows none of the indexes in `after`."""
    reason = Deed("does not apply entries in order")
    expected = " or ".join(str(previous + 1) for previous in sorted(after))
    guard = guards.APPLIES_FORWARD if index < min(after) else None
    return WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, "args.index", expected, index, (since,), guard)


def describe_entry(index: int, term: int | None, payload: str | None) -> str:
    """Return an entry, as far as it is known."""
    of_term = "" if term is None else f" of term {term}"
    with_payload = "" if payload is None else f" with the payload {payload!r}"
    return f"entry {index}{of_term}{with_payload}"


def require_own_entry(node: Replica, index: int, term: int | None, payload: str | None, since: Evidence | None = None) -> Log:
    """Require that an applied entry is the one in the node's log. Return the log up to it."""
    own = node.log.take_prefix(index)
    if (term is not None and own.get_last_term() not in (None, term)) or not own.segment.match_payload(index, payload):
        reason = Deed("applies another entry than its log has")
        expected = describe_entry(index, own.get_last_term(), own.segment.get_payload(index))
        got = describe_entry(index, term, payload)
        guard = guards.APPLIES_COMMITTED
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, "args.term/payload", expected, got, (since,), guard)
    return own


def note_applied(ledger: Ledger, node: Replica, index: int) -> None:
    """Record an applied entry. Reads that are requested from now on must observe it."""
    if index > ledger.applied_index:
        ledger.applied_index = index
        ledger.applied = Evidence(ledger.line, f"node {node.id} applies entry {index}")


def request_read(ledger: Ledger, node: Replica, read: str) -> None:
    """Record a read request, with the highest applied index, which its response must include."""
    if read in ledger.reads:
        raise CannotBeJudged(f"args.id: expected ids that do not repeat, got {read!r} again")
    leads = node.term if node.role == "StateLeader" else None
    ledger.reads[read] = PendingRead(node.id, leads, ledger.applied_index, ledger.applied, ledger.line)


def take_read(ledger: Ledger, read: str) -> PendingRead:
    """Remove and return the request of a read that is served now."""
    if read not in ledger.reads:
        raise CannotBeJudged(f"args.id: expected a read that was requested, got {read!r}")
    ledger.reads_answered += 1
    return ledger.reads.pop(read)


def explain_stale_read(node: Replica, read: str, request: PendingRead, index: int, guard: Guard | None = None) -> WrongEvent:
    """Return the violation for a read that is served as of a lower index than it must observe."""
    reason = f"the read {read} does not observe what had been applied when it was requested"
    evidence = (request.applied, Evidence(request.line, f"the read {read} is requested"))
    return WrongEvent(READS_ARE_LINEARIZABLE, node.id, reason, "args.index", f"at least {request.least}", index, evidence, guard)


def explain_panic(node: Replica, reason: str) -> WrongEvent:
    """Return the violation for a node that has panicked."""
    what = Deed(f"panics: {reason}") if reason else Deed("panics")
    return WrongEvent(NO_PANIC, node.id, what, "action", "no panic", reason or "a panic")
