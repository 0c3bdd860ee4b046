"""The values that a user gives to charts with `--values`, `--set` and `--set-string`, on top of those of a deployer."""

from dataclasses import dataclass
from functools import cached_property

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import Assignment
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart


@dataclass(frozen=True)
class Overrides:
    """The user's files of values, and the assignments that override these."""

    files: tuple[str, ...] = ()
    assignments: tuple[Assignment, ...] = ()

    def apply(self, chart: Chart) -> Chart:
        """Return the chart of a deployer with these values after its own. Raises InvalidInput."""
        return chart._replace(inline=(*chart.inline, *self._texts), overriding=self.files, assignments=self.assignments)

    @cached_property
    def _texts(self) -> list[str]:
        return [read_text(file, Limits()).decode(errors="replace") for file in self.files]
