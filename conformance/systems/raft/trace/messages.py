"""The rules of the Raft trace checker for sending and receiving messages.

A message must carry its sender's id and term, and a received one must have been sent before. etcd sends a response only after
the write that it acknowledges, so its arrival also proves that this write is on disk. After these common checks, `send` and
`receive` pass each type of message to its own rule in `elections` or `replication`.
"""

from collections.abc import Callable, Mapping

from kubeproof.conformance.systems.raft.trace import elections, replication
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.guards import (
    IN_OWN_TERM,
    IS_ADDRESSED,
    VOTE_REQUESTED,
    WAS_SENT,
    WAS_WRITTEN,
    Guard,
)
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.properties import DURABLE_STATE, LEADER_ONLY, MESSAGE_ORIGIN, MONOTONE_TERM
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.sent_messages import fingerprint
from kubeproof.conformance.systems.raft.trace.stable_storage import Restart
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent

_FROM_LEADER = frozenset({"MsgApp", "MsgHeartbeat", "MsgSnap"})
# These leave after the write that they promise.
_PROMISES = frozenset({"MsgAppResp", "MsgVoteResp", "MsgPreVoteResp"})
# Messages between nodes, and a node's responses to itself. Others are local, or may be forwarded in another node's name.
_EXCHANGED = _FROM_LEADER | _PROMISES | {"MsgVote", "MsgPreVote", "MsgHeartbeatResp", "MsgTimeoutNow", "MsgReadIndexResp"}
# Those that bear the sender's own term. (Pre-votes speak of the next one.)
_OF_OWN_TERM = _EXCHANGED - {"MsgPreVote", "MsgPreVoteResp"}

_ON_SEND: Mapping[str, Callable[[Cluster, Node, Message], None]] = {
    "MsgApp": replication.send_append,
    "MsgHeartbeat": replication.send_heartbeat,
    "MsgSnap": replication.send_snapshot,
    "MsgAppResp": replication.send_append_response,
    "MsgVote": elections.send_vote_request,
    "MsgVoteResp": elections.send_vote,
}


def send(cluster: Cluster, node: Node, message: Message) -> None:
    """Check and record a message that is queued. It leaves with the next Ready."""
    kind = message.type
    if kind not in _EXCHANGED:
        return
    if message.from_ != node.id:
        raise WrongEvent(MESSAGE_ORIGIN, node.id, Deed("sends in another node's name"), "message.from", node.id, message.from_)
    if message.term != node.term and kind in _OF_OWN_TERM:
        broken = LEADER_ONLY if kind in _FROM_LEADER else MONOTONE_TERM
        reason = Deed("sends in another term than its own")
        guard = None if message.reject else IN_OWN_TERM.get(kind)
        raise WrongEvent(broken, node.id, reason, "message.term", node.term, message.term, guard=guard)
    rule = _ON_SEND.get(kind)
    if rule is not None:
        rule(cluster, node, message)
    cluster.last_sent[kind, message.from_, message.to] = cluster.line, message
    key = fingerprint(message)
    ready = cluster.sent.get(key)
    if ready is None or (kind in _PROMISES and node.storage.is_lost(ready)):
        cluster.sent.put(key, node.storage.readys + 1)


def receive(cluster: Cluster, node: Node, message: Message) -> None:
    """Check that a received message was sent, and apply it. The node's next event reveals its effect on a follower."""
    kind = message.type
    node.handling = message
    node.handling_line = cluster.line
    if kind not in _EXCHANGED:
        return
    cluster.has_delivery = True
    if message.to != node.id:
        reason = Deed("receives a message that is addressed to another node")
        raise WrongEvent(MESSAGE_ORIGIN, node.id, reason, "message.to", node.id, message.to, guard=IS_ADDRESSED.get(kind))
    ready = cluster.sent.get(fingerprint(message))
    if ready is None and not replication.is_newer_snapshot(cluster, message):
        raise _explain_never_sent(cluster, node, message)
    if ready is not None and kind in _PROMISES:
        _confirm(cluster, message, ready)
        if kind == "MsgVoteResp":
            elections.receive_vote(cluster, node, message)
        elif kind == "MsgAppResp":
            replication.receive_append_response(cluster, node, message)
    elif kind in _FROM_LEADER and message.term >= node.term:
        if message.term == node.term and node.role == "StateFollower":
            replication.apply_leader_message(cluster, node, message)
        else:
            node.pending = message


def _confirm(cluster: Cluster, response: Message, ready: int) -> None:
    """Record that the Ready with which a delivered response left is on its sender's disk."""
    node = cluster.nodes[response.from_]
    restart = node.storage.confirm(ready, cluster.line)
    for other in cluster.alternatives.get(node.id, ()):
        other.storage.confirm(ready, cluster.line)
    if restart is not None:
        raise _explain_broken_promise(node, restart, None if response.reject else WAS_WRITTEN.get(response.type))


def _explain_broken_promise(node: Node, restart: Restart, guard: Guard | None) -> WrongEvent:
    reason = f"node {node.id} sent this response before a restart, which lost what the response acknowledges"
    evidence = (Evidence(restart.line, f"node {node.id} has restarted without it"),)
    expected = "no response before its write"
    got = "one that a crash undid"
    return WrongEvent(DURABLE_STATE, node.id, reason, "message", expected, got, evidence, guard)


def _explain_never_sent(cluster: Cluster, node: Node, message: Message) -> WrongEvent:
    if message.from_ not in cluster.nodes:
        raise CannotBeJudged(
            f"message.from: node {node.id} receives a {message.type} from node {message.from_}, which has no event before; "
            "expected the events of all nodes, in order (kubeproof check --merge joins the files of several nodes)"
        )
    reason = Deed(f"receives a {message.type} from node {message.from_} that was not sent before")
    guard = _find_unsent_guard(cluster, message)
    if (last := cluster.last_sent.get((message.type, message.from_, message.to))) is None:
        expected = "none, since none of this kind was sent"
        return WrongEvent(MESSAGE_ORIGIN, node.id, reason, "message", expected, _describe_message(message), guard=guard)
    line, sent = last
    expected = f"one that was sent, such as {_describe_message(sent)}"
    evidence = (Evidence(line, f"node {message.from_} sends {_describe_message(sent)} to node {message.to}"),)
    return WrongEvent(MESSAGE_ORIGIN, node.id, reason, "message", expected, _describe_message(message), evidence, guard)


def _find_unsent_guard(cluster: Cluster, message: Message) -> Guard | None:
    """Return the guard that an unsent message breaks. The specification accepts a vote request that went to any node."""
    if message.type != "MsgVote":
        return WAS_SENT.get(message.type)
    requested = (message.from_, message.term, message.index, message.log_term) in cluster.vote_requests
    return None if requested else VOTE_REQUESTED


def _describe_message(message: Message) -> str:
    """Describe a message by its fields, without those that are 0."""
    count = len(message.entries) if message.entry_count is None else message.entry_count
    fields = {
        "term": message.term,
        "log_term": message.log_term,
        "index": message.index,
        "entries": count,
        "commit": message.commit,
        "reject_hint": message.reject_hint,
        "snapshot": 0 if message.snapshot is None else message.snapshot.index,
    }
    shown = " ".join(f"{name} {value}" for name, value in fields.items() if value)
    return f"{message.type} ({shown}{', rejecting' if message.reject else ''})"
