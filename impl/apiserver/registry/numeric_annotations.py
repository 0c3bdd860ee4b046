"""Annotations that stand for numeric fields of older versions, which the server converts (pkg/apis/apps/v1/conversion.go)."""

from __future__ import annotations

import re

from kubeproof.impl.apiserver.schema import NotDecodable
from kubeproof.impl.apiserver.strategy import Object

INTEGER = re.compile(r"([+-]?)0*([0-9]{1,19})")


def normalize_annotation(value: Object, name: str) -> None:
    """Write an annotation as the number that it stands for, if an object has it. Raises NotDecodable."""
    annotations = value["metadata"].get("annotations") or {}
    if name not in annotations:
        return
    found = INTEGER.fullmatch(annotations[name])
    if not found or not -(2**63) <= (number := int(found[1] + found[2])) < 2**63:
        raise NotDecodable(f"metadata.annotations[{name}]: expected an integer")
    annotations[name] = str(number)
