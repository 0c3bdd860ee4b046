"""The memoized transition function of a system, stored as integer arrays that the compiled search reads.

A *local step* is the reaction of one component, in one local state, to an event or a message: its next state and the messages
that it sends. The system's Python code is called once for the events of each local state, and once for each message that a
local state may receive. The tables start empty, and are filled as the search runs into missing entries (learner.py).

This module also decodes steps back into objects, for coverage and refinement checks. compiled/tables.py documents the arrays.
"""

from collections import Counter
from collections.abc import Hashable, Iterator, Sequence

import numpy as np

from kubeproof.conformance.explore.asking import Query, QueryResult, StepPool
from kubeproof.conformance.explore.budgets import NO_COST, BudgetTable
from kubeproof.conformance.explore.compiled.hashing import add_words, put_pairs
from kubeproof.conformance.explore.compiled.tables import (
    COMPONENT,
    COST,
    CUTS_MAX,
    EVENTS_MAX,
    FIRST_SENT,
    MISSING,
    NOT_ENABLED,
    SENDS_MAX,
    SENT_COUNT,
    STEP_COLUMNS,
    VIA_DROP,
    VIA_DUPLICATE,
    VIA_JOINT,
    Ints,
    Numbers,
    SearchParameters,
    StepTable,
)
from kubeproof.conformance.explore.growing import GrowingArray, HashTable
from kubeproof.conformance.explore.interning import Interned
from kubeproof.conformance.explore.numbering import Numbering
from kubeproof.conformance.explore.plain import list_joint_parts, make_endless_chain_error
from kubeproof.conformance.explore.saving import Saved
from kubeproof.conformance.explore.system import DROP, DUPLICATE, Event, Message, Model, Network, Step, Transition

RECEIVE = "receive"


class LocalSteps:
    """The local steps of a model that are known so far. `computed` counts the steps that the system has computed.

    `ids` numbers local states and messages, `budgets` the remaining budgets; `kinds` has the name of each step's event, and its
    labels.
    """

    def __init__(self, model: Model) -> None:
        self._model = model
        self.computed = 0
        self.ids = Numbering(model)
        self.budgets = BudgetTable(model.budgets, model.bounds)
        self.kinds: list[tuple[str, tuple[str, ...]]] = [("", ())]
        self._parts = Interned(part for joint in model.joint_events for part in list_joint_parts(joint))
        self.parts = self._parts.values
        self._events = GrowingArray(MISSING, width=2)
        self._event_steps = GrowingArray()
        self._part_steps = GrowingArray(width=len(self.parts) + 1)  # an array without columns has no type of its own
        self._pairs = HashTable()
        self._pair_count = 0
        self._steps = GrowingArray(width=len(STEP_COLUMNS))
        self._sends = GrowingArray()
        self._step_words = GrowingArray(dtype=np.uint64, width=self.ids.images)
        self._steps.reserve(NOT_ENABLED)
        self._step_words.reserve(NOT_ENABLED)

    def intern_local(self, component: int, state: Hashable) -> int:
        """Return the id of a component's local state, and prepare the tables for its use in a global state."""
        number = self.ids.intern_local(component, state)
        self.ids.assign_words(number)
        self._make_rows()
        return number

    def _make_rows(self) -> None:
        self._events.reserve(len(self.ids.locals) - 1)
        self._part_steps.reserve(len(self.ids.locals) - 1)

    def make_parameters(self, *, numbered: bool, exact: bool) -> SearchParameters:
        """Return the parameters that the compiled search needs besides the tables."""
        return SearchParameters(
            components=len(self._model.component_names),
            images=self.ids.images,
            kept=self._model.network is Network.KEPT,
            fifo=self._model.network is Network.FIFO,
            drop_cost=self.budgets.get_budget_cost(DROP),
            duplicate_cost=self.budgets.get_budget_cost(DUPLICATE),
            joint=self._encode_joint_events(),
            numbered=numbered,
            exact=exact,
            link_max=int(self._model.messages_max if self._model.link_max is None else self._model.link_max),
            chain_max=self._model.chain_max,
            bounds=len(self.budgets.bounds),
        )

    def _encode_joint_events(self) -> Ints:
        components = len(self._model.component_names)
        rows = np.full((len(self._model.joint_events), components + 1), -1, np.int32)
        for number, joint in enumerate(self._model.joint_events):
            for component, event in list_joint_parts(joint):
                rows[number, component] = self._parts.number((component, event))
            rows[number, components] = self.budgets.resolve_event_cost(joint.name, joint.costs)
        return rows

    def get_table(self) -> StepTable:
        """Return the current tables, which are valid until the next call of `learn`."""
        ids = self.ids
        return StepTable(
            events=self._events.array,
            event_steps=self._event_steps.array,
            part_steps=self._part_steps.array,
            destination=ids.destination.array,
            synchronous=ids.synchronous.array,
            link=ids.link.array,
            keys=self._pairs.keys,
            values=self._pairs.values,
            steps=self._steps.array,
            sends=self._sends.array,
            local_words=ids.local_words.array,
            message_words=ids.message_words.array,
            budget_words=self.budgets.words,
            step_words=self._step_words.array,
            after_cost=self.budgets.after_cost,
        )

    # ---- steps

    def learn(self, missing: Sequence[tuple[int, int]], pool: StepPool) -> None:
        """Compute missing steps, given as pairs of a local state and a message, or MISSING for the state's own events."""
        results = pool.compute_steps([self._make_query(local, message) for local, message in missing])
        received = []
        for (local, message), result in zip(missing, results, strict=True):
            if message == MISSING:
                self._learn_events(local, result)
            else:
                received.append((local, message, self._learn_receive(local, message, result.taken)))
        self._make_rows()
        self._add_words()
        self._pair_count += len(received)
        self._pairs.reserve(self._pair_count)
        if received:
            put_pairs(self._pairs.keys, self._pairs.values, np.array(received, np.int32))

    def _make_query(self, local: int, message: int) -> Query:
        component, state = self.ids.locals[local]
        return Query(component, state, None if message == MISSING else self.ids.messages[message].message)

    def _learn_receive(self, local: int, message: int, step: Step | None) -> int:
        is_called = self.ids.messages[message].message.synchronous
        return self._add(local, step, NO_COST, RECEIVE, is_called=is_called)

    def _learn_events(self, local: int, result: QueryResult) -> None:
        component, _ = self.ids.locals[local]
        self.ids.assign_words(local)
        added = [
            self._add(local, step, self.budgets.resolve_event_cost(event.name, event.costs), event.name)
            for event, step in result.own
        ]
        steps = [number for number in added if number != NOT_ENABLED]
        if len(steps) > EVENTS_MAX:
            raise ValueError(f"{len(steps)} events in one local state: expected at most {EVENTS_MAX}")
        own_parts = [(part, event) for part, (participant, event) in enumerate(self.parts) if participant == component]
        for (part, event), step in zip(own_parts, result.parts, strict=True):
            self._part_steps.array[local, part] = self._add(local, step, NO_COST, event.name)
        self._events.array[local] = len(self._event_steps), len(steps)
        for number in steps:
            self._event_steps.append(number)

    def _add(self, local: int, step: Step | None, cost: int, kind: str, *, is_called: bool = False) -> int:
        """Add a step from a local state, and return its number. A step `is_called` if it receives a synchronous message."""
        self.computed += 1
        if step is None:
            return NOT_ENABLED
        if step.beyond is not None:
            cost = self.budgets.get_bound_cost(kind, step.beyond)
            step = Step(self.ids.states[local])
        if len(step.sends) > SENDS_MAX:
            raise ValueError(f"{len(step.sends)} messages in one step: expected at most {SENDS_MAX}")
        number = len(self._steps)
        component = self.ids.locals[local][0]
        # A simple step is a whole action, whose effect on the fingerprint can be computed without building the new row.
        simple = self._model.network is not Network.FIFO and not any(message.synchronous for message in step.sends)
        simple &= kind != RECEIVE or cost == NO_COST  # only chains of steps look at the cost of receiving
        state = local if step.state is self.ids.states[local] else self.ids.intern_local(component, step.state)
        if state != local and simple and not is_called:  # others may lead to a state that exists only within a chain of steps
            self.ids.assign_words(state)
        sends = self._intern_messages(component, step.sends) if step.sends else []
        self._steps.append((state, len(self._sends), len(sends), cost, component, simple, self._encode_cuts(step)))
        for message in sends:
            self._sends.append(message)
        self.kinds.append((kind, step.labels))
        return number

    def _encode_cuts(self, step: Step) -> int:
        """Return the components to which a step breaks the connections, as a bit set."""
        if not step.cuts:
            return 0
        if self._model.network is not Network.FIFO or max(step.cuts) >= CUTS_MAX:
            raise ValueError(f"cuts {step.cuts}: expected FIFO links, and components below {CUTS_MAX}")
        return sum(1 << other for other in set(step.cuts))

    def _intern_messages(self, component: int, sends: tuple[Message, ...]) -> list[int]:
        """Return the ids of sent messages. A network that keeps messages is a set, so there only synchronous ones may repeat."""
        numbers = [self.ids.intern_message(component, message) for message in sends]
        if self._model.network is not Network.KEPT:
            return numbers
        return [number for at, number in enumerate(numbers) if sends[at].synchronous or number not in numbers[:at]]

    def _add_words(self) -> None:
        """Compute the hash values that the new steps contribute to fingerprints."""
        first = len(self._step_words)
        last = len(self._steps)
        if first < last:
            self._step_words.reserve(last - 1)
            is_kept = self._model.network is Network.KEPT
            words = self.ids.local_words.array, self.ids.message_words.array, self._step_words.array[first:last]
            add_words(self._steps.array[first:last], self._sends.array, is_kept, *words)

    # ---- export and restore

    def export(self) -> Saved:
        """Return all known steps, for the disk cache or a checkpoint."""
        arrays = {name: growing.filled for name, growing in self._collect_arrays().items()}
        arrays |= {"keys": self._pairs.keys, "values": self._pairs.values}
        values = {**self.ids.export(), "kinds": self.kinds, "pairs": self._pair_count, "computed": self.computed}
        values["costs"] = self.budgets.combined
        return Saved(arrays, values)

    def restore(self, saved: Saved) -> None:
        """Load the exported steps of the same model."""
        arrays, values = saved
        for name, growing in self._collect_arrays().items():
            growing.restore(arrays[name])
        self._pairs.keys = np.array(arrays["keys"])
        self._pairs.values = np.array(arrays["values"])
        self.ids.restore(values)
        self.budgets.restore(values["costs"])
        self.kinds = values["kinds"]
        self._pair_count = values["pairs"]
        self.computed = values["computed"]

    def _collect_arrays(self) -> dict[str, GrowingArray]:
        everything = vars(self.ids) | vars(self)
        return {name: value for name, value in everything.items() if isinstance(value, GrowingArray)}

    # ---- decoding

    def decode_taken_steps(self, taken: Numbers) -> Iterator[Transition]:
        """Yield each step that was taken at least once. `taken` has the counts by number. Events have only their name.

        Joint events are counted as a whole, so every enabled part of them is included.
        """
        for local, (start, count) in enumerate(self._events.filled.tolist()):
            if start == MISSING:
                continue
            for number in self._event_steps.array[start : start + count].tolist():
                yield from self._decode_if_taken(taken, local, Event(self.kinds[number][0]), number)
            for number in self._part_steps.array[local, : len(self.parts)].tolist():
                if number != NOT_ENABLED and self._steps.array[number, COST] == NO_COST:
                    yield self._decode_step(local, Event(self.kinds[number][0]), number)
        for key, number in zip(self._pairs.keys.tolist(), self._pairs.values.tolist(), strict=True):
            if key:
                # This is the inverse of `make_pair_key` in compiled/hashing.py.
                message = self.ids.messages[(key & 0xFFFFFFFF) - 1].message
                yield from self._decode_if_taken(taken, (key >> 32) - 1, message, number)

    def _decode_if_taken(self, taken: Numbers, local: int, cause: Event | Message, number: int) -> Iterator[Transition]:
        if number != NOT_ENABLED and number < len(taken) and taken[number]:
            yield self._decode_step(local, cause, number)

    def decode(self, number: int, local: int, message: int) -> Transition:
        """Return the step with this number, which a local state takes for a message, or for an event if that is negative."""
        return self._decode_step(
            local, Event(self.kinds[number][0]) if message < 0 else self.ids.messages[message].message, number
        )

    def _decode_step(self, local: int, cause: Event | Message, number: int) -> Transition:
        component, before = self.ids.locals[local]
        state, first_sent, sent_count, *_, cuts = self._steps.array[number].tolist()
        messages = [
            self.ids.messages[message_id].message
            for message_id in self._sends.array[first_sent : first_sent + sent_count].tolist()
        ]
        disconnected = tuple([other for other in range(cuts.bit_length()) if cuts >> other & 1])
        return component, before, cause, Step(self.ids.states[state], tuple(messages), self.kinds[number][1], disconnected)

    def find_edge_costs(self, via: Ints) -> Ints:
        """Return the cost of each edge, given its label `via` (compiled/tables.py)."""
        costs = np.zeros(len(via), np.int32)
        is_step = (via >= 0) & (via < VIA_DROP)
        costs[is_step] = self._steps.array[via[is_step], COST]
        costs[via == VIA_DROP] = self.budgets.get_budget_cost(DROP)
        costs[via == VIA_DUPLICATE] = self.budgets.get_budget_cost(DUPLICATE)
        is_joint = via >= VIA_JOINT
        costs[is_joint] = self._encode_joint_events()[via[is_joint] - VIA_JOINT, -1]
        return costs

    def classify_edge(self, via: int) -> Hashable:
        """Return the kind of an edge: a message, the name of a joint event, or a component and the name of its event.

        The kind is None if the network drops or duplicates a message.
        """
        if via < 0:
            return self.ids.messages[-1 - via]
        if via >= VIA_JOINT:
            return self._model.joint_events[via - VIA_JOINT].name
        if via >= VIA_DROP:
            return None
        return int(self._steps.array[via, COMPONENT]), self.kinds[via][0]

    def count_most_sent(self) -> int:
        """Return the greatest number of messages that one of the known steps puts in flight."""
        sent = np.cumsum([0, *(self.ids.synchronous.array[self._sends.filled] == 0)])
        first, count = self._steps.filled[1:, [FIRST_SENT, SENT_COUNT]].T
        return int((sent[first + count] - sent[first]).max(initial=0))

    def make_chain_error(self, step: int) -> ValueError:
        """Return the error for an action that starts with this step, and has more steps than `chain_max`."""
        return make_endless_chain_error(self._model, int(self._steps.array[step, COMPONENT]), self.kinds[step][0])

    def count_coverage(self, taken: Numbers) -> tuple[Counter[str], Counter[str]]:
        """Count how often each kind of event and each label was taken, including those that never were."""
        events: Counter[str] = Counter({kind: 0 for kind, _ in self.kinds[1:]})
        labels: Counter[str] = Counter(dict.fromkeys(self._model.labels, 0))
        for (kind, named), count in zip(self.kinds[1:], taken[1:].tolist(), strict=False):
            events[kind] += count
            for label in named:
                labels[label] += count
        return events, labels
