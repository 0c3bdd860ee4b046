"""Reads label selectors from manifests that no API server has validated, such as those of custom kinds."""

from __future__ import annotations

from typing import Any, Literal

import msgspec

from kubeproof.impl.apiserver.label_selectors import NOTHING, selector_of
from kubeproof.impl.apiserver.selectors import Selector


class _Expression(msgspec.Struct):
    key: str
    operator: Literal["In", "NotIn", "Exists", "DoesNotExist"]
    values: list[Any] | None = None


class _LabelSelector(msgspec.Struct, rename="camel"):
    match_labels: dict[str, Any] | None = None
    match_expressions: list[_Expression] | None = None


def read_label_selector(value: Any) -> Selector:
    """Return the selector that a value describes. An absent or malformed one selects nothing."""
    try:
        msgspec.convert(value, _LabelSelector)
    except msgspec.ValidationError:
        return NOTHING
    return selector_of(value)
