"""Presents proofs and mutants. They are numerous and short, so all of a command share one diagnosis."""

from __future__ import annotations

from collections.abc import Collection, Sequence
from dataclasses import dataclass
from typing import TYPE_CHECKING, Self

from msgspec import structs

from kubeproof.conformance.commands.prove.text import choose_heading, is_hazard, split_subject
from kubeproof.conformance.commands.requirements import decide_expectation
from kubeproof.conformance.report.diagnosis import Diagnosis, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.details.proof import MutantDetails, ProofDetails
from kubeproof.conformance.run.results.verdict import Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


@dataclass
class ProofPresenter(Presenter[Details]):
    """One property or mutant, or a specification that cannot be read. With `explain`, its meaning is printed by default."""

    explain: bool = False
    named: Collection[str] = ()
    """The specifications and the property for which the user has asked."""

    index_template = "commands/prove/index.html"

    @property
    def _proof(self) -> ProofDetails | None:
        return self.details if isinstance(self.details, ProofDetails) else None

    @property
    def _expected(self) -> Verdict | None:
        return self.details.expected if isinstance(self.details, MutantDetails) else None

    @property
    def ci_verdict(self) -> Verdict:
        verdict = self.result.verdict
        if verdict is self._expected:
            return decide_expectation(self.result, is_met=True)
        if verdict is Verdict.HOLDS and self._expected is not None:
            return decide_expectation(self.result, is_met=False)
        return verdict

    @property
    def heading(self) -> Heading:
        return choose_heading(self.result)

    @property
    def hazard_ids(self) -> Sequence[str]:
        return [split_subject(self.result)[1]] if self.result and is_hazard(self.result) else ()

    @property
    def counterexample(self) -> str | None:
        if self._proof is None:
            return None
        return self._proof.counterexample or None

    def diagnose(self) -> Diagnosis:
        return self.diagnose_together([self], is_named=False)

    @classmethod
    def diagnose_together(cls, presenters: Sequence[Self], *, is_named: bool) -> Diagnosis:  # noqa: ARG003
        """Each property is a subject of its own, so `named` tells instead whether the specification goes without saying."""
        from kubeproof.conformance.commands.prove.failures import list_failures  # `--help` loads this module.
        from kubeproof.conformance.commands.prove.mutants import diagnose_mutants
        from kubeproof.conformance.commands.prove.proofs import Proofs

        parts = []
        proofs = []
        mutants = []
        for each in presenters:
            if each.result.verdict is Verdict.INVALID or not isinstance(each.details, ProofDetails | MutantDetails):
                parts.append(Presenter.diagnose(each))
            elif isinstance(each.details, ProofDetails):
                proofs.append(each.result)
            else:
                mutants.append(each.result)
        named = presenters[0].named
        limits = presenters[0].given_limits
        explain = any(each.explain for each in presenters)
        if proofs:
            problems = tuple(list_failures(proofs, named, limits))
            parts.append(structs.replace(Proofs(proofs, named, explain=explain).diagnose(), problems=problems))
        if mutants:
            parts.append(diagnose_mutants(mutants, limits, explain=explain))
        return merge(parts)

    @property
    def has_section(self) -> bool:
        return self._proof is not None and bool(self._proof.states)

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import Picture
        from kubeproof.conformance.report.sequence import draw_requests

        if self._proof is None:
            return super().draw(steps)
        sequence = draw_requests(self._proof.requests or (), self._proof.loop or 0, self._proof.ending or ())
        return Picture(sequence=sequence, states=self._proof.states or ())

    @staticmethod
    def collect_graphs(presenters: Sequence[ProofPresenter]) -> dict[str | None, list[str]]:
        """Return the links and hypotheses of each specification, drawn as a tree."""
        return {proof.spec: proof.graph for each in presenters if (proof := each._proof) is not None and proof.graph}
