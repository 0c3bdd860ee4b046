"""Tracks which writes of a node are durable in a `raft-facts` trace.

A write is printed with a number when it starts, and `stored` lists in `writes` the numbers of those that have ended. A fact
without a number is on disk when it is printed. Only what is durable counts for a quorum, and has to survive a restart.

Two former forms are read too. In a trace without `stored`, every fact is durable. A `stored` without `writes` covers all earlier
facts of its node, or those up to its `write` and `index`.
"""

from collections import deque

from kubeproof.conformance.systems.raft.facts import lines
from kubeproof.conformance.systems.raft.facts.cluster import FactCluster, FactServer, PendingVote, Premature
from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.log_trie import Log, measure_common_prefix
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

# ---- the start of a write


def start_vote(cluster: FactCluster, node: FactServer, fact: lines.Term | lines.Vote, vote: str, what: str) -> None:
    """Note the write of a term, with a vote unless that is empty."""
    pending = node.validate_write_number(fact.write), fact.term, vote, Evidence(cluster.line, what)
    if not cluster.defers_writes or (cluster.lists_writes and fact.write is None):
        _store_vote(cluster, node, pending)
    else:
        node.unstored.append(pending)


def start_append(cluster: FactCluster, node: FactServer, write: int | None) -> None:
    """Note the write that has given the node its present log."""
    if write is not None and cluster.defers_writes:
        node.unstored_logs.append((node.validate_write_number(write), node.log, node.term))
    elif cluster.lists_writes or not cluster.defers_writes:
        store(cluster, node, node.log)


def start_snapshot(cluster: FactCluster, node: FactServer, write: int | None, covered: Log) -> None:
    """Note the write of a snapshot. Libraries keep it apart from the log, so it makes no later entry durable."""
    if not cluster.lists_writes:
        start_append(cluster, node, write)
    elif write is None:
        _store_former_log(cluster, node, covered, node.term)
    else:
        node.unstored_snapshots[node.validate_write_number(write)] = covered


# ---- its end


def handle_stored(cluster: FactCluster, node: FactServer, fact: lines.Stored) -> None:
    """Make the writes durable that the fact covers."""
    cluster.defers_writes = True
    if fact.writes is None:
        _end_earlier_writes(cluster, node, fact)
        return
    cluster.lists_writes = True
    node.ended_writes = fact.writes
    queue = node.unstored_logs
    for write in fact.writes:
        # The fast path, which most writes take: the node's only pending write has given it its present log.
        if len(queue) == 1 and queue[0] == (write, node.log, node.term) and not (node.unstored or node.unstored_snapshots):
            store(cluster, node, queue.pop()[1])
        else:
            _end_write(cluster, node, write)


def _end_write(cluster: FactCluster, node: FactServer, write: int) -> None:
    """End one write. A log has no holes, so entries are durable only together with those before them."""
    for pending in _take_votes(node, write):
        _store_vote(cluster, node, pending, _cite_stored(cluster, node))
    if covered := node.unstored_snapshots.pop(write, None):
        _store_former_log(cluster, node, covered, node.term)
    queue = node.unstored_logs
    position = next((at for at, (number, _, _) in enumerate(queue) if number == write), None)
    if position is None:
        return
    for _ in range(position):
        _store_former_log(cluster, node, *queue.popleft()[1:])
    while queue and queue[0][0] == write:
        _store_former_log(cluster, node, *queue.popleft()[1:])


def _end_earlier_writes(cluster: FactCluster, node: FactServer, fact: lines.Stored) -> None:
    while node.unstored and (fact.write is None or node.unstored[0][0] <= fact.write):
        _store_vote(cluster, node, node.unstored.popleft(), _cite_stored(cluster, node))
    queue = node.unstored_logs
    if fact.write is not None:
        while queue and queue[0][0] <= fact.write:
            _store_former_log(cluster, node, *queue.popleft()[1:])
        node.stored_write = fact.write
        return
    while queue and (fact.index is None or queue[0][1].last <= fact.index):
        _store_former_log(cluster, node, *queue.popleft()[1:])
    log = node.log if fact.index is None else node.log.take_prefix(min(fact.index, node.log.last))
    if log.last > node.durable.log.last:
        store(cluster, node, log)


def undo(cluster: FactCluster, node: FactServer, write: int) -> None:
    """Take back a write that has failed, and the later writes of entries, which depend on it."""
    for _, term, vote, _ in _take_votes(node, write):
        if (term, vote) == (node.term, node.vote) and not cluster.get_stored_vote(node.id, term):
            node.vote = ""
    node.unstored_snapshots.pop(write, None)
    queue = node.unstored_logs
    if all(number != write for number, _, _ in queue):
        return
    while any(number == write for number, _, _ in queue):
        queue.pop()
    before = queue[-1][1] if queue else node.durable.log
    kept = max(measure_common_prefix(before, node.log), node.base)
    forget_lost(cluster, node, kept)
    node.log = node.log.take_prefix(kept)
    node.log_line = cluster.line


def _take_votes(node: FactServer, write: int) -> list[PendingVote]:
    """Remove and return the terms and votes of one write."""
    if not node.unstored:
        return []
    taken = [pending for pending in node.unstored if pending[0] == write]
    node.unstored = deque(pending for pending in node.unstored if pending[0] != write)
    return taken


def _cite_stored(cluster: FactCluster, node: FactServer) -> Evidence:
    return Evidence(cluster.line, f"node {node.id} has stored that")


# ---- what is durable


def _store_vote(cluster: FactCluster, node: FactServer, pending: PendingVote, *stored: Evidence) -> None:
    _, term, vote, written = pending
    node.durable.keep_vote(term, vote, written, *stored)
    if vote:
        count_vote(cluster, node, term, vote, written)


def count_vote(cluster: FactCluster, node: FactServer, term: int, vote: str, where: Evidence) -> None:
    """Record a vote that is durable."""
    cluster.campaigns.add(term)
    safety.count_vote(cluster, term, node.id, vote, where)


def store(cluster: FactCluster, node: FactServer, log: Log) -> None:
    """Record that `log` is durable on the node."""
    durable = node.durable
    durable.log = log
    durable.log_line = cluster.line
    node.note_held(log, node.term)


def _store_former_log(cluster: FactCluster, node: FactServer, log: Log, term: int) -> None:
    """Record that a log is durable, of which a later write may replace a part.

    The write has started in `term`, whose leader may still get the acknowledgement although the node is in a later term now.
    """
    node.note_held(log, term)
    if log.segment is not node.log.segment or log.last > node.log.last:
        log = log.take_prefix(measure_common_prefix(log, node.log))
    node.durable.keep_log(log, cluster.line)


def forget_lost(cluster: FactCluster, node: FactServer, kept: int = 0) -> None:
    """Forget the entries after `kept` that a leader has lost and no other node has. It may write others in the same term."""
    segment = node.log.segment
    if not cluster.defers_writes or segment.term is None or not rules.was_elected(cluster, node, segment.term):
        return
    others = (measure_common_prefix(other.log, node.log) for other in cluster.nodes.values() if other is not node)
    last = max(kept, *others, *(holder.held.get(segment.term, 0) for holder in cluster.nodes.values()))
    if last < segment.start:
        del cluster.segments[segment.term]
        segment.parent.children[segment.start, segment.term].remove(segment)
    elif last < segment.last:
        segment.shorten(last)


def require_stored_before_response(cluster: FactCluster, sender: FactServer, response: Message) -> None:
    """Raise Premature if a granted vote or an acknowledgement arrives before it is stored.

    Unless `stored` lists its writes, it may be printed late, so only a vote that is not even being written is wrong.
    """
    promise = sender.durable.promises.get((response.type, response.to, response.term, False))
    if promise is None:
        return
    if response.type == "MsgVoteResp":
        what = f"its vote in term {response.term}"
        is_pending = _lacks_vote(cluster, sender, response)
    else:
        what = f"entry {response.index}"
        is_pending = (
            cluster.lists_writes
            and cluster.committed.last < response.index <= promise.log.last
            and sender.held.get(promise.log.take_prefix(response.index).segment.term, 0) < response.index
        )
    if is_pending:
        sent = Evidence(promise.line, f"node {sender.id} sends a {response.type} to node {response.to}")
        violation = WrongEvent(DURABLE_STATE, sender.id, Deed(f"responds before it has stored {what}"), evidence=(sent,))
        raise Premature(f"the end of the write of node {sender.id}", lambda _: violation)


def _lacks_vote(cluster: FactCluster, voter: FactServer, grant: Message) -> bool:
    if lines.Vote not in cluster.hooks or cluster.get_stored_vote(voter.id, grant.term) or grant.term in voter.unnamed_votes:
        return False
    if any((term, vote) == (grant.term, grant.to) for _, term, vote, _ in voter.unstored):
        return cluster.lists_writes
    # One deferred write may take a node through a term, with its vote, and into the next. It cannot vote in that term again.
    written = (term for _, term, _, _ in voter.unstored if not cluster.lists_writes)
    return not (cluster.defers_writes and max([voter.durable.term, *written]) > grant.term)
