"""Declares each way in which the search of `kubeproof manifests` differs from a real cluster.

The built-in properties are decided with all of them, except for stale budgets and running Jobs (`search/orders.py`). For an
invariant there are three cases:

- `LIFTED`: its search does without the simplification, as far as it reads the fields (`model/detail.py`).
- `BLINDING`: no search has the real values. If it reads one of the fields, it is `unknown` (`search/blind_spots.py`).
- `OTHERS`: they omit steps, or lose nothing. A result names the limits on which it rests (`results/caveats.py`).
"""

from kubeproof.conformance.systems.kubernetes.invariants.kinds import OF_CLUSTER
from kubeproof.conformance.systems.kubernetes.invariants.simplifications import Simplification

STATUS_FIELDS = {
    "deployments": (
        *("observedGeneration", "replicas", "updatedReplicas", "readyReplicas", "availableReplicas", "unavailableReplicas"),
        *("terminatingReplicas", "conditions"),
    ),
    "replicasets": (
        *("observedGeneration", "replicas", "fullyLabeledReplicas", "readyReplicas", "availableReplicas"),
        "terminatingReplicas",
    ),
    "statefulsets": (
        *("observedGeneration", "replicas", "readyReplicas", "availableReplicas", "currentReplicas", "updatedReplicas"),
        *("currentRevision", "updateRevision", "collisionCount"),
    ),
    "daemonsets": (
        *("observedGeneration", "desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled", "numberReady"),
        *("numberAvailable", "numberUnavailable", "numberMisscheduled"),
    ),
    "jobs": (
        *("active", "ready", "terminating", "succeeded", "failed", "uncountedTerminatedPods", "completedIndexes"),
        *("failedIndexes", "conditions", "startTime", "completionTime"),
    ),
    "poddisruptionbudgets": (
        *("observedGeneration", "disruptionsAllowed", "currentHealthy", "desiredHealthy", "expectedPods", "disruptedPods"),
        "conditions",
    ),
}
"""The fields of each resource's status that a search can store."""
GRACE_PERIOD = "pods.metadata.deletionGracePeriodSeconds"
CONTAINER_STATUSES = ("pods.status.containerStatuses", "pods.status.initContainerStatuses")
GENERATED = ("deployments", "replicasets", "statefulsets", "daemonsets")
OF_NODES = ("pods.spec.nodeName", "pods.status.nominatedNodeName", "pods.spec.affinity")
"""The fields of a pod that name its node. The last does so for the pod of a DaemonSet."""
UNKNOWN = "An invariant that reads one of these fields is `unknown`."


def _list_fields(parent: str, *names: str) -> tuple[str, ...]:
    return tuple([f"{parent}.{name}" for name in names])


def _list_container_fields(*names: str) -> tuple[str, ...]:
    return tuple([field for parent in CONTAINER_STATUSES for field in _list_fields(parent, *names)])


COMPUTED_STATUSES = Simplification(
    "computed_statuses",
    "reduction",
    "Controllers and evictions get statuses that are computed from the present pods. A real status is stored, and lags behind.",
    fields=tuple([f"{resource}.status.{name}" for resource, names in STATUS_FIELDS.items() for name in names]),
    steps="the writes of statuses",
    remedy="The search of an invariant stores the fields that it reads, and each write of them is a step. If a drain "
    "is combined with another event, or if pods may be preempted, all searches for outages store the statuses of budgets.",
)
GENERATIONS = Simplification(
    "generations",
    "reduction",
    "Every workload keeps generation 1, and lacks the annotation with its revision. Real ones count their changes.",
    fields=(
        *[f"{resource}.metadata.generation" for resource in GENERATED],
        *("deployments.metadata.annotations", "daemonsets.metadata.annotations"),
    ),
    remedy="If an invariant reads one of these fields, its search counts the changes too.",
)
PROMPT_REMOVAL = Simplification(
    "prompt_removal",
    "reduction",
    "A deleted pod is removed immediately if no controller and no placement rule reads it. A real one terminates first.",
    fields=("pods", GRACE_PERIOD),
    steps="the termination of such a pod",
    remedy="The search of an invariant that lists pods other than `readyPods` keeps each deleted pod until it is removed, "
    "unless the invariant's own filters drop such pods.",
)
POD_PHASES = Simplification(
    "pod_phases",
    "reduction",
    "A pod becomes ready as it starts, and a deleted one runs until it is removed. A real one may run before its probe passes, "
    "and reaches the phase Failed or Succeeded before it is removed.",
    fields=("pods.status.phase",),
    steps="the start of a pod that is not yet ready, and the terminal phase of a deleted pod",
    remedy="The search of an invariant that reads the phase has these steps.",
)
POD_REPORTS = Simplification(
    "pod_conditions",
    "reduction",
    "A pod has only the condition Ready, and loses it as soon as it is deleted or its node becomes unreachable. In a real "
    "cluster, the scheduler, the kubelet, evictions and the node controller each write its status in steps of their own.",
    fields=(*_list_fields("pods.status", "conditions", "startTime", "hostIP", "hostIPs", "podIP", "podIPs"), *CONTAINER_STATUSES),
    steps="the writes of a pod's status that change neither its phase nor the endpoints of a Service",
    remedy="The search of an invariant that reads one of these fields has these steps. If it only asks whether Ready is True, "
    "it has those that change this. Each such search has DisruptionTarget if a Job's `podFailurePolicy` reads conditions.",
)
NODE_STEPS = Simplification(
    "prompt_taints",
    "reduction",
    "A node gets its taints as soon as it is cordoned or unreachable, and all nodes of a lost zone become unreachable together. "
    "The real node controller writes each taint and each node separately.",
    fields=("nodes.spec.taints", "nodes.status.conditions"),
    steps="the separate writes of the node controller",
    remedy="The search of an invariant that reads one of these fields has these steps.",
)
FINISHED_JOBS = Simplification(
    "finished_jobs",
    "reduction",
    "A Job completes during the installation, so no event disrupts its pods. A real one may still run during any event. If "
    "that could cause an outage of other pods, `available` and `budget_kept` are also checked with a running Job.",
    fields=("jobs", "pods"),
    steps="the disruption of a running Job, and the removal of its pods' finalizers",
    remedy="In the search of an invariant, a Job starts with the event, unless it is a hook or from a dump. If it can displace "
    "other pods, a second search lets it run during the installation.",
)
WHOLE_RECONCILES = Simplification(
    "whole_reconciles",
    "reduction",
    "All writes of a reconcile are one step, except in a failover. A real controller sends them one by one.",
    steps="the states between two writes of a reconcile",
    remedy="An `always` invariant sees the state after each write. The exception is a Job that replaces a deleted pod which "
    "still runs: it creates the new pod and counts the old one as failed in one step.",
)
RESTARTS = Simplification(
    "restarts",
    "invented value",
    "Without `--from`, a rollout changes only an annotation of the template, as `kubectl rollout restart` does. Most real "
    "rollouts change the image.",
    remedy="In the search of an invariant, a rollout also gives each image its next tag: `web:1` becomes `web:2`.",
)
LIFTED = (
    COMPUTED_STATUSES,
    GENERATIONS,
    PROMPT_REMOVAL,
    POD_PHASES,
    POD_REPORTS,
    NODE_STEPS,
    FINISHED_JOBS,
    WHOLE_RECONCILES,
    RESTARTS,
)

INVENTED_VALUES = Simplification(
    "invented_values",
    "invented value",
    "The search has no clock, network or container runtime, so it invents times, addresses, IDs, messages and exit codes.",
    fields=(
        *_list_fields("*.metadata", "creationTimestamp", "deletionTimestamp", "resourceVersion"),
        *_list_fields("*.status", "startTime", "completionTime"),
        *_list_fields("*.status.conditions", "lastTransitionTime", "lastUpdateTime", "lastProbeTime", "lastHeartbeatTime"),
        *_list_fields("pods.status", "hostIP", "hostIPs.ip", "podIP", "podIPs.ip", "conditions.message"),
        *_list_container_fields("containerID", "imageID", "state.running.startedAt"),
        *_list_container_fields(*_list_fields("state.terminated", "exitCode", "containerID", "startedAt", "finishedAt")),
        *_list_fields("nodes", "spec.taints.timeAdded", "status.conditions.message"),
    ),
    remedy="An invariant may test such a field with `has()`. One that reads its value is `unknown`.",
)
UNWRITTEN_FIELDS = Simplification(
    "unwritten_fields",
    "limit",
    "The search leaves some fields empty that real components write.",
    fields=(
        "*.metadata.managedFields",
        *_list_fields("pods.status", "observedGeneration", "conditions.observedGeneration"),
        *_list_container_fields("resources", "allocatedResources", "user", "volumeMounts"),
        *_list_fields("nodes.status", "images", "volumesAttached", "volumesInUse"),
        *_list_fields("persistentvolumeclaims", "status", "spec.volumeName"),
        *_list_fields("persistentvolumes", "status", "spec.claimRef"),
        *[f"{kind}.status" for kind in ("services", "ingresses", "resourcequotas", "horizontalpodautoscalers", "cronjobs")],
    ),
    remedy=UNKNOWN,
)
UNSEEN_KINDS = Simplification(
    "unseen_kinds",
    "limit",
    "The search does not show the objects that a real cluster creates of this kind.",
    fields=OF_CLUSTER,
    remedy="An invariant that reads one of these kinds is `unknown`.",
)
CONTAINERS = Simplification(
    "containers",
    "limit",
    "All containers of a pod start and stop together, and at most one passes its probe after the others. Real ones do all that "
    "one by one.",
    fields=_list_container_fields("ready", "started", "state"),
    remedy="If a pod has several containers, an `always` invariant that reads one of these fields of pods that are not "
    "ready is `unknown`, unless it is violated or is a lower bound that the ready pods alone meet.",
)
READINESS_GATES = Simplification(
    "readiness_gates",
    "limit",
    "The readiness gates of a pod open in the step in which its containers become ready, after any delay. A real controller "
    "opens them in a step of its own.",
    fields=_list_fields("pods.status", "containerStatuses.ready", "conditions"),
    remedy="If a pod has a gate, an `always` invariant that reads the gate's condition, the readiness of containers or the "
    "reason of Ready is `unknown` unless it is violated.",
)
REJECTIONS = Simplification(
    "rejected_pods",
    "limit",
    "No status says that the API server has rejected a pod. A real ReplicaSet and its Deployment get the condition "
    "ReplicaFailure.",
    fields=("replicasets.status.conditions", "deployments.status.conditions"),
    remedy="If the search meets a rejected pod, an invariant that reads one of these fields and is not violated is `unknown`.",
)
REFUSED_PODS = Simplification(
    "refused_pods",
    "limit",
    "A pod that its kubelet rejects is removed immediately. A real one stays, in the phase Failed.",
    fields=("pods",),
    remedy="If the search meets such a pod, an invariant that lists pods and is not violated is `unknown`.",
)
HOOK_STATUSES = Simplification(
    "statuses_of_hooks",
    "limit",
    "The status of a Job is computed from its pods, without a lag, if the Job is a hook or comes from a CronJob or a dump.",
    fields=_list_fields("jobs.status", "active", "ready", "terminating", "failed", "uncountedTerminatedPods"),
    remedy="If such a Job runs in an event, an `always` invariant that reads one of these fields is `unknown`.",
)
HOOK_SUCCESS = Simplification(
    "success_of_hooks",
    "limit",
    "Such a Job counts as complete in the same step in which its last pod succeeds. A real one does so a little later.",
    fields=_list_fields("jobs.status", "succeeded", "conditions", "completionTime", "completedIndexes"),
    steps="the states in which the pod has succeeded, and the Job does not yet say so",
    remedy="An `always` invariant that reads one of these fields, and also the status of that Job's pods, is `unknown`.",
)
HISTORY = Simplification(
    "revision_history",
    "limit",
    "Old ReplicaSets stay. A real Deployment deletes those beyond its `revisionHistoryLimit`.",
    fields=("replicasets",),
    steps="the deletion of old ReplicaSets",
    remedy="If an event has more rollouts than that limit, an invariant that lists ReplicaSets is `unknown`.",
)
EARLY_CLAIMS = Simplification(
    "early_claims",
    "limit",
    "All claims that a StatefulSet may need exist from the start. A real StatefulSet creates each claim with its pod.",
    fields=("persistentvolumeclaims",),
    steps="the creation and deletion of these claims",
    remedy="If the replicas of a StatefulSet with claims can change, an invariant that lists claims is `unknown`.",
)
UNCHANGED_TEMPLATE = Simplification(
    "unchanged_template",
    "invented value",
    "Without `--from`, a rollout leaves the rest of the pod template as it is. A real one may change any field of it.",
    fields=(
        *_list_fields("pods.metadata", "labels", "annotations"),
        *_list_fields("pods.spec.containers", "command", "args", "env", "envFrom", "resources", "ports"),
        *_list_fields("pods.spec", "volumes", "serviceAccountName"),
    ),
    remedy="An invariant that compares such a field between pods is `unknown` unless it is violated, so give both versions with "
    "`--from`. If it only reads the field, the result names this assumption.",
)
INVENTED_NAMES = Simplification(
    "invented_names",
    "invented value",
    "UIDs and the hashes of templates are invented. Two of them are equal only if the real ones would be.",
    fields=(
        *_list_fields("*.metadata", "uid", "ownerReferences.uid", "labels.pod-template-hash", "labels.controller-revision-hash"),
        *_list_fields("statefulsets.status", "currentRevision", "updateRevision"),
        "poddisruptionbudgets.status.disruptedPods",
    ),
    remedy="An invariant may compare these fields with each other. One that compares them with a text, or looks a text up in "
    "them, is `unknown`.",
)
GENERATED_NAMES = Simplification(
    "generated_names",
    "invented value",
    "The names of ReplicaSets, and of pods other than those of StatefulSets, start with the name of their workload and a hyphen. "
    "The search invents the rest, which a real cluster generates.",
    fields=("replicasets.metadata.name", *_list_fields("pods.metadata", "name", "generateName", "ownerReferences.name")),
    remedy="An invariant may compare such names with each other, and test a beginning that is not generated. One whose value may "
    "depend on the rest is `unknown`.",
)
LIST_ORDER = Simplification(
    "list_order",
    "invented value",
    "The search lists pods and ReplicaSets in an order of its own. A real cluster lists them by their names, many of which "
    "are generated.",
    remedy="An invariant that may depend on the order, as `pods[0]` does, can be violated, and is otherwise `unknown`.",
)
BLINDING = (
    INVENTED_VALUES,
    INVENTED_NAMES,
    GENERATED_NAMES,
    LIST_ORDER,
    UNWRITTEN_FIELDS,
    UNSEEN_KINDS,
    CONTAINERS,
    READINESS_GATES,
    REJECTIONS,
    REFUSED_PODS,
    HOOK_STATUSES,
    HOOK_SUCCESS,
    HISTORY,
    EARLY_CLAIMS,
    UNCHANGED_TEMPLATE,
)

CURRENT_CACHES = Simplification(
    "current_caches",
    "limit",
    "Controllers and the scheduler see every write immediately, except in a failover. Real ones read caches that lag, so they "
    "may delete a different pod, or bind a pod to a node that was just cordoned.",
    steps="the choices that only a lagging cache explains",
    remedy="If an invariant holds, the result names this assumption. `kubeproof failover --search` has caches that lag.",
)
UNOBSERVED_INSTALLATION = Simplification(
    "unobserved_installation",
    "limit",
    "An `always` invariant is not checked until the installation has converged, since most are false while no pod runs.",
    steps="the checks in the earlier states of `install`",
    remedy="If such an invariant holds in `install`, the result names this assumption.",
)
NO_CLOCK = Simplification(
    "no_clock",
    "reduction",
    "The search has no clock, so `minReadySeconds`, `progressDeadlineSeconds`, tolerations and grace periods may expire at any "
    "moment.",
    remedy="This hides no violation, but a violation may need a step that takes unusually long. If that of an invariant "
    "needs a slow controller, the result says so.",
)
TERMINATING_PODS = Simplification(
    "terminating_pods",
    "limit",
    "No pod is created while the terminating pods outnumber all the pods that the workloads may run. A dead node keeps at most "
    "one terminating pod for each replica. In a real cluster, terminating pods can pile up without bound.",
    fields=("pods",),
    steps="further creations and terminating pods",
    remedy="If this has omitted a step, the result says so, and an invariant that lists pods and is not violated is `unknown`.",
)
RELIABLE_PODS = Simplification(
    "reliable_pods",
    "limit",
    "Sooner or later, new pods become ready, those of Jobs succeed, and deleted ones terminate. No container crashes, no request "
    "fails, and no `activeDeadlineSeconds` or `ttlSecondsAfterFinished` expires. The containers of a deleted pod exit with 0, "
    "137 or 143.",
    steps="the failures that the event does not name",
    remedy="The event `bad_rollout` has pods that never become ready.",
)
EVEN_LOAD = Simplification(
    "even_load",
    "invented value",
    "The scheduler picks any of its best-scoring nodes, and all nodes count as equally loaded.",
    steps="the bindings that only an uneven load explains",
    remedy="With `--scores any`, a pod may go to any node that fits.",
)
CHOSEN_SIZES = Simplification(
    "chosen_sizes",
    "limit",
    "An autoscaled workload starts with its written replicas, its limits, and each size at which a rounding changes what a "
    "budget allows. Several such workloads grow together. A real autoscaler may choose any size, also during an event.",
    steps="the other sizes and their combinations, and scaling in events without `scale`",
    remedy="An invariant that counts or relates pods is decided for the whole range. If it relates workloads, each also starts "
    "at one limit with all others at the opposite one.",
)
NOT_FOR_INVARIANTS = "The search of an invariant does not use it."
EXACT = (
    Simplification(
        "groups",
        "reduction",
        "Workloads are explored separately, unless a budget, placement rule, claim, host port, quota, dependency or the capacity "
        "of nodes connects them. A shared Service joins them only if none keeps it available alone.",
        steps="the interleavings of independent workloads",
        remedy="The search of an invariant joins the workloads that it relates, other than those that its own filters drop. "
        "For an `always` invariant they are first searched separately, and it is evaluated on all combinations of the results.",
    ),
    Simplification(
        "bounds",
        "reduction",
        "If a Deployment has six or more equal pods, or a StatefulSet five, counting them proves some properties of the default "
        "events without a search. Only the others are searched for. This is not done for dumps, quotas or pod affinity.",
        remedy="An invariant that only counts ready pods is evaluated for each number that these arguments leave possible.",
    ),
    Simplification(
        "counted_neighbours",
        "reduction",
        "`bounds` also applies to Deployments and StatefulSets that budgets, preferences or a required anti-affinity by node "
        "connect, on nodes with capacity for all pods. Their installation is searched on the numbers of pods on each node.",
        remedy="An invariant that only counts ready pods is evaluated for each possible combination of their numbers.",
    ),
    Simplification(
        "counted_resizing",
        "reduction",
        "`bounds` also applies to a rollout that changes the replicas, even if an autoscaler then raises them to its minimum. "
        "This is not done for a StatefulSet with a partition, or for replicas above the autoscaler's maximum.",
        remedy="An invariant that only counts ready pods is evaluated with each of these sizes.",
    ),
    Simplification(
        "counted_places",
        "reduction",
        "Where `bounds` applies, counting also says how few ready pods each node and zone may keep. In a rollout or an upgrade, "
        "it relies only on hard rules and volumes.",
        remedy="An invariant about the nodes or zones of ready pods is evaluated for those numbers, if further pods cannot "
        "make it false. A violation needs real steps.",
    ),
    Simplification(
        "counted_ranges",
        "reduction",
        "The bounds at an autoscaler's maximum give those of each smaller size, if all pods fit and no budget is shared.",
        remedy="An invariant that only counts the ready pods of one workload is evaluated for each size. Only the sizes at "
        "which it may fail are explored.",
    ),
    Simplification(
        "counted_jobs",
        "reduction",
        "A Job of five or more parallel pods, such as an Indexed one, is not searched if nothing connects it to other workloads "
        "and some node has room for one pod. Each pod completes, and leaves that room to the next.",
        remedy=NOT_FOR_INVARIANTS,
    ),
    Simplification(
        "counted_statuses",
        "reduction",
        "Where `bounds` applies, the counters of pods in the status of a Deployment or StatefulSet stay within those bounds.",
        remedy="An invariant that reads only such counters is evaluated for each possible value. A violation needs real steps.",
    ),
    Simplification(
        "counted_pods",
        "reduction",
        "Where `bounds` applies, counting also gives the most pods that a workload can have, with or without terminating ones.",
        remedy="Above an autoscaler's minimum, a limit on a number of pods needs no search if it allows that many. "
        "Nor does a lower bound that the ready pods alone satisfy.",
    ),
    Simplification(
        "counted_scaling",
        "reduction",
        "The events `scale` and `rollout+scale` are first searched on the sizes of ReplicaSets, without pods. This is done for "
        "a rolling Deployment of up to 60 replicas without `minReadySeconds`, whose pods fit on every node.",
        remedy="An invariant that only counts ready pods is evaluated for each possible number. A violation needs real steps.",
    ),
    Simplification(
        "shared_budgets",
        "reduction",
        "Workloads that share only budgets are searched separately, and their ready pods are added up. This is done only for the "
        "default events, on nodes with capacity for all pods, and without dumps or dependencies. In a drain, the pods must "
        "also be healthy, and none may belong to a CronJob.",
        remedy="For an invariant that only counts ready pods, a shared budget limits how many all its workloads can lack.",
    ),
    Simplification(
        "twins",
        "reduction",
        "Deployments or StatefulSets that share only budgets and have no claims are searched only once if they differ only in "
        "their names, their labels and what their containers run.",
        remedy=NOT_FOR_INVARIANTS,
    ),
    Simplification(
        "equal_renderings",
        "reduction",
        "Applications share all searches if their workloads, Services and policies are equal, including the names.",
    ),
    Simplification(
        "symmetry",
        "reduction",
        "Nodes and zones that no rule distinguishes are interchangeable.",
        fields=("nodes", *OF_NODES),
        remedy="The search of an invariant tells them all apart, unless it only reads their labels and whether they are "
        "cordoned, tests their names only for equality, and does not depend on the order of a list.",
    ),
    Simplification(
        "merged_nodes",
        "reduction",
        "A rollout is first searched as if equal nodes were one node. A violation counts only if it recurs on separate nodes.",
        fields=("nodes", *OF_NODES),
        remedy="The search of an invariant that lists nodes, or reads their names in pods, does not use it.",
    ),
    Simplification(
        "empty_nodes",
        "reduction",
        "Of many equal nodes without pods of the searched workloads, a few are kept, and one stands in for the rest. The search "
        "is repeated with more if it uses them up, and a counterexample is repeated with all. This is not done for DaemonSets, "
        "failovers or workloads that may preempt each other.",
        fields=("nodes", *OF_NODES),
        remedy="The search of an invariant that lists nodes, or reads their names in pods, does not use it.",
    ),
    Simplification(
        "partial_order",
        "reduction",
        "A step whose timing cannot matter is taken immediately.",
        steps="the other orders of independent steps",
        remedy="The search of an invariant uses it only for steps and states that the invariant cannot see.",
    ),
)
"""The reductions that lose nothing which their search reads. `model/world/traits.py` has their conditions."""
OTHERS = (CURRENT_CACHES, UNOBSERVED_INSTALLATION, NO_CLOCK, TERMINATING_PODS, RELIABLE_PODS, EVEN_LOAD, CHOSEN_SIZES, *EXACT)

SIMPLIFICATIONS: tuple[Simplification, ...] = (*LIFTED, *BLINDING, *OTHERS)
