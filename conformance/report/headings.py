"""The first word of a result, which tells whether the news is good.

Usually that is the verdict. But a search can hold although it has reached a hazard, and a replay holds because the violation
has occurred again. The exit code and the JSON keep the verdict.
"""

from __future__ import annotations

import os
import sys
from enum import Enum

import click

from kubeproof.conformance.run.verdict import Verdict


class Heading(Enum):
    """Each has its word, and the verdict whose colour it gets."""

    HOLDS = "holds", Verdict.HOLDS
    VIOLATED = "violated", Verdict.VIOLATED
    UNKNOWN = "unknown", Verdict.UNKNOWN
    INVALID = "invalid", Verdict.INVALID
    HAZARD = "hazard", Verdict.UNKNOWN
    """A bad state that Kubernetes allows has been reached, but fails no check."""
    FAILING_HAZARD = "hazard", Verdict.VIOLATED
    """Such a state fails the check."""
    REPRODUCED = "reproduced", Verdict.UNKNOWN
    """A replay has shown the violation or the hazard again."""
    CONDITIONAL = "conditional", Verdict.UNKNOWN
    """A property is proven, but only under an assumption that Kubernetes does not meet."""
    FOUND = "found", Verdict.HOLDS
    """A check has found the mistake that was injected to test it."""
    MISSED = "missed", Verdict.UNKNOWN
    """It has not."""

    def __init__(self, word: str, colour: Verdict) -> None:
        self.word = word
        self.colour = colour


_COLOURS = {Verdict.HOLDS: "green", Verdict.VIOLATED: "red", Verdict.UNKNOWN: "yellow", Verdict.INVALID: "magenta"}
COLOURED = {heading: click.style(heading.word.upper().ljust(8), fg=_COLOURS[heading.colour], bold=True) for heading in Heading}


def format_verdict(news: Verdict | Heading) -> str:
    """Return the first word of a result, at least eight characters wide, and in colour on a terminal."""
    text = COLOURED[Heading[news.name]]
    is_coloured = sys.stdout is not None and sys.stdout.isatty() and not os.environ.get("NO_COLOR")
    return text if is_coloured else click.unstyle(text)
