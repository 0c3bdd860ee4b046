"""Proves that the calm has only finitely many writes, for any number of objects.

Suppose that a run goes on for ever. Each of these rules says something that is true of it from some time on, and may use what the
earlier ones have said. If no decision remains, there is no such run.

- A finite set to which no remaining decision adds a member stays constant.
- A decision is no longer taken if it would change a constant set.
- If a fair decision is no longer taken and the set of its work is constant, that set is empty.
- A decision that needs an event is no longer taken if no remaining decision causes one, requeues, polls, or is retried.

The first two find a lexicographic ranking. With the third, a proof can wait for one decision before it looks at the others.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import cached_property, partial

from kubeproof.models.logic.z3_terms import Made, equality, negation
from kubeproof.models.typed_store.convergence.formulas import Match
from kubeproof.models.typed_store.convergence.measures import Measure, guess_measures, list_work
from kubeproof.models.typed_store.convergence.prover import WITHOUT_LEMMAS, AnyStore, LaterStore, StoreProver
from kubeproof.models.typed_store.convergence.roles import (
    can_affect,
    can_remove,
    is_finite,
    list_active,
    list_removals,
    list_writes,
    may_requeue,
    needs_event,
)
from kubeproof.models.typed_store.decisions import Choose, Decision, Ending
from kubeproof.models.typed_store.proof.queries import Effort
from kubeproof.models.typed_store.terms import Variable
from kubeproof.models.typed_store.translation import YES, Values, all_of, any_of

WITH_LEMMAS = Effort(distance=3, instances=250, work=5_000_000)
FAILURES = {WITHOUT_LEMMAS: 1_000, WITH_LEMMAS: 40}
"""After so many queries have failed, no more are tried with an effort."""


class Means(Enum):
    """What a proof may use. Each adds to the earlier ones, and takes longer if it fails."""

    WORK = auto()
    """The sets of what each decision has left to do."""
    GUESSES = auto()
    """Further sets, and the lemmas for those of the work."""
    GUESSES_WITH_LEMMAS = auto()


class Ranking:
    """The proof for one design, whose `fair` decisions are taken if they stay possible."""

    def __init__(self, prover: StoreProver, fair: Sequence[Decision]) -> None:
        self._prover = prover
        self._outline = prover.outline
        self._fair = fair
        self.remaining = list_active(self._outline)
        """The decisions that may be taken for ever, as far as is proven."""
        self._work = {decision: list_work(decision) for decision in self.remaining}
        self.relied_on: set[Decision] = set()
        """The fair decisions that some step of the proof has taken to be finished."""
        self._constant: list[Measure] = []
        self._useless: set[Measure] = set()
        self._failures_left = dict(FAILURES)

    def prove(self, means: Means) -> bool:
        """Apply the rules until none adds anything, and return whether the proof is complete."""
        work = [measure for measures in self._work.values() for measure in measures]
        stages = [(work, WITHOUT_LEMMAS)]
        if means is not Means.WORK:
            more = [*work, *self._guesses]
            stages = [(more, WITHOUT_LEMMAS), (more if means is Means.GUESSES_WITH_LEMMAS else work, WITH_LEMMAS)]
        while self.remaining and any(self._advance(measures, effort) for measures, effort in stages):
            pass
        return not self.remaining

    @cached_property
    def _guesses(self) -> list[Measure]:
        return [*self._list_work_by_key(), *guess_measures(self.remaining, self._outline.goals)]

    def list_cycles(self) -> list[tuple[Decision, Decision]]:
        """Return the pairs of remaining decisions of which the first may enable the second, and the second leads back."""
        self._failures_left = dict(FAILURES)
        pairs = [(first, second) for first in self.remaining for second in self.remaining if self._may_enable(first, second)]
        paths = set(pairs)
        for middle in self.remaining:
            paths |= {(first, last) for first, end in paths if end is middle for start, last in paths if start is middle}
        return [(first, second) for first, second in pairs if (second, first) in paths]

    def _may_enable(self, first: Decision, second: Decision) -> bool:
        work = self._work[second]

        def leaves_work(before: AnyStore, after: LaterStore) -> Made:
            return negation(any_of(each.exceeds(before, after, is_positive=False) for each in work))

        if first is second and self._is_possible(first, WITHOUT_LEMMAS, leaves_work):
            return True
        return any(self._may_add(first, each, WITHOUT_LEMMAS) for each in work if each not in self._constant)

    def _advance(self, measures: Sequence[Measure], effort: Effort) -> bool:
        """Return whether anything new is proven with these sets."""
        before = len(self.remaining), len(self._constant)
        if self._constant or effort is WITH_LEMMAS:
            self._drop_impossible(self.remaining, effort)
        self._drop_unprompted(effort)
        adders: dict[Measure, Decision] = {}

        def is_due(measure: Measure) -> bool:
            return measure not in self._constant and measure not in self._useless and adders.get(measure) not in self.remaining

        while self.remaining and (measure := next(filter(is_due, measures), None)):
            if adder := next((each for each in self.remaining if self._may_add(each, measure, effort)), None):
                adders[measure] = adder
            else:
                self._keep_constant(measure, effort)
        return before != (len(self.remaining), len(self._constant))

    def _keep_constant(self, measure: Measure, effort: Effort) -> None:
        def shrinks(before: AnyStore, after: LaterStore) -> Made:
            return measure.exceeds(before, after, is_positive=True)

        affected = [decision for decision, work in self._work.items() if measure in work]
        if not affected:
            writers = [each for each in self.remaining if can_affect(each, measure.operations)]
            affected = [each for each in writers if self._is_possible(each, WITHOUT_LEMMAS, shrinks)]
        if affected:
            self._constant.append(measure)
            self._drop_impossible(affected, effort)
        else:
            self._useless.add(measure)  # It would only slow the later queries down.

    def _drop_impossible(self, candidates: Sequence[Decision], effort: Effort) -> None:
        self.remaining = [each for each in self.remaining if each not in candidates or self._is_possible(each, effort)]

    def _drop_unprompted(self, effort: Effort) -> None:
        removed = {write.kind for each in self.remaining for write in list_writes(each.operations) if can_remove(write)}
        self.remaining = [each for each in self.remaining if not list_removals(each) or removed.intersection(list_removals(each))]

        def runs_again(decision: Decision, _before: AnyStore, after: LaterStore) -> Made:
            has_failed = len(after.written) < len(list_writes(decision.operations))
            if has_failed and needs_event(decision) and Ending.ERROR not in decision.no_retry_after:
                return YES
            return any_of(each.is_reported(self._outline.watches) for each in after.written)

        if self._outline.watches and not any(map(may_requeue, self.remaining)):
            if not any(self._is_possible(each, effort, partial(runs_again, each)) for each in self.remaining):
                self.remaining = [each for each in self.remaining if not needs_event(each)]

    def _may_add(self, decision: Decision, measure: Measure, effort: Effort) -> bool:
        if not can_affect(decision, measure.operations):
            return False
        return self._is_possible(decision, effort, lambda before, after: measure.exceeds(after, before, is_positive=True))

    def _is_possible(
        self, decision: Decision, effort: Effort, outcome: Callable[[AnyStore, LaterStore], Made] = lambda _before, _after: YES
    ) -> bool:
        """Whether a reconcile with some outcome may happen again and again."""
        finished = [measure for each in self._fair if each not in self.remaining for measure in self._work[each]]
        empty = [measure for measure in self._constant if measure in finished]
        kept = [measure for measure in self._constant if measure not in empty and can_affect(decision, measure.operations)]

        def describe(before: AnyStore) -> Made:
            def ends(after: LaterStore, _values: Values) -> Made:
                shrinks = any_of(measure.exceeds(before, after, is_positive=False) for measure in kept)
                return all_of([outcome(before, after), negation(shrinks)])

            has_work = any_of(Match(before, measure.operations, is_positive=False).encode() for measure in empty)
            return all_of([before.reconcile(decision, ends), negation(has_work)])

        if self._failures_left[effort] > 0 and self._prover.excludes(describe, effort):
            self.relied_on.update(each for each in self._fair if any(measure in empty for measure in self._work[each]))
            return False
        self._failures_left[effort] -= 1
        return True

    def _list_work_by_key(self) -> Iterator[Measure]:
        """Yield the work of the decisions that handle one entry of a map at a time, with a member for each entry."""
        for measure in (each for decision in self.remaining for each in self._work[decision]):
            chosen = [each.variable for each in measure.operations if isinstance(each, Choose)]
            if keys := tuple(each for each in chosen if not is_finite(each.type) and self._is_stored(measure, each)):
                yield replace(measure, keys=keys)

    def _is_stored(self, measure: Measure, variable: Variable) -> bool:
        def succeeds_with_new_value(store: AnyStore) -> Made:
            is_new = partial(equality, store.invent(variable.type))
            return Match(store, measure.operations, is_positive=True, only={variable: is_new}).encode()

        return self._prover.excludes(succeeds_with_new_value, WITHOUT_LEMMAS)
