"""Reads Nodes and the pods of the control plane, from a dump or from the files of static pods."""

import re
from collections.abc import Sequence
from math import ceil
from typing import Any

from kubeproof.conformance.outages.inputs.flags import LIVENESS, PROBE
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD
from kubeproof.conformance.outages.inputs.liveness import PROBE_PERIOD_S, PROBE_TIMEOUT_S
from kubeproof.conformance.outages.inputs.readers import k3s, kube_vip, shapes
from kubeproof.conformance.outages.inputs.readers.addresses import LOCALHOST, parse_host, parse_hosts
from kubeproof.conformance.outages.inputs.readers.facts import (
    Extent,
    Facts,
    Machine,
    Value,
    convert_variables,
    name_program,
    read_command,
)
from kubeproof.conformance.outages.inputs.readers.installers import OTHER_STORE
from kubeproof.conformance.outages.inputs.readers.texts import Field
from kubeproof.conformance.outages.inputs.records import ENDPOINT, ETCD, KUBELET, SERVING, Setting, Shutdown
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import OLD_ZONE
from kubeproof.conformance.systems.kubernetes.node_losses import ETCD_PODS, find_control_plane
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.controllers.zones import EXCLUDED

NAMESPACES = re.compile(r"kube-system|openshift-(etcd|kube-(apiserver|controller-manager|scheduler))")
"""A pod of etcd in another namespace is a workload."""
PROXIES = {"haproxy", "keepalived", "nginx-proxy"}
GENERATED = re.compile(r"/var/lib/rancher/rke2/server/db/etcd/config")
"""RKE2 writes this file from the options that its Node shows."""


def find_component(pod: Field) -> tuple[str, Field] | None:
    """Return the part of the control plane that a static pod runs, with its container."""
    owners = {owner.get("kind").text for owner in pod.get("metadata", "ownerReferences").list_items()}
    namespace = pod.get("metadata", "namespace").text
    if not namespace and (pod.get("spec", "hostNetwork").value or pod.get("metadata", "name").text in SERVING):
        namespace = "kube-system"  # The file of a static pod needs none.
    if not NAMESPACES.fullmatch(namespace) or owners - {"Node"}:
        return None
    containers = pod.get("spec", "containers").list_items()
    for container in containers:
        names = name_program(container)
        if not owners and pod.get("spec", "nodeName"):  # A pod for debugging may have the same image.
            names = {container.get("name").text, pod.get("metadata", "labels", "component").text}
        for component in (ETCD, *SERVING, *sorted(PROXIES)):
            if component in names:
                return component, container
    if containers and any(pod.get("metadata", "labels", key).text == value for key, value in ETCD_PODS):
        return ETCD, containers[0]
    return None


def read_all(facts: Facts, nodes: Sequence[Field], pods: Sequence[Field]) -> None:
    """Read all Nodes and pods of the input. Raises InvalidInput."""
    for node in nodes:
        _read_node(facts, node)
    hosts: dict[str, set[str]] = {}
    vip_hosts = {host for provider in facts.elected for host in provider.hosts}
    for pod in pods:
        name = pod.get("spec", "nodeName").text
        if name in vip_hosts and kube_vip.find_container(pod.get("spec")):
            _read_health(facts, pod, ENDPOINT)
        if (found := find_component(pod)) is None:
            continue
        component, container = found
        if component in PROXIES:
            facts.proxy_pods[component] = pod.source
            component = ENDPOINT
        else:
            _read_container(facts, component, container, pod.get("spec"))
        if name:
            _read_health(facts, pod, component)
            hosts.setdefault(component, set()).add(name)
    for node in nodes:
        _read_version(facts, node)
    _place_processes(facts, hosts)


def _read_node(facts: Facts, node: Field) -> None:
    name = node.get("metadata", "name").text
    labels = node.get("metadata", "labels")
    machine = Machine(name, node.source, {KUBELET}, zone=(labels.get(OLD_ZONE) or labels.get(fields.ZONE)).text)
    facts.running[name] = machine
    machine.addresses = [parse_host(entry.get("address").text) for entry in node.get("status", "addresses").list_items()]
    machine.is_unreachable = _get_readiness(node) not in ("True", "")
    roles = find_control_plane([node.value], ())
    if roles.servers:
        machine.runs.update(SERVING)
    if roles.members:
        machine.runs.add(ETCD)
    if labels.get("node.kubernetes.io/microk8s-controlplane"):
        machine.runs.update(SERVING)
    if labels.get("microk8s.io/cluster") and ETCD not in facts.keys:
        facts.keys[ETCD] = Value("managed", node.source)
        facts.add_gap(ETCD, f"the datastore of MicroK8s (write its `flags`, {OTHER_STORE})", node.source)
    if EXCLUDED in labels.list_keys():
        facts.add_gap("exclude-disruption", f"the label exclude-disruption of the node {name}")
    if node.get("status", "nodeInfo", "osImage").text.startswith("Talos"):
        facts.keys.setdefault("distribution", Value("talos", node.source))
        facts.has_local_etcd = True
    for distribution in k3s.SIGNS:
        if arguments := node.get("metadata", "annotations", f"{distribution}.io/node-args"):
            facts.keys["distribution"] = Value(distribution, arguments.source)
            k3s.read_node_arguments(facts, arguments, machine)


def _read_version(facts: Facts, node: Field) -> None:
    """Read the version of a kubelet. In k3s and RKE2, the same program brings the other components of its node."""
    machine = facts.running[node.get("metadata", "name").text]
    version = node.get("status", "nodeInfo", "kubeletVersion")
    components = [KUBELET]
    if any(f"+{distribution}" in version.text for distribution in k3s.SIGNS):
        components += [component for component in SERVING if component in machine.runs]
    facts.add_version(version, machine.name, components)


def _get_readiness(owner: Field) -> str:
    for condition in owner.get("status", "conditions").list_items():
        if condition.get("type").text == "Ready":
            return condition.get("status").text
    return ""


def _read_health(facts: Facts, pod: Field, component: str) -> None:
    name = pod.get("spec", "nodeName").text
    if name not in facts.running:
        facts.running[name] = Machine(name, pod.source, set() if facts.nodes else {KUBELET})
        if facts.nodes:
            facts.add_gap("nodes", f"whether {name} exists, which has the pod at {pod.source} but no Node")
    machine = facts.running[name]
    if address := pod.get("status", "hostIP"):
        machine.addresses.append(parse_host(address.text))
    if symptom := _find_symptom(pod):
        machine.down[component] = Value(symptom, pod.get("status").source)


def _find_symptom(pod: Field) -> str | None:
    """Return why a pod does not work, in kubectl's words."""
    statuses = pod.get("status", "containerStatuses").list_items()
    for status in statuses:
        for state in ("waiting", "terminated"):
            if state in status.get("state").list_keys():
                return status.get("state", state, "reason").text or state
    if pod.get("metadata", "deletionTimestamp"):
        return "Terminating"
    if (phase := pod.get("status", "phase").text) not in ("Running", ""):
        return phase
    if _get_readiness(pod) not in ("True", "") or any(status.get("ready").value is False for status in statuses):
        return "not ready"
    return None


def _place_processes(facts: Facts, hosts: dict[str, set[str]]) -> None:
    """Put each component where its pods are. One without any pod stays where the roles of the Nodes have it."""
    for component, names in hosts.items():
        for machine in facts.running.values():
            if machine.name in names:
                machine.runs.add(component)
            elif component == ETCD and ETCD in machine.runs:  # Its role says that it votes.
                machine.down[ETCD] = Value("no pod", machine.source)
            else:
                machine.runs.discard(component)
    if not hosts.keys().isdisjoint(SERVING):
        for component in SERVING:
            if component not in hosts:
                facts.add_gap(component, f"whether {component} runs at all: the dump has pods of the others, but none of it")
                for name in hosts.get(API_SERVER, ()):
                    facts.running[name].runs.add(component)


def _read_container(facts: Facts, component: str, container: Field, spec: Field) -> None:
    shapes.check(facts, spec, shapes.POD_SPEC)
    node = spec.get("nodeName").text
    flags = convert_variables(component, container.get("env").read_entries()) | read_command(container)
    extent = Extent.WHOLE if flags else Extent.PART
    if component == ETCD:
        facts.has_local_etcd = True
        if "config-file" in flags and GENERATED.fullmatch(flags["config-file"].text):
            del flags["config-file"]
            extent = Extent.PART
    elif "emulated-version" in flags:  # Its image does not tell how it behaves.
        facts.add_version(container.get("image"))
    else:
        facts.add_version(container.get("image"), node, [component])
    advertised = flags.get("advertise-address") or flags.get("advertise-client-urls")
    own = parse_hosts(advertised.text) if advertised else []
    if node in facts.running:
        facts.running[node].addresses += own
    elif "etcd-servers" in flags and parse_hosts(flags["etcd-servers"].text) == own:
        # The file stands for those of all nodes, each with its own address.
        flags["etcd-servers"] = flags["etcd-servers"]._replace(text=LOCALHOST)
    probe = container.get("livenessProbe")
    if probe or component != API_SERVER:
        flags[PROBE] = _read_probe(facts, probe)
    if component == API_SERVER:
        flags[LIVENESS] = _read_liveness(facts, probe)
        if spec.get(GRACE_PERIOD).value not in (None, Shutdown().kill_s):
            flags[GRACE_PERIOD] = spec.get(GRACE_PERIOD).setting
    facts.add_flags(component, flags, extent, node)


def _read_liveness(facts: Facts, probe: Field) -> Setting:
    """Return the time until a probe restarts an API server that lacks etcd. The path may also stand in a command."""
    request = f"{probe.get('httpGet', 'path').text} {probe.get('exec', 'command').text}"
    if not re.search(r"/(livez|healthz|readyz)(?!/)", request) or "exclude=etcd" in request:
        return Setting("never", probe.source)
    seconds = _read_threshold(facts, probe, "failureThreshold", 3) * _read_threshold(facts, probe, "periodSeconds", 10)
    return Setting(f"{seconds}s", probe.source)


def _read_probe(facts: Facts, probe: Field) -> Setting:
    """Return the time for which the probes of a frozen process must fail. Its port stays open, so `tcpSocket` never does."""
    if not (probe.get("httpGet") or probe.get("exec") or probe.get("grpc")):
        return Setting("never", probe.source)
    # liveness.py assumes kubeadm's ratio of the timeout to the period, so a longer timeout counts as a longer period.
    least = ceil(_read_threshold(facts, probe, "timeoutSeconds", 1) * PROBE_PERIOD_S / PROBE_TIMEOUT_S)
    period = max(least, _read_threshold(facts, probe, "periodSeconds", 10))
    return Setting(f"{_read_threshold(facts, probe, 'failureThreshold', 3) * period}s", probe.source)


def _read_threshold(facts: Facts, probe: Field, key: str, default: int) -> Any:
    setting = probe.get(key).setting if probe.get(key).value else None
    return facts.read_number(key, setting, Value(default, probe.source)).content
