"""The conditions under which a field of a pod contradicts the assumption that its containers start, and become ready or exit.

The search runs no kubelet and no container. Each condition is a use whose outcome depends on the image, or on the node's setup.
"""

from __future__ import annotations

import re

from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import (
    Use,
    list_containers,
    list_ports,
    read_settings,
    unmodelled,
)
from kubeproof.conformance.systems.kubernetes.manifests.risks import READINESS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.quantities import parse

SAFE_SYSCTLS = re.compile(
    r"kernel.shm_rmid_forced|net.ipv4.(?:ping_group_range|ip_(?:local_port_range|unprivileged_port_start|local_reserved_ports)"
    r"|tcp_(?:syncookies|keepalive_(?:time|intvl|probes)|fin_timeout|[rw]mem))"
)
"""From pkg/kubelet/sysctl/safe_sysctls.go. A slash may stand for a dot."""
IMAGE = re.compile(
    r"(?:[\w.\[\]:-]+/)?[a-z0-9][a-z0-9._-]*(?:/[a-z0-9][a-z0-9._-]*)*(?::\w[\w.-]{0,127})?(?:@\w+:[0-9a-f]{32,})?"
)
MEMORY_MIN = parse("6Mi")
LARGEST = {"cpu": parse("96"), "memory": parse("500Gi")}
"""Few clusters have nodes for larger requests."""
INJECTING = {"sidecar.istio.io/inject": "true", "linkerd.io/inject": "enabled", "dapr.io/enabled": "true"}
INJECTING_NAMESPACE = {"istio-injection": "enabled", "linkerd.io/inject": "enabled"}
TLS_PORTS = ("https", 443, 8443, 9443)
JOBS = ("Job", "CronJob")


@unmodelled(in_dumps=True)
def names_other_scheduler(use: Use) -> object:
    """Only the default scheduler is run."""
    return use.value != "default-scheduler"


@unmodelled(in_dumps=True)
def ends_bare_pod(use: Use) -> object:
    """The kubelet ends the pod at that time, and nothing replaces it."""
    return use.ref.kind == "Pod"


@unmodelled(in_dumps=True)
def keeps_pod(use: Use) -> object:
    """A deleted pod stays until something removes its finalizer."""
    return "template" in use.keys or use.ref.kind == "Pod"


@unmodelled(events=("drain", "upgrade"))
def tolerates_cordon(use: Use) -> object:
    """The replacement of an evicted pod may return to the cordoned node, and is then lost when that node is shut down."""
    toleration = use.get_parent()
    has_key = toleration.get("key") in (None, "node.kubernetes.io/unschedulable")
    has_effect = toleration.get("effect") in (None, "NoSchedule")
    return use.ref.kind in ("Deployment", "StatefulSet", "ReplicaSet") and has_key and has_effect


@unmodelled()
def is_unsafe_sysctl(use: Use) -> object:
    """The kubelet rejects the pod unless its --allowed-unsafe-sysctls has this one."""
    return not SAFE_SYSCTLS.fullmatch(use.value)


@unmodelled()
def lacks_os_selector(use: Use) -> object:
    """The scheduler ignores it, and a kubelet of another system rejects the pod."""
    return use.value != use.pod.get("nodeSelector", {}).get("kubernetes.io/os", "linux")


@unmodelled()
def is_invalid_image(use: Use) -> object:
    """The kubelet cannot parse this name of an image, unless something replaces it first."""
    return not IMAGE.fullmatch(use.value)


@unmodelled()
def is_placeholder_image(use: Use) -> object:
    """This image is the placeholder of a scaffold, which something must replace first."""
    return re.search(r"(?i)^controller(?::latest)?$|(?:^|[/:])(?:placeholder|change.?me|replace.?me|your.registry)\b", use.value)


@unmodelled()
def never_pulls(use: Use) -> object:
    """The container starts only on a node that already has its image."""
    return use.value == "Never"


@unmodelled()
def has_tiny_memory(use: Use) -> object:
    """A runtime may not start a container in less than 6Mi of memory; the suffix m means thousandths of a byte."""
    return 0 < parse(use.value.get("memory", "0")).nanos < MEMORY_MIN.nanos


@unmodelled()
def is_huge_request(use: Use) -> object:
    """The invented nodes are made to fit this request, which few real ones do; add the Nodes to the input."""
    requests = use.value.get("limits", {}) | use.value.get("requests", {})
    is_huge = any(parse(requests.get(name, "0")).nanos > most.nanos for name, most in LARGEST.items())
    return is_huge and not use.version.list_kind("Node")


@unmodelled(READINESS)
def probes_undeclared_port(use: Use) -> object:
    """The pod declares other ports and its settings do not mention this one, so nothing may listen there."""
    if "lifecycle" in use.keys or use.get_parent().get("host") or not use.get_parent(3).get("ports"):
        return False
    is_plain = use.get_parent().get("scheme") == "HTTP"
    if is_plain and all(port.get("name") in TLS_PORTS for port in use.container["ports"]):
        return False  # The probe cannot be meant for any of those.
    return is_undeclared(use, use.pod, use.value)


def is_undeclared(use: Use, pod: Json, port: int | str) -> bool:
    """Whether a pod lists its ports, and nothing in it suggests that it listens on this number."""
    declared = [own["containerPort"] for own in list_ports(pod)]
    if isinstance(port, str) or not declared or port in declared:
        return False
    return not re.search(rf"(?<![0-9]){port}(?![0-9])", read_settings(use.version, use.ref.namespace, pod))


@unmodelled(READINESS)
def fails_post_start(use: Use) -> object:
    """The container lacks this port, and the kubelet kills a container whose postStart hook fails."""
    port = use.value.get("httpGet", {}).get("port")
    return isinstance(port, str) and all(own.get("name") != port for own in use.get_parent(2).get("ports", ()))


@unmodelled(READINESS)
def may_kill_before_ready(use: Use) -> object:
    """It can restart the container before the delay of its readiness probe has passed."""
    container = use.get_parent()
    probe = use.value
    patience = probe.get("initialDelaySeconds", 0) + probe["periodSeconds"] * probe["failureThreshold"]
    return "startupProbe" not in container and patience < container.get("readinessProbe", {}).get("initialDelaySeconds", 0)


@unmodelled(("rollout_ends",))
def expires_before_ready(use: Use) -> object:
    """No pod can be available by then, so deployers take each rollout for failed."""
    probes = [container.get(name, {}) for container in list_containers(use.pod) for name in ("startupProbe", "readinessProbe")]
    return any(probe.get("initialDelaySeconds", 0) > use.value for probe in probes)


@unmodelled(READINESS)
def shares_port(use: Use) -> object:
    """An earlier container of the pod declares the same port, and only one can listen on it."""
    if use.keys[-5] != "containers":
        return False
    earlier = list_ports({"containers": use.pod["containers"][: use.keys[-4]]})
    return any((port["containerPort"], port["protocol"]) == (use.value, use.get_parent()["protocol"]) for port in earlier)


@unmodelled(READINESS)
def hides_host_ports(use: Use) -> object:
    """The pod declares no port, so the scheduler may put two on a node where only one can listen."""
    surge = use.owner["spec"].get("updateStrategy", {}).get("rollingUpdate", {}).get("maxSurge")
    may_meet = use.ref.kind == "Deployment" or surge not in (None, 0, "0%")
    probes = [container.get(name, {}) for container in use.pod["containers"] for name in ("livenessProbe", "readinessProbe")]
    return may_meet and not list_ports(use.pod) and any(probe.keys() & {"httpGet", "tcpSocket", "grpc"} for probe in probes)


@unmodelled()
def may_outlive_job(use: Use) -> object:
    """A Job completes only when all its containers exit, and a sidecar belongs among the initContainers."""
    return use.ref.kind in JOBS and len(use.value) > 1


@unmodelled()
def gets_sidecar(use: Use) -> object:
    """A mesh injects a sidecar, which may keep the Job from completing."""
    own = _read_marks(use.value)
    if own.keys() & INJECTING.keys():
        return own.items() & INJECTING.items()
    namespace = use.version.by_ref.get(Ref("Namespace", "", use.ref.namespace))
    return namespace and _read_marks(namespace.value).items() & INJECTING_NAMESPACE.items()


def _read_marks(value: Json) -> Json:
    metadata = value.get("metadata", {})
    return {**metadata.get("annotations", {}), **metadata.get("labels", {})}


@unmodelled(in_dumps=True)
def names_other_controller(use: Use) -> object:
    """Only the built-in Job controller is run."""
    return use.value != "kubernetes.io/job-controller"
