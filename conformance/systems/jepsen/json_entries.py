"""Reads Jepsen histories in JSON, as elle-cli accepts them: one object per entry, in an array or one after the other.

An entry looks like `{"process": 0, "type": "invoke", "f": "write", "value": 3}`. It is converted to the values that the same
history has in EDN, so that entries.py handles both formats alike.
"""

import json
import re
from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.systems.jepsen.edn import MOST_NESTED, Keyword, Map, NotEdn
from kubeproof.conformance.systems.jepsen.entries import Entry, convert_entries

_BETWEEN = re.compile(r"[\s,]*")


def read_json_entries(path: str, text: str) -> Iterator[Entry]:
    """Yield the entries of a history in JSON. Those of the nemesis, which injects faults, are skipped."""
    return convert_entries(path, text, _read(text))


def _read(text: str) -> Iterator[tuple[int, Any]]:
    """Yield the top-level values with their positions, in the form that the EDN parser gives them."""
    decoder = json.JSONDecoder()
    at = 0
    is_in_array = False
    while (at := _skip_separators(text, at)) < len(text):
        if text[at] == ("]" if is_in_array else "["):
            at = at + 1
            is_in_array = not is_in_array
            continue
        try:
            decoded, end = decoder.raw_decode(text, at)
            value = _convert_to_edn(decoded, 0)
        except RecursionError as error:
            raise NotEdn(f"expected at most {MOST_NESTED} nested collections", at) from error
        except ValueError as error:
            # The decoder notices a truncated line only at the start of the next.
            last_read = max(at, len(text[: getattr(error, "pos", at)].rstrip()))
            raise NotEdn(f"expected JSON: {getattr(error, 'msg', error)}", last_read) from error
        if isinstance(value, Map):
            names = [name for name in ("type", "f") if isinstance(value.get(name), str)]
            if value.get("process") == "nemesis":
                names.append("process")
            value.update({name: Keyword(value[name]) for name in names})
        yield at, value
        at = end
    if is_in_array:
        raise NotEdn("expected ] before the end of the file", len(text.rstrip()))


def _skip_separators(text: str, at: int) -> int:
    found = _BETWEEN.match(text, at)
    return found.end() if found else at


def _convert_to_edn(value: Any, depth: int) -> Any:
    if depth > MOST_NESTED:
        raise RecursionError
    if isinstance(value, list):
        return tuple(_convert_to_edn(item, depth + 1) for item in value)
    if isinstance(value, dict):
        return Map((name, _convert_to_edn(item, depth + 1)) for name, item in value.items())
    return value
