"""Reads the configurations of kubeadm, the kubelet and the scheduler."""

import re
from collections.abc import Mapping

from kubeproof.conformance.outages.inputs.readers import registration, shapes
from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import Extent, Facts, Machine, convert_variables
from kubeproof.conformance.outages.inputs.readers.shapes import ANY, ENTRIES, SCALAR, SWITCH, TAINTS, Shape
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.outages.inputs.records import ETCD, KUBELET, SERVING, Setting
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
SETS_UP_COMPONENT = re.compile(r"control-plane(/.*)?|etcd(/local|-join)?|control-plane-(join/etcd|prepare/control-plane)")
USUAL_TAINT = "node-role.kubernetes.io/control-plane:NoSchedule"
ASSUMED_GATES = ("EtcdLearnerMode", "ControlPlaneKubeletLocalMode")
"""The procedures and the check of versions rely on these feature gates of kubeadm, in the releases that turn them on."""
_COMPONENT: Shape = {"extraArgs": ENTRIES, "extraEnvs": ENTRIES}
_LOCAL_ENDPOINT: Shape = {"advertiseAddress": SCALAR}
CLUSTER_SHAPE: Shape = {
    "kubernetesVersion": SCALAR,
    "controlPlaneEndpoint": SCALAR,
    "featureGates": dict.fromkeys(ASSUMED_GATES, SWITCH),
    "etcd": {"local": _COMPONENT, "external": {"endpoints": [SCALAR]}},
    **dict.fromkeys(("apiServer", "controllerManager", "scheduler"), _COMPONENT),
}
NODE_SHAPE: Shape = {
    "patches": {},
    "nodeRegistration": {"name": SCALAR, "kubeletExtraArgs": ENTRIES, "taints": TAINTS},
    "localAPIEndpoint": _LOCAL_ENDPOINT,
    "controlPlane": {"localAPIEndpoint": _LOCAL_ENDPOINT},
    "skipPhases": [SCALAR],
}
KUBELET_SHAPE: Shape = {
    "nodeLeaseDurationSeconds": SCALAR,
    "featureGates": {shapes.OTHERS: shapes.ANY},
    "registerWithTaints": TAINTS,
}
SCHEDULER_SHAPE: Shape = {
    "leaderElection": {keys[1]: SCALAR for keys in SCHEDULER_FIELDS.values() if keys[0] == "leaderElection"},
    "clientConnection": {"qps": SCALAR},
    "profiles": ANY,
    "extenders": ANY,
}


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is one of these. Raises InvalidInput."""
    match kind := document.get("kind").text:
        case "ClusterConfiguration" if document.get("apiVersion").text.partition("/")[0] in ("kubeadm.k8s.io", ""):
            shapes.check(facts, document, CLUSTER_SHAPE)
            read_cluster(facts, document)
            if not document.get("controlPlaneEndpoint"):
                facts.api_addresses.append(Setting("", document.source))
        case "InitConfiguration" | "JoinConfiguration":
            shapes.check(facts, document, NODE_SHAPE)
            read_node(facts, document, is_server=kind == "InitConfiguration" or "controlPlane" in document.list_keys())
        case "KubeletConfiguration":
            shapes.check(facts, document, KUBELET_SHAPE)
            read_kubelet(facts, document)
            if taints := registration.list_taints(document.get("registerWithTaints")):
                registration.register(facts, Machine("", document.source), taints)
        case "KubeSchedulerConfiguration":
            shapes.check(facts, document, SCHEDULER_SHAPE)
            read_scheduler(facts, document)
        case "UpgradeConfiguration":
            # Its other keys are timeouts and checks of the tool.
            return not any(document.get(step, key) for step in ("apply", "node") for key in ("patches", "skipPhases"))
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
    for name in ASSUMED_GATES:
        if (gate := configuration.get("featureGates", name)).text == "false":
            facts.add_gap(name, f"kubeadm without the feature gate {name}, at {gate.source}")
    for component, keys in SECTIONS.items():
        variables = convert_variables(component, configuration.get(*keys, "extraEnvs").read_entries())
        facts.add_flags(component, variables | configuration.get(*keys, "extraArgs").read_entries())


def read_node(facts: Facts, configuration: Field, *, is_server: bool) -> None:
    """Read an InitConfiguration or a JoinConfiguration. Raises InvalidInput."""
    if patches := configuration.get("patches"):
        facts.add_gap("patches", f"the patches of kubeadm at {patches.source}")
    node = configuration.get("nodeRegistration")
    flags = node.get("kubeletExtraArgs").read_entries()
    facts.add_flags(KUBELET, flags)
    machine = Machine(node.get("name").text, configuration.source, {ETCD, *SERVING, KUBELET} if is_server else {KUBELET})
    local = configuration.get("localAPIEndpoint") or configuration.get("controlPlane", "localAPIEndpoint")
    if address := local.get("advertiseAddress"):
        machine = Machine(machine.name, address.source, {ETCD, *SERVING, KUBELET}, [parse_host(address.text)])
        facts.configured.append(machine)
    skipped = {phase.text: phase.source for phase in configuration.get("skipPhases").list_items()}
    for phase, source in skipped.items():
        if SETS_UP_COMPONENT.fullmatch(phase):
            facts.add_gap("roles", f"the components that kubeadm skips at {source} (write `machines`)")
    listed = registration.list_taints(node.get("taints"))
    taints = [taint for taint in listed if not (is_server and taint.text == USUAL_TAINT)]
    # A list without the usual taint removes it, even an empty one, whereas null keeps it.
    replaces_default = node.get("taints").value is not None and taints == listed
    replaces_default |= any(phase.endswith("mark-control-plane") for phase in skipped)
    taints += registration.read_kubelet_flags(facts, machine, flags)
    if configuration:
        registration.register(facts, machine, taints, replaces_default=replaces_default)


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
