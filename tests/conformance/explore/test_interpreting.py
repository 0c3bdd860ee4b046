"""The interpreter finds what machine code finds, and machine code takes over when it is worth the wait."""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import count
from math import inf
from pathlib import Path
from typing import Any
from unittest.mock import patch

import numpy as np
import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubeproof.conformance.explore import liveness, seen
from kubeproof.conformance.explore.compiled import compiling
from kubeproof.conformance.explore.compiled.compiling import Interpreter, Loop, interpreter
from kubeproof.conformance.explore.compiled.ownership import note_new
from kubeproof.conformance.explore.distributed.search import DistributedExploration
from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.explore.system import Eventually, Model, Property, Recoverable
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.scenarios.explore import How, explore
from tests.conformance.explore.random_systems import STATES, among, models, symmetric_models, value_of, with_single_steps
from tests.conformance.explore.teams import InThisProcess

ANY_MODEL = models() | symmetric_models() | (models() | symmetric_models()).map(with_single_steps)


def interpret(work: Callable[[], Any]) -> Any:
    with patch.object(interpreter, "patience", inf), patch.object(compiling, "translate", None):
        return work()


def switch_after(calls: int, work: Callable[[], Any]) -> Any:
    """Interpret so many calls of loops, and run the rest as machine code."""
    numbers = count()
    with patch.object(Loop, "_switch_if_due", lambda *_: next(numbers) >= calls):
        return work()


def search(make: Callable[[], Exploration]) -> Any:
    """All that a search finds."""
    exploration, broken = make(), None
    try:
        exploration.run()
    except liveness.NotReached as error:
        broken = error.property.id, error.lasso
    except Broken as error:
        broken = error.property.id, error.depth, error.state
    except ValueError as error:  # an endless chain of calls
        return str(error)
    found = [exploration.statistics, exploration.coverage(), exploration.witnessed, broken]
    if exploration.stored is not None:
        found += [array.tolist() for array in (exploration.stored.rows, exploration.stored.parents, *exploration.edges)]
    return found


@settings(max_examples=60, derandomize=True)
@given(ANY_MODEL, st.sampled_from(({}, {"threads": 3}, {"numbered": True}, {"exact": True})), st.integers(1, 40))
def test_random_systems_have_the_same_states(model: Model, how: dict[str, Any], calls: int) -> None:
    if model.symmetry is not None and "exact" in how:
        how = {}
    work = partial(search, partial(Exploration, model, Limits(), **how))
    assert repr(interpret(work)) == repr(switch_after(calls, work)) == repr(work())  # numpy's numbers are equal to Python's


@settings(max_examples=30, derandomize=True)
@given(models(), st.integers(0, STATES - 1), st.sampled_from(("always", "recoverable", "eventually")))
def test_random_systems_have_the_same_violations(model: Model, number: int, kind: str) -> None:
    def is_there(*states: Any) -> bool:
        return among(value_of(model)(number), states)

    wanted = {
        "always": Property("never_there", "", lambda *states: not is_there(*states), None),
        "recoverable": Recoverable("can_get_there", "", is_there, lambda *_: True),
        "eventually": Eventually("gets_there", "", is_there, lambda *_: True),
    }
    work = partial(search, partial(Exploration, replace(model, **{kind: (wanted[kind],)}), Limits()))
    assert interpret(work) == work()


@settings(max_examples=20, derandomize=True)
@given(ANY_MODEL, st.integers(1, 80))
def test_distributed_searches_have_the_same_states(model: Model, calls: int) -> None:
    work = partial(search, partial(DistributedExploration, model, Limits(), partial(InThisProcess, 2), 2))
    assert interpret(work) == switch_after(calls, work) == work()


def summarize(name: str, how: How | None = None) -> Any:
    result = explore(name, (), Limits(), how or How())
    figures = [result.details.get(each) for each in ("distinct", "generated", "levels", "events", "witnessed", "refines")]
    return result.verdict, result.message, figures, [step["what"] for step in result.details.get("evidence", ())]


@pytest.mark.parametrize("name", ["two-phase-commit", "register-two-servers", "cluster-failed-creation"])
def test_scenarios_have_the_same_results(name: str) -> None:
    """The second has a counterexample, and the third refines a specification."""
    assert interpret(partial(summarize, name)) == summarize(name)


@pytest.mark.parametrize("is_saved_by_interpreter", [True, False])
def test_a_saved_search_is_resumed_the_other_way(tmp_path: Path, is_saved_by_interpreter: bool) -> None:
    def stop(exploration: Exploration) -> None:
        if exploration.statistics.depth == 4:
            raise LimitReached("enough")

    how = How(checkpoint=tmp_path, checkpoint_every_s=0)
    save = partial(summarize, "two-phase-commit", replace(how, progress=stop))
    resume = partial(summarize, "two-phase-commit", how)
    if is_saved_by_interpreter:
        save = partial(interpret, save)
    else:
        resume = partial(interpret, resume)
    save()
    assert (tmp_path / "exploration").exists()
    assert resume() == summarize("two-phase-commit")


@pytest.mark.parametrize("is_short", [False, True])
def test_tables_of_fingerprints_have_the_same_bytes(is_short: bool, monkeypatch: pytest.MonkeyPatch) -> None:
    if is_short:
        monkeypatch.setattr(seen, "SHORT_FROM", 0)
    words = np.random.default_rng(1).integers(2**64 - 2**46, 2**64, 1000, np.uint64)  # so that lines are full

    def fill() -> list[list[int]]:
        table, new = seen.VisitedStates().table, np.empty(2 * len(words), np.bool_)
        note_new(table, np.concatenate([words, words]), new)
        assert new.tolist() == [True] * len(words) + [False] * len(words)
        return [each[-10_000:].tolist() for each in table]

    assert interpret(fill) == fill()


# ---- when machine code takes over


class Workshop:
    """Loops whose calls take as long as they are told to, and say how they ran. `cached` has names of loops."""

    def __init__(self, monkeypatch: pytest.MonkeyPatch) -> None:
        self.cached: set[str] = set()
        self._now = 0.0
        monkeypatch.setattr(compiling, "interpreter", Interpreter())
        monkeypatch.setattr(compiling, "translate", lambda _: lambda *_: "machine code")
        monkeypatch.setattr(compiling.compiler, "has_cached", lambda _, name: name in self.cached)
        monkeypatch.setattr(compiling.time, "thread_time", lambda: self._now)

    def make(self, name: str, *, is_kernel: bool = False) -> Loop:
        def run(seconds: float, _items: range) -> str:
            self._now += seconds
            return "interpreter"

        run.__name__ = name
        return Loop(run, "_items", is_kernel=is_kernel)


@pytest.fixture
def workshop(monkeypatch: pytest.MonkeyPatch) -> Workshop:
    return Workshop(monkeypatch)


FEW = range(1)


def test_many_small_searches_add_up(workshop: Workshop) -> None:
    kernel, other, small = workshop.make("a", is_kernel=True), workshop.make("b", is_kernel=True), workshop.make("c")
    assert small(0, FEW) == "interpreter"
    assert [kernel(0.5, FEW) for _ in range(10)] == ["interpreter"] * 8 + ["machine code"] * 2
    assert (small(0, FEW), other(0, FEW)) == ("machine code", "interpreter")


def test_cached_machine_code_is_loaded_early_and_nothing_else_is_compiled(workshop: Workshop) -> None:
    workshop.cached = {"a"}
    kernel, small = workshop.make("a", is_kernel=True), workshop.make("c")
    assert [kernel(0.2, FEW) for _ in range(3)] == ["interpreter", "interpreter", "machine code"]
    assert small(0, FEW) == "interpreter"


def test_only_compiling_is_postponed_and_not_for_a_large_search(workshop: Workshop) -> None:
    workshop.cached = {"a"}
    cached, kernel = workshop.make("a", is_kernel=True), workshop.make("b", is_kernel=True)
    with compiling.postpone_machine_code():
        with compiling.expect_states(1000):
            assert [kernel(5, FEW), kernel(5, FEW), cached(0, FEW)] == ["interpreter", "interpreter", "machine code"]
        with compiling.expect_states(1_000_000):
            assert kernel(0, FEW) == "machine code"
        assert kernel(0, FEW) == "machine code"


def test_a_long_call_is_not_interpreted(workshop: Workshop) -> None:
    """Nor is any later one, which another thread might make at the same time."""
    small = workshop.make("c")
    assert [small(0, items) for items in (FEW, range(10**7), FEW)] == ["interpreter", "machine code", "machine code"]
