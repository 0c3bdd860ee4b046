"""Label and field selectors of lists. The reference has its own, which this checker must not share."""

from __future__ import annotations

import re
from typing import Any

import msgspec

_TERM = re.compile(r"(?:[^,(]|\([^)]*\))+")
_EXISTENCE = re.compile(r"(!?)\s*([\w./-]+)")
_COMPARISON = re.compile(r"([\w./-]+)\s*(==|=|!=)\s*([\w./:-]*)")
_MEMBERSHIP = re.compile(r"([\w./-]+)\s+(in|notin)\s*\(([^)]*)\)")
_TEXT_FIELDS = frozenset({"metadata.name", "metadata.namespace", "spec.nodeName", "spec.schedulerName", "status.phase"})
"""Other selectable fields are not plain texts at the path of their name."""


def matches(content: bytes, labels: str, fields: str) -> bool | None:
    """Whether both selectors match an object; None if that depends on a term that is not understood."""
    value = msgspec.json.decode(content)
    own = _field(value, "metadata.labels")
    results = [_label_matches(own if isinstance(own, dict) else {}, term.strip()) for term in _TERM.findall(labels)]
    results += [_field_matches(value, term.strip()) for term in _TERM.findall(fields)]
    return False if False in results else None if None in results else True


def _label_matches(labels: dict[str, Any], term: str) -> bool | None:
    if found := _EXISTENCE.fullmatch(term):
        return (found[2] in labels) != bool(found[1])
    if found := _COMPARISON.fullmatch(term):
        return bool(labels.get(found[1]) == found[3]) != (found[2] == "!=")
    if found := _MEMBERSHIP.fullmatch(term):
        return (labels.get(found[1]) in [each.strip() for each in found[3].split(",")]) != (found[2] == "notin")
    return None


def _field_matches(value: Any, term: str) -> bool | None:
    found = _COMPARISON.fullmatch(term)
    if found is None or found[1] not in _TEXT_FIELDS:
        return None
    return bool((_field(value, found[1]) or "") == found[3]) != (found[2] == "!=")


def _field(value: Any, path: str) -> Any:
    for key in path.split("."):
        value = value.get(key) if isinstance(value, dict) else None
    return value
