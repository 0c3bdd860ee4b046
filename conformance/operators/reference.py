"""The baseline for testing an operator: what it does without faults, learnt from several runs of the plan.

It has the expected state after each step (masks.py), the highest number of creations and deletions of each object, and which
names and values are random. learning.py builds it, and oracles.py compares each test with it. It is unrelated to the reference
implementation in impl/.
"""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.operators.harness.record import Denied, Record
from kubeproof.conformance.operators.masks import RANDOM_MIN, Difference, Expected, Place, get_value
from kubeproof.conformance.operators.observation import Observation, Observer, get_written_object
from kubeproof.conformance.operators.states import OF_SETUP, ORDER, Path, RandomNames, State

Column = tuple[str, Path]
"""A kind, and a field of its objects."""


class Reference(NamedTuple):
    """The expected state before the first step and after each, and the most that any fault-free run has done.

    `literal` is the text of the plan's steps. `regenerated` has the random values that change without a fault, too.
    `timed` has the steps in which a timer has fired that is slower than the patience of a test.
    `renewed` has for each step the random values that it replaces in every run, such as a password that it rotates.
    `kept` has for each step the values whose order varies between the runs, but which it changes in none.
    `allocated` has the columns whose values depend on which objects were served before.
    `permuted` has the columns whose values one test has allocated in another order, each with their copies (allocations.py).
    `unpermuted` then has the expected states as they were learned.
    """

    literal: str
    random_names: RandomNames = RandomNames()
    expected: Sequence[Expected] = ()
    authored: frozenset[str] = frozenset()
    counts: Mapping[tuple[str, str], int] = {}
    newer: frozenset[str] = frozenset()
    regenerated: frozenset[Place] = frozenset()
    denied: frozenset[Denied] = frozenset()
    timed: frozenset[int] = frozenset()
    renewed: Mapping[int, Sequence[Place]] = {}
    kept: Mapping[int, Sequence[Place]] = {}
    allocated: frozenset[Column] = frozenset()
    permuted: Mapping[Column, frozenset[Column]] = {}
    unpermuted: Sequence[Expected] = ()

    @classmethod
    def learn(cls, literal: str, records: Sequence[Record], patience_s: float) -> Reference:
        """Learn from runs in which no fault has happened. The first must be complete; others may have ended early."""
        names = RandomNames.learn([_collect_names(record, literal) for record in records])
        runs = [Observation.of(record, names, literal) for record in records]
        # For each step: the states of ordinary runs, and those of runs that have ended in a step with a slow timer.
        states: list[tuple[list[State], list[State]]] = [([], []) for _ in records[0].states]
        authored = frozenset(name for run in runs for name in run.authored)
        counts: Counter[tuple[str, str]] = Counter()
        cut_short = [sample for sample in records if sample.ending.reason != "completed"]
        timed = frozenset(sample.ending.step for sample in cut_short if sample.longest_silence_s > patience_s)
        for record, run in zip(records, runs, strict=True):
            counts |= run.count_comparably(authored)
            is_timed = record.ending.reason != "completed" and record.ending.step in timed
            for step, state in enumerate(run.states):
                if state is not None:
                    ordinary_states, timed_states = states[step]
                    if is_timed:
                        timed_states.append(state)
                    else:
                        ordinary_states.append(state)
        reference = cls(
            literal,
            names,
            [Expected.learn(*samples) for samples in states],
            authored,
            counts,
            frozenset(name for run in runs for name in run.newer),
            denied=frozenset(request for record in records for request in record.denied),
            timed=timed,
        )
        return reference._replace(
            regenerated=frozenset(place for run in runs for place in reference.find_regenerated(run)),
            renewed={step: [*reference._find_renewed(step, runs)] for step in range(1, len(states))},
            kept={step: [*reference._find_kept(step, runs)] for step in range(1, len(states))},
        )

    def _find_kept(self, step: int, runs: Sequence[Observation]) -> Iterator[Place]:
        """Yield the fields of pools that have the same value before and after this step in every run."""
        pairs = [run.states[step - 1 : step + 1] for run in runs if len(run.states) > step]
        for pool in self.expected[step].pools:
            for place in pool:
                if all(len({get_value(state or {}, place) for state in pair}) == 1 for pair in pairs):
                    yield place

    def _find_renewed(self, step: int, runs: Sequence[Observation]) -> Iterator[Place]:
        """Yield the random fields whose value changes in this step in every run."""
        pairs = [run.states[step - 1 : step + 1] for run in runs if len(run.states) > step]
        for place, mask in self.expected[step].list_masks():
            name, path = place
            if not mask.pattern or name not in self.authored or path[0] == "status" or path[-1] == ORDER:
                continue
            values = [[get_value(state or {}, place) for state in pair] for pair in pairs]
            if all(None not in pair and pair[0] != pair[1] for pair in values):
                yield place

    def is_outdated(self, step: int, difference: Difference) -> bool:
        """Whether a field still has the value that is expected before the step."""
        before = self.expected[step - 1].shapes.get(difference.object) if step and difference.path else None
        return before is not None and any(fields.get(difference.path) == difference.got for fields in before.objects)

    def find_last_written(self, record: Record) -> set[str]:
        """Return the names of the objects that were written in the last step of a run."""
        observer = Observer(self.random_names, self.literal)
        found = set()
        for write in record.writes:
            observer.follow(write)
            if write.step == record.ending.step:
                name = observer.normaliser.normalise_name(get_written_object(write))
                found |= {name, name + OF_SETUP}
        return found

    def find_regenerated(self, run: Observation) -> Iterator[Place]:
        """Yield the fields in which the operator has replaced a random value, such as a password. Masks would hide that."""
        for (name, path), old, new in run.rewrites:
            masks = [state.shapes[name].masks.get(path) for state in self.expected if name in state.shapes]
            parts = [part for mask in masks if mask for part in mask.extract_random_parts(old)]
            if any(len(part) >= RANDOM_MIN and part not in new for part in parts):
                yield name, path

    def describe_masks(self) -> list[str]:
        """Return a line of text for everything that is masked."""
        names = [f"names of the kind {kind} that match {pattern}" for kind, pattern in self.random_names.patterns]
        return [*names, *sorted({text for state in self.expected for text in state.describe_masks()})]


def _collect_names(record: Record, literal: str) -> set[tuple[str, str]]:
    observer = Observer(RandomNames(), literal)
    found = set()
    for write in record.writes:
        observer.follow(write)
        found.add((get_written_object(write)["kind"], observer.normaliser.normalise_short_name(get_written_object(write))))
    return found
