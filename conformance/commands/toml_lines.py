"""Finds the line of a key in a TOML file, so that an error in kubeproof.toml can name it.

Neither tomllib nor tomlkit returns positions, and a search for the key's text would find it in other tables and in comments. So
this bisects for the shortest start of the file in which tomllib finds the key.
"""

import tomllib
from bisect import bisect_left
from contextlib import suppress
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import Keys
from kubeproof.conformance.run.settings.invisible import REPLACE_IT

CLOSINGS = [text + brackets for text in ("", '"""', "'''") for brackets in ("", "]", "}", "]}", "}]", "]}]")]
"""Each completes a file that was cut inside a text or a list of several lines."""


def reject_syntax(path: str, error: ValueError) -> InvalidInput:
    """Return the error for a text that tomllib cannot parse."""
    if isinstance(error, tomllib.TOMLDecodeError) and error.doc.startswith("\xa0", error.pos):
        return InvalidInput(path, error.lineno, f"not valid TOML: {REPLACE_IT}")
    return InvalidInput(path, None, f"not valid TOML: {error}")


def find_line(text: str, keys: Keys) -> int | None:
    """Return the line on which a value starts, counted from 1; None if it cannot be found."""
    lines = text.split("\n")

    def is_within(count: int) -> bool:
        return _contains(_parse_start(lines[:count]), keys)

    line = bisect_left(range(len(lines) + 1), True, key=is_within)
    return line if 1 <= line <= len(lines) else None


def _parse_start(lines: list[str]) -> dict[str, Any]:
    for closing in CLOSINGS:
        with suppress(tomllib.TOMLDecodeError):
            return tomllib.loads("\n".join([*lines, closing]))
    return {}


def _contains(value: Any, keys: Keys) -> bool:
    try:
        for key in keys:
            # A single value may stand for a list, and is then its only entry.
            if isinstance(key, str) or isinstance(value, list):
                value = value[key]
    except LookupError:
        return False
    return True
