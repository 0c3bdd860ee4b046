"""The refinement mapping from the Raft model to the specification of elections and replication, models/raft.

With it, `kubeproof explore` checks that each step of impl/raft is a sequence of actions of the proven specification. Steps are
checked for one member at a time, from three ingredients:

- `map_state` maps the member's state: its term, log and commit index, and for its own term its vote and whether it is leader.
  Earlier terms, compacted entries and other members stay unknown. An invariant says that nothing has happened in later terms.
- `knowledge` and `derive_facts` say what a state or message implies about others, such as a granted vote. A step may assume
  this of its inputs, and must justify it for its outputs.
- `derive_actions` lists the actions that the step should correspond to. One-letter keys are their parameter names in the
  specification.

This mapping requires synchronous writes and a fixed membership. `membership` covers the other cases.

A member keeps no history, so it cannot satisfy the guards that depend on one. Instead it is proven that a suitable history
always exists: `every_commitment_is_justified` for the guards `justification`, and `logs_have_no_gaps` with
`leader_log_is_history` for `send_snapshot.state`.

The specification allows two steps only because etcd takes them. A follower whose commit index is beyond an append acknowledges
that index and ignores the entries, which is safe because every later leader has its committed entries. A member grants a
pre-vote for its own term to the candidate that it has voted for, which is safe because pre-votes elect no leader.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import pairwise
from typing import Any

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Event, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Facts, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Part, Progress, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner, IdentityCache
from kubeproof.conformance.systems.raft.model.client import Ask
from kubeproof.conformance.systems.raft.model.member import CAMPAIGN, COMPACT, RESTART
from kubeproof.conformance.systems.raft.model.prepare import build_preparing_members, prepare_initial_state
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Running
from kubeproof.impl.raft.types import NO_ID, Entry, EntryType, Message, MessageType, Snapshot, StateType
from kubeproof.models import raft as spec
from kubeproof.models.logic.formulas import Function, Sort, Variable, forall

Payload = tuple[EntryType, bytes]
NOTHING: Payload = (EntryType.EntryNormal, b"")

WITH_CONTENTS: dict[MessageType, Sort] = {
    MessageType.MsgApp: spec.Append,
    MessageType.MsgHeartbeat: spec.Heartbeat,
    MessageType.MsgSnap: spec.Snapshot,
}
"""The messages that are elements of the specification, with their sorts."""

PRE_VOTE_TYPES = frozenset({MessageType.MsgPreVote, MessageType.MsgPreVoteResp})
"""Messages that may carry a term in which no member has campaigned."""

UNSUPPORTED_OPTIONS = ("changes", "slow_writes", "slow_answers", "apply_while_writing")
"""The options of a setup that this mapping does not cover (systems/refinements.toml)."""

LAST_TERM: Any = Variable("bound", spec.Term)


@dataclass(frozen=True, slots=True)
class Step:
    """A member's local step."""

    before: Running
    cause: Event | Message | Ask
    after: Running
    sends: tuple[Message, ...]

    @property
    def id(self) -> int:
        return self.after.id

    @property
    def message(self) -> Message | None:
        """The message that is received, if any."""
        return self.cause if isinstance(self.cause, Message) else None

    def happens(self, name: str) -> bool:
        """Return whether the cause is the event with this name."""
        return isinstance(self.cause, Event) and self.cause.name == name


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    setup = getattr(model.system, "setup", None)
    if not isinstance(setup, Setup):
        return [OtherSystems.than("raft")]
    return [name for name in UNSUPPORTED_OPTIONS if getattr(setup, name)]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of running members. A panic violates a property of its own, and a stopped member takes no steps."""
    setup = getattr(model.system, "setup")  # noqa: B009 - a system need not have one
    first, prepared = replay_preparation(setup)
    preparation = select_running_steps(prepared)
    steps = select_running_steps(taken)
    common = build_world(setup, first, map(convert_transition, [*preparation, *steps]))
    mapped = Map(common)
    return Reading(
        common,
        [First(mapped.known(state), mapped.knowledge(state)) for state in first],
        steps,
        lambda transition: mapped.abstract(convert_transition(transition)),
        preparation,
        progress=_describe_progress(setup, common),
    )


def list_lacking_for_goals(model: Model) -> list[str]:
    """Return what a model lacks of partial synchrony, which the theorems of liveness assume."""
    setup = getattr(model.system, "setup")  # noqa: B009 - a system need not have one
    needs = {
        "one member that times out (candidates=1)": setup.candidates == 1 and not setup.comeback,
        "endless_heartbeats": setup.endless_heartbeats,
        "a model without check_quorum, stops and compactions": not (setup.check_quorum or setup.stops or setup.compactions),
    }
    return [need for need, is_met in needs.items() if not is_met]


def _describe_progress(setup: Setup, world: World) -> Progress:
    """Say how the theorems apply. The code itself has to find where the logs match, and to repeat its appends."""

    def show(_component: int, state: system.Local) -> Part:
        if not isinstance(state, Running):
            return Part(Known())
        known = map_state(world.universes[spec.Term], world.universes[spec.Index], state)
        known.set(spec.leader, (state.id, state.term), state.leads)  # A leader that has stepped down does not count.
        return Part(known)

    # After a fault in the last term, only the bound keeps the candidate from trying again.
    has_faults = setup.drops or setup.lossy or setup.crashes or setup.partitions or setup.transfers
    can_retry = spec.is_elected | ~spec.reached(spec.favorite, LAST_TERM)
    # The heartbeats of another leader would keep the favorite from timing out. Here they can fill the network.
    is_unled = forall(spec.Node, spec.Term, lambda n, t: (spec.leader(n, t) & spec.current(n, t)) >> (n == spec.favorite))
    return Progress(
        show,
        unneeded=frozenset({"campaign", "campaign_after_pre_vote", "terms_remain", "base_matches", "appends_remain"}),
        settled=is_unled & can_retry if has_faults else is_unled,
        values={spec.favorite: setup.voter_ids[-1], spec.base: 0, LAST_TERM: setup.terms},
    )


def select_running_steps(taken: Iterable[Transition]) -> list[Transition]:
    """Return the steps of members that run before and after them."""
    return [transition for transition in taken if isinstance(transition[1], Running) and isinstance(transition[3].state, Running)]


def convert_transition(taken: Transition) -> Step:
    """Convert the explorer's transition of a running member into a `Step`."""
    _, state, cause, step = taken
    reached = step.state
    sends = step.sends
    assert isinstance(state, Running)
    assert isinstance(reached, Running)
    body = cause.body if isinstance(cause, system.Message) else cause
    assert isinstance(body, Event | Message | Ask)
    return Step(state, body, reached, tuple([sent.body for sent in sends if isinstance(sent.body, Message)]))


def replay_preparation(setup: Setup) -> tuple[list[Running], list[Transition]]:
    """Return the members as they start from empty disks, and the steps from there to the first state of the search."""
    first = [state for state in build_preparing_members(setup).initial() if isinstance(state, Running)]
    states: list[system.Local] = list(build_preparing_members(setup).initial())
    taken: list[Transition] = []
    for action in prepare_initial_state(setup)[1]:
        for component, cause, step in action.taken:
            taken.append((component, states[component], cause, step))
            states[component] = step.state
    return first, taken


def build_world(setup: Setup, first: Iterable[Running], steps: Iterable[Step]) -> World:
    """Build the universes and the constant relations and functions that all states and steps share."""
    states = [*first, *(state for step in steps for state in (step.before, step.after))]
    terms = max(state.term for state in states) + 2
    indexes = max(state.log[-1].index for state in states) + 2
    quorums = setup.quorums
    payloads = {NOTHING, *(get_payload(entry) for state in states for entry in state.log)}
    return World(
        universes={
            spec.Node: setup.ids,
            spec.Quorum: quorums,
            spec.Value: sorted(payloads),
            spec.Term: range(terms),
            spec.Index: range(indexes),
        },
        rigid={
            spec.member: {(member, quorum) for quorum in quorums for member in quorum},
            spec.pre_vote: {()} if setup.pre_vote and not setup.pre_vote_rollout else set(),
        },
        values={
            spec.term_0.symbol: {(): 0},
            spec.index_0.symbol: {(): 0},
            spec.value_0.symbol: {(): NOTHING},
        },
    )


class Map:
    """Maps steps. Each state and message is mapped once, as many steps share it."""

    def __init__(self, common: World) -> None:
        universes = common.universes
        self.quorums: Sequence[frozenset[int]] = universes[spec.Quorum]
        known: ContentInterner[Known] = ContentInterner()
        self.known = known.memoize(partial(map_state, universes[spec.Term], universes[spec.Index]))
        self.knowledge: IdentityCache[Running, Facts] = IdentityCache(lambda state: frozenset(derive_knowledge(state)))
        self._facts: IdentityCache[Message, Facts] = IdentityCache(lambda message: frozenset(derive_facts(message)))
        self._element = IdentityCache(map_message)
        self._contents = IdentityCache(map_contents)

    def abstract(self, step: Step) -> Abstract:
        """Translate a step into the specification's terms."""
        arrived = () if step.message is None else (step.message,)
        elements, values = self._map_messages((*arrived, *step.sends))
        return Abstract(
            self.known(step.before),
            self.knowledge(step.before).union(*map(self._facts, arrived)),
            tuple(derive_actions(step, self.quorums)),
            self.known(step.after),
            self.knowledge(step.after).union(*map(self._facts, step.sends)),
            elements,
            values,
        )

    def _map_messages(self, messages: Iterable[Message]) -> tuple[dict[Any, Any], dict[Any, Any]]:
        """Return the appends, heartbeats and snapshots as elements by sort, and the function values that are their contents."""
        elements: dict[Sort, list[Message]] = {}
        values: dict[Function, dict[tuple[Any, ...], Any]] = {}
        for message in messages:
            if message.type in WITH_CONTENTS:
                sort = WITH_CONTENTS[message.type]
                mapped = self._element(message)
                if mapped not in elements.setdefault(sort, []):
                    elements[sort].append(mapped)
                    for function, content in self._contents(mapped).items():
                        values.setdefault(function, {}).update(content)
        return elements, values


def map_state(terms: Iterable[int], indexes: Sequence[int], state: Running) -> Known:
    """Return the values of the specification's relations that a member's state determines."""
    known = Known()
    member = state.id
    log = state.log
    vote = state.node.raft.vote
    known.close(spec.current, (member,), state.term)
    known.close(spec.left, (member,), *range(state.term))
    for term in terms:
        if term == state.term and vote != NO_ID:
            known.close(spec.voted, (member, term), vote)
        elif term >= state.term:
            known.close(spec.voted, (member, term))
        if (leads := was_elected(state, term)) is not None:
            known.set(spec.leader, (member, term), leads)
    if log[0].index:
        known.close(spec.compacted, (member,), *range(log[0].index + 1))
    else:
        known.close(spec.compacted, (member,))
    for index in indexes[log[0].index :]:  # earlier entries are compacted
        _map_entry(known, state, index)
    known.close(spec.committed, (member,), *range(state.commit + 1))
    known.close(spec.log_reaches, (member,), *range(log[-1].index + 1))
    return known


def _map_entry(known: Known, state: Running, index: int) -> None:
    entry = get_entry(state.log, index)
    if entry is None:
        known.close(spec.log, (state.id, index))
        return
    known.close(spec.log, (state.id, index), entry.term)
    if index == 0 or index > state.log[0].index:  # The last compacted entry keeps its term, but not its payload.
        known.assign(spec.value, (state.id, index), get_payload(entry))


def map_contents(m: Message) -> dict[Function, dict[tuple[Any, ...], Any]]:
    """Return the fields of an append, heartbeat or snapshot as values of the specification's functions."""
    if m.type is MessageType.MsgApp:
        return {
            spec.append_term: {(m,): m.term},
            spec.append_previous: {(m,): m.index},
            spec.append_previous_term: {(m,): m.log_term},
            spec.append_last: {(m,): m.index + len(m.entries)},
            spec.append_entry: {(m, entry.index): entry.term for entry in m.entries},
            spec.append_value: {(m, entry.index): get_payload(entry) for entry in m.entries},
            spec.append_commit: {(m,): m.commit},
        }
    if m.type is MessageType.MsgHeartbeat:
        return {spec.heartbeat_term: {(m,): m.term}, spec.heartbeat_to: {(m,): m.to}, spec.heartbeat_commit: {(m,): m.commit}}
    snapshot = get_snapshot(m)
    return {
        spec.snapshot_term: {(m,): m.term},
        spec.snapshot_index: {(m,): snapshot.index},
        spec.snapshot_entry: {(m, snapshot.index): snapshot.term},
    }


def map_message(message: Message) -> Message:
    """Return the element for a message. The specification ignores its sender, and the receiver of entries and snapshots."""
    is_for_any_receiver = message.type in (MessageType.MsgApp, MessageType.MsgSnap)
    return message._replace(from_=NO_ID, to=NO_ID if is_for_any_receiver else message.to)


def get_snapshot(message: Message) -> Snapshot:
    """Return the snapshot that a message carries."""
    assert message.snapshot is not None
    return message.snapshot


def get_payload(entry: Entry) -> Payload:
    """Return what the specification calls the value of an entry."""
    return entry.type, entry.data


def get_entry(log: Sequence[Entry], index: int) -> Entry | None:
    """Return the entry at an index, or None if the log does not have it."""
    at = index - log[0].index
    return log[at] if 0 <= at < len(log) else None


def get_term(log: Sequence[Entry], index: int) -> int | None:
    """Return the term of the entry at an index, or None if the log does not have it."""
    entry = get_entry(log, index)
    return None if entry is None else entry.term


def was_elected(state: Running, term: int) -> bool | None:
    """Return whether the member was elected in this term. That is unknown (None) for earlier terms and a follower's own."""
    if term > state.term:
        return False
    if term < state.term:
        return None
    return {StateType.StateLeader: True, StateType.StateCandidate: False}.get(state.role)


# ---- facts of states and messages


def derive_knowledge(state: Running) -> Iterator[Fact]:
    """Yield the facts that a member relies on: terms that have started, and the votes and acknowledgements it has counted.

    A member has acknowledged its entries of the current term and all before them, so it may acknowledge them again without a
    new append.
    """
    if state.term:
        yield spec.begun, (state.term,)
        own = max((entry.index for entry in state.log if entry.term == state.term), default=0)
        yield from _derive_acknowledgements(state.id, state.term, own)
    tracker = state.node.raft.tracker
    for voter in (voter for voter, granted in tracker.votes if granted):
        if state.role is StateType.StateCandidate:
            yield spec.vote_granted, (voter, state.term, state.id)
        elif state.role is StateType.StatePreCandidate:
            yield spec.pre_vote_granted, (voter, state.term, state.id)
    if state.leads:
        for member, progress in tracker.progress:
            yield from _derive_acknowledgements(member, state.term, progress.match)


def derive_facts(message: Message) -> Iterator[Fact]:
    """Yield the facts that a message implies."""
    kind = message.type
    sender = message.from_
    term = message.term
    if term and (kind not in PRE_VOTE_TYPES or message.reject):
        yield spec.begun, (term,)
    if kind is MessageType.MsgVote:
        yield spec.vote_requested, (sender, term, message.index, message.log_term)
    elif kind is MessageType.MsgPreVote:
        yield spec.pre_vote_requested, (sender, term, message.index, message.log_term)
    elif kind is MessageType.MsgApp:
        yield spec.append_sent, (map_message(message),)
    elif kind is MessageType.MsgSnap:
        yield spec.snapshot_sent, (map_message(message),)
    elif kind is MessageType.MsgHeartbeat and message.commit:
        yield spec.heartbeat_sent, (map_message(message),)
    elif kind is MessageType.MsgTimeoutNow:
        yield spec.timeout_now_sent, (term, message.to)
    elif not message.reject:
        yield from _derive_acceptance_facts(message)


def _derive_acceptance_facts(response: Message) -> Iterator[Fact]:
    kind = response.type
    sender = response.from_
    term = response.term
    if kind is MessageType.MsgVoteResp:
        yield spec.vote_granted, (sender, term, response.to)
    elif kind is MessageType.MsgPreVoteResp:
        yield from ((spec.pre_vote_granted, (sender, earlier, response.to)) for earlier in range(term + 1))
    elif kind is MessageType.MsgAppResp:
        yield from _derive_acknowledgements(sender, term, response.index)


def _derive_acknowledgements(member: int, term: int, last: int) -> Iterator[Fact]:
    return ((spec.acked, (member, term, index)) for index in range(1, last + 1))


# ---- the actions of a step


def derive_actions(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Call]:
    """Yield the specification's actions that a step should correspond to, in order."""
    for name, arguments in (
        *_map_term_change(step, quorums),
        *_map_granted_votes(step),
        *_map_election(step, quorums),
        *_map_log_change(step),
        *_map_commit(step, quorums),
        *_map_sends(step),
    ):
        yield Call(name, tuple(({"n": step.id} | arguments).items()))


Proposal = tuple[str, dict[str, Any]]
"""An action of the specification that a step should correspond to: its name and its arguments."""


def _map_term_change(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    before = step.before
    after = step.after
    message = step.message
    last = before.log[-1]
    own = {"t": before.term, "i": last.index, "u": last.term}
    if message is None:
        if step.happens(CAMPAIGN):
            yield from _map_campaign(step, own, quorums)
    elif after.term == before.term:
        return
    elif message.type is MessageType.MsgPreVoteResp and not message.reject:
        yield "campaign_after_pre_vote", own | {"t2": after.term, "q": choose_quorum(_collect_votes(step), quorums)}
    else:
        if before.term < message.term:
            yield "update_term", {"t": before.term, "t2": message.term}
        if message.type is MessageType.MsgTimeoutNow and message.term < after.term:
            yield "receive_timeout_now", own | {"t": message.term, "t2": after.term}


def _map_campaign(step: Step, own: dict[str, Any], quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    term = step.before.term
    entered = step.after.term
    if step.after.role is StateType.StatePreCandidate or (step.before.pre_vote and entered != term):
        yield "pre_campaign", own | {"t2": term + 1}
        yield "grant_pre_vote", own | {"t2": term + 1, "c": step.id, "j": own["i"], "v": own["u"]}
    if entered != term:
        name = "campaign_after_pre_vote" if step.before.pre_vote else "campaign"
        yield name, own | {"t2": entered, "q": choose_quorum({step.id}, quorums)}


def _collect_votes(step: Step) -> set[int]:
    """Return the members that have voted for this one, including the vote that arrives."""
    counted = {voter for voter, granted in step.before.node.raft.tracker.votes if granted}
    return counted if step.message is None or step.message.reject else counted | {step.message.from_}


def choose_quorum(members: set[int], quorums: Sequence[frozenset[int]]) -> frozenset[int]:
    """Return a quorum among these members. If there is none, return any quorum, so that the action's guard fails."""
    return next((quorum for quorum in quorums if quorum <= members), quorums[0])


def _map_granted_votes(step: Step) -> Iterator[Proposal]:
    request = step.message
    last = step.before.log[-1]
    if request is None:
        return
    arguments = {
        "c": request.from_,
        "i": request.index,
        "u": request.log_term,
        "t": step.after.term,
        "j": last.index,
        "v": last.term,
    }
    for response in step.sends:
        if response.type is MessageType.MsgVoteResp and not response.reject:
            yield "grant_vote", arguments
        elif response.type is MessageType.MsgPreVoteResp and not response.reject:
            yield "grant_pre_vote", arguments | {"t2": response.term}


def _map_election(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    if step.after.leads and not step.before.leads:
        yield "become_leader", {"t": step.after.term, "q": choose_quorum(_collect_votes(step), quorums)}


def _map_log_change(step: Step) -> Iterator[Proposal]:
    after = step.after
    message = step.message
    if after.leads:
        yield from _map_proposals(step)
    elif message is not None and message.type is MessageType.MsgApp and _is_accepted(step, message):
        yield _map_received_append(step.before, message)
    elif message is not None and message.type is MessageType.MsgSnap and _is_accepted(step, message):
        yield _map_received_snapshot(step, message)


def _map_proposals(step: Step) -> Iterator[Proposal]:
    before = step.before
    after = step.after
    for last, new in pairwise(after.log):
        if new.index > before.log[-1].index:
            yield "propose", {"t": after.term, "i": last.index, "u": last.term, "j": new.index, "v": get_payload(new)}
    if (match := _get_own_match(after, after.term)) > _get_own_match(before, after.term):
        yield "acknowledge_own", {"t": after.term, "i": match}


def _map_received_append(before: Running, message: Message) -> Proposal:
    missing = [entry.index for entry in message.entries if get_term(before.log, entry.index) != entry.term]
    if message.index < before.commit:
        return "acknowledge_committed", {"m": map_message(message), "i": before.commit}
    if not missing:
        return "receive_known_append", {"m": map_message(message)}
    return "receive_new_append", {"m": map_message(message), "i": missing[0]}


def _map_received_snapshot(step: Step, message: Message) -> Proposal:
    snapshot = get_snapshot(message)
    if step.after.commit == step.before.commit:
        return "receive_old_snapshot", {"m": map_message(message), "i": step.before.commit}
    known = get_term(step.before.log, snapshot.index) == snapshot.term
    return "receive_known_snapshot" if known else "receive_new_snapshot", {"m": map_message(message)}


def _get_own_match(state: Running, term: int) -> int:
    """Return the index up to which the member, as leader of this term, counts its own entries as acknowledged."""
    leads = state.leads and state.term == term
    return dict(state.node.raft.tracker.progress)[state.id].match if leads else 0


def _is_accepted(step: Step, message: Message) -> bool:
    return message.term == step.after.term and any(
        response.type is MessageType.MsgAppResp and not response.reject for response in step.sends
    )


def _map_commit(step: Step, quorums: Sequence[frozenset[int]]) -> Iterator[Proposal]:
    after = step.after
    message = step.message
    commit = step.after.commit
    if step.happens(COMPACT):
        yield "compact", {"i": after.log[0].index}
    elif step.happens(RESTART):
        yield "restart", {"i": commit}
    elif commit <= step.before.commit:
        return
    elif after.leads:
        holders = {member for member, progress in after.node.raft.tracker.progress if progress.match >= commit}
        yield (
            "advance_commit",
            {"t": after.term, "i": commit, "u": get_term(after.log, commit), "q": choose_quorum(holders, quorums)},
        )
    elif message is not None and message.type is MessageType.MsgApp:
        yield "learn_commit", {"m": map_message(message), "i": commit}
    elif message is not None and message.type is MessageType.MsgHeartbeat:
        yield "receive_heartbeat", {"m": map_message(message), "i": commit}


def _map_sends(step: Step) -> Iterator[Proposal]:
    for message in dict.fromkeys(map(map_message, step.sends)):
        if message.type is MessageType.MsgApp:
            last = get_term(step.after.log, message.index + len(message.entries))
            yield "send_append", {"t": message.term, "m": message, "u": last}
        elif message.type is MessageType.MsgHeartbeat and message.commit:
            yield "send_heartbeat", {"t": message.term, "m": message}
        elif message.type is MessageType.MsgSnap:
            yield "send_snapshot", {"t": message.term, "m": message}
        elif message.type is MessageType.MsgTimeoutNow:
            yield "send_timeout_now", {"t": message.term, "c": message.to}


RAFT = RefinementMap(spec.raft, list_unsupported, read, list_lacking_for_goals)
