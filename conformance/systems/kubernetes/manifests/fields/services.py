"""The conditions under which a Service or a budget may not reach the pods that it is written for.

Pods can label themselves, get sidecars, and listen on ports that they do not declare. So none of these is a violation.
"""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.inputs.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.inputs.jobs import find_selecting
from kubeproof.conformance.systems.kubernetes.manifests.cluster.groups import GENERATED
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import list_words, read_repository
from kubeproof.conformance.systems.kubernetes.manifests.fields.pods import is_undeclared
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, list_ports, unmodelled
from kubeproof.conformance.systems.kubernetes.manifests.risks import READINESS
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.impl.controllers.services import target_port

AVAILABLE = ("available",)


def _list_pods(use: Use) -> list[Json]:
    """Return the templates of the pods to which a proxy forwards for a Service. None does for a headless one."""
    if use.owner["spec"].get("clusterIP") == "None":
        return []
    return [found.value["spec"]["template"] for found in use.version.selected[use.ref]]


@unmodelled(("available", "budget_kept"))
def misses_workload(use: Use) -> object:
    """It selects no pod, and may be meant for a workload with other labels or in another namespace."""
    wanted = use.value.get("matchLabels", {}) if use.ref.kind == "PodDisruptionBudget" else use.value
    if use.version.selected[use.ref] or wanted.keys() & {*GENERATED}:
        return False
    peers = [found.value for found in use.version.list_kind(use.ref.kind)]
    peers = [peer for peer in peers if peer["spec"].get("clusterIP") != "None"]
    for ref, labels in use.version.pod_labels.items():
        is_near = ref.namespace == use.ref.namespace or wanted.items() <= labels.items()
        if is_near and not find_selecting(peers, ref.namespace, labels):
            return ref
    return None


@unmodelled(AVAILABLE)
def names_lacking_port(use: Use) -> object:
    """None of the selected pods has a port of this name and protocol, unless a sidecar is injected."""
    pods = _list_pods(use)
    served = [port for port in use.owner["spec"]["ports"] if any(target_port(port, pod) for pod in pods)]
    return served and use.get_parent() not in served  # Without any served port, `ports_served` is violated.


@unmodelled(AVAILABLE)
def targets_undeclared_port(use: Use) -> object:
    """A selected pod declares other ports and its settings do not mention this one, so it may not listen there."""
    return any(is_undeclared(use, pod["spec"], use.value) for pod in _list_pods(use))


@unmodelled(AVAILABLE)
def selects_bystander(use: Use) -> object:
    """It selects workloads that run different programs, or of which only some declare ports, and any may get a request."""
    pods = [pod["spec"] for pod in _list_pods(use)]
    programs = [{*map(read_repository, pod["containers"])} for pod in pods]
    is_numbered = any(isinstance(port["targetPort"], int) for port in use.owner["spec"].get("ports", ()))
    return (programs and not set.intersection(*programs)) or (is_numbered and len({bool(list_ports(pod)) for pod in pods}) > 1)


@unmodelled(AVAILABLE)
def selects_other_role(use: Use) -> object:
    """Besides the workload after which it is named, it selects one with another command line, and any may get a request."""
    if not _list_pods(use):
        return None
    lines = {found.ref: list_words(use.version.get_pod(found.ref)["containers"][0]) for found in use.version.selected[use.ref]}
    own = [line for ref, line in lines.items() if ref.name == use.ref.name]
    return next((ref for ref, line in lines.items() if own and line not in own and "canary" not in ref.name), None)


@unmodelled(AVAILABLE)
def has_other_protocol(use: Use) -> object:
    """The selected pods declare this port only with another protocol."""
    ports = [port for pod in _list_pods(use) for port in list_ports(pod["spec"])]
    number = use.get_parent()["targetPort"]
    declared = {port["protocol"] for port in ports if port["containerPort"] == number}
    return declared and declared.isdisjoint(port["protocol"] for port in use.get_parent(2) if port["targetPort"] == number)


@unmodelled(AVAILABLE, in_dumps=True)
def is_local_without_daemon(use: Use) -> object:
    """Only clients on a node with a ready pod reach the Service."""
    return use.value == "Local" and any(found.kind.name != "DaemonSet" for found in use.version.selected[use.ref])


@unmodelled(AVAILABLE)
def may_not_allocate(use: Use) -> object:
    """The API server rejects a node port that another Service has, or by default one outside 30000-32767."""
    others = [found.value["spec"] for found in use.version.list_kind("Service") if found.ref != use.ref]
    is_taken = any(port.get("nodePort") == use.value for spec in others for port in spec.get("ports", ()))
    return is_taken or not 30000 <= use.value <= 32767


@unmodelled(READINESS)
def names_other_service(use: Use) -> object:
    """The headless Service of these pods has another name, so they get no names in DNS."""
    headless = [found.value for found in use.version.list_kind("Service") if found.value["spec"].get("clusterIP") == "None"]
    own = find_selecting(headless, use.ref.namespace, use.owner["spec"]["template"]["metadata"]["labels"])
    # One that joins several workloads is only for finding their addresses.
    is_dedicated = any(len(use.version.selected[make_ref(service)]) == 1 for service in own)
    return is_dedicated and all(service["metadata"]["name"] != use.value for service in own)


@unmodelled(AVAILABLE, ("install", "rollout"))
def selects_job(use: Use) -> object:
    """It also selects the pods of a Job, which are ready and get a share of the requests while they run."""
    if not _list_pods(use):
        return None
    for job in (*use.version.list_kind("Job"), *use.version.list_kind("CronJob")):
        pod = find_pod_template(job.value) or {}
        is_selected = find_selecting([use.owner], job.ref.namespace, pod.get("metadata", {}).get("labels", {}))
        is_probed = any("readinessProbe" in container for container in pod["spec"]["containers"])
        if is_selected and not is_probed and any(target_port(port, pod) for port in use.owner["spec"].get("ports", ())):
            return job.ref
    return None


@unmodelled(AVAILABLE)
def needs_ipv6(use: Use) -> object:
    """The API server rejects the Service unless the cluster has IPv6."""
    return use.value == "RequireDualStack" or "IPv6" in use.value
