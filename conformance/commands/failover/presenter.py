"""Presents one failure of a control plane. outages.py has the table of all its failures."""

from __future__ import annotations

import os
from itertools import accumulate

from kubeproof.conformance.commands.failover import outage_charts, outages, plane_drawing, procedures
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.details.failover import FailoverDetails
from kubeproof.conformance.run.details.manifests import Place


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

    def format_text(self) -> list[str]:
        return outages.format_cluster([self.result])
