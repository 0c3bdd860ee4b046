"""Declares each way in which the failover search differs from a real cluster, and what that means for an invariant.

There are four groups:

- A search goes without one of the `LIFTED` simplifications if one of its invariants reads what that changes (`choose_fidelity`).
- No search has the `MISSING` fields, so an invariant that reads one is `unknown` (`explain_undecidable`).
- The `UNOBSERVABLE` ones change no field, or none in a way on which a true invariant can depend.
- The `LIMITS` omit steps of a real cluster. A result names those that may have omitted one in its search (`limits`).

The manual's table is made of `SIMPLIFICATIONS`, and tests/conformance/systems/kubernetes/model/test_failover_states.py looks
for differences that are not declared here.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.expressions import list_words, name_operation
from kubeproof.conformance.systems.kubernetes.invariants.reads import Reads, find_reads
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification
from kubeproof.conformance.systems.kubernetes.model.failover.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.model.failover.reductions import REJECTED_MAX
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and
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
_UNKNOWN = "An invariant that reads it is `unknown`."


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
    remedy="These pods stay if an invariant reads pods, or a count of terminating ones.",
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
        "atomic_syncs",
        "reduction",
        "A sync makes all its writes in one step, unless a delay or a fault interrupts it.",
        steps="the states between two writes of one sync",
        remedy="With any invariant, a sync can end after each of its writes, as it does after a conflict. Only that of a "
        "CronJob cannot.",
    ),
    Simplification(
        "shortcuts",
        "reduction",
        "Under the loss of a node and under a restore, a kubelet removes a terminating pod of a ReplicaSet or Job immediately, "
        "no creation of such a pod is delayed, and a Job's pod that has ended only waits to be counted.",
        steps="other orders of these steps, and the states of a Job with two successes, a deleted pod and a lost node",
        remedy="A search with any invariant has all orders.",
    ),
    Simplification(
        "idle_objects",
        "reduction",
        "After the last eviction a state has no budget, and the evictions of a Deployment have only its ReplicaSet.",
        ("poddisruptionbudgets", "deployments"),
        remedy="A search with any invariant keeps both.",
    ),
)

# ---- what no search has

TIMES = Simplification(
    "invented_values",
    "invented value",
    "Times, addresses, the ids of containers and images, and the messages of pods have fixed values. A pod is removed in one "
    "write, so its grace period never becomes 0 first.",
    (
        *_list_fields("*.metadata", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds", "resourceVersion"),
        *_list_fields("*.status", "startTime", "completionTime", "lastScheduleTime", "lastSuccessfulTime"),
        *_list_fields("*.status.conditions", "lastTransitionTime", "lastUpdateTime", "lastProbeTime"),
        *_list_fields("pods.status", "podIP", "podIPs.ip", "hostIP", "hostIPs.ip", "message", "conditions.message"),
        *_list_fields("pods.status.containerStatuses", "containerID", "imageID", "state.running.startedAt"),
        *_list_fields("pods.status.containerStatuses.state.terminated", "startedAt", "finishedAt"),
    ),
    remedy="An invariant may ask whether such a field is present. One that reads its value is `unknown`.",
)
OTHER_CONDITIONS = Simplification(
    "other_conditions",
    "invented value",
    "A node has only the condition `Ready`, and a pod lacks those of disruptions and resizing.",
    _list_fields("nodes.status.conditions", "reason", "message", "lastHeartbeatTime", "lastTransitionTime"),
    remedy="An invariant that reads one of these fields, or names another condition, is `unknown`.",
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
        "A node has one CPU, which the pods share as they do yours, and no taints of yours.",
        (
            *_list_fields("nodes", "spec", "metadata.annotations"),
            *_list_fields(
                "nodes.status", "allocatable", "capacity", "addresses", "nodeInfo", "images", "volumesAttached", "volumesInUse"
            ),
        ),
        remedy=_UNKNOWN,
    ),
    Simplification(
        "volumes",
        "invented value",
        "A claim gets a volume immediately, and no state has that volume.",
        (
            *_list_fields("persistentvolumeclaims", "spec", "status", "metadata.annotations"),
            "persistentvolumes",
            "volumeattachments",
        ),
        steps="pods that wait for their volumes",
        remedy=_UNKNOWN,
    ),
    Simplification(
        "other_statuses",
        "invented value",
        "Services, autoscalers and quotas are as you have written them, and no object says who manages its fields.",
        (
            *[
                f"{plural}.status"
                for plural in ("services", "horizontalpodautoscalers", "resourcequotas", "namespaces", "ingresses")
            ],
            "*.metadata.managedFields",
        ),
        remedy=_UNKNOWN,
    ),
)

# ---- what no true invariant can tell from a real cluster

UNOBSERVABLE = (
    Simplification(
        "names",
        "invented value",
        "UIDs, generated names, hashes of templates and the names of nodes are invented. Pods and nodes are interchangeable.",
        ("*.metadata.uid", "pods.metadata.name", "replicasets.metadata.name", "nodes.metadata.name", "pods.spec.nodeName"),
        remedy="They are equal exactly if the real ones are, so an invariant can compare them with each other.",
    ),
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
        remedy="An invariant that relates several workloads is `unknown` if it reads more of them than that.",
    ),
    Simplification(
        "void_delays",
        "reduction",
        "A state omits requests that can only fail, caches that can cause no write, and a backup after the last fault.",
        steps="steps that change nothing",
    ),
    Simplification(
        "scopes",
        "reduction",
        "A component gets only the objects and fields that it reads, and one that has caught up acts like one that has just "
        "listed all objects.",
        steps="none that tests find in a comparison with components that have everything",
    ),
    Simplification(
        "groups_of_faults",
        "reduction",
        "With one fault, each group of faults has a search of its own.",
        steps="none, since a run has only one fault",
    ),
)

# ---- omitted steps

LIMITS = (
    Simplification(
        "one_binding",
        "limit",
        "A scheduler has no cache, and one binding in flight.",
        steps="a former scheduler that binds all pods which fit in its cache",
    ),
    Simplification(
        "one_stale_sync",
        "limit",
        "A controller lags in one collection of one key. It catches up after one sync, unless it does not await its writes, and "
        "that sync gets all its responses.",
        steps="several syncs on one stale cache, and a fault or another write within one",
        remedy="Each further one of the `delays` allows another stale sync.",
    ),
    Simplification(
        "one_delay_per_key",
        "limit",
        "While a key has a delay in the leader, or in any former leader, it gets no second one there.",
        steps="two former leaders whose watches both begin to lag after their pauses",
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
        steps="the states between the two in the other order, unless they matter to the expectations of another process",
    ),
    Simplification(
        "rejected_pods",
        "limit",
        f"A state keeps at most {REJECTED_MAX} pods of ReplicaSets that kubelets have rejected.",
        steps="further rejected pods that pile up",
    ),
    Simplification(
        "lost_nodes",
        "limit",
        "An eviction from a lost node is retried until it succeeds. For your workloads, none begins on a node that is ready "
        "again, and a pod tolerates `NoSchedule` only if it also tolerates `NoExecute` without a limit. For the built-in "
        "workloads, a lost node gets no taint `NoSchedule`.",
        steps="an eviction that is abandoned after five failures, and pods that are bound to a lost node and evicted again and "
        "again",
    ),
    Simplification(
        "fresh_nodes",
        "limit",
        "Only the controllers of workloads, budgets and EndpointSlices, and the garbage collector's pods, can be stale.",
        steps="a kubelet, an eviction or the protection of claims that acts on an old cache more than once",
    ),
    Simplification(
        "no_lost_events",
        "limit",
        "A controller may sync at any time, except in a workload with claims, and remembers nothing between two syncs.",
        steps="work that waits for a resync, a rollout that stalls, and an EndpointSlice controller that waits for a deleted "
        "slice",
    ),
    Simplification(
        "no_hidden_conflicts",
        "limit",
        "A write that changes only fields which states do not keep gives its object no new version.",
        steps="the conflicts that such a write causes, apart from a sync that ends early for an invariant",
    ),
    Simplification(
        "healthy_containers",
        "limit",
        "Containers never fail, and a ready pod stays ready until it ends or its node is lost.",
        steps="crashes of containers, and probes that begin to fail",
    ),
)
SIMPLIFICATIONS: tuple[Simplification, ...] = (*LIFTED, TIMES, *MISSING, *UNOBSERVABLE, *LIMITS)


def choose_fidelity(invariants: Sequence[Invariant]) -> Fidelity:
    """Return what a search must keep in order to decide some resolved invariants."""
    fields = {field for invariant in invariants for field in _list_stored_fields(invariant)}
    has_pod_details = any(
        POD_DETAILS.is_read_by(invariant) and not _asks_only_for_readiness(invariant) for invariant in invariants
    )
    return Fidelity(
        is_observed=bool(invariants),
        fields=frozenset(fields.union(*[_SOURCES.get(field, ()) for field in fields])),
        keeps_ended_pods=any(map(ENDED_PODS.is_read_by, invariants)),
        has_phases=has_pod_details or any(map(PHASES.is_read_by, invariants)),
        has_pod_details=has_pod_details,
    )


def explain_undecidable(invariant: Invariant) -> str:
    """Return why no search can decide a resolved invariant, or nothing."""
    missing = [field for simplification in MISSING for field in simplification.list_read_fields(invariant)]
    missing += [f"the condition {name}" for name in sorted(list_words(invariant.program.tree) & _ABSENT_CONDITIONS)]
    if missing:
        return f"it reads {_name_some(missing)}, which this search does not keep"
    reads = find_reads(invariant)
    # A field that is only tested for its presence is not among these.
    values = Reads(frozenset([*reads.whole, *[path for path in reads.named if "." not in path]]), reads.whole)
    if invented := [*filter(values.includes, TIMES.fields)]:
        return f"it reads the value of {_name_some(invented)}, which this search invents"
    return ""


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
    reads = find_reads(invariant)
    if POD_DETAILS.list_read_fields(invariant) != ["pods.status.conditions"]:
        return False
    if Reads(frozenset(), reads.whole).includes("pods.status.conditions.reason"):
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
