"""Every engine returns a Result with one of four verdicts, from which the text, the JSON and the exit code follow."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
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


@dataclass(frozen=True, slots=True)
class Result:
    """The verdict on one input, with its explanation."""

    subject: str
    """The input, named as the user gave it."""
    kind: str
    """What was done, as a noun: check, exploration, simulation and so on."""
    verdict: Verdict
    property: str | None = None
    """The id of the first violated property."""
    message: str = ""
    """One sentence without a newline."""
    seconds: float = 0.0
    details: Mapping[str, object] = field(default_factory=dict)
    """The fields that this kind adds (docs/command-line.md). They must be serializable as JSON."""

    def as_json(self) -> dict[str, object]:
        return {
            "subject": self.subject,
            "kind": self.kind,
            "verdict": self.verdict.value,
            "property": self.property,
            "message": " ".join(self.message.split()),
            "seconds": round(self.seconds, 3),
            **self.details,
        }


def exit_code(verdicts: Iterable[Verdict]) -> int:
    """Return 1 if any verdict is violated, else 3 if any is invalid, else 2 if any is unknown, else 0.

    Code 4 is reserved for internal errors.
    """
    seen = set(verdicts)
    # A violation stays true whatever is wrong with other inputs, so it is never hidden behind their codes.
    for verdict, code in ((Verdict.VIOLATED, 1), (Verdict.INVALID, 3), (Verdict.UNKNOWN, 2)):
        if verdict in seen:
            return code
    return 0


class InvalidInput(Exception):
    """Raised for input that cannot be checked. It says what was expected where, and becomes the verdict `invalid`.

    `where` is a file's name as the user gave it. `line` counts from 1, and is None if the input has no lines.
    """

    def __init__(self, where: str, line: int | None, problem: str) -> None:
        super().__init__(where, line, problem)  # unformatted, so that the exception can be pickled
        self.line = line

    def __str__(self) -> str:
        where, line, problem = self.args
        return f"{where}: {problem}" if line is None else f"{where}:{line}: {problem}"


# The maximum length of text from the input that a message repeats.
LONGEST_TEXT = 500


def steps_text(count: int) -> str:
    """Return the length of a path in words: "1 step", "2 steps"."""
    return f"{count} step{'s' * (count != 1)}"


def shortened(text: str) -> str:
    """Return the text, or its beginning if it is too long."""
    return text if len(text) <= LONGEST_TEXT else f"{text[:LONGEST_TEXT]}..."
