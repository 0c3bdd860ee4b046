"""Decides the goals of a design, and whether it stops writing, by proofs and searches in turn. The cheaper ones come first."""

from collections.abc import Callable, Iterable, Sequence

from kubeproof.models.typed_store.convergence.loops import PATIENT, Loop, find_loop, finish_postponed
from kubeproof.models.typed_store.convergence.proof import FOR_GOALS, ConvergenceProof
from kubeproof.models.typed_store.convergence.prover import WITHOUT_LEMMAS
from kubeproof.models.typed_store.convergence.ranking import Means, Ranking
from kubeproof.models.typed_store.convergence.roles import list_removals
from kubeproof.models.typed_store.convergence.search import RepetitionSearch, StallSearch
from kubeproof.models.typed_store.convergence.stalls import Stall, confirm_stall
from kubeproof.models.typed_store.decisions import Decision, Property, Step
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.processes import list_clashes
from kubeproof.models.typed_store.proof.induction import ask_no_opinion
from kubeproof.models.typed_store.proof.queries import Query
from kubeproof.models.typed_store.replay import History
from kubeproof.models.typed_store.search.bits import Scope
from kubeproof.models.typed_store.simplification import EXTRA_WRITES
from kubeproof.models.typed_store.verification import THOROUGH

SCOPE = Scope(writes=12, size=3, keys=3, work=8_000_000)
STAGES = ((WITHOUT_LEMMAS, 5), (FOR_GOALS, SCOPE.writes), (THOROUGH, SCOPE.writes))
"""The effort of each attempt to prove a goal, and the length of the runs that are searched after it.

A thorough proof that fails takes much longer than the whole search, so it comes last.
"""


class Convergence:
    """The work on one design. If a time limit interrupts it, the attributes have what is known so far."""

    def __init__(self, outline: Outline, on_proof: Callable[[Query], None] = ask_no_opinion) -> None:
        self._outline = outline
        self._on_proof = on_proof
        self.stops_writing = False
        self.loop: Loop | None = None
        self.cycles: list[tuple[Decision, Decision]] = []
        """If there is neither a proof nor a loop, the pairs of decisions of which the first may enable the second."""
        self.never_stalling: list[Property] = []
        """The goals that are proven to be true once the design stops writing."""
        self.stalls: dict[Property, Stall] = {}
        self.searched = 0
        """No run of up to so many writes was found to stall before one of the other goals."""
        self.unnoticed: dict[Decision, Step] = {}
        self.proof: ConvergenceProof | None = None
        self.proved = 0
        """The number of queries that the solver has refuted."""

    def run(self, known: Iterable[History] = (), proven: Sequence[Property] = ()) -> None:
        """Do the work. Most loops follow one of the runs that are already `known`, and the `proven` properties may help."""
        proof = self.proof = ConvergenceProof(self._outline, proven, self._on_proof)
        self.loop = find_loop(self._outline, known, PATIENT)
        self.unnoticed = proof.unnoticed
        self._decide_goals(proof, self._outline.goals)
        if self.loop is None:
            self._decide_writing(proof.ranking)
        if self.loop is not None:
            self.loop = finish_postponed(self._outline, self.loop)
        self.proved = proof.prover.proved

    def find_stalls(self, goals: Sequence[Property], proven: Sequence[Property]) -> list[Property]:
        """Return the goals before which some run stops, without deciding whether the design stops writing."""
        self._decide_goals(ConvergenceProof(self._outline, proven, self._on_proof), goals)
        return [*self.stalls]

    @property
    def is_violated(self) -> bool:
        """Whether a run was found that does not converge."""
        return self.loop is not None or bool(self.stalls)

    def is_no_worse_than(self, other: Convergence) -> bool:
        """Whether all that is proven of another design is also proven of this one, and nothing further is violated."""
        keeps_goals = set(other.never_stalling) <= set(self.never_stalling) and self.stalls.keys() <= other.stalls.keys()
        if other.stops_writing:
            return keeps_goals and self.stops_writing
        return keeps_goals and (self.loop is None or other.loop is not None)

    def _decide_goals(self, proof: ConvergenceProof, goals: Sequence[Property]) -> None:
        search = None
        for effort, writes in STAGES:
            self.never_stalling += (goal for goal in self._list_open(goals) if proof.never_stalls(goal, effort))
            if self._list_open(goals):
                search = search or StallSearch(self._outline, SCOPE)
                self._search_stalls(search, goals, writes)

    def _list_open(self, goals: Sequence[Property]) -> list[Property]:
        return [goal for goal in goals if goal not in self.never_stalling and goal not in self.stalls]

    def _search_stalls(self, search: StallSearch, goals: Sequence[Property], writes: int) -> None:
        while search.length < writes and (unsettled := self._list_open(goals)):
            runs = search.deepen(unsettled)
            for goal in unsettled:
                if goal in runs and (stall := confirm_stall(self._outline, runs[goal])):
                    self.stalls[goal] = stall
                    if any(list_clashes(stall.run)):
                        self.stalls[goal] = self._search_one_process(goal, search.length) or stall
            self.searched = search.settled

    def _search_one_process(self, goal: Property, shortest: int) -> Stall | None:
        search = StallSearch(self._outline, SCOPE, has_one_process=True)
        for length in range(shortest + EXTRA_WRITES + 1):
            if found := search.deepen([goal] if length >= shortest else []):
                return confirm_stall(self._outline, found[goal])
        return None

    def _decide_writing(self, ranking: Ranking) -> None:
        search = None
        for means, (_, writes) in zip(Means, STAGES, strict=True):
            self.stops_writing = ranking.prove(means)
            if self.stops_writing:
                return
            suspects = [each for each in ranking.remaining if not list_removals(each)]
            search = search or RepetitionSearch(self._outline, SCOPE, suspects)
            while search.length < writes:
                runs = search.deepen([step for step in search.goals if step.decision in suspects])
                self.loop = find_loop(self._outline, runs.values(), PATIENT)
                if self.loop is not None:
                    return
        self.cycles = ranking.list_cycles() or [(each, each) for each in ranking.remaining]
