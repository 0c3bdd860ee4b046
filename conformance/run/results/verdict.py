"""Defines the four verdicts, and the exit code that follows from them."""

from collections.abc import Iterable
from enum import StrEnum


class Verdict(StrEnum):
    """The verdict on an input. There are four, so that neither a limit nor broken input can be taken for a pass."""

    HOLDS = "holds"
    """At least one property was checked, and all checked ones hold."""
    VIOLATED = "violated"
    UNKNOWN = "unknown"
    """A limit was reached, or the input has too little data."""
    INVALID = "invalid"
    """The input or an assumption is broken."""


SEVERITY = {Verdict.HOLDS: 0, Verdict.UNKNOWN: 1, Verdict.INVALID: 2, Verdict.VIOLATED: 3}
"""A violation stays true whatever is wrong with other inputs, so it is never hidden behind their verdicts."""
EXIT_CODES = {Verdict.HOLDS: 0, Verdict.VIOLATED: 1, Verdict.UNKNOWN: 2, Verdict.INVALID: 3}


def exit_code(verdicts: Iterable[Verdict]) -> int:
    """Return 1 if any verdict is violated, else 3 if any is invalid, else 2 if any is unknown, else 0.

    Code 4 is reserved for internal errors.
    """
    worst = max(verdicts, key=SEVERITY.__getitem__, default=None)
    return 0 if worst is None else EXIT_CODES[worst]
