"""The options of `kubeproof manifests`, as typed structures.

The command line, the Python library and `kubeproof.toml` all produce a `Settings`, so that they accept the same values. msgspec
validates them by these annotations, and `checking` runs the check. `Accept` is an entry of the configuration's list of known
violations.
"""

from typing import Annotated, Literal

import msgspec

from kubeproof.conformance.run.settings.releases import GivenRelease
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.descriptions import Description
from kubeproof.conformance.systems.kubernetes.inputs.helm.assignments import Assignments

IN_CONFIGURATION = "under `manifests` in kubeproof.toml"

Count = Annotated[int, msgspec.Meta(ge=1)]
Text = Annotated[str, msgspec.Meta(pattern=r"\S", description="text that is not blank")]
KindAndName = Annotated[
    str, msgspec.Meta(pattern=r"^[\w.]+[/ ][^/\s]+$|^file/.+$", description="KIND/NAME, such as deployment/web")
]


class Settings(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """Manifests that are explored together: those in `files`, and those that a `command` prints. The rest is as the options."""

    files: list[str] = []
    command: Text | None = None
    values: list[str] = []
    set: Assignments = []
    set_string: Assignments = []
    exclude: list[str] = []
    charts: list[str] = []
    deployed: list[str] = msgspec.field(default=[], name="from")
    only_new: bool = False
    events: list[str] = []
    nodes: Count | None = None
    zones: Count | None = None
    node_size: str | None = None
    namespace: Text | None = None
    wait: bool = False
    helm: Annotated[int, msgspec.Meta(ge=3, le=4)] | None = None
    single_replicas: bool = False
    forbid: list[str] = []
    strict: bool = False
    scores: Literal["even", "any"] = "even"
    seed: int = 0
    ignore_unknown_fields: bool = False
    release: GivenRelease = None
    kinds: list[Description] = []

    @property
    def subject(self) -> str:
        """The name of the manifests in results."""
        return " ".join([*filter(None, [self.command]), *self.files, *[f"--values {file}" for file in self.values]])


def spell_option(key: str, item: str | None = None, *, is_configured: bool) -> str:
    """Return how a user turns a setting on, or adds an item to it. `verify` has only the keys of its configuration."""
    if is_configured:
        value = "true" if item is None else f'["{item}"]'
        return f"`{key} = {value}` {IN_CONFIGURATION}"
    option = f"--{key.replace('_', '-')}"
    return option if item is None else f"{option} {item}"


class Accept(msgspec.Struct, forbid_unknown_fields=True, kw_only=True):
    """A known violation. `object` is a workload, Service or budget, as kubectl names it: deployment/web."""

    property: str
    reason: Text
    event: str | None = None
    object: KindAndName | None = None
    namespace: str | None = None
    if_slow: bool = False
    causes: list[str] = []
