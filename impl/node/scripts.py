"""Predicts the outcome of the simplest commands, such as `sleep 30` or `sh -c "echo hello; exit 2"`. Nothing is executed."""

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
_TEXT = re.compile(r"""'[^']*'|"[^"]*"|(?<!\S)#.*""")
"""Quotations and comments."""


class Outcome(NamedTuple):
    """How long a command takes, its exit code, and what it prints."""

    seconds: float = 0
    exit_code: int = 0
    output: str = ""


def outcome(command: Sequence[str]) -> Outcome | None:
    """The outcome of `true`, `false`, `echo`, `sleep`, `exit`, and of scripts that consist of them. None for other commands."""
    if _is_script(command):
        return _of_script(command[-1], stops_at_errors=any(word[0] == "-" and "e" in word for word in command[1:-1]))
    return _of_program(command)


def sum_sleeps(command: Sequence[str]) -> float:
    """Return how long a script without a predicted outcome sleeps, outside of its branches and loops, or in an endless loop."""
    if not _is_script(command):
        return 0
    script = _TEXT.sub("", command[-1])
    seconds = 0.0
    depth = 0
    for statement in re.split(r"[;\n]|&&", script):
        words = [word for word in statement.split() if word not in ("then", "else", "do", "exec")]
        match words:
            case ["while", "true" | ":"] if not depth and not re.search(r"\b(break|exit)\b", script):
                return inf
            case ["exit", *_] if not depth:
                break
            case ["sleep", _] | ["sleep", _, "&", "wait", *_] if not depth:
                seconds += (_of_program(words[:2]) or Outcome()).seconds
            case ["if" | "for" | "while" | "until" | "case", *_]:
                depth += 1
            case ["fi" | "done" | "esac", *_]:
                depth -= 1
        depth += words.count("{") - words.count("}")
    return seconds


def _is_script(command: Sequence[str]) -> bool:
    """Whether a shell runs the last word, with no options but those for tracing, logins and errors."""
    if len(command) < 3 or command[0].rpartition("/")[2] not in SHELLS:
        return False
    options = command[1:-1]
    return all(re.fullmatch(r"-[celouvx]+|pipefail|--", word) for word in options) and "c" in "".join(options)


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
