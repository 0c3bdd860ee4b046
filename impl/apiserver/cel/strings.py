"""Functions of texts and regular expressions (cel-go, ext/strings.go in version 2; apiserver, pkg/cel/library/regex.go)."""

from string import ascii_lowercase, ascii_uppercase
from typing import Any

from kubeproof.impl.apiserver.cel.formatting import formatted, quote
from kubeproof.impl.apiserver.cel.functions import COPIES, PARSES, SCANS, Bound, Cost, by_size, declare, scan, size_of
from kubeproof.impl.apiserver.cel.values import NO_OVERLOAD, EvaluationError, nested
from kubeproof.impl.apiserver.libraries import Pattern

WITH_PATTERN = ("matches", "find", "findAll")
"""The functions whose code gets its second argument as a compiled pattern."""
LOWER, UPPER = str.maketrans(ascii_uppercase, ascii_lowercase), str.maketrans(ascii_lowercase, ascii_uppercase)
SPACES = "".join(
    map(chr, (*range(9, 14), 0x20, 0x85, 0xA0, 0x1680, *range(0x2000, 0x200B), 0x2028, 0x2029, 0x202F, 0x205F, 0x3000))
)
LENGTH_MAX = 50_000_000
"""No text grows beyond this, so that a rule cannot fill the memory."""


def _within(index: int, most: float = float("inf")) -> int:
    if not 0 <= index <= most:
        raise EvaluationError(f"index out of range: {index}")
    return index


def _index(text: str, part: str, start: int = 0) -> int:
    return text.find(part, _within(start)) if part else start


def _last_index(text: str, part: str, start: int | None = None) -> int:
    if start is None:
        return text.rfind(part)
    if not part:
        return start
    return text.rfind(part, 0, start + len(part)) if _within(start) < len(text) else -1


def _substring(text: str, start: int, end: int | None = None) -> str:
    if end is not None and start > end:
        raise EvaluationError(f"invalid substring range. start: {start}, end: {end}")
    return text[_within(start, len(text)) : None if end is None else _within(end, len(text))]


def _replaced(text: str, old: str, new: str, most: int = -1) -> str:
    count = text.count(old) if most < 0 else min(most, text.count(old))
    if count * len(new) > LENGTH_MAX:
        raise EvaluationError("the result of replace is too long")
    return text.replace(old, new, count)


def _split(text: str, separator: str, most: int = -1) -> list[str]:
    if not most:
        return []
    if separator:
        return text.split(separator, most - 1 if most > 0 else -1)
    return [*text[: most - 1], text[most - 1 :]] if 0 < most < len(text) else list(text)


def _joined(texts: list[Any], separator: str = "") -> str:
    if not all(isinstance(each, str) for each in texts):
        raise EvaluationError(NO_OVERLOAD)
    return separator.join(texts)


def _found(text: str, pattern: Pattern) -> str:
    found = pattern.search(text)
    return found.group() if found else ""


def _all_found(text: str, pattern: Pattern, most: int = -1) -> list[str]:
    """Find as Go does, which skips an empty match right behind another match."""
    found: list[str] = []
    end = -1
    for match in pattern.finditer(text):
        if len(found) == most:
            break
        if match.end() > end:
            found.append(match.group())
        end = match.end()
    return found


# ---- costs


def _matching(text: int, pattern: int, *_: int) -> int:
    return scan(text + 1) * -(-pattern // 4)


def _twice(text: int, *_: int) -> int:
    return scan(2 * text)


def _replaced_size(text: Bound, old: Bound, new: Bound, *_: Bound) -> int:
    shortest = len(old.literal or "")
    if not shortest:
        return (text.size + 1) * new.size + text.size
    return text.size if new.size <= shortest else -(-text.size // shortest) * new.size


def _split_size(text: Bound, _separator: Bound, most: Bound | None = None) -> int:
    return most.literal % 2**64 if most and most.literal is not None else text.size


def _joined_size(texts: Bound, separator: Bound | None = None) -> int:
    return texts.size * texts.element_size + (separator.size * max(texts.size - 1, 0) if separator else 0)


def _joining(texts: list[Any], separator: str = "") -> int:
    return _twice(sum(map(size_of, texts)) + len(separator) * max(len(texts) - 1, 0)) + len(texts) // 10


_MATCHES = by_size(_matching)._replace(actual=lambda text, pattern, *_: _matching(len(text), len(pattern) or 1))
_FINDS = _MATCHES._replace(size=lambda text, *_: text.size)
_REPLACES = by_size(_twice)._replace(size=_replaced_size)
_SPLITS = by_size(_twice)._replace(size=_split_size)
_JOINS = Cost(_joining, lambda *bounds: scan(_joined_size(*bounds)), _joined_size)
_COMPARES_END = SCANS._replace(estimated=lambda _, part: scan(part.size))
_FORMATS = SCANS._replace(actual=lambda text, arguments: scan(len(text)) + nested(arguments))

FUNCTIONS = (
    declare("string . contains(string) -> bool", str.__contains__, by_size(lambda text, part: scan(text) * scan(part))),
    declare("string . startsWith(string) -> bool", str.startswith, _COMPARES_END),
    declare("string . endsWith(string) -> bool", str.endswith, _COMPARES_END),
    declare("string . matches(string) -> bool", lambda text, pattern: bool(pattern.search(text)), _MATCHES),
    declare(
        "matches(string, string) -> bool",
        lambda text, pattern: bool(pattern.search(text)),
        PARSES,
    ),
    declare("string . find(string) -> string", _found, _FINDS),
    declare("string . findAll(string) -> list<string>", _all_found, _FINDS),
    declare("string . findAll(string, int) -> list<string>", _all_found, _FINDS),
    declare("string . charAt(int) -> string", lambda text, index: text[_within(index, len(text)) : index + 1]),
    declare("string . indexOf(string) -> int", _index, SCANS),
    declare("string . indexOf(string, int) -> int", _index, SCANS),
    declare("string . lastIndexOf(string) -> int", _last_index, SCANS),
    declare("string . lastIndexOf(string, int) -> int", _last_index, SCANS),
    declare("string . lowerAscii() -> string", lambda text: text.translate(LOWER), COPIES),
    declare("string . upperAscii() -> string", lambda text: text.translate(UPPER), COPIES),
    declare("string . trim() -> string", lambda text: text.strip(SPACES), COPIES),
    declare("string . substring(int) -> string", _substring, COPIES),
    declare("string . substring(int, int) -> string", _substring, COPIES),
    declare("string . replace(string, string) -> string", _replaced, _REPLACES),
    declare("string . replace(string, string, int) -> string", _replaced, _REPLACES),
    declare("string . split(string) -> list<string>", _split, _SPLITS),
    declare("string . split(string, int) -> list<string>", _split, _SPLITS),
    declare("list<string> . join() -> string", _joined, _JOINS),
    declare("list<string> . join(string) -> string", _joined, _JOINS),
    declare("string . format(list<dyn>) -> string", formatted, _FORMATS),
    declare("strings.quote(string) -> string", quote, by_size(scan, lambda size: 2 * size + 2)),
    declare("jsonpatch.escapeKey(string) -> string", lambda key: key.replace("~", "~0").replace("/", "~1"), COPIES),
)
