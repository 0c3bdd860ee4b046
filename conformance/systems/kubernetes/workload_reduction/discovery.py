"""Finds the workloads that the model of failover can search among a user's objects, and accounts for all other owners of pods."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field

from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import PODS_PER_NODE_MAX
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.conformance.systems.kubernetes.workload_reduction.neighbours import note_neighbours
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import JOBS, KINDS, UserWorkload, get_job_spec
from kubeproof.conformance.systems.kubernetes.workload_reduction.placement import Surroundings, find_placement
from kubeproof.conformance.systems.kubernetes.workload_reduction.quotas import measure_headroom

JOB_CONTROLLER = "kubernetes.io/job-controller"
Admit = Callable[[str, Json], Json | str]
"""Returns a pod of a namespace after admission, or why it is rejected."""


@dataclass
class Discovery:
    """The owners of pods. The `idle` ones have no pods to manage, and the `unmodelled` ones cannot be searched."""

    owners: list[UserWorkload] = field(default_factory=list)
    idle: dict[Ref, str] = field(default_factory=dict)
    unmodelled: dict[Ref, str] = field(default_factory=dict)


def discover_owners(objects: Sequence[Json], admit: Admit, timings: Sequence[Timing] = ()) -> Discovery:
    """Sort the workloads among some objects, which include their nodes. What a workload has created belongs to that."""
    found = Discovery()
    cluster = Surroundings(objects)
    for value in objects:
        kind = value["kind"]
        ref = make_ref(value)
        if any(reference.get("kind") in KINDS for reference in fields.owners(value)):
            continue
        if kind == "Pod" and not fields.owners(value):
            found.idle[ref] = "it has no controller"
        elif kind == "ReplicationController":
            found.unmodelled[ref] = "its controller is not modelled"
        elif kind in KINDS and _is_idle(value):
            found.idle[ref] = "it runs no pods"
        elif kind in KINDS:
            owner = _place(value, cluster, admit)
            if isinstance(owner, str):
                found.unmodelled[ref] = owner
            elif owner.replicas:
                found.owners.append(owner)
            else:
                found.idle[ref] = "it runs on no node"
    for owner in found.owners:
        owner.timings = timings
        if quotas := cluster.select("ResourceQuota", owner.ref.namespace):
            has_claims = bool(owner.value["spec"].get("volumeClaimTemplates"))
            owner.headroom = measure_headroom(owner.pod, quotas, _list_present(owner, found), has_claims=has_claims)
            if any(ref.namespace == owner.ref.namespace for ref in found.unmodelled):
                owner.headroom = owner.headroom._replace(is_complete=False)
    note_neighbours(found.owners, cluster)
    return found


def _list_present(owner: UserWorkload, found: Discovery) -> list[tuple[Json, int]]:
    """Return the pods in the namespace of a workload, each with its number. No other Job runs meanwhile."""
    namespace = owner.ref.namespace
    neighbours = [other for other in found.owners if other.ref.namespace == namespace]
    present = [(other.pod, other.replicas) for other in neighbours if other is owner or other.ref.kind not in JOBS]
    for pod in owner.cluster.select("Pod", namespace):
        if not any(reference.get("kind") in KINDS for reference in fields.owners(pod)):
            present.append((pod, 1))
    return present


def _is_idle(value: Json) -> bool:
    spec = get_job_spec(value)
    if value["kind"] not in JOBS:
        return spec.get("replicas") == 0
    is_finished = fields.has(value, "Complete") or fields.has(value, "Failed")
    return bool(is_finished or value["spec"].get("suspend") or 0 in (spec.get("parallelism"), spec.get("completions")))


def _place(value: Json, cluster: Surroundings, admit: Admit) -> UserWorkload | str:
    """Return a workload with its placement, or why it cannot be searched."""
    spec = get_job_spec(value)
    template = spec["template"]
    metadata = {"name": "pod", "labels": fields.labels(template)}
    pod = admit(fields.namespace(value), {"metadata": metadata, "spec": _add_claims(value, template["spec"])})
    if isinstance(pod, str):
        return f"the API server rejects its pods: {pod}"
    if pod["spec"].get("schedulerName", "default-scheduler") != "default-scheduler":
        return f"its scheduler {pod['spec']['schedulerName']} is not modelled"
    if spec.get("managedBy", JOB_CONTROLLER) != JOB_CONTROLLER:
        return "the controller in its `managedBy` is not modelled"
    placement = find_placement(pod, template, cluster, is_daemon=value["kind"] == "DaemonSet")
    owner = UserWorkload(value, placement, cluster, pod)
    if placement.capacity < owner.replicas and (placement.apart or placement.pods_per_node < PODS_PER_NODE_MAX):
        return f"only {placement.capacity} of its {format_count(owner.replicas, 'pod')} find a node (see `kubeproof manifests`)"
    return owner


def _add_claims(value: Json, spec: Json) -> Json:
    """Return the spec of a pod with the volumes that a StatefulSet adds, which its containers mount."""
    claims = [fields.name(claim) for claim in value["spec"].get("volumeClaimTemplates", ())]
    volumes = [volume for volume in spec.get("volumes", ()) if volume["name"] not in claims]
    return spec | {"volumes": [*volumes, *[{"name": name, "persistentVolumeClaim": {"claimName": name}} for name in claims]]}
