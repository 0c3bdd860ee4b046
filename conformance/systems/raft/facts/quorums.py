"""Checks that a majority stands behind each election and each commit in a `raft-facts` trace.

If the trace has messages, the votes and acknowledgements that the leader received are counted. Otherwise, what the nodes have
stored is counted. A "holder" of an entry is a node that has stored it, and a log is "chosen" if a leader can have committed it.

A missing majority raises `Premature`, since the other nodes' facts may not have been read yet. If they never come, `_blame_trace`
decides whether an incomplete trace can explain that. Only otherwise is it a violation.
"""

from collections.abc import Callable, Container, Iterator

from kubeproof.conformance.systems.raft.facts import memberships
from kubeproof.conformance.systems.raft.facts.cluster import (
    RECEIVED_ACKNOWLEDGEMENTS,
    RECEIVED_VOTES,
    FactCluster,
    FactServer,
    Premature,
    Unlogged,
)
from kubeproof.conformance.systems.raft.facts.lines import Config, Vote
from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import format_quorum, format_voters
from kubeproof.conformance.systems.raft.trace.properties import COMMIT_QUORUM, ELECTION_QUORUM, STATE_MACHINE_SAFETY
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent


def require_votes(cluster: FactCluster, node: FactServer, term: int) -> None:
    """Raise Premature unless a quorum has voted for the node."""
    options = memberships.list_for_election(cluster, node)
    has_messages = RECEIVED_VOTES in cluster.hooks
    if not options or not (has_messages or Vote in cluster.hooks):
        return
    cluster.checked.add(ELECTION_QUORUM.id)
    if has_messages:
        votes = [*_cite_received_votes(node, term)]
    else:
        cast = {voter: cluster.votes.get((term, voter)) for voter in cluster.nodes}
        votes = [(voter, vote[1]) for voter, vote in cast.items() if vote is not None and vote[0] == node.id]
    voters = {voter for voter, _ in votes}
    if _counts_own_vote(cluster, node, term, options):
        voters.add(node.id)
    if any(cluster.can_elect(voters, members) for members in options):
        return
    if not has_messages:
        unsure = {
            other.id for other in cluster.nodes.values() if cast[other.id] is None and _may_have_voted(cluster, other, term)
        }
        if any(cluster.can_elect(voters | unsure, members) for members in options):
            cluster.assumptions += 1
            return

    def build_violation() -> WrongEvent:
        return _explain_too_few_votes(cluster, node, options[0], voters, [shown for _, shown in votes])

    needs = f"the votes of a majority in term {term}"
    raise Premature(
        needs,
        lambda incomplete: _blame_trace(cluster, node, options, voters, incomplete, needs, is_election=True) or build_violation(),
    )


def _cite_received_votes(node: FactServer, term: int) -> Iterator[tuple[str, Evidence]]:
    """Yield each voter with the arrival of its vote, and once more if that has arrived again."""
    arrivals: dict[str, list[int]] = {}
    for voter, line in node.received_votes.get(term, ()):
        arrivals.setdefault(voter, []).append(line)
    for voter, (first, *repeated) in arrivals.items():
        what = f"node {node.id} receives the vote of node {voter}"
        yield voter, Evidence(first, what)
        if repeated:
            yield voter, Evidence(repeated[-1], f"{what} again, which counts only once")


def _explain_too_few_votes(
    cluster: FactCluster, node: FactServer, members: Membership, voters: set[str], shown: list[Evidence]
) -> WrongEvent:
    if (discarded := node.discarded) and cluster.can_elect(voters, discarded.members):
        line, what = discarded.snapshot
        shown = [*shown, Evidence(line, f"{what}; the votes are a quorum of that log's voters")]
    if size := cluster.election_sizes.get(len(members.voters)):
        lack = f"becomes leader without the {size} votes that the trace declares as a quorum"
        expected = f"votes of {size} of {format_voters(*members)}"
    else:
        lack = "becomes leader without a quorum of votes"
        expected = f"votes of {format_quorum(*members)}"
    others = [f"node {other} is not a voter" for other in sorted(voters.difference(*members))]
    reason = Deed("; ".join([lack, *others]))
    return WrongEvent(ELECTION_QUORUM, node.id, reason, "votes", expected, format_voters(tuple(sorted(voters))), shown)


def _counts_own_vote(cluster: FactCluster, node: FactServer, term: int, options: list[Membership]) -> bool:
    """A candidate's own vote counts once it is stored, as any other: else a restart lets it vote again in the same term."""
    if Vote not in cluster.hooks or term in node.unnamed_votes:
        return True
    if stored := cluster.get_stored_vote(node.id, term):
        return stored == node.id
    # A sole voter has no rival. In tikv's raft it is leader before its vote is written.
    return any(cluster.can_elect((node.id,), members) for members in options)


def _may_have_voted(cluster: FactCluster, node: FactServer, term: int) -> bool:
    """One deferred write may take a node through a term, with its vote, and into the next."""
    return term in node.unnamed_votes or (cluster.defers_writes and node.durable.term > term)


def require_counted(cluster: FactCluster, node: FactServer, index: int) -> bool:
    """Check that a leader may advance the cluster's commit index, or raise Premature. Return whether the entry is of its term."""
    term = node.term
    segment = node.log.segment
    if segment.term != term or index < segment.start:
        # It may print late what it has learnt from an earlier leader.
        if _is_chosen(cluster, node.log.take_prefix(index), in_time=True):
            return False
        raise _explain_older_term(cluster, node, index)
    if RECEIVED_ACKNOWLEDGEMENTS in cluster.hooks:
        holders = _find_acknowledgers(node, index)
        if node.held.get(term, 0) >= index:
            holders.add(node.id)
    else:
        holders = set()
        for other in cluster.nodes.values():
            if other.held.get(term, 0) >= index:
                holders.add(other.id)
    voters = node.members.voters
    # The usual case, a majority of the leader's own voters, needs no other membership.
    if node.members.outgoing or cluster.commit_sizes or 2 * len(holders.intersection(voters)) <= len(voters):
        options = memberships.list_for_commit(cluster, node.log.take_prefix(index))
        if not options:
            return True
        if not any(cluster.can_commit(holders, members) for members in options):
            raise _explain_too_few_holders(cluster, node, node.log.take_prefix(index), options, holders)
    cluster.checked.add(COMMIT_QUORUM.id)
    return True


def require_chosen(cluster: FactCluster, node: FactServer, log: Log) -> None:
    """Raise Premature unless a quorum has stored a log that the node treats as committed before any leader has reported that."""
    if cluster.is_bootstrap(log):
        cluster.assumptions += 1
    elif not _is_chosen(cluster, log, in_time=False):
        options = memberships.list_for_commit(cluster, log)
        raise _explain_too_few_holders(cluster, node, log, options, _find_holders(cluster, log, in_time=False))


def require_applicable(cluster: FactCluster, node: FactServer, index: int) -> None:
    """Raise Premature unless others have committed up to `index`, which a starting node has applied beyond its own log."""
    if index <= cluster.committed.last:
        return
    logs = (Log(segment, index) for segment in cluster.segments.values() if segment.start <= index <= segment.last)
    if any(is_chosen(cluster, log) for log in logs):
        return

    def explain(_incomplete: Container[str]) -> WrongEvent:
        reason = Deed(f"starts with the entries up to {index} applied, but no quorum has stored entry {index}")
        return WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_applied(), cluster.cite_last_commit()))

    raise Premature(f"entry {index} on a majority", explain)


def is_chosen(cluster: FactCluster, log: Log, *, in_time: bool = False) -> bool:
    """Return whether a leader can have committed the log."""
    return cluster.committed.has_prefix(log) or cluster.is_bootstrap(log) or _is_chosen(cluster, log, in_time=in_time)


def _is_chosen(cluster: FactCluster, log: Log, *, in_time: bool) -> bool:
    """Return whether a quorum has stored the log's last entry, or the first entry of a later term that follows it.

    With `in_time`, a node counts only if it began to store that entry during the entry's own term.
    """
    if _has_quorum(cluster, log, in_time=in_time):
        return True
    firsts = (Log(segment, segment.start) for segment in cluster.segments.values() if segment.start > log.last)
    return any(first.has_prefix(log) and _has_quorum(cluster, first, in_time=in_time) for first in firsts)


def _has_quorum(cluster: FactCluster, entry: Log, *, in_time: bool) -> bool:
    """Return whether the leader that wrote an entry can have counted a quorum for it. Assume so if its voters are unknown."""
    holders = _find_holders(cluster, entry, in_time=in_time)
    if cluster.settled is not None:  # Most entries count by the same membership as the one before.
        first, members = cluster.settled
        if entry.segment is first.segment and entry.last >= first.last and cluster.can_commit(holders, members):
            return True
    options = memberships.list_for_commit(cluster, entry)
    if not any(cluster.can_commit(holders, option) for option in options):
        return not options
    if len({*options}) == 1 and entry.segment.find_last_change(entry.segment.last) <= entry.last:
        cluster.settled = entry, options[0]
    cluster.checked.add(COMMIT_QUORUM.id)
    return True


def _find_holders(cluster: FactCluster, log: Log, *, in_time: bool) -> set[str]:
    """Return the nodes that have stored a log's last entry. The leader, too, counts only once it is durable (etcd#14370)."""
    term = log.segment.term
    index = log.last
    return {
        node.id
        for node in cluster.nodes.values()
        if node.held.get(term, 0) >= index and not (in_time and node.held_in_time.get(term, index) < index)
    }


def _find_acknowledgers(node: FactServer, index: int) -> set[str]:
    return {peer for peer, (matched, _) in node.matched.items() if matched >= index}


def _explain_older_term(cluster: FactCluster, node: FactServer, index: int) -> Premature:
    evidence = cluster.cite_election(node.term), node.cite_last_commit()
    return Premature(f"the commit of entry {index}", lambda _: safety.explain_older_term_commit(node, index, evidence))


def _explain_too_few_holders(
    cluster: FactCluster, node: FactServer, log: Log, options: list[Membership], holders: set[str]
) -> Premature:
    def build_violation() -> WrongEvent:
        members = options[0]
        others = (cluster.nodes[voter] for voter in sorted({*members.voters, *members.outgoing} & cluster.nodes.keys()))
        shown = safety.cite_acknowledgements(node) or [*filter(None, (other.cite_last_append() for other in others))]
        seen = f"it on {format_voters(tuple(sorted(holders))) if holders else 'no node'}"
        if size := cluster.commit_sizes.get(len(members.voters)):
            reason = Deed(f"commits entry {log.last} without the {size} voters that the trace declares as a quorum")
            expected = f"entry {log.last} on {size} of {format_voters(*members)}"
            return WrongEvent(COMMIT_QUORUM, node.id, reason, "state.commit", expected, seen, shown)
        violation = safety.explain_too_few_holders(node, members, log.last, holders, shown)
        violation.expected = f"entry {log.last} on {format_quorum(*members)}"
        violation.seen = seen
        return violation

    needs = f"entry {log.last} on a majority"
    return Premature(
        needs,
        lambda incomplete: (
            _blame_trace(cluster, node, options, holders, incomplete, needs, is_election=False)
            or _blame_queue(cluster, log, holders, needs)
            or build_violation()
        ),
    )


def _blame_queue(cluster: FactCluster, log: Log, holders: set[str], needs: str) -> Unlogged | None:
    """Return an error about the trace, if the holders are a quorum of a membership that may still wait for the leader's disk."""
    written = Log(log.segment, log.segment.last)
    if not is_chosen(cluster, written.take_prefix(written.find_last_change())):  # The next change has to wait for that one.
        return None
    for members in memberships.list_queued(cluster, log, holders):
        if cluster.can_commit(holders, members):
            return Unlogged(
                f"expected {needs}, but the leader may count by the voters {format_voters(*members)} of an entry that is not "
                "printed yet: print `append` where entries enter its memory, and also print `commit`"
            )
    return None


def _blame_trace(
    cluster: FactCluster,
    node: FactServer,
    options: list[Membership],
    supporters: set[str],
    incomplete: Container[str],
    needs: str,
    *,
    is_election: bool,
) -> Unlogged | None:
    """Return an error about the trace, if missing files or hooks may be why the supporters are no quorum."""
    is_quorum, action = (cluster.can_elect, "become leader") if is_election else (cluster.can_commit, "committed")
    reign = cluster.reigns.get(node.term)
    leader = node.id if reign is None else reign.leader
    lacks_own_write = any(is_quorum({*supporters, leader}, option) for option in options)
    # All nodes run the same code, and an ordered file has all their lines.
    hooks_work = cluster.is_one_ordered_file and bool(supporters - {node.id})

    def has_stored_nothing(name: str) -> bool:
        """Return whether an expected node has stored nothing. For a node that joins later, that would be normal."""
        other = cluster.nodes.get(name)
        return other is not None and name in cluster.expected and not other.held and not other.durable.term

    causes: tuple[tuple[Callable[[str], bool], str], ...] = (
        (lambda voter: voter not in cluster.nodes, "has no facts: give the files of all nodes, with --merge"),
        (lambda voter: voter in incomplete, "has no more facts: copy the files after all nodes have stopped, and flush them"),
        (
            lambda voter: has_stored_nothing(voter) and not lacks_own_write and not hooks_work,
            "has stored nothing: its hooks for term, vote and append, or for stored, are probably missing; "
            f"if they are connected, the library has a bug: node {node.id} has {action} without a quorum",
        ),
    )
    for is_cause, advice in causes:
        for members in options:
            lacking = sorted(voter for voter in {*members.voters, *members.outgoing} - supporters if is_cause(voter))
            if is_quorum({*supporters, *lacking}, members):
                return Unlogged(f"expected {needs}, but node {lacking[0]} {advice}")
    change = node.log.find_last_change()
    if change and Config not in cluster.hooks and node.log.take_prefix(change) not in cluster.declared:
        return Unlogged(
            f"expected {needs}, but no fact contains the membership after entry {change}: the hook for config is probably missing"
        )
    return None
