"""Draws single values from strategies of Hypothesis, and shrinks them, outside of a test suite.

A campaign runs its plans in parallel, and draws each move when the cluster is ready for it. So it uses Hypothesis as an external
fuzzer does: `fuzz_one_input` turns bytes into a value. The same bytes later give the shrinker its start.
"""

from collections.abc import Callable
from contextlib import suppress
from functools import cache
from random import Random
from threading import get_ident
from typing import Any

from hypothesis import HealthCheck, Phase, Verbosity, given, settings
from hypothesis.database import InMemoryExampleDatabase
from hypothesis.strategies import SearchStrategy, none

ENTROPY_BYTES = 1024
"""A choice takes a byte or two, and the largest move has about a hundred."""


class _Accepted(Exception):
    """Tells Hypothesis that a value is one of those to be shrunk."""


def make_entropy(seed: int) -> bytes:
    """Return the bytes from which a value is drawn."""
    return Random(seed).randbytes(ENTROPY_BYTES)


def draw[T](strategy: SearchStrategy[T], entropy: bytes) -> T:
    """Return the value for which some bytes stand."""
    test, slot = _make_drawer(get_ident())
    slot[:] = [strategy]
    test.hypothesis.fuzz_one_input(entropy)
    value: T = slot[1]
    return value


def shrink[T](strategy: SearchStrategy[T], entropy: bytes, accept: Callable[[T], bool]) -> None:
    """Offer ever simpler values than that of some bytes, each once. The caller keeps the last one that it accepts."""
    verdicts = {repr(draw(strategy, entropy)): True}
    errors: list[Exception] = []

    def check(value: T) -> None:
        if repr(value) not in verdicts and not errors:
            try:
                verdicts[repr(value)] = accept(value)
            except Exception as error:  # Hypothesis would take it for a further bug to shrink.
                errors.append(error)
        if verdicts.get(repr(value)):
            raise _Accepted

    test = _make_test(strategy, check)
    with suppress(_Accepted):
        test.hypothesis.fuzz_one_input(entropy)
    with suppress(_Accepted):
        test()
    if errors:
        raise errors[0]


@cache
def _make_drawer(_thread: int) -> tuple[Any, list[Any]]:
    """Return a test that draws from the strategy in a list, and appends the value. A new test costs as much as many draws."""
    slot: list[Any] = []
    return _make_test(none().flatmap(lambda _: slot[0]), slot.append), slot


def _make_test[T](strategy: SearchStrategy[T], check: Callable[[T], None]) -> Any:
    @settings(
        database=InMemoryExampleDatabase(),
        derandomize=False,
        deadline=None,
        phases=(Phase.reuse, Phase.shrink),
        verbosity=Verbosity.quiet,
        suppress_health_check=list(HealthCheck),
    )
    @given(strategy)
    def test(value: T) -> None:
        check(value)

    return test
