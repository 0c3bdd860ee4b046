"""Checks the appends and snapshots in a `raft-facts` trace (Raft paper, sections 5.3 and 7).

`steps` calls these functions for each fact that changes a node's log. They rebuild the log and check Log Matching, that a
leader only appends, that no committed entry is deleted, and that a snapshot covers only committed entries. They also record
which entries are durable on which node, so that `quorums` can count them.

All logs share one trie (`trace/log_trie.py`), in which a segment holds consecutive entries of one term.
"""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.systems.raft.facts import damage, memberships, quorums
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, FactServer, Premature, membership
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
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, WrongEvent

_FORGET_EVERY = 4096
"""Payloads that no log has any more are forgotten when snapshots have advanced by so many entries."""


def append(cluster: FactCluster, node: FactServer, fact: Append) -> None:
    """Check and apply an append, which extends the node's log or replaces its end."""
    old = node.log
    entries = fact.entries or ()
    if fact.index == old.last + 1:
        node.log = log = extend_log(cluster, node, old, entries, node.term)
    else:
        log = _replace(cluster, node, fact.index, entries)
    node.log_line = cluster.line
    cluster.checked.add(LEADER_APPEND_ONLY.id if node.role == "StateLeader" else LOG_MATCHING.id)
    if not cluster.defers_writes:
        store(cluster, node, log)
    elif fact.write is not None:
        node.unstored_logs.append((node.validate_write_number(fact.write), log))


def _replace(cluster: FactCluster, node: FactServer, index: int, entries: Sequence[Entry]) -> Log:
    old = node.log
    if index > old.last:
        raise damage.explain_gap(node, index)
    if node.role == "StateLeader":
        reason = Deed(f"replaces entry {index} while it is leader in term {node.term}")
        evidence = (cluster.reigns[node.term].cite_election(), node.cite_last_append())
        raise WrongEvent(LEADER_APPEND_ONLY, node.id, reason, evidence=evidence)
    if index <= node.base:  # what a snapshot covers is not read again
        if entries and index + len(entries) <= node.base + 1:
            return old
        entries = entries[node.base + 1 - index :]
        index = node.base + 1
    log = extend_log(cluster, node, old.take_prefix(index - 1), entries, node.term)
    if (shared := measure_common_prefix(old, log)) < node.commit:
        reason = Deed(f"truncates entry {shared + 1}, which is committed")
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, evidence=(node.cite_last_commit(),))
    if shared < node.durable.log.last:
        _require_conflict(cluster, node, old.take_prefix(shared + 1))
    node.durable.replace(log)
    node.log = log
    update_members(cluster, node)
    return log


def _require_conflict(cluster: FactCluster, node: FactServer, deleted: Log) -> None:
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
    elif deleted.get_last_term() == node.term:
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
        raise CannotBeJudged(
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
        holders = (other for other in cluster.nodes.values() if other.log.has_prefix(rival_entry))
        has_same_predecessor = before.segment is known or (before.segment is known.parent and index == known.start)
        how = "with other data" if has_same_predecessor else "behind other entries"
        reason = Deed(f"has entry {index} of term {term} {how} than the leader of that term has written")
        raise WrongEvent(LOG_MATCHING, node.id, reason, evidence=(next((holder.cite_last_append() for holder in holders), None),))


def _note_change(cluster: FactCluster, node: FactServer, before: Log, log: Log, entry: Entry) -> None:
    """Check and record an entry that changes the membership."""
    declared = None if entry.config is None else membership(entry.config.voters, entry.config.outgoing)
    # The leader's own fact may come later, or lack its role.
    is_new = log.last not in log.segment.changes and not cluster.is_bootstrap(log)
    if node.up and (is_new or node.role == "StateLeader"):
        _require_no_pending_change(cluster, node, before)
        if declared is not None:
            memberships.require_entry_follows(cluster, node, before, declared)
    log.segment.note_change(log.last, ())
    cluster.settled = None
    if declared is not None:
        cluster.known_memberships.add(declared)
        if cluster.declared.setdefault(log, declared) != declared:
            reason = Deed(f"has entry {log.last} of term {entry.term} with other voters than another node")
            raise WrongEvent(LOG_MATCHING, node.id, reason)
    node.members = cluster.declared.get(log) or node.get_membership()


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


def store(cluster: FactCluster, node: FactServer, log: Log) -> None:
    """Record that `log` is durable on the node."""
    durable = node.durable
    durable.log = log
    durable.log_line = cluster.line
    note_held(node, log, node.term)


def note_held(node: FactServer, log: Log, term: int) -> None:
    """Count the node, which is in `term`, as a holder of all entries of `log` from now on."""
    segment = log.segment
    last = log.last
    held = node.held
    while (held_before := held.get(segment.term, 0)) < last:
        held[segment.term] = last
        if segment.term != term:
            node.held_in_time.setdefault(segment.term, held_before)
        if held_before:
            return  # The earlier segments were recorded when this one was first stored.
        last = segment.start - 1
        segment = segment.parent


# ---- snapshots


def apply_snapshot(cluster: FactCluster, node: FactServer, fact: Snapshot) -> None:
    """Check that a snapshot covers only committed entries. It replaces a log that lacks its last entry."""
    covered = find_committed_log(cluster, node, fact.index, fact.term)
    if fact.voters:
        _require_membership(cluster, node, covered, membership(fact.voters, fact.outgoing))
    is_kept = node.log.has_prefix(covered)
    members = cluster.find_membership_after(covered) if fact.voters is None else membership(fact.voters, fact.outgoing)
    if members is not None and (not is_kept or fact.index > (node.applied or 0)):
        cluster.set_membership(node, members)
    if not is_kept:
        node.durable.replace(covered)
        node.log = covered
        node.log_line = cluster.line
    if fact.index > node.commit:
        cluster.commit(node, fact.index, cluster.highest_term)
    node.base = max(node.base, fact.index)
    if fact.restored:
        node.applied = fact.index
        node.applied_line = cluster.line
    elif fact.restored is None:
        node.snapshots = [*(index for index in node.snapshots if index > (node.applied or 0)), fact.index]
    update_members(cluster, node)
    if not cluster.defers_writes:
        store(cluster, node, node.log)
    elif fact.write is not None:
        node.unstored_logs.append((node.validate_write_number(fact.write), node.log))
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
        raise Premature(needs, lambda _: CannotBeJudged(f"expected {needs} before this fact: {advice}"))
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


def _explain_different_starts(node: FactServer) -> CannotBeJudged:
    return CannotBeJudged(
        f"base: expected node {node.id} to start with the same snapshot as the others, or with nothing: "
        "the trace must begin with the cluster's first start"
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


def forget_lost(cluster: FactCluster, node: FactServer) -> None:
    """Forget the entries that a crashed leader has lost and no other node has. It may write others in the same term."""
    segment = node.log.segment
    if not cluster.defers_writes or segment.term is None or not rules.was_elected(cluster, node, segment.term):
        return
    others = (measure_common_prefix(other.log, node.log) for other in cluster.nodes.values() if other is not node)
    last = max(*others, *(holder.held.get(segment.term, 0) for holder in cluster.nodes.values()), 0)
    if last < segment.start:
        del cluster.segments[segment.term]
        segment.parent.children[segment.start, segment.term].remove(segment)
    elif last < segment.last:
        segment.shorten(last)
