"""The table of fingerprints: nothing is lost when it grows, it stays full enough, and threads do not add anything twice."""

from concurrent.futures import ThreadPoolExecutor
from math import exp, factorial
from typing import Any

import numpy as np
import pytest

from kubeproof.conformance.explore import seen
from kubeproof.conformance.explore.compiled.compiling import compiled, loop
from kubeproof.conformance.explore.compiled.seen import add, find_or_add, is_in_line
from kubeproof.conformance.explore.compiled.tables import LINE, SHORT_LINE, Fingerprints, Words
from kubeproof.conformance.explore.seen import LINES_MIN, VisitedStates


@loop()
@compiled
def add_all(table: Fingerprints, fingerprints: Any) -> int:
    """How many of them are new."""
    new = 0
    for fingerprint in fingerprints:
        new += add(table, fingerprint)
    return new


@loop()
@compiled
def known_at_once(table: Fingerprints, fingerprints: Any) -> int:
    """How many the first look finds."""
    found = 0
    for fingerprint in fingerprints:
        found += is_in_line(table, fingerprint)
    return found


def fingerprints(count: int, seed: int = 1, least: int = 1) -> Words:
    return np.random.default_rng(seed).integers(least, 2**64, count, np.uint64)


def test_what_was_added_is_known_after_growing(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(seen, "LARGE", 1 << 21)  # so that it grows both ways, and gives memory back
    known = VisitedStates()
    everything = fingerprints(3_000_000)
    for start in range(0, len(everything), 100_000):
        known.reserve(start + 100_000)
        assert add_all(known.table, everything[start : start + 100_000]) == 100_000
    assert add_all(known.table, everything) == 0
    assert np.count_nonzero(known.table.words) == len(everything)


def predict_overflow(mean: float) -> float:
    """Return the share of fingerprints that find their line full, if a line gets `mean` of them on average.

    Fingerprints are random, so the number in a line has a Poisson distribution. A line stores at most SHORT_LINE of them.
    """
    counts = range(SHORT_LINE + 1, 10 * SHORT_LINE)
    excess = sum((count - SHORT_LINE) * exp(-mean) * mean**count / factorial(count) for count in counts)
    return excess / mean


def test_what_was_added_is_known_after_fingerprints_are_shortened(monkeypatch: pytest.MonkeyPatch) -> None:
    """They all fall into the last hundredth of the lines, which thus get the load of a full table in a hundredth of the time."""
    monkeypatch.setattr(seen, "SHORT_FROM", 2 * seen.SLOTS_MIN)
    known = VisitedStates()
    part = 100
    some = fingerprints(LINES_MIN * SHORT_LINE // part, least=2**64 - 2**64 // part)
    few = some[:5000]
    assert add_all(known.table, few) == len(few)
    for _ in range(2):  # The first growth shortens the fingerprints, and the second copies shortened ones.
        known.reserve(known.capacity + 1)
        assert add_all(known.table, few) == 0
        add_all(known.table, some)
        assert add_all(known.table, some) == 0
        overflow = np.count_nonzero(known.table.words)
        used_lines = len(known.table.lines) / LINE / part
        assert overflow / len(some) == pytest.approx(predict_overflow(len(some) / used_lines), rel=0.02)
        assert known_at_once(known.table, some) == len(some) - overflow
        assert known_at_once(known.table, fingerprints(len(some), seed=2, least=int(some.min()))) == 0


def test_lines_tell_apart_what_differs_in_one_bit(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(seen, "SHORT_FROM", 0)
    known = VisitedStates()
    one = int(fingerprints(1)[0])
    near = np.array([one, *(one ^ 1 << bit for bit in range(64))], np.uint64)
    assert add_all(known.table, near) == len(near)
    assert add_all(known.table, near) == 0


def test_a_large_table_takes_little_memory_for_each_state() -> None:
    """It is largest for each state in the moment in which it has just grown."""
    whole_bytes = 8 / 0.9  # A state takes a word, and nine of ten words may be used.
    short_bytes = (64 + 8 * 1.55) / 12  # Twelve states share a cache line, and 1.55 words for its overflow.
    rounding = 1.001  # A table has whole lines, and some further words at its end.
    known = VisitedStates()
    slots = seen.LARGE
    states = seen.LARGE * seen.LOAD_MAX_LARGE
    while states < 10**9:
        # A table of whole fingerprints grows by a half, and one of shortened fingerprints by a quarter.
        grown_bytes = 1.5 * whole_bytes if slots < seen.SHORT_FROM else 1.25 * short_bytes
        slots = seen.choose_next_size(slots)
        known._allocate(slots)
        size = sum(each.nbytes for each in known.table)
        assert size / states < grown_bytes * rounding
        states = known.capacity
    assert size / states < short_bytes * rounding


def test_numbers_move_along() -> None:
    known = VisitedStates(numbered=True)
    some = fingerprints(1000)
    for number, fingerprint in enumerate(some):
        slot, new = place_of(known.table.words, fingerprint)
        assert new
        known.numbers[slot] = number
    known.reserve(5_000_000)
    assert [known.numbers[place_of(known.table.words, fingerprint)[0]] for fingerprint in some] == list(range(1000))


@loop()
@compiled
def place_of(words: Any, fingerprint: Any) -> Any:
    """Its slot, and whether it is new."""
    return find_or_add(words, fingerprint)


@pytest.mark.parametrize("is_short", [False, True])
def test_threads_add_each_fingerprint_once(is_short: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if is_short:
        monkeypatch.setattr(seen, "SHORT_FROM", 0)
    known = VisitedStates()
    shared = fingerprints(400_000, least=2**64 - 2**64 // 500 if is_short else 1)  # so that lines are full
    known.reserve(len(shared))
    add_all(known.table, shared[:1])  # compiles
    with ThreadPoolExecutor(4) as executor:
        added = sum(executor.map(lambda _: add_all(known.table, shared), range(4)))
    assert added == len(shared) - 1
    if is_short:
        in_lines = int(known.table.lines.view(np.uint32)[15::16].sum())
        assert SHORT_LINE * 1000 < in_lines < len(shared)
        assert in_lines + np.count_nonzero(known.table.words) == len(shared)


def test_fingerprints_that_begin_alike_are_told_apart() -> None:
    """They all have the same first slot, the last one of the table."""
    known = VisitedStates()
    alike = np.uint64(0xFFFFFFFF00000000) + np.arange(1, 1000, dtype=np.uint64)
    assert add_all(known.table, alike) == len(alike)
    assert add_all(known.table, alike) == 0
