"""The mutable builder of the result of `kubeproof explore`.

The search, the refinement check and the liveness check each add their verdicts (explore.py, walk.py). A violation or a limit
can end them early, so any property without a verdict is finally reported as not checked, with the reason.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.properties import ENDED_EARLY
from kubeproof.conformance.run.verdict import Details, Result, Verdict


@dataclass(slots=True)
class Findings:
    """The overall verdict with the `broken` property, the verdict of each checked property, and why others were not checked."""

    verdict: Verdict = Verdict.HOLDS
    broken: str | None = None
    message: str = ""
    properties: dict[str, Verdict] = field(default_factory=dict)
    not_judged: dict[str, str] = field(default_factory=dict)
    details: ExplorationDetails = field(
        default_factory=lambda: ExplorationDetails(complete=False, counterexample=None, steps=None)
    )

    def violate(self, id_: str, message: str) -> None:
        """Make the violation of a property the verdict."""
        self.verdict = Verdict.VIOLATED
        self.broken = id_
        self.message = message
        self.properties[id_] = Verdict.VIOLATED

    def make_result(self, name: str, ids: Iterable[str], seconds: float) -> Result:
        """Make the result. Those of the properties `ids` that have no verdict are listed as not checked."""
        cause = self.message if self.broken is None else f"{self.broken} is violated"
        lacking = dict.fromkeys(ids, f"{ENDED_EARLY}: {cause}") | self.not_judged
        unchecked = {id_: why for id_, why in lacking.items() if id_ not in self.properties}
        verdicts = Details(properties=dict(self.properties), not_judged=unchecked)
        return Result(name, "exploration", self.verdict, self.broken, self.message, seconds, self.details | verdicts)
