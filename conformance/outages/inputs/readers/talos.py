"""Reads the machine configuration of Talos: whole, as a patch of either kind, or inside talhelper's talconfig.yaml."""

import os
import re
from collections.abc import Sequence

from kubeproof.conformance.outages.inputs.flags import LIVENESS
from kubeproof.conformance.outages.inputs.readers import (
    authentication,
    kubeadm,
    registration,
    shapes,
    talos_kinds,
    talos_replacements,
)
from kubeproof.conformance.outages.inputs.readers.addresses import parse_host
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENCRYPTED,
    Extent,
    Facts,
    Machine,
    PatchFile,
    PatchScope,
    Provider,
    Switch,
    Tree,
    Value,
    add_source,
    convert_variables,
)
from kubeproof.conformance.outages.inputs.readers.shapes import ANY, ENTRIES, SCALAR, SWITCH, Shape
from kubeproof.conformance.outages.inputs.readers.texts import Field, nest
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, KUBELET, SERVING, Setting, Source, Timers
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

SECTIONS = {ETCD: "etcd", API_SERVER: "apiServer", CONTROLLER_MANAGER: "controllerManager", SCHEDULER: "scheduler"}
KINDS = {"KubeAPIServerConfig": API_SERVER, "KubeControllerManagerConfig": CONTROLLER_MANAGER, "KubeSchedulerConfig": SCHEDULER}
SESSION = Value(60, Source("network/operator/vip.go", default_of="Talos"))
KUBE_PRISM = add_source(
    {"kind": "local", "check": {"path": "tcp", "every": 20, "timeout": 15, "failures": 1}, "used-by": [*ELECTED]},
    Source("KubePrism in pkg/machinery/constants", default_of="Talos"),
)
"""The components use it too: it is the LocalEndpoint of controllers/secrets/root.go, which their kubeconfigs have."""
TELLING_KEY = re.compile(
    r"machine\.(type|certSANs|controlPlane|kubelet|pods|network|disks|install|files|time|sysctls|sysfs|registries|features|kernel"
    r"|node[A-Z]\w+|env|udev|logging|systemDiskEncryption|seccompProfiles|baseRuntimeSpecOverrides)"
    r"|cluster\.(controlPlane|network|apiServer|controllerManager|scheduler|etcd|proxy|discovery|coreDNS|\w+Manifests"
    r"|allowScheduling\w+|externalCloudProvider|adminKubeconfig)"
    r"|(machine|cluster)\.\$\$?patch"
)
"""Other tools have the keys `machine` and `cluster` too, but not with these inside."""
DIRECTIVES = frozenset(("$patch", "$$patch"))
PATCH_PATH = re.compile(r"/(machine|cluster)(/[^/]+){0,20}")
DECISIVE_PATH = re.compile(
    r"kubePrism|interfaces|extraArgs|extraConfig|nodeTaints|controlPlane|scheduler|allowScheduling|\benv\b|\bpods\b|zone"
    r"|(^|machine|cluster|type|features|network|kubelet|etcd|apiServer|controllerManager|nodeLabels)$"
    r"|^(config|variables)$|^config\.(nodeLease|featureGates|registerWith|leaderElection|clientConnection)|^variables\..*HTTP2"
)
"""A patch that deletes such a part, or a whole document, could change a failover."""
GENERATED = re.compile(r"(?=.*[a-z])(?=.*[A-Z])(?:[A-Za-z0-9+/_-]{43}=|[A-Za-z0-9+/]{400,}={0,2})")
"""An id of 32 bytes or a whole certificate, in base64. Different clusters may share a placeholder."""
_COMPONENT: dict[str, Shape] = {"image": SCALAR, "enabled": SWITCH, "env": ENTRIES, "extraArgs": ENTRIES}
_SCHEDULER: Shape = _COMPONENT | {"config": kubeadm.SCHEDULER_SHAPE}
_LINK: dict[str, Shape] = {"addresses": [SCALAR], "vip": {"ip": SCALAR}}
_INTERFACES: Shape = [_LINK | {"vlans": [_LINK]}]
_NODE: dict[str, Shape] = {"nodeLabels": {}, "nodeTaints": {}}
_WORKER_TYPES = ("worker", "join")
_SCHEDULABLE = "schedulable-control-plane"
_SCHEDULING: dict[str, Shape] = {"allowSchedulingOnControlPlanes": SWITCH, "allowSchedulingOnMasters": SWITCH}
CONFIGURATION_SHAPE: Shape = {
    "machine": _NODE
    | {
        "type": SCALAR,
        "network": {"hostname": SCALAR, "interfaces": _INTERFACES},
        "controlPlane": {"controllerManager": {"disabled": SWITCH}, "scheduler": {"disabled": SWITCH}},
        "kubelet": {"image": SCALAR, "extraArgs": ENTRIES, "extraConfig": kubeadm.KUBELET_SHAPE},
        "env": ENTRIES,
        "features": {"kubePrism": {"enabled": SWITCH}},
        "pods": [ANY],
    },
    "cluster": _SCHEDULING
    | dict.fromkeys(SECTIONS.values(), _COMPONENT)
    | {"scheduler": _SCHEDULER, "controlPlane": {"endpoint": SCALAR}, "inlineManifests": ANY},
}
_OPERATIONS: Shape = [{"op": SCALAR, "path": SCALAR, "value": ANY}]
_PATCHES: dict[str, Shape] = {"inlinePatch": CONFIGURATION_SHAPE, "configPatches": _OPERATIONS, "patches": [SCALAR]}
_GROUP: dict[str, Shape] = _NODE | _PATCHES | {"networkInterfaces": _INTERFACES}
TALHELPER_SHAPE: Shape = {
    **_SCHEDULING,
    **_PATCHES,
    "kubernetesVersion": SCALAR,
    "endpoint": SCALAR,
    "nodes": [_GROUP | {"hostname": SCALAR, "ipAddress": SCALAR, "controlPlane": SWITCH}],
    "controlPlane": _GROUP,
    "worker": _GROUP,
}


def read(facts: Facts, document: Field) -> bool:
    """Read a document if it is one of Talos. Raises InvalidInput."""
    keys = {*document.list_keys()}
    inner = [f"{outer}.{key}" for outer in ("machine", "cluster") for key in document.get(outer).list_keys()]
    kind = document.get("kind").text
    is_directive = bool(keys & DIRECTIVES) and document.get("version").text in ("", "v1alpha1")
    is_telling = is_directive or any(map(TELLING_KEY.fullmatch, inner))
    if keys <= {"version", "debug", "persist", "machine", "cluster", "sops", *DIRECTIVES} and is_telling:
        _read_configuration(facts, document)
    elif {"clusterName", "nodes", "endpoint"} <= keys:
        shapes.check(facts, document, TALHELPER_SHAPE)
        _read_talhelper(facts, document)
    elif any(PATCH_PATH.fullmatch(operation.get("path").text) for operation in document.list_items()):
        shapes.check(facts, document, _OPERATIONS)
        _read_operations(facts, document.list_items())
    elif kind in ("Layer2VIPConfig", "HCloudVIPConfig"):
        shapes.check(facts, document, {"name": SCALAR})
        _read_vip(facts, document.get("name"))
    elif kind == "KubePrismConfig":
        _set_key(facts, "node-endpoint", KUBE_PRISM, document.source, is_patch=True)
    elif kind in KINDS:
        shapes.check(facts, document, _COMPONENT | {"config": kubeadm.SCHEDULER_SHAPE, "startupProbes": SWITCH})
        _read_component(facts, KINDS[kind], document, Extent.PATCH, "")
        if KINDS[kind] == API_SERVER:
            _read_probes(facts, document)
    elif not talos_kinds.is_talos(document):
        return False
    elif kind == "KubeletConfig":
        shapes.check(facts, document, {"image": SCALAR, "extraArgs": ENTRIES, "config": kubeadm.KUBELET_SHAPE})
        machine = Machine("", document.source)
        if taints := _read_kubelet(facts, document, document.get("config"), machine):
            registration.register(facts, machine, taints)
        if machine.zone:
            facts.unplaced_zones.setdefault(machine.zone, machine.source)
    elif kind == "EnvironmentConfig":
        shapes.check(facts, document, {"variables": ENTRIES})
        facts.add_flags(KUBELET, convert_variables(KUBELET, document.get("variables").read_entries()))
    elif not (authentication.read(facts, document) or talos_kinds.note_unread(facts, document)):
        return False
    for part in document.walk():
        path = ".".join(map(str, part.keys))
        directive = part.get("$patch") or part.get("$$patch")  # talhelper substitutes variables, so the sign is doubled.
        if (directive.text == "delete" or directive.is_encrypted) and DECISIVE_PATH.search(path):
            facts.add_gap("patches", f"the deletion at {directive.source} (give the patched configuration)")
    facts.keys.setdefault("distribution", Value("talos", document.source))
    facts.has_local_etcd = True
    return True


def _read_configuration(facts: Facts, document: Field) -> None:
    own = document.get("machine")
    cluster = document.get("cluster")
    if own.get("type").is_encrypted:  # Not even a worker can be told from a control-plane node.
        facts.add_gap(ENCRYPTED, f"the configuration at {document.source}, {shapes.IS_ENCRYPTED}")
        return
    shapes.check(facts, document, CONFIGURATION_SHAPE)
    talos_replacements.note_settings(facts, document)
    identities = filter(GENERATED.fullmatch, (cluster.get("id").text, cluster.get("ca", "crt").text))
    facts.identity = next(identities, facts.identity)
    is_whole = bool(own.get("type") and cluster.get("controlPlane"))
    machine = Machine(own.get("network", "hostname").text, document.source, {KUBELET})
    _read_interfaces(facts, own.get("network", "interfaces"), machine)
    is_worker = own.get("type").text in _WORKER_TYPES
    if not is_worker:
        for component, key in SECTIONS.items():
            if own.get("controlPlane", key, "disabled").text != "true":
                machine.runs.add(component)
            _read_component(facts, component, cluster.get(key), Extent.WHOLE if is_whole else Extent.PATCH, machine.name)
    if own.get("type") or own.get("controlPlane"):
        facts.configured.append(machine)
    facts.add_flags(KUBELET, convert_variables(KUBELET, own.get("env").read_entries()), machine=machine.name)
    taints = _read_kubelet(facts, own.get("kubelet"), own.get("kubelet", "extraConfig"), machine)
    taints += _read_node_keys(facts, own, machine)
    if not (own.get("type") and (machine.name or machine.addresses)):
        registration.note_unplaced_zone(facts, machine, own.get("nodeLabels"))
    if taints or is_whole:  # A patch without a type may be for any machine.
        registration.register(facts, machine if own.get("type") else Machine(machine.name, machine.source), taints)
    facts.add_api_address(cluster.get("controlPlane", "endpoint"))
    if not is_worker:
        _read_scheduling(facts, cluster, is_patch=not is_whole)
        if is_whole and not any(map(cluster.get, _SCHEDULING)):  # The default, with which another machine may disagree.
            facts.switches.setdefault(_SCHEDULABLE, {}).setdefault(Switch(is_patch=False, is_on=False), document.source)
    if not is_whole and (machine.name or machine.addresses):
        _note_switches(facts, document, PatchScope(document.source, machine))
    prism = own.get("features", "kubePrism", "enabled")
    if prism.text == "true":
        _set_key(facts, "node-endpoint", KUBE_PRISM | {"kind": Value("local", prism.source)}, prism.source, is_patch=not is_whole)
    elif prism.text == "false" or (is_whole and not prism):
        _set_key(facts, "node-endpoint", Value(None, prism.source), prism.source, is_patch=not is_whole)
    for manifest in (*own.get("pods").list_items(), *cluster.get("inlineManifests").list_items()):
        talos_kinds.note_webhooks(facts, manifest.get("contents"))
        if "kube-vip" in manifest.text:
            facts.add_gap("files", f"kube-vip at {manifest.source} (give its manifest as a file)")


def _set_key(facts: Facts, key: str, value: Tree | Value, source: Source, *, is_patch: bool) -> None:
    """A patch overrides its base, whichever of them is read first. long_form.py reports equals that disagree."""
    switch = Switch(is_patch, is_on=not isinstance(value, Value) or bool(value.content))
    switches = facts.switches.setdefault(key, {})
    switches.setdefault(switch, source)
    if switch == max(switches):
        facts.keys[key] = value


def _read_kubelet(facts: Facts, section: Field, configuration: Field, machine: Machine) -> list[Setting]:
    """Note the version, the flags and the labels of a kubelet, and return its taints."""
    facts.add_version(section.get("image"), machine.name, [KUBELET])
    flags = section.get("extraArgs").read_entries()
    facts.add_flags(KUBELET, flags, machine=machine.name)
    kubeadm.read_kubelet(facts, configuration, machine.name)
    taints = registration.read_kubelet_flags(facts, machine, flags)
    return taints + registration.list_taints(configuration.get("registerWithTaints"))


def _read_node_keys(facts: Facts, owner: Field, machine: Machine) -> list[Setting]:
    """Note the `nodeLabels` of a machine, and return its `nodeTaints`."""
    registration.add_mapped_labels(facts, machine, owner.get("nodeLabels"))
    return registration.list_mapped_taints(owner.get("nodeTaints"))


def _read_component(facts: Facts, component: str, section: Field, extent: Extent, machine: str) -> None:
    if component != ETCD:
        facts.add_version(section.get("image"), machine, [component])
    if component == SCHEDULER:
        kubeadm.read_scheduler(facts, section.get("config"), machine)
    if section.get("enabled").text == "false":
        facts.add_gap("roles", f"the machines on which {section.source} disables {component} (write `machines`)")
    for authorizer in section.get("authorizationConfig").list_items():
        if authorizer.get("webhook"):
            facts.add_gap(
                "authorizationConfig", f"the authorizer at {authorizer.source}, which makes requests wait for a webhook"
            )
    flags = convert_variables(component, section.get("env").read_entries()) | section.get("extraArgs").read_entries()
    facts.add_flags(component, flags, extent, machine)


def _read_probes(facts: Facts, document: Field) -> None:
    """Read KubeAPIServerConfig, with which the API server has kubeadm's probes by default (talos#13544)."""
    switch = document.get("startupProbes")
    if switch.text == "false":
        facts.add_flags(API_SERVER, {LIVENESS: Setting("never", switch.source)}, Extent.PATCH)
    else:
        facts.add_flags(API_SERVER, {LIVENESS: Setting(f"{Timers().liveness:g}s", document.source)})


def _read_scheduling(facts: Facts, cluster: Field, *, is_patch: bool) -> None:
    if allowed := cluster.get("allowSchedulingOnControlPlanes") or cluster.get("allowSchedulingOnMasters"):
        value = Value(allowed.text == "true", allowed.source)
        _set_key(facts, _SCHEDULABLE, value, allowed.source, is_patch=is_patch)


def _read_interfaces(facts: Facts, interfaces: Field, machine: Machine) -> None:
    for link in interfaces.walk():
        for address in link.get("addresses").list_items():
            if not machine.addresses:
                machine.address_source = address.source
            machine.addresses.append(parse_host(address.text))
        if link.get("vip"):
            _read_vip(facts, link.get("vip", "ip"))


def _read_vip(facts: Facts, address: Field) -> None:
    keys = {"kind": Value("etcd-session", address.source), "election": {"lease-duration": SESSION}}
    facts.elected.append(Provider(address.source, keys, [parse_host(address.text)]))


def _read_operations(facts: Facts, operations: Sequence[Field]) -> None:
    """Read each operation of a JSON patch as the document that it adds."""
    additions = []
    for operation in operations:
        path = operation.get("path").text
        if added := _convert_addition(operation):
            _read_configuration(facts, added)
            additions.append((operation, added))
        elif DECISIVE_PATH.search(path) or (operation.get("op").text != "remove" and "admissionControl" not in path):
            facts.add_gap("patches", f"the operation at {operation.source} (give the patched configuration)")
    talos_replacements.note_operations(facts, additions)


def _convert_addition(operation: Field) -> Field | None:
    """Return the document that an operation of a JSON patch adds, or None if it adds nothing."""
    path = operation.get("path").text
    if operation.get("op").text not in ("add", "replace") or not PATCH_PATH.fullmatch(path):
        return None
    keys = [key.replace("~1", "/") for key in path.split("/")[1:]]
    return operation.rewrite(nest(keys, operation.get("value").value))


def _read_talhelper(facts: Facts, document: Field) -> None:
    facts.add_version(document.get("kubernetesVersion"))
    facts.add_api_address(document.get("endpoint"))
    _read_scheduling(facts, document, is_patch=False)
    talos_replacements.note_settings(facts, document.rewrite({"cluster": {key: document.get(key).value for key in _SCHEDULING}}))
    for manifest in document.get("inlineManifests").list_items():
        talos_kinds.note_webhooks(facts, manifest.get("contents"))
    machines = []
    owners = [(document, PatchScope(document.source))]
    for key in ("controlPlane", "worker"):
        owners.append((document.get(key), PatchScope(document.get(key).source, group=key)))
    for node in document.get("nodes").list_items():
        machine = Machine(node.get("hostname").text, node.source, {KUBELET}, [parse_host(node.get("ipAddress").text)])
        if node.get("controlPlane").text == "true":
            machine.runs |= {ETCD, *SERVING}
        interfaces = node.get("networkInterfaces") or document.get("controlPlane", "networkInterfaces")
        _read_interfaces(facts, interfaces, machine)
        group = document.get("controlPlane" if API_SERVER in machine.runs else "worker")
        registration.register(facts, machine, [*_read_node_keys(facts, group, machine), *_read_node_keys(facts, node, machine)])
        machines.append(machine)
        owners.append((node, PatchScope(node.source, machine)))
    if other := facts.counts.get("control-plane"):
        facts.add_gap("clusters", f"several control planes, at {other.source} and {document.source} (give one)")
    facts.configured += machines
    facts.counts["control-plane"] = Value(sum(API_SERVER in machine.runs for machine in machines), document.get("nodes").source)
    for owner, scope in owners:
        own = {key: owner.get(key).value for key in _NODE} | {"network": {"interfaces": owner.get("networkInterfaces").value}}
        talos_replacements.note_settings(facts, owner.rewrite({"machine": own}))
        for patch in (owner.get("inlinePatch"), owner.get("configPatches")):
            read(facts, patch)
            check_patch(facts, patch, scope)
        for patch in owner.get("patches").list_items():
            if patch.text.startswith("@"):
                path = os.path.normpath(os.path.join(os.path.dirname(document.origin.file), patch.text[1:]))
                facts.patches.append(PatchFile(path, scope._replace(source=patch.source)))
            else:
                facts.embedded.append(patch.open())
                facts.patch_texts.append((patch.open(), scope))


def check_patch(facts: Facts, patch: Field, scope: PatchScope) -> None:
    """Note what a patch of talhelper sets for only some nodes, since each patch is read as if it were for all."""
    if scope.node and re.search("extraArgs|extraConfig", patch.text):
        facts.add_gap("patches", f"the flags of the single node at {scope.source} (give the generated configurations)")
    if scope.node or scope.group:
        for part in patch.list_items():
            _note_switches(facts, _convert_addition(part) or part, scope)


def _note_switches(facts: Facts, document: Field, scope: PatchScope) -> None:
    """Note whether a document for only some nodes sets KubePrism, or scheduling on control-plane nodes."""
    if document.get("kind").text == "KubePrismConfig":
        facts.partial_patches.setdefault("node-endpoint", []).append(scope)
    switches = [("node-endpoint", document.get("machine", "features", "kubePrism", "enabled"))]
    if document.get("machine", "type").text not in _WORKER_TYPES:
        switches += [(_SCHEDULABLE, document.get("cluster", name)) for name in _SCHEDULING]
    for key, switch in switches:
        if switch:
            facts.partial_patches.setdefault(key, []).append(scope)
