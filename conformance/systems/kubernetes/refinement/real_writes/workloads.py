"""Connects real writes to the specifications of ReplicaSets, Deployments, StatefulSets, DaemonSets and Jobs.

Each write of a controller is checked against its formal specification (deciding.py). A specification describes
a single workload, while a cluster may have many. So each `_select_` function cuts the affected workload and its pods, an
`Excerpt`, out of the cluster, or returns None if the specification does not cover the write. The table at the end pairs them
with refinement mappings and controllers.
"""

from collections.abc import Callable, Sequence
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    controller,
    finalizers,
    has,
    has_ended,
    is_active,
    is_deleted,
    is_healthy,
    items,
    labels,
    name,
    namespace,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.states import Objects
from kubeproof.conformance.systems.kubernetes.objects.writes import CREATES, DELETES, Write
from kubeproof.conformance.systems.kubernetes.refinement.availability import Availability
from kubeproof.conformance.systems.kubernetes.refinement.daemon_set import (
    DAEMON_SETS,
    GENERATION_LABEL,
    DaemonSet,
    get_template_generation,
)
from kubeproof.conformance.systems.kubernetes.refinement.job import TRACKING, Job, count_successes, list_successes
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.counts import GAP, set_spec, shorten
from kubeproof.conformance.systems.kubernetes.refinement.real_writes.excerpt import Excerpt, Oracle, create_all
from kubeproof.conformance.systems.kubernetes.refinement.replica_set import ReplicaSetWrites
from kubeproof.conformance.systems.kubernetes.refinement.scripted.rolling_update import RollingUpdate
from kubeproof.conformance.systems.kubernetes.refinement.stateful_set import REVISION_LABEL, StatefulSet, get_ordinal, is_ordered
from kubeproof.conformance.systems.kubernetes.refinement.surge import Surge
from kubeproof.conformance.systems.kubernetes.rules.identities import DAEMON_SET_CONTROLLER, get_target_node, has_surge
from kubeproof.conformance.systems.kubernetes.rules.replicas import compute_rollout_limits, get_spec_replicas

DESIRED_REPLICAS = "deployment.kubernetes.io/desired-replicas"


def _find_workload(objects: Objects, kind: str, dependent: Object) -> Object | None:
    """Return the workload that controls an object. No specification says what becomes of the objects of a deleted one."""
    workload = objects.get_by_uid(kind, controller(dependent))
    return None if is_deleted(workload) else workload


def _set_phase(pod: Object, phase: str) -> Object:
    return pod | {"status": {"phase": phase}}


# ---- ReplicaSets


def _select_replica_set(objects: Objects, write: Write) -> Excerpt | None:
    """Select a ReplicaSet and its active pods, for the creation or deletion of a pod.

    Only active pods count, so the start of a deletion is a removal. Any number of orphans may be adopted.
    """
    if write.kind != "pods":
        return None
    if write.deletes and write.old and is_active(write.old):
        write = write._replace(new=None)
    elif not write.creates:
        return None
    replica_set = _find_workload(objects, "replicasets", write.value)
    if replica_set is None:
        return None
    pods = [pod for pod in objects.list_controlled("pods", uid(replica_set)) if is_active(pod) and uid(pod) != uid(write.value)]
    [count], [replicas] = shorten([len(pods)], [get_spec_replicas(replica_set)])
    past = create_all("replicasets", [set_spec(replica_set, replicas=replicas)])
    return Excerpt([*past, *create_all("pods", filter(None, [*pods[:count], write.old]))], write)


# ---- Deployments


def _find_siblings(objects: Objects, write: Write) -> tuple[Object, list[Object]] | None:
    """Return the Deployment of a ReplicaSet that is written, and its other ReplicaSets."""
    deployment = _find_workload(objects, "deployments", write.value)
    if deployment is None:
        return None
    replica_sets = objects.list_controlled("replicasets", uid(deployment))
    return deployment, [other for other in replica_sets if uid(other) != uid(write.value)]


def _resize(deployment: Object, others: Sequence[Object], write: Write, sizes: Sequence[int]) -> Excerpt:
    """Return a Deployment and its ReplicaSets with these sizes: those of the others, and of the written one before and after."""
    *of_others, old, new = sizes
    write = write._replace(
        old=write.old and set_spec(write.old, replicas=old), new=write.new and set_spec(write.new, replicas=new)
    )
    replica_sets = [set_spec(other, replicas=size) for other, size in zip(others, of_others, strict=True)]
    past = [*create_all("deployments", [deployment]), *create_all("replicasets", filter(None, [*replica_sets, write.old]))]
    return Excerpt(past, write)


def _select_surge(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes for a scale-up. A scale-down is always allowed, even of slots that a lowered limit has removed."""
    old = get_spec_replicas(write.old)
    new = get_spec_replicas(write.new)
    family = _find_siblings(objects, write) if write.kind == "replicasets" and new > old else None
    if family is None:
        return None
    deployment, others = family
    limits = get_spec_replicas(deployment), compute_rollout_limits(deployment)[1]
    (*sizes, growth), (replicas, limit) = shorten([*map(get_spec_replicas, others), old, new - old], limits)
    strategy = {"type": at(deployment, "spec", "strategy", "type"), "rollingUpdate": {"maxSurge": limit - replicas}}
    return _resize(set_spec(deployment, replicas=replicas, strategy=strategy), others, write, [*sizes, sizes[-1] + growth])


def _select_availability(count: Callable[[Objects, Object], int], objects: Objects, write: Write) -> Excerpt | None:
    """Select for a scale-down in a rolling update the available pods that stay and those that go, by a `count` for each set.

    A change of `replicas` is exempt: it is spread over the ReplicaSets by size, whichever pods are available (sync.go, scale).
    """
    is_reduced = write.kind == "replicasets" and get_spec_replicas(write.new) < get_spec_replicas(write.old)
    family = _find_siblings(objects, write) if is_reduced and not _is_scaling(write) else None
    if family is None or write.old is None or _get_strategy(family[0]) != "RollingUpdate":
        return None
    deployment, others = family
    replica_sets = [*others, write.old]
    counts = [(count(objects, each), get_spec_replicas(each)) for each in replica_sets]
    *of_others, before = map(min, counts)
    after = min(before, get_spec_replicas(write.new))
    (*sizes, lost), [needed] = shorten([*of_others, after, before - after], compute_rollout_limits(deployment)[:1])
    strategy = {"type": "RollingUpdate", "rollingUpdate": {"maxUnavailable": 0}}
    sizes.insert(-1, sizes[-1] + lost)
    excerpt = _resize(set_spec(deployment, replicas=needed, strategy=strategy), others, write, sizes)
    pods = [_make_healthy_pod(each, number) for each, size in zip(replica_sets, sizes, strict=False) for number in range(size)]
    caveat = ""
    # An old ReplicaSet keeps the minReadySeconds that the Deployment had in its time.
    if any(each["spec"].get("minReadySeconds") for each in (deployment, *replica_sets)):
        caveat = "it has no minReadySeconds"
    elif count is _count_reported and any(available > size for available, size in counts):
        caveat = "it assumes that pods which a ReplicaSet has yet to delete do not count as available (reductions_counted)"
    return Excerpt([*excerpt.past, *create_all("pods", pods)], excerpt.write, caveat)


def _count_healthy(objects: Objects, replica_set: Object) -> int:
    return sum(map(is_healthy, objects.list_controlled("pods", uid(replica_set))))


def _count_reported(_objects: Objects, replica_set: Object) -> int:
    """Count as the Deployment controller does, which reads no pods for a rolling update."""
    return at(replica_set, "status", "availableReplicas") or 0


def _make_healthy_pod(replica_set: Object, number: int) -> Object:
    owner = {"uid": uid(replica_set), "kind": "ReplicaSet", "controller": True}
    metadata = {"uid": f"{uid(replica_set)} {number}", "ownerReferences": [owner]}
    return {"metadata": metadata, "status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}


def _select_recreation(objects: Objects, write: Write) -> Excerpt | None:
    """Select the sizes and pods for a scale-up under Recreate, the only strategy that waits for old pods."""
    sizes = None if _is_scaling(write) else _select_surge(objects, write)
    if sizes is None or _get_strategy(sizes.past[0].value) != "Recreate":
        return None
    pods = []
    for creation in sizes.past[1:]:
        present = [pod for pod in objects.list_controlled("pods", uid(creation.value)) if not has_ended(pod)]
        surplus = len(present) - get_spec_replicas(objects.get_by_uid("replicasets", uid(creation.value)))
        pods += present[: get_spec_replicas(creation.value) + min(max(0, surplus), GAP)]
    return sizes._replace(past=[*sizes.past, *create_all("pods", pods)], about=next(iter(pods), None))


def _is_scaling(write: Write) -> bool:
    """Whether a ReplicaSet with pods follows a change of `replicas` (sync.go, isScalingEvent)."""
    before, after = (at(value, "metadata", "annotations", DESIRED_REPLICAS) for value in (write.old, write.new))
    return get_spec_replicas(write.old) > 0 and before != after


def _get_strategy(deployment: Object) -> str:
    """Return a Deployment's strategy, or "" if it is paused, since it then only scales."""
    return "" if deployment["spec"].get("paused") else at(deployment, "spec", "strategy", "type") or "RollingUpdate"


# ---- StatefulSets


def _select_stateful_pod(objects: Objects, write: Write, *, is_alone: bool = False) -> Excerpt | None:
    """Select a StatefulSet and the created or deleted pod, with the pod for which a creation had to wait."""
    stateful_set = _find_workload(objects, "statefulsets", write.value)
    if write.kind != "pods" or stateful_set is None or not (write.creates or write.deletes):
        return None
    revision = objects.get("controllerrevisions", labels(write.value).get(REVISION_LABEL, ""), namespace(write.value))
    short = _keep_ordinals(stateful_set, write, is_alone=is_alone)
    predecessor = _find_predecessor(objects, short, write.value) if get_spec_replicas(short) > 1 else None
    past = [
        *create_all("statefulsets", [short]),
        *create_all("controllerrevisions", filter(None, [revision])),
        *create_all("pods", filter(None, [predecessor, write.old])),
    ]
    return Excerpt(past, write)


def _find_predecessor(objects: Objects, short: Object, pod: Object) -> Object | None:
    """Return the first pod of a shortened StatefulSet, as a sibling of `pod`. The same sync may have adopted it."""
    found = objects.get("pods", f"{name(short)}-{short['spec']['ordinals']['start']}", namespace(pod))
    if found is None or controller(found) not in (uid(short), ""):
        return None
    return found | {"metadata": found["metadata"] | {"ownerReferences": owners(pod)}, "spec": {}}


def _keep_ordinals(stateful_set: Object, write: Write, *, is_alone: bool) -> Object:
    """Return a StatefulSet with only the written ordinal and, unless that `is_alone`, the one for which a creation waits.

    So the work does not grow with its replicas.
    """
    suffix = get_ordinal(write.value).rpartition("-")[2]
    ordinal = int(suffix) if suffix.isdecimal() else -1
    position = ordinal - (at(stateful_set, "spec", "ordinals", "start") or 0)
    is_wanted = 0 <= position < get_spec_replicas(stateful_set)
    strategy = stateful_set["spec"].get("updateStrategy") or {}
    is_held_back = position < (at(strategy, "rollingUpdate", "partition") or 0)
    awaited = int(not is_alone and write.creates and is_wanted and position > 0 and is_ordered(stateful_set))
    strategy = strategy | {"rollingUpdate": {"partition": awaited + is_held_back}}
    return set_spec(stateful_set, replicas=awaited + is_wanted, ordinals={"start": ordinal - awaited}, updateStrategy=strategy)


# ---- DaemonSets


def _select_daemon_pod(objects: Objects, write: Write) -> Excerpt | None:
    """Select a DaemonSet, and one node with its pods, for the creation or deletion of a pod."""
    if write.kind != "pods" or write.change not in (CREATES, DELETES):
        return None
    daemon_set = _find_workload(objects, DAEMON_SETS, write.value)
    target = get_target_node(write.value)
    if daemon_set is None or not target:
        return None
    pods = objects.list_controlled("pods", uid(daemon_set))
    twins = [pod for pod in pods if get_target_node(pod) == target and uid(pod) != uid(write.value)]
    past = [
        *create_all(DAEMON_SETS, [daemon_set]),
        *create_all("nodes", filter(None, [objects.get("nodes", target, "")])),
        *create_all("pods", filter(None, [*twins, write.old])),
    ]
    caveat = ""
    if write.creates and twins and has_surge(daemon_set):
        caveat = "it assumes that the DaemonSet has no maxSurge (no_surge)"
    elif not (get_template_generation(daemon_set) and GENERATION_LABEL in labels(write.value)):
        caveat = "it tells templates apart by their generations, and the DaemonSet or the pod has none"
    return Excerpt(past, write, caveat)


# ---- Jobs

CRITERIA_MET = "SuccessCriteriaMet"
NO_SUSPENSION = "it has no suspension, and its parallelism never falls"


def _select_job(objects: Objects, write: Write) -> Excerpt | None:
    """Select a Job, and those of its pods that a write depends on."""
    if write.kind not in ("jobs", "pods"):
        return None
    job = write.old if write.kind == "jobs" else _find_workload(objects, "jobs", write.value)
    if job is None or is_deleted(job) or not job["spec"].get("completions"):
        return None  # A work queue has no tasks to count.
    if write.creates or _drops_active_pod(write):
        excerpt: Excerpt | None = _select_scaling(objects, job, write)
    elif write.old and _tracks_success_again(job, write):
        short = _set_progress(set_spec(job, parallelism=1, completions=1), 0, set())
        excerpt = Excerpt([*create_all("pods", [write.old]), *create_all("jobs", [short])], write, hypothesis="own_pods")
    else:
        excerpt = _select_accounting(objects, job, write)
    if excerpt and job["spec"].get("completionMode") == "Indexed":
        return excerpt._replace(caveat="it has no indexes")
    return excerpt


def _drops_active_pod(write: Write) -> bool:
    """Whether a pod loses its finalizer while it runs, so that it is not counted as failed (job_controller.go, deleteJobPods)."""
    return write.kind == "pods" and is_active(write.value) and TRACKING in {*finalizers(write.old)} - {*finalizers(write.new)}


def _tracks_success_again(job: Object, write: Write) -> bool:
    """Whether a Job adopts a success of its own, which it may have counted, and gives it the finalizer back."""
    is_own = labels(write.value).get("batch.kubernetes.io/controller-uid") == uid(job)
    may_be_counted = at(write.value, "status", "phase") == "Succeeded" and count_successes(job) > 0
    return is_own and may_be_counted and TRACKING in {*finalizers(write.new)} - {*finalizers(write.old)}


def _select_scaling(objects: Objects, job: Object, write: Write) -> Excerpt:
    """Select for a new or a surplus pod the active ones and the successes. Those without a finalizer are only in the status."""
    listed = {*list_successes(job)}
    pods = [_fail_if_deleted(pod, listed) for pod in objects.list_unsettled_pods(uid(job))]
    active = [uid(pod) for pod in pods if is_active(pod) and uid(pod) not in listed]
    active.sort(key=lambda pod: pod != uid(write.value))
    successes = sorted(_find_uncounted(job, pods))
    parts = len(active), len(successes), count_successes(job)
    (running, done, counted), (parallelism, completions) = shorten(parts, [_get_parallelism(job), job["spec"]["completions"]])
    kept = {*active[:running], *successes[:done]}
    short = _set_progress(set_spec(job, parallelism=parallelism, completions=completions), counted, kept)
    past = [*create_all("pods", [pod for pod in pods if uid(pod) in kept]), *create_all("jobs", [short])]
    return Excerpt(past, write, NO_SUSPENSION if job["spec"].get("suspend") and not write.creates else "", job)


def _select_accounting(objects: Objects, job: Object, write: Write) -> Excerpt | None:
    """Select for an update the written pod, or the pods that a status newly lists or counts."""
    listed = {*list_successes(job), *list_successes(write.value)}
    if write.kind == "jobs":
        kept = {*list_successes(job)} ^ {*list_successes(write.value)}
        found = [objects.get_by_uid("pods", pod) for pod in sorted(kept)]
    else:
        kept = {uid(write.value)}
        found = [write.old]
    pods = [_fail_if_deleted(pod, listed) for pod in found if pod and controller(pod) == uid(job)]
    pods = [pod for pod in pods if is_active(pod) or TRACKING in finalizers(pod) or uid(pod) in listed]
    successes = count_successes(job)
    if write.kind == "jobs" and (further := _count_further_successes(objects, job, write.value)) is not None:
        successes += further
        write = write._replace(new=_set_complete(write.value))
    counted = min(successes, GAP)
    missing = min(job["spec"]["completions"] - successes, len(kept) + GAP)
    short = set_spec(job, parallelism=max(1, len(kept)), completions=max(1, counted + missing))
    past = [*create_all("pods", pods), *create_all("jobs", [_set_progress(short, counted, kept)])]
    if write.kind == "jobs":
        counted += count_successes(write.value) - count_successes(job)
        return Excerpt(past, write._replace(new=write.new and _set_progress(write.new, max(0, counted), kept)))
    if not pods:
        return None
    # The controller may have taken the pod for an active one, and dropped it.
    active = 0 if _is_listed_or_failed(write.value, listed) else sum(map(is_active, objects.list_unsettled_pods(uid(job))))
    is_stopped = job["spec"].get("suspend") or active > _get_parallelism(job)
    caveat = NO_SUSPENSION if is_stopped else ""
    # More pods than missing successes are active after an extra success, as when a counted pod gets its finalizer back.
    hypothesis = "own_pods" if active and not caveat and active > _count_missing(objects, job) else ""
    write = write._replace(new=write.new and _fail_if_deleted(write.new, listed))
    return Excerpt(past, write, caveat, job, hypothesis=hypothesis)


def _count_further_successes(objects: Objects, job: Object, written: Object) -> int | None:
    """Return how many pods count besides status.succeeded, if a status declares a success for which it has too few.

    A deleted pod that succeeds while it is listed as failed counts for the outcome (getNewFinishedPods). It is gone before the
    Job is Complete. So the guards of `finish` are checked for SuccessCriteriaMet, when its phase can still be read, and after
    that condition any failure may have been such a pod. Releases before 1.31 lack that condition, and the previous status still
    lists the pod then.
    """
    if count_successes(written) + len(list_successes(written)) >= job["spec"]["completions"] or has(job, "Complete"):
        return None
    if has(job, CRITERIA_MET) and has(written, "Complete"):
        return int(at(job, "status", "failed") or 0) + len(items(job, "status", "uncountedTerminatedPods", "failed"))
    if has(written, CRITERIA_MET) and not (has(job, CRITERIA_MET) or has(written, "Complete")):
        newly_counted = {*list_successes(job)} - {*list_successes(written)}
        return len(_find_uncounted(written, objects.list_unsettled_pods(uid(job))) - newly_counted)
    if has(written, "Complete") and not has(written, CRITERIA_MET):
        failed = [objects.get_by_uid("pods", pod) for pod in items(job, "status", "uncountedTerminatedPods", "failed")]
        return sum(pod is None or at(pod, "status", "phase") == "Succeeded" for pod in failed) or None
    return None


def _set_complete(job: Object) -> Object:
    return job | {"status": job["status"] | {"conditions": [{"type": "Complete", "status": "True"}]}}


def _is_listed_or_failed(pod: Object, listed: set[str]) -> bool:
    return uid(pod) in listed or at(pod, "status", "phase") == "Failed"


def _count_missing(objects: Objects, job: Object) -> int:
    """Return how many successes a Job still needs. It keeps no more pods active (job_controller.go, manageJob)."""
    uncounted = _find_uncounted(job, objects.list_unsettled_pods(uid(job)))
    return int(job["spec"]["completions"]) - count_successes(job) - len(uncounted)


def _find_uncounted(job: Object, pods: Sequence[Object]) -> set[str]:
    """Return the UIDs of the successes that a Job lists, or has yet to list."""
    tracked = {uid(pod) for pod in pods if at(pod, "status", "phase") == "Succeeded" and TRACKING in finalizers(pod)}
    return tracked | {*list_successes(job)}


def _get_parallelism(job: Object) -> int:
    return int(job["spec"].get("parallelism", 1))


def _set_progress(job: Object, counted: int, kept: set[str]) -> Object:
    """Return a Job with so many counted successes, which lists only some pods."""
    uncounted = {"succeeded": [pod for pod in list_successes(job) if pod in kept]}
    return job | {"status": (job.get("status") or {}) | {"succeeded": counted, "uncountedTerminatedPods": uncounted}}


def _fail_if_deleted(pod: Object, listed: set[str]) -> Object:
    """Treat a deleted pod as failed, unless the Job lists it as a success: it may succeed while it terminates."""
    return _set_phase(pod, "Failed") if is_deleted(pod) and uid(pod) not in listed else pod


DEPLOYMENT_KINDS = ("deployments", "replicasets", "pods")
_SIZES = {"replicasets": "own_sizes_observed"}
_OF_DEPLOYMENTS = partial(Oracle, controllers=["deployment-controller"], cached=DEPLOYMENT_KINDS, kinds=["replicasets"])
WORKLOADS = (
    Oracle(
        ReplicaSetWrites,
        ["replicaset-controller"],
        _select_replica_set,
        cached=("replicasets", "pods"),
        kinds=["pods"],
        changes=(CREATES, DELETES),
        needs="a ReplicaSet whose controller creates or deletes pods",
        counts_creations=True,
    ),
    _OF_DEPLOYMENTS(Surge, select=_select_surge, unobserved=_SIZES, needs="a Deployment that scales a ReplicaSet up"),
    _OF_DEPLOYMENTS(
        Availability,
        select=partial(_select_availability, _count_healthy),
        select_reported=partial(_select_availability, _count_reported),
        needs="a rolling update that scales an old ReplicaSet down",
    ),
    _OF_DEPLOYMENTS(
        RollingUpdate, select=_select_recreation, unobserved=_SIZES, needs="a rollout of a Deployment with the strategy Recreate"
    ),
    Oracle(
        StatefulSet,
        ["statefulset-controller"],
        _select_stateful_pod,
        cached=("statefulsets", "pods"),
        kinds=["pods"],
        changes=(CREATES, DELETES),
        needs="a StatefulSet whose controller creates or deletes pods",
        select_alone=partial(_select_stateful_pod, is_alone=True),
        deletes_by_name=True,
    ),
    Oracle(
        DaemonSet,
        [DAEMON_SET_CONTROLLER],
        _select_daemon_pod,
        cached=(DAEMON_SETS, "nodes", "pods"),
        kinds=["pods"],
        changes=(CREATES, DELETES),
        needs="a DaemonSet whose controller creates or deletes pods",
        has_lasting_caveats=True,
        counts_creations=True,
    ),
    Oracle(
        Job,
        ["job-controller"],
        _select_job,
        ("jobs", "pods"),
        kinds=("jobs", "pods"),
        needs="a Job with `completions`",
        unobserved={"jobs": "own_status_observed"},
        counts_creations=True,
    ),
)
