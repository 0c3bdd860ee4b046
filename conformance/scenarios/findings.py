"""What an exploration has found so far, and the result that follows from it."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field

from kubeproof.conformance.run.details.exploration import ExplorationDetails
from kubeproof.conformance.run.properties import ENDED_EARLY
from kubeproof.conformance.run.verdict import Details, Result, Verdict


@dataclass(slots=True)
class Findings:
    """The verdict with the `broken` property, the verdict of each checked property, and what others are lacking."""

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

    def result(self, name: str, ids: Iterable[str], seconds: float) -> Result:
        """Make the result. Those of the properties `ids` about which nothing was found are not judged."""
        cause = self.message if self.broken is None else f"{self.broken} is violated"
        lacking = dict.fromkeys(ids, f"{ENDED_EARLY}: {cause}") | self.not_judged
        not_judged = {id_: why for id_, why in lacking.items() if id_ not in self.properties}
        judged = Details(properties=dict(self.properties), not_judged=not_judged)
        return Result(name, "exploration", self.verdict, self.broken, self.message, seconds, self.details | judged)
