"""What the checkers of all recorded responses have in common."""

from __future__ import annotations

from kubeproof.conformance.run.format import Named


class ComparingChecker:
    """A checker with one property, which is checked only if at least one case of the recording was compared."""

    assumptions = 0

    def __init__(self, same: Named, lacking: str) -> None:
        self.events, self.has_compared = 0, False
        self._same, self._lacking = same, lacking

    def judged(self) -> tuple[Named, ...]:
        """The property, if it was checked."""
        return (self._same,) if self.has_compared else ()

    def not_judged(self) -> dict[str, str]:
        """What the recording lacks, if the property was not checked."""
        return {} if self.has_compared else {self._same.id: self._lacking}
