"""Annotations of pods that have a meaning (kubernetes, ValidatePodSpecificAnnotations)."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value
from kubeproof.impl.apiserver.strategy import Object

MIRROR = "kubernetes.io/config.mirror"
"""Marks the image of a pod that a kubelet has from a file."""
DELETION_COST = "controller.kubernetes.io/pod-deletion-cost"
COST = re.compile(r"0|-?[1-9]\d*")


def problems(annotations: Mapping[str, str], spec: Object, field: str) -> Iterator[Cause]:
    """Problems with the annotations of a pod or template."""
    if MIRROR in annotations and not spec.get("nodeName"):
        message = "must set spec.nodeName if mirror pod annotation is set"
        yield invalid_value(f"{field}[{MIRROR}]", annotations[MIRROR], message)
    cost = annotations.get(DELETION_COST, "0")
    if not COST.fullmatch(cost) or not -(2**31) <= int(cost) < 2**31:
        yield invalid_value(f"{field}[{DELETION_COST}]", cost, "must be a 32bit integer")


def changes(annotations: Mapping[str, str], old: Mapping[str, str], field: str) -> Iterator[Cause]:
    """Problems with a change of annotations."""
    if annotations.get(MIRROR) != old.get(MIRROR):
        yield forbidden_field(f"{field}[{MIRROR}]", "may not add, remove or update mirror pod annotation")
