"""Descriptions of custom kinds: data that say which built-in objects stand for a custom one, and what they cannot express."""

from __future__ import annotations

import tomllib
from functools import cache
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from kubeproof.conformance.run.configuration import convert

GroupKind = Annotated[
    str, msgspec.Meta(pattern=r"^[A-Z]\w*\.[a-z0-9.-]+$", description="KIND.GROUP, such as Rollout.argoproj.io")
]
Event = Literal["install", "rollout", "drain", "upgrade", "node_loss", "zone_loss", "scale", "failover"]


class Gap(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """Something that a description cannot express. `when` it is true, the `events` are unknown; by default all are."""

    reason: str
    when: str = "true"
    events: list[Event] = []


class Description(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """One built-in object that stands for each object of a `kind`, such as Rollout.argoproj.io, `when` a condition is true.

    `spec` is that of the built-in kind, with expressions for texts (expressions.py). `fixes` has advice by property.
    """

    kinds: list[GroupKind] = msgspec.field(name="kind")
    like: Literal["Deployment", "StatefulSet", "DaemonSet", "PodDisruptionBudget", "HorizontalPodAutoscaler", "Service"]
    spec: dict[str, Any]
    name: str = "metadata.name"
    when: str = "true"
    unknown: list[Gap] = []
    fixes: dict[str, str] = {}


@cache
def read_shipped() -> list[Description]:
    """Return the descriptions that ship with kubeproof."""
    text = Path(__file__).with_name("kinds.toml").read_text("utf-8")
    return convert(tomllib.loads(text)["kinds"], list[Description])
