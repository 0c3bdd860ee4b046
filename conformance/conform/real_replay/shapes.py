"""Validates the objects of a counterexample, which users can edit, in the fields that `requests.summarize` reads."""

from typing import Any

import msgspec
from msgspec import Struct

from kubeproof.conformance.conform.real_replay.requests import RESOURCES
from kubeproof.impl.client.requests import Object


class _Owner(Struct):
    uid: str


class _Metadata(Struct, rename="camel"):
    name: str
    uid: str
    generate_name: str = ""
    owner_references: list[_Owner] | None = None
    finalizers: list[str] | None = None


class _Container(Struct):
    image: str


class _Taint(Struct):
    key: str
    effect: str


class _Template(Struct):
    spec: _Spec | None = None


class _Spec(Struct):
    template: _Template | None = None
    containers: list[_Container] = []
    taints: list[_Taint] | None = None


class _Condition(Struct):
    type: str
    status: str


class _Status(Struct, rename="camel"):
    conditions: list[_Condition] | None = None
    active: int | list[dict[str, Any]] | None = None
    disrupted_pods: dict[str, Any] = {}


class _Object(Struct):
    kind: str
    metadata: _Metadata
    spec: _Spec | None = None
    status: _Status | None = None


def is_complete(value: Object) -> bool:
    """Return whether a value is a whole object of a kind that can be replayed."""
    try:
        shape = msgspec.convert(value, _Object)
    except msgspec.ValidationError:
        return False
    if shape.metadata.generate_name and shape.spec is None:
        return False
    if shape.kind in ("CronJob", "PodDisruptionBudget"):
        return shape.status is not None and not isinstance(shape.status.active, int)
    return shape.kind in RESOURCES
