"""Checks the messages in a Raft trace against the paper's rules, and ignores whatever else a library puts into them.

For example, a vote is granted only to an up-to-date candidate that requested it, and an acknowledgement covers only entries
that match the leader's. Received votes and acknowledgements are recorded, so that quorums can be counted. The checkers of Runs
(`runs`) and of `raft-facts` both call `send` and `receive`.

A thread may send a message after its node has entered a later term, so each message is checked against its own term.
"""

from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.paper.cluster import PaperCluster, Server
from kubeproof.conformance.systems.raft.paper.durable import Promise
from kubeproof.conformance.systems.raft.trace import safety
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.properties import (
    DURABLE_STATE,
    LEADER_ONLY,
    LOG_MATCHING,
    MESSAGE_ORIGIN,
    VOTE_UP_TO_DATE,
)
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.trace.violation import Deed, Evidence, WrongEvent

FROM_LEADER = frozenset({"MsgApp", "MsgHeartbeat", "MsgSnap"})
RESPONSES = frozenset({"MsgVoteResp", "MsgAppResp"})
CHECKED_TYPES = FROM_LEADER | RESPONSES | {"MsgVote"}


def send(cluster: PaperCluster, node: Server, message: Message) -> None:
    """Check a message that is sent or queued, and record what it promises. Its type must be in `CHECKED_TYPES`."""
    kind = message.type
    vote = ""
    log = cluster.empty
    index = 0
    if message.from_ != node.id:
        raise WrongEvent(MESSAGE_ORIGIN, node.id, Deed(f"sends in the name of node {message.from_}"))
    if kind == "MsgVote":
        _request_vote(cluster, node, message)
    elif kind == "MsgVoteResp" and not message.reject:
        _grant_vote(cluster, node, message)
        vote = message.to
    elif kind == "MsgAppResp" and not message.reject:
        log = _acknowledge(cluster, node, message)
        index = message.index
    key = kind, message.to, message.term, message.reject
    earlier = node.durable.promises.get(key)
    if earlier is None or index > earlier.index:
        node.durable.promises[key] = Promise(index, cluster.line, vote, log)


def require_leader(cluster: PaperCluster, node: Server, message: Message) -> None:
    """Only the node that was elected in a term sends entries, heartbeats and snapshots of that term."""
    cluster.checked.add(LEADER_ONLY.id)
    if not rules.was_elected(cluster, node, message.term):
        raise explain_not_elected(cluster, node, message)


def explain_not_elected(cluster: PaperCluster, node: Server, message: Message) -> WrongEvent:
    """Return the violation for a leader's message from a node that was not elected."""
    reason = Deed(f"sends a {message.type} of term {message.term}, in which it was not elected")
    return WrongEvent(LEADER_ONLY, node.id, reason, evidence=(cluster.cite_election(message.term),))


def _request_vote(cluster: PaperCluster, node: Server, message: Message) -> None:
    """Check that a candidate does not claim a more up-to-date log than it has."""
    cluster.campaigns.add(message.term)
    if message.term != node.term or node.role != "StateCandidate":
        return
    claimed = message.log_term, message.index
    if node.narrow_logs(lambda log: log.last == message.index and log.get_last_term() in (None, message.log_term)):
        node.log.segment.learn_term(message.index, message.log_term)
    elif all(claimed > (log.get_last_term() or 0, log.last) for log in node.list_possible_logs()):
        reason = Deed("requests votes with a last entry that it does not have")
        expected = f"entry {node.log.last} of term {node.log.get_last_term()}"
        got = f"entry {message.index} of term {message.log_term}"
        raise WrongEvent(VOTE_UP_TO_DATE, node.id, reason, "message.log_term/index", expected, got)


def _grant_vote(cluster: PaperCluster, node: Server, message: Message) -> None:
    if message.term == node.term:
        rules.vote(cluster, node, message.to)
    if message.to == node.id:
        return
    request = node.requests.get((message.to, message.term))
    if request is None:
        reason = Deed(f"grants node {message.to} a vote in term {message.term} without having received its request")
        raise WrongEvent(MESSAGE_ORIGIN, node.id, reason)
    last_term, last_index, evidence, was_up_to_date = request
    cluster.checked.add(VOTE_UP_TO_DATE.id)
    if not was_up_to_date and not node.narrow_logs(lambda log: safety.is_up_to_date(last_term, last_index, log)):
        raise safety.explain_outdated_candidate(node, last_term, last_index, evidence)


def _acknowledge(cluster: PaperCluster, node: Server, message: Message) -> Log:
    """Check that the node's log matches the leader's up to the acknowledged index. Return the entries that it promises."""
    index = message.index
    term = message.term
    reign = cluster.reigns.get(term)

    def matches_leader(log: Log) -> bool:
        if index > log.last:
            return False
        if reign is not None and index <= reign.elected.last:
            return log.take_prefix(index) == reign.elected.take_prefix(index)
        return reign is None or (log.take_prefix(index).get_last_term() or 0) >= term

    if term < node.term:  # a later leader may have replaced the entries since
        return (
            node.log.take_prefix(index)
            if reign is not None and all(map(matches_leader, node.list_possible_logs()))
            else cluster.empty
        )
    cluster.checked.add(LOG_MATCHING.id)
    if not node.narrow_logs(matches_leader):
        if index > max(log.last for log in node.list_possible_logs()):
            reason = Deed(f"acknowledges the entries up to {index}, but has only those up to {node.log.last}")
        else:
            reason = Deed(f"acknowledges entry {index}, but has another one there than the leader of term {term}")
        raise WrongEvent(LOG_MATCHING, node.id, reason, evidence=(cluster.cite_election(term),))
    return node.log.take_prefix(index)


def was_sent(sender: Server, message: Message) -> bool:
    """Return whether the sender has sent a message of this type, receiver and term that acknowledges at least as much."""
    key = (message.type, message.to, message.term, message.reject)
    index = _get_acknowledged_index(message)
    return any(
        promise is not None and index <= promise.index
        for promise in (sender.durable.promises.get(key), sender.durable.past.get(key))
    )


def explain_never_sent(node: Server, message: Message) -> WrongEvent:
    """Return the violation for a message that is received although it was not sent."""
    return WrongEvent(MESSAGE_ORIGIN, node.id, Deed(f"receives a {message.type} that node {message.from_} has not sent"))


def _get_acknowledged_index(message: Message) -> int:
    return message.index if message.type == "MsgAppResp" and not message.reject else 0


def receive(cluster: PaperCluster, node: Server, sender: Server, message: Message) -> None:
    """Check and record the arrival of a message. It must have been sent, and its type must be in `CHECKED_TYPES`."""
    cluster.checked.add(MESSAGE_ORIGIN.id)
    if message.to != node.id:
        raise WrongEvent(MESSAGE_ORIGIN, node.id, Deed(f"receives a message for node {message.to}"))
    if message.type == "MsgVote":
        request_evidence = Evidence(cluster.line, f"node {node.id} receives the request of node {sender.id}")
        is_up_to_date = any(safety.is_up_to_date(message.log_term, message.index, log) for log in node.list_possible_logs())
        earlier = node.requests.get((sender.id, message.term))
        # A repeated request does not replace one that was up to date when it arrived.
        if earlier is None or not earlier[3]:
            node.requests[sender.id, message.term] = message.log_term, message.index, request_evidence, is_up_to_date
    if message.type not in RESPONSES:
        return
    _enforce_promise(cluster, sender, message)
    if message.reject:
        return
    if message.type == "MsgVoteResp":
        vote_evidence = Evidence(cluster.line, f"node {node.id} receives the vote of node {sender.id} in term {message.term}")
        safety.count_vote(cluster, message.term, sender.id, node.id, vote_evidence)
        if message.term == node.term:
            node.votes.setdefault(sender.id, cluster.line)
    elif message.term == node.term and message.index > node.matched.get(sender.id, (0, 0))[0]:
        node.matched[sender.id] = message.index, cluster.line


def _enforce_promise(cluster: PaperCluster, sender: Server, response: Message) -> None:
    """Hold the sender to what a delivered response promises: that must have been stored, and survived any restart."""
    durable = sender.durable
    term = response.term
    index = _get_acknowledged_index(response)
    key = response.type, response.to, term, response.reject
    promise = durable.promises.get(key)
    past = durable.past.get(key)
    if past is not None and index <= past.kept:
        return
    if promise is not None and index <= promise.index:
        if term > durable.term or promise.vote:
            arrives = Evidence(cluster.line, f"node {response.to} receives this response")
            durable.keep_vote(term, promise.vote, _cite_response(sender, response, promise.line, promise.index), arrives)
        durable.keep_log(promise.log.take_prefix(min(index, promise.log.last)), cluster.line)
    elif past is not None:
        evidence = (
            _cite_response(sender, response, past.line, past.index),
            Evidence(past.restart, f"node {sender.id} restarts without that"),
        )
        reason = Deed("has responded before its write, and lost the write in a restart")
        raise WrongEvent(DURABLE_STATE, sender.id, reason, evidence=evidence)


def _cite_response(sender: Server, response: Message, line: int, index: int) -> Evidence:
    if response.reject:
        what = f"rejects a request of node {response.to}"
    elif response.type == "MsgVoteResp":
        what = f"votes for node {response.to}"
    else:
        what = f"acknowledges the entries up to {index}"
    return Evidence(line, f"node {sender.id} {what} in term {response.term}")
