"""Finds the pods that are no endpoints of a Service: they lack its named ports, or a release changes selectors or labels.

A Service is updated immediately, while its pods are replaced gradually. So renaming a label or a target port causes an outage,
even though both versions are consistent in themselves. For `kubeproof manifests --from`, `find_reroutings` marks such Services.
The search then counts only the pods that have the required ports, and reports an outage even for a single replica.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.label_index import LabelIndex
from kubeproof.conformance.manifests.model.cluster.workloads import Workload, get_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import get_mapping
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.apiserver.label_selectors import NOTHING, selector_of
from kubeproof.impl.apiserver.selectors import Selector
from kubeproof.impl.controllers.services import target_port


class Rerouting(NamedTuple):
    """The change of a Service that loses pods: old ones as soon as it is applied, or the new ones that replace them."""

    ports: tuple[Json, ...]
    """The ports that had endpoints, and whose named target some of these pods lack. Only a pod with all of them counts."""

    def serves(self, pod: Json) -> bool:
        """Whether a pod has the ports."""
        return all(target_port(port, pod) for port in self.ports)


class Routes:
    """Finds the workloads whose pods a Service selects, but does not serve."""

    def __init__(self, workloads: Iterable[Workload]) -> None:
        self._by_labels = LabelIndex(
            (workload, workload.ref.namespace, _get_labels(version)) for workload in workloads for version in workload.versions
        )

    def find_portless(self, service: Json) -> set[Workload]:
        """Return the selected workloads that get no traffic, since only others have the named ports of a Service.

        The EndpointSlice controller skips a port that a pod lacks (getEndpointPorts). Clients of a headless Service need no port.
        """
        ports = _get_ports(service)
        is_named = all(isinstance(port.get("targetPort"), str) for port in ports)
        if not is_named or service["spec"].get("clusterIP") == "None":
            return set()
        selected = {workload for workload in self._select(service) if not workload.is_recurring}
        serving = set()
        for workload in selected:
            pods = [get_pod_template(version) for version in workload.versions if selects(service, version)]
            if any(target_port(port, pod) for pod in pods for port in ports):
                serving.add(workload)
        return selected - serving if serving else set()

    def find_reroutings(self, old: Mapping[Ref, Json], services: Iterable[Json]) -> Iterator[tuple[Ref, Rerouting]]:
        """Yield the Services that lose pods by a change: by their selector or ports, or by the labels or ports of the pods."""
        for service in services:
            ref = make_ref(service)
            if ref not in old:
                continue
            is_rerouted = False
            ports: list[Json] = []
            for workload in self._select(old[ref]):
                if not workload.installed or not selects(old[ref], workload.installed):
                    continue
                is_rerouted |= workload.updated is None or not all(selects(service, version) for version in workload.versions)
                pods = [get_pod_template(version) for version in workload.versions]
                for port in _find_served(old[ref], service, pods[0]):
                    if port not in ports and not all(target_port(port, pod) for pod in pods):
                        ports.append(port)
            if is_rerouted or ports:
                yield ref, Rerouting(tuple(ports))

    def _select(self, service: Json) -> list[Workload]:
        return self._by_labels.select(_read_selector(service), service["metadata"]["namespace"])


def _read_selector(service: Json) -> Selector:
    """Return what a Service requires of a template. Labels that a StatefulSet adds to its pods are assumed to match."""
    selector = service["spec"].get("selector")
    if not selector:
        return NOTHING
    return selector_of(
        {"matchLabels": {key: value for key, value in selector.items() if "statefulset.kubernetes.io/" not in key}}
    )


def selects(service: Json, workload: Json) -> bool:
    """Whether a Service selects the pods of a workload."""
    is_same_namespace = service["metadata"]["namespace"] == workload["metadata"]["namespace"]
    return is_same_namespace and _read_selector(service).matches(_get_labels(workload))


def _get_labels(workload: Json) -> Mapping[str, str]:
    return get_mapping(find_pod_template(workload), "metadata", "labels")


def _find_served(old: Json, new: Json, pod: Json) -> Iterator[Json]:
    """Yield the ports of the new Service for which a pod was an endpoint. Clients know a port by its number or its name."""
    served = [former for former in _get_ports(old) if target_port(former, pod)]
    for port in _get_ports(new):
        same_number = any((former["port"], former["protocol"]) == (port["port"], port["protocol"]) for former in served)
        if same_number or any(former.get("name") == port.get("name") for former in served):
            yield port


def _get_ports(service: Json) -> list[Json]:
    return [{"protocol": "TCP"} | port for port in service["spec"].get("ports") or ()]
