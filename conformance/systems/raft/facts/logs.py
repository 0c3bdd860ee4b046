"""Checks the appends and snapshots in a `raft-facts` trace (Raft paper, sections 5.3 and 7).

`steps` calls these functions for each fact that changes a node's log. They rebuild the log and check Log Matching, that a
leader only appends, that no committed entry is deleted, and that a snapshot covers only committed entries. `writes` records
which entries are durable on which node, so that `quorums` can count them.

All logs share one trie (`trace/log_trie.py`), in which a segment holds consecutive entries of one term.
"""

from collections.abc import Sequence

from kubeproof.conformance.systems.raft.facts import damage, memberships, quorums, votes, writes
from kubeproof.conformance.systems.raft.facts.cluster import Discarded, FactCluster, FactServer, Premature, Unlogged, membership
from kubeproof.conformance.systems.raft.facts.lines import Append, Entry, Snapshot
from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log, measure_common_prefix, new_tuple
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    CONFIG_CHANGE,
    LEADER_APPEND_ONLY,
    LOG_MATCHING,
    ONE_CHANGE_AT_A_TIME,
    STATE_MACHINE_SAFETY,
)
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

_FORGET_EVERY = 4096
"""Payloads that no log has any more are forgotten when snapshots have advanced by so many entries."""


def append(cluster: FactCluster, node: FactServer, fact: Append) -> None:
    """Check and apply an append, which extends the node's log or replaces its end."""
    old = node.log
    index = fact.index
    entries = fact.entries or ()
    if index <= node.base:  # A snapshot may overtake the queue of entries, also on a leader. What it covers is not read again.
        if entries and index + len(entries) <= node.base + 1:
            return
        entries = entries[node.base + 1 - index :]
        index = node.base + 1
    if index == old.last + 1:
        node.log = log = extend_log(cluster, node, old, entries, node.term)
    else:
        log = _replace(cluster, node, index, entries)
    node.log_line = cluster.line
    cluster.checked.add(LEADER_APPEND_ONLY.id if node.role == "StateLeader" else LOG_MATCHING.id)
    if cluster.defers_writes:
        writes.start_append(cluster, node, fact.write)
    else:
        writes.store(cluster, node, log)
    if log.segment.term != node.term or cluster.open_doubts:
        votes.note_append(cluster, node, old)


def _replace(cluster: FactCluster, node: FactServer, index: int, entries: Sequence[Entry]) -> Log:
    old = node.log
    if index > old.last:
        raise damage.explain_gap(node, index)
    may_precede_term = not entries and not cluster.defers_writes
    is_for_later_leader = may_precede_term and _conflicts_with_later_term(cluster, node, old.take_prefix(index))
    if is_for_later_leader:
        node.role = "StateFollower"
    if node.role == "StateLeader":
        reason = Deed(f"replaces entry {index} while it is leader in term {node.term}")
        evidence = (cluster.reigns[node.term].cite_election(), node.cite_last_append())
        violation = WrongEvent(LEADER_APPEND_ONLY, node.id, reason, evidence=evidence)
        raise Premature("a leader of a later term", lambda _: violation) if may_precede_term else violation
    log = extend_log(cluster, node, old.take_prefix(index - 1), entries, node.term)
    if (shared := measure_common_prefix(old, log)) < node.commit:
        reason = Deed(f"truncates entry {shared + 1}, which is committed")
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_commit(),))
    if shared < node.durable.log.last:
        _require_conflict(cluster, node, old.take_prefix(shared + 1), is_for_later_leader=is_for_later_leader)
    node.durable.replace(log)
    node.log = log
    update_members(cluster, node)
    return log


def _conflicts_with_later_term(cluster: FactCluster, node: FactServer, entry: Log) -> bool:
    """Return whether a leader of a later term may lack an entry.

    In a trace without `stored`, a truncation is printed before its write, and a new term in the same write only afterwards.
    """
    return any(other.term > node.term and not other.log.has_prefix(entry) for other in cluster.nodes.values())


def _require_conflict(cluster: FactCluster, node: FactServer, deleted: Log, *, is_for_later_leader: bool) -> None:
    """A stored entry is deleted only if it conflicts with the log of the leader (Raft paper, figure 2, AppendEntries, rule 3).

    That log has the entries of the leader's own term, and all that were committed up to it. A log that lacks the last committed
    entry may be discarded, as openraft does before it installs a snapshot: a quorum without this node has all that counts.
    """
    if cluster.is_bootstrap(deleted) or not node.log.has_prefix(cluster.committed):
        return
    # A write that was queued may still follow the leader of the term before.
    committed = cluster.find_commit_before(node.term if cluster.defers_writes else node.term + 1)
    if committed is not None and deleted.last <= committed.index:
        reason = Deed(f"deletes entry {deleted.last}, which is committed")
        violation = WrongEvent(
            STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_append(), cluster.cite_last_commit())
        )
    elif deleted.get_last_term() == node.term and not is_for_later_leader:
        reason = Deed(f"deletes entry {deleted.last} of its own term {node.term}, which cannot conflict with the leader's log")
        violation = WrongEvent(LOG_MATCHING, node.id, reason, evidence=(node.cite_last_append(),))
    else:
        return
    raise Premature(f"the commit of an entry that node {node.id} lacks", lambda _: violation)


def extend_log(cluster: FactCluster, node: FactServer, log: Log, entries: Sequence[Entry], term: int | None) -> Log:
    """Return `log` with the entries appended. Check Log Matching, and that no entry has a term above `term`."""
    segment = log.segment
    last = log.last
    for entry in entries:
        if not cluster.has_compared_data and entry.data is not None:
            cluster.note_data(last + 1, entry.term)
        # The fast path: an ordinary entry that continues the current segment.
        if entry.term == segment.term and entry.config is None is entry.changes and segment.match_payload(last + 1, entry.data):
            last += 1
            if last > segment.last:
                segment.last = last
            continue
        before = Log(segment, last)
        log = before.append(entry.term, entry.data)
        if log.segment is not segment:
            _start_segment(cluster, node, before, log, term)
        if entry.config is not None or entry.changes is not None:
            _note_change(cluster, node, before, log, entry)
        segment, last = log
    return new_tuple(Log, (segment, last))


def _start_segment(cluster: FactCluster, node: FactServer, before: Log, log: Log, own_term: int | None) -> None:
    """Check an entry that starts a segment. A term has only one leader, so a second segment of a term breaks Log Matching."""
    term = log.get_last_term() or 0
    index = log.last
    if own_term is not None and term > max(own_term, 1):
        raise Unlogged(
            f"entries: expected a term of at most {own_term}, that of node {node.id}, got {term}: "
            "the hook for term is probably missing, or prints after that for append"
        )
    if index == 1 and cluster.snapshot_before is not None:
        raise _explain_different_starts(node)
    if term < (before.get_last_term() or 0):
        reason = Deed(f"has entry {index} of term {term} behind one of term {before.get_last_term()}")
        raise WrongEvent(LOG_MATCHING, node.id, reason, evidence=(node.cite_last_append(),))
    known = cluster.segments.setdefault(term, log.segment)
    if known is not log.segment:
        rival_entry = Log(known, min(max(index, known.start), known.last))
        holder = next((other for other in cluster.nodes.values() if other.log.has_prefix(rival_entry)), None)
        has_same_predecessor = before.segment is known or (before.segment is known.parent and index == known.start)
        how = "with other data" if has_same_predecessor else "behind other entries"
        reason = Deed(f"has entry {rival_entry.last} of term {term} {how} than the leader of that term has written")
        if holder is not None and holder is not node and _is_sole_author(cluster, node, rival_entry):
            violation = WrongEvent(
                LOG_MATCHING, holder.id, reason, evidence=(cluster.cite_election(term), _cite_write(cluster, log))
            )
            violation.line = holder.log_line
            violation.happened = f"node {holder.id} appends entries of term {term}, in which it is not the leader"
            raise violation
        reason = Deed(f"has entry {index} of term {term} {how} than the leader of that term has written")
        raise WrongEvent(LOG_MATCHING, node.id, reason, evidence=(holder.cite_last_append() if holder else None,))


def _is_sole_author(cluster: FactCluster, node: FactServer, rival_entry: Log) -> bool:
    """Return whether the node is the leader of an entry's term, and certainly has never written that entry."""
    reign = cluster.reigns.get(node.term)
    return (
        reign is not None
        and reign.leader == node.id
        and reign.line > node.start_line
        and rival_entry.segment.term == node.term
        and not node.log.has_prefix(rival_entry)
    )


def _cite_write(cluster: FactCluster, log: Log) -> Evidence:
    return Evidence(cluster.line, f"the leader appends its own entry {log.last}")


def _note_change(cluster: FactCluster, node: FactServer, before: Log, log: Log, entry: Entry) -> None:
    """Check and record an entry that changes the membership."""
    declared = None if entry.config is None else membership(entry.config.voters, entry.config.outgoing)
    # The leader's own fact may come later, or lack its role.
    is_new = log.last not in log.segment.changes and not cluster.is_bootstrap(log)
    if node.up and (is_new or node.role == "StateLeader"):
        _require_change_allowed(cluster, node, before, log, declared)
    log.segment.note_change(log.last, ())
    cluster.settled = None
    if declared is not None:
        cluster.known_memberships.add(declared)
        if cluster.declared.setdefault(log, declared) != declared:
            reason = Deed(f"has entry {log.last} of term {entry.term} with other voters than another node")
            raise WrongEvent(LOG_MATCHING, node.id, reason)
    node.members = cluster.declared.get(log) or node.get_membership()


def _require_change_allowed(cluster: FactCluster, node: FactServer, before: Log, log: Log, new: Membership | None) -> None:
    """Check a new membership entry. A leader of Ratis, JRaft or NuRaft starts its term with one that changes nothing."""
    if new is None:
        if log.segment is before.segment:
            _require_no_pending_change(cluster, node, before)
        return
    old = memberships.find_membership(cluster, node, before)
    if new == old:
        return
    _require_no_pending_change(cluster, node, before)
    memberships.require_succession(cluster, node, old, new)
    if len(old.voters) > 1 and not old.outgoing and not new.outgoing:
        _require_commit_in_term(cluster, node, log)


def _require_commit_in_term(cluster: FactCluster, node: FactServer, change: Log) -> None:
    """A change of one voter that counts from its append waits for a commit in its term (Ongaro, raft-dev, July 2015).

    Otherwise the change of a former leader may still win, and the quorums of the two need not overlap.
    """
    segment = change.segment
    term = segment.term or 0
    if all(earlier >= term for earlier in cluster.campaigns):
        return
    if change.last > segment.start and quorums.is_chosen(cluster, Log(segment, segment.start)):
        return
    reason = Deed(f"appends a membership change in entry {change.last} before an entry of term {term} is committed")
    violation = WrongEvent(ONE_CHANGE_AT_A_TIME, node.id, reason, evidence=(cluster.cite_election(term),))
    raise Premature(f"an entry of term {term} on a majority", lambda _: violation)


def _require_no_pending_change(cluster: FactCluster, node: FactServer, log: Log) -> None:
    pending = log.find_last_change()
    cluster.checked.add(ONE_CHANGE_AT_A_TIME.id)
    if pending and not quorums.is_chosen(cluster, log.take_prefix(pending), in_time=True):
        raise Premature(
            f"entry {pending} on a majority",
            lambda _: rules.explain_second_change(cluster, node, pending, node.cite_last_append()),
        )


def update_members(cluster: FactCluster, node: FactServer) -> None:
    """Recompute the node's effective membership after its log or its reported membership has changed."""
    node.members = cluster.find_declared_membership(node.log) or node.get_membership()


# ---- snapshots


def apply_snapshot(cluster: FactCluster, node: FactServer, fact: Snapshot) -> None:
    """Check that a snapshot covers only committed entries. It replaces a log that lacks its last entry."""
    covered = find_committed_log(cluster, node, fact.index, fact.term)
    is_kept = node.log.has_prefix(covered)
    if is_kept and fact.restored is False:
        memberships.note_reached(cluster, node, fact.index)
    if fact.voters:
        _require_membership(cluster, node, covered, membership(fact.voters, fact.outgoing))
    if not is_kept and not covered.has_prefix(node.log):
        what = f"node {node.id} installs a snapshot of entry {fact.index} of term {fact.term}, which contradicts its log"
        node.discarded = Discarded(node.log, node.members, covered, Evidence(cluster.line, what))
    members = cluster.find_membership_after(covered) if fact.voters is None else membership(fact.voters, fact.outgoing)
    if members is not None and (not is_kept or fact.index > (node.applied or 0)):
        cluster.set_membership(node, members)
    if not is_kept:
        node.durable.replace(covered)
        node.log = covered
        node.log_line = cluster.line
        votes.forget_candidacy(cluster, node)
    if fact.index > node.commit:
        cluster.commit(node, fact.index, cluster.highest_term)
    node.base = max(node.base, fact.index)
    if fact.restored:
        node.applied = fact.index
        node.applied_line = cluster.line
    elif fact.restored is None:
        node.snapshots = [*(index for index in node.snapshots if index > (node.applied or 0)), fact.index]
    update_members(cluster, node)
    writes.start_snapshot(cluster, node, fact.write, covered)
    if fact.digest is not None:
        cluster.machines.compare_digest(node.id, fact.index, fact.digest)
    forget_compacted(cluster, fact.index)


def _require_membership(cluster: FactCluster, node: FactServer, covered: Log, own: Membership) -> None:
    """A snapshot has the membership as of its last entry (Raft paper, section 7)."""
    change = covered.find_last_change()
    expected = cluster.find_membership_after(covered)
    if expected is None:
        return
    cluster.checked.add(CONFIG_CHANGE.id)
    if own != expected:
        voters = f"the voters {format_voters(*own)}, but entry {change} has made them {format_voters(*expected)}"
        raise WrongEvent(CONFIG_CHANGE, node.id, Deed(f"has a snapshot of entry {covered.last} with {voters}"))


def require_tail_discarded(cluster: FactCluster, node: FactServer, base: Log, entries: Sequence[Entry]) -> None:
    """A snapshot replaces the whole of a log that contradicts it (Raft paper, figure 13, rule 7).

    Only a restart shows what the node has kept, but the wrong step is the installation.
    """
    discarded = node.discarded
    if discarded is None or discarded.covered != base or discarded.log.last <= base.last or not entries:
        return
    tail = discarded.log.take_prefix(base.last + 1)
    if entries[0].term != tail.get_last_term():
        return
    entry = f"entry {tail.last} of term {entries[0].term}"
    reason = Deed(f"keeps {entry} behind a snapshot that contradicts its log, instead of discarding the whole log")
    restart = Evidence(cluster.line, f"node {node.id} restarts with that snapshot and {entry}")
    violation = WrongEvent(LOG_MATCHING, node.id, reason, evidence=(restart,))
    violation.line, violation.happened = discarded.snapshot
    raise violation


def find_committed_log(cluster: FactCluster, node: FactServer, index: int, term: int) -> Log:
    """Return the committed log that ends with an entry. Raise Premature if it is unknown, or not known to be committed."""
    if index <= cluster.committed.last:
        log = cluster.committed.take_prefix(index)
        if log.get_last_term() not in (None, term):
            reason = Deed(
                f"takes entry {index} of term {term} for committed, but that of term {log.get_last_term()} is committed"
            )
            raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(cluster.cite_last_commit(),))
        return log
    segment = cluster.segments.get(term)
    if segment is None or not segment.start <= index <= segment.last:
        needs = f"an append of entry {index} of term {term}"
        advice = "a node or its hook for append is probably missing, or the trace does not begin with the cluster's first start"
        raise Premature(needs, lambda _: Unlogged(f"expected {needs} before this fact: {advice}"))
    quorums.require_chosen(cluster, node, Log(segment, index))
    return Log(segment, index)


def resolve_first_snapshot(cluster: FactCluster, node: FactServer, index: int, term: int) -> Log:
    """Return the log of the snapshot with which a node first starts. The snapshot may be older than the trace."""
    if cluster.snapshot_before is None and not cluster.segments:
        cluster.snapshot_before = cluster.resolve_initial_snapshot(node.id, index)
        cluster.snapshot_before.segment.learn_term(index, term)
    if cluster.snapshot_before is not None and index < cluster.snapshot_before.last:
        raise _explain_different_starts(node)
    return find_committed_log(cluster, node, index, term)


def _explain_different_starts(node: FactServer) -> Unlogged:
    return Unlogged(
        f"base: expected node {node.id} to start with the same snapshot as the others, or with nothing: "
        "the trace does not begin with the cluster's first start"
    )


def forget_compacted(cluster: FactCluster, through: int) -> None:
    """Forget the payloads up to a snapshot, except those in the logs of other nodes."""
    kept = [range(node.base + 1, min(node.log.last, through) + 1) for node in cluster.nodes.values()]
    if through - cluster.forgotten_through < max(_FORGET_EVERY, *(len(indexes) // 2 for indexes in kept)):
        return
    cluster.forgotten_through = through
    for segment in cluster.segments.values():
        if segment.start <= through:
            segment.forget_payloads(through, [indexes for indexes in kept if indexes])
