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
    """Each has its word, and the name of the verdict whose colour it gets."""

    HOLDS = "holds", "holds"
    VIOLATED = "violated", "violated"
    UNKNOWN = "unknown", "unknown"
    INVALID = "invalid", "invalid"
    HAZARD = "hazard", "unknown"
    """A bad state that Kubernetes allows has been reached, but fails no check."""
    FAILING_HAZARD = "hazard", "violated"
    """Such a state fails the check."""
    REPRODUCED = "reproduced", "unknown"
    """A replay has shown the violation or the hazard again."""
    DIFFERS = "differs", "violated"
    """A replay has not given what the file says."""
    CONDITIONAL = "conditional", "unknown"
    """A property is proven, but only under an assumption that Kubernetes does not meet."""
    FOUND = "found", "holds"
    """A check has found the mistake that was injected to test it."""
    MISSED = "missed", "unknown"
    """It has not."""

    def __init__(self, word: str, colour: str) -> None:
        self.word = word
        self.colour = colour


_COLOURS = {"holds": "green", "violated": "red", "unknown": "yellow", "invalid": "magenta"}
COLOURED = {heading: click.style(heading.word.upper().ljust(8), fg=_COLOURS[heading.colour], bold=True) for heading in Heading}


def format_verdict(news: Verdict | Heading) -> str:
    """Return the first word of a result, at least eight characters wide, and in colour on a terminal."""
    text = COLOURED[Heading[news.name]]
    is_coloured = sys.stdout is not None and sys.stdout.isatty() and not os.environ.get("NO_COLOR")
    return text if is_coloured else click.unstyle(text)
