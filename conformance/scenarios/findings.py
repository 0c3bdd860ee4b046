"""The account of one run of `kubeproof explore`, with the details of its result.

The search, the refinement check and the liveness check each add to it (explore.py, walk.py). A finding or a gap can end them
early, so the properties that none has come to are finally reported as not checked.
"""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING

from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import Result

if TYPE_CHECKING:
    from kubeproof.conformance.explore.graph import Way
    from kubeproof.conformance.scenarios.refine import Rejection

NOT_AS_PINNED = "pinned_count"
NOT_WITNESSED = "sometimes"
NOT_REFINED = "refinement"
UNVIOLATED = "no property is violated"
"""It starts the message of a check whose only fault is another number of states, or another Run of a seed."""


@dataclass(slots=True)
class SearchAccount(Account):
    """A finding's code, if it has one, is the `property` that the result names and that scenario files expect."""

    details: ExplorationDetails = field(
        default_factory=lambda: ExplorationDetails(complete=False, counterexample=None, steps=None)
    )

    expects_rejection: bool = False
    """Whether the scenario names a rejected step as its outcome."""
    rejections: list[Rejection] = field(default_factory=list)
    """Those that the scenario does not expect."""
    counterexample: Way | None = None
    """The path of the first finding, if that is a violated property or a missed goal."""

    @property
    def is_clean(self) -> bool:
        """Whether there is neither a finding nor a gap so far."""
        return not (self.findings or self.gaps)

    def add_rejection(self, finding: Finding[str, object], rejection: Rejection) -> None:
        """Add a rejected step. It explains a missing witness, so it comes before that.

        One that is expected explains none, and would hide it.
        """
        if self.expects_rejection:
            self.findings.append(finding)
            return
        self.findings.insert(self._locate_witnesses(), finding)
        self.rejections.append(rejection)

    def add_other_count(self, message: str) -> None:
        """Add that the number of states is not the pinned one. Call it after all other checks, which it must not cut short."""
        if self.is_clean:
            message = f"{UNVIOLATED}, but the search has changed: {message}"
        self.findings.insert(0 if self.expects_rejection else self._locate_witnesses(), Finding(NOT_AS_PINNED, message))

    def _locate_witnesses(self) -> int:
        """Return the position of the first missing witness, or else the end of the findings."""
        return next((at for at, each in enumerate(self.findings) if each.code == NOT_WITNESSED), len(self.findings))

    def list_open(self, ids: Iterable[str]) -> tuple[str, ...]:
        """Return those of these properties about which nothing was reported."""
        decision = decide(self)
        return tuple(id_ for id_ in ids if id_ not in decision.properties and id_ not in decision.not_judged)

    def make_result(self, name: str, ids: Iterable[str], seconds: float) -> Result:
        """Return the result for a model with the properties `ids`."""
        violated = next((finding.code or finding.property for finding in self.findings), None)
        if remaining := self.list_open(ids):
            reason = f"the search has stopped at the violation of {violated}"
            if not violated:
                reason = f"the search is incomplete: {decide(self).explain()}"
            self.gaps.append(Gap(GapKind.STOPPED, reason, remaining))
        return replace(decide(self).make_result(name, "exploration", self.details, seconds=seconds), property=violated)
