"""Which pods a Service sends traffic to, before and after a change."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.manifests.cluster.workloads import Workload, template_of
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, ref_of
from kubeproof.impl.controllers.services import target_port


class Rerouting(NamedTuple):
    """The change of a Service that loses pods: old ones as soon as it is applied, or the new ones that replace them."""

    ports: tuple[Json, ...]
    """The ports that had endpoints, and whose named target some of these pods lack. Only a pod with all of them counts."""

    def serves(self, pod: Json) -> bool:
        """Whether a pod has the ports."""
        return all(target_port(each, pod) for each in self.ports)


def find_reroutings(
    old: Mapping[Ref, Json], services: Iterable[Json], workloads: Sequence[Workload]
) -> Iterator[tuple[Ref, Rerouting]]:
    """Yield the Services that lose pods by a change: by their selector or ports, or by the labels or ports of the pods."""
    for service in services:
        ref = ref_of(service)
        if ref not in old or not old[ref]["spec"].get("selector"):
            continue
        is_rerouted = False
        ports: list[Json] = []
        for workload in workloads:
            if not workload.installed or not _selects(old[ref], workload.installed):
                continue
            is_rerouted |= workload.updated is None or not all(_selects(service, each) for each in workload.versions)
            pods = [template_of(each) for each in workload.versions]
            for port in _find_served(old[ref], service, pods[0]):
                if port not in ports and not all(target_port(port, each) for each in pods):
                    ports.append(port)
        if is_rerouted or ports:
            yield ref, Rerouting(tuple(ports))


def _selects(service: Json, workload: Json) -> bool:
    """Labels that a StatefulSet adds to its pods are taken to match."""
    labels = template_of(workload)["metadata"].get("labels") or {}
    wanted = [(key, value) for key, value in service["spec"]["selector"].items() if "statefulset.kubernetes.io/" not in key]
    is_near = service["metadata"]["namespace"] == workload["metadata"]["namespace"]
    return is_near and all(labels.get(key) == value for key, value in wanted)


def _find_served(old: Json, new: Json, pod: Json) -> Iterator[Json]:
    """Yield the ports of the new Service for which a pod was an endpoint. Clients know a port by its number or its name."""
    served = [each for each in _get_ports(old) if target_port(each, pod)]
    for port in _get_ports(new):
        same_number = any((each["port"], each["protocol"]) == (port["port"], port["protocol"]) for each in served)
        if same_number or any(each.get("name") == port.get("name") for each in served):
            yield port


def _get_ports(service: Json) -> list[Json]:
    return [{"protocol": "TCP"} | each for each in service["spec"].get("ports") or ()]
