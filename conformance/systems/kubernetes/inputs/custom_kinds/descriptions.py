"""The schema of `kinds.toml`, which teaches `kubeproof manifests` about custom resources.

A `Description` says that objects of a custom kind behave like a built-in one, for example an Argo Rollout like a Deployment,
and how to fill that object's spec from their fields. A `Limitation` names a feature for which the likeness fails, so that the
verdict becomes `unknown`. Users can add descriptions in their configuration, and `custom` applies them.
"""

import tomllib
from functools import cache
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from kubeproof.conformance.run.settings.configuration import convert

GroupKind = Annotated[
    str, msgspec.Meta(pattern=r"^[A-Z]\w*\.[a-z0-9.-]+$", description="KIND.GROUP, such as Rollout.argoproj.io")
]
Event = Literal["install", "rollout", "drain", "upgrade", "node_loss", "zone_loss", "scale", "crash", "failover"]


class Limitation(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """Something that a description cannot express. `when` it is true, the `events` are unknown; by default all are."""

    reason: str
    when: str = "true"
    events: list[Event] = []


class Description(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """One built-in object that stands for each object of a `kind`, such as Rollout.argoproj.io, `when` a condition is true.

    `spec` is that of the built-in kind, with expressions for texts (expressions.py). `fixes` has advice by property.
    If the condition `takes_over` is true, it replaces an object of its name that the input has.
    """

    kinds: list[GroupKind] = msgspec.field(name="kind")
    like: Literal["Deployment", "StatefulSet", "DaemonSet", "PodDisruptionBudget", "HorizontalPodAutoscaler", "Service"]
    spec: dict[str, Any]
    name: str = "metadata.name"
    when: str = "true"
    unknown: list[Limitation] = []
    fixes: dict[str, str] = {}
    takes_over: str = "false"


@cache
def read_shipped() -> list[Description]:
    """Return the descriptions that ship with kubeproof."""
    text = Path(__file__).with_name("kinds.toml").read_text("utf-8")
    return convert(tomllib.loads(text)["kinds"], list[Description])
