"""Compares the JSON of objects, as far as two correct responses must agree."""

from __future__ import annotations

from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts import PARTIAL, REDUCED
from kubeproof.conformance.systems.kubernetes.logs.reduction import reduced

SHOWN = 60
"""The number of characters of a value that a message repeats."""
_EMPTY: tuple[Any, ...] = (None, {}, [])
"""Encoders differ in whether they write these."""


class Difference(NamedTuple):
    """A field, and its two values as text."""

    field: str
    first: str
    second: str


def difference(first: bytes, first_form: str, second: bytes, second_form: str) -> Difference | None:
    """The first field in which two sightings of a version differ."""
    one, other = _comparable(first), _comparable(second)
    if first_form != second_form and REDUCED in (first_form, second_form):
        one, other = reduced(one), reduced(other)
        first_form, second_form = (form if form == PARTIAL else "" for form in (first_form, second_form))
    if first_form != second_form and ((first_form and second_form) or PARTIAL in (first_form, second_form)):
        # Conversion between API versions changes all but the metadata, and keeps in annotations what a version lacks.
        one, other = ({"metadata": {**each["metadata"], "annotations": None}} for each in (one, other))
    if _canonical(one) == _canonical(other):
        return None
    return _difference("", one, other)


def _comparable(content: bytes) -> dict[str, Any]:
    """Items of lists have no kind, and audit policies, kubectl and recorders omit managedFields."""
    value: dict[str, Any] = msgspec.json.decode(content)
    metadata = value.setdefault("metadata", {})
    for part, field in ((value, "kind"), (value, "apiVersion"), (metadata, "managedFields"), (metadata, "selfLink")):
        part.pop(field, None)
    return value


_canonical = msgspec.json.Encoder(order="sorted").encode


def _difference(path: str, one: Any, other: Any) -> Difference | None:
    if isinstance(one, dict) and isinstance(other, dict | None):
        other = other or {}
        parts = [(f"{path}.{key}", one.get(key), other.get(key)) for key in sorted(one.keys() | other.keys())]
    elif one is None and isinstance(other, dict):
        return _difference(path, {}, other)
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        parts = [(f"{path}[{index}]", *pair) for index, pair in enumerate(zip(one, other, strict=True))]
    elif _is_equal(one, other) or (one in _EMPTY and other in _EMPTY):
        return None
    else:
        return Difference(path.removeprefix("."), _text(one), _text(other))
    return next(filter(None, (_difference(*part) for part in parts)), None)


def _is_equal(one: Any, other: Any) -> bool:
    """In Python, unlike in JSON, true equals 1."""
    return bool(one == other) and isinstance(one, bool) == isinstance(other, bool)


def _text(value: Any) -> str:
    text = "nothing" if value is None else _canonical(value).decode()
    return text if len(text) <= SHOWN else f"{text[:SHOWN]}..."


def has_effect_of(content: bytes, sent: bytes, subresource: str) -> bool:
    """Whether an object has all that a create, update or merge patch has sent. False if that is nothing, or a JSON patch."""
    body = msgspec.json.decode(sent)
    if not isinstance(body, dict):
        return False
    if subresource == "status":
        wanted = {"status": body.get("status")}
    else:
        metadata = body["metadata"] if isinstance(body.get("metadata"), dict) else {}
        wanted = {key: value for key, value in body.items() if key not in ("kind", "apiVersion", "status")}
        wanted["metadata"] = {key: metadata[key] for key in ("labels", "annotations", "finalizers") if key in metadata}
    return _contains(msgspec.json.decode(content), wanted)


def _contains(value: Any, wanted: Any) -> bool:
    if isinstance(wanted, dict) and isinstance(value, dict | None):
        # Keys with $ are directives of strategic merge patches.
        return all(_contains((value or {}).get(key), part) for key, part in wanted.items() if not key.startswith("$"))
    if isinstance(wanted, list) and isinstance(value, list) and wanted:
        return all(any(_contains(item, part) for item in value) for part in wanted)
    return _is_equal(value, wanted) or (value in _EMPTY and wanted in _EMPTY)
