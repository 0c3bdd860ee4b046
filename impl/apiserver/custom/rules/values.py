"""The parts of an object as rules see them (apiserver, pkg/cel/common/valuesunstructured.go)."""

import re
from base64 import b64decode
from collections.abc import Callable, Hashable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from typing import Any

from kubeproof.impl.apiserver.cel import times
from kubeproof.impl.apiserver.cel.values import Duration, EvaluationError, Shaped, Unordered, equal, integer
from kubeproof.impl.apiserver.custom.correlation import identity
from kubeproof.impl.apiserver.custom.rules.declarations import entries_of, properties_of, unescaped
from kubeproof.impl.apiserver.custom.structural import KEYS, LIST_TYPE, MIXED, Schema

CLASSES = {"array": (list,), "boolean": (bool,), "integer": (int,), "number": (int, float), "object": (dict,), "string": (str,)}
DAY = 24 * times.UNITS["h"]
UNITS = times.UNITS | {"hr": times.UNITS["h"], "d": DAY, "w": 7 * DAY, "wk": 7 * DAY}
WORDS = {"nano": "ns", "micro": "us", "milli": "ms", "sec": "s", "min": "m", "hour": "h", "day": "d", "week": "w"}


def value_of(value: Any, schema: Schema) -> Any:
    """Convert a JSON value. Raises EvaluationError if it does not fit its schema, as an old value may not."""
    kind = schema.get("type", "")
    if value is None and schema.get("nullable"):
        return None
    if kind == "integer" and type(value) is float and value.is_integer():
        value = int(value)
    if type(value) not in ((int, str) if schema.get(MIXED) else CLASSES.get(kind, (type(value),))):
        raise EvaluationError(f"invalid data, expected {kind or 'an integer or a string'}")
    if kind == "object":
        return _Fields(value, schema)
    if kind == "array":
        elements = [value_of(each, schema["items"]) for each in value]
        return Unordered(elements, partial(_key, schema.get(KEYS))) if schema.get(LIST_TYPE) in ("set", "map") else elements
    if kind == "string" and schema.get("format") in _PARSERS:
        return _PARSERS[schema["format"]](value)
    return float(value) if kind == "number" and abs(value) < 2**1023 else value


class _Fields(Mapping[str, Any], Shaped):
    """An object or a map, whose values are converted when a rule reads them. A field of an object that is null is absent."""

    def __init__(self, value: dict[str, Any], schema: Schema) -> None:
        self.json, self._properties, self._entries = value, properties_of(schema), entries_of(schema)
        self._converted: dict[str, Any] = {}

    def __getitem__(self, key: str) -> Any:
        if key not in self._converted:
            name = unescaped(key) if self._properties and isinstance(key, str) else key
            if (schema := self._schema(name)) is None:
                raise KeyError(key)
            self._converted[key] = value_of(self.json[name], schema)
        return self._converted[key]

    def __iter__(self) -> Iterator[str]:
        return (name for name in self.json if name in self)

    def __len__(self) -> int:
        return len(self.json)

    def equals(self, other: Any) -> bool:
        """Fields that rules cannot read are compared, too, if both objects have them."""
        if not isinstance(other, Mapping) or len(self) != len(other):
            return False
        theirs = other.json if isinstance(other, _Fields) else {}
        return all(
            (name in other and equal(self[name], other[name]))
            if name in self
            else name not in other and equal(value, theirs.get(name, value))
            for name, value in self.json.items()
        )

    def _schema(self, name: str) -> Schema | None:
        if self._properties:
            return None if self.json.get(name) is None else self._properties.get(name)
        return self._entries if name in self.json else None


def _key(names: list[str] | None, element: Any) -> Hashable:
    plain = element.json if isinstance(element, _Fields) else element
    if names and isinstance(plain, dict):
        plain = [plain.get(name) for name in names]
    try:
        hash(key := identity(plain))
    except TypeError:
        raise EvaluationError("the elements of this set cannot be compared") from None
    return key


def _duration(text: str) -> Duration:
    """Schemas also admit texts such as "3 days" (kube-openapi, pkg/validation/strfmt/duration.go)."""
    with suppress(EvaluationError):
        return times.parse_duration(text)
    parts = []
    for number, word in re.findall(r"(?<![0-9])([0-9]{1,19})\s*([a-zµ]+)", text.lower()):
        unit = next((unit for begin, unit in WORDS.items() if word.startswith(begin)), word)
        parts += [int(number) * UNITS[unit]] if unit in UNITS else []
    if not parts:
        raise EvaluationError(f"Invalid duration {text}")
    return Duration(integer(sum(parts)))


def _bytes(text: str) -> bytes:
    """Kubernetes decodes with the alphabet for URLs, although it validates with the standard one."""
    try:
        return b64decode(text.translate(str.maketrans("-_+/", "+/!!")), validate=True)
    except ValueError:
        raise EvaluationError(f"Invalid byte formatted string {text}") from None


_PARSERS: dict[str, Callable[[str], Any]] = {
    "byte": _bytes,
    "date": lambda text: times.parse_timestamp(f"{text}T00:00:00Z"),
    "date-time": times.parse_timestamp,
    "duration": _duration,
}
