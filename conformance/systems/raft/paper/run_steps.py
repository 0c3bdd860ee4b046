"""Infers from the messages of a Raft trace which log each node has, who is elected, and what is committed.

These are the helpers of `runs`, the checker for Runs of any library. A follower may accept a leader's append immediately, later
or never, and the trace does not say which. So a delivered append is only an "offer": the node gets a set of possible logs,
which later events narrow down. It is a violation if none fits.

A leader's entry is "announced" when the trace has its `replicate` or `change_conf` event, which precedes the append itself.
"""

from collections.abc import Callable, Container

from kubeproof.conformance.systems.raft.paper import rules
from kubeproof.conformance.systems.raft.paper.cluster import UNKNOWN_MEMBERSHIP, PaperCluster, Server, is_quorum
from kubeproof.conformance.systems.raft.trace import replication, safety
from kubeproof.conformance.systems.raft.trace.ledger import Membership
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.membership import apply_to_voters
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    COMMIT_QUORUM,
    CONFIG_CHANGE,
    DURABLE_STATE,
    ELECTION_QUORUM,
    LEADER_APPEND_ONLY,
    LOG_MATCHING,
    MONOTONE_COMMIT,
    STATE_MACHINE_SAFETY,
)
from kubeproof.conformance.systems.raft.trace.raft_events import ApplyConfChangeArgs, Message
from kubeproof.conformance.systems.raft.trace.sent_messages import SentMessages
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, Evidence, WrongEvent

_LONGEST_BOOTSTRAP = 10_000


class RunServer(Server):
    """The state of one node. `taken` has the longest logs that it may have had since its start; a crash leaves a prefix of
    one.
    """

    __slots__ = ("has_loaded", "has_unshown_outgoing", "heard_commit", "heard_term", "offers", "starting", "taken")

    def __init__(self, id_: str, log: Log) -> None:
        super().__init__(id_, log)
        self.starting = self.has_loaded = self.has_unshown_outgoing = False
        # The highest term and commit index in the messages that it has received.
        self.heard_term = self.heard_commit = 0
        self.taken = [log]

    def begin(self, log: Log, commit: int) -> None:
        """Reset the volatile state for a start with this log."""
        super().begin(log, commit)
        # The logs that leaders have sent, each paired with its term. The node may accept them later than its next event.
        self.offers: list[tuple[int, Log]] = []

    def list_open_offers(self) -> list[Log]:
        """Drop the obsolete offers, and return the logs that the node may still accept, the latest first."""
        self.offers = [
            (term, log)
            for term, log in self.offers
            if term >= self.term and not all(possible.has_prefix(log) for possible in self.list_possible_logs())
        ]
        return [log for _, log in reversed(self.offers)]

    def narrow_logs(self, fits: Callable[[Log], bool]) -> bool:
        """Rule out the logs that do not fit an event. If none fits, the node may have accepted an offer by now."""
        if super().narrow_logs(fits):
            return True
        if taken := [offered for offered in self.list_open_offers() if fits(offered)]:
            self.log, *self.other_logs = taken
        return bool(taken)

    def note_taken(self, log: Log) -> None:
        """Record that the node may have had this log."""
        if not any(earlier.has_prefix(log) for earlier in reversed(self.taken)):
            self.taken = [
                *(earlier for earlier in self.taken if not log.has_prefix(earlier) and earlier.has_prefix(self.durable.log)),
                log,
            ]


class RunCluster(PaperCluster):
    """The nodes of a Run, and what they have sent."""

    def __init__(self, *, changes_one_at_a_time: bool) -> None:
        super().__init__()
        self.changes_one_at_a_time = changes_one_at_a_time
        self.nodes: dict[str, RunServer] = {}
        self.sent = SentMessages()
        # The number of entries with which the cluster is bootstrapped, and the members that nodes have begun with.
        self.bootstrap_length = 0
        self.first_members: set[str] = set()
        # Those that a leader has proposed to add or remove.
        self.changed_members: set[str] = set()


# ---- memberships


def switch_membership(cluster: RunCluster, node: RunServer, args: ApplyConfChangeArgs) -> None:
    """Check and set a node's new membership. Libraries switch on appending a change (Raft thesis, 4.1) or on applying it."""
    voters = tuple(sorted(args.voters))
    is_first = not node.voters or node.starting or cluster.is_bootstrap(node.log)
    if is_first:
        cluster.first_members.update(voters)
    else:
        added = set(voters) - {*node.voters, *cluster.first_members}
        removed = set(node.voters) - set(voters)
        if unexplained := sorted((added | removed) - cluster.changed_members):
            reason = Deed(f"takes the voters {format_voters(voters)}, but no change adds or removes node {unexplained[0]}")
            raise WrongEvent(CONFIG_CHANGE, node.id, reason)
    node.former = node.get_membership()
    node.voters = voters
    node.outgoing = tuple(sorted(args.voters_outgoing or ()))
    node.has_unshown_outgoing = args.voters_outgoing is None


def _has_quorum(node: RunServer, nodes: Container[str]) -> bool:
    """Return whether the nodes are a quorum of the reported membership, or of that after the last change in the log."""
    if is_quorum(nodes, node.get_membership()):
        return True
    latest = node.get_membership()
    for _, change in node.log.list_changes_after(node.commit):
        latest = Membership(apply_to_voters(latest.voters, change), latest.voters if len(change) > 1 else ())
    return is_quorum(nodes, latest)


# ---- leaders


def win_election(cluster: RunCluster, node: RunServer) -> None:
    """Check that a new leader has a quorum of votes. Its own vote needs no message."""
    safety.require_no_other_leader(cluster, node, node.term)
    if not rules.was_elected(cluster, node, node.term):
        cluster.checked.add(ELECTION_QUORUM.id)
        rules.vote(cluster, node, node.id)
        voters = {node.id, *node.votes}
        if not _has_quorum(node, voters):
            votes = [Evidence(line, f"node {node.id} receives the vote of node {voter}") for voter, line in node.votes.items()]
            raise safety.explain_too_few_votes(node, node.get_membership(), tuple(sorted(voters)), votes)
        # If its own vote was decisive, that must survive a restart.
        if len(voters) > 1 and not _has_quorum(node, voters - {node.id}):
            own = Evidence(node.vote_line, f"node {node.id} votes for itself in term {node.term}")
            node.durable.keep_vote(node.term, node.id, own, Evidence(cluster.line, f"node {node.id} is elected with that vote"))
    node.other_logs = []
    rules.make_leader(cluster, node)


def extend_by_announced(node: RunServer) -> Log:
    """Return the log that a leader may have if it stops while appending what it has announced."""
    log = node.log
    for _ in (*node.announced, *node.announced_changes):
        log = log.append(node.term)
    return log


def append_announced(cluster: RunCluster, node: RunServer, last: int | None) -> None:
    """Append the entries that the leader has announced, up to `last` if an event reveals its last index."""
    announced = len(node.announced) + len(node.announced_changes)
    if announced or last not in (None, node.log.last):
        replication.append_announced(cluster, node, node.log.last + announced if last is None else last)
        node.note_taken(node.log)


def send_as_leader(cluster: RunCluster, node: RunServer, message: Message) -> None:
    """Check that a leader sends only entries of its log, and only a commit index or snapshot that is committed."""
    last = replication.compute_last_index(message)
    if message.type == "MsgApp":
        if last > node.log.last and node.role == "StateLeader" and message.term == node.term:
            append_announced(cluster, node, last)
        log = _find_source_log(cluster, node, message)
        if log is None:
            raise WrongEvent(
                LOG_MATCHING, node.id, Deed(f"sends entries behind index {message.index} that are not those of its log")
            )
        log.take_prefix(message.index).segment.learn_term(message.index, message.log_term)
        replication.require_own_entries(node, log, message)
    claimed_commit = message.commit if message.snapshot is None else message.snapshot.index
    if message.term == node.term:
        observe_commit(cluster, node, claimed_commit)
    elif claimed_commit > cluster.committed.last:
        reason = Deed(f"tells node {message.to} that entry {claimed_commit} is committed, which it is not")
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, evidence=(cluster.cite_last_commit(),))


def _find_source_log(cluster: RunCluster, sender: RunServer, append: Message) -> Log | None:
    """Return the sender's log up to the end of an append. A deposed leader's threads may read from its newer log."""
    last = replication.compute_last_index(append)
    for log in (cluster.get_leader_log(append.term), *sender.list_possible_logs(), *sender.taken):
        if last > log.last or log.take_prefix(append.index).get_last_term() not in (None, append.log_term):
            continue
        if not append.entries or log.take_prefix(last).get_last_term() in (None, append.entries[-1].term):
            return log.take_prefix(last)
    return None


# ---- followers


def offer(cluster: RunCluster, node: RunServer, sender: RunServer, message: Message) -> None:
    """Add the log that a leader's append or snapshot would produce to the receiver's possible logs."""
    logs = list(dict.fromkeys((*node.list_open_offers(), *node.list_possible_logs())))
    if message.snapshot is not None:
        index = message.snapshot.index
        if index > cluster.committed.last:
            reason = Deed(f"sends a snapshot of entry {index}, which is not committed")
            raise WrongEvent(STATE_MACHINE_SAFETY, sender.id, reason, evidence=(cluster.cite_last_commit(),))
        node.snapshots.append(index)
        node.heard_commit = max(node.heard_commit, index)
        sent = cluster.committed.take_prefix(index)
        matching = logs
    elif message.type == "MsgApp" and (
        source := _find_source_log(cluster, sender, message) or _rebuild_lost_source_log(cluster, message)
    ):
        previous = source.take_prefix(message.index)
        sent = source
        matching = [log for log in logs if log.has_prefix(previous)]
    else:
        return
    changed_logs = [log for log in matching if not log.has_prefix(sent)]
    if not changed_logs:
        return
    if not all(map(sent.has_prefix, changed_logs)):
        if not sent.has_prefix(node.log.take_prefix(node.commit)):
            return  # no node gives up what it knows to be committed
        node.durable.replace(sent)
    node.note_taken(sent)
    node.offers.append((message.term, sent))
    if node.role != "StateLeader":  # A leader has to step down first.
        node.log = sent
        node.other_logs = [log for log in logs if log != sent]


def _rebuild_lost_source_log(cluster: RunCluster, append: Message) -> Log | None:
    """Return the log up to the end of an append whose entries the sender has since lost in a restart."""
    log = cluster.get_leader_log(append.term)
    if append.index > log.last or append.entry_count is not None:
        return None
    log = log.take_prefix(append.index)
    for entry in append.entries:
        log = log.append(entry.term, entry.payload)
    return log


def observe_last_index(cluster: RunCluster, node: RunServer, last: int) -> None:
    """Check the last index that an event reports. It must result from received entries, or from a bootstrap."""
    if node.narrow_logs(lambda log: log.last == last):
        return
    # Only an empty node that has heard from no other may bootstrap, and all do so with the same number of entries.
    if node.log.last or node.term > 1 or node.heard_term or cluster.bootstrap_length not in (0, last):
        broken = LEADER_APPEND_ONLY if node.role == "StateLeader" else LOG_MATCHING
        raise WrongEvent(broken, node.id, "its log is not what the events before give", "state.last_index", node.log.last, last)
    if last > _LONGEST_BOOTSTRAP:
        raise CannotBeJudged(f"state.last_index: expected a bootstrap of at most {_LONGEST_BOOTSTRAP} entries, got {last}")
    cluster.assumptions += 1
    cluster.bootstrap_length = last
    node.log = cluster.build_initial_log(last)
    node.note_taken(node.log)


# ---- commitment


def observe_commit(cluster: RunCluster, node: RunServer, index: int) -> None:
    """Check a commit index that an event reveals: the node has learnt it from a leader, or counted a quorum as leader."""
    if index <= node.commit:
        return
    cluster.checked.add(MONOTONE_COMMIT.id)
    if index <= node.log.last and cluster.is_bootstrap(node.log.take_prefix(index)):
        rules.commit(cluster, node, index, 0)
    elif index <= min(node.heard_commit, cluster.committed.last):
        _learn_commit(cluster, node, index)
    elif node.role == "StateLeader":
        _commit_by_quorum(cluster, node, index)
    else:
        reason = Deed(f"takes entry {index} for committed, although no leader has told it so")
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, evidence=(node.cite_last_commit(),))


def recover_commit(cluster: RunCluster, node: RunServer, index: int) -> None:
    """Check the commit index, or the index of the snapshot, with which a node starts."""
    if index > max(log.last for log in node.list_possible_logs()):
        raise WrongEvent(DURABLE_STATE, node.id, Deed(f"starts with commit index {index}, which is beyond its log"))
    if index > cluster.committed.last and not cluster.is_bootstrap(node.log.take_prefix(min(index, node.log.last))):
        reason = Deed(f"starts with commit index {index}, which no leader has reached")
        raise WrongEvent(COMMIT_QUORUM, node.id, reason, evidence=(cluster.cite_last_commit(),))
    if index > node.commit:
        _learn_commit(cluster, node, index)


def _learn_commit(cluster: RunCluster, node: RunServer, index: int) -> None:
    committed = cluster.committed.take_prefix(min(index, cluster.committed.last))
    if not node.narrow_logs(lambda log: index <= log.last and log.has_prefix(committed)) and index > node.log.last:
        raise WrongEvent(COMMIT_QUORUM, node.id, Deed(f"commits entry {index}, which it does not have"))
    rules.commit(cluster, node, index, node.term)


def _commit_by_quorum(cluster: RunCluster, node: RunServer, index: int) -> None:
    """Check that a quorum has acknowledged a leader's commit. Its own copy needs no message, but must be stored if decisive."""
    cluster.checked.add(COMMIT_QUORUM.id)
    others = {peer for peer, (matched, _) in node.matched.items() if matched >= index} - {node.id}
    holders = others | {node.id}
    safety.require_entry_of_own_term(node, index, safety.cite_acknowledgements(node))
    if not _has_quorum(node, holders) and not is_quorum(holders, node.former):
        raise safety.explain_too_few_holders(node, node.get_membership(), index, holders, safety.cite_acknowledgements(node))
    if others and not _has_quorum(node, others) and node.former == UNKNOWN_MEMBERSHIP:
        node.durable.keep_log(node.log.take_prefix(index), cluster.line)
    rules.commit(cluster, node, index, node.term)
