"""Proves that a design converges: it stops writing, and each goal is true in a store where no fair decision can be taken.

A decision is fair only if the controller learns of its work, which wakeups.py proves.
"""

from collections.abc import Callable, Collection, Sequence
from copy import copy
from functools import cached_property

from kubeproof.models.logic.z3_terms import Made, negation
from kubeproof.models.typed_store.convergence.demands import needs_default
from kubeproof.models.typed_store.convergence.formulas import Match, can_take, list_denial
from kubeproof.models.typed_store.convergence.prover import WITHOUT_LEMMAS, AnyStore, StoreProver
from kubeproof.models.typed_store.convergence.ranking import Means, Ranking
from kubeproof.models.typed_store.convergence.roles import list_persistent, needs_event
from kubeproof.models.typed_store.convergence.wakeups import Wakeups
from kubeproof.models.typed_store.decisions import Decision, Property, Step
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.queries import Effort, Query
from kubeproof.models.typed_store.translation import all_of, any_of
from kubeproof.models.typed_store.verification import QUICK

FOR_GOALS = QUICK._replace(instances=800)
"""How many instances one goal needs varies fourfold with the solver's models, and a repeated proof gets no further attempt."""


class ConvergenceProof:
    """The proof for one design, with the kind defaults of ../favours.py. It may use the properties that are already `proven`."""

    def __init__(self, outline: Outline, proven: Sequence[Property], on_proof: Callable[[Query], None] = lambda _: None) -> None:
        self._outline = outline
        self.prover = StoreProver(outline, [claim for claim in proven if claim.trigger is None], on_proof)
        self._independent: dict[Decision, bool] = {}

    @cached_property
    def unnoticed(self) -> dict[Decision, Step]:
        """The decisions that may have work of which the controller does not learn, each with a write that can leave it."""
        if not self._outline.watches:
            return {}
        wakeups = Wakeups(self._outline, self.prover, self._outline.watches)
        waiting = filter(needs_event, list_persistent(self._outline))
        return {decision: step for decision in waiting if (step := next(wakeups.list_missed(decision), None))}

    @cached_property
    def fair(self) -> list[Decision]:
        """The decisions that are taken if they stay possible."""
        return [each for each in list_persistent(self._outline) if each not in self.unnoticed]

    def is_fair_without_defaults(self, decision: Decision) -> bool:
        """Whether the declarations alone make a persistent decision one of these."""
        if decision not in self._independent:
            self._independent[decision] = not needs_default(self._outline, self.prover, decision)
        return self._independent[decision]

    def list_fair(self, granted: Collection[Decision]) -> list[Decision]:
        """Return the decisions that are fair if only the `granted` ones profit from the defaults."""
        persistent = list_persistent(self._outline)
        return [each for each in persistent if (each in self.fair if each in granted else self.is_fair_without_defaults(each))]

    @cached_property
    def ranking(self) -> Ranking:
        """The proof that the design stops writing."""
        return Ranking(self.prover, self.fair)

    def rely_on(self, fair: list[Decision]) -> ConvergenceProof:
        """Return the proof that takes only these decisions to be fair."""
        proof = copy(self)
        proof.fair = fair
        proof.ranking = Ranking(self.prover, fair)
        return proof

    def never_stalls(self, goal: Property, effort: Effort = FOR_GOALS) -> bool:
        """Whether it is proven that some fair decision can be taken as long as a goal is false."""

        def is_stuck(store: AnyStore) -> Made:
            has_work = any_of(can_take(store, each, is_positive=False) for each in self.fair)
            return all_of([Match(store, list_denial(goal), is_positive=True).encode(), negation(has_work)])

        return any(self.prover.excludes(is_stuck, each) for each in dict.fromkeys((WITHOUT_LEMMAS, effort)))

    def reaches(self, goals: Sequence[Property]) -> bool:
        """Whether it is proven that the design reaches these goals and stops writing."""
        return all(map(self.never_stalls, goals)) and any(map(self.ranking.prove, Means))
