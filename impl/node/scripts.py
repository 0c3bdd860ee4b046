"""Predicts the outcome of the simplest commands, such as `sleep 30` or `sh -c "echo hello; exit 2"`. Nothing is executed."""

from __future__ import annotations

import re
import shlex
from collections.abc import Iterator, Sequence
from math import inf
from typing import NamedTuple

SHELLS = ("sh", "ash", "bash", "dash")
LENGTH_MAX = 1000
"""Characters of a script that is read."""
UNITS = {"": 1, "s": 1, "m": 60, "h": 3600, "d": 86400}
_EXPANDED = re.compile(r"[$`|<>()*?#\\]|(?<!&)&(?!&)")
"""What only a shell can interpret."""


class Outcome(NamedTuple):
    """How long a command takes, its exit code, and what it prints."""

    seconds: float = 0
    exit_code: int = 0
    output: str = ""


def outcome(command: Sequence[str]) -> Outcome | None:
    """The outcome of `true`, `false`, `echo`, `sleep`, `exit`, and of scripts that consist of them. None for other commands."""
    if len(command) == 3 and command[0].rpartition("/")[2] in SHELLS and command[1] in ("-c", "-ec", "-ce"):
        return _of_script(command[2], stops_at_errors="e" in command[1])
    return _of_program(command)


def _of_script(script: str, *, stops_at_errors: bool) -> Outcome | None:
    if len(script) > LENGTH_MAX or _EXPANDED.search(script):
        return None
    try:
        steps = [*_steps(script)]
    except ValueError:  # a quotation is not closed
        return None
    total = Outcome()
    for (before, words), (after, _) in zip(steps, [*steps, (";", [])][1:], strict=True):
        if before == "&&" and total.exit_code:
            continue
        step = _of_program(words)
        if step is None:
            return None
        total = Outcome(total.seconds + step.seconds, step.exit_code, total.output + step.output)
        if words[0] == "exit" or (stops_at_errors and step.exit_code and after != "&&"):
            break
    return total


def _steps(script: str) -> Iterator[tuple[str, list[str]]]:
    """The commands of a script, each with the operator in front of it."""
    before = ";"
    for line in script.splitlines():
        lexer, words = shlex.shlex(line, posix=True, punctuation_chars=";&"), list[str]()
        lexer.whitespace_split = True
        for word in [*lexer, ";"]:
            if word not in (";", "&&"):
                words.append(word)
            elif words:
                yield before, words
                before, words = word, []


def _of_program(words: Sequence[str]) -> Outcome | None:
    match [words[0].rpartition("/")[2], *words[1:]] if words else []:
        case ["true", *_]:
            return Outcome()
        case ["false", *_]:
            return Outcome(exit_code=1)
        case ["exit", code] if re.fullmatch("[0-9]{1,9}", code):
            return Outcome(exit_code=int(code) % 256)
        case ["echo", *texts] if not "".join(texts).startswith("-") and "$(" not in "".join(texts):
            return Outcome(output=" ".join(texts) + "\n")
        case ["sleep", "infinity" | "inf"]:
            return Outcome(inf)
        case ["sleep", time] if found := re.fullmatch(r"([0-9]{1,12}(?:\.[0-9]+)?)([smhd]?)", time):
            return Outcome(float(found[1]) * UNITS[found[2]])
    return None
