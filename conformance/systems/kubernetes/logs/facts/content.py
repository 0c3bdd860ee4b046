"""Compares two logged copies of the same version of an object, ignoring the differences that are legitimate.

One resourceVersion must always have the same content, whether it comes from a write, a list or a watch. But the JSON may
differ: items of lists have no `kind`, managedFields may be omitted, one copy may have only metadata or another API version, and
empty values may be left out. `compare` normalizes these, so that the rules report only real differences.
"""

import re
from collections.abc import Iterator
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.text.long_values import skip_common_start
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import PARTIAL, REDUCED
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import decode_document
from kubeproof.conformance.systems.kubernetes.logs.facts.reduction import reduce_object
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal_both
from kubeproof.conformance.systems.kubernetes.objects.masks import may_be_same

MAX_VALUE_LENGTH = 60
"""The number of characters of a value that a message repeats."""
_KIND = re.compile(rb'\{"kind":"[^"]*","apiVersion":"[^"]*",')
_PARTIAL_KIND = b'{"kind":"PartialObjectMetadata","apiVersion":"meta.k8s.io/v1",'
_ONLY_METADATA = _PARTIAL_KIND + b'"metadata":{'
_EMPTY: tuple[Any, ...] = (None, {}, [])
"""Encoders differ in whether they write these."""


Path = tuple[str | int, ...]


class Difference(NamedTuple):
    """A field, and its two values; None where it is absent."""

    path: Path
    first: Any
    second: Any

    @property
    def field(self) -> str:
        return "".join(f"[{key}]" if isinstance(key, int) else f".{key}" for key in self.path).removeprefix(".")

    @property
    def texts(self) -> tuple[str, str, str]:
        """The field and the values, for a message. Confidential ones are hidden."""
        first, second = conceal_both(self.first, self.second, self.path)
        return self.field, _format_value(first, second), _format_value(second, first)


def compare(first: bytes, first_form: str, second: bytes, second_form: str) -> Iterator[Difference]:
    """Yield the fields in which two copies of a version differ. A form is an apiVersion, PARTIAL, REDUCED, or "" if unknown."""
    if _is_part(first, second) or _is_part(second, first):
        return
    one = _decode_for_comparison(first)
    other = _decode_for_comparison(second)
    if ("status" in one) != ("status" in other) and any(decode_document(copy).lacks("status") for copy in (first, second)):
        one.pop("status", None)
        other.pop("status", None)
    if first_form != second_form and REDUCED in (first_form, second_form):
        one = reduce_object(one)
        other = reduce_object(other)
        first_form, second_form = (form if form == PARTIAL else "" for form in (first_form, second_form))
    if first_form != second_form and ((first_form and second_form) or PARTIAL in (first_form, second_form)):
        # Conversion between API versions changes all but the metadata, and keeps in annotations what a version lacks.
        one, other = ({"metadata": {**value["metadata"], "annotations": None}} for value in (one, other))
    if _encode_canonical(one) != _encode_canonical(other):
        yield from find_field_differences((), one, other)


def _is_part(part: bytes, whole: bytes) -> bool:
    """Whether the bytes alone show that `part` is `whole` without its kind, as in a list, or is only its metadata."""
    kind = _KIND.match(whole)
    if kind is None:
        return False
    if part.startswith(_ONLY_METADATA):
        return whole.startswith(part[len(_PARTIAL_KIND) : -1], kind.end())
    return whole[kind.end() :] == part[1:]


def _decode_for_comparison(content: bytes) -> dict[str, Any]:
    """Decode an object without the fields that a copy may lack.

    Items of lists have no kind, and audit policies, kubectl and recorders omit managedFields.
    """
    value: dict[str, Any] = msgspec.json.decode(content)
    metadata = value.setdefault("metadata", {})
    for part, field in ((value, "kind"), (value, "apiVersion"), (metadata, "managedFields"), (metadata, "selfLink")):
        part.pop(field, None)
    return value


_encode_canonical = msgspec.json.Encoder(order="sorted").encode


def find_field_differences(path: Path, one: Any, other: Any) -> Iterator[Difference]:
    """Yield the fields in which two JSON values differ."""
    if isinstance(one, dict | None) and isinstance(other, dict | None):
        one = one or {}
        other = other or {}
        for key in sorted(one.keys() | other.keys()):
            yield from find_field_differences((*path, key), one.get(key), other.get(key))
    elif isinstance(one, list) and isinstance(other, list) and len(one) == len(other):
        for index, pair in enumerate(zip(one, other, strict=True)):
            yield from find_field_differences((*path, index), *pair)
    elif not _is_equal(one, other) and not (one in _EMPTY and other in _EMPTY) and not may_be_same(path, one, other):
        yield Difference(path, one, other)


def _is_equal(one: Any, other: Any) -> bool:
    """Whether two JSON values are equal. Python's `==` alone would take true for 1."""
    return bool(one == other) and isinstance(one, bool) == isinstance(other, bool)


def _format_value(value: Any, other: Any) -> str:
    text = "nothing" if value is None else _encode_canonical(value).decode()
    text = skip_common_start(text, _encode_canonical(other).decode(), MAX_VALUE_LENGTH)
    return shorten_value(text, MAX_VALUE_LENGTH)


def shorten_value(text: str, length: int) -> str:
    """Return a value in JSON, or its beginning if it is too long. A string keeps its closing quote."""
    if len(text) <= length:
        return text
    return text[:length] + ('..."' if text.startswith('"') else "...")
