"""Collects what a dump, kubeadm's configuration and static pods say about a control plane."""

from __future__ import annotations

import re
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from itertools import pairwise
from math import inf
from typing import Any

from kubeproof.conformance.failover.description import Check, GivenEndpoint
from kubeproof.conformance.failover.flags import ETCD_SERVERS, Flag, is_irrelevant, make_flag
from kubeproof.conformance.failover.records import ETCD, KUBELET, SERVING
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.decoding import Decoder
from kubeproof.conformance.systems.kubernetes.inputs.documents import Key, Location, Printed
from kubeproof.conformance.systems.kubernetes.inputs.files import Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

SECTIONS = {
    API_SERVER: ("apiServer",),
    CONTROLLER_MANAGER: ("controllerManager",),
    SCHEDULER: ("scheduler",),
    ETCD: ("etcd", "local"),
}
"""Where kubeadm's ClusterConfiguration has the flags of each component."""
EMBEDDED = {"kubeadm-config": "ClusterConfiguration", "kubelet-config": "kubelet"}
"""The ConfigMaps in which kubeadm keeps configurations, with their keys."""
SCHEDULER_FLAGS = {
    ("leaderElection", "leaderElect"): "leader-elect",
    ("leaderElection", "leaseDuration"): "leader-elect-lease-duration",
    ("leaderElection", "renewDeadline"): "leader-elect-renew-deadline",
    ("leaderElection", "retryPeriod"): "leader-elect-retry-period",
    ("clientConnection", "qps"): "kube-api-qps",
    ("profiles",): "profiles",
    ("extenders",): "extenders",
}


@dataclass
class Discovery:
    """The facts that some files contain."""

    nodes: list[Json] = field(default_factory=list)
    pods: list[Json] = field(default_factory=list)
    objects: list[Manifest] = field(default_factory=list)
    """All that belongs into the cluster: not the configurations, and not the files of static pods."""
    flags: dict[tuple[str, str], Flag] = field(default_factory=dict)
    copies: dict[str, list[set[str]]] = field(default_factory=dict)
    """For each component, the names of the flags in each of its pods."""
    versions: list[str] = field(default_factory=list)
    """Those that the components or kubeadm's configuration name."""
    endpoint: GivenEndpoint | None = None
    has_local_etcd: bool = False
    etcd_servers: set[str] = field(default_factory=set)
    """The values that the API servers have for that flag."""
    liveness: list[float] = field(default_factory=list)
    """For each pod of an API server, the seconds after which its probe restarts it if it lacks etcd."""
    doubts: dict[str, str] = field(default_factory=dict)
    """What the model cannot express, by the names under which users can ignore it."""


def discover(paths: Sequence[str | Printed], limits: Limits) -> Discovery:
    """Read files and folders. Raises InvalidInput."""
    found = Discovery()
    manifests = [*read_manifests(paths, limits)]
    manifests += [inner for manifest in manifests for inner in _read_embedded(manifest, limits)]
    decoder = Decoder(("nodes", "pods"), is_strict=False)
    for manifest in manifests:
        match manifest.value["kind"]:
            case "ClusterConfiguration":
                _read_kubeadm(found, manifest)
            case "InitConfiguration" | "JoinConfiguration" | "KubeProxyConfiguration":
                if manifest.value.get("patches"):
                    found.doubts["patches"] = f"the patches of kubeadm at {manifest.origin}"
            case "KubeletConfiguration":
                _copy_field(found, manifest, KUBELET, "nodeLeaseDurationSeconds", ("nodeLeaseDurationSeconds",))
                _copy_field(found, manifest, KUBELET, "feature-gates", ("featureGates",))
            case "KubeSchedulerConfiguration":
                for keys, name in SCHEDULER_FLAGS.items():
                    _copy_field(found, manifest, SCHEDULER, name, keys)
            case "Node":
                found.nodes += [node.value for node in decoder.decode_all([manifest])]
                found.objects.append(manifest)
            case "Pod":
                for pod in decoder.decode_all([manifest]):
                    _read_pod(found, manifest, pod.value)
            case _:
                found.objects.append(manifest)
    if any(manifest.value["kind"] == "KubeSchedulerConfiguration" for manifest in manifests):
        found.flags.pop((SCHEDULER, "config"), None)
    for component, name in found.flags:
        if len({name in names for names in found.copies.get(component, ()) if names}) > 1:
            found.doubts[name] = f"{name} of {component}, which only some of its pods have"
    return found


def _read_embedded(manifest: Manifest, limits: Limits) -> Iterator[Manifest]:
    key = EMBEDDED.get(manifest.name) if manifest.value["kind"] == "ConfigMap" else None
    if key and (text := fields.at(manifest.value, "data", key)):
        location = Location(manifest.origin.file, manifest.origin.find_line("data", key))
        yield from read_manifests([Printed(f"{manifest} in {location.file}", str(text).encode(), lambda *_: location)], limits)


def _read_kubeadm(found: Discovery, manifest: Manifest) -> None:
    value = manifest.value
    if re.match(r"v?\d", version := str(value.get("kubernetesVersion"))):
        found.versions.append(version)
    if not value.get("controlPlaneEndpoint"):
        found.endpoint = found.endpoint or GivenEndpoint("single")
    if fields.at(value, "etcd", "external"):
        _copy_field(found, manifest, *ETCD_SERVERS, ("etcd", "external", "endpoints"))
    else:
        found.has_local_etcd = True
    for component, keys in SECTIONS.items():
        for key, name, argument in _list_entries(manifest, (*keys, "extraArgs")):
            _add_flag(found, manifest, component, name, argument, (*keys, "extraArgs", key))
        for key, name, argument in _list_entries(manifest, (*keys, "extraEnvs")):
            _add_variable(found, manifest, component, name, argument, (*keys, "extraEnvs", key))


def _list_entries(manifest: Manifest, keys: tuple[str, ...]) -> list[tuple[Key, str, Any]]:
    """Return the key, name and value of each entry. kubeadm's v1beta3 has a map, and v1beta4 a list."""
    entries = fields.at(manifest.value, *keys) or {}
    if isinstance(entries, dict):
        return [(name, name, value) for name, value in entries.items()]
    if not isinstance(entries, list) or not all(isinstance(entry, dict) and "name" in entry for entry in entries):
        raise manifest.invalid(f"{'.'.join(keys)}: expected a list of names and values", *keys)
    return [(number, str(entry["name"]), entry.get("value", "")) for number, entry in enumerate(entries)]


def _read_pod(found: Discovery, manifest: Manifest, pod: Json) -> None:
    found.pods.append(pod)
    is_static = False
    # A pod of etcd in another namespace is a workload.
    containers = fields.items(pod, "spec", "containers") if fields.namespace(pod) == "kube-system" else []
    for number, container in enumerate(containers):
        component = container.get("name")
        if component == "kube-vip":
            _read_kube_vip(found, container)
        elif component in (ETCD, *SERVING):
            _read_container(found, manifest, container, ("spec", "containers", number))
        is_static |= component in (ETCD, *SERVING, "kube-vip")
    if not is_static or fields.owners(pod):
        found.objects.append(manifest)


def _read_container(found: Discovery, manifest: Manifest, container: Json, keys: tuple[Key, ...]) -> None:
    component = container["name"]
    found.has_local_etcd |= component == ETCD
    if component != ETCD and (version := re.search(r":(v\d+\.\d+\.\d+)", container.get("image", ""))):
        found.versions.append(version[1])
    if component == API_SERVER:
        found.liveness.append(_read_liveness(container.get("livenessProbe") or {}))
    names: set[str] = set()
    found.copies.setdefault(component, []).append(names)
    for part in ("command", "args"):
        # One argument may be a whole command line, for a shell.
        words = [(number, word) for number, text in enumerate(container.get(part) or ()) for word in text.split()]
        for (number, word), (_, following) in pairwise([*words, (0, "-")]):
            if word.startswith("--"):
                name, has_value, value = word[2:].partition("=")
                if not has_value:
                    value = "true" if following.startswith("-") else following
                names.add(name)
                _add_flag(found, manifest, component, name, value, (*keys, part, number))
    for number, variable in enumerate(container.get("env") or ()):
        _add_variable(found, manifest, component, variable["name"], variable.get("value", ""), (*keys, "env", number))


def _read_liveness(probe: Json) -> float:
    """Return the time until a probe fails for good. The path may also stand in a command."""
    words = [fields.at(probe, "httpGet", "path") or "", *(fields.at(probe, "exec", "command") or ())]
    request = " ".join(words)
    if not re.search(r"/(livez|healthz|readyz)(?!/)", request) or "exclude=etcd" in request:
        return inf
    return float(probe.get("failureThreshold", 3) * probe.get("periodSeconds", 10))


def _read_kube_vip(found: Discovery, container: Json) -> None:
    """The address follows a Lease. Its holder can keep that although its API server has stopped (kube-vip#1786)."""
    variables = {variable["name"]: variable.get("value", "") for variable in container.get("env") or ()}
    lease = variables.get("vip_leaseduration", "")
    retry = variables.get("vip_retryperiod", "")
    if variables.get("cp_enable") == "true" and lease.isdecimal() and retry.isdecimal():
        # A candidate sleeps twice for up to 2.2 retry periods.
        found.endpoint = GivenEndpoint("vip", Check("ping", every=1, timeout=0, failures=max(1, int(lease) + 5 * int(retry))))


def _add_variable(found: Discovery, manifest: Manifest, component: str, name: str, value: Any, keys: tuple[Key, ...]) -> None:
    if component == ETCD and name.startswith("ETCD_"):
        _add_flag(found, manifest, component, name.removeprefix("ETCD_").lower().replace("_", "-"), value, keys)
    elif "HTTP2" in name or name.startswith("KUBE_FEATURE_"):
        _add_flag(found, manifest, component, name, value, keys)


def _copy_field(found: Discovery, manifest: Manifest, component: str, name: str, keys: tuple[str, ...]) -> None:
    if (value := fields.at(manifest.value, *keys)) is not None:
        _add_flag(found, manifest, component, name, value, keys)


def _add_flag(found: Discovery, manifest: Manifest, component: str, name: str, value: Any, keys: tuple[Key, ...]) -> None:
    if is_irrelevant(name):
        return
    flag = make_flag(value, manifest.origin.file, manifest.origin.find_line(*keys))
    if (component, name) == ETCD_SERVERS:
        found.etcd_servers.add(flag.text)
    first = found.flags.setdefault((component, name), flag)
    # Each API server names its own member, or the same ones in another order.
    is_same = first.text.count(",") == flag.text.count(",") if (component, name) == ETCD_SERVERS else first.text == flag.text
    if not is_same:
        found.doubts[name] = (
            f"different values for {name} of {component}, at {first.file}:{first.line} and {flag.file}:{flag.line}"
        )
