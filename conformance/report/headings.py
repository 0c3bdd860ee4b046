"""The first word of a problem or a result, which tells whether the news is good, and the colours of a terminal.

Usually that is the verdict. But a search can hold although it has reached a hazard, and a replay holds because the violation
has occurred again. The exit code and the JSON keep the verdict.
"""

import os
import sys
from enum import Enum
from typing import Self

import click


class Heading(Enum):
    """The first words, the worst first."""

    word: str
    colour: str
    """The name of the verdict whose colour it gets."""
    noun: str
    """What the last line counts it as."""
    rank: int

    VIOLATED = "violated", "violated", "problem"
    FAILING_HAZARD = "failing-hazard", "violated", "hazard", "hazard"
    """A bad state that Kubernetes allows fails the check."""
    DIFFERS = "differs", "violated", "difference"
    """A replay has not given what the file says."""
    MISSED = "missed", "unknown", "missed bug"
    """A check has not found the mistake that was injected to test it."""
    INVALID = "invalid", "invalid", "invalid input"
    OUTAGE = "outage", "violated", "outage"
    """The logs of a control plane end in an outage, so whether it recovers is unknown."""
    UNKNOWN = "unknown", "unknown", "incomplete check"
    REPRODUCED = "reproduced", "unknown", "reproduced problem"
    """A replay has shown the violation or the hazard again."""
    WARNING = "warning", "unknown", "warning"
    """Something in the input looks like a mistake, but fails no check."""
    HAZARD = "hazard", "unknown", "hazard"
    """A bad state that Kubernetes allows has been reached, but fails no check. Unlike a warning, a correct input has it, too."""
    CONDITIONAL = "conditional", "unknown", "conditional proof"
    """A property is proven, but only under an assumption that Kubernetes does not meet."""
    FOUND = "found", "holds", "found bug"
    """A check has found the mistake that was injected to test it."""
    SKIPPED = "skipped", "unknown", "skipped check"
    """There was nothing to check."""
    HOLDS = "holds", "holds", "passed check"

    def __new__(cls, value: str, colour: str, noun: str, word: str = "") -> Self:
        heading = object.__new__(cls)
        heading._value_ = value
        heading.word = word or value
        heading.colour = colour
        heading.noun = noun
        heading.rank = len(cls.__members__)
        return heading


_COLOURS = {"holds": "green", "violated": "red", "unknown": "yellow", "invalid": "magenta"}
_LABELS = {"-->": "blue", "why:": "blue", "fix:": "cyan", "ok:": "green", "scope:": "yellow", "FAILED": "red", "passed": "green"}
COLOURED: dict[Heading | str, str] = {
    **{heading: click.style(heading.word.upper(), fg=_COLOURS[heading.colour], bold=True) for heading in Heading},
    **{label: click.style(label, fg=colour, bold=True) for label, colour in _LABELS.items()},
}
"""These are the only terminal sequences that the standard streams let pass."""


def format_heading(heading: Heading) -> str:
    """Return the first word of a block, in colour on a terminal."""
    return COLOURED[heading] if _has_colours() else heading.word.upper()


def paint(label: str) -> str:
    """Return a label, in colour on a terminal."""
    return COLOURED.get(label, label) if _has_colours() else label


def _has_colours() -> bool:
    return sys.stdout is not None and sys.stdout.isatty() and not os.environ.get("NO_COLOR")
