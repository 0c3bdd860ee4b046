"""What the API server takes from libraries: RE2, which CEL needs too. It arrives as an argument, like the clock.

A server without it skips what needs it, and says so in a warning.
"""

from collections.abc import Hashable, Iterator
from typing import Protocol

from kubeproof.impl.apiserver.messages import OwnWarning


class Match(Protocol):
    """The part of a text that a pattern matches."""

    def group(self) -> str:
        """Return that part."""

    def end(self) -> int:
        """Return the position behind it."""


class Pattern(Protocol):
    """A regular expression in Go's syntax. Matching takes linear time."""

    def search(self, text: str, /) -> Match | None:
        """Find the first match anywhere in a text."""

    def finditer(self, text: str, /) -> Iterator[Match]:
        """Find the matches that do not overlap, from left to right."""


class Libraries(Hashable, Protocol):
    """The method is a pure function."""

    def pattern(self, text: str) -> Pattern:
        """Compile a regular expression. Raises ValueError with the reason."""


def warn_of_skipped(warnings: list[str], what: str) -> None:
    """Tell the client once that a feature was skipped, because the server has no libraries."""
    warning = OwnWarning(f"kubeproof has skipped {what}: simulated and explored clusters have neither CEL nor RE2")
    if warning not in warnings:
        warnings.append(warning)
