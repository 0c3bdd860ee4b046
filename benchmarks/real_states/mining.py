"""Generates invariants that a recorded run refutes."""

from collections.abc import Iterator, Sequence
from itertools import permutations
from random import Random
from typing import NamedTuple

from benchmarks.real_states.measures import Measure, State
from benchmarks.real_states.recording import Recording

NUMBERS = range(5)


class Refuted(NamedTuple):
    """An invariant `a <= b`, the `fields` that it reads, and the first state of the run in which it is false."""

    expression: str
    fields: tuple[str, ...]
    state: int


def list_states(recording: Recording) -> Iterator[State]:
    """Yield the objects before the first change, and after each."""
    objects = {value["metadata"]["uid"]: value for value in recording.first}
    yield [*objects.values()]
    for change in recording.changes:
        objects[change.value["metadata"]["uid"]] = change.value
        if change.is_removal:
            del objects[change.value["metadata"]["uid"]]
        yield [*objects.values()]


def draw_refuted(states: Sequence[State], measures: Sequence[Measure], count: int, random: Random) -> list[Refuted]:
    """Return so many of the refuted comparisons, or all if there are fewer.

    One that is false in the first state is left out, since a search could refute it without taking a step.
    """
    series = [(measure, [*map(measure.compute, states)]) for measure in (*measures, *map(_make_constant, NUMBERS))]
    refuted = []
    for (lower, lower_values), (upper, upper_values) in permutations(series, 2):
        false_in = [number for number, (a, b) in enumerate(zip(lower_values, upper_values, strict=True)) if a > b]
        if false_in and false_in[0] > 0:
            fields = tuple(filter(None, (lower.field, upper.field)))
            refuted.append(Refuted(f"{lower.expression} <= {upper.expression}", fields, false_in[0]))
    return random.sample(refuted, min(count, len(refuted)))


def _make_constant(number: int) -> Measure:
    return Measure("", str(number), lambda _: number)
