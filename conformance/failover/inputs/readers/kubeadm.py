"""Reads the configurations of kubeadm, the kubelet and the scheduler."""

from __future__ import annotations

from collections.abc import Mapping

from kubeproof.conformance.failover.inputs.readers.addresses import parse_host
from kubeproof.conformance.failover.inputs.readers.facts import Extent, Facts, Machine, convert_variables
from kubeproof.conformance.failover.inputs.readers.texts import Field
from kubeproof.conformance.failover.inputs.records import ETCD, KUBELET, SERVING, Setting
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

SECTIONS = {
    API_SERVER: ("apiServer",),
    CONTROLLER_MANAGER: ("controllerManager",),
    SCHEDULER: ("scheduler",),
    ETCD: ("etcd", "local"),
}
"""Where a ClusterConfiguration has the flags of each component."""
KUBELET_FIELDS = {"nodeLeaseDurationSeconds": ("nodeLeaseDurationSeconds",), "feature-gates": ("featureGates",)}
SCHEDULER_FIELDS = {
    "leader-elect": ("leaderElection", "leaderElect"),
    "leader-elect-lease-duration": ("leaderElection", "leaseDuration"),
    "leader-elect-renew-deadline": ("leaderElection", "renewDeadline"),
    "leader-elect-retry-period": ("leaderElection", "retryPeriod"),
    "leader-elect-resource-name": ("leaderElection", "resourceName"),
    "leader-elect-resource-namespace": ("leaderElection", "resourceNamespace"),
    "kube-api-qps": ("clientConnection", "qps"),
    "profiles": ("profiles",),
    "extenders": ("extenders",),
}


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is one of these. Raises InvalidInput."""
    match document.get("kind").text:
        case "ClusterConfiguration" if document.get("apiVersion").text.partition("/")[0] in ("kubeadm.k8s.io", ""):
            read_cluster(facts, document)
            if not document.get("controlPlaneEndpoint"):
                facts.api_addresses.append(Setting("", document.source))
        case "InitConfiguration" | "JoinConfiguration":
            read_node(facts, document)
        case "KubeletConfiguration":
            read_kubelet(facts, document)
        case "KubeSchedulerConfiguration":
            read_scheduler(facts, document)
        case _:
            return False
    return True


def read_cluster(facts: Facts, configuration: Field) -> None:
    """Read a ClusterConfiguration. Raises InvalidInput."""
    facts.add_version(configuration.get("kubernetesVersion"))
    facts.add_api_address(configuration.get("controlPlaneEndpoint"))
    if endpoints := configuration.get("etcd", "external", "endpoints"):
        facts.add_flags(API_SERVER, {"etcd-servers": endpoints.setting})
    elif external := configuration.get("etcd", "external"):
        facts.add_gap(ETCD, f"the external etcd at {external.source}, which has no endpoints (write `etcd`)")
    else:
        facts.has_local_etcd = True
    for component, keys in SECTIONS.items():
        variables = convert_variables(component, configuration.get(*keys, "extraEnvs").read_entries())
        facts.add_flags(component, variables | configuration.get(*keys, "extraArgs").read_entries())


def read_node(facts: Facts, configuration: Field) -> None:
    """Read an InitConfiguration or a JoinConfiguration. Raises InvalidInput."""
    if patches := configuration.get("patches"):
        facts.add_gap("patches", f"the patches of kubeadm at {patches.source}")
    facts.add_flags(KUBELET, configuration.get("nodeRegistration", "kubeletExtraArgs").read_entries())
    local = configuration.get("localAPIEndpoint") or configuration.get("controlPlane", "localAPIEndpoint")
    if address := local.get("advertiseAddress"):
        name = configuration.get("nodeRegistration", "name").text
        facts.configured.append(Machine(name, address.source, {ETCD, *SERVING, KUBELET}, [parse_host(address.text)]))


def read_kubelet(facts: Facts, configuration: Field, machine: str = "") -> None:
    """Read a KubeletConfiguration."""
    _read_fields(facts, KUBELET, configuration, KUBELET_FIELDS, machine)


def read_scheduler(facts: Facts, configuration: Field, machine: str = "") -> None:
    """Read a KubeSchedulerConfiguration."""
    _read_fields(facts, SCHEDULER, configuration, SCHEDULER_FIELDS, machine)


def _read_fields(facts: Facts, component: str, configuration: Field, paths: Mapping[str, tuple[str, ...]], machine: str) -> None:
    if configuration:
        flags = {name: configuration.get(*keys).setting for name, keys in paths.items() if configuration.get(*keys)}
        # It is the file that the flag --config names, so that flag is no longer a gap.
        facts.add_flags(component, flags | {"config": Setting("", configuration.source)}, Extent.PATCH, machine)
