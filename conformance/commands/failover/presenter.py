"""Presents one failure of a control plane. outages.py has the table of all its failures."""

from __future__ import annotations

import os
from collections.abc import Sequence
from itertools import accumulate

from kubeproof.conformance.commands.failover import outage_charts, outages, plane_drawing, procedures
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.details.manifests import Place
from kubeproof.conformance.run.verdict import Result, Verdict


class FailoverPresenter(Presenter[FailoverDetails]):
    """What one failure does to a control plane."""

    template = "commands/failover/section.html"
    overview_template = "commands/failover/clusters.html"
    hidden_figures = ("failure",)

    # The templates call these.
    outages = outages
    outage_charts = outage_charts
    procedures = procedures
    draw_plane = staticmethod(plane_drawing.draw_plane)

    @property
    def title(self) -> str:
        return f"{self.result.subject}: {self.details.failure}"

    def locate(self, place: Place | None = None) -> tuple[str, int]:
        """The subject joins all files of a cluster with spaces, which a name may have too. CI needs one file: the first."""
        path, line = super().locate(place)
        beginnings = accumulate(path.split(" "), "{} {}".format)
        return next(filter(os.path.isfile, beginnings), path), line

    def state_outcome(self) -> str:
        """The title already names a failure that has passed."""
        if self.result.verdict is not Verdict.HOLDS:
            return super().state_outcome()
        return outages.state_recovery(self.details)

    def format_text(self) -> list[str]:
        return outages.format_cluster([self.result])

    @staticmethod
    def summarize_failures(results: Sequence[Result], verdict: Verdict) -> str:
        """Return the sentence above the table of a cluster, given the verdict on all its failures."""
        rows = outages.list_rows(results)
        concerned = sum(result.verdict is verdict and isinstance(result.details, FailoverDetails) for result in results)
        if verdict is Verdict.HOLDS:
            concerned -= sum(row.accepted is not None for row in rows)
        which = "this failure" if len(rows) == 1 else f"{concerned} of {len(rows)} failures"
        if not concerned:
            return "You have accepted each failure" if verdict is Verdict.HOLDS else outages.summarize_cluster(results)[1]
        if verdict is Verdict.VIOLATED:
            return f"The cluster does not withstand {which}"
        if verdict is not Verdict.HOLDS:
            return f"It is undecided whether the cluster withstands {which}"
        limits = " within your limits" if rows[0].limits else ""
        others = ", and you have accepted the rest" if concerned < len(rows) else ""
        return f"The cluster recovers from {which}{limits}{others}"
