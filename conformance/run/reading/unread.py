"""Collects the keys of a trace that its reader ignores, and tells which of them could change a verdict.

Loggers add keys of their own, so most readers cannot reject an unknown key. But a recorder that writes `voted_for` in place of
`vote` would then lose its vote in silence. An unread key matters if it may stand for a field: the two never occur together, and
the key resembles the field or has a value of its type.
"""

import re
from collections import Counter
from collections.abc import Container, Iterator, Mapping
from contextlib import contextmanager
from contextvars import ContextVar
from dataclasses import dataclass, replace
from difflib import SequenceMatcher
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.results.details.evidence import Evidence
from kubeproof.conformance.run.results.gaps import Gap, GapKind

LOGGER_KEYS = frozenset(
    {"ts", "time", "timestamp", "date"}
    | {"level", "lvl", "severity", "msg", "message", "logger", "caller", "pid", "thread", "host"}
)
"""These stand only for a field that they resemble."""
MOST_KEYS = 1000
"""Keys beyond this number are data rather than names of fields."""
LONGEST_KEY = 60
_MOST_LISTED = 4
_LEAST_SIMILARITY = 0.75
_DATA = re.compile(r"://|=|.@")
"""A key with this is no name of a field, and may have a password."""
_WORD = re.compile(r"[A-Z]?[a-z]+|[A-Z]+(?![a-z])|\d+")


class Shape(NamedTuple):
    """What a reader knows about one kind of record."""

    name: str
    """The kind, as messages call it."""
    fields: Mapping[str, Any]
    """The keys whose omission could change a verdict, each with its type. With None, only a similar key stands for it."""
    others: Container[object] = ()
    """The other keys that the format has, whether or not they are read."""
    synonyms: Mapping[str, str] = {}
    """Common names that do not resemble their field, such as `command` for `data`."""


@dataclass(slots=True)
class UnreadKey:
    """An unknown key in one kind of record, with the place where it first occurs."""

    file: str
    line: int | None
    kind: str
    key: str
    nearest: str | None
    """The omitted field that it resembles, or of which it is a synonym."""
    fields: list[str]
    """All fields that it may stand for."""
    is_wrapper: bool = False
    """Whether these fields are within its value."""

    def describe(self) -> str:
        """Return a sentence that names the key and what it may stand for, but never its value."""
        if self.is_wrapper:
            return f"the key {self.key!r} of {self.kind} was not read: move {' and '.join(map(repr, self.fields))} out of it"
        fields = " or ".join(map(repr, self.fields)) if len(self.fields) <= _MOST_LISTED else "an omitted field"
        return f"the key {self.key!r} of {self.kind} was not read: if it means {fields}, rename it"

    def make_gap(self, properties: tuple[str, ...] | None = None) -> Gap:
        """Return the gap that the key leaves in these properties, or in all."""
        return Gap(GapKind.UNREAD, self.describe(), properties, (self.file, self.line))


class UnreadKeys:
    """The unread keys of one input, which may have several files."""

    def __init__(self) -> None:
        self._keys: dict[tuple[str, str], UnreadKey] = {}
        self._dismissed: set[str] = set()
        self._omissions: dict[str, Evidence] = {}
        self.partly_screened: set[str] = set()
        """The inputs of which only the start was searched."""

    def note(self, file: str, line: int | None, record: Mapping[Any, Any], shape: Shape) -> None:
        """Note the unknown keys of a record. Records within it need calls of their own."""
        for key, value in record.items():
            if key in shape.fields or key in shape.others or _DATA.search(str(key)):
                continue
            name = str(key)[:LONGEST_KEY]
            unread = self._keys.get((shape.name, name))
            if unread is None:
                if len(self._keys) >= MOST_KEYS:
                    continue
                unread = UnreadKey(file, line, shape.name, name, *_match_fields(name, value, record, shape))
                if not unread.nearest and (wrapped := _list_wrapped(value, record, shape)):
                    unread = replace(unread, fields=wrapped, is_wrapper=True)
                self._keys[shape.name, name] = unread
            unread.fields = [field for field in unread.fields if field not in record]

    def note_omission(self, file: str, line: int | None, field: str, effect: str) -> None:
        """Note that a record omits a field, with a sentence about the effect. Only the first such line is named."""
        self._omissions.setdefault(field, Evidence(file, line, effect))

    def dismiss(self, field: str) -> None:
        """Note that a field changes no verdict of this input, so that no key is suspected of standing for it."""
        self._dismissed.add(field)

    def list_suspects(self) -> list[UnreadKey]:
        """Return the keys that could change a verdict, first those that resemble a field."""
        keys = [
            replace(unread, fields=[field for field in unread.fields if field not in self._dismissed])
            for unread in self._keys.values()
        ]
        # What stands for nothing in several kinds of record is context, such as the name of a cluster on every line.
        harmless = Counter(unread.key for unread in keys if not unread.fields)
        suspects = [unread for unread in keys if unread.fields and (unread.nearest or harmless[unread.key] < 2)]
        return sorted(suspects, key=lambda unread: unread.nearest is None)

    def list_warnings(self) -> list[Evidence]:
        """Return the `warnings` of a result: each suspect once, and the omissions that no suspect explains."""
        suspects = _keep_first(self.list_suspects())
        explained = {field for unread in suspects for field in unread.fields}
        omissions = [omission for field, omission in self._omissions.items() if field not in explained]
        return [*(Evidence(unread.file, unread.line, unread.describe()) for unread in suspects), *omissions]

    def list_gaps(self, field: str | None = None, properties: tuple[str, ...] | None = None) -> list[Gap]:
        """Return a gap for each key that resembles this field, or any. A mere fit of types is too little for a gap."""
        misnamed = [unread for unread in self.list_suspects() if unread.nearest and field in (None, unread.nearest)]
        return [unread.make_gap(properties) for unread in _keep_first(misnamed)]

    @contextmanager
    def collect(self) -> Iterator[None]:
        """Receive what readers note meanwhile. So the keys reach the result even if a reader raises an error."""
        token = _COLLECTING.set(self)
        try:
            yield
        finally:
            _COLLECTING.reset(token)


_COLLECTING = ContextVar[UnreadKeys]("unread keys")


def are_unread_keys_collected() -> bool:
    """Return whether a check is under way that will report unread keys. Otherwise the search for them is wasted."""
    return _COLLECTING.get(None) is not None


def get_unread_keys() -> UnreadKeys:
    """Return the unread keys of the input that is being checked. Outside of a check, they are discarded."""
    return _COLLECTING.get(None) or UnreadKeys()


def _keep_first(keys: list[UnreadKey]) -> list[UnreadKey]:
    """Return each key once, even if several kinds of record have it."""
    first: dict[str, UnreadKey] = {}
    for unread in keys:
        first.setdefault(unread.key, unread)
    return [*first.values()]


def _match_fields(key: str, value: object, record: Container[str], shape: Shape) -> tuple[str | None, list[str]]:
    """Return the omitted field that a key resembles, if any, and all omitted fields that it may stand for."""
    omitted = [field for field in shape.fields if field not in record]
    fitting = [field for field in omitted if shape.fields[field] and _has_type(value, shape.fields[field])]
    similar = [field for field in omitted if _measure_similarity(key, field) >= _LEAST_SIMILARITY]
    nearest = max(similar, key=lambda field: (field in fitting, _measure_similarity(key, field)), default=None)
    if meaning := shape.synonyms.get(key.lower()):
        nearest = meaning if meaning in omitted else None
    if nearest:
        return nearest, [nearest]
    return None, [] if key.lower().lstrip("@") in LOGGER_KEYS else fitting


def _list_wrapped(value: object, record: Container[str], shape: Shape) -> list[str]:
    """Return the omitted fields that are one level too deep, within this value."""
    if not isinstance(value, dict):
        return []
    return [field for field, type_ in shape.fields.items() if type_ and field in value and field not in record]


def _measure_similarity(key: str, field: str) -> float:
    """Return a number up to 1, regardless of case and separators. A field may be one word of the key, as in `votedFor`."""
    words = [word.lower() for word in _WORD.findall(key)]
    wanted = "".join(_WORD.findall(field)).lower()
    whole = SequenceMatcher(None, "".join(words), wanted).ratio()
    return max([whole, *(0.9 * SequenceMatcher(None, word, wanted).ratio() for word in words)])


def _has_type(value: object, type_: Any) -> bool:
    try:
        msgspec.convert(value, type_)
    except ValueError, RecursionError:
        return False
    return True
