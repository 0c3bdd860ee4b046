"""Evaluates the label and field selectors of a logged list or watch, such as `app=web,tier in (a,b)`.

Rules need this to decide whether an object should have been in a list, or delivered by a watch. The result has three values: a
term that is not understood gives None instead of a guess, so it cannot cause a false violation.
"""

import re
from functools import lru_cache
from typing import Any, TypedDict

import msgspec

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, meets

_TERM = re.compile(r"(?:[^,(]|\([^)]*\)?)+")
_EXISTENCE = re.compile(r"(!?)\s*([\w./-]+)")
_COMPARISON = re.compile(r"([\w./-]+)\s*(==|=|!=)\s*([\w./:-]*)")
_MEMBERSHIP = re.compile(r"([\w./-]+)\s+(in|notin)\s*\(([^)]*)\)")
_TEXT_FIELDS = frozenset({"metadata.name", "metadata.namespace", "spec.nodeName", "spec.schedulerName", "status.phase"})
"""These count as empty if an object lacks them. Another field is understood only if the object has a text at its path."""


class _Labels(TypedDict, total=False):
    labels: Any


class _Labelled(TypedDict, total=False):
    metadata: _Labels | None


_decode_labels = msgspec.json.Decoder(_Labelled).decode


def matches(content: bytes, labels: str, fields: str) -> bool | None:
    """Whether both selectors match an object; None if that depends on a term that is not understood."""
    value = msgspec.json.decode(content) if fields else _decode_labels(content)
    object_labels = at(value, "metadata", "labels")
    results = [
        meets(term, object_labels if isinstance(object_labels, dict) else {}) if term else None for term in parse_selector(labels)
    ]
    results += [_meets_field(term, value) for term in parse_selector(fields)]
    if False in results:
        return False
    return None if None in results else True


def read_field(value: Any, path: str) -> str | None:
    """Return the text with which a field selector is compared, or None if that is not known."""
    text = at(value, *path.split("."))
    if isinstance(text, str):
        return text
    return "" if path in _TEXT_FIELDS else None


def _meets_field(term: Object, value: Any) -> bool | None:
    if not term or len(term["values"]) != 1:
        return None
    text = read_field(value, term["key"])
    return None if text is None else meets(term, {term["key"]: text})


@lru_cache(maxsize=1024)
def parse_selector(selector: str) -> list[Object]:
    """Return the terms of a selector as requirements. One that is not understood is empty."""
    return [_parse_term(term.strip()) for term in _TERM.findall(selector)]


def _parse_term(term: str) -> Object:
    if found := _EXISTENCE.fullmatch(term):
        return {"key": found[2], "operator": "DoesNotExist" if found[1] else "Exists", "values": []}
    if found := _COMPARISON.fullmatch(term) or _MEMBERSHIP.fullmatch(term):
        operator = "NotIn" if found[2] in ("!=", "notin") else "In"
        return {"key": found[1], "operator": operator, "values": [value.strip() for value in found[3].split(",")]}
    return {}
