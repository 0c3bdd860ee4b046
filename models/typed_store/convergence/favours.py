"""Repeats the proofs of convergence without the defaults of ../favours.py, and with the removals of ../overtaking.py."""

from collections.abc import Callable, Mapping, Sequence

from kubeproof.models.typed_store.convergence.demands import list_demands
from kubeproof.models.typed_store.convergence.proof import ConvergenceProof
from kubeproof.models.typed_store.decisions import Actor, Decision, Property
from kubeproof.models.typed_store.favours import Favour, add_rivals, blame_rivals, list_rivals
from kubeproof.models.typed_store.outline import Outline
from kubeproof.models.typed_store.overtaking import add_overtaken_removals, can_be_overtaken, can_express_overtaking
from kubeproof.models.typed_store.proof.queries import Query

Claim = Property | None
"""A goal, or None for the claim that the design stops writing."""


class ConvergenceFavours:
    """What the proven `goals` of a design need. Each also needs what the proof that the writes end does."""

    def __init__(self, outline: Outline, goals: Sequence[Property], on_proof: Callable[[Query], None]) -> None:
        self._outline = outline
        self._claims: list[Claim] = [None, *goals]
        self._on_proof = on_proof
        self._granted: dict[Claim, list[Decision]] = {}
        """The decisions whose demands are named for a claim."""
        self.needed: dict[Claim, list[Favour]] = {claim: [] for claim in self._claims}
        self.survivors = [*self._claims]
        """Those that do not rest on atomic removals."""

    def run(self, proof: ConvergenceProof, helpers: Sequence[Property], surviving_helpers: Sequence[Property]) -> None:
        """Do the work, given the first proof, the properties that need no default, and those that survive overtaking."""
        rivals = dict(list_rivals(self._outline))
        clients = {favour: rival for favour, rival in rivals.items() if rival.actor is not Actor.COLLECTOR}
        harsh = add_rivals(self._outline, [*clients.values()])
        harshest = self._overtake(harsh, [each for each in helpers if each in surviving_helpers])
        self._name_demands(proof, harshest)
        # A collector that deletes whatever the controller creates leaves no design at rest, so that proof is not tried.
        self.needed[None] += (favour for favour in rivals if favour not in clients)
        if clients:
            self._name_clients(clients, helpers)
        for goal in self._claims[1:]:
            self.needed[goal] += self.needed[None]
        if can_be_overtaken(self._outline):
            self.survivors = self._select_proven(harshest)
            if favoured := [each for each in self._claims if rivals.keys() & self.needed[each] and each not in self.survivors]:
                kept = self._select_proven(self._overtake(self._outline, surviving_helpers))
                self.survivors += (each for each in favoured if each in kept)

    def _overtake(self, outline: Outline, helpers: Sequence[Property]) -> ConvergenceProof | None:
        """Return the proof with overtaken removals, if the design has any and they can be expressed."""
        if not can_be_overtaken(outline) or not can_express_overtaking(outline):
            return None
        return ConvergenceProof(add_overtaken_removals(outline), helpers, self._on_proof)

    def _name_demands(self, proof: ConvergenceProof, harshest: ConvergenceProof | None) -> None:
        # The harshest world is examined anyway, and a decision that needs no default there needs none here.
        suspects = [each for each in proof.fair if harshest is None or not harshest.is_fair_without_defaults(each)]
        demands = {each: favours for each in suspects if (favours := [*list_demands(self._outline, proof.prover, each)])}
        for claim in self._claims:
            self._granted[claim] = _find_needed(proof, claim, [*demands])
            self.needed[claim] += (favour for each in self._granted[claim] for favour in demands[each])

    def _name_clients(self, clients: Mapping[Favour, Decision], helpers: Sequence[Property]) -> None:
        def list_failed(rivals: Sequence[Decision]) -> list[Claim]:
            kept = self._select_proven(ConvergenceProof(add_rivals(self._outline, rivals), helpers, self._on_proof))
            return [claim for claim in self._claims if claim not in kept]

        for claim, favours in blame_rivals(clients, list_failed).items():
            self.needed[claim] += favours

    def _select_proven(self, proof: ConvergenceProof | None) -> list[Claim]:
        """Return the claims that hold in a harsher world, each without a default that is not yet named for it."""
        if proof is None:
            return []

        def holds(claim: Claim) -> bool:
            return _holds(proof.rely_on(proof.list_fair([*self._granted[None], *self._granted[claim]])), claim)

        return [None, *filter(holds, self._claims[1:])] if holds(None) else []


def _holds(proof: ConvergenceProof, claim: Claim) -> bool:
    return proof.reaches(()) if claim is None else proof.never_stalls(claim)


def _find_needed(proof: ConvergenceProof, claim: Claim, doubted: Sequence[Decision]) -> list[Decision]:
    """Return some of the doubted decisions that suffice for a claim, and of which none can be spared."""

    def holds_without(decisions: Sequence[Decision]) -> bool:
        if claim is None and proof.ranking.relied_on.isdisjoint(decisions):
            return True
        return _holds(proof.rely_on([each for each in proof.fair if each not in decisions]), claim)

    if not doubted or holds_without(doubted):
        return []
    spared: list[Decision] = []
    for decision in doubted:
        if len(spared) + 1 < len(doubted) and holds_without([*spared, decision]):
            spared.append(decision)
    return [each for each in doubted if each not in spared]
