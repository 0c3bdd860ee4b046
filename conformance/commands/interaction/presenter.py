"""Presents the result of `kubeproof interaction`, with the diff of the directive that has failed."""

from collections.abc import Iterator

from kubeproof.conformance.report.diagnosis import Fix, Problem
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.raft import InteractionDetails
from kubeproof.conformance.run.text.english import format_count

AFTER_MISMATCH = "correct the expected output in the file, or let --rewrite replace it by the actual one"


class InteractionPresenter(Presenter[InteractionDetails]):
    """One test file of etcd-io/raft."""

    hidden_figures = ("diff",)

    def describe_violations(self) -> Iterator[Problem]:
        result = self.result
        what = "panics" if result.property == "NoPanic" else "prints other output than the file expects"
        yield Problem(
            Heading.VIOLATED,
            f"kubeproof's Raft {what}",
            ids=(result.property,) if result.property else (),
            places=(Place("", result.subject, self.details.line or None),),
            why=(result.message,),
            fixes=(Fix(self.next_step or AFTER_MISMATCH, code=tuple((self.details.diff or "").splitlines())),),
        )

    def state_claim(self) -> str:
        return f"kubeproof's Raft prints the expected output for {format_count(self.details.directives, 'command')}"
