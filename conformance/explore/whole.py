"""A breadth-first search in plain Python for models with a single component, whose state is the whole system
(`Model.is_whole`).

The compiled search (explorer.py) gains its speed by caching the steps of each component and combining them. With one component
there is nothing to combine, so this search is faster, and it does not wait for the compiler. It visits the same states in the
same levels, and compares whole states instead of hashes. It checks invariants, witnesses and `recoverable` properties.

Once its levels are large, the search of a system that is `Columnar` continues on integers (column_expansion.py).
"""

from collections import Counter
from collections.abc import Callable, Iterator
from itertools import islice
from typing import Any, cast

import numpy as np

from kubeproof.conformance.explore.column_expansion import Columnar, ColumnExpansion
from kubeproof.conformance.explore.expansion import SOURCE_SHIFT, Covers, Expansion, Reducible, Whole
from kubeproof.conformance.explore.explorer import Statistics
from kubeproof.conformance.explore.graph import Way, replay_states
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.liveness import Lasso, NotReached
from kubeproof.conformance.explore.plain import GlobalState, make_initial_state
from kubeproof.conformance.explore.system import Local, Model, Property, Recoverable, Transition, list_budget_names
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.process.collector import exempt_if_large

CHECK_EVERY = 256
EDGES_AT_ONCE = 1 << 16
COLUMNS_FROM = 200
"""The size of a level from which columns repay their many calls of numpy, which take some milliseconds for each level."""


class WholeExploration:
    """A search that offers the same results as an `Exploration`. `progress` is called after every level.

    With `skips_covered`, the search of a system that is `Reducible` has the same outcome with fewer states (expansion.py).
    """

    def __init__(
        self,
        model: Model,
        limits: Limits,
        progress: Callable[[Any], object] | None = None,
        *,
        skips_covered: bool = False,
    ) -> None:
        unsupported = (
            model.symmetry or model.eventually or model.may_end or model.joint_events or model.messages_max or model.labels
        )
        if unsupported or len(model.component_names) != 1 or any(limit is not None for limit in model.budgets.values()):
            raise ValueError("is_whole: expected one component that keeps its own budgets, and only safety and recovery")
        self.model = model
        self.statistics = Statistics()
        self.witnessed: dict[str, int] = {}
        self.applies: dict[str, bool] = {}
        self.broken: dict[str, Broken] = {}
        """The invariants that do not hold, in the order in which they were found."""
        self.stopped_by: LimitReached | None = None
        """The limit that has ended the search after a violation."""
        self._limits = limits
        self._progress = progress
        self._found: Expansion | ColumnExpansion
        if skips_covered and isinstance(model.system, Reducible):
            self._list_moves = model.system.list_needed_moves
            self._found = Expansion(covers=Covers(model.system))
        else:
            self._list_moves = cast(Whole, model.system).list_moves
            self._found = Expansion()
        self._numbers: dict[Local, int] = {}
        self._expanded = 0
        self._witnesses: dict[str, int] = {}

    @property
    def found(self) -> Expansion | ColumnExpansion:
        """The states and the edges so far."""
        return self._found

    @property
    def unexpanded(self) -> range:
        """The numbers of the states whose steps are not known yet."""
        return range(self._expanded, len(self._found.states))

    @property
    def is_complete(self) -> bool:
        """Whether all states that were found have been expanded."""
        return not self.unexpanded

    def run(self) -> None:
        """Explore all states and check all properties. Raises Broken for the first that does not hold, or LimitReached."""
        with exempt_if_large():
            for _ in self.run_in_batches():
                pass

    def run_in_batches(self) -> Iterator[int]:
        """Do what `run` does, but pause after each batch of states, and yield how many have been found."""
        (first,) = self.model.system.initial()
        assert isinstance(self._found, Expansion), "a search runs once"
        self._numbers[first] = self._found.add(first, 0)
        try:
            yield from self._visit_states()
        except LimitReached as limit:
            if not self.broken:
                raise
            self.stopped_by = limit
        if self.broken:
            raise next(iter(self.broken.values()))
        for wanted in self.model.recoverable:
            self._limits.check()
            self._check_recoverable(wanted)

    def list_applied_limits(self) -> list[str]:
        """Return the limits of the model that apply in a state which was found."""
        return [name for name, applies in self.model.limits.items() if self._found.evaluate(name, applies).any()]

    def find_path_to(self, number: int) -> Way:
        """Return a shortest path to the state with this number, replayed by the system."""
        chain = [number]
        while chain[-1]:
            chain.append(self._found.parents[chain[-1]])
        budgets = make_initial_state(self.model).budgets
        return replay_states(self.model, (GlobalState((self._found.states[state],), (), budgets) for state in reversed(chain)))

    def find_path_to_witness(self, id_: str) -> Way:
        """Return a shortest path to a state in which a situation was `witnessed`."""
        return self.find_path_to(self._witnesses[id_])

    def coverage(self) -> tuple[Counter[str], Counter[str]]:
        """Return the number of times that each kind of event was taken, and no labels, as moves have none."""
        events = Counter[str]()
        for (name, _), edges in self._found.edges.items():
            events[name] += len(edges)
        return events, Counter()

    def taken_steps(self) -> Iterator[Transition]:
        """Yield each step that was taken. They are not kept, so the system computes them again."""
        system = self.model.system
        for state in islice(self._found.states, self._expanded):
            for event in system.events(0, state):
                if (step := system.step(0, state, event)) is not None and step.beyond is None:
                    yield 0, state, event, step

    def collision_probability(self) -> float:
        """Return 0, since whole states are compared."""
        return 0.0

    def _visit_states(self) -> Iterator[int]:
        while not self.is_complete:
            self._check_level()
            # It goes on after a violation only if independent invariants alone are violated, and some of them are still open.
            if self.broken and not self.broken.keys() < {*self.model.independent}:
                return
            if self._progress is not None:
                self._progress(self)
            yield from self._expand_level()

    def _check_level(self) -> None:
        """Count the states that the last level has found, and check them."""
        statistics = self.statistics
        model = self.model
        statistics.levels.append(len(self._found.states) - self._expanded)
        statistics.distinct = len(self._found.states)
        statistics.depth = len(statistics.levels) - 1

        def find_first_state(wanted: Property, result: bool) -> int | None:
            matches = self._found.evaluate(wanted.id, wanted.holds, self._expanded) == result
            return self._expanded + int(matches.argmax()) if matches.any() else None

        for situation in (*model.sometimes, *model.observable):
            if situation.id in self.witnessed:
                continue
            # The function of an `observable` returns False where the situation occurs, and that of a `sometimes` True.
            number = find_first_state(situation, situation not in model.observable)
            if number is not None:
                self.witnessed[situation.id] = statistics.depth
                self._witnesses[situation.id] = number
        violations = []
        for index, invariant in enumerate(model.always):
            if invariant.id not in self.broken and (number := find_first_state(invariant, False)) is not None:
                violations.append((number, index))
        for number, index in sorted(violations):
            self.broken[model.always[index].id] = Broken(model.always[index], statistics.depth, number)

    def _expand_level(self) -> Iterator[int]:
        """Expand the states that the last level has found. After each batch, yield the number of all states."""
        sources = range(self._expanded, len(self._found.states))
        self._limits.check()
        for expanded in self._expand(sources):
            self._expanded = expanded
            self._update_statistics()
            if expanded < sources.stop:
                self._limits.check()
            yield self.statistics.distinct

    def _expand(self, sources: range) -> Iterator[int]:
        """Expand the states with these numbers. After each batch, yield the number of the first state that is left."""
        if isinstance(self._found, Expansion) and len(sources) >= COLUMNS_FROM:
            self._switch_to_columns(self._found)
        found = self._found
        if isinstance(found, ColumnExpansion):
            return found.expand(sources)
        return self._expand_in_python(found, sources)

    def _switch_to_columns(self, found: Expansion) -> None:
        if not isinstance(self.model.system, Columnar):
            return
        stepper = self.model.system.make_column_steps(is_reduced=found.covers is not None)
        if stepper is None:
            return
        self._found = ColumnExpansion(stepper, found, self._numbers, self._limits)
        self._numbers = {}

    def _expand_in_python(self, found: Expansion, sources: range) -> Iterator[int]:
        for start in sources[::CHECK_EVERY]:
            stop = min(start + CHECK_EVERY, sources.stop)
            found.expand(self._list_moves, self._numbers, enumerate(found.states[start:stop], start))
            yield stop

    def _update_statistics(self) -> None:
        statistics = self.statistics
        found = self._found
        statistics.distinct = len(found.states)
        statistics.dropped = dict(found.dropped)
        statistics.outside = sum(found.dropped.values())
        statistics.generated = sum(map(len, found.edges.values()))
        statistics.ends = found.ends

    def _check_recoverable(self, wanted: Recoverable) -> None:
        """Raise NotReached if there is a state from which the goal is unreachable."""
        reaches = self._found.evaluate(wanted.id, wanted.goal)
        is_due = self._found.evaluate(wanted.id, wanted.when)
        # The edges are cut into parts, so that no array of their full length is needed.
        parts = [
            np.asarray(edges)[start : start + EDGES_AT_ONCE]
            for (_, costs), edges in self._found.edges.items()
            if {*wanted.without}.isdisjoint(list_budget_names(costs))
            for start in range(0, len(edges), EDGES_AT_ONCE)
        ]
        # This is a backward search from the goal. An edge is discarded once its source is known to reach the goal.
        known = 0
        while (count := int(np.count_nonzero(reaches))) > known:
            known = count
            for index in reversed(range(len(parts))):
                source = parts[index] >> SOURCE_SHIFT
                reaches[source[reaches[parts[index].astype(np.intc)]]] = True
                parts[index] = parts[index][~reaches[source]]
        if (stuck := is_due & ~reaches).any():
            raise NotReached(wanted, Lasso(self.find_path_to(int(np.argmax(stuck))), []))
        self.applies[wanted.id] = bool(is_due.any())
