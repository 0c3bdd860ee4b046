"""Node: a machine that runs pods. Its kubelet writes the status."""

from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver import addresses, checks
from kubeproof.impl.apiserver.errors import Cause, duplicate, forbidden_field, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import is_value
from kubeproof.impl.apiserver.registry import resource_names
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

EFFECTS = ("NoSchedule", "PreferNoSchedule", "NoExecute")


class NodeStrategy(Strategy):
    """A new node may bring its status along."""

    subresources = ("status",)

    def default(self, value: Object) -> None:
        spec, status = value["spec"], value["status"]
        one, many = spec.get("podCIDR"), spec.get("podCIDRs")
        if one and one not in (many or ())[:1]:
            spec["podCIDRs"] = [one]
        elif many:
            spec["podCIDR"] = many[0]
        if status.get("capacity") and not status.get("allocatable"):
            status["allocatable"] = dict(status["capacity"])
        # The dynamic configuration of kubelets was removed, so no node can get these fields any more.
        spec.pop("configSource", None)
        status.pop("config", None)

    def prepare_for_create(self, value: Object) -> None:
        pass

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec, status = value["spec"], value["status"]
        yield from validated_taints(spec.get("taints") or [], "metadata.taints")
        for name in ("capacity", "allocatable"):
            for resource, amount in (status.get(name) or {}).items():
                yield from resource_names.amount(resource, amount, f"status.{name}.{resource}")
        yield from _validated_ranges(spec.get("podCIDRs") or [])
        if old is None:
            return
        present = status.get("addresses") or []
        for number, address in enumerate(present):
            if address in present[:number]:
                yield duplicate(f"status.addresses[{number}]", address)
        for name in ("podCIDRs", "providerID"):
            if old["spec"].get(name) and spec.get(name) != old["spec"][name]:
                yield forbidden_field(f"spec.{name}", f'node updates may not change {name} except from "" to valid')
        if spec.get("externalID") != old["spec"].get("externalID"):
            yield forbidden_field("spec.externalID", "may not be updated")

    def fields(self, value: Object) -> Mapping[str, str]:
        is_unschedulable = bool((value.get("spec") or {}).get("unschedulable"))
        name = value.get("metadata", {}).get("name", "")
        return {"metadata.name": name, "spec.unschedulable": str(is_unschedulable).lower()}


def validated_taints(taints: list[Object], path: str) -> Iterator[Cause]:
    """Problems with taints: they have a key and an effect, and no two have both in common."""
    seen = set()
    for number, taint in enumerate(taints):
        key, value, effect = taint.get("key", ""), taint.get("value", ""), taint.get("effect", "")
        yield from checks.qualified(f"{path}[{number}].key", key)
        if not is_value(value):
            yield invalid_value(
                f"{path}[{number}].value", value, "must be empty or consist of alphanumeric characters, '-', '_' or '.'"
            )
        if not effect:
            yield required(f"{path}[{number}].effect")
        elif effect not in EFFECTS:
            yield not_supported(f"{path}[{number}].effect", effect, EFFECTS)
        if (key, effect) in seen:
            yield duplicate(f"{path}[{number}]", taint)
        seen.add((key, effect))


def _validated_ranges(ranges: list[str]) -> Iterator[Cause]:
    for number, each in enumerate(ranges):
        yield from addresses.cidr(f"spec.podCIDRs[{number}]", each)
    if len(ranges) > 1 and sorted(":" in each for each in ranges) != [False, True]:
        yield invalid_value("spec.podCIDRs", ranges, "may specify no more than one CIDR for each IP family")


NODE = Kind("", "v1", "Node", "nodes", NodeStrategy(), namespaced=False, short_names=("no",))
