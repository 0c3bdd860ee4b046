"""Maps the local states, messages and steps of Raft and of the client to models/reads.py.

The view of a member contains its term and commit index and, for its own term, whether it is leader and the numbers that it has
assigned to reads. The view of the client contains the reads that it has sent. Earlier terms and other members are open. Nothing
has happened in later terms.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import combinations
from typing import Any

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Facts, Known, NotAllowed, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.refinement.once import Alike, Once
from kubeproof.conformance.systems.raft.model.client import Ask, Client, Served
from kubeproof.conformance.systems.raft.model.member import RESTART
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.conformance.systems.raft.refinement.raft import FUTURE, beginning, quorum_among, was_elected
from kubeproof.impl.raft.read_only import PendingRead
from kubeproof.impl.raft.types import Message, MessageType, ReadState, StateType
from kubeproof.models import reads as spec
from kubeproof.models.logic.formulas import Sort
from kubeproof.models.raft import Index, Node, Quorum, Term

BEYOND = ("changes", "slow_writes", "slow_answers", "apply_while_writing")
"""Features of a setup that this map does not cover (docs/specifications/reads.md)."""

NO_CLOCKS = "read_by_lease is not possible: its guard lease_holds is not known to hold, as explored members have no clocks"

HEARTBEAT = MessageType.MsgHeartbeat
HEARTBEAT_ANSWER = MessageType.MsgHeartbeatResp

Proposal = tuple[str, dict[str, Any]]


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
        return [each for each in self.sends if isinstance(each, Message)]

    @property
    def leads_on(self) -> bool:
        """Whether the member leads the same term before and after the step."""
        return self.before.leads and self.after.leads and self.before.term == self.after.term


def leaves_out(model: Model) -> list[str]:
    """Why a model cannot be checked; empty if it can."""
    setup = getattr(model.system, "setup", None)
    if not isinstance(setup, Setup):
        return ["other systems than raft"]
    return [name for name in BEYOND if getattr(setup, name)]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """The steps of the client, and of members that run before and after the step. A contradicted client violates a property."""
    setup = getattr(model.system, "setup")  # noqa: B009 - a system need not have one
    first, prepared = beginning(setup)
    steps = [each for each in taken if _is_covered(each)]
    common = world(setup, first, [*prepared, *steps])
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


def world(setup: Setup, first: Iterable[Running], steps: Sequence[Transition]) -> World:
    """The universes, relations and functions shared by all these states and steps."""
    states = [*first, *(state for _, before, _, step in steps for state in (before, step.state))]
    members = [state for state in states if isinstance(state, Running)]
    sent = [each.body for *_, step in steps for each in step.sends]
    numbers = [last_number(state) for state in members] + [number(each) for each in sent if isinstance(each, Message)]
    voters = setup.conf_state.voters
    quorums = [frozenset(each) for each in combinations(voters, len(voters) // 2 + 1)]
    return World(
        universes={
            Node: setup.ids,
            Quorum: quorums,
            Term: range(max(state.term for state in members) + 2),
            Index: range(max(state.log[-1].index for state in members) + 2),
            spec.Number: range(1, max(numbers, default=0) + 2),
            spec.Read: range(1, max([state.asked for state in states if isinstance(state, Client)], default=0) + 2),
        },
        rigid={spec.member: {(member, quorum) for quorum in quorums for member in quorum}},
        values={spec.index_0.symbol: {(): 0}},
    )


# ---- numbers and reads


def number(message: Message) -> int:
    """The number in a heartbeat or its response; 0 if there is none."""
    return int.from_bytes(message.context, "little") if message.type in (HEARTBEAT, HEARTBEAT_ANSWER) else 0


def numbered(state: Running) -> dict[int, PendingRead]:
    """The pending reads of a leader by their numbers."""
    reads = state.node.raft.read_only
    return {reads.confirmed + place: each for place, each in enumerate(reads.pending, start=1)}


def last_number(state: Running) -> int:
    """The last number that a leader has assigned; 0 if there is none."""
    reads = state.node.raft.read_only
    return reads.confirmed + len(reads.pending)


def followers_of(state: Running, x: int) -> set[int]:
    """The members that have acknowledged the leader since this number was assigned."""
    return {voter for voter, acked in state.node.raft.read_only.acks if isinstance(acked, int) and acked >= x}


def read_of(message: Message) -> int:
    """The read in a MsgReadIndex or its response."""
    return int(message.entries[0].data)


def waiting(state: Running) -> list[int]:
    """The reads that wait until their leader has committed an entry of its own term."""
    return [read_of(message) for message in state.node.raft.pending_read_index_messages]


def answer(state: ReadState) -> tuple[int, int]:
    """The read and its read index."""
    return int(state.request_ctx), state.index


# ---- facts of states and messages


def knowledge(state: object) -> Iterator[Fact]:
    """The facts that a member relies on: votes, responses to heartbeats, and messages about reads."""
    if not isinstance(state, Running):
        return
    if state.role is StateType.StateCandidate:
        for voter in votes(state):
            yield from _left(voter, state.term)
    for r in waiting(state):
        yield spec.asked, (r,)
    for each in state.reads:
        yield spec.answered, answer(each)
    if state.leads:
        yield from _knowledge_of_leader(state)


def _knowledge_of_leader(state: Running) -> Iterator[Fact]:
    for x, each in numbered(state).items():
        yield spec.asked, (read_of(each.request),)
        yield spec.pending, (state.id, state.term, x, read_of(each.request), each.index)
    for voter, acked in state.node.raft.read_only.acks:
        if isinstance(acked, int):
            yield from _acked(voter, state.term, acked)


def facts(message: object) -> Iterator[Fact]:
    """The facts in a message. If it carries a term, its sender has left all earlier terms."""
    if isinstance(message, Ask):
        yield spec.asked, (message.read,)
    elif isinstance(message, Served):
        yield spec.served, (message.read, message.index)
    elif isinstance(message, Message):
        if message.type not in FUTURE or message.reject:
            yield from _left(message.from_, message.term)
        for index in range(told(message) + 1):
            yield spec.commit_told, (message.term, index)
        yield from _facts_of_read(message)


def _facts_of_read(message: Message) -> Iterator[Fact]:
    if message.type is MessageType.MsgReadIndex:
        yield spec.asked, (read_of(message),)
    elif message.type is MessageType.MsgReadIndexResp:
        yield spec.answered, (read_of(message), message.index)
    elif message.type is HEARTBEAT and number(message):
        yield spec.heartbeat_sent, (message.term, number(message))
    elif message.type is HEARTBEAT_ANSWER:
        yield from _acked(message.from_, message.term, number(message))


def told(message: Message) -> int:
    """The commit index that a leader sends; -1 if there is none."""
    if message.type is MessageType.MsgSnap and message.snapshot is not None:
        return message.snapshot.index
    return message.commit if message.type in (MessageType.MsgApp, HEARTBEAT) else -1


def _left(member: int, term: int) -> Iterator[Fact]:
    return ((spec.left, (member, earlier)) for earlier in range(term))


def _acked(member: int, term: int, last: int) -> Iterator[Fact]:
    return ((spec.heartbeat_acked, (member, term, x)) for x in range(1, last + 1))


def votes(state: Running) -> set[int]:
    """The members that have voted for a candidate."""
    return {voter for voter, granted in state.node.raft.tracker.votes if granted}


def first_own(state: Running) -> int:
    """The index of the first entry of a leader's own term."""
    return next((entry.index for entry in state.log if entry.term == state.term), state.log[-1].index + 1)


# ---- the map


class Map:
    """Maps steps. Each state and message is mapped once, as many steps share it."""

    def __init__(self, universes: Mapping[Sort, Sequence[Any]], setup: Setup) -> None:
        known: Alike[Known] = Alike()
        self.known = known.once(partial(known_of, universes))
        self._quorums: Sequence[frozenset[int]] = universes[Quorum]
        self._setup = setup
        self.knowledge: Once[object, Facts] = Once(lambda state: frozenset(knowledge(state)))
        self._facts: Once[object, Facts] = Once(lambda message: frozenset(facts(message)))

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification. Raises NotAllowed if it relies on a lease."""
        _, before, cause, step = taken
        after = step.state
        body = cause.body if isinstance(cause, system.Message) else cause
        sent = tuple(each.body for each in step.sends)
        given = self.knowledge(before) | self._facts(body)
        claims = self.knowledge(after).union(*map(self._facts, sent))
        return Abstract(self.known(before), given, tuple(self._calls(before, body, after, sent)), self.known(after), claims)

    def _calls(self, before: object, cause: object, after: object, sends: tuple[object, ...]) -> Iterator[Call]:
        if isinstance(before, Client) and isinstance(after, Client):
            if after.asked > before.asked:
                yield Call("ask", (("r", after.asked),))
            return
        assert isinstance(before, Running)
        assert isinstance(after, Running)
        for name, arguments in proposals(Step(before, cause, after, sends), self._quorums, self._setup):
            yield Call(name, tuple(({"n": after.id, "t": after.term} | arguments).items()))


def known_of(universes: Mapping[Sort, Sequence[Any]], state: object) -> Known:
    """The facts about a component."""
    if isinstance(state, Running):
        return _known_of_member(state, universes)
    assert isinstance(state, Client)
    known = Known()
    known.close(spec.asked, (), *range(1, state.asked + 1))
    return known


def _known_of_member(state: Running, universes: Mapping[Sort, Sequence[Any]]) -> Known:
    known = Known()
    member = state.id
    known.close(spec.committed, (member,), *range(state.commit + 1))
    if state.leads:
        for index in range(first_own(state), len(universes[Index])):
            known.set(spec.own, (state.term, index), True)
    known.close(spec.left, (member,), *range(state.term))
    for term in universes[Term]:
        if (leads := was_elected(state, term)) is not None:
            known.set(spec.leader, (member, term), leads)
            known.close(spec.numbered, (member, term), *range(1, last_number(state) + 1 if leads else 1))
    return known


# ---- the actions of a member's step


def proposals(step: Step, quorums: Sequence[frozenset[int]], setup: Setup) -> Iterator[Proposal]:
    """The actions that a step may refine, in order."""
    if isinstance(step.cause, Event) and step.cause.name == RESTART:
        yield "restart", {"i": step.after.commit}
        return
    yield from _enters_term(step, quorums)
    yield from _commits(step)
    yield from _numbers(step)
    yield from _sends(step)
    answers = list(_answers(step, quorums, setup))
    yield from answers
    yield from _serves(step, [*_told(step), *((about["r"], about["i"]) for _, about in answers)])


def _enters_term(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    before = step.before
    after = step.after
    if after.term > before.term:
        yield "update_term", {}
    if after.leads and not step.leads_on:
        sender = {step.cause.from_} if isinstance(step.cause, Message) else set()
        yield "become_leader", {"q": quorum_among({after.id} | votes(before) | sender, quorums), "i": first_own(after)}


def _commits(step: Step) -> Iterator[Proposal]:
    if step.after.commit > step.before.commit:
        yield "advance_commit" if step.after.leads else "learn_commit", {"i": step.after.commit}


def _numbers(step: Step) -> Iterator[Proposal]:
    last = last_number(step.before) if step.leads_on else 0
    for x, each in numbered(step.after).items():
        if x > last:
            yield "receive_read", {"r": read_of(each.request), "i": each.index, "x": x}


def _sends(step: Step) -> Iterator[Proposal]:
    if (commit := max(map(told, step.messages), default=-1)) >= 0:
        yield "tell_commit", {"i": commit}
    for kind, x in dict.fromkeys((each.type, number(each)) for each in step.messages if number(each)):
        yield "send_heartbeat" if kind is HEARTBEAT else "receive_heartbeat", {"x": x}


def _answers(step: Step, quorums: Sequence[frozenset[int]], setup: Setup) -> Iterator[Proposal]:
    """The leader's responses to reads, sent at once or after a quorum has responded."""
    for x, each in numbered(step.before).items():
        if step.leads_on and x not in numbered(step.after):
            q = quorum_among(followers_of(step.after, x), quorums)
            yield "confirm_read", {"r": read_of(each.request), "i": each.index, "x": x, "q": q}
    is_alone = len(quorums[0]) == 1
    for r in _neither_numbered_nor_kept(step) if step.after.leads and (is_alone or setup.lease_based_reads) else ():
        if is_alone:
            yield "answer_alone", {"r": r, "i": step.after.commit, "q": quorums[0]}
        elif setup.terms == 1:  # no newer term can have a leader, however long ago the lease began
            yield "read_by_lease", {"r": r, "i": step.after.commit}
        else:
            raise NotAllowed("read_by_lease", "lease_holds", None, NO_CLOCKS)


def _neither_numbered_nor_kept(step: Step) -> list[int]:
    """The reads that a leader answers without assigning a number.

    Those kept until it commits an entry of its own are excluded.
    """
    kept = waiting(step.after)
    return [r for r in (*waiting(step.before), *_arrived(step.cause)) if r not in kept]


def _arrived(cause: object) -> Iterator[int]:
    if isinstance(cause, Ask):
        yield cause.read
    elif isinstance(cause, Message) and cause.type is MessageType.MsgReadIndex:
        yield read_of(cause)


def _told(step: Step) -> Iterator[tuple[int, int]]:
    """The reads for which the member has a read index, with that index."""
    yield from map(answer, step.before.reads)
    if isinstance(step.cause, Message) and step.cause.type is MessageType.MsgReadIndexResp:
        yield read_of(step.cause), step.cause.index


def _serves(step: Step, answers: Sequence[tuple[int, int]]) -> Iterator[Proposal]:
    """Reads that are served.

    If there are several read indexes the lowest is sufficient; without one, the served index is not justified.
    """
    for each in step.sends:
        if isinstance(each, Served):
            needs = min((index for r, index in answers if r == each.read), default=each.index)
            yield "serve_read", {"r": each.read, "i": needs, "j": each.index}


READS = RefinementMap(spec.reads, leaves_out, read)
