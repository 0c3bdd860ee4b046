"""Defines the Demand: something that the user has named, and that a pass must therefore have checked or used.

The code that reads an option, a key or a file registers its demand in the Account. The work that checks or uses it adds the
same demand to `Account.used`. `decide` gives `holds` only if no demand is left, so work that forgets one cannot pass.
"""

from dataclasses import dataclass, field
from enum import StrEnum

from kubeproof.conformance.run.results.gaps import Doubt, Gap, GapKind
from kubeproof.conformance.run.results.place import Place


class DemandKind(StrEnum):
    """What sort of thing the user has named."""

    FILE = "file"
    LIMIT = "limit"
    INVARIANT = "invariant"
    HAZARD = "forbidden hazard"
    PROPERTY = "required property"
    BUDGET = "budget"
    VALUE = "value"


@dataclass(frozen=True, slots=True)
class Demand:
    """One thing that the user has named. Its kind and its name identify it, so the work that uses it needs only these."""

    kind: DemandKind
    name: str
    """The name that the user has written. It is never a value, which could be confidential."""
    problem: str = field(default="", compare=False)
    """What the result says if no work has used it. The sentence contains the name."""
    fix: str = field(default="", compare=False)
    """What the user can do then."""
    place: Place | None = field(default=None, compare=False)

    def make_gap(self) -> Gap:
        """Return the gap of a result whose work has not used this demand. It changes no property that was checked."""
        problem = self.problem or f"the {self.kind} {self.name} has applied to nothing"
        fix = self.fix or "correct it, or remove it"
        cited = (self.place.file, self.place.line) if self.place else None
        reason = f"{problem}; {fix}"
        if problem.endswith("?"):  # It suggests a similar name.
            reason = f"{problem} Otherwise, {self.fix}" if self.fix else problem
        return Gap(GapKind.UNCHECKED, reason, (), cited, doubts=(Doubt(problem, fixes=(fix,), place=self.place),))
