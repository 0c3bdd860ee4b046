"""Declares each way in which the failover search differs from a real cluster, and what that means for an invariant.

There are five groups:

- A search goes without one of the `LIFTED` simplifications if one of its invariants reads what that changes (`choose_fidelity`).
- No search has the `MISSING` fields, nor the real `TIMES` and `NAMES`. An invariant that depends on one of them could fail as
  well as hold for a wrong reason, so it is not evaluated, and is `unknown` (`explain_undecidable`).
- `REMOVAL` only omits states. So a violation is real, but an invariant that is not violated is `unknown` (`explain_omission`).
  The same goes for one that may depend on the `LIST_ORDER`.
- The `UNOBSERVABLE` ones change no field, or none in a way on which a true invariant can depend.
- The `LIMITS` omit steps of a real cluster. A result names those that may have omitted one in its search (`checks/limits.py`).

The manual's table is made of `SIMPLIFICATIONS`, and tests/conformance/systems/kubernetes/failover_model/test_failover_states.py
looks for differences that are not declared here.
"""

from collections.abc import Iterator, Sequence

from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import larger_sizes
from kubeproof.conformance.systems.kubernetes.failover_model.reductions.reductions import REJECTED_MAX
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import EXPECTED_PODS, Fidelity
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import PODS, READY_PODS, list_words, name_operation
from kubeproof.conformance.systems.kubernetes.invariants.listings import (
    UNSORTED,
    ignores_deleted_pods,
    ignores_unready_pods,
    lists_pods,
    reads_order,
)
from kubeproof.conformance.systems.kubernetes.invariants.reads import ANY_TYPE, find_reads
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.invariants.upper_bounds import is_upper_bound
from kubeproof.impl.apiserver import schema
from kubeproof.impl.apiserver.cel.syntax import Node

_WITH_STATUS = {
    "deployments": ("apps/v1", "Deployment"),
    "replicasets": ("apps/v1", "ReplicaSet"),
    "statefulsets": ("apps/v1", "StatefulSet"),
    "daemonsets": ("apps/v1", "DaemonSet"),
    "jobs": ("batch/v1", "Job"),
    "cronjobs": ("batch/v1", "CronJob"),
    "poddisruptionbudgets": ("policy/v1", "PodDisruptionBudget"),
}
_COUNTS = ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas")
_SOURCES = {
    "deployments.status.replicas": ("replicasets.status.replicas",),
    "deployments.status.updatedReplicas": ("replicasets.status.replicas",),
    "deployments.status.readyReplicas": ("replicasets.status.readyReplicas",),
    "deployments.status.terminatingReplicas": ("replicasets.status.terminatingReplicas",),
    "deployments.status.conditions": (
        *[f"deployments.status.{name}" for name in _COUNTS],
        *[f"replicasets.status.{name}" for name in ("replicas", "readyReplicas", "conditions")],
    ),
    **{f"{plural}.status.observedGeneration": (f"{plural}.metadata.generation",) for plural in _WITH_STATUS},
}
"""The fields from which a controller computes another one."""
_OWNER_NAMES = ("pods.metadata.ownerReferences.name", "pods.metadata.generateName")
_JOB_NAMES = ("pods.metadata.labels", "jobs.metadata.labels", "jobs.spec.template.metadata.labels")
_GENERATED = dict.fromkeys(("ReplicaSet", "DaemonSet", "Job"), ("pods.metadata.name",)) | {
    "Deployment": ("pods.metadata.name", "replicasets.metadata.name", *_OWNER_NAMES),
    "CronJob": (
        *("pods.metadata.name", "jobs.metadata.name", *_OWNER_NAMES, "cronjobs.status.active.name"),
        *[f"{labels}.{key}" for labels in _JOB_NAMES for key in ("job-name", "batch.kubernetes.io/job-name")],
    ),
}
"""The fields that have a name which each kind of workload generates."""
_ON_PREFIXES = {"_==_", "_!=_", "@in", "startsWith"}
"""The start of a generated name decides these operations, unless the text has the same start and goes on."""
_SEPARATORS = ("", "-", "/")
_WITH_TERMINATING_PODS = ("*.status.terminatingReplicas", EXPECTED_PODS)
"""The counts that include the pods which are being deleted."""
_UNKNOWN = "An invariant that reads one of these is `unknown`."


def _list_fields(parent: str, *names: str) -> tuple[str, ...]:
    return tuple([f"{parent}.{name}" for name in names])


# ---- what a search can go without

STATUSES = Simplification(
    "statuses",
    "reduction",
    "A state has only those parts of a status on which a controller acts.",
    tuple([f"{plural}.status" for plural in _WITH_STATUS]),
    remedy="The search keeps each field that an invariant reads as its controller has last written it, so it lags as it does in "
    "a cluster.",
)
VERSIONS = Simplification(
    "generations",
    "reduction",
    "Every object has the generation 1, and a Deployment has no annotations.",
    (*[f"{plural}.metadata.generation" for plural in (*_WITH_STATUS, "pods")], "deployments.metadata.annotations"),
    remedy="The search keeps each of these that an invariant reads.",
)
ENDED_PODS = Simplification(
    "ended_pods",
    "reduction",
    "A pod disappears once its Job has counted it. So does a ReplicaSet's pod that a kubelet has rejected or, where capacity is "
    "ample, that has been deleted.",
    ("pods", "*.status.terminatingReplicas"),
    remedy="These pods stay if an invariant reads pods other than `readyPods`, or a count of terminating ones.",
)
PHASES = Simplification(
    "phases",
    "reduction",
    "A pod is ready from the moment at which it runs until it ends, and a deleted one ends as `Failed`.",
    ("pods.status.phase",),
    remedy="If an invariant reads phases, a pod can run without being ready, and a deleted one can also end as `Succeeded`, "
    "unless it belongs to a Job.",
)
POD_DETAILS = Simplification(
    "pod_details",
    "reduction",
    "The status of a pod says only whether it is ready, apart from its phase.",
    _list_fields(
        "pods.status", "conditions", "containerStatuses", "podIP", "podIPs", "hostIP", "hostIPs", "startTime", "message"
    ),
    remedy="If an invariant asks more than whether pods are ready, the search keeps all that kubelets and the scheduler report, "
    "and a pod can also wait for its containers to be created.",
)
LIFTED = (
    STATUSES,
    VERSIONS,
    ENDED_PODS,
    PHASES,
    POD_DETAILS,
    Simplification(
        "pod_collector",
        "reduction",
        "If the pod of a Job is deleted before it has a node, the Job counts it as failed without waiting for the pod garbage "
        "collector, so that collector does not run.",
        steps="the write that gives such a pod the phase `Failed`",
        remedy="It runs for a Job that waits for this phase, as with a `podFailurePolicy`, and if an invariant reads pods other "
        "than `readyPods`.",
    ),
    Simplification(
        "atomic_syncs",
        "reduction",
        "A sync makes all its writes in one step, unless a delay or a fault interrupts it.",
        steps="the states between two writes of one sync",
        remedy="With any invariant, a sync can end after each of its writes, as it does after a conflict. Only that of a "
        "CronJob cannot, and a StatefulSet or DaemonSet does not omit a status that the invariant reads. "
        "To change the order of the requests in a batch takes one of the `delays`.",
    ),
    Simplification(
        "shortcuts",
        "reduction",
        "If the only failures are the loss of a node and a restore, the pods of ReplicaSets and Jobs take some steps in a fixed "
        "order. They are created without delay and removed as soon as they terminate, and a Job's pod that has ended only waits "
        "to be counted.",
        steps="the other orders of these steps, and with them the states in which a Job has two successes, a deleted pod and a "
        "lost node",
        remedy="A search with any invariant has all orders.",
    ),
    Simplification(
        "idle_objects",
        "reduction",
        "The search forgets a PodDisruptionBudget after the last eviction. While it evicts the pods of a Deployment, it keeps "
        "only their ReplicaSet, because the Deployment does nothing then.",
        ("poddisruptionbudgets", "deployments"),
        remedy="A search with any invariant keeps both.",
    ),
)

# ---- what the first and smallest search of a workload does not have

COUNTED_PODS = Simplification(
    larger_sizes.COUNTED_PODS,
    "reduction",
    "After the first search, a pod that fits anywhere is bound as soon as it exists. All such pods get one node, unless a node "
    "may yet be lost or a restore has left containers of the same name.",
    ("pods.spec.nodeName",),
    steps="late and competing bindings, so `bound_once` is decided by the first search of a workload, which is its smallest",
    remedy="A search goes without it if an invariant reads the nodes of pods, or more of their status than phases and readiness.",
)
NOTICED_OUTAGES = Simplification(
    larger_sizes.NOTICED_OUTAGES,
    "reduction",
    "After the first search, the control plane notices immediately that a node is lost.",
    ("nodes.status.conditions",),
    steps="other steps in between, which a slow kubelet allows as well",
    remedy="A search goes without it if an invariant reads this field or `readyPods`.",
)
FINAL_RETURNS = Simplification(
    larger_sizes.FINAL_RETURNS,
    "reduction",
    "With late returns, a grace period and no budget, no pod of a ReplicaSet is evicted or marked as not ready once its node "
    "has returned.",
    ("*.status", "replicasets", "pods.metadata.deletionTimestamp", "pods.metadata.deletionGracePeriodSeconds"),
    steps="the runs in which that happens just after the kubelet has reported the pod as ready",
    remedy="A search has it only if each invariant is an upper bound on all pods, terminating or not, and reads none of these "
    "fields.",
)
FORGOTTEN_PODS = Simplification(
    larger_sizes.FORGOTTEN_PODS,
    "reduction",
    "Where pods are counted, a deleted pod of a ReplicaSet disappears immediately, even if its node is lost. No component acts "
    "on it.",
    ("pods", *_WITH_TERMINATING_PODS),
    steps="the removal of such a pod once its node has returned",
    remedy="A search has it only if each invariant ignores deleted pods, and none reads phases.",
)
LINGERING_PODS = Simplification(
    larger_sizes.LINGERING_PODS,
    "reduction",
    "Where pods are counted and invariants see those that terminate, a deleted pod of a ReplicaSet stays for ever, without its "
    "owner, its version, its node and its status. No component acts on it.",
    (
        *_list_fields("pods", "spec", "status"),
        *_list_fields("pods.metadata", "name", "generateName", "annotations", "ownerReferences", "labels.pod-template-hash"),
        *_WITH_TERMINATING_PODS,
    ),
    steps="the removal of such pods",
    remedy="A search has it only if each invariant ignores deleted pods or is an upper bound on pods, as with `size() <= 12`, "
    "which fewer pods cannot violate. Such a bound must read none of these fields, and must not be `eventually`.",
)
OF_LARGER_SIZES = (
    COUNTED_PODS,
    Simplification(
        larger_sizes.PROMPT_KUBELETS,
        "reduction",
        "Where pods are counted and no further node can be lost, a kubelet's sync with a single write is not delayed and gets "
        "its response, unless it reports that a container has succeeded.",
        steps="the states in which containers have started or stopped, and no object says so yet",
    ),
    Simplification(
        larger_sizes.CLASSES,
        "reduction",
        "Where pods are counted, a controller chooses only how many of some equal pods it deletes.",
        steps="the other choices, which differ only in the names of pods",
    ),
    Simplification(
        larger_sizes.SHORT_STATUSES,
        "reduction",
        "After the first search, the API server gets only those parts of the status of a ReplicaSet or a Deployment that the "
        "search keeps. So it validates the other parts only in the first search.",
        remedy="Each field that an invariant reads is among the kept ones.",
    ),
    NOTICED_OUTAGES,
    Simplification(
        larger_sizes.LATE_RETURNS,
        "reduction",
        "Where pods are counted, a lost node that has returned runs its pods, but is reported as ready only once no component "
        "has other work. One without pods returns only then.",
        ("nodes.status.conditions",),
        steps="an earlier heartbeat, which only ends the evictions, and delayed evictions of pods with generated names",
        remedy="A search goes without it if an invariant reads this field.",
    ),
    FINAL_RETURNS,
    Simplification(
        larger_sizes.PROMPT_CREATIONS,
        "reduction",
        "Where pods are counted and only nodes are lost, the creation of a pod with a generated name is not delayed, even with "
        "invariants. What they would see in the meantime, they see before the sync.",
        steps="other steps between the start of a sync and such a creation",
    ),
    FORGOTTEN_PODS,
    LINGERING_PODS,
)

# ---- what no search has

TIMES = Simplification(
    "invented_values",
    "invented value",
    "Times, addresses, the ids of containers and images, and the messages of pods and Deployments are invented.",
    (
        *_list_fields("*.metadata", "creationTimestamp", "deletionTimestamp", "resourceVersion"),
        *_list_fields("*.status", "startTime", "completionTime", "lastScheduleTime", "lastSuccessfulTime"),
        *_list_fields("*.status.conditions", "lastTransitionTime", "lastUpdateTime", "lastProbeTime"),
        *_list_fields("pods.status", "podIP", "podIPs.ip", "hostIP", "hostIPs.ip", "message", "conditions.message"),
        "deployments.status.conditions.message",
        *_list_fields("pods.status.containerStatuses", "containerID", "imageID", "state.running.startedAt"),
        *_list_fields("pods.status.containerStatuses.state.terminated", "startedAt", "finishedAt"),
    ),
    remedy="An invariant may ask whether such a field is present. One that reads its value is `unknown`.",
)
NAMES = Simplification(
    "names",
    "invented value",
    "UIDs, the hashes of templates and the names of nodes are invented, and equal nodes are interchangeable. Two such values "
    "are equal exactly if the real ones are.",
    (
        *_list_fields("*.metadata", "uid", "ownerReferences.uid", "labels.pod-template-hash", "labels.controller-revision-hash"),
        *_list_fields("*.metadata.labels", "controller-uid", "batch.kubernetes.io/controller-uid"),
        *_list_fields("nodes.metadata", "name", "labels.kubernetes.io/hostname"),
        *_list_fields("statefulsets.status", "currentRevision", "updateRevision"),
        "pods.spec.nodeName",
        "controllerrevisions.metadata.name",
        "poddisruptionbudgets.status.disruptedPods",
    ),
    remedy="An invariant may compare these fields with each other. One that compares them with a text is `unknown`.",
)
GENERATED_NAMES = Simplification(
    "generated_names",
    "invented value",
    "A generated name starts with that of your workload and a hyphen, as a real one does. The rest is invented, and such pods "
    "are interchangeable. The same name is in the owner references and labels of pods.",
    ("pods.metadata.name", "replicasets.metadata.name", "jobs.metadata.name", *_OWNER_NAMES, "cronjobs.status.active.name"),
    remedy="An invariant may compare these names with each other, and test how they start. One that depends on the rest is "
    "`unknown`.",
)
LIST_ORDER = Simplification(
    "list_order",
    "invented value",
    "The search lists pods, ReplicaSets, EndpointSlices and nodes in an order of its own. A real cluster lists them by their "
    "names, which the search invents.",
    remedy="An invariant that may depend on the order, as `pods[0]` does, can be violated, and is otherwise `unknown`.",
)
WORKLOAD_SETTINGS = Simplification(
    "workload_settings",
    "invented value",
    "The search ignores some settings of your workload: `minReadySeconds`, `paused`, `revisionHistoryLimit`, `ordinals`, and a "
    "Job's policies and most deadlines. It has the status of a budget only if that allows some evictions, but not all.",
    remedy="An invariant that reads what such a setting decides is `unknown` for that workload.",
)
REMOVAL = Simplification(
    "removal",
    "reduction",
    "The last deletion of a pod removes it in one write. A real API server first stores a grace period of 0.",
    ("pods.metadata.deletionGracePeriodSeconds",),
    steps="the state between these two writes",
    remedy="An invariant that reads this value and is not violated is `unknown`.",
)
OTHER_CONDITIONS = Simplification(
    "other_conditions",
    "invented value",
    "A node has only the condition `Ready`, and a pod lacks those of disruptions and resizing.",
    _list_fields("nodes.status.conditions", "reason", "message", "lastHeartbeatTime", "lastTransitionTime"),
    remedy="An invariant is `unknown` if it reads one of these fields, names another condition, or does not choose a "
    'condition of nodes with `c.type == "Ready"`. One that does not choose those of pods by their type is `unknown` unless it '
    "is violated.",
)
_ABSENT_CONDITIONS = frozenset(
    (
        "DisruptionTarget",
        "PodResizePending",
        "PodResizeInProgress",
        "MemoryPressure",
        "DiskPressure",
        "PIDPressure",
        "NetworkUnavailable",
    )
)
MISSING = (
    OTHER_CONDITIONS,
    Simplification(
        "runtime_details",
        "invented value",
        "A pod runs one container that stands for all of its own, and its kubelet reports nothing about resources or volumes.",
        (
            *_list_fields("pods.status", "initContainerStatuses", "ephemeralContainerStatuses", "qosClass", "nominatedNodeName"),
            *_list_fields(
                "pods.status", "observedGeneration", "conditions.observedGeneration", "resize", "resourceClaimStatuses"
            ),
            *_list_fields("pods.status.containerStatuses", "resources", "allocatedResources", "volumeMounts", "user"),
            "controllerrevisions.data",
        ),
        remedy=_UNKNOWN,
    ),
    Simplification(
        "nodes",
        "invented value",
        "A node has one CPU, and the pods request so much of it that as many fit as on your nodes. It has none of your taints.",
        (
            *_list_fields("nodes", "spec", "metadata.annotations"),
            *_list_fields("nodes.status", "daemonEndpoints", "features", "runtimeHandlers"),
            *_list_fields(
                "nodes.status", "allocatable", "capacity", "addresses", "nodeInfo", "images", "volumesAttached", "volumesInUse"
            ),
        ),
        remedy=_UNKNOWN,
    ),
    Simplification(
        "volumes",
        "invented value",
        "A claim gets a volume immediately, but the states have no objects for volumes or their drivers.",
        (
            *_list_fields("persistentvolumeclaims", "spec", "status", "metadata.annotations"),
            "persistentvolumes",
            "volumeattachments",
            "csinodes",
            "csistoragecapacities",
        ),
        steps="pods that wait for their volumes",
        remedy=_UNKNOWN,
    ),
    Simplification(
        "other_statuses",
        "invented value",
        "Services, autoscalers and quotas are as you have written them, no object says who manages its fields, and "
        "nothing allocates addresses or publishes devices.",
        (
            *[
                f"{plural}.status"
                for plural in ("services", "horizontalpodautoscalers", "resourcequotas", "namespaces", "ingresses")
            ],
            "*.metadata.managedFields",
            "ipaddresses",
            "resourceslices",
        ),
        remedy=_UNKNOWN,
    ),
)

# ---- what no true invariant can tell from a real cluster

UNOBSERVABLE = (
    Simplification(
        "rollout",
        "invented value",
        "A rollout gives each container the next version of its image, such as `web:1.3` for `web:1.2`, and sets the annotation "
        "of `kubectl rollout restart`.",
        _list_fields("*.spec.template", "spec.containers.image", "spec.initContainers.image", "metadata.annotations"),
        remedy="An invariant sees both versions.",
    ),
    Simplification(
        "other_workloads",
        "reduction",
        "One workload changes at a time. The others have converged, so their counts are computed from their ready pods.",
        remedy="An invariant that relates several workloads is `unknown` if it reads more of them than phases, readiness and "
        "counts.",
    ),
    Simplification(
        "void_delays",
        "reduction",
        "The search forgets a late request that can only fail, a stale cache that can cause no write, and a backup that no "
        "further fault can restore.",
        steps="steps that change nothing",
    ),
    Simplification(
        "scopes",
        "reduction",
        "A component gets only the objects and fields that it reads, and one that has caught up acts like one that has just "
        "listed all objects.",
        remedy="Tests compare this with components that get everything, and find no difference.",
    ),
    Simplification(
        "groups_of_faults",
        "reduction",
        "Each group of faults has a search of its own.",
        remedy="No run is lost, since a further search has all kinds if a run can have several faults.",
    ),
)

# ---- omitted steps

LIMITS = (
    Simplification(
        "one_binding",
        "limit",
        "A scheduler has no cache, and one binding in flight.",
        steps="the runs in which a former leader binds several pods, because its old cache has room for all of them",
    ),
    Simplification(
        "one_stale_sync",
        "limit",
        "A stale cache lags in one kind of object, and affects the syncs of one object. It is used for one sync, which nothing "
        "interrupts, and then catches up. Only a controller that does not wait for its own writes can use it again.",
        steps="further syncs on the same stale cache, and a fault or another component's write during such a sync",
        remedy="Each further one of the `delays` allows another stale sync.",
    ),
    Simplification(
        "one_delay_per_key",
        "limit",
        "The syncs of one object have at most one delay at a time in the leader, and one in all former leaders together.",
        steps="the runs in which the watches of two former leaders both begin to lag after their pauses",
    ),
    Simplification(
        "nothing_after_an_error",
        "limit",
        "A delayed sync ends with the first batch of requests in which one fails.",
        steps="what a controller does after the error, such as a second attempt to write a status",
    ),
    Simplification(
        "no_backoff",
        "limit",
        "A backoff has always ended, so a Job replaces a failed pod before it counts it.",
        steps="the states in which a Job has counted a failed pod but not yet replaced it, unless they can mislead another "
        "leader",
    ),
    Simplification(
        "rejected_pods",
        "limit",
        f"A state keeps at most {REJECTED_MAX} pods of ReplicaSets that kubelets have rejected.",
        steps="further rejected pods that pile up",
    ),
    Simplification(
        "unscaled_jobs",
        "limit",
        "A Job keeps its `parallelism`, whatever `scalings` allows.",
        steps="a user's change of it, and the pods that the Job then creates or deletes",
    ),
    Simplification(
        "lost_nodes",
        "limit",
        "An eviction from a lost node is retried until it succeeds. With your workloads, no eviction begins once the node is "
        "ready again, and a pod that will be evicted from a lost node is never bound to one. With the built-in workloads, a lost "
        "node gets the taint `NoExecute`, but not `NoSchedule`.",
        steps="an eviction that Kubernetes gives up after five failures, a toleration that ends just after its node has "
        "returned, a pod that stays pending only because of `NoSchedule`, and pods that are bound to a lost node and evicted "
        "again and again",
    ),
    Simplification(
        "fresh_nodes",
        "limit",
        "Only the controllers of workloads, budgets and EndpointSlices can have stale caches, and the garbage collector a stale "
        "cache of pods. The protection of a claim can miss the binding of its pod, both in its cache and in a LIST that it has "
        "sent for another claim. No cache of nodes is stale. For any other component, one stale sync appears as a late write.",
        steps="the runs in which a kubelet, the eviction of pods or the protection of claims acts on an old cache more than once",
    ),
    Simplification(
        "no_lost_events",
        "limit",
        "A controller may sync at any time, except in a workload with claims, and remembers nothing between two syncs.",
        steps="work that waits for a resync, a rollout that stalls, and an EndpointSlice controller that waits for a deleted "
        "slice",
    ),
    Simplification(
        "short_lags",
        "limit",
        "A watch lags for less than two minutes.",
        steps="the timeouts after which a budget forgets an eviction, and a controller stops waiting for its own writes",
    ),
    Simplification(
        "fresh_standby",
        "limit",
        "A standby scheduler has observed all bindings when it takes over.",
        steps="the bindings of a new leader whose watches have lagged while it waited",
        remedy="`feature_gates=WatchListClient=false` finds the same steps, since a new leader may then start with a stale list.",
    ),
    Simplification(
        "no_hidden_conflicts",
        "limit",
        "If a write changes only fields that the search does not keep, its object gets no new version.",
        steps="the conflicts that such a write causes",
        remedy="With any invariant, a sync can end after each of its writes, which covers the effect of such a conflict.",
    ),
    Simplification(
        "healthy_containers",
        "limit",
        "Containers never fail, and a ready pod stays ready until it ends or its node is lost.",
        steps="crashes of containers, and probes that begin to fail",
    ),
)
SIMPLIFICATIONS: tuple[Simplification, ...] = (
    *LIFTED,
    *OF_LARGER_SIZES,
    *(TIMES, NAMES, GENERATED_NAMES, LIST_ORDER, WORKLOAD_SETTINGS, REMOVAL),
    *MISSING,
    *UNOBSERVABLE,
    *LIMITS,
)


def choose_fidelity(invariants: Sequence[Invariant]) -> Fidelity:
    """Return what a search must keep in order to decide some resolved invariants."""
    fields = {field for invariant in invariants for field in _list_stored_fields(invariant)}
    has_pod_details = any(
        POD_DETAILS.is_read_by(invariant) and not _asks_only_for_readiness(invariant) for invariant in invariants
    )
    return Fidelity(
        is_observed=bool(invariants),
        fields=frozenset(fields.union(*[_SOURCES.get(field, ()) for field in fields])),
        keeps_ended_pods=any(map(_sees_ended_pods, invariants)),
        has_phases=has_pod_details or any(map(PHASES.is_read_by, invariants)),
        has_pod_details=has_pod_details,
        has_whole_syncs=any(field.startswith(("statefulsets.status.", "daemonsets.status.")) for field in fields),
    )


def list_excluded_reductions(invariants: Sequence[Invariant]) -> frozenset[str]:
    """Return the names of the reductions for larger sizes that could change the value of a resolved invariant."""
    fidelity = choose_fidelity(invariants)
    is_excluded = {reduction: any(map(reduction.is_read_by, invariants)) for reduction in OF_LARGER_SIZES}
    is_excluded[COUNTED_PODS] |= fidelity.has_pod_details or any(map(_sees_unbound_pods, invariants))
    # The pods of a lost node are not among the `readyPods`, whatever their status says.
    is_excluded[NOTICED_OUTAGES] |= any(READY_PODS in invariant.program.variables for invariant in invariants)
    seeing = [invariant for invariant in invariants if _sees_deleted_pods(invariant)]
    is_excluded[FORGOTTEN_PODS] = bool(seeing) or fidelity.has_phases
    is_excluded[LINGERING_PODS] = not all(map(_allows_lingering_pods, seeing))
    is_excluded[FINAL_RETURNS] |= not all(map(_allows_lingering_pods, invariants))
    return frozenset([reduction.name for reduction in OF_LARGER_SIZES if is_excluded[reduction]])


def _sees_deleted_pods(invariant: Invariant) -> bool:
    return any(map(find_reads(invariant).includes, _WITH_TERMINATING_PODS)) or not ignores_deleted_pods(invariant)


def _sees_unbound_pods(invariant: Invariant) -> bool:
    """Whether it can tell from `has(p.status.conditions)` that a pod has no node yet."""
    tests_presence = any((node.kind, node.name) == ("has", "conditions") for node in invariant.program.tree.walk())
    return tests_presence and POD_DETAILS.is_read_by(invariant) and not ignores_unready_pods(invariant)


def _allows_lingering_pods(invariant: Invariant) -> bool:
    if PODS in invariant.program.variables and any(kind.name == "ReplicaSet" for kind in invariant.subjects):
        return False  # These are the pods that it owns, whereas a Deployment has all.
    return is_upper_bound(invariant) and not invariant.is_eventual and not LINGERING_PODS.is_read_by(invariant)


def _sees_ended_pods(invariant: Invariant) -> bool:
    """Whether an invariant can observe a pod that is deleted or has ended. No such pod is among the `readyPods`."""
    return any(field != "pods" or lists_pods(invariant) for field in ENDED_PODS.list_read_fields(invariant))


def explain_undecidable(invariant: Invariant) -> str:
    """Return why no search can decide a resolved invariant, or nothing."""
    missing = [field for simplification in MISSING for field in simplification.list_read_fields(invariant)]
    reads = find_reads(invariant)
    words = list_words(invariant.program.tree)
    missing += [f"the condition {name}" for name in sorted(words & _ABSENT_CONDITIONS)]
    if not missing and reads.list_condition_types("nodes") - {"Ready"}:
        missing.append("the conditions of nodes other than Ready")
    if missing:
        return f"it reads {_name_some(missing)}, which this search does not keep"
    if invented := [*filter(reads.includes_value, TIMES.fields)]:
        return f"it reads the value of {_name_some(invented)}, which this search invents"
    if invented := [*filter(reads.list_text_operations, NAMES.fields)]:
        return f"it depends on the spelling of {_name_some(invented)}, which this search invents: compare it with another field"
    return ""


def explain_generated_names(invariant: Invariant, kind: str, name: str) -> str:
    """Return why an invariant depends on the invented part of the names that a workload generates, or nothing."""
    prefix = f"{name}-"
    tree = invariant.program.tree
    reads = find_reads(invariant)
    names_more = any(word.startswith(prefix) and word != prefix for word in list_words(tree))
    # In `object.metadata.name + "-7c5"`, no single text has both the start and the rest.
    sums = [node for node in tree.walk() if name_operation(node) == "_+_"]
    builds_more = any(isinstance(part.value, str) and part.value not in _SEPARATORS for node in sums for part in node.parts)
    for field in _GENERATED.get(kind, ()):
        operations = reads.list_text_operations(field)
        is_in_literal = names_more and reads.includes_value(field) and field not in reads.named
        is_built = builds_more and field in reads.named
        if is_in_literal or is_built or operations - (set() if names_more else _ON_PREFIXES):
            return f"it depends on how the name in {field} continues after {prefix}, which this search invents"
    return ""


def explain_omission(invariant: Invariant) -> str:
    """Return why a search can refute a resolved invariant, but cannot show that it holds, or nothing."""
    if read := [*filter(find_reads(invariant).includes_value, REMOVAL.fields)]:
        return f"it reads {_name_some(read)}, and this search omits the moment before a pod's removal at which that is 0"
    if ANY_TYPE in find_reads(invariant).list_condition_types("pods"):
        return "it reads all conditions of pods, and this search omits DisruptionTarget: choose a condition by its type"
    if ordered := [resource for resource in (*UNSORTED, "endpointslices", "nodes") if reads_order(invariant, resource)]:
        return f"it may depend on the order of {_name_some(ordered)}, which this search invents: use all(), exists() or filter()"
    return ""


def explain_simplified(invariant: Invariant) -> str:
    """Return why a search with all simplifications may lack the states in which a resolved expression is true, or nothing."""
    if reason := explain_undecidable(invariant) or explain_omission(invariant):
        return reason
    read = [field for simplification in LIFTED for field in simplification.list_read_fields(invariant)]
    return f"it reads {_name_some([*dict.fromkeys(read)])}, which this search simplifies" if read else ""


def _name_some(fields: Sequence[str]) -> str:
    names = [field.removeprefix("*.") for field in fields]
    return join_with_and(names if len(names) <= 3 else [*names[:2], f"{len(names) - 2} more fields"])


def _list_stored_fields(invariant: Invariant) -> Iterator[str]:
    reads = find_reads(invariant)
    yield from VERSIONS.list_read_fields(invariant)
    for parent in STATUSES.list_read_fields(invariant):
        type_ = schema.type_of(*_WITH_STATUS[parent.partition(".")[0]])
        assert type_ is not None
        yield from filter(reads.includes, _list_fields(parent, *type_.fields["status"].type.fields))


def _asks_only_for_readiness(invariant: Invariant) -> bool:
    """Whether all that it reads of the details of pods is `readyPods`, or whether a condition `Ready` is `True`."""
    if POD_DETAILS.list_read_fields(invariant) != ["pods.status.conditions"]:
        return False
    if find_reads(invariant).includes_value("pods.status.conditions"):
        return False
    nodes = [*invariant.program.tree.walk()]
    tests = [node for node in nodes if _is_test_of_readiness(node)]
    uses = [node for node in nodes if (node.kind, node.name) == ("select", "conditions") or node.value == "conditions"]
    return len(uses) == len(tests)


def _is_test_of_readiness(node: Node) -> bool:
    if name_operation(node) != "exists" or "conditions" not in list_words(node.parts[0]):
        return False
    step = node.parts[3].parts[1]
    operations = {*map(name_operation, step.walk())}
    return list_words(step) == {"type", "Ready", "status", "True"} and operations == {"_&&_", "_==_", ""}
