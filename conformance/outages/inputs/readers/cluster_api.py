"""Reads Cluster API's KubeadmControlPlane, with the Cluster and the MachineDeployments that come with it."""

import re

from kubeproof.conformance.outages.inputs.readers import kubeadm, shapes
from kubeproof.conformance.outages.inputs.readers.facts import MACHINE_ZONES, PROVIDED, Facts, FailureDomains, Value
from kubeproof.conformance.outages.inputs.readers.shapes import ANY, SCALAR, Shape
from kubeproof.conformance.outages.inputs.readers.texts import Field, has_variable
from kubeproof.conformance.outages.inputs.records import Source

ONE_REPLICA = Value(1, Source("spec.replicas", default_of="Cluster API"))
ONE_SURGE = Value(1, Source("maxSurge", default_of="Cluster API"))
DECISIVE_FILE = re.compile(r"/manifests/|kube-vip.*\.ya?ml|haproxy\.cfg|keepalived\.conf|scheduler.*\.ya?ml")
DECISIVE_COMMAND = re.compile(r"manifest (pod|daemonset)|haproxy|keepalived|manifests/(etcd|kube-(apiserver|controller|sched))")
_STRATEGY: Shape = {"rollingUpdate": {"maxSurge": SCALAR}}
_PLANE: Shape = {
    "replicas": SCALAR,
    "version": SCALAR,
    "rolloutStrategy": _STRATEGY,
    "rollout": {"strategy": _STRATEGY},
    "kubeadmConfigSpec": {
        "clusterConfiguration": kubeadm.CLUSTER_SHAPE,
        "initConfiguration": kubeadm.NODE_SHAPE,
        "joinConfiguration": kubeadm.NODE_SHAPE,
        "files": [{"path": SCALAR, "content": SCALAR, "encoding": SCALAR}],
        # Commands are only searched for words, and YAML reads one with a colon as a mapping.
        "preKubeadmCommands": ANY,
        "postKubeadmCommands": ANY,
    },
}
_WORKERS: Shape = {"replicas": SCALAR, "failureDomains": [SCALAR], "template": {"spec": {"failureDomain": SCALAR}}}
_GROUPS: Shape = [{"replicas": SCALAR}]
_REFERENCE: Shape = {"kind": SCALAR, "name": SCALAR}
_OPERATION: Shape = {"path": SCALAR, "value": ANY, "valueFrom": {"template": SCALAR}}
SPECS: dict[str, Shape] = {
    "KubeadmControlPlane": _PLANE,
    "KubeadmControlPlaneTemplate": {"template": {"spec": _PLANE}},
    "KubeadmConfigTemplate": {"template": {"spec": {"joinConfiguration": kubeadm.NODE_SHAPE}}},
    "MachineDeployment": _WORKERS,
    "MachinePool": _WORKERS,
    "Cluster": {
        "controlPlaneEndpoint": {"host": SCALAR},
        "controlPlaneRef": {},
        "topology": {
            "class": SCALAR,
            "classRef": {"name": SCALAR},
            "version": SCALAR,
            "controlPlane": {"replicas": SCALAR},
            "workers": {"machineDeployments": _GROUPS, "machinePools": _GROUPS},
        },
    },
    "ClusterClass": {
        "infrastructure": {},
        "controlPlane": {"ref": _REFERENCE, "templateRef": _REFERENCE},
        "patches": [{"external": ANY, "definitions": [{"selector": {"kind": SCALAR}, "jsonPatches": [_OPERATION]}]}],
    },
}
"""The shape of `spec` for each kind. That of an infrastructure provider's cluster is any mapping."""


def read(facts: Facts, document: Field) -> bool:
    """Read an object if it says something about the control plane. Raises InvalidInput."""
    group = document.get("apiVersion").text.partition("/")[0]
    spec = document.get("spec")
    match document.get("kind").text:
        case "KubeadmControlPlane":
            _read_control_plane(facts, spec)
            # A patch for kustomize has no version, and leaves the number to its base.
            if spec.get("replicas") or spec.get("version"):
                _count_control_plane(facts, spec.get("replicas"))
        case "KubeadmControlPlaneTemplate":
            _read_control_plane(facts, spec.get("template", "spec"))
        case "KubeadmConfigTemplate":
            kubeadm.read_node(facts, spec.get("template", "spec", "joinConfiguration"), is_server=False)
        case "MachineDeployment" | "MachinePool" if group.endswith("cluster.x-k8s.io"):
            _count_workers(facts, spec.get("replicas"))
            _note_zones(facts, spec.get("failureDomains") or spec.get("template", "spec", "failureDomain"))
        case "MachineHealthCheck" if group == "cluster.x-k8s.io":
            facts.assumptions.append(f"the MachineHealthCheck at {document.source} is not timed: describe it with `fencing`")
        case "Cluster" if group == "cluster.x-k8s.io":
            _read_cluster(facts, spec)
        case "ClusterClass" if group == "cluster.x-k8s.io":
            if infrastructure := spec.get("infrastructure"):
                facts.add_api_address(infrastructure.rewrite(PROVIDED))
        case kind if kind.endswith("Cluster") and group == "infrastructure.cluster.x-k8s.io":
            facts.add_api_address(spec.get("controlPlaneEndpoint", "host") or document.rewrite(PROVIDED))
            shapes.check(facts, spec.get("controlPlaneEndpoint"), {"host": SCALAR})
            _note_zones(facts, spec.get("failureDomains"))
            _count_domains(facts, spec.get("failureDomains"))
        case _:
            return False
    shapes.check(facts, document, {"spec": SPECS.get(document.get("kind").text, {})})
    return True


def check_references(facts: Facts, documents: list[Field]) -> None:
    """Note a Cluster whose control plane is not among the documents, and several control planes."""
    planes = [document for document in documents if document.get("kind").text.startswith("KubeadmControlPlane")]
    if len({plane.get("metadata", "name").text for plane in planes}) > 1:
        facts.add_gap("clusters", f"several control planes, at {planes[0].source} and {planes[-1].source} (give one)")
    for document in documents:
        if not planes and (reference := document.get("spec", "controlPlaneRef")):
            facts.add_gap("Cluster", f"the control plane that {reference.source} refers to (add its KubeadmControlPlane)")


def _read_cluster(facts: Facts, spec: Field) -> None:
    facts.add_api_address(spec.get("controlPlaneEndpoint", "host"))
    if topology := spec.get("topology"):
        facts.add_version(topology.get("version"))
        _count_control_plane(facts, topology.get("controlPlane", "replicas"))
        for key in ("machineDeployments", "machinePools"):
            for group in topology.get("workers", key).list_items():
                _count_workers(facts, group.get("replicas"))


def _read_control_plane(facts: Facts, spec: Field) -> None:
    facts.add_version(spec.get("version"))
    _read_rollout(facts, spec)
    configuration = spec.get("kubeadmConfigSpec")
    kubeadm.read_cluster(facts, configuration.get("clusterConfiguration"))
    for key in ("initConfiguration", "joinConfiguration"):
        kubeadm.read_node(facts, configuration.get(key), is_server=True)
    for file in configuration.get("files").list_items():
        if "AuthenticationConfiguration" in file.get("content").text:
            facts.embedded.append(file.get("content").open())
        elif not DECISIVE_FILE.search(file.get("path").text):
            _check_command(facts, file.get("content"))
        elif file.get("content") and not file.get("encoding"):
            facts.embedded.append(file.get("content").open())
        else:
            facts.add_gap("files", f"the file at {file.source}, whose content is encoded or elsewhere")
    for key in ("preKubeadmCommands", "postKubeadmCommands"):
        for command in configuration.get(key).list_items():
            _check_command(facts, command)


def _read_rollout(facts: Facts, spec: Field) -> None:
    """Choose the procedure by maxSurge, which v1beta2 has moved. A document without it may be a patch of one that has it."""
    given = (spec.get("rolloutStrategy") or spec.get("rollout", "strategy")).get("rollingUpdate", "maxSurge")
    surge = facts.read_number("maxSurge", given.setting if given else None, ONE_SURGE)
    if given or "replacement" not in facts.keys:
        facts.keys["replacement"] = Value("cluster-api" if surge.content else "cluster-api-surge-0", surge.source)


def _note_zones(facts: Facts, domains: Field) -> None:
    if domains:
        facts.add_gap(MACHINE_ZONES, f"the failure domains at {domains.source} (write `zones`)")


def _count_domains(facts: Facts, domains: Field) -> None:
    """Providers have a mapping or a list. Some mark the domains of the control plane, and the others let it use all."""
    entries = [*map(domains.get, domains.list_keys())] or domains.list_items()
    if len(entries) > 1 or (isinstance(domains.value, str) and has_variable(domains.text)):
        marks = [entry.get("controlPlane").text for entry in entries]
        facts.failure_domains.append(FailureDomains(marks.count("true") if any(marks) else len(entries), domains.source))


def _check_command(facts: Facts, command: Field) -> None:
    if DECISIVE_COMMAND.search(command.text):
        facts.add_gap("commands", f"the commands at {command.source}, which may change the endpoint or a static pod")


def _count_control_plane(facts: Facts, replicas: Field) -> None:
    if not has_variable(replicas.text):
        facts.counts["control-plane"] = facts.read_number("replicas", replicas.setting if replicas else None, ONE_REPLICA)


def _count_workers(facts: Facts, replicas: Field) -> None:
    if has_variable(replicas.text):
        facts.assumptions.append(f"the workers at {replicas.source} are not counted, since their number is a variable")
        return
    count = facts.read_number("replicas", replicas.setting if replicas else None, ONE_REPLICA)
    if before := facts.counts.get("workers"):
        count = Value(before.content + count.content, before.source)
    facts.counts["workers"] = count
