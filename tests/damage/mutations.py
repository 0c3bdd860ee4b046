"""The ways in which a file is damaged: by a slip of the hand in its structure, or by a lost or mangled part of its text."""

import json
import re
import tomllib
from collections import defaultdict
from collections.abc import Callable, Iterator
from copy import deepcopy
from enum import Enum, auto
from random import Random
from typing import Any, NamedTuple

import yaml

Keys = tuple[str | int, ...]
NUMBERS = (0, 1, -1, 0.5, 31, 2**31, 2**63, 10**30, 1e308)
LONG = 300
"""Longer than the name of a file may be."""
AGAIN = "AGAIN_"
"""Marks a key that its mapping has twice, until the document is text."""


class Syntax(Enum):
    """How a file is written."""

    YAML = auto()
    JSON = auto()
    TOML = auto()
    JSON_LINES = auto()
    KEYWORDS = auto()  # Each line starts with a keyword, as in haproxy.cfg.
    LOG = auto()
    TEXT = auto()


class Mutation(NamedTuple):
    """A changed text. `keys` lead to the changed value, or else `lines` are the original ones that have changed."""

    text: str
    how: str
    is_malformed: bool
    """Whether the text is certainly no well-formed input any more, unless its format allows anything at that place."""
    keys: Keys = ()
    lines: tuple[str, ...] = ()


def mutate(text: str, syntax: Syntax, draw: Random) -> Mutation:
    """Damage one place of a text."""
    if syntax in CODECS and draw.random() < 0.75:
        load, dump = CODECS[syntax]
        documents = load(text)
        keys = _choose_keys(documents, draw)
        edit = draw.choice([edit for edit in VALUE_EDITS if edit.applies(documents, keys)])
        edit.change(documents, keys, draw)
        return Mutation(dump(documents).replace(AGAIN, ""), edit.how, edit.is_malformed, keys)
    return _mutate_lines(text, syntax, draw)


# ---- values


def _list_keys(value: Any, keys: Keys = ()) -> Iterator[Keys]:
    members = value.items() if isinstance(value, dict) else enumerate(value) if isinstance(value, list) else ()
    for key, member in members:
        yield (*keys, key)
        if key != "managedFields":
            yield from _list_keys(member, (*keys, key))


def _choose_keys(documents: list[Any], draw: Random) -> Keys:
    """Choose a field first, so that those which each line of a log repeats do not get all the damage."""
    by_field: dict[Keys, list[Keys]] = defaultdict(list)
    for keys in _list_keys(documents):
        if not isinstance(_get(documents, keys[:1]), str):
            by_field[tuple(key for key in keys if isinstance(key, str))].append(keys)
    return draw.choice(draw.choice([*by_field.values()]))


def _get(value: Any, keys: Keys) -> Any:
    for key in keys:
        value = value[key]
    return value


class ValueEdit(NamedTuple):
    """A change of the value or the key at a path, and where it is possible."""

    how: str
    is_malformed: bool
    change: Callable[[list[Any], Keys, Random], object]
    applies: Callable[[list[Any], Keys], bool] = lambda _documents, _keys: True


def _replace(make: Callable[[Any, Random], Any]) -> Callable[[list[Any], Keys, Random], None]:
    def change(documents: list[Any], keys: Keys, draw: Random) -> None:
        _get(documents, keys[:-1])[keys[-1]] = make(_get(documents, keys), draw)

    return change


def _rename(make: Callable[[str, Random], str]) -> Callable[[list[Any], Keys, Random], None]:
    def change(documents: list[Any], keys: Keys, draw: Random) -> None:
        parent = _get(documents, keys[:-1])
        parent[make(str(keys[-1]), draw)] = parent.pop(keys[-1])

    return change


def _reshape(value: Any, draw: Random) -> Any:
    if isinstance(value, dict):
        return draw.choice([[value], [{key: member} for key, member in value.items()], "text", 7])
    return {"name": value}


def _renumber(value: Any, draw: Random) -> Any:
    if not isinstance(value, str):
        return draw.choice(NUMBERS)
    found = draw.choice([*re.finditer(r"\d+|$", value)])
    return f"{value[: found.start()]}{draw.choice(NUMBERS)}{value[found.end() :]}"


def _misspell(word: str, draw: Random) -> str:
    at = draw.randrange(len(word))
    return draw.choice([word[:at] + word[at + 1 :] or "x", word[:at] + word[at] + word[at:], f"{word}s"])


def _repeat(documents: list[Any], keys: Keys, draw: Random) -> None:
    parent, value = _get(documents, keys[:-1]), deepcopy(_get(documents, keys))
    if isinstance(parent, list):
        parent.insert(int(keys[-1]), value)
    else:
        parent[f"{AGAIN}{keys[-1]}"] = draw.choice([value, type(value)(), None])


def _outdent(documents: list[Any], keys: Keys, _draw: Random) -> None:
    _get(documents, keys[:-2])[keys[-1]] = _get(documents, keys[:-1]).pop(keys[-1])


def _can_outdent(documents: list[Any], keys: Keys) -> bool:
    return len(keys) > 2 and all(isinstance(key, str) for key in keys[-2:]) and keys[-1] not in _get(documents, keys[:-2])


def _has_key(_documents: list[Any], keys: Keys) -> bool:
    return isinstance(keys[-1], str) and keys[-1] != ""


def _is_scalar(documents: list[Any], keys: Keys) -> bool:
    return not isinstance(_get(documents, keys), dict | list)


VALUE_EDITS = (
    ValueEdit("delete", False, lambda documents, keys, _: _get(documents, keys[:-1]).pop(keys[-1])),
    ValueEdit("empty", False, _replace(lambda value, draw: draw.choice([None, type(value)()]))),
    ValueEdit("retype", False, _replace(lambda value, draw: draw.choice([[value], 7, "text", True]))),
    ValueEdit("renumber", False, _replace(_renumber), _is_scalar),
    ValueEdit("lengthen", False, _replace(lambda value, _: f"{value}{'x' * LONG}"), _is_scalar),
    ValueEdit("repeat", False, _repeat),
    ValueEdit("reshape", True, _replace(_reshape)),
    ValueEdit("misspell", True, _rename(_misspell), _has_key),
    ValueEdit("no-break space", True, _rename(lambda key, _: f"{key}\xa0"), _has_key),
    ValueEdit("outdent", True, _outdent, _can_outdent),
)
RENAMING = ("misspell", "no-break space", "outdent")
"""These edits leave a key that the format does not know at its place."""


class _Dumper(getattr(yaml, "CSafeDumper", yaml.SafeDumper)):  # type: ignore[misc]
    def ignore_aliases(self, _data: Any) -> bool:
        return True


def _load_yaml(text: str) -> list[Any]:
    return [document for document in yaml.load_all(text, getattr(yaml, "CSafeLoader", yaml.SafeLoader)) if document is not None]


def _dump_yaml(documents: list[Any]) -> str:
    return yaml.dump_all(documents, Dumper=_Dumper, sort_keys=False, allow_unicode=True, width=1000)


def _format_toml(value: Any) -> str:
    if isinstance(value, dict):
        return f"{{{', '.join(f'{json.dumps(key)} = {_format_toml(member)}' for key, member in value.items())}}}"
    if isinstance(value, list):
        return f"[{', '.join(map(_format_toml, value))}]"
    return json.dumps("" if value is None else value)


def _dump_toml(documents: list[Any]) -> str:
    tables = [document if isinstance(document, dict) else {"value": document} for document in documents]
    return "".join(f"{json.dumps(key)} = {_format_toml(value)}\n" for table in tables for key, value in table.items())


def _load_lines(text: str) -> list[Any]:
    return [json.loads(line) if line.startswith("{") else line for line in text.splitlines()]


def _dump_lines(documents: list[Any]) -> str:
    return "".join(f"{line if isinstance(line, str) else json.dumps(line, separators=(',', ':'))}\n" for line in documents)


CODECS: dict[Syntax, tuple[Callable[[str], list[Any]], Callable[[list[Any]], str]]] = {
    Syntax.YAML: (_load_yaml, _dump_yaml),
    Syntax.JSON: (lambda text: [json.loads(text)], lambda documents: "\n".join(json.dumps(own, indent=1) for own in documents)),
    Syntax.TOML: (lambda text: [tomllib.loads(text)], _dump_toml),
    Syntax.JSON_LINES: (_load_lines, _dump_lines),
}

# ---- lines

LINE_EDITS = (
    *("drop", "double", "swap", "cut", "truncate", "join", "zeros"),
    *("word", "word", "digits", "keyword", "brace", "space", "bytes"),
)
WORDS = (
    "",
    "null",
    '""',
    "[]",
    "{}",
    "-1",
    "1e999",
    "NaN",
    "9" * 40,
    "0x1f",
    "- ",
    "{{ x }}",
    r'"\ud800"',
    r'"\u0000"',
    "x" * LONG,
)
_MALFORMING = {
    Syntax.KEYWORDS: ("zeros", "keyword", "brace"),
    Syntax.LOG: ("drop", "cut", "join", "zeros", "word", "keyword", "brace", "space", "bytes"),
}
"""Where no parser can tell, these edits leave no well-formed file."""


def _mutate_lines(text: str, syntax: Syntax, draw: Random) -> Mutation:
    lines = text.splitlines(keepends=True)
    at = draw.choice([number for number, line in enumerate(lines) if line.strip()])
    how = draw.choice(LINE_EDITS)
    end = len(lines) if how == "truncate" else at + 2 if how == "swap" else at + 1
    old = lines[at:end]
    changed = "".join([*lines[:at], _edit_lines(how, old, draw), *lines[end:]])
    if syntax in CODECS:
        try:
            CODECS[syntax][0](changed)
        except ValueError, yaml.YAMLError:
            return Mutation(changed, how, True, lines=(*old,))
    return Mutation(changed, how, changed != text and how in _MALFORMING.get(syntax, ()), lines=(*old,))


def _edit_lines(how: str, lines: list[str], draw: Random) -> str:
    line = lines[0]
    match how:
        case "drop":
            return ""
        case "double":
            return line * 2
        case "swap":
            return "".join(reversed(lines))
        case "cut" | "truncate":
            return line[: draw.randrange(len(line))] + (draw.choice(["\n", ""]) if how == "cut" else "")
        case "join":
            return line.rstrip("\n")
        case "zeros":
            return "\0" * 16 + line
        case "digits":
            return f"{_renumber(line.rstrip(), draw)}\n"
        case "keyword":
            return re.sub(r"\w\S*", lambda word: _misspell(word[0], draw), line, count=1)
        case "brace":
            return re.sub(r"[{}]", "", line, count=1)
        case "bytes":
            at = draw.randrange(len(line))
            return line[:at] + draw.randbytes(draw.choice([1, 8])).decode(errors="surrogateescape") + line[at + 1 :]
        case "space":
            return re.sub(r"(?<=\S) ", "\xa0", line, count=1)
    word = draw.choice([*re.finditer(r"\w+|[^\w\s]", line)])
    new = draw.choice([word[0] * 2, word[0].upper(), *WORDS])
    return line[: word.start()] + new + line[word.end() :]
