"""Decides the properties of a design, by searches and proofs in turn.

Most bugs are shallow, and a proof that fails takes longest, so a short search comes first. All limits count work and not time,
so the outcome is the same on every machine.
"""

from collections.abc import Callable, Collection, Sequence

from kubeproof.models.typed_store.decisions import Property, Step
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.proof.induction import Proof, Prover, ask_no_opinion
from kubeproof.models.typed_store.proof.queries import Effort, Query
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.search.bits import Scope
from kubeproof.models.typed_store.search.deepening import Goal, Search, deny_premise
from kubeproof.models.typed_store.vacuity import list_denials

GLANCE = Scope(writes=7, size=3, keys=2, work=5_000_000)
DEEP = Scope(writes=14, size=3, keys=1, work=12_000_000)
WIDE = Scope(writes=12, size=7, keys=3, work=25_000_000)
QUICK = Effort(distance=4, instances=400, work=10_000_000)
THOROUGH = Effort(distance=6, instances=2_000, work=30_000_000)


class Verification:
    """The work on one design. It also looks for witnesses: runs that take the `wanted` steps, or meet a property's premise.

    A design is not wrong merely because it violates one of the properties that are named as `hazards`.
    """

    def __init__(
        self,
        outline: Outline,
        wanted: Sequence[Step],
        on_proof: Callable[[Query], None] = ask_no_opinion,
        hazards: Collection[str] = (),
    ) -> None:
        self._hazards = hazards
        self._outline = outline
        self._wanted = wanted
        self._seeks_steps = True
        self.prover = Prover(outline, on_proof)
        self.premises = {claim: deny_premise(claim) for claim in outline.properties}
        self._denials = {claim: [*list_denials(claim)] for claim in outline.properties}
        self.runs: dict[Goal, History] = {}
        self.proofs: dict[Goal, Proof] = {}
        """The last attempt to show that no run reaches a goal."""
        self.searched: dict[Goal, Scope] = {}
        """The longest runs that are known not to reach a goal."""

    def run(self, *, insists_on_steps: bool = True) -> None:
        """Do the work. If a time limit interrupts it, the attributes have what is known so far.

        Unless it `insists_on_steps`, only the first search looks for the wanted steps.
        """
        self._seeks_steps = True
        self.search(GLANCE)
        self._seeks_steps = insists_on_steps
        self.prove(QUICK)
        self.search(DEEP)
        self.prove(THOROUGH)
        self.search(WIDE)

    def is_proven(self, goal: Goal) -> bool:
        """Whether no run reaches a goal."""
        return goal in self.proofs and self.proofs[goal].is_complete

    def list_premises(self, claim: Property) -> list[Property]:
        """Return the properties that some run must violate, or else this one has nothing to say."""
        return [self.premises[claim], *self._denials[claim]]

    def list_open(self) -> list[Goal]:
        """Return the goals that are neither reached nor proven unreachable. A wrong design needs no witness of its steps."""
        claims = self._outline.properties
        premises = [each for claim in claims if claim not in self.runs for each in self.list_premises(claim)]
        is_wrong = any(claim in self.runs and claim.name not in self._hazards for claim in claims)
        steps = () if not self._seeks_steps or is_wrong else self._wanted
        goals: list[Goal] = [*claims, *premises, *steps]
        return [goal for goal in goals if goal not in self.runs and not self.is_proven(goal)]

    def search(self, scope: Scope) -> None:
        """Look for runs that reach the open goals."""
        if not self.list_open():
            return
        search = Search(self._outline, scope)
        while search.length < scope.writes and (goals := self.list_open()):
            self.runs |= search.deepen(goals)
            for goal in goals:
                if goal not in self.searched or search.settled >= self.searched[goal].writes:
                    self.searched[goal] = scope._replace(writes=search.settled)

    def prove_properties(self, effort: Effort) -> None:
        """Try to prove the properties that are neither proven nor violated."""
        claims = self._outline.properties
        proven = [claim for claim in claims if self.is_proven(claim)]
        unsettled = [claim for claim in claims if claim not in proven and claim not in self.runs]
        self.proofs.update(self.prover.prove(unsettled, effort, proven).items())

    def prove(self, effort: Effort) -> None:
        """Try to prove that no run reaches the open goals."""
        claims = self._outline.properties
        unsettled = self.list_open()
        self.prove_properties(effort)
        for goal in unsettled:
            if isinstance(goal, Step):
                self.proofs[goal] = self.prover.exclude(goal, QUICK)
            elif goal not in claims:
                self.proofs[goal] = self.prover.prove([goal], QUICK)[goal]
