"""Extracts the last error from the output of a Go, Python, Java or Rust process, without its stack trace.

When the operator under test crashes, the report should say why in one line. The last line of output is usually just a stack
frame. So this searches backwards for a panic, an exception or a log entry of level error, and adds its root cause.
"""

import json
import re
from collections.abc import Sequence
from contextlib import suppress

from kubeproof.conformance.run.text.credentials import conceal_output

SHOWN_MAX = 400
GO_CRASH = ("panic:", "fatal error:")
TRACEBACK = "Traceback (most recent call last):"
RUST_PANIC = re.compile(r"thread '.*' (\(\d+\) )?panicked at ")
ERROR = re.compile(
    r"Exception in thread |[\w.$]+(Exception|Error)(:|$)|Error: |[EF]\d{4} \d\d:"
    r'|.{0,80}(\b(ERROR|FATAL|SEVERE|CRITICAL)\b|level"?[=:] ?"?(error|fatal)\b)'
)
"""An uncaught exception, the error that Rust's `main` returns, or a log entry of that level."""
FRAME = re.compile(
    r"\s|Caused by:|[Ss]tack backtrace:|note: .*(RUST_BACKTRACE|omitted)|exit status \d+$|(?>[\w./*()\[\]-]+\.(?=.))[\w\[\].]+$"
)
"""A line of a stack trace. zap prints the name of each function without indentation."""


def find_last_error(lines: Sequence[str]) -> str:
    """Return the last error, and the last line if that is a later message. Without an error, return the last line."""
    for number in reversed(range(len(lines))):
        if parts := _read_error(lines[number], lines[number + 1 :]):
            return " ... ".join(map(_shorten, parts))
    return _shorten(lines[-1]) if lines else ""


def _read_error(line: str, rest: Sequence[str]) -> list[str]:
    """Return the parts of the error that starts in a line; none if no error does."""
    if line.startswith(GO_CRASH):
        return [line]
    if RUST_PANIC.match(line):  # Since Rust 1.73 the message has a line of its own.
        return [" ".join([line, *rest[:1]]) if line.endswith(":") else line]
    messages = [later for later in rest if not FRAME.match(later)]
    if line.endswith(TRACEBACK):
        return messages[:1]
    if ERROR.match(line):
        return [_drop_fields(line), *_find_root_cause(rest), *map(_drop_fields, messages[-1:])]
    return []


def _find_root_cause(lines: Sequence[str]) -> list[str]:
    """Return the last cause, if there is one. Java has a line for each; Rust's anyhow indents them below one heading."""
    causes = []
    is_listing = False
    for line in lines:
        if is_listing and line[0].isspace():
            causes.append("Caused by: " + re.sub(r"^\s*(\d+: )?", "", line))
            continue
        is_listing = line == "Caused by:"
        if line.startswith("Caused by: "):
            causes.append(line)
    return causes[-1:]


def _drop_fields(line: str) -> str:
    """Reduce a log entry in JSON to its message and its error."""
    with suppress(ValueError, RecursionError):
        if isinstance(entry := json.loads(line), dict):
            return ": ".join(str(entry[key]) for key in ("msg", "message", "error", "err") if key in entry) or line
    return line


def _shorten(line: str) -> str:
    return " ".join(conceal_output(line).split())[:SHOWN_MAX]
