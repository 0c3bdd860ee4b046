"""Translates the events of one stretch of a Raft trace into steps of the specification `raft` (models/raft).

An event becomes steps with all their arguments, or an observation: a part of the specification's state that must be true now.
The state that a node shows is observed, and so is that a received message was sent. One-letter keys are the specification's
names of parameters.

The trace has neither payloads nor PreVote messages. So all entries have one value, and each campaign counts as a timeout.
"""

from functools import partial

from kubeproof.conformance.systems.raft.trace import raft_events as events
from kubeproof.conformance.systems.raft.trace.raft_events import Message
from kubeproof.conformance.systems.raft.translation.crashes import find_survivor
from kubeproof.conformance.systems.raft.translation.lines import (
    FIXED_MEMBERS,
    NO_RECEIPTS,
    OWN_SNAPSHOTS,
    WRITES_FIRST,
    TraceLine,
    Uncovered,
    Voters,
)
from kubeproof.conformance.systems.raft.translation.members import Entries, NodeState, Superseded, TracedNode
from kubeproof.conformance.systems.raft.translation.origins import Origin
from kubeproof.conformance.systems.raft.translation.traffic import KINDS, PAYLOAD, Poll, Sent, Traffic
from kubeproof.conformance.systems.raft.translation.wording import WORDING
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named


class Stretch:
    """Takes the lines from an origin on, and collects their steps."""

    def __init__(self, origin: Origin, first: TraceLine) -> None:
        self.origin = origin
        self.assumptions = 0
        self.recount: Uncovered | None = None
        """The first quorum of other voters than before. The stretch continues as long as all quorums intersect."""
        self.unreceived: Uncovered | None = None
        """The first quorum with a response that has not arrived. The specification decides only whether it was sent."""
        self._first = first
        self._line = first
        self._events: list[Event | None] = []
        self._members: dict[str, TracedNode] = {}
        self._voters: Voters | None = None
        self._quorums: dict[str, list[str]] = {}
        self._traffic = Traffic(origin)
        if origin.leader:
            self._assume_election()

    def take(self, line: TraceLine) -> None:
        """Translate the next line. Raises Uncovered."""
        self._line = line
        event = line.event
        member = self._get_member(event.actor)
        if isinstance(event, events.Start):
            member.is_starting = True
        elif member.is_starting:
            if isinstance(event, events.BecomeFollower):
                self._restart(member, event)
        else:
            self._take_running(member, event)

    def finish(self) -> list[Header | Event]:
        """Return the log of the stretch."""
        quorums = self._quorums or {"all": list(self._members)}  # No sort is empty.
        memberships: dict[str, list[str]] = {node: [] for node in self._members}
        for quorum, nodes in quorums.items():
            for node in nodes:
                memberships.setdefault(node, []).append(quorum)
        origin = self.origin
        constants = {"term_0": origin.term_0, "index_0": origin.base, "value_0": PAYLOAD, "pre_vote": False}
        sorts = {"node": list(memberships), "quorum": list(quorums)}
        header = Header(self._first.file, self._first.number, sorts, constants | {"member": memberships}, wording=WORDING)
        return [header, *filter(None, self._events)]

    def _take_running(self, member: TracedNode, event: events.Event) -> None:
        self._follow_term(member, event)
        if isinstance(event, events.BecomeLeader) and self._line.term > self.origin.open_term:
            self._become_leader(member, self._line.term)
        if self._line.is_leader and self._line.term >= self.origin.term:
            self._follow_leader(member, event)
        elif self._line.commit > member.state.commit or _is_acknowledgement(event):
            self._follow_message(member, event)
        self._observe_state(member)
        if isinstance(event, events.Send):
            self._send(member, event.message)
        elif isinstance(event, events.Receive):
            self._receive(member, event.message)

    # ---- output

    def _emit(self, member: TracedNode, action: str, args: Named, what: str, contents: Named = NOTHING) -> None:
        """Add a step of a node. `contents` are those of a message that it names."""
        member.incarnation.positions.append(len(self._events))
        says = f"node {member.id} {what}"
        self._events.append(Event(self._line.file, self._line.number, action, {"n": member.id, **args}, contents, says=says))

    def _observe(self, state: Named, says: str) -> None:
        self._events.append(Event(self._line.file, self._line.number, state=state, step=False, says=says))

    def _observe_own(self, member: TracedNode, state: Named, what: str) -> None:
        """Observe something about a node that a crash can undo."""
        member.incarnation.positions.append(len(self._events))
        self._observe(state, f"node {member.id} {what}")

    def _observe_state(self, member: TracedNode) -> None:
        """Observe the parts of a node's state that differ from the last observation, or that its steps have changed since."""
        line = self._line
        node = member.id
        state = member.state
        term = max(line.term, self.origin.term)
        last = self.origin.clamp(line.last)
        commit = self.origin.clamp(line.commit)
        parts: dict[str, tuple[object, object, object]] = {
            "current": (term, state.term, {term: True}),
            "committed": (commit, state.commit, {commit: True, commit + 1: False}),
        }
        if not self.origin.may_hide_entries(state.log.last):
            parts["log_reaches"] = (last, state.log.last, {last: True, last + 1: False})
        if term > self.origin.open_term:
            parts["voted"] = ((term, line.vote), state.vote, {term: [line.vote] if line.vote else []})
        values = {}
        for symbol, (shown, expected, value) in parts.items():
            if member.observed.get(symbol) != (shown, expected):
                member.observed[symbol] = (shown, expected)
                values[symbol] = {node: value}
        if values:
            shown = f"term {line.term}, vote {line.vote or 'none'}, last index {line.last} and commit index {line.commit}"
            self._observe_own(member, values, f"has {shown}")

    def _change(self, member: TracedNode, state: NodeState) -> None:
        """Note that the next step changes the term, the vote or the log of a node."""
        member.incarnation.history.append(Superseded(member.state, len(self._events)))
        member.state = state

    # ---- the origin

    def _get_member(self, node: str) -> TracedNode:
        """Return a node. One that is new in the stretch enters the term of the origin."""
        if node not in self._members:
            origin = self.origin
            log = Entries(((origin.base, origin.term_0),))
            member = TracedNode(node, NodeState(origin.term, "", log, origin.base, (origin.term_0, origin.base)))
            self._members[node] = member
            if origin.leader not in ("", node):
                self._assume(member, "update_term", {"t": origin.term_0, "t2": origin.term})
        return self._members[node]

    def _assume(self, member: TracedNode, action: str, args: Named) -> None:
        self.assumptions += 1
        self._emit(member, action, args, "has done so before the trace")

    def _assume_election(self) -> None:
        """Elect the leader of the origin, and let it send what stands for all of its earlier messages."""
        origin = self.origin
        term = origin.term
        leader = self._get_member(origin.leader)
        last = {"i": origin.base, "u": origin.term_0}
        self._assume(leader, "campaign", {"t": origin.term_0, "t2": term, **last})
        voters = self._first.voters
        for node in sorted((voters.incoming | voters.outgoing) - {leader.id}):
            args = {"t": term, "c": leader.id, **last, "j": origin.base, "v": origin.term_0}
            self._assume(self._get_member(node), "grant_vote", args)
        self._become_leader(leader, term)
        self._send_request(leader, Message(type="MsgApp", term=term))
        self._send_request(leader, Message(type="MsgSnap", term=term))
        self.assumptions += 3

    # ---- elections

    def _follow_term(self, member: TracedNode, event: events.Event) -> None:
        state = member.state
        term = max(self._line.term, self.origin.term)
        terms = {"t": state.term, "t2": term}
        campaign = {**terms, "i": state.log.last, "u": state.log.last_term}
        if term <= self.origin.open_term:
            if term > state.term:  # The trace may lack the candidate of this term, and a campaign needs no other node.
                self._change(member, state._replace(term=term, vote=""))
                self._assume(member, "campaign", campaign)
        elif isinstance(event, events.BecomeCandidate):
            self._change(member, state._replace(term=term, vote=member.id))
            self._emit(member, "campaign", campaign, f"campaigns in term {term}")
        elif isinstance(event, events.BecomeFollower) and term != state.term:
            self._change(member, state._replace(term=term, vote=""))
            self._emit(member, "update_term", terms, f"becomes follower in term {term}")

    def _grant_vote(self, member: TracedNode, response: Message) -> None:
        state = member.state
        request = member.received
        last = {"j": state.log.last, "v": state.log.last_term}
        index, term = state.log.last, state.log.last_term
        if request is not None and request.type == "MsgVote":
            index, term = self.origin.clamp_entry(request.index, request.log_term)
        args = {"t": response.term, "c": response.to, "i": index, "u": term, **last}
        self._change(member, state._replace(vote=response.to))
        self._emit(member, "grant_vote", args, f"grants its vote to node {response.to} in term {response.term}")

    def _become_leader(self, member: TracedNode, term: int) -> None:
        quorum = self._choose_quorum("MsgVoteResp", member, term, 0)
        member.leads = term
        self._emit(member, "become_leader", {"t": term, "q": quorum}, f"becomes leader of term {term}")

    def _choose_quorum(self, response: str, member: TracedNode, term: int, index: int) -> str:
        """Return the majority of a node's voters whose responses support it best."""
        voters = self._line.voters
        self._voters = self._voters or voters
        rank = partial(self._traffic.rank_support, (response, member.id, term), index)
        nodes = {node for half in voters for node in sorted(half, key=rank)[: len(half) // 2 + 1]}
        quorum = f"({' '.join(sorted(nodes))})"
        if voters != self._voters or not nodes:
            what = f"node {member.id} counts the voters {voters} instead of {self._voters}"
            self.recount = self.recount or Uncovered(self._line, what, FIXED_MEMBERS)
        if self.recount and (not nodes or any(map(nodes.isdisjoint, self._quorums.values()))):
            raise self.recount
        self._quorums[quorum] = sorted(nodes)
        if index or term > self.origin.open_term:  # The votes for the leader of the origin have arrived before the trace.
            self._note_unreceived((response, member.id, term), index, nodes - {member.id})
        return quorum

    def _note_unreceived(self, poll: Poll, index: int, supporters: set[str]) -> None:
        response, leader, _ = poll
        for node in sorted(supporters):
            if self.unreceived is None and self._traffic.is_under_way(poll, index, node):
                what = f"node {leader} needs a {response} of node {node} for its quorum, but has not received one"
                self.unreceived = Uncovered(self._line, what, NO_RECEIPTS)

    # ---- what a leader does

    def _follow_leader(self, member: TracedNode, event: events.Event) -> None:
        """Translate what a leader has appended and committed."""
        line = self._line
        if isinstance(event, events.Replicate):
            member.announced += 1
        elif isinstance(event, events.ChangeConf):
            member.announced_changes += 1
        else:
            # The entry that leaves a joint configuration is not announced.
            unannounced = min(line.last - member.state.log.last - member.announced, member.announced_changes + 1)
            for _ in range(member.announced + max(unannounced, 0)):
                self._propose(member)
            member.announced = 0
            member.announced_changes = 0
        if line.commit > member.state.commit:
            self._advance_commit(member, line.commit)

    def _propose(self, member: TracedNode) -> None:
        state = member.state
        term = self._line.term
        index = state.log.last + 1
        args = {"t": term, "i": state.log.last, "u": state.log.last_term, "j": index, "v": PAYLOAD}
        self._change(member, state._replace(log=state.log.append(term)))
        self._emit(member, "propose", args, f"appends entry {index}")

    def _advance_commit(self, member: TracedNode, index: int) -> None:
        term = self._line.term
        quorum = self._choose_quorum("MsgAppResp", member, term, index)
        args = {"t": term, "i": index, "u": member.state.log.get_term(index) or term, "q": quorum}
        member.state = member.state._replace(commit=index, justification=(term, index))
        self._emit(member, "advance_commit", args, f"commits entry {index}")

    def _send_request(self, member: TracedNode, message: Message) -> None:
        """Translate the sending of an append, a heartbeat or a snapshot."""
        term = message.term
        if self._traffic.describe(message) is None:  # This heartbeat tells nothing, but only a leader may send it.
            in_office = {member.id: {term: True}}
            self._observe_own(member, {"leader": in_office, "current": in_office}, f"sends a heartbeat in term {term}")
            return
        element = self._traffic.add_element(member, message)
        if element is None:
            return
        kind = KINDS[message.type]
        args: dict[str, object] = {"t": term, "m": element}
        if message.type == "MsgApp":
            args["u"] = member.state.log.take_prefix(self._traffic.find_last_index(message)).last_term
        contents = self._traffic.list_contents(member.state, message)
        values = {f"{kind}_{name}": {element: value} for name, value in contents.items()}
        self._emit(member, f"send_{kind}", args, f"sends a {message.type}", values)

    # ---- what a follower does

    def _follow_message(self, member: TracedNode, event: events.Event) -> None:
        """Translate the effect of the received message, which a higher commit index or an acknowledgement has revealed."""
        message = member.received
        sent = self._traffic.get_sent(message) if message else None
        if message is None or sent is None:
            return
        member.received = None
        commit = self._line.commit
        if message.type == "MsgHeartbeat":
            if commit > member.state.commit:
                self._learn_commit(member, "receive_heartbeat", sent)
        elif message.type == "MsgSnap" and commit > member.state.commit:
            self._restore(member, self._traffic.find_last_index(message), sent)
        elif isinstance(event, events.Send) and _is_acknowledgement(event):
            self._acknowledge(member, message, event.message, sent)

    def _acknowledge(self, member: TracedNode, message: Message, response: Message, sent: Sent) -> None:
        if message.term < response.term:  # This only tells a stale leader the new term.
            return
        if message.type == "MsgSnap" or message.index < member.commit_at_receipt:
            action = "receive_old_snapshot" if message.type == "MsgSnap" else "acknowledge_committed"
            by, at = member.state.justification
            args = {"m": sent.element, "i": self.origin.clamp(response.index), "by": by, "at": at}
            self._emit(member, action, args, f"acknowledges entry {response.index} as committed")
            return
        log = sent.state.log.take_prefix(self._traffic.find_last_index(message))
        carried = range(self.origin.clamp(message.index) + 1, log.last + 1)
        conflict = next((index for index in carried if member.state.log.get_term(index) != log.get_term(index)), None)
        if conflict is None:
            self._emit(member, "receive_known_append", {"m": sent.element}, "accepts an append")
        else:
            self._change(member, member.state._replace(log=log))
            self._emit(member, "receive_new_append", {"m": sent.element, "i": conflict}, "accepts an append")
        if self._line.commit > member.state.commit:
            self._learn_commit(member, "learn_commit", sent)

    def _learn_commit(self, member: TracedNode, action: str, sent: Sent) -> None:
        commit = self._line.commit
        member.state = member.state._replace(commit=commit, justification=sent.state.justification)
        self._emit(member, action, {"m": sent.element, "i": commit}, f"commits entry {commit}")

    def _restore(self, member: TracedNode, index: int, sent: Sent) -> None:
        log = sent.state.log.take_prefix(index)
        action = "receive_known_snapshot"
        if member.state.log.get_term(index) != log.last_term:
            action = "receive_new_snapshot"
            self._change(member, member.state._replace(log=log))
        member.state = member.state._replace(commit=index, justification=sent.state.justification)
        self._emit(member, action, {"m": sent.element}, "accepts a snapshot")

    # ---- messages

    def _send(self, member: TracedNode, message: Message) -> None:
        if message.term >= self.origin.term and not message.reject:
            self._translate_sending(member, message)
        self._traffic.send(member.incarnation, message)

    def _translate_sending(self, member: TracedNode, message: Message) -> None:
        if message.type in KINDS:
            self._send_request(member, message)
        elif message.type == "MsgAppResp" and message.to == member.id:
            args = {"t": message.term, "i": self.origin.clamp(message.index)}
            self._emit(member, "acknowledge_own", args, f"acknowledges entry {message.index} to itself")
        elif message.type == "MsgVoteResp" and message.to != member.id and message.term > self.origin.open_term:
            self._grant_vote(member, message)
        elif fact := self._traffic.express_sent(message):
            self._observe_own(member, fact, f"sends a {message.type} to node {message.to}")

    def _receive(self, member: TracedNode, message: Message) -> None:
        member.received = message
        member.commit_at_receipt = self._line.commit
        if self._traffic.is_undone_request(message):
            what = f"a {message.type} arrives that node {message.from_} has sent before a write which a crash has lost"
            raise Uncovered(self._line, what, WRITES_FIRST)
        self._traffic.receive(message)
        if self._traffic.is_replaced_snapshot(message):
            leader = self._get_member(message.from_)
            if not leader.leads == leader.state.term == message.term:
                raise Uncovered(
                    self._line, f"a later snapshot arrives than the former leader {leader.id} has sent", OWN_SNAPSHOTS
                )
            self.assumptions += 1
            self._send_request(leader, message)
        if fact := self._traffic.express_sent(message):
            self._observe(fact, f"node {member.id} receives a {message.type} from node {message.from_}")

    # ---- restarts

    def _restart(self, member: TracedNode, event: events.Event) -> None:
        """Translate a start. The steps after the state that the node has loaded are omitted."""
        line = self._line
        incarnation = member.incarnation
        incarnation.survivor = find_survivor(member, line, self.origin)
        for position in incarnation.list_undone():
            self._events[position] = None
            self.assumptions += 1
        commit = self.origin.clamp(line.commit)
        restarted = TracedNode(member.id, member.list_states()[incarnation.survivor]._replace(commit=commit))
        self._members[member.id] = restarted
        if incarnation.positions:
            self._emit(restarted, "restart", {"i": commit}, f"restarts with commit index {line.commit}")
        if line.term <= self.origin.open_term:
            self._follow_term(restarted, event)
        self._observe_state(restarted)


def _is_acknowledgement(event: events.Event) -> bool:
    return isinstance(event, events.Send) and event.message.type == "MsgAppResp" and not event.message.reject
