"""JSON values as Go writes them (encoding/json and fmt), where the text matters."""

import json
from typing import Any

ESCAPES = {ord(each): f"\\u{ord(each):04x}" for each in "<>&\u2028\u2029"}
"""Characters that Go escapes, besides those that must be."""


def go_json(value: Any) -> str:
    """The text of a JSON value, with the members of objects in the order of their names."""
    return json.dumps(value, sort_keys=True, separators=(",", ":"), ensure_ascii=False).translate(ESCAPES)


def go_text(value: Any) -> str:
    """A JSON value as Go prints it: map[a:1 b:[x y] c:<nil>]"""
    if isinstance(value, dict):
        return f"map[{' '.join(f'{name}:{go_text(value[name])}' for name in sorted(value))}]"
    if isinstance(value, list):
        return f"[{' '.join(map(go_text, value))}]"
    if isinstance(value, str):
        return value
    return "<nil>" if value is None else go_json(value)
