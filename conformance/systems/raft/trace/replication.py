"""The rules of the Raft trace checker for log replication, commits and snapshots (Raft paper, sections 5.3, 5.4.2 and 7).

A leader may send only entries of its own log, a follower may acknowledge only entries that match the leader's, and a commit
needs a quorum of acknowledgements. A trace does not contain whole logs, so these functions also rebuild them: a leader's from
the entries that it announces, and a follower's by applying each received append as etcd would.

To "announce" an entry is to emit the `replicate` or `change_conf` event, which precedes the append itself.
"""

from collections import deque

from kubeproof.conformance.systems.raft.trace import membership, safety
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    ACKNOWLEDGEMENTS,
    ACKNOWLEDGES_APPEND,
    ACKNOWLEDGES_OWN_ENTRY,
    APPEND_HAS_ENTRIES,
    APPEND_HAS_PREVIOUS,
    APPEND_TELLS_COMMIT,
    CONFLICT,
    HEARTBEAT_TELLS_COMMIT,
    HEARTBEAT_WITHIN_MATCH,
    LEADER_COMMITS,
    LEADER_PROPOSES,
    LEADER_SENDS_APPEND,
    LEADER_SENDS_HEARTBEAT,
    LEADER_SENDS_SNAPSHOT,
    LEARNS_WHAT_APPEND_TELLS,
    LEARNS_WHAT_HEARTBEAT_TELLS,
    LEARNS_WHAT_MATCHES,
    LEARNS_WITHIN_APPEND,
    NEXT_INDEX,
    PREVIOUS_MATCHES,
    SNAPSHOT_IS_COMMITTED,
    Guard,
)
from kubeproof.conformance.systems.raft.trace.ledger import Ledger, Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import Node, Replica
from kubeproof.conformance.systems.raft.trace.properties import (
    COMMIT_QUORUM,
    LEADER_APPEND_ONLY,
    LOG_MATCHING,
    STATE_MACHINE_SAFETY,
)
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyConfChange, ChangeConfArgs, Event, Message
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

# ---- the leader's log


def announce(cluster: Ledger, node: Replica, index: int | None, payload: str | None) -> None:
    """Record that a leader is about to append an entry."""
    safety.require_leader(cluster, node, "announces an entry", LEADER_PROPOSES)
    node.announced.append((index, payload))


def announce_change(cluster: Cluster, node: Node, change: ChangeConfArgs) -> None:
    """Record that a leader is about to append a membership change, which it may still drop as too large."""
    guards = membership.classify_proposal(change)
    safety.require_leader(cluster, node, "announces a membership change", guards.is_leader)
    membership.require_one_at_a_time(cluster, node, guards.none_pending)
    node.announced_changes.append(tuple((single.type, single.node) for single in change.changes))


def append_announced(cluster: Ledger, node: Replica, last: int) -> None:
    """Extend the leader's log to the index `last` with the entries that it has announced.

    There may be one more: an entry that leaves a joint membership is not announced, nor is a change that affects no voter or
    learner. An announced change may be dropped for its size, but all other entries must be there (etcd raft.go, appendEntry).
    """
    entries = len(node.announced)
    changes = len(node.announced_changes)
    first = node.log.last + 1
    grown = last - first + 1
    if not entries <= grown <= entries + changes + 1:
        reason = "the leader's log does not grow by what it announced"
        expected = f"{first - 1 + entries} to {first + entries + changes}"
        guard = NEXT_INDEX if last < node.log.last else None
        raise WrongEvent(LEADER_APPEND_ONLY, node.id, reason, "state.last_index", expected, last, guard=guard)
    if grown != entries + changes:
        cluster.assumptions += 1
    kept_changes = node.announced_changes[max(0, entries + changes - grown) :]
    changes_left = grown - entries
    with_index = {index: payload for index, payload in node.announced if index is not None}
    without_index = deque(payload for index, payload in node.announced if index is None)
    for index in range(first, last + 1):
        if index in with_index:
            node.log = node.log.append(node.term, with_index[index])
        elif without_index and not changes_left:
            node.log = node.log.append(node.term, without_index.popleft())
        else:
            # A membership change. Its position among the entries of one proposal is unknown.
            node.log = node.log.append(node.term)
            node.log.segment.note_change(index, kept_changes.pop(0) if kept_changes else (), index + len(without_index))
            changes_left -= 1
    node.announced = []
    node.announced_changes = []
    cluster.reigns[node.term].log = node.log


# ---- what a leader sends


def send_append(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that an append's previous entry, entries and commit index agree with the leader's own state."""
    safety.require_leader(cluster, node, "sends an append", LEADER_SENDS_APPEND)
    last = compute_last_index(message)
    if last > node.log.last:
        reason = Deed("sends entries that it does not have")
        guard = APPEND_HAS_ENTRIES if last > message.index else APPEND_HAS_PREVIOUS
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.entries", f"up to {node.log.last}", last, guard=guard)
    previous = node.log.take_prefix(message.index)
    term = previous.get_last_term()
    if term is None:
        cluster.assumptions += 1
        previous.segment.learn_term(message.index, message.log_term)
    elif term != message.log_term:
        reason = Deed("names a false previous term")
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.log_term", term, message.log_term, guard=APPEND_HAS_PREVIOUS)
    if message.entries:
        require_own_entries(node, node.log, message)
    if message.commit > node.commit:
        reason = Deed("sends a commit index beyond its own commit index")
        expected = f"at most {node.commit}"
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, "message.commit", expected, message.commit, guard=APPEND_TELLS_COMMIT)


def compute_last_index(message: Message) -> int:
    """Return the index of an append's last entry, or its previous index if it is empty."""
    return message.index + (len(message.entries) if message.entry_count is None else message.entry_count)


def require_own_entries(node: Replica, log: Log, message: Message) -> None:
    """Require that the entries of an append are those of the sender's log."""
    for index, entry in enumerate(message.entries, message.index + 1):
        own = log.take_prefix(index)
        if own.get_last_term() not in (None, entry.term) or not own.segment.match_payload(index, entry.payload):
            reason = Deed("sends an entry that differs from its own")
            expected = safety.describe_entry(index, own.get_last_term(), own.segment.get_payload(index))
            got = safety.describe_entry(index, entry.term, entry.payload)
            raise WrongEvent(
                LOG_MATCHING, node.id, reason, "message.entries", expected, got, guard=APPEND_HAS_ENTRIES, index=index
            )


def send_heartbeat(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that a heartbeat commits only entries that its receiver is known to have (etcd raft.go, sendHeartbeat)."""
    safety.require_leader(cluster, node, "sends a heartbeat", LEADER_SENDS_HEARTBEAT)
    matched, line = node.matched.get(message.to, (0, 0))
    if message.commit > min(matched, node.commit):
        known = Evidence(line, f"node {message.to} has acknowledged up to index {matched}") if line else None
        reason = "a heartbeat commits more than its receiver has acknowledged and its sender has committed"
        expected = f"at most {min(matched, node.commit)}"
        guard = HEARTBEAT_TELLS_COMMIT if message.commit > node.commit else HEARTBEAT_WITHIN_MATCH
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, "message.commit", expected, message.commit, (known,), guard)


def is_newer_snapshot(cluster: Cluster, message: Message) -> bool:
    """Return whether a sent snapshot was replaced in transit by one of more committed entries, as etcd's server does."""
    first = cluster.sent_snapshots.get((message.from_, message.to, message.term))
    snapshot = message.snapshot
    if message.type != "MsgSnap" or first is None or snapshot is None:
        return False
    cluster.assumptions += 1
    return first < snapshot.index <= cluster.committed.last


def send_snapshot(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that a snapshot covers only committed entries."""
    safety.require_leader(cluster, node, "sends a snapshot", LEADER_SENDS_SNAPSHOT)
    index = 0 if message.snapshot is None else message.snapshot.index
    if index > node.commit:
        reason = "a snapshot covers entries that are not committed"
        field = "message.snapshot.index"
        expected = f"at most {node.commit}"
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, reason, field, expected, index, guard=SNAPSHOT_IS_COMMITTED)
    link = message.from_, message.to, message.term
    cluster.sent_snapshots[link] = min(index, cluster.sent_snapshots.get(link, index))


# ---- what a follower does with it


def apply_leader_message(cluster: Cluster, node: Node, message: Message) -> None:
    """Apply a leader's message to a follower of its term."""
    if message.type == "MsgApp":
        _take_append(cluster, node, message)
    elif message.type == "MsgHeartbeat":
        _learn_commit(cluster, node, message, message.commit)
    elif message.snapshot is not None:
        log = cluster.get_leader_log(message.term)
        node.offered = log.take_prefix(message.snapshot.index) if message.snapshot.index <= log.last else None


def _take_append(cluster: Cluster, node: Node, message: Message) -> None:
    """Accept the entries if the logs match before them. They replace any of the follower's that conflict."""
    if message.index < node.commit:
        return
    log = cluster.get_leader_log(message.term)
    last = compute_last_index(message)
    if last > log.last or message.index > node.log.last or node.log.take_prefix(message.index) != log.take_prefix(message.index):
        return
    sent = log.take_prefix(last)
    if not node.log.has_prefix(sent):
        node.log = sent
    _learn_commit(cluster, node, message, min(message.commit, last))


def _learn_commit(cluster: Cluster, node: Node, message: Message, index: int) -> None:
    if node.commit < index <= node.log.last:
        cluster.commit(node, index, message.term, "message.commit")
        node.commit = index


def find_guard_broken_by_log(cluster: Cluster, node: Node, last: int) -> Guard | None:
    """Return the guard that a follower breaks by reporting the last index `last` after the current append."""
    message = _get_current_append(node)
    if message is None or compute_last_index(message) != last:
        return None
    if not _has_previous(node, message):
        return PREVIOUS_MATCHES
    sent = cluster.get_leader_log(message.term)
    return CONFLICT if last <= sent.last and node.log.has_prefix(sent.take_prefix(last)) else None


def find_guard_broken_by_commit(node: Node, commit: int) -> Guard | None:
    """Return the guard that a follower breaks by reporting a higher commit index than the current message allows."""
    heartbeat = node.handling
    if heartbeat is not None and heartbeat.type == "MsgHeartbeat" and heartbeat.term == node.term:
        return LEARNS_WHAT_HEARTBEAT_TELLS if commit > heartbeat.commit else None
    message = _get_current_append(node)
    if message is None:
        return None
    if not _has_previous(node, message):
        return LEARNS_WHAT_MATCHES
    if commit > message.commit:
        return LEARNS_WHAT_APPEND_TELLS
    return LEARNS_WITHIN_APPEND if commit > compute_last_index(message) else None


def _get_current_append(node: Node) -> Message | None:
    message = node.handling
    return message if message is not None and message.type == "MsgApp" and message.term == node.term else None


def _has_previous(node: Node, message: Message) -> bool:
    return message.index <= node.log.last and node.log.take_prefix(message.index).get_last_term() in (None, message.log_term)


def decide_snapshot(cluster: Cluster, node: Node, event: Event) -> None:
    """Infer from the next event whether a received snapshot was restored, only advanced the commit index, or was ignored."""
    offered = node.offered
    node.offered = None
    state = event.state
    if offered is None or offered.last <= node.commit:
        return
    index = offered.last
    commit_fits = state is None or state.commit is None or state.commit == index
    shows_restored = state is not None and state.commit == state.last_index == index
    if node.reports_stored_membership and node.log.last == index:
        shows_restored = False  # It would report a restore, so it has committed its own conflicting entries.
    if node.log.has_prefix(offered):
        if commit_fits:
            node.commit = index
    elif commit_fits and (isinstance(event, ApplyConfChange) or shows_restored):
        node.log = offered
        node.commit = index
        node.snapshot_index = index
        membership.restore(node)
    cluster.commit(node, node.commit, node.term)


# ---- acknowledgements and commitment


def send_append_response(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that an acknowledged log matches the leader's, or that a rejection's hint names an entry of the node's own log."""
    if message.reject:
        _require_own_hint(cluster, node, message)
        return
    if message.index == 0:
        return
    if message.to != node.id and message.term not in cluster.reigns:
        reason = Deed("acknowledges entries in a term without a leader")
        evidence = (_cite_request(node),)
        expected = "a term with a leader"
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.term", expected, message.term, evidence, ACKNOWLEDGES_APPEND)
    leader_log = node.log if message.to == node.id else cluster.get_leader_log(message.term)
    index = message.index
    if index > node.log.last or index > leader_log.last:
        reason = Deed("acknowledges entries that no leader sent")
        guard = ACKNOWLEDGES_APPEND
        if index > node.log.last:
            reason = Deed("acknowledges entries that it does not have")
            guard = ACKNOWLEDGES_OWN_ENTRY
        expected = f"at most {min(node.log.last, leader_log.last)}"
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.index", expected, index, (_cite_request(node),), guard)
    if node.log.take_prefix(index) != leader_log.take_prefix(index):
        reason = Deed("acknowledges entries that differ from the leader's")
        expected = f"the leader's entry {index} of term {leader_log.take_prefix(index).get_last_term()}"
        got = f"its own of term {node.log.take_prefix(index).get_last_term()}"
        evidence = (_cite_request(node),)
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.index", expected, got, evidence, ACKNOWLEDGES_OWN_ENTRY)


def _require_own_hint(cluster: Cluster, node: Node, message: Message) -> None:
    hint = message.reject_hint
    term = message.log_term
    if hint > node.log.last:
        reason = Deed("names an entry that it does not have")
        raise WrongEvent(
            LOG_MATCHING, node.id, reason, "message.reject_hint", f"at most {node.log.last}", hint, (_cite_request(node),)
        )
    own = node.log.take_prefix(hint)
    if own.get_last_term() is None:
        cluster.assumptions += 1
    elif term not in (0, own.get_last_term()):
        reason = Deed(f"names a false term of its entry {hint}")
        raise WrongEvent(LOG_MATCHING, node.id, reason, "message.log_term", own.get_last_term(), term, (_cite_request(node),))


def _cite_request(node: Node) -> Evidence | None:
    request = node.handling
    if request is None:
        return None
    return Evidence(
        node.handling_line, f"node {node.id} receives {request.type} from node {request.from_}, index {request.index}"
    )


def receive_append_response(cluster: Cluster, node: Node, message: Message) -> None:
    """Record up to which index a follower has acknowledged the leader's log."""
    if node.role != "StateLeader" or message.term != node.term or message.reject:
        return
    if message.index > node.matched.get(message.from_, (0, 0))[0]:
        node.matched[message.from_] = message.index, cluster.line


def evaluate_commit(cluster: Cluster, node: Node, index: int) -> None:
    """Check that a leader advances its commit index only to an entry of its own term that a quorum has acknowledged."""
    safety.require_leader(cluster, node, "evaluates a commit index", LEADER_COMMITS)
    if index <= node.commit:
        return
    acknowledged = safety.cite_acknowledgements(node)
    safety.require_entry_of_own_term(node, index, acknowledged)
    holders = {peer for peer, (matched, _) in node.matched.items() if matched >= index}
    if broken_guard := node.find_missing_quorum(holders, ACKNOWLEDGEMENTS):
        raise safety.explain_too_few_holders(
            node, Membership(node.voters, node.outgoing), index, holders, acknowledged, broken_guard
        )
    cluster.commit(node, index, node.term)
    node.commit = index
