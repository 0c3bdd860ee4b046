"""Presents the result of `kubeproof interaction`, with the diff of the directive that has failed."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.raft import InteractionDetails
from kubeproof.conformance.run.verdict import Verdict


class InteractionPresenter(Presenter[InteractionDetails]):
    """One test file of etcd-io/raft."""

    template = "commands/interaction/section.html"
    hidden_figures = ("diff",)

    def format_evidence(self) -> Iterator[str]:
        yield from super().format_evidence()
        yield from (self.details.diff or "").splitlines()

    def state_outcome(self) -> str:
        if self.result.verdict is not Verdict.VIOLATED:
            return super().state_outcome()
        what = "panics" if self.result.property == "NoPanic" else "prints other output than the file expects"
        return f"kubeproof's Raft {what}: {self.result.message}"

    def state_claim(self) -> str:
        return "for each command in the file, kubeproof's Raft prints the expected output"

    def advise_on_violation(self) -> str:
        return "next: correct the expected output in the file, or let --rewrite replace it by the actual one"
