"""The main loop of the trace checker for etcd's Raft: checks each event against the state that the earlier events imply.

`RaftChecker.take` looks up the event's handler in `_HANDLERS`. A handler typically compares the state that the event reports
with the reconstructed one, and then applies a rule from `elections`, `replication`, `membership` or `messages`.

The checker uses only the events and never calls an implementation, so the same code checks etcd-io/raft and the reference. The
work for an event does not grow with the trace or with the logs.

etcd's rules are stricter than the Raft paper. Only the paper allows terms that jump, appends below the commit index, commit
indexes in votes, and memberships that take effect when they are appended. In turn, only etcd's rules need the event `ready`,
and the messages that a node sends to itself.

An application that rejects a membership change must apply an empty one instead, as doc.go of etcd-io/raft demands.

Whatever a trace does not show is assumed to be correct, and the result counts these cases in `assumptions`. Examples are the
entries and the membership in a node's first snapshot, the step of becoming a pre-candidate, entries that a leader appends
without an event or announces and then drops, snapshots that are taken again when they are sent, and fields that the `state` of
a Run omits.
"""

from collections.abc import Callable, Mapping
from typing import Any

from kubeproof.conformance.systems.raft.trace import application, elections, membership, messages, replication, safety, starts
from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.cluster import Cluster
from kubeproof.conformance.systems.raft.trace.contents import describe_nodes
from kubeproof.conformance.systems.raft.trace.lacking import find_unchecked_properties
from kubeproof.conformance.systems.raft.trace.log_trie import Log
from kubeproof.conformance.systems.raft.trace.node import Node
from kubeproof.conformance.systems.raft.trace.properties import PROPERTIES, Property
from kubeproof.conformance.systems.raft.trace.shown_state import (
    catch_up,
    check,
    compare,
    compare_configuration,
    get_required_field,
)
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, WrongEvent

Handler = Callable[[Cluster, Node, Any], None]


class RaftChecker:
    """Give it the events in order with `take`; `options` are those of the Run's header.

    `review` is given a violation before it is raised, and raises CannotBeJudged if the trace is what is wrong.
    """

    def __init__(self, options: Mapping[str, Any] | None = None, review: Callable[[WrongEvent], None] = lambda _: None) -> None:
        self.events = 0
        self._review = review
        self._tells_panics = options is not None
        self._cluster = Cluster(
            changes_one_at_a_time=options is not None and not options.get("disable_conf_change_validation", False)
        )

    @property
    def assumptions(self) -> int:
        """How often so far the trace has omitted something that had to be assumed."""
        return self._cluster.assumptions

    def judged(self) -> list[Property]:
        """Return the properties that the events so far could have violated."""
        lacking = self.not_judged()
        return [guarantee for guarantee in PROPERTIES if guarantee.id not in lacking]

    def not_judged(self) -> dict[str, str]:
        """Return the ids of the other properties, each with what the trace lacks to check it."""
        return find_unchecked_properties(self._cluster, tells_panics=self._tells_panics)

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
        kind = type(event)
        try:
            handler = _HANDLERS.get(kind)
            if handler is not None:
                node = cluster.nodes.get(event.actor)
                if node is None or not node.up:
                    raise explain_not_started(event.actor)
                if cluster.alternatives and event.actor in cluster.alternatives and kind not in _CLIENT_EVENTS:
                    _take_ambiguous(cluster, node, handler, event)
                else:
                    handler(cluster, node, event)
            elif isinstance(event, events.Start):
                cluster.has_restart |= event.actor in cluster.nodes
                starts.start(cluster, event)
        except WrongEvent as violation:
            violation.line = line
            violation.event = self.events
            self._review(violation)
            raise


def explain_not_started(actor: str) -> CannotBeJudged:
    """Return the error for an event of a node that is not running."""
    return CannotBeJudged(
        f"actor: expected a start of node {actor} before this event; the trace must begin with the cluster's first start"
    )


def _take_ambiguous(cluster: Cluster, node: Node, handler: Handler, event: events.Event) -> None:
    """Apply an event to every state that the node may have after a restart, and keep those that allow it."""
    survivors: list[Node] = []
    first_violation: WrongEvent | None = None
    for possible in (node, *cluster.alternatives.pop(node.id)):
        try:
            handler(cluster, possible, event)
        except WrongEvent as violation:
            first_violation = first_violation or violation
            continue
        if not any(possible.log == other.log and possible.commit == other.commit for other in survivors):
            survivors.append(possible)
    if first_violation is not None and not survivors:
        raise first_violation
    cluster.nodes[node.id] = survivors[0]
    if len(survivors) > 1:
        cluster.alternatives[node.id] = survivors[1:]


# ---- roles


def _become_follower(cluster: Cluster, node: Node, event: events.BecomeFollower) -> None:
    """Check that a node becomes follower. If a leader's message has caused that, the message takes effect afterwards."""
    if node.starting:
        starts.load_stored_state(cluster, node, event.state)
        return
    catch_up(cluster, node, event)
    elections.become_follower(node, get_required_field(event.state, "term", "become_follower"))
    compare(cluster, node, event.state)
    message = node.pending
    node.pending = None
    if message is not None and message.term == node.term:
        replication.apply_leader_message(cluster, node, message)


def _become_pre_candidate(cluster: Cluster, node: Node, event: events.BecomePreCandidate) -> None:
    _prepare_transition(cluster, node, event)
    elections.become_pre_candidate(node)
    compare(cluster, node, event.state)


def _become_candidate(cluster: Cluster, node: Node, event: events.BecomeCandidate) -> None:
    _prepare_transition(cluster, node, event)
    cluster.has_campaign = True
    elections.become_candidate(cluster, node, None if event.state is None else event.state.term)
    compare(cluster, node, event.state)


def _become_leader(cluster: Cluster, node: Node, event: events.BecomeLeader) -> None:
    _prepare_transition(cluster, node, event)
    elections.become_leader(cluster, node)
    compare(cluster, node, event.state)


def _prepare_transition(cluster: Cluster, node: Node, event: events.Event) -> None:
    node.pending = None
    catch_up(cluster, node, event)
    compare_configuration(cluster, node, event.state)


# ---- the log


def _replicate(cluster: Cluster, node: Node, event: events.Replicate) -> None:
    _check_announcement(cluster, node, event)
    args = event.args
    replication.announce(cluster, node, None if args is None else args.index, None if args is None else args.payload)


def _change_conf(cluster: Cluster, node: Node, event: events.ChangeConf) -> None:
    _check_announcement(cluster, node, event)
    cluster.has_proposed_change = True
    replication.announce_change(cluster, node, event.args)


def _check_announcement(cluster: Cluster, node: Node, event: events.Replicate | events.ChangeConf) -> None:
    """Entries of one proposal are announced one by one and appended together, after the last of these events."""
    if node.announced_changes or node.announced:
        compare(cluster, node, event.state)
    else:
        check(cluster, node, event)


def _commit(cluster: Cluster, node: Node, event: events.Commit) -> None:
    _prepare_transition(cluster, node, event)
    replication.evaluate_commit(cluster, node, get_required_field(event.state, "commit", "commit"))
    compare(cluster, node, event.state)


def _handle_ready(cluster: Cluster, node: Node, event: events.Ready) -> None:
    check(cluster, node, event)
    node.storage.record_ready(node.term, node.vote, node.log)


def _apply_conf_change(cluster: Cluster, node: Node, event: events.ApplyConfChange) -> None:
    membership.require_ids(event.args.voters)
    if node.starting:
        node.reports_stored_membership = True
        membership.start_with(cluster, node, event.args)
        return
    if membership.is_bootstrapping(node, event):
        membership.start_bootstrap(cluster, node, event)
        compare(cluster, node, event.state)
        membership.bootstrap(cluster, node, event)
        return
    restores = node.offered is not None
    check(cluster, node, event)
    if restores and not node.voters:
        membership.apply_snapshot(cluster, node, event.args)
    else:
        membership.apply_change(cluster, node, event)


# ---- messages


def _send(cluster: Cluster, node: Node, event: events.Send) -> None:
    check(cluster, node, event)
    messages.send(cluster, node, event.message)


def _receive(cluster: Cluster, node: Node, event: events.Receive) -> None:
    check(cluster, node, event)
    messages.receive(cluster, node, event.message)


# ---- the application and the end


def _apply(cluster: Cluster, node: Node, event: events.Apply) -> None:
    application.apply_entry(cluster, node, event.args)


def _handle_read_request(cluster: Cluster, node: Node, event: events.ReadRequest) -> None:
    safety.request_read(cluster, node, event.args.id)


def _handle_read_served(cluster: Cluster, node: Node, event: events.ReadServed) -> None:
    application.check_served_read(cluster, node, event.args.id, event.args.index)


def _crash(_cluster: Cluster, node: Node, _event: events.Crash) -> None:
    node.up = False


def _panic(_cluster: Cluster, node: Node, event: events.Panic) -> None:
    raise safety.explain_panic(node, event.args.reason)


# By the type of the event. A start has no node yet, and the network's events are not checked.
_HANDLERS: Mapping[type, Handler] = {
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
# These say nothing of the node's log.
_CLIENT_EVENTS = frozenset({events.ReadRequest, events.ReadServed})
