"""The refinement mapping from the Raft model to models/reads.py, the specification of linearizable reads by ReadIndex.

In that protocol a leader numbers each read, sends the number with its heartbeats, and confirms the read once a quorum has
echoed it. With this mapping, `kubeproof explore` checks that each step of impl/raft follows the proven specification. It has
the same structure as the mapping in `raft`. As in the specification, `r` is a read and `x` is its number.

A member is mapped to its term and commit index and, for its own term, whether it is leader and the numbers that it has
assigned. The client is mapped to the reads that it has sent. Earlier terms and other members stay unknown, and nothing has
happened in later terms.
"""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Any

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Facts, Known, NotAllowed, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner, IdentityCache
from kubeproof.conformance.systems.raft.model.client import Ask, Client, Served
from kubeproof.conformance.systems.raft.model.member import RESTART
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.conformance.systems.raft.refinement.raft import PRE_VOTE_TYPES, choose_quorum, replay_preparation, was_elected
from kubeproof.impl.raft.read_only import PendingRead
from kubeproof.impl.raft.types import Message, MessageType, ReadState, StateType
from kubeproof.models import reads as spec
from kubeproof.models.logic.formulas import Sort
from kubeproof.models.raft import Index, Node, Quorum, Term

UNSUPPORTED_OPTIONS = ("changes", "slow_writes", "slow_answers", "apply_while_writing")
"""The options of a setup that this mapping does not cover (systems/refinements.toml)."""

NO_CLOCKS = "read_by_lease is not possible: its guard lease_holds is not known to hold, as explored members have no clocks"

HEARTBEAT = MessageType.MsgHeartbeat
HEARTBEAT_RESPONSE = MessageType.MsgHeartbeatResp

Proposal = tuple[str, dict[str, Any]]
"""An action of the specification that a step should correspond to: its name and its arguments."""


@dataclass(frozen=True, slots=True)
class Step:
    """A member's local step."""

    before: Running
    cause: object
    after: Running
    sends: tuple[object, ...]

    @property
    def messages(self) -> list[Message]:
        """The messages to other members."""
        return [sent for sent in self.sends if isinstance(sent, Message)]

    @property
    def leads_on(self) -> bool:
        """Whether the member is leader of the same term before and after the step."""
        return self.before.leads and self.after.leads and self.before.term == self.after.term


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    setup = getattr(model.system, "setup", None)
    if not isinstance(setup, Setup):
        return [OtherSystems.than("raft")]
    return [name for name in UNSUPPORTED_OPTIONS if getattr(setup, name)]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of the client and of running members. A contradicted client violates a property of its own."""
    setup = getattr(model.system, "setup")  # noqa: B009 - a system need not have one
    first, prepared = replay_preparation(setup)
    steps = [transition for transition in taken if _is_covered(transition)]
    common = build_world(setup, first, [*prepared, *steps])
    mapped = Map(common.universes, setup)
    return Reading(
        common,
        [First(mapped.known(state), mapped.knowledge(state)) for state in (*first, Client())],
        steps,
        mapped.abstract,
        prepared,
    )


def _is_covered(taken: Transition) -> bool:
    return any(isinstance(taken[1], kind) and isinstance(taken[3].state, kind) for kind in (Running, Client))


def build_world(setup: Setup, first: Iterable[Running], steps: Sequence[Transition]) -> World:
    """Build the universes and the constant relations and functions that all states and steps share."""
    states = [*first, *(state for _, before, _, step in steps for state in (before, step.state))]
    members = [state for state in states if isinstance(state, Running)]
    sent = [message.body for *_, step in steps for message in step.sends]
    numbers = [get_last_number(state) for state in members] + [decode_number(body) for body in sent if isinstance(body, Message)]
    asked = [state.asked for state in states if isinstance(state, Client)]
    # A recording of members has no client.
    asked += [r for _, _, cause, _ in steps if isinstance(cause, system.Message) for r in _find_arriving_read(cause.body)]
    quorums = setup.quorums
    return World(
        universes={
            Node: setup.ids,
            Quorum: quorums,
            Term: range(max(state.term for state in members) + 2),
            Index: range(max(state.log[-1].index for state in members) + 2),
            spec.Number: range(1, max(numbers, default=0) + 2),
            spec.Read: range(1, max(asked, default=0) + 2),
        },
        rigid={spec.member: {(member, quorum) for quorum in quorums for member in quorum}},
        values={spec.index_0.symbol: {(): 0}},
    )


# ---- numbers and reads


def decode_number(message: Message) -> int:
    """Return the read number in a heartbeat or its response, or 0 if there is none."""
    return int.from_bytes(message.context, "little") if message.type in (HEARTBEAT, HEARTBEAT_RESPONSE) else 0


def number_pending_reads(state: Running) -> dict[int, PendingRead]:
    """Return the pending reads of a leader by their numbers."""
    reads = state.node.raft.read_only
    return {reads.confirmed + position: pending for position, pending in enumerate(reads.pending, start=1)}


def get_last_number(state: Running) -> int:
    """Return the last number that a leader has assigned, or 0."""
    reads = state.node.raft.read_only
    return reads.confirmed + len(reads.pending)


def find_acknowledgers(state: Running, x: int) -> set[int]:
    """Return the members that have acknowledged the leader since this number was assigned."""
    return {voter for voter, acked in state.node.raft.read_only.acks if isinstance(acked, int) and acked >= x}


def decode_read(message: Message) -> int:
    """Return the id of the read in a MsgReadIndex or its response."""
    return int(message.entries[0].data)


def list_postponed_reads(state: Running) -> list[int]:
    """Return the reads that wait until their leader has committed an entry of its own term."""
    return [decode_read(message) for message in state.node.raft.pending_read_index_messages]


def decode_read_state(state: ReadState) -> tuple[int, int]:
    """Return the id of a confirmed read, and its read index."""
    return int(state.request_ctx), state.index


# ---- facts of states and messages


def derive_knowledge(state: object) -> Iterator[Fact]:
    """Yield the facts that a member relies on: votes, responses to heartbeats, and messages about reads."""
    if not isinstance(state, Running):
        return
    if state.role is StateType.StateCandidate:
        for voter in collect_votes(state):
            yield from _derive_left_terms(voter, state.term)
    for r in list_postponed_reads(state):
        yield spec.asked, (r,)
    for confirmed in state.reads:
        yield spec.answered, decode_read_state(confirmed)
    if state.leads:
        yield from _derive_leader_knowledge(state)


def _derive_leader_knowledge(state: Running) -> Iterator[Fact]:
    for x, pending in number_pending_reads(state).items():
        yield spec.asked, (decode_read(pending.request),)
        yield spec.pending, (state.id, state.term, x, decode_read(pending.request), pending.index)
    for voter, acked in state.node.raft.read_only.acks:
        if isinstance(acked, int):
            yield from _derive_heartbeat_acks(voter, state.term, acked)


def derive_facts(message: object) -> Iterator[Fact]:
    """Yield the facts that a message implies. If it carries a term, its sender has left all earlier terms."""
    if isinstance(message, Ask):
        yield spec.asked, (message.read,)
    elif isinstance(message, Served):
        yield spec.served, (message.read, message.index)
    elif isinstance(message, Message):
        if message.type not in PRE_VOTE_TYPES or message.reject:
            yield from _derive_left_terms(message.from_, message.term)
        for index in range(get_sent_commit(message) + 1):
            yield spec.commit_told, (message.term, index)
        yield from _derive_read_facts(message)


def _derive_read_facts(message: Message) -> Iterator[Fact]:
    if message.type is MessageType.MsgReadIndex:
        yield spec.asked, (decode_read(message),)
    elif message.type is MessageType.MsgReadIndexResp:
        yield spec.answered, (decode_read(message), message.index)
    elif message.type is HEARTBEAT and decode_number(message):
        yield spec.heartbeat_sent, (message.term, decode_number(message))
    elif message.type is HEARTBEAT_RESPONSE:
        yield from _derive_heartbeat_acks(message.from_, message.term, decode_number(message))


def get_sent_commit(message: Message) -> int:
    """Return the commit index in a leader's message, or -1 if there is none."""
    if message.type is MessageType.MsgSnap and message.snapshot is not None:
        return message.snapshot.index
    return message.commit if message.type in (MessageType.MsgApp, HEARTBEAT) else -1


def _derive_left_terms(member: int, term: int) -> Iterator[Fact]:
    return ((spec.left, (member, earlier)) for earlier in range(term))


def _derive_heartbeat_acks(member: int, term: int, last: int) -> Iterator[Fact]:
    return ((spec.heartbeat_acked, (member, term, x)) for x in range(1, last + 1))


def collect_votes(state: Running) -> set[int]:
    """Return the members that have voted for a candidate."""
    return {voter for voter, granted in state.node.raft.tracker.votes if granted}


def find_first_own_index(state: Running) -> int:
    """Return the index of the first entry of a leader's own term."""
    return next((entry.index for entry in state.log if entry.term == state.term), state.log[-1].index + 1)


# ---- the map


class Map:
    """Maps steps. Each state and message is mapped once, as many steps share it."""

    def __init__(self, universes: Mapping[Sort, Sequence[Any]], setup: Setup) -> None:
        known: ContentInterner[Known] = ContentInterner()
        self.known = known.memoize(partial(map_state, universes))
        self._quorums: Sequence[frozenset[int]] = universes[Quorum]
        self._setup = setup
        self.knowledge: IdentityCache[object, Facts] = IdentityCache(lambda state: frozenset(derive_knowledge(state)))
        self._facts: IdentityCache[object, Facts] = IdentityCache(lambda message: frozenset(derive_facts(message)))

    def abstract(self, taken: Transition) -> Abstract:
        """Translate a step into the specification's terms. Raises NotAllowed if it relies on a lease."""
        _, before, cause, step = taken
        after = step.state
        body = cause.body if isinstance(cause, system.Message) else cause
        sent = tuple(message.body for message in step.sends)
        given = self.knowledge(before) | self._facts(body)
        claims = self.knowledge(after).union(*map(self._facts, sent))
        return Abstract(
            self.known(before), given, tuple(self._derive_calls(before, body, after, sent)), self.known(after), claims
        )

    def _derive_calls(self, before: object, cause: object, after: object, sends: tuple[object, ...]) -> Iterator[Call]:
        if isinstance(before, Client) and isinstance(after, Client):
            if after.asked > before.asked:
                yield Call("ask", (("r", after.asked),))
            return
        assert isinstance(before, Running)
        assert isinstance(after, Running)
        for name, arguments in derive_actions(Step(before, cause, after, sends), self._quorums, self._setup):
            yield Call(name, tuple(({"n": after.id, "t": after.term} | arguments).items()))


def map_state(universes: Mapping[Sort, Sequence[Any]], state: object) -> Known:
    """Return the values of the specification's relations that the state of a member or the client determines."""
    if isinstance(state, Running):
        return _map_member(state, universes)
    assert isinstance(state, Client)
    known = Known()
    known.close(spec.asked, (), *range(1, state.asked + 1))
    return known


def _map_member(state: Running, universes: Mapping[Sort, Sequence[Any]]) -> Known:
    known = Known()
    member = state.id
    known.close(spec.committed, (member,), *range(state.commit + 1))
    if state.leads:
        for index in range(find_first_own_index(state), len(universes[Index])):
            known.set(spec.own, (state.term, index), True)
    known.close(spec.left, (member,), *range(state.term))
    for term in universes[Term]:
        if (leads := was_elected(state, term)) is not None:
            known.set(spec.leader, (member, term), leads)
            last = get_last_number(state) if leads else 0
            known.close(spec.numbered, (member, term), *range(1, last + 1))
    return known


# ---- the actions of a member's step


def derive_actions(step: Step, quorums: Sequence[frozenset[int]], setup: Setup) -> Iterator[Proposal]:
    """Yield the specification's actions that a step should correspond to, in order."""
    if isinstance(step.cause, Event) and step.cause.name == RESTART:
        yield "restart", {"i": step.after.commit}
        return
    yield from _map_term_change(step, quorums)
    yield from _map_commit(step)
    yield from _map_new_reads(step)
    yield from _map_sends(step)
    confirmations = list(_map_confirmations(step, quorums, setup))
    yield from confirmations
    yield from _map_served_reads(
        step, [*_find_read_indexes(step), *((arguments["r"], arguments["i"]) for _, arguments in confirmations)]
    )


def _map_term_change(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    before = step.before
    after = step.after
    if after.term > before.term:
        yield "update_term", {}
    if after.leads and not step.leads_on:
        sender = {step.cause.from_} if isinstance(step.cause, Message) else set()
        yield (
            "become_leader",
            {"q": choose_quorum({after.id} | collect_votes(before) | sender, quorums), "i": find_first_own_index(after)},
        )


def _map_commit(step: Step) -> Iterator[Proposal]:
    if step.after.commit > step.before.commit:
        yield "advance_commit" if step.after.leads else "learn_commit", {"i": step.after.commit}


def _map_new_reads(step: Step) -> Iterator[Proposal]:
    last = get_last_number(step.before) if step.leads_on else 0
    for x, pending in number_pending_reads(step.after).items():
        if x > last:
            yield "receive_read", {"r": decode_read(pending.request), "i": pending.index, "x": x}


def _map_sends(step: Step) -> Iterator[Proposal]:
    if (commit := max(map(get_sent_commit, step.messages), default=-1)) >= 0:
        yield "tell_commit", {"i": commit}
    for kind, x in dict.fromkeys((message.type, decode_number(message)) for message in step.messages if decode_number(message)):
        yield "send_heartbeat" if kind is HEARTBEAT else "receive_heartbeat", {"x": x}


def _map_confirmations(step: Step, quorums: Sequence[frozenset[int]], setup: Setup) -> Iterator[Proposal]:
    """Yield the actions by which a leader confirms reads, immediately or after a quorum has responded."""
    for x, pending in number_pending_reads(step.before).items():
        if step.leads_on and x not in number_pending_reads(step.after):
            q = choose_quorum(find_acknowledgers(step.after, x), quorums)
            yield "confirm_read", {"r": decode_read(pending.request), "i": pending.index, "x": x, "q": q}
    is_alone = len(quorums[0]) == 1
    confirms_immediately = step.after.leads and (is_alone or setup.lease_based_reads)
    if not confirms_immediately:
        return
    for r in _list_immediate_reads(step):
        if is_alone:
            yield "answer_alone", {"r": r, "i": step.after.commit, "q": quorums[0]}
        elif setup.terms == 1:  # no newer term can have a leader, however long ago the lease began
            yield "read_by_lease", {"r": r, "i": step.after.commit}
        else:
            raise NotAllowed("read_by_lease", "lease_holds", None, NO_CLOCKS)


def _list_immediate_reads(step: Step) -> list[int]:
    """Return the reads that a leader confirms without a number: all that it does not postpone until its first commit."""
    kept = list_postponed_reads(step.after)
    return [r for r in (*list_postponed_reads(step.before), *_find_arriving_read(step.cause)) if r not in kept]


def _find_arriving_read(cause: object) -> Iterator[int]:
    if isinstance(cause, Ask):
        yield cause.read
    elif isinstance(cause, Message) and cause.type is MessageType.MsgReadIndex:
        yield decode_read(cause)


def _find_read_indexes(step: Step) -> Iterator[tuple[int, int]]:
    """Yield the reads for which the member has a read index, with that index."""
    yield from map(decode_read_state, step.before.reads)
    if isinstance(step.cause, Message) and step.cause.type is MessageType.MsgReadIndexResp:
        yield decode_read(step.cause), step.cause.index


def _map_served_reads(step: Step, read_indexes: Sequence[tuple[int, int]]) -> Iterator[Proposal]:
    """Yield an action for each read that is served.

    If a read has several read indexes, the lowest is sufficient. Without any, the served index is not justified.
    """
    for sent in step.sends:
        if isinstance(sent, Served):
            read_index = min((index for r, index in read_indexes if r == sent.read), default=sent.index)
            yield "serve_read", {"r": sent.read, "i": read_index, "j": sent.index}


READS = RefinementMap(spec.reads, list_unsupported, read)
