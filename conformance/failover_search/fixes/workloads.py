"""The changes of a manifest that may remove a hazard. Each is proposed only to a workload that can have it, and lacks it.

- A host port does not keep two schedulers from binding two pods to one node. But the kubelet rejects the second pod, and the
  anti-affinity is treated as broken only if both pods run.
- A deadline of a CronJob's Job is modelled only if it leaves enough time before the next Job for a dead connection, a takeover
  and a lagging watch, which is four minutes with the default timers. The deadline can then fail the first Job at any step. The
  search assumes that no pause or outage lasts for all the remaining time.
- A ResourceQuota does not prevent surplus pods. If it has capacity for a rollout, it admits a surplus pod as soon as an old one
  is deleted. If it is full, it admits one after a recount from a stale cache, so a search with a full quota gets two delays.
  The model uses the quota's tightest limit on pods or their resources, less what the other workloads use.
"""

from collections.abc import Sequence
from copy import deepcopy
from dataclasses import replace

from kubeproof.conformance.failover_search.fixes.remedy import Remedy
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import DEADLINE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import DELETE, RETAIN
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import find_pod_template
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, make_ref
from kubeproof.conformance.systems.kubernetes.workload_reduction.deadlines import choose_deadline
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import KINDS, UserWorkload, get_job_spec
from kubeproof.impl.apiserver.patches.merge import merged

PORTS = range(20_000, 30_000)
"""These are below the ports of NodePort Services, and below those that Linux gives to clients."""


def add_host_port(cluster: ClusterFiles, owner: UserWorkload) -> Remedy | None:
    """Give the pods a host port, which a kubelet grants once. That cannot keep them out of one zone."""
    placement = owner.placement
    if placement.has_host_port or any(term["topologyKey"] != fields.HOSTNAME for term in placement.apart):
        return None
    number = _choose_port(cluster, owner)
    port = {"containerPort": number, "hostPort": number}
    value = deepcopy(owner.value)
    container = get_job_spec(value)["template"]["spec"]["containers"][0]
    container.setdefault("ports", []).append(port)
    path = _make_path(owner, "template", "spec", "containers")
    return Remedy(
        f"give the pods `hostPort: {number}`",
        _replace_workload(cluster, owner, value),
        _locate(cluster, owner, path),
        _nest(path, [{"name": container["name"], "ports": [port]}]),
        "the Pod Security level `baseline` forbids a `hostPort`",
    )


def index_completions(cluster: ClusterFiles, owner: UserWorkload) -> Remedy | None:
    """Let a Job record indexes instead of adding up pods. A work queue has no number of completions, and so cannot."""
    spec = get_job_spec(owner.value)
    if spec.get("completionMode") == "Indexed" or ("completions" not in spec and spec.get("parallelism", 1) > 1):
        return None
    settings: Json = {"completionMode": "Indexed"}
    if "completions" not in spec:
        settings["completions"] = 1
    return _set_fields(cluster, owner, _make_path(owner), settings, "you must create the Job anew, since that field is immutable")


def retain_claims(cluster: ClusterFiles, owner: UserWorkload) -> Remedy | None:
    """Let a StatefulSet keep the claims of the pods that a scale-down removes."""
    path = ["spec", "persistentVolumeClaimRetentionPolicy"]
    if fields.at(owner.value, *path, "whenScaled") != DELETE:
        return None
    return _set_fields(cluster, owner, path, {"whenScaled": RETAIN}, "you must then delete unused PVCs yourself")


def add_deadline(cluster: ClusterFiles, owner: UserWorkload) -> Remedy | None:
    """End each Job of a CronJob well before the next is due."""
    deadline = choose_deadline(owner.value, owner.timings)
    if owner.slack_s or deadline is None:
        return None
    drawback = (
        "a Job that needs longer then fails, and one that a long outage has delayed or a restore has revived "
        "can still overlap the next"
    )
    return _set_fields(cluster, owner, _make_path(owner), {DEADLINE: deadline}, drawback)


def _set_fields(cluster: ClusterFiles, owner: UserWorkload, path: Sequence[str], settings: Json, drawback: str) -> Remedy:
    patch = _nest(path, settings)
    change = "set " + " and ".join(f"`{name}: {value}`" for name, value in settings.items())
    if owner.ref.kind == "CronJob":
        change += " in `jobTemplate.spec`"
    changed = _replace_workload(cluster, owner, merged(deepcopy(owner.value), patch))
    return Remedy(change, changed, _locate(cluster, owner, [*path, next(iter(settings))]), patch, drawback)


def _choose_port(cluster: ClusterFiles, owner: UserWorkload) -> int:
    """Return a port that no container has, so that nothing is exposed. Each workload gets another, so that they share nodes."""
    taken = set()
    for value in cluster.objects:
        for container in fields.items(find_pod_template(value) or value, "spec", "containers"):
            for port in container.get("ports", ()):
                taken |= {port.get("containerPort"), port.get("hostPort")}
    free = [port for port in PORTS if port not in taken] or PORTS
    workloads = [make_ref(value) for value in cluster.objects if value["kind"] in KINDS]
    return free[workloads.index(owner.ref) % len(free)]


def _make_path(owner: UserWorkload, *keys: str) -> list[str]:
    """Return the path of a field in the spec that has the pod template."""
    return ["spec", "jobTemplate", "spec", *keys] if owner.ref.kind == "CronJob" else ["spec", *keys]


def _nest(path: Sequence[str], value: object) -> Json:
    return {path[0]: _nest(path[1:], value) if path[1:] else value}


def _replace_workload(cluster: ClusterFiles, owner: UserWorkload, changed: Json) -> ClusterFiles:
    ref = owner.ref
    return replace(cluster, objects=[changed if make_ref(value) == ref else value for value in cluster.objects])


def _locate(cluster: ClusterFiles, owner: UserWorkload, path: Sequence[str]) -> Place | None:
    origin = cluster.written.get(owner.ref)
    if origin is None:
        return None
    return Place(".".join(path), origin.file, origin.find_line(*path), origin.foreign_source)
