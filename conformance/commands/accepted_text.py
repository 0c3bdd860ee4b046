"""Edits the text of a file of accepted differences, and keeps the user's comments, order, quotes and line ends.

tomllib can only read. But such a file has no tables, so it is a sequence of comments and of statements with one key each.
"""

from __future__ import annotations

import json
import re
import tomllib
from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any, NamedTuple

HEADING = "# The differences that kubeproof accepts. Replace a text by your reason: --update-accepted keeps it."
BOM = "\ufeff"
_STRING = r'''"""(?:\\[\s\S]|[^\\])*?"{3,5}|"(?:\\.|[^"\\])*"|''' + r"""'''[\s\S]*?'{3,5}|'[^']*'"""
_TOKEN = rf"(?P<string>{_STRING})|(?P<comment>#[^\r\n]*)|[][\n]"
"""All that decides where a statement ends."""


class _Part(NamedTuple):
    """Whole lines: a statement, an item of a list, or without a name a comment or a blank line."""

    name: str | None
    text: str


def update_text(text: str, added: Mapping[str, str], removed: Collection[str], lists: Mapping[str, Sequence[str]]) -> str:
    """Return valid TOML with further reasons, without the `removed` keys, and with these lists. Comments always stay."""
    body = text.removeprefix(BOM)
    newline = "\r\n" if body.partition("\n")[0].endswith("\r") else "\n"
    if not body:
        body = HEADING
    parts = [*_split_statements(body if body.endswith("\n") else body + newline)]
    parts = _remove(parts, removed, newline)
    for key in sorted(added):
        _insert(parts, _Part(key, f"{_quote(key)} = {_quote(added[key])}{newline}"), ignored=lists)
    for key, names in lists.items():
        if all(part.name != key for part in parts):
            parts.append(_Part(key, f"{key} = [{newline}]{newline}"))
        parts = [_Part(key, _update_list(key, part.text, names, newline)) if part.name == key else part for part in parts]
    return BOM * text.startswith(BOM) + "".join(part.text for part in parts)


def _split_statements(text: str) -> Iterator[_Part]:
    start = depth = 0
    for token in re.finditer(_TOKEN, text):
        depth += (token[0] == "[") - (token[0] == "]")
        if token[0] == "\n" and not depth:
            lines = text[start : token.end()]
            yield _Part(next(iter(tomllib.loads(lines)), None), lines)
            start = token.end()


def _remove(parts: Sequence[_Part], names: Collection[str], newline: str) -> list[_Part]:
    kept = []
    for part in parts:
        if part.name in names:
            indent = part.text.removesuffix(part.text.lstrip())
            kept += [_Part(None, indent + token[0] + newline) for token in re.finditer(_TOKEN, part.text) if token["comment"]]
        else:
            kept.append(part)
    return kept


def _insert(parts: list[_Part], new: _Part, ignored: Collection[str] = ()) -> None:
    """Insert a part in the order of names, but never between another one and the comment above that."""
    named = [(at, part.name) for at, part in enumerate(parts) if part.name is not None]
    earlier = [at for at, name in named if name not in ignored and name < str(new.name)]
    if earlier:
        position = earlier[-1] + 1
    elif named:
        first = named[0][0]
        has_comment = first > 0 and parts[first - 1].text.strip() not in ("", HEADING)
        position = first + has_comment
    else:
        position = len(parts)
    parts.insert(position, new)


def _update_list(key: str, statement: str, names: Sequence[str], newline: str) -> str:
    """Return a statement with these names. If they have changed, each gets a line."""
    present = tomllib.loads(statement)[key]
    if {*present} == {*names}:
        return statement
    items = _remove([*_split_items(statement, newline)], {*present} - {*names}, newline)
    for name in sorted({*names} - {*present}):
        _insert(items, _Part(name, f"    {_quote(name)},{newline}"))
    return f"{key} = [{newline}{''.join(item.text for item in items)}]{newline}"


def _split_items(statement: str, newline: str) -> Iterator[_Part]:
    tokens = [*re.finditer(_TOKEN, statement[statement.index("=") :])]
    for before, token, after in zip(tokens, tokens[1:], tokens[2:], strict=False):
        if token["string"]:
            comment = f"  {after[0]}" if after["comment"] else ""
            yield _Part(_unquote(token[0]), f"    {token[0]},{comment}{newline}")
        elif token["comment"] and not before["string"]:
            yield _Part(None, f"    {token[0]}{newline}")


def _quote(text: str) -> str:
    """Return a string of TOML, which is that of JSON with one more escape."""
    return json.dumps(text, ensure_ascii=False).replace("\x7f", "\\u007f")


def _unquote(string: str) -> Any:
    return tomllib.loads(f"value = {string}")["value"]
