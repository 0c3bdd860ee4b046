"""The classes into which `table` sorts fields, and the `Use` or `Edit` of a field that a condition examines."""

from __future__ import annotations

import json
from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.inputs.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key
from kubeproof.conformance.systems.kubernetes.inputs.references import SOURCES, find_references
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import resolve_container
from kubeproof.conformance.systems.kubernetes.manifests.risks import START
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref


class Use(NamedTuple):
    """A field that has a value in an object."""

    ref: Ref
    owner: Json
    keys: tuple[Key, ...]
    version: AppVersion
    deployer: Deployer

    @property
    def value(self) -> Any:
        """The value of the field."""
        return self.get_parent(0)

    @property
    def pod(self) -> Json:
        """The specification of the object's pods. It is empty if there are none."""
        return (find_pod_template(self.owner) or {}).get("spec") or {}

    @property
    def container(self) -> Json:
        """The container that has the field, with what it gets from its pod (`resolve_container`)."""
        depth = next(depth for depth, key in enumerate(self.keys) if key in ("containers", "initContainers"))
        return resolve_container(self.get_parent(len(self.keys) - depth - 2), self.owner)

    def get_parent(self, levels: int = 1) -> Any:
        """Return the object or list that contains the field, so many levels up."""
        value: Any = self.owner
        for key in self.keys[: len(self.keys) - levels]:
            value = value[key]
        return value


@dataclass(frozen=True)
class Modelled:
    """The search, or the reading before it, does with the field what Kubernetes does."""


@dataclass(frozen=True)
class Irrelevant:
    """The field cannot affect a property."""

    reason: str


@dataclass(frozen=True)
class Assumed:
    """Its effect depends on programs, clients or nodes. Every result states the assumption that these work.

    The deployed version supports that only for its own value. So each change is a risk, unless a `Withdrawing` row decides.
    """

    reason: str


class Edit(NamedTuple):
    """The two values of a changed field, or of an element of a list. One that is absent is None."""

    old: Any
    new: Any
    old_container: Json
    new_container: Json
    """Both are empty for a field outside of containers."""
    has_nodes: bool

    @property
    def keeps_image(self) -> bool:
        """Whether the same program runs before and after."""
        return self.old_container.get("image") == self.new_container.get("image")


@dataclass(frozen=True)
class Withdrawing:
    """Decides which changes of a field, and of all within it, take something from a program or its clients."""

    when: Callable[[Edit], object]
    """It may return a text that says what the change does."""


@dataclass(frozen=True)
class Unmodelled:
    """A use of the field makes some properties unknown, in the given `events` or in all."""

    reason: str
    when: Callable[[Use], object] | None = None
    """Without a condition, every use counts. A condition may return a `Ref`, which the result then names."""
    properties: tuple[str, ...] = START
    events: tuple[str, ...] = ()
    in_dumps: bool = True
    """False if a cluster that runs the object has shown that it works."""


Row = Modelled | Irrelevant | Assumed | Unmodelled | Withdrawing


def unmodelled(
    properties: tuple[str, ...] = START, events: tuple[str, ...] = (), *, in_dumps: bool = False
) -> Callable[[Callable[[Use], object]], Unmodelled]:
    """Turn a condition into the row for the uses that meet it. Its docstring is the reason that users read."""

    def make_row(condition: Callable[[Use], object]) -> Unmodelled:
        sentence = str(condition.__doc__).removesuffix(".")
        return Unmodelled(sentence[0].lower() + sentence[1:], condition, properties, events, in_dumps)

    return make_row


def list_containers(pod: Json) -> list[Json]:
    """Return the init containers and the containers of a pod's specification."""
    return [*pod.get("initContainers", ()), *pod.get("containers", ())]


def list_ports(pod: Json) -> list[Json]:
    """Return the ports that the containers of a pod declare."""
    return [port for container in list_containers(pod) for port in container.get("ports", ())]


def read_settings(version: AppVersion, namespace: str, pod: Json) -> str:
    """Return the commands, the environment, and the given ConfigMaps and Secrets of a pod, as JSON."""
    parts = [container.get(name) for container in list_containers(pod) for name in ("command", "args", "env")]
    for target in sorted({reference.target for reference in find_references(namespace, pod)}):
        if target.kind in SOURCES and (source := version.unread.get(target)):
            parts += [source.value.get("data"), source.value.get("stringData")]
    return json.dumps(parts)
