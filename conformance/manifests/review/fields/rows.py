"""The classes into which `table` sorts fields, and the `Use` of a field that a condition examines."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import Any, NamedTuple

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import START, Effect
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Key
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

    def descend(self, *keys: Key) -> Use:
        """Return a field within this one."""
        return self._replace(keys=(*self.keys, *keys))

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
    """Its effect depends on programs, clients or nodes. That is outside the claim."""

    reason: str


@dataclass(frozen=True)
class Unmodelled:
    """A use of the field has an effect on some properties, in the given `events` or in all."""

    reason: str
    when: Callable[[Use], object] | None = None
    """Without a condition, every use counts. A condition may return a `Ref`, which the result names, or the `Use` to quote."""
    properties: tuple[str, ...] = START
    events: tuple[str, ...] = ()
    in_dumps: bool = True
    """False if a cluster that runs the object has shown that it works."""
    effect: Effect = Effect.GAP
    fix: str = ""
    """What removes the violation or the gap."""


Row = Modelled | Irrelevant | Assumed | Unmodelled


def unmodelled(
    properties: tuple[str, ...] = START,
    events: tuple[str, ...] = (),
    *,
    in_dumps: bool = False,
    effect: Effect = Effect.GAP,
    fix: str = "",
) -> Callable[[Callable[[Use], object]], Unmodelled]:
    """Turn a condition into the row for the uses that meet it. Its docstring is the reason that users read."""

    def make_row(condition: Callable[[Use], object]) -> Unmodelled:
        sentence = str(condition.__doc__).removesuffix(".")
        return Unmodelled(sentence[0].lower() + sentence[1:], condition, properties, events, in_dumps, effect, fix)

    return make_row


def violates(property_: str, fix: str) -> Callable[[Callable[[Use], object]], Unmodelled]:
    """Turn a condition into the row for the uses that certainly violate a property."""
    return unmodelled((property_,), effect=Effect.FACT, fix=fix)


def list_containers(pod: Json) -> list[Json]:
    """Return the init containers and the containers of a pod's specification."""
    return [*pod.get("initContainers", ()), *pod.get("containers", ())]


def list_ports(pod: Json) -> list[Json]:
    """Return the ports that the containers of a pod declare."""
    return [port for container in list_containers(pod) for port in container.get("ports", ())]
