"""The conditions under which a Service is rejected, or depends on more than the readiness of its pods."""

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.fields.rows import Use, unmodelled, violates
from kubeproof.conformance.manifests.review.risks import OBJECTS_ACCEPTED, Effect
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.controllers.services import target_port

AVAILABLE = ("available",)


def _list_pods(use: Use) -> list[Json]:
    """Return the templates of the pods to which a proxy forwards for a Service. None does for a headless one."""
    if use.owner["spec"].get("clusterIP") == "None":
        return []
    return [found.value["spec"]["template"] for found in use.version.selected[use.ref]]


@unmodelled(AVAILABLE, effect=Effect.WARNING)
def names_lacking_port(use: Use) -> object:
    """None of the selected pods has a port of this name and protocol, unless a sidecar is injected."""
    pods = _list_pods(use)
    served = [port for port in use.owner["spec"]["ports"] if any(target_port(port, pod) for pod in pods)]
    return served and use.get_parent() not in served  # Without any served port, `ports_served` is violated.


@unmodelled(AVAILABLE, in_dumps=True, effect=Effect.REMARK)
def is_local_without_daemon(use: Use) -> object:
    """Only clients on a node with a ready pod reach the Service."""
    return use.value == "Local" and any(found.kind.name != "DaemonSet" for found in use.version.selected[use.ref])


@violates(OBJECTS_ACCEPTED, "choose another nodePort, or omit it so that a free one is assigned")
def shares_node_port(use: Use) -> object:
    """The API server rejects a node port that another Service has."""
    for found in use.version.list_kind("Service"):
        if found.ref != use.ref and any(port.get("nodePort") == use.value for port in found.value["spec"].get("ports", ())):
            return found.ref
    return None


@unmodelled(
    (*AVAILABLE, "rollout_ends"),
    ("rollout",),
    effect=Effect.WARNING,
    fix="choose a port in that range, unless your cluster allows this one",
)
def leaves_port_range(use: Use) -> object:
    """The API server rejects a node port outside 30000-32767, unless its --service-node-port-range is another."""
    return _is_unusual(use.value)


def has_unusual_node_port(version: AppVersion) -> bool:
    """Whether a version has a node port outside the default range. If it is deployed, its cluster has another range."""
    ports = [port for found in version.list_kind("Service") for port in found.value["spec"].get("ports", ())]
    return any(_is_unusual(port.get("nodePort", 0)) for port in ports)


def _is_unusual(node_port: int) -> bool:
    return bool(node_port) and not 30000 <= node_port <= 32767


@unmodelled(AVAILABLE, effect=Effect.REMARK)
def needs_ipv6(use: Use) -> object:
    """The API server rejects the Service unless the cluster has IPv6."""
    return use.value == "RequireDualStack" or "IPv6" in use.value
