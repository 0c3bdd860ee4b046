"""The refinement mapping from the Raft model to models/membership, which adds membership changes and asynchronous writes.

With it, `kubeproof explore` checks that each step of impl/raft is a sequence of actions of the proven specification. `Member`
is the part of a member's state that matters, `map_state` maps it to the specification's relations, and `ActionSequence`
derives a step's actions. Their one-letter arguments are the parameter names in the specification.

The specification identifies an entry with the whole log up to it, but messages refer to entries only by index and term. If the
receiver has that entry, all earlier ones are the same (`one_entry`). If not, it does not use their contents, so a `Place`,
which is just index and term, is sufficient.

Pending writes ("in hand") complete later and in order. Each contains the member's state at the time of the request. The
messages that a write releases depend on that state, although the member may have entered a newer term meanwhile. So a pending
write is mapped to its data, its vote, and whether it releases requests for votes.

The specification is more liberal than the code in three ways. A vote may be stored after the term and the log of the same write:
it is sent only once it is stored. A pending write may be skipped or complete twice, but not if its term is older than the stored
one, or if it removes stored entries of its own term. A request for votes may be sent after its campaign was abandoned, since a
member never campaigns twice in a term. The guard `end_write.justification` depends on history, and `every_write_is_justified`
proves that such a history exists.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field
from functools import cache, partial
from itertools import combinations, product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import IdentityCache
from kubeproof.conformance.systems.raft.model.member import CAMPAIGN, RESTART, WRITE, WRITTEN
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.conformance.systems.raft.refinement.raft import Step, convert_transition, replay_preparation, select_running_steps
from kubeproof.impl.raft.confchange import ConfChangeType, ConfChangeV2, decode_conf_change
from kubeproof.impl.raft.types import (
    EMPTY_HARD_STATE,
    NO_ID,
    ConfState,
    Entry,
    EntryType,
    HardState,
    Message,
    MessageType,
    StateType,
)
from kubeproof.models import membership as spec

Log = tuple[Entry, ...]
"""The entries up to one of them. The first one stands at index 0, before all others, as nothing is compacted."""


class PrintableLog(tuple[Entry, ...]):
    """A log with a short representation. It equals the plain tuple."""

    __slots__ = ()

    def __repr__(self) -> str:
        entries = (f"{entry.term}/{entry.index}{'c' if is_change(entry) else ''}" for entry in self[1:])
        return f"[{' '.join(entries)}]"


EMPTY: Log = PrintableLog((Entry(0, 0),))

UNSUPPORTED_OPTIONS = ("compactions", "pre_vote", "heartbeats", "endless_heartbeats", "reads")
"""The options of a setup that this mapping does not cover (systems/refinements.toml)."""


class Place(NamedTuple):
    """An entry of another member's log, of which only index and term are known."""

    index: int  # type: ignore[assignment]  # the field hides tuple.index
    term: int


class Append(NamedTuple):
    """A MsgApp: the log that ends with its entries, and the committed part of that log."""

    term: int
    last: Log
    commit: Log


class Halves(NamedTuple):
    """The voters of a configuration. `outgoing` is empty unless it is joint."""

    incoming: frozenset[int]
    outgoing: frozenset[int] = frozenset()

    def is_quorum(self, members: frozenset[int]) -> bool:
        """Return whether these members are a majority of each half. Outside of joint consensus there is only one half."""
        return all(is_majority(members, half) for half in self if half)


def is_majority(members: frozenset[int], voters: frozenset[int]) -> bool:
    """Return whether more than half of the voters are among these members."""
    return 2 * len(members & voters) > len(voters)


# ---- logs


@dataclass(frozen=True)
class Tree:
    """All logs that occur, with the configuration that each produces.

    It is computed here, independently of the code under test.
    """

    configurations: Mapping[Log, Halves]
    places: Mapping[Place, Log | Place]
    """The log that ends with an entry of this index and term, if there is only one."""

    @classmethod
    def build(cls, first: ConfState, logs: Iterable[Log]) -> Tree:
        """Build the tree of these logs and all their prefixes."""
        configurations: dict[Log, Halves] = {EMPTY: Halves(frozenset(first.voters), frozenset(first.voters_outgoing))}
        places: dict[Place, Log | Place] = {Place(0, 0): EMPTY}
        for log in sorted({log[:end] for log in logs for end in range(2, len(log) + 1)}, key=lambda log: (len(log), log)):
            configurations[PrintableLog(log)] = apply_to_voters(configurations[log[:-1]], log[-1])
            place = Place(len(log) - 1, log[-1].term)
            places[place] = place if place in places else log
        return cls(configurations, places)

    @property
    def logs(self) -> Sequence[Log]:
        return list(self.configurations)

    def find_candidate_log(self, request: Message) -> Log | Place:
        """Return the log that a candidate claims in its request for votes."""
        place = Place(request.index, request.log_term)
        return self.places.get(place, place)


def apply_to_voters(before: Halves, entry: Entry) -> Halves:
    """Return the voters after one more entry. Learners are ignored."""
    if not is_change(entry):
        return before
    change = decode_change(entry)
    if change.leave_joint():
        return Halves(before.incoming)
    voters = set(before.incoming)
    for single in change.changes:
        if single.type is ConfChangeType.ConfChangeAddNode:
            voters.add(single.node_id)
        elif single.type is not ConfChangeType.ConfChangeUpdateNode:
            voters.discard(single.node_id)
    voters.discard(NO_ID)  # stands for no change (etcd confchange.go)
    _, joint = change.enter_joint()
    return Halves(frozenset(voters), before.incoming if joint else before.outgoing)


def decode_change(entry: Entry) -> ConfChangeV2:
    return decode_conf_change(entry.type, entry.data).as_v2()


def is_change(entry: Entry) -> bool:
    return entry.type is not EntryType.EntryNormal


def count_changes(log: Log) -> int:
    """Return the number of membership changes in a log, which the specification calls its version."""
    return sum(map(is_change, log))


# ---- the view of a member


class Image(NamedTuple):
    """A member's persistent state: as it is on disk, in a pending write, or in memory."""

    term: int
    vote: int
    log: Log
    commit: int

    def apply_write(self, entries: Sequence[Entry], hard_state: HardState) -> Image:
        """Return the state after one more write."""
        log = (*self.log[: entries[0].index], *entries) if entries else self.log
        term, vote, commit = hard_state if hard_state != EMPTY_HARD_STATE else (self.term, self.vote, self.commit)
        return Image(term, vote, log, commit)


class Member(NamedTuple):
    """The view of a member: its state in memory, its stored and pending data, and the responses that it has counted."""

    id: int
    now: Image
    applied: int
    role: StateType
    stored: Image
    in_hand: tuple[Image, ...] = ()
    requests: frozenset[Image] = frozenset()  # the pending writes that release requests for votes
    votes: frozenset[int] = frozenset()
    matches: tuple[tuple[int, int], ...] = ()

    @property
    def leads(self) -> bool:
        return self.role is StateType.StateLeader

    @property
    def candidate(self) -> bool:
        return self.role is StateType.StateCandidate

    def get_match(self, member: int) -> int:
        """Return the index up to which this leader knows the member's log to match its own."""
        return dict(self.matches).get(member, 0)


def view_member(state: Running) -> Member:
    """Extract the part of a member's state that the specification speaks of."""
    raft = state.node.raft
    (stored, *in_hand, now) = list_images(state)
    handed = state.ready.committed_entries if state.ready is not None else ()
    applied = handed[-1].index if handed else state.applied
    requests = frozenset(image for image, work in zip(in_hand, state.writes, strict=False) if _has_vote_requests(work))
    votes = frozenset(voter for voter, granted in raft.tracker.votes if granted and state.role is StateType.StateCandidate)
    matches = tuple((other, progress.match) for other, progress in raft.tracker.progress if state.leads)
    return Member(state.id, now, applied, state.role, stored, tuple(in_hand), requests, votes, matches)


def _has_vote_requests(work: Message) -> bool:
    return any(response.type is MessageType.MsgVote for response in work.responses)


def list_images(state: Running) -> list[Image]:
    """Return the persistent state on disk, after each pending write, and in memory."""
    storage = state.storage
    images = [Image(storage.hard_state.term, storage.hard_state.vote, storage.entries, storage.hard_state.commit)]
    for entries, hard_state in _list_pending_writes(state):
        images.append(images[-1].apply_write(entries, hard_state))
    return [*images, Image(state.term, state.node.raft.vote, state.log, state.commit)]


def _list_pending_writes(state: Running) -> list[tuple[Sequence[Entry], HardState]]:
    if state.ready is not None:
        return [(state.ready.entries, state.ready.hard_state)]
    return [(write.entries, HardState(write.term, write.vote, write.commit)) for write in state.writes]


# ---- facts of states and messages


class MappedMember(NamedTuple):
    """A member's view, its facts, and the facts about others that it relies on."""

    member: Member
    known: Known
    knowledge: frozenset[Fact]


class Map:
    """Maps steps. Each state is mapped once, as many steps share it."""

    def __init__(self, world: World, tree: Tree) -> None:
        known = cache(partial(map_state, world.universes[spec.Term]))
        self.tree = tree
        self.seen = IdentityCache(partial(map_member, known))

    def abstract(self, step: Step) -> Abstract:
        """Translate a step into the specification's terms."""
        (before, before_known, before_knowledge) = self.seen(step.before)
        (after, after_known, after_knowledge) = self.seen(step.after)
        received = [] if step.message is None else [step.message]
        course = ActionSequence(before, after, step, self.tree)
        course.run()
        appends = [
            *(map_append(message, before.now.log) for message in received),
            *(map_append(message, after.now.log) for message in step.sends),
        ]
        elements = list(dict.fromkeys(append for append in appends if append is not None))
        return Abstract(
            before_known,
            before_knowledge.union(*(derive_received_facts(message, before, self.tree) for message in received)),
            tuple(course.calls),
            after_known,
            after_knowledge.union(*(derive_sent_facts(message, course.find_sender_log(message)) for message in step.sends)),
            {spec.Append: elements} if elements else {},
            {
                spec.append_term: {(m,): m.term for m in elements},
                spec.append_last: {(m,): m.last for m in elements},
                spec.append_commit: {(m,): m.commit for m in elements},
            },
        )


def map_member(known: Callable[[Member], Known], state: Running) -> MappedMember:
    member = view_member(state)
    shown = member._replace(votes=frozenset(), matches=())
    return MappedMember(member, known(shown), frozenset(derive_knowledge(member)))


def map_state(terms: Iterable[int], member: Member) -> Known:
    """Return the values of the specification's relations that a member's state determines."""
    known = Known()
    now = member.now
    stored = member.stored
    _map_term(known, member.id, now, (spec.current, spec.left, spec.voted), terms)
    _map_term(known, member.id, stored, (spec.stored_current, spec.stored_left, spec.stored_voted), terms)
    for term in _select_terms_from(now.term, terms):
        known.set(spec.candidate, (member.id, term), term == now.term and member.candidate)
        known.set(spec.leader, (member.id, term), term == now.term and member.leads)
    known.close(spec.last, (member.id,), PrintableLog(now.log))
    known.close(spec.committed, (member.id,), PrintableLog(get_committed_log(now)))
    known.close(spec.applied, (member.id,), PrintableLog(now.log[: member.applied + 1]))
    known.close(spec.stored_last, (member.id,), PrintableLog(stored.log))
    known.close(spec.stored_committed, (member.id,), PrintableLog(get_committed_log(stored)))
    for image in member.in_hand:
        known.set(spec.in_hand, (member.id, image.term, image.log, get_committed_log(image)), True)
        if image.vote != NO_ID:
            known.set(spec.voted, (member.id, image.term, image.vote), True)
    for image in member.requests:
        known.set(spec.campaigned, (member.id, image.term, image.log), True)
    return known


def _map_term(known: Known, member: int, image: Image, relations: tuple[Any, Any, Any], terms: Iterable[int]) -> None:
    current, left, voted = relations
    known.close(current, (member,), image.term)
    known.close(left, (member,), *range(image.term))
    for term in _select_terms_from(image.term, terms):
        if term == image.term and image.vote != NO_ID:
            known.close(voted, (member, term), image.vote)
        else:
            known.close(voted, (member, term))


def _select_terms_from(first: int, terms: Iterable[int]) -> Iterator[int]:
    return (term for term in terms if term >= first)


def map_append(message: Message, log: Log) -> Append | None:
    """Return the append in a message, for a receiver with this log, or None if there is none that matches the log."""
    previous = find_entry(log, message.index, message.log_term)
    if message.type is not MessageType.MsgApp or isinstance(previous, Place):
        return None
    last = (*previous, *message.entries)
    return Append(message.term, last, last[: message.commit + 1])


def find_entry(log: Log, index: int, term: int) -> Log | Place:
    """Return the entry with this index and term: the log up to it if `log` contains it, and otherwise a Place."""
    return PrintableLog(log[: index + 1]) if index < len(log) and log[index].term == term else Place(index, term)


def list_entries_of_term(log: Log, term: int, last: int) -> list[Log]:
    """Return the entries of a term up to an index. An acknowledgement to that term's leader covers these."""
    return [PrintableLog(log[: index + 1]) for index in range(1, min(last + 1, len(log))) if log[index].term == term]


def derive_knowledge(member: Member) -> Iterator[Fact]:
    """Yield the facts about others that a member relies on: their votes and acknowledgements."""
    for voter in member.votes:
        yield spec.vote_granted, (voter, member.now.term, member.id)
    for other, match in member.matches:
        yield from ((spec.acked, (other, entry)) for entry in list_entries_of_term(member.now.log, member.now.term, match))


def derive_received_facts(message: Message, receiver: Member, tree: Tree) -> Iterator[Fact]:
    """Yield the facts that a received message implies."""
    if message.type is MessageType.MsgVote:
        yield spec.vote_requested, (message.from_, message.term, tree.find_candidate_log(message))
    elif message.type is MessageType.MsgApp:
        append = map_append(message, receiver.now.log)
        if append is not None:
            yield spec.append_sent, (append,)
    elif message.type is not MessageType.MsgAppResp or (receiver.leads and receiver.now.term == message.term):
        yield from derive_response_facts(message, receiver.now.log)


def derive_sent_facts(message: Message, log: Log) -> Iterator[Fact]:
    """Yield the facts that a sent message claims, given its sender's log."""
    if message.type is MessageType.MsgVote:
        yield spec.vote_requested, (message.from_, message.term, find_entry(log, message.index, message.log_term))
    elif message.type is MessageType.MsgApp:
        yield spec.append_sent, (map_append(message, log),)
    else:
        yield from derive_response_facts(message, log)


def derive_response_facts(message: Message, log: Log) -> Iterator[Fact]:
    """Yield the facts in a response. An acknowledgement has no terms of entries, so they are taken from `log`."""
    if message.reject:
        return
    if message.type is MessageType.MsgVoteResp:
        yield spec.vote_granted, (message.from_, message.term, message.to)
    elif message.type is MessageType.MsgAppResp:
        yield from ((spec.acked, (message.from_, entry)) for entry in list_entries_of_term(log, message.term, message.index))


# ---- the actions of a step

PROMISES = (MessageType.MsgVote, MessageType.MsgVoteResp, MessageType.MsgAppResp)
"""Messages that must not be sent before the data that they depend on is written."""


@dataclass
class ActionSequence:
    """Derives the actions that a step may refine, in order, and tracks the member's state after each of them.

    An expected action is included even if it is disabled, so that its failing guard can be reported.
    """

    before: Member
    after: Member
    step: Step
    tree: Tree
    calls: list[Call] = field(default_factory=list)
    now: Image = field(init=False)
    applied: int = field(init=False)
    stored: Image = field(init=False)
    own_match: int = field(init=False)
    to_hand_over: list[Image] = field(init=False)
    promises: list[Message] = field(init=False)  # not sent yet
    appends: list[Message] = field(init=False)  # not sent yet

    def __post_init__(self) -> None:
        self.now = self.before.now
        self.applied = self.before.applied
        self.stored = self.before.stored
        self.own_match = self.before.get_match(self.step.id)
        still_pending = len(self.before.in_hand)
        if self.ends_write:
            still_pending -= 1
        self.to_hand_over = list(self.after.in_hand[still_pending:])
        self.promises = [message for message in self.step.sends if message.type in PROMISES and not message.reject]
        self.appends = [message for message in self.step.sends if message.type is MessageType.MsgApp]

    def run(self) -> None:
        """Derive all actions."""
        if self.step.happens(RESTART):
            stored = self.before.stored
            self._add_action("restart", z=stored.log, d=self.after.now.log[: self.after.applied + 1], x=get_committed_log(stored))
            return
        if self.ends_write:
            self._end_write()
        self._enter_term()
        self._grant_vote()
        self._receive_append()
        self._write()
        self._release_messages(self.now)
        self._win_election()
        if self.leads:
            self._lead()
        self._apply(self.after.applied)
        self._step_down()
        self._write()

    @property
    def ends_write(self) -> bool:
        """Whether the step completes a pending write."""
        return self.step.happens(WRITE) or self.step.happens(WRITTEN)

    @property
    def leads(self) -> bool:
        """Whether the member is leader in this step, even if it steps down at the end."""
        return self.after.leads or (self.before.leads and self.before.now.term == self.after.now.term)

    def find_sender_log(self, message: Message) -> Log:
        """Return the sender's log at the time that a sent message refers to."""
        if self.ends_write and message.type in PROMISES:
            return self.before.in_hand[0].log
        return self.after.now.log if message.term == self.after.now.term else self.before.now.log

    def _add_action(self, action: str, **arguments: Any) -> None:
        call = Call(action, tuple(({"n": self.step.id} | arguments).items()))
        if not self.calls or self.calls[-1] != call:
            self.calls.append(call)

    @property
    def _applied_log(self) -> Log:
        return self.now.log[: self.applied + 1]

    # ---- storage

    def _end_write(self) -> None:
        written = self.before.in_hand[0]
        self._add_action("end_write", t=written.term, s=written.log, y=get_committed_log(written), r=self.stored.log)
        if written.vote != NO_ID:
            self._add_action("store_vote", t=written.term, c=written.vote)
        self.stored = written
        self._release_messages(written)

    def _write(self) -> None:
        """Write data within the step, or hand it to the append thread."""
        if self.stored not in (self.now, self.after.stored):
            self._add_action("write", t=self.now.term, z=self.now.log)
            self.stored = self.now
        if self.now in self.to_hand_over:
            self._add_action("hand_over", t=self.now.term, z=self.now.log, x=get_committed_log(self.now))
            self.to_hand_over = [image for image in self.to_hand_over if image != self.now]

    def _release_messages(self, image: Image) -> None:
        """Send the messages that have waited for this image to be written, which are those of its term."""
        of_its_term = [held for held in self.promises if held.term == image.term]
        self.promises = [held for held in self.promises if held.term != image.term]
        for message in of_its_term:
            if message.type is MessageType.MsgVote:
                self._add_action("request_votes", t=message.term, z=image.log)
            elif message.type is MessageType.MsgVoteResp:
                self._add_action("send_vote", t=message.term, c=message.to)
            else:
                self._acknowledge(list_entries_of_term(image.log, message.term, message.index))

    def _acknowledge(self, entries: Iterable[Log]) -> None:
        for entry in entries:
            self._add_action("acknowledge", e=entry, s=self.stored.log)

    # ---- elections

    def _enter_term(self) -> None:
        after = self.after.now
        message = self.step.message
        has_received_term = message is not None and message.term == after.term
        if after.term == self.now.term:
            return
        if after.vote == self.step.id and self._has_reason_to_campaign():
            own = {"z": self.now.log, "d": self._applied_log, "x": get_committed_log(self.now)}
            self._add_action("campaign", t=self.now.term, t2=after.term, **own)
            self.now = self.now._replace(term=after.term, vote=after.vote)
        elif has_received_term:
            self._add_action("update_term", t=self.now.term, t2=after.term)
            self.now = self.now._replace(term=after.term, vote=NO_ID)

    def _has_reason_to_campaign(self) -> bool:
        message = self.step.message
        return self.step.happens(CAMPAIGN) or (message is not None and message.type is MessageType.MsgTimeoutNow)

    def _grant_vote(self) -> None:
        message = self.step.message
        vote = self.after.now.vote
        if message is not None and message.type is MessageType.MsgVote and self.now.vote != vote == message.from_:
            self._add_action("grant_vote", t=message.term, c=vote, z=self.tree.find_candidate_log(message), own=self.now.log)
            self.now = self.now._replace(vote=vote)

    def _win_election(self) -> None:
        member = self.step.id
        message = self.step.message
        elected = self.after.leads and not self.before.leads
        votes = set(self.before.votes) if self.before.now.term == self.now.term else set()
        if message is not None and message.type is MessageType.MsgVoteResp and not message.reject:
            votes.add(message.from_)
        if (elected or member in self.after.votes - votes) and self._has_stored_own_vote():
            self._add_action("send_vote", t=self.now.term, c=member)
            votes.add(member)
        if elected:
            self._add_action("become_leader", t=self.now.term, z=self.now.log, d=self._applied_log, q=frozenset(votes))

    def _has_stored_own_vote(self) -> bool:
        return (self.stored.term, self.stored.vote) == (self.now.term, self.step.id)

    def _step_down(self) -> None:
        was_candidate_or_leader = self.before.candidate or self.before.leads
        if was_candidate_or_leader and self.before.now.term == self.now.term and self.after.role is StateType.StateFollower:
            self._add_action("step_down", t=self.now.term)

    # ---- followers

    def _receive_append(self) -> None:
        message = self.step.message
        log = self.now.log
        if message is None or not message.term == self.step.after.term == self.now.term or message.index < self.now.commit:
            return
        append = map_append(message, log)
        if append is not None:
            self._add_action("receive_append", m=append, z=log, x=get_committed_log(self.now))
            last = log if log[: len(append.last)] == append.last else append.last
            commit = max(self.now.commit, min(message.commit, len(append.last) - 1))
            self.now = self.now._replace(log=last, commit=commit)

    def _apply(self, index: int) -> None:
        if index > self.applied:
            self._add_action("apply", d=self._applied_log, e=self.now.log[: index + 1], x=get_committed_log(self.now))
            self.applied = index

    # ---- leaders

    def _lead(self) -> None:
        """Proceed in rounds: applying a change may let the leader commit more, or propose to leave a joint configuration."""
        while self._take_round():
            pass
        for entry in self.after.now.log[len(self.now.log) :]:
            self._propose(entry)
        self._commit(self.after.now.commit)
        self._send_appends(self.appends)

    def _take_round(self) -> bool:
        """Propose, write, commit and apply as far as the current configuration allows. Return whether anything changed."""
        start = self.now, self.applied
        for entry in self.after.now.log[len(self.now.log) :]:
            if is_change(entry) and count_changes(self._applied_log) != count_changes(self.now.log):
                break
            self._propose(entry)
        self._write()
        self._acknowledge_own()
        committable = filter(self._may_commit, range(self.now.commit + 1, self.after.now.commit + 1))
        self._commit(max(committable, default=0))
        self._apply(self._find_next_change())
        return start != (self.now, self.applied)

    def _propose(self, entry: Entry) -> None:
        before = self.now.log
        after = (*self.now.log, entry)
        own = {"t": self.now.term, "z": before, "e": after}
        if not is_change(entry):
            self._add_action("propose", **own)
        else:
            self._add_action(self._classify_change(entry, after), **own, d=self._applied_log)
        self.now = self.now._replace(log=after)

    def _classify_change(self, entry: Entry, after: Log) -> str:
        if self.tree.configurations[after].outgoing:
            return "propose_joint"
        return "propose_leave" if decode_change(entry).leave_joint() else "propose_simple"

    def _acknowledge_own(self) -> None:
        """A leader also counts the acknowledgements of its own writes."""
        entries = list_entries_of_term(self.now.log, self.now.term, self.after.get_match(self.step.id))
        self._acknowledge(entry for entry in entries if len(entry) - 1 > self.own_match)
        self.own_match = max([self.own_match, *(len(entry) - 1 for entry in entries)])

    def _may_commit(self, index: int) -> bool:
        of_own_term = index < len(self.now.log) and self.now.log[index].term == self.now.term
        return of_own_term and self.tree.configurations[self._applied_log].is_quorum(self._find_acknowledgers(index))

    def _find_acknowledgers(self, index: int) -> frozenset[int]:
        """Return the members whose acknowledgements up to this index have reached the leader."""
        message = self.step.message
        known = [*self.before.matches, *self.after.matches, (self.step.id, self.own_match)]
        if (
            message is not None
            and message.type is MessageType.MsgAppResp
            and message.term == self.now.term
            and not message.reject
        ):
            known.append((message.from_, message.index))
        return frozenset(member for member, match in known if match >= index)

    def _commit(self, index: int) -> None:
        if index <= self.now.commit:
            return
        self._send_appends([append for append in self.appends if append.commit == self.now.commit])
        known = {"z": self.now.log, "x": get_committed_log(self.now), "d": self._applied_log}
        self._add_action(
            "advance_commit", t=self.now.term, **known, e=self.now.log[: index + 1], q=self._find_acknowledgers(index)
        )
        self.now = self.now._replace(commit=index)

    def _find_next_change(self) -> int:
        """Return the index up to which the member applies entries before its configuration changes."""
        last = min(self.now.commit, self.after.applied)
        return next((index for index in range(self.applied + 1, last + 1) if is_change(self.now.log[index])), last)

    def _send_appends(self, messages: Sequence[Message]) -> None:
        """Send appends that contain the present commit index, before it advances."""
        self.appends = [message for message in self.appends if message not in messages]
        for append in dict.fromkeys(map_append(message, self.now.log) for message in messages):
            self._add_action("send_append", t=self.now.term, m=append, z=self.now.log, x=get_committed_log(self.now))


def get_committed_log(image: Image) -> Log:
    """Return the log up to the last entry that the image knows to be committed."""
    return image.log[: image.commit + 1]


# ---- the world


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    setup = getattr(model.system, "setup", None)
    if not isinstance(setup, Setup):
        return [OtherSystems.than("raft")]
    unsupported = [name for name in UNSUPPORTED_OPTIONS if getattr(setup, name)]
    if setup.apply_while_writing and setup.members != 1:
        unsupported.append("apply_while_writing and several members")
    return unsupported


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of running members. A panic violates a property of its own, and a stopped member takes no steps."""
    setup = getattr(model.system, "setup")  # noqa: B009 - a system need not have one
    first, prepared = replay_preparation(setup)
    preparation = select_running_steps(prepared)
    steps = select_running_steps(taken)
    states = [*first, *(state for step in map(convert_transition, [*preparation, *steps]) for state in (step.before, step.after))]
    images = {image for state in states for image in list_images(state)}
    tree = Tree.build(setup.conf_state, {image.log for image in images})
    common = build_world(setup, tree, max(image.term for image in images))
    mapped = Map(common, tree)
    return Reading(
        common,
        [First(seen.known, seen.knowledge) for seen in map(mapped.seen, first)],
        steps,
        lambda transition: mapped.abstract(convert_transition(transition)),
        preparation,
    )


def build_world(setup: Setup, tree: Tree, last_term: int) -> World:
    """Build the universes and the constant relations and functions that all states and steps share."""
    logs = tree.logs
    configs = list(dict.fromkeys(tree.configurations.values()))
    quorums = [frozenset(ids) for size in range(1, setup.members + 1) for ids in combinations(setup.ids, size)]
    voters = list(dict.fromkeys(half for config in configs for half in config))
    places = [place for place in tree.places.values() if isinstance(place, Place)]
    return World(
        universes={
            spec.Node: setup.ids,
            spec.Quorum: quorums,
            spec.Voters: voters,
            spec.Config: configs,
            spec.Entry: logs,
            spec.Term: range(last_term + 2),
            spec.Index: range(max(map(len, logs)) + 1),
            spec.Version: range(max(map(count_changes, logs)) + 2),
        },
        rigid={
            spec.member: {(member, quorum) for quorum in quorums for member in quorum},
            spec.majority: {(quorum, half) for quorum, half in product(quorums, voters) if is_majority(quorum, half)},
            spec.one_apart: {(one, other) for one, other in product(voters, voters) if len(one ^ other) == 1},
            spec.joint: {(config,) for config in configs if config.outgoing},
            spec.prefix: {(log[:end], log) for log in logs for end in range(1, len(log) + 1)},
        },
        values={
            spec.term_0.symbol: {(): 0},
            spec.entry_0.symbol: {(): EMPTY},
            spec.incoming: {(config,): config.incoming for config in configs},
            spec.outgoing: {(config,): config.outgoing for config in configs},
            spec.term: {(log,): log[-1].term for log in logs} | {(place,): place.term for place in places},
            spec.index: {(log,): len(log) - 1 for log in logs} | {(place,): place.index for place in places},
            spec.version: {(log,): count_changes(log) for log in logs},
            spec.config: {(log,): config for log, config in tree.configurations.items()},
        },
    )


MEMBERSHIP = RefinementMap(spec.membership, list_unsupported, read)
