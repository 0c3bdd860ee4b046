"""Presents the result of `kubeproof interaction`, with the diff of the directive that has failed."""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.raft import InteractionDetails


class InteractionPresenter(Presenter[InteractionDetails]):
    """One test file of etcd-io/raft."""

    template = "commands/interaction/section.html"
    hidden_figures = ("diff",)

    def format_evidence(self) -> Iterator[str]:
        yield from super().format_evidence()
        yield from (self.details.diff or "").splitlines()

    def state_claim(self) -> str:
        return "for each directive, kubeproof's Raft prints the output that the file expects"

    def advise_on_violation(self) -> str:
        return "next: correct the expected output in the file, or let --rewrite replace it by the actual one"
