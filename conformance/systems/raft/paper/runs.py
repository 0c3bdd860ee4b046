"""Checks a trace in the Run format against the Raft paper's rules. `kubeproof check` uses it for third-party libraries.

`RunChecker` passes each event to its handler in `_HANDLERS`, which checks it and updates the reconstructed cluster.

A Run does not record what a follower does with a message. The checker in `trace/` predicts that from etcd's behaviour. This one
keeps every log that the paper allows until an event reveals which one the node has, and checks a commit index only when an
event reports it.
"""

from collections.abc import Callable, Mapping
from typing import Any

from msgspec.structs import replace

from kubeproof.conformance.systems.raft.paper import messages, rules, run_steps
from kubeproof.conformance.systems.raft.paper.run_steps import RunCluster, RunServer
from kubeproof.conformance.systems.raft.paper.sentences import describe_raft_event
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace import replication, safety
from kubeproof.conformance.systems.raft.trace.checker import explain_not_started
from kubeproof.conformance.systems.raft.trace.contents import describe_nodes
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.membership import require_ids
from kubeproof.conformance.systems.raft.trace.node import format_voters
from kubeproof.conformance.systems.raft.trace.properties import (
    CONFIG_CHANGE,
    DURABLE_STATE,
    LEADER_APPEND_ONLY,
    LOG_MATCHING,
    MONOTONE_TERM,
    ONE_CHANGE_AT_A_TIME,
    READS_ARE_LINEARIZABLE,
    STATE_MACHINE_SAFETY,
    Property,
)
from kubeproof.conformance.systems.raft.trace.sent_messages import fingerprint
from kubeproof.conformance.systems.raft.trace.shown_state import get_required_field
from kubeproof.conformance.systems.raft.trace.starts import explain_unknown_entries
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Deed, WrongEvent


class RunChecker:
    """Give it the events in order with `take`; `options` are those of the Run's header."""

    def __init__(self, options: Mapping[str, Any] | None = None) -> None:
        self.events = 0
        self._cluster = RunCluster(changes_one_at_a_time=not (options or {}).get("disable_conf_change_validation", False))

    @property
    def assumptions(self) -> int:
        """How often so far the trace has omitted something that had to be assumed."""
        return self._cluster.assumptions

    def judged(self) -> list[Property]:
        """Return the properties that the events so far could have violated."""
        return self._cluster.judged()

    def not_judged(self) -> dict[str, str]:
        """Return the ids of the other properties, each with what the trace lacks to check it."""
        return self._cluster.not_judged()

    def describe_contents(self) -> str:
        """Return the nodes, and how far they have come."""
        return describe_nodes(self._cluster.nodes)

    def get_log(self, node: str) -> Log | None:
        """Return the log that a node has by the events so far, or None if it has never started."""
        return self._cluster.nodes[node].log if node in self._cluster.nodes else None

    def take(self, line: int, event: events.Event) -> None:
        """Check the next event, which is on `line`. After it raises WrongEvent or CannotBeJudged, the checker is unusable."""
        self.events += 1
        cluster = self._cluster
        cluster.line = line
        try:
            if (handler := _HANDLERS.get(type(event))) is not None:
                node = cluster.nodes.get(event.actor)
                if node is None or not node.up:
                    raise explain_not_started(event.actor)
                handler(cluster, node, event)
            elif isinstance(event, events.Start):
                _start(cluster, event)
        except WrongEvent as violation:
            is_starting = event.actor in cluster.nodes and cluster.nodes[event.actor].starting
            violation.line = line
            violation.event = self.events
            violation.happened = describe_raft_event(event, is_starting=is_starting)
            raise


# ---- starting


def _start(cluster: RunCluster, event: events.Start) -> None:
    if not event.actor:
        raise CannotBeJudged("actor: expected the id of a node, got none")
    snapshot_index = get_required_field(event.state, "commit", "start")
    last = get_required_field(event.state, "last_index", "start")
    node = cluster.nodes.get(event.actor)
    if node is None:
        node = cluster.nodes[event.actor] = RunServer(event.actor, _infer_first_log(cluster, event.actor, snapshot_index, last))
        logs = [node.log]
    else:
        cluster.checked.add(DURABLE_STATE.id)
        logs = _list_surviving_logs(node, last)
    node.begin(logs[0], 0)
    node.other_logs = logs[1:]
    node.starting = True
    if event.args is not None and event.args.applied is not None:
        node.applied = max(event.args.applied, snapshot_index)
        node.applied_line = cluster.line
    run_steps.recover_commit(cluster, node, min(snapshot_index, last))


def _infer_first_log(cluster: RunCluster, actor: str, snapshot_index: int, last: int) -> Log:
    """Return a node's first log: a snapshot, or the entries with which a library bootstraps all initial members."""
    snapshot = cluster.resolve_initial_snapshot(actor, min(snapshot_index, last))
    if last <= snapshot_index:
        return snapshot
    if snapshot_index or cluster.bootstrap_length not in (0, last):
        raise explain_unknown_entries(actor, snapshot_index, last)
    cluster.assumptions += 1
    cluster.bootstrap_length = last
    return cluster.build_initial_log(last)


def _list_surviving_logs(node: RunServer, last: int) -> list[Log]:
    """Return the logs of this length that a crash may have left."""
    if node.announced or node.announced_changes:
        node.taken.append(run_steps.extend_by_announced(node))
    prefixes = dict.fromkeys(
        log.take_prefix(last) for log in (*node.list_possible_logs(), *reversed(node.taken)) if last <= log.last
    )
    if not prefixes:
        raise WrongEvent(LOG_MATCHING, node.id, Deed("restarts with entries that it has never received"))
    logs = [log for log in prefixes if log.has_prefix(node.durable.log)]
    if not logs:
        raise node.durable.explain_lost_entries(min(last, node.durable.log.last - 1))
    return logs


def _load(cluster: RunCluster, node: RunServer, state: events.State | None) -> None:
    """Check the term, vote and commit index that a node loads from its storage, which completes its start."""
    term = get_required_field(state, "term", "become_follower")
    commit = get_required_field(state, "commit", "become_follower")
    assert state is not None
    durable = node.durable
    if term > 1 and not node.has_loaded and node.log.last > node.commit:
        raise explain_unknown_entries(node.id, node.commit, node.log.last)
    if state.vote is None:
        cluster.assumptions += 1
        promised = (promise.vote for key, promise in durable.promises.items() if key[2] == term and promise.vote)
        vote = durable.vote if term == durable.term and durable.vote else next(promised, "")
    else:
        vote = state.vote
    durable.require_vote(term, vote)
    node.term = term
    node.vote = vote
    node.term_line = node.vote_line = cluster.line
    run_steps.recover_commit(cluster, node, commit)
    durable.restart(term, vote, node.list_possible_logs(), cluster.line)
    node.starting = False
    node.has_loaded = True
    node.taken = node.list_possible_logs()


# ---- the state that an event reports


def _observe(cluster: RunCluster, node: RunServer, state: events.State | None, *, announces: bool = False) -> None:
    """Check that the state which an event reports is possible, and adopt it."""
    last = None if state is None else state.last_index
    # The entries of one proposal are appended only after all of them have been announced.
    if node.role == "StateLeader" and not (announces and last == node.log.last):
        run_steps.append_announced(cluster, node, last)
    if state is None:
        cluster.assumptions += 1
        return
    if state.term is not None and state.term != node.term and not node.starting:
        _adopt_term(cluster, node, state.term)
    if last is not None and (last != node.log.last or node.other_logs):
        run_steps.observe_last_index(cluster, node, last)
    if state.commit is not None and not node.starting:
        rules.require_commit_not_lower(node, state.commit)
        run_steps.observe_commit(cluster, node, state.commit)
    if state.vote:
        rules.vote(cluster, node, state.vote)
    elif state.vote is not None and not node.starting:
        safety.require_no_other_vote(node, "")
    if state.voters is not None and set(state.voters) != set(node.voters):
        reason = "its configuration is not what the changes that it applied give"
        raise WrongEvent(CONFIG_CHANGE, node.id, reason, "state.voters", format_voters(node.voters), format_voters(state.voters))
    if state.voters_outgoing is not None:
        node.outgoing = tuple(sorted(state.voters_outgoing))
    if state.role == "StateLeader":
        safety.require_leader(cluster, node, "reports the role of a leader", None)


def _adopt_term(cluster: RunCluster, node: RunServer, term: int) -> None:
    """Without an event of its own, a term rises only to that of a received message."""
    if term > max(node.term, node.heard_term):
        raise WrongEvent(
            MONOTONE_TERM, node.id, Deed(f"is in term {term}, of which it has not heard"), evidence=(node.cite_last_term(),)
        )
    rules.enter_term(cluster, node, term)


# ---- roles


def _become_follower(cluster: RunCluster, node: RunServer, event: events.BecomeFollower) -> None:
    if node.starting:
        _load(cluster, node, event.state)
    else:
        _leave_role(cluster, node, event.state)
        rules.enter_term(cluster, node, get_required_field(event.state, "term", "become_follower"))
    _observe(cluster, node, event.state)


def _leave_role(cluster: RunCluster, node: RunServer, state: events.State | None) -> None:
    if node.starting:
        reason = Deed("campaigns before it has loaded what it stored")
        raise WrongEvent(DURABLE_STATE, node.id, reason, "action", "become_follower", "a campaign")
    if node.role == "StateLeader":
        run_steps.append_announced(cluster, node, None if state is None else state.last_index)
    node.role = "StateFollower"


def _become_pre_candidate(cluster: RunCluster, node: RunServer, event: events.BecomePreCandidate) -> None:
    _leave_role(cluster, node, event.state)
    _observe(cluster, node, event.state)


def _become_candidate(cluster: RunCluster, node: RunServer, event: events.BecomeCandidate) -> None:
    _leave_role(cluster, node, event.state)
    term = node.term + 1 if event.state is None or event.state.term is None else event.state.term
    safety.require_newer_term(node, term)
    rules.enter_term(cluster, node, term)
    node.role = "StateCandidate"
    cluster.campaigns.add(term)
    _observe(cluster, node, event.state)
    rules.vote(cluster, node, node.id)


def _become_leader(cluster: RunCluster, node: RunServer, event: events.BecomeLeader) -> None:
    state = event.state
    if state is not None and state.term is not None and state.term != node.term:
        rules.enter_term(cluster, node, state.term)  # the only voter needs no campaign
    if state is not None and state.last_index is not None:
        node.narrow_logs(lambda log: log.last == state.last_index)
    run_steps.win_election(cluster, node)
    _observe(cluster, node, state)


# ---- the log and the membership


def _replicate(cluster: RunCluster, node: RunServer, event: events.Replicate) -> None:
    _observe(cluster, node, event.state, announces=True)
    args = event.args or events.ReplicateArgs()
    replication.announce(cluster, node, args.index, args.payload)
    cluster.checked.add(LEADER_APPEND_ONLY.id)


def _change_conf(cluster: RunCluster, node: RunServer, event: events.ChangeConf) -> None:
    _observe(cluster, node, event.state, announces=True)
    safety.require_leader(cluster, node, "announces a membership change", None)
    if cluster.changes_one_at_a_time:
        cluster.checked.add(ONE_CHANGE_AT_A_TIME.id)
        if (pending := node.log.find_last_change()) > cluster.committed.last:
            raise rules.explain_second_change(cluster, node, pending)
    cluster.changed_members.update(change.node for change in event.args.changes)
    node.announced_changes.append(tuple((change.type, change.node) for change in event.args.changes))


def _apply_conf_change(cluster: RunCluster, node: RunServer, event: events.ApplyConfChange) -> None:
    require_ids(event.args.voters)
    state = event.state
    if state is not None and state.voters == ():  # a snapshot has replaced the membership
        node.voters = ()
    _observe(cluster, node, state)
    run_steps.switch_membership(cluster, node, event.args)


def _commit(cluster: RunCluster, node: RunServer, event: events.Commit) -> None:
    get_required_field(event.state, "commit", "commit")
    _observe(cluster, node, event.state)


def _handle_ready(cluster: RunCluster, node: RunServer, event: events.Ready) -> None:
    _observe(cluster, node, event.state)


# ---- messages


def _send(cluster: RunCluster, node: RunServer, event: events.Send) -> None:
    message = event.message
    state = event.state
    if state is not None and message.type == "MsgVoteResp" and state.vote == "":  # it may show the state before the vote
        state = replace(state, vote=None)
    _observe(cluster, node, state)
    if message.type not in messages.CHECKED_TYPES:
        return
    if message.type in messages.FROM_LEADER:
        messages.require_leader(cluster, node, message)
        run_steps.send_as_leader(cluster, node, message)
    elif message.term > node.term:
        _adopt_term(cluster, node, message.term)
    elif message.to == node.id and message.type == "MsgAppResp" and node.role == "StateLeader" and message.index > node.log.last:
        run_steps.append_announced(cluster, node, message.index)
    messages.send(cluster, node, message)
    cluster.sent.put(fingerprint(message), 1)


def _receive(cluster: RunCluster, node: RunServer, event: events.Receive) -> None:
    _observe(cluster, node, event.state)
    message = event.message
    node.heard_term = max(node.heard_term, message.term)
    node.heard_commit = max(node.heard_commit, message.commit)
    if message.type == "MsgReadIndexResp":
        node.heard_commit = max(node.heard_commit, message.index)
    if message.type not in messages.CHECKED_TYPES:
        return
    sender = cluster.nodes.get(message.from_)
    if sender is None:
        raise CannotBeJudged(
            f"message.from: node {node.id} receives a {message.type} from node {message.from_}, which has no event before; "
            "expected the events of all nodes, in order"
        )
    # A snapshot may be recreated when it is transmitted, so its contents need not match those of the send event.
    if cluster.sent.get(fingerprint(message)) is None and not (message.type == "MsgSnap" and messages.was_sent(sender, message)):
        raise messages.explain_never_sent(node, message)
    messages.receive(cluster, node, sender, message)
    if message.type in messages.FROM_LEADER and message.term >= node.term:
        run_steps.offer(cluster, node, sender, message)


# ---- the application and the end


def _apply(cluster: RunCluster, node: RunServer, event: events.Apply) -> None:
    index = event.args.index
    if not index:
        raise WrongEvent(STATE_MACHINE_SAFETY, node.id, Deed("applies an entry before the first"))
    if node.role == "StateLeader" and index > node.log.last:
        run_steps.append_announced(cluster, node, None)
    try:
        run_steps.observe_commit(cluster, node, index)
    except WrongEvent as violation:
        if violation.property == STATE_MACHINE_SAFETY.id:
            raise
        raise safety.explain_early_apply(node, index, node.cite_last_commit()) from violation
    rules.require_next(node, index)
    own = safety.require_own_entry(node, index, event.args.term, event.args.payload)
    own.segment.learn_term(index, event.args.term)
    node.applied = index
    node.applied_line = cluster.line
    safety.note_applied(cluster, node, index)
    change = own.find_last_change()
    is_in_force = change and all(
        log.find_last_change() == change for log in node.list_possible_logs()
    )  # a later one may be in force already
    if is_in_force and own.has_for_certain(change) and not node.has_unshown_outgoing:
        rules.require_agreement(cluster, node, own.take_prefix(change))


def _handle_read_request(cluster: RunCluster, node: RunServer, event: events.ReadRequest) -> None:
    safety.request_read(cluster, node, event.args.id)


def _handle_read_served(cluster: RunCluster, node: RunServer, event: events.ReadServed) -> None:
    read = event.args.id
    index = event.args.index
    request = safety.take_read(cluster, read)
    cluster.checked.add(READS_ARE_LINEARIZABLE.id)
    if index > cluster.committed.last:
        reason = f"the read {read} is served as of index {index}, which is not committed"
        raise WrongEvent(READS_ARE_LINEARIZABLE, node.id, reason, evidence=(cluster.cite_last_commit(),))
    if index < request.least:
        raise safety.explain_stale_read(node, read, request, index)


def _crash(_cluster: RunCluster, node: RunServer, _event: events.Crash) -> None:
    node.up = False


def _panic(_cluster: RunCluster, node: RunServer, event: events.Panic) -> None:
    raise safety.explain_panic(node, event.args.reason)


_HANDLERS: Mapping[type, Callable[[RunCluster, RunServer, Any], None]] = {
    events.Send: _send,
    events.Receive: _receive,
    events.Ready: _handle_ready,
    events.Commit: _commit,
    events.Replicate: _replicate,
    events.ChangeConf: _change_conf,
    events.ApplyConfChange: _apply_conf_change,
    events.BecomeFollower: _become_follower,
    events.BecomePreCandidate: _become_pre_candidate,
    events.BecomeCandidate: _become_candidate,
    events.BecomeLeader: _become_leader,
    events.Crash: _crash,
    events.Apply: _apply,
    events.ReadRequest: _handle_read_request,
    events.ReadServed: _handle_read_served,
    events.Panic: _panic,
}
