"""Presents proofs and mutants. They are numerous and short, so the page lists them by specification."""

from __future__ import annotations

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

from msgspec import UNSET

from kubeproof.conformance.commands.prove.text import (
    advise_on_proofs,
    choose_heading,
    format_mutant,
    format_proof,
    format_strengthenings,
    group_assumptions,
    is_exception,
    is_supporting,
    list_unmet,
    state_proofs,
    state_theorem,
    summarize_proofs,
    warn_of_ghosts,
)
from kubeproof.conformance.commands.requirements import decide_expectation
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import list_brief
from kubeproof.conformance.report.presenter import AnyPresenter, Presenter
from kubeproof.conformance.run.details.evidence import Evidence
from kubeproof.conformance.run.details.proof import MutantDetails, NamedHypothesis, ProofDetails, SolverDetails, warn_of_unmet
from kubeproof.conformance.run.verdict import Details, Result, Verdict, format_step_count

if TYPE_CHECKING:
    from kubeproof.conformance.report.pictures import Picture


class Proofs(NamedTuple):
    """The listed proofs and mutants, by specification and name."""

    specs: Mapping[str, list[tuple[str, AnyPresenter]]]
    exceptions: Mapping[str, Result]
    graphs: Mapping[str, list[str]]
    summary: list[str]
    """What all proofs amount to, such as the theorem. The first sentence opens the list."""
    colour: str
    assumptions: Mapping[str, list[NamedHypothesis]]


@dataclass
class ProofPresenter(Presenter[Details]):
    """One property or mutant, or a specification that cannot be read. With `explain`, its meaning is printed by default."""

    explain: bool = False
    named: Collection[str] = ()
    """The specifications and the property for which the user has asked."""
    earlier: Sequence[Result] = ()
    """The results that the same output has printed before."""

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
    def counterexample(self) -> str | None:
        if self._proof is None:
            return None
        return self._proof.counterexample or None

    def describe_work(self, *, has_statistics: bool = False) -> str:
        if self._proof is not None and self._proof.steps is not UNSET:
            return f"refuted in {format_step_count(self._proof.steps)}"
        return super().describe_work(has_statistics=has_statistics)

    def state_claim(self) -> str:
        return (self._proof.sentence or "") if self._proof is not None else ""

    def format_text(self) -> list[str]:
        if self._expected is None:
            return format_proof(self.result, self.explain, self.named, self.earlier)
        return format_mutant(self.result, self.explain)

    def format_alone(self) -> list[str]:
        lines = replace(self, earlier=()).format_text()
        return [*lines, *summarize_proofs([self.result], self.explain), *format_strengthenings([self.result])]

    @property
    def has_section(self) -> bool:
        return isinstance(self.details, SolverDetails) and self.details.evidence is not UNSET

    @property
    def warning(self) -> str:
        """Why a proven property is no guarantee of a release, if it is none."""
        return warn_of_unmet(list_unmet(self.result))

    def label_verdict(self) -> tuple[str, str]:
        if is_exception(self.result):
            return "exception", "unknown"
        if self.result.verdict is self._expected:
            return f"{self.result.verdict.value} as expected", "holds"
        return super().label_verdict()

    def list_explanations(self) -> Sequence[str]:
        return _summarize_briefly([self.result]) if self._proof is not None else ()

    def draw(self, steps: Sequence[Evidence]) -> Picture:
        from kubeproof.conformance.report.pictures import Picture

        if self._proof is None:
            return super().draw(steps)
        return Picture(states=self._proof.states or ())

    @staticmethod
    def index_proofs(presenters: Sequence[ProofPresenter]) -> Proofs:
        """Index the proofs and mutants without a section. Their subjects have the form "SPEC NAME"."""
        specs: dict[str, list[tuple[str, AnyPresenter]]] = {}
        exceptions = {}
        graphs = {}
        for presenter in presenters:
            if presenter.has_section:
                continue
            result = presenter.result
            spec = result.details.spec if isinstance(result.details, SolverDetails) else None
            name = result.subject.partition(" ")[2] or result.subject
            if is_exception(result):
                exceptions[name] = result
            else:
                specs.setdefault(spec or "", []).append((name, presenter))
            if presenter._proof is not None and presenter._proof.graph:
                graphs[spec or ""] = presenter._proof.graph
        summary = []
        for kind in ("proof", "mutant"):
            results = [presenter.result for presenter in presenters if presenter.result.kind == kind]
            summary += _summarize_briefly(results)
        proofs = [each for each in presenters if each._proof is not None and not is_exception(each.result)]
        proofs = [each for each in proofs if not is_supporting(each.result, each.named)]
        if proofs and not state_theorem([presenter.result for presenter in presenters if presenter.result.kind == "proof"]):
            summary.insert(0, _count_proven(proofs))
        is_guaranteed = all(presenter.has_passed and not presenter.warning for presenter in presenters)
        assumptions = group_assumptions([presenter.result for presenter in presenters])
        return Proofs(specs, exceptions, graphs, summary, "holds" if is_guaranteed else "unknown", assumptions)


def _count_proven(proofs: Sequence[ProofPresenter]) -> str:
    """Return the sentence above a list of proofs that amounts to no theorem."""
    proven = sum(proof.result.verdict is Verdict.HOLDS for proof in proofs)
    text = f"{proven} of {len(proofs)} {'property' if len(proofs) == 1 else 'properties'} {'is' if proven == 1 else 'are'} proven"
    if conditional := sum(proof.heading is Heading.CONDITIONAL for proof in proofs):
        which = "but" if conditional == proven else f"but {conditional} of them"
        return f"{text}, {which} only under assumptions that real clusters can break."
    return f"{text}."


def _summarize_briefly(results: Sequence[Result]) -> list[str]:
    """Return the summary without the assumptions, which the page lists by themselves."""
    return list_brief([*state_proofs(results), *warn_of_ghosts(results), *advise_on_proofs(results)])
