"""The releases of Kubernetes for which the reference can stand in, and the one table of what differs between them.

Code never compares versions. It asks whether the release that it was given has a behaviour, as Kubernetes asks a feature gate:

>>> Release.parse("v1.34.2").has(Behaviour.TERMINATING_REPLICAS)
False

The release is an argument of each process. It reaches a controller as `view.release`, a plugin of the scheduler as
`profile.release`, and the API server as `settings.release`.

CONTRIBUTING.md says how to add a release. Sources are paths in k8s.io/kubernetes at the versions in PATCHES, and k/k#N are
its pull requests.

All releases use the API types of 1.37, which has these consequences:

- Most fields that 1.37 adds are behind feature gates that are off, such as `evictionResponders`, `emptyDir.mode` and a Job's
  `scheduling`. With `--release 1.37` they are dropped, as on a real server, and `manifests` says so. In the other releases they
  are unknown fields. OpenAPI omits them.
- The other fields that were added after 1.34 are accepted by the API server of all releases, unless a behaviour names them.
- If the table of behaviours says that a release drops a field, the reference drops it even from an object that was stored with
  it, as after a downgrade.
- Error messages are worded as in 1.36.

Some commands apply only a part of the table:

- `simulate`, `serve --masters` and the system `control-plane` run without the documented bugs of Kubernetes, in every release,
  unless you inject them. You cannot inject a bug that the selected release has fixed.
- A new scheduler of 1.34 can start with a stale cache, and so miss the last binding of its predecessor. Only the search of
  failovers (without `every_order`) and `manifests` model this. `conform` observes how the real scheduler starts, and starts the
  reference in the same way.
- Only simulated clusters stop components gracefully, so the rows about releasing a Lease apply only there.
- In the reference, a controller that waits for its own writes also waits for its deletions. The real StatefulSet controller
  does not.

The following changes of Kubernetes are not modelled, so the reference behaves like 1.36 there. It has a backported fix only
where a row says so, as STATEFUL_AVAILABILITY_TIMED does for 1.35. Its hash of a pod template is the same in all releases.

- 1.35 (API server, scheduler, controllers): Pods have the field `workloadRef`, which 1.35 drops and 1.36 removes; other fixes
  of asynchronous preemption; the wording of a StatefulSet's Events.
- 1.36 (API server): The scheduler's role may create and delete ResourceClaims.
- 1.36 (scheduler, controllers): ImageLocality counts image volumes. Queueing hints consider nominated pods.
- 1.37 (API server): The node name in a binding is validated. A CSINode has an empty `status`, with its subresource. An object
  whose namespace has been deleted can still be updated (k/k#140661).
- 1.37 (scheduler, controllers): ImageLocality weighs an image volume like a container. A Deployment with `Recreate` is synced
  at each deletion of a pod, as in the reference in all releases. The scheduler retries a binding after a transient error
  (k/k#138855). Its report of a failed binding can still mark a bound pod as unscheduled. The changelog lists k/k#139602 as a fix
  of that, but k/k#140177 has replaced it, and k/k#141060 describes the race as still present.

That list may be incomplete. It comes from the changelogs, and from a comparison of the sources of leader election, roles,
validation, some scheduler plugins, and the controllers of workloads, nodes, PDBs, namespaces and garbage collection.
"""

import re
from collections.abc import Callable
from enum import Enum, StrEnum
from functools import cache
from typing import NamedTuple


class Release(StrEnum):
    """A minor release with its default feature gates. The members are in the order of their age, and Runs store their values."""

    V1_31 = "1.31"
    V1_32 = "1.32"
    V1_33 = "1.33"
    V1_34 = "1.34"
    V1_35 = "1.35"
    V1_36 = "1.36"
    V1_37 = "1.37"

    @classmethod
    def parse(cls, given: object) -> Release:
        """Read 1.34, v1.34, 1.34.2 or v1.34.2-eks-1, as a text or as the number that YAML makes of it. Raises ValueError."""
        text = str(given).strip()
        found = re.fullmatch(r"[vV]?(\d+\.\d+)(\.(\d+|x)([-+][\w.+-]+)?)?", text)
        if not found or found[1] not in SUPPORTED:
            raise ValueError(f"expected {', '.join(SUPPORTED[:-1])} or {SUPPORTED[-1]}, got {text[:40]!r}")
        return cls(found[1])

    def has(self, behaviour: Behaviour) -> bool:
        """Return whether this release behaves as a row of the table says."""
        return self in behaviour.releases

    def is_at_least(self, other: Release) -> bool:
        """Return whether it is another release, or a later one. Only tables by release ask that."""
        return KNOWN.index(self) >= KNOWN.index(other)

    @property
    def minor(self) -> int:
        """The minor number of the version that it reports."""
        return int(self.partition(".")[2])

    @property
    def git_version(self) -> str:
        """The version that its API server and its kubelets report."""
        return f"v{self}.{PATCHES[self]}"


DEFAULT_RELEASE = Release.V1_36
"""The release for which a command stands, unless its input or an option names another."""
PATCHES = {
    Release.V1_31: 4,
    Release.V1_32: 3,
    Release.V1_33: 4,
    Release.V1_34: 3,
    Release.V1_35: 4,
    Release.V1_36: 3,
    Release.V1_37: 2,
}
"""The patch of each release whose source the table follows."""
KNOWN = tuple(PATCHES)
"""The releases whose controllers and scheduler the table describes, so that their logged writes can be explained."""
SUPPORTED = KNOWN[KNOWN.index(Release.V1_34) :]
"""The releases for which the whole reference can stand in. The API servers and clients of the earlier ones were not compared."""


def parse_version(version: str) -> tuple[int, int]:
    """Return the major and minor number of a release of any age. Raises ValueError."""
    found = re.fullmatch(r"[vV]?1\.(\d{1,3})(\.(\d+|x)([-+][\w.+-]+)?)?", version.strip())
    if not found:
        raise ValueError(f"expected a version such as {SUPPORTED[0]}, got {version[:40]!r}")
    return 1, int(found[1])


class Older(Enum):
    """What differs in the releases before the modelled ones, which `kubeproof conform` runs and `kubeproof failover` times.

    Each row has the first minor version to which it no longer applies.
    """

    NO_NODE_LEASES = 14, "the heartbeat of a node is its status"
    NO_PINGS = 20, "a client may keep a dead connection for 15 minutes, until TCP gives up (k/k#87615)"
    NO_PRE_VOTE = 22, "it comes with an etcd before 3.5, in which `--pre-vote` is off by default"
    UNSUPPORTED = 25, "the listeners of older releases cannot be turned off in the same way"
    NO_OUT_OF_SERVICE = 26, "the taint out-of-service has no effect"
    POD_EVICTION_TIMEOUT = 27, "kube-controller-manager accepts `--pod-eviction-timeout`, although taints decide"
    JOBS_ANNOTATED = 27, "only a Job that the API server has annotated is tracked with finalizers"
    SHORT_CONTROLLER_NAMES = 28, "`--controllers` knows only the names that are now aliases"
    ONE_NODE_CONTROLLER = 29, "the node lifecycle controller also evicts pods for taints"
    JOB_STATUS_UNRESTRICTED = 32, "without JobManagedBy, only the counters in the status of a Job are validated"
    SHORT_NODE_GRACE = 32, "the default of `--node-monitor-grace-period` is 40 s"
    QOS_CLASS_MUTABLE = 32, "the status of a pod may get another qosClass"
    ONE_INDEXER_OF_PODS = 33, "only the node lifecycle controller adds the index of pods by their nodes"
    DEVICES_IN_BETA = 34, "resource.k8s.io/v1 does not exist"
    SECRETS_COLUMN = 35, "the table of service accounts counts their secrets; the source of 1.35 was not compared"
    ATTACHMENTS_LEFT = 36, "a VolumeAttachment stays if its CSIDriver no longer requires it (k/k#129664)"
    TEMPLATES_UNWATCHED = 36, "a new ResourceClaimTemplate starts no sync of its pods; the source of 1.35 was not compared"

    def __init__(self, until: int, sentence: str) -> None:
        self.until = until
        self.sentence = sentence

    def applies(self, minor: int | None) -> bool:
        """Return whether a release is that old. One that is not known counts as recent."""
        return minor is not None and minor < self.until


FEATURES_SINCE = {
    **dict.fromkeys(("nodeAffinityPolicy", "nodeTaintsPolicy", "podFailurePolicy"), 26),
    **dict.fromkeys(("matchLabelKeys", "minDomains", "schedulingGates", "ReadWriteOncePod"), 27),
    **dict.fromkeys(("ordinals", "persistentVolumeClaimRetentionPolicy"), 27),
    **dict.fromkeys(("backoffLimitPerIndex", "podReplacementPolicy"), 29),
    **dict.fromkeys(("mismatchLabelKeys", "successPolicy", "trafficDistribution"), 31),
    "initContainers.restartPolicy": 29,
    "requiredDuringSchedulingIgnoredDuringExecution.matchLabelKeys": 31,
    "managedBy": 32,
    "subresource.resize": 33,
    **dict.fromkeys(("pod-level resources", "volumeAttributesClassName", "PreferSameNode"), 34),
    **dict.fromkeys(("resource.k8s.io/v1", "resourceClaims"), Older.DEVICES_IN_BETA.until),
}
"""Fields and values that steer a component, with the minor version that turns them on (pkg/features/kube_features.go)."""


class Row(NamedTuple):
    """A behaviour that all releases have from `since` on, and that at least one known release lacks.

    `gates` are the feature gates that turn it on.
    """

    since: Release
    sentence: str
    source: str
    gates: tuple[str, ...] = ()


class Behaviour(Enum):
    """The table. Each sentence says what a release with the behaviour does."""

    def __init__(self, *_fields: object) -> None:
        row: Row = self._value_
        self.releases = frozenset(KNOWN[KNOWN.index(row.since) :])

    # ---- what all supported releases have, but not all known ones

    SIDECAR_PORTS_IN_ENDPOINTS = Row(
        Release.V1_32,
        "Endpoints resolve a `targetPort` that names a port of a sidecar.",
        "pkg/api/v1/pod/util.go, FindPort",
    )
    SIDECAR_PORTS_IN_SLICES = Row(
        Release.V1_33,
        "EndpointSlices resolve a `targetPort` that names a port of a sidecar.",
        "k8s.io/endpointslice, utils.go, findPort",
    )
    ENDPOINTS_LABELLED = Row(
        Release.V1_33,
        "Endpoints get the label `endpoints.kubernetes.io/managed-by`.",
        "pkg/controller/endpoint/endpoints_controller.go",
    )
    ZONELESS_HINTS_OMITTED = Row(
        Release.V1_33,
        "With `PreferClose`, an endpoint without a zone gets no hint. Otherwise its hint is empty, and the slice is rejected.",
        "k8s.io/endpointslice, trafficdist/trafficdist.go",
    )
    MIRRORED_ADDRESSES_NORMALIZED = Row(
        Release.V1_33,
        "A mirrored address is written in its canonical form.",
        "pkg/controller/endpointslicemirroring/utils.go, addressToEndpoint",
    )
    PODS_DELETED_FIRST = Row(
        Release.V1_33,
        "A terminating namespace keeps its other objects while it has pods.",
        "pkg/controller/namespace/deletion/namespaced_resources_deleter.go",
        gates=("OrderedNamespaceDeletion",),
    )
    SHORTENED_GRACE_ENDS_NOW = Row(
        Release.V1_33,
        "A shorter grace period that has passed sets `deletionTimestamp` to the present, and counts as 1 s unless it is 0.",
        "apiserver, pkg/registry/rest/delete.go, BeforeDelete (k/k#122646)",
    )
    POD_GENERATIONS_OBSERVED = Row(
        Release.V1_34,
        "Controllers and the scheduler write `observedGeneration` into the status and the conditions of a pod.",
        "pkg/api/v1/pod/util.go",
        gates=("PodObservedGenerationTracking",),
    )
    REVISIONS_COMPARED_DECODED = Row(
        Release.V1_34,
        "A StatefulSet keeps its latest revision if that differs from its template only in its encoding or in defaults.",
        "pkg/controller/statefulset/stateful_set_control.go, setMatchesLatestExistingRevision",
        gates=("StatefulSetSemanticRevisionComparison",),
    )
    STATEFUL_UPDATES_AWAIT_AVAILABILITY = Row(
        Release.V1_34,
        "The update of a StatefulSet waits for `minReadySeconds` with `Parallel`, too.",
        "pkg/controller/statefulset/stateful_set_utils.go, isUnavailable",
    )
    REPLICA_SET_NAMES_SHORTENED = Row(
        Release.V1_34,
        "The name of a Deployment is cut to fit into that of its ReplicaSet, which is otherwise rejected.",
        "pkg/controller/deployment/sync.go, generateReplicaSetName",
    )
    GARBAGE_DELETED_BY_VERSION = Row(
        Release.V1_34,
        "The garbage collector deletes with the precondition of a resourceVersion, not only of a uid.",
        "pkg/controller/garbagecollector/operations.go, deleteObject",
    )
    SIDECAR_HOST_PORTS_COUNTED = Row(
        Release.V1_34,
        "The scheduler counts the host ports of sidecars.",
        "pkg/scheduler/util/utils.go, GetHostPorts",
    )

    # ---- clients and leader election

    STALE_LEASE_RELEASED = Row(
        Release.V1_34,
        "A former leader that stops releases the Lease of its successor.",
        "client-go, tools/leaderelection/leaderelection.go, release",
    )
    SCHEDULER_STARTS_CONSISTENTLY = Row(
        Release.V1_35,
        "A new scheduler starts with the latest state, not with that of an API server that lags.",
        "client-go, features/known_features.go",
        gates=("WatchListClient",),
    )
    LEASE_RELEASE_RETRIED = Row(
        Release.V1_37,
        "A leader retries the release of its Lease after a conflict.",
        "client-go, tools/leaderelection/leaderelection.go, tryRelease",
    )

    # ---- controllers

    PORTLESS_SLICES_KEPT = Row(
        Release.V1_36,
        "An EndpointSlice without ports is updated like any other, and not overwritten in each sync.",
        "k8s.io/endpointslice, util/controller_utils.go, NewPortMapKey",
    )
    TERMINATING_REPLICAS = Row(
        Release.V1_35,
        "ReplicaSets and Deployments report `status.terminatingReplicas`.",
        "pkg/features/kube_features.go",
        gates=("DeploymentReplicaSetTerminatingReplicas",),
    )
    OWN_WRITES_AWAITED = Row(
        Release.V1_36,
        "A ReplicaSet, StatefulSet, DaemonSet or Job is not synced before the cache has its writes of pods, claims and status.",
        "pkg/controller/util/consistency",
        gates=tuple(f"StaleControllerConsistency{kind}" for kind in ("DaemonSet", "Job", "ReplicaSet", "StatefulSet")),
    )
    STATEFUL_AVAILABILITY_TIMED = Row(
        Release.V1_35,
        "A StatefulSet is synced when a pod becomes available. Otherwise it checks every `minReadySeconds`, as 1.35.0 does.",
        "k/k#135428, k/k#136097",
    )
    SUSPENSION_CLEARS_START_TIME = Row(
        Release.V1_36,
        "A Job loses its `status.startTime` when it is suspended.",
        "pkg/controller/job/job_controller.go, syncJob",
        gates=("MutableSchedulingDirectivesForSuspendedJobs",),
    )
    ACTIVE_PODS_COUNTED_IN_BACKOFF = Row(
        Release.V1_36,
        "A Job that delays a new pod still reports its active ones. Otherwise it reports none, which fails if any is ready.",
        "pkg/controller/job/job_controller.go, manageJob",
    )
    NETWORK_REASON_OVERWRITTEN = Row(
        Release.V1_36,
        "The route controller also rewrites `NetworkUnavailable` if only its reason differs, such as a network plugin's.",
        "staging/src/k8s.io/cloud-provider/controllers/route/route_controller.go, updateNetworkingCondition",
    )
    POD_LIST_SHARED = Row(
        Release.V1_32,
        "One LIST of pods decides about all queued PVCs of a namespace, also about one that is deleted after that LIST."
        " That is confirmed for 1.32 to 1.34, and assumed for later releases, since no fix is known.",
        "k/k#126745",
    )
    EXISTING_JOBS_ADOPTED = Row(
        Release.V1_37,
        "A CronJob lists a Job as active that it created before a crash or a failed write.",
        "k/k#136920",
    )
    JOB_OWNERS_VERIFIED = Row(
        Release.V1_37,
        "A CronJob's Jobs name its kind and uid. Otherwise it counts and deletes the Jobs of any owner that has its name."
        " That flaw is confirmed for 1.34. The fix is assumed for 1.37, whose draft release notes list it.",
        "k/k#133313",
    )
    NODE_LEASES_CONFIRMED = Row(
        Release.V1_37,
        "A node's Lease is read from the API server before the node counts as unreachable. This fixes `unseen_renewals_missing`.",
        "pkg/controller/nodelifecycle/node_lifecycle_controller.go, tryUpdateNodeHealth",
        gates=("NodeControllerLeaseCircuitBreaker",),
    )
    STATEFUL_SET_MAX_UNAVAILABLE = Row(
        Release.V1_37,
        "The `maxUnavailable` of a StatefulSet counts. Otherwise the API server drops it.",
        "pkg/registry/apps/statefulset/strategy.go, dropStatefulSetDisabledFields",
        gates=("MaxUnavailableStatefulSet",),
    )
    STATEFUL_SET_LIMITED_BY_DEFAULT = Row(
        Release.V1_37,
        "That limit is 1 by default. With `Parallel`, an update first replaces all unavailable pods, and waits for them.",
        "pkg/controller/statefulset/stateful_set_control.go, updateStatefulSetAfterInvariantEstablished",
    )
    ON_DELETE_COMPLETES = Row(
        Release.V1_37,
        "A StatefulSet with `OnDelete` advances `status.currentRevision` when all its pods are updated and ready.",
        "k/k#136833",
    )

    # ---- scheduler

    SLOW_BINDINGS_NOMINATED = Row(
        Release.V1_35,
        "A pod that waits before its binding, as for a volume, gets `status.nominatedNodeName`.",
        "pkg/features/kube_features.go",
        gates=("NominatedNodeNameForExpectation",),
    )
    TERMINATING_ASSUMED_PODS_FORGOTTEN = Row(
        Release.V1_35,
        "A pod that starts to terminate while it waits for its binding frees its node. Otherwise it does when the binding fails."
        " That is confirmed for 1.34. The change is assumed for 1.35, from the date of its pull request.",
        "pkg/scheduler/eventhandlers.go, handleAssumedPodDeletion (k/k#134157)",
    )
    TERMINATING_VICTIMS_SKIPPED = Row(
        Release.V1_35,
        "Preemption sends no request for a victim that is terminating already. Otherwise it marks and deletes that one, too."
        " That is confirmed for 1.34. The change is assumed for 1.35, from the date of its pull request.",
        "pkg/scheduler/framework/preemption, prepareCandidateAsync (k/k#134927)",
    )
    BOUND_NOMINEES_REQUEUE_NOTHING = Row(
        Release.V1_35,
        "The binding of a nominated pod is not taken for its deletion, which retries the pods that its nomination has kept out."
        " 1.34 takes it so. The change is assumed for 1.35, in which k/k#134157 has rewritten these handlers.",
        "pkg/scheduler/eventhandlers.go, deletePodFromSchedulingQueue",
    )
    BALANCE_SCORES_CHANGE = Row(
        Release.V1_36,
        "NodeResourcesBalancedAllocation scores how a pod changes the balance of a node, not the balance with the pod.",
        "pkg/scheduler/framework/plugins/noderesources/balanced_allocation.go",
    )
    DECLARED_FEATURES_REQUIRED = Row(
        Release.V1_36,
        "A node keeps its `status.declaredFeatures`, and a pod fits only nodes that declare the features that it needs.",
        "pkg/features/kube_features.go",
        gates=("NodeDeclaredFeatures",),
    )
    PORTWORX_ALWAYS_COUNTED = Row(
        Release.V1_36,
        "In-tree Portworx volumes count against the limit of their driver, even if the CSINode does not list them as migrated.",
        "pkg/scheduler/framework/plugins/nodevolumelimits/utils.go",
    )
    DELETED_NOMINEES_REQUEUE = Row(
        Release.V1_36,
        "The deletion of a pod that is only nominated for a node retries the pods whose spread or anti-affinity has counted it.",
        "pkg/scheduler/framework/plugins/{interpodaffinity,podtopologyspread}/plugin.go",
    )
    REPELLED_PODS_REQUEUED = Row(
        Release.V1_36,
        "A pod that another pod's anti-affinity rejects is retried when that pod is deleted, or when its own labels change.",
        "k/k#135325, k/k#135394",
    )
    ANY_ANTI_AFFINITY_TERM_REQUEUES = Row(
        Release.V1_37,
        "A pod is retried when a pod leaves that matches one term of an anti-affinity. Otherwise it must match all terms.",
        "k/k#139161",
    )
    EXCLUDED_NAMESPACES_RESPECTED = Row(
        Release.V1_37,
        "Pod affinity respects a `namespaceSelector` with NotIn or DoesNotExist. This fixes `excluded_namespaces_match`.",
        "pkg/scheduler/framework/plugins/interpodaffinity/plugin.go, mergeAffinityTermNamespacesIfNotEmpty",
    )

    # ---- API server

    POD_TOPOLOGY_LABELS = Row(
        Release.V1_35,
        "A pod gets the zone and the region of its node as labels.",
        "pkg/features/kube_features.go",
        gates=("PodTopologyLabelsAdmission",),
    )
    BAD_DELETE_OPTIONS_REJECTED = Row(
        Release.V1_35,
        "A deletion whose options cannot be decoded gets status 400. Otherwise it gets 500.",
        "staging/src/k8s.io/apiserver/pkg/endpoints/handlers/delete.go (k/k#133358)",
    )
    CONTAINER_RESTART_RULES = Row(
        Release.V1_35,
        "A container keeps its `restartPolicy` and `restartPolicyRules`. Otherwise only the `Always` of a sidecar is kept.",
        "pkg/api/pod/util.go, dropContainerRestartRules",
        gates=("ContainerRestartRules",),
    )
    ENV_FILES = Row(
        Release.V1_35,
        "A variable keeps its `fileKeyRef`. Otherwise that is dropped, which leaves an invalid `valueFrom`.",
        "pkg/api/pod/util.go, dropFileKeyRefInUse",
        gates=("EnvFiles",),
    )
    HOSTNAME_OVERRIDE = Row(
        Release.V1_35,
        "A pod keeps its `hostnameOverride`.",
        "pkg/api/pod/util.go, dropDisabledFields",
        gates=("HostnameOverride",),
    )
    IMAGE_VOLUMES = Row(
        Release.V1_35,
        "A pod keeps its `image` volumes and their mounts.",
        "pkg/api/pod/util.go, dropImageVolumes",
        gates=("ImageVolume",),
    )
    AUTOSCALER_TOLERANCE = Row(
        Release.V1_35,
        "An autoscaler keeps the `tolerance` in its `behavior`.",
        "pkg/registry/autoscaling/horizontalpodautoscaler/strategy.go",
        gates=("HPAConfigurableTolerance",),
    )
    VOLUME_LIMITS_MUTABLE = Row(
        Release.V1_35,
        "The `allocatable` of a CSINode may change, and a CSIDriver keeps its `nodeAllocatableUpdatePeriodSeconds`.",
        "pkg/apis/storage/validation/validation.go, ValidateCSINodeUpdate",
        gates=("MutableCSINodeAllocatableCount",),
    )
    BINDING_CLEARS_NOMINATION = Row(
        Release.V1_35,
        "A binding clears the `status.nominatedNodeName` of its pod.",
        "pkg/registry/core/pod/storage/storage.go",
        gates=("ClearingNominatedNodeNameAfterBinding",),
    )
    BOUND_PODS_NOT_NOMINATED = Row(
        Release.V1_35,
        "A pod that has a node cannot get a new `status.nominatedNodeName`.",
        "pkg/apis/core/validation/validation.go, ValidatePodStatusUpdate",
        gates=("ClearingNominatedNodeNameAfterBinding",),
    )
    WEBSOCKETS_NEED_CREATE = Row(
        Release.V1_35,
        "`exec` over WebSocket needs the verb `create`. Otherwise `get` is enough.",
        "pkg/registry/core/pod/rest/subresources.go",
        gates=("AuthorizePodWebsocketUpgradeCreatePermission",),
    )
    RELAXED_SERVICE_NAMES = Row(
        Release.V1_36,
        "The name of a Service may start with a digit, also in an Ingress.",
        "pkg/apis/core/validation/validation.go",
        gates=("RelaxedServiceNameValidation",),
    )
    CEL_LIST_FUNCTIONS = Row(
        Release.V1_35,
        "A new CEL expression may use `distinct`, `flatten`, `reverse`, `slice`, `sort`, `sortBy` and `lists.range`.",
        "staging/src/k8s.io/apiserver/pkg/cel/environment/base.go",
    )
    STRICT_ADDRESSES = Row(
        Release.V1_36,
        "Ambiguous addresses are invalid, such as `010.0.0.5`, `::ffff:10.0.0.5` and `192.168.0.5/24`.",
        "pkg/apis/core/validation/validation.go, IsValidIPForLegacyField",
        gates=("StrictIPCIDRValidation",),
    )
    STORAGE_CLASS_CHANGES_INVALID = Row(
        Release.V1_36,
        "A change of a StorageClass's provisioner, parameters or reclaim policy is invalid. Otherwise it is forbidden.",
        "pkg/apis/storage/validation/validation.go, ValidateStorageClassUpdate (k/k#136822)",
    )
    SUSPENDED_JOBS_MUTABLE = Row(
        Release.V1_36,
        "A suspended Job may change its pods' resources and placement. Otherwise only the placement, before its first start.",
        "pkg/registry/batch/job/strategy.go, validationOptionsForJob",
        gates=("MutablePodResourcesForSuspendedJobs", "MutableSchedulingDirectivesForSuspendedJobs"),
    )
    RESTART_ALL_CONTAINERS = Row(
        Release.V1_36,
        "A restart rule may have the action `RestartAllContainers`, and a sidecar may have rules.",
        "pkg/apis/core/validation/validation.go, validateInitContainerRestartPolicy",
        gates=("RestartAllContainersOnContainerExits",),
    )
    INIT_RESIZE_RESTART_REJECTED = Row(
        Release.V1_36,
        "The resize policy `RestartContainer` is invalid in an init container that is no sidecar.",
        "pkg/apis/core/validation/validation.go, validateInitContainers",
    )
    POD_LEVEL_RESIZE = Row(
        Release.V1_36,
        "A pod with `spec.resources` may be resized, a resize may add them, and the status keeps those of the whole pod.",
        "pkg/apis/core/validation/validation.go, ValidatePodResize",
        gates=("InPlacePodLevelResourcesVerticalScaling",),
    )
    POD_CHANGES_CHECKED_WITH_NODE = Row(
        Release.V1_36,
        "A resize is forbidden if the pod's node is missing, is too small, or does not declare a feature that it needs.",
        "pkg/kubeapiserver/options/plugins.go, PodResizeValidator and NodeDeclaredFeatureValidator; 1.35 was not compared",
    )
    DEVICES_IN_POD_STATUS = Row(
        Release.V1_36,
        "The status of a pod keeps its `extendedResourceClaimStatus`, and the `allocatedResourcesStatus` of its containers.",
        "pkg/api/pod/util.go, dropDisabledPodStatusFields",
        gates=("DRAExtendedResource", "ResourceHealthStatus", "ResourceHealthStatusMessage"),
    )
    MUTATING_POLICIES = Row(
        Release.V1_36,
        "MutatingAdmissionPolicies and their bindings can be created.",
        "pkg/features/kube_features.go",
        gates=("MutatingAdmissionPolicy",),
    )
    USER_NAMESPACE_OF_NODE_STORED = Row(
        Release.V1_37,
        "The status of a node keeps its `nodeInfo.runningInUserNamespace`.",
        "pkg/features/kube_features.go",
        gates=("KubeletInUserNamespace",),
    )
    TEMPLATE_IMAGE_REFERENCE_REQUIRED = Row(
        Release.V1_37,
        "An `image` volume needs a `reference` in a template too, not only in a pod.",
        "pkg/apis/core/validation/validation.go, validateImageVolumeSource",
    )
    AUTOSCALER_MINIMUM_OF_ZERO = Row(
        Release.V1_37,
        "`minReplicas: 0` is valid in an autoscaler with an Object or External metric.",
        "pkg/registry/autoscaling/horizontalpodautoscaler/strategy.go",
        gates=("HPAScaleToZero",),
    )
    SELINUX_MOUNT_OPTION = Row(
        Release.V1_37,
        "`seLinuxChangePolicy: MountOption` is valid in a pod. Otherwise only `Recursive` is.",
        "pkg/api/pod/util.go, useOnlyRecursiveSELinuxChangePolicy",
        gates=("SELinuxMount",),
    )
    STATIC_ADMISSION_NAMES_RESERVED = Row(
        Release.V1_37,
        "The name of a new webhook configuration, admission policy or binding must not end in `.static.k8s.io`.",
        "pkg/apis/admissionregistration/validation, ValidateStaticSuffix",
        gates=("ManifestBasedAdmissionControlConfig",),
    )
    ROLES_COVER_EVENTS_GROUP = Row(
        Release.V1_35,
        "The roles `view`, `edit` and `system:node` also cover the Events of `events.k8s.io`.",
        "plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata/cluster-roles.yaml",
    )
    ROLES_COVER_TRUST_BUNDLES = Row(
        Release.V1_37,
        "Built-in roles cover ClusterTrustBundles, PodCertificateRequests and DeviceTaintRules.",
        "plugin/pkg/auth/authorizer/rbac/bootstrappolicy/testdata/cluster-roles.yaml",
    )


RELEASED_BUGS = frozenset(
    (
        # The API server, as far as the clients of a single one can observe.
        *("failed_creations_stay_counted", "last_finalizer_removes_successor", "deletion_ignores_new_finalizer"),
        # The controllers.
        *("released_pods_deleted", "past_readiness_trusted", "remaining_pods_denied", "unseen_renewals_missing"),
        *("pods_marked_once", "unseen_taints_stay", "unit_rate_lost", "outage_leaves_taint", "evictions_abandoned"),
        # The cloud controllers.
        *("new_instances_missing", "nodes_deleted_by_name", "unseen_nodes_without_routes"),
        # The scheduler and its plugins.
        *("unknown_binding_forgotten", "excluded_namespaces_match", "terminating_pods_leave_domains"),
        *("pod_level_requests_not_scored", "nominated_anti_affinity_unseen", "claims_of_others_freed", "shared_ports_freed"),
        *("nomination_outlives_rejection", "empty_selector_spreads_nothing", "empty_selector_protects_nothing"),
        *("small_clusters_spared", "changes_overlooked"),
    )
)
"""The documented bugs that Kubernetes has, by their switches. A switch has no effect in a release whose row fixes the bug."""

GATED_FIELDS = {
    Release.V1_37: (
        "batch.v1.JobSpec.scheduling",
        "core.v1.ClusterTrustBundleProjection.user",
        "core.v1.ConfigMapVolumeSource.defaultUser",
        "core.v1.DownwardAPIVolumeFile.user",
        "core.v1.DownwardAPIVolumeSource.defaultUser",
        "core.v1.EmptyDirVolumeSource.mode",
        "core.v1.GRPCAction.mode",
        "core.v1.HTTPGetAction.protocol",
        "core.v1.KeyToPath.user",
        "core.v1.NodeAllocatableResourceClaimStatus.mapping",
        "core.v1.NodeAllocatableResourceClaimStatus.overhead",
        "core.v1.NodeSpec.podPreemptionPolicy",
        "core.v1.PersistentVolumeClaimStatus.healthStatus",
        "core.v1.PodCertificateProjection.user",
        "core.v1.PodSpec.evictionResponders",
        "core.v1.PodStatus.volumeHealth",
        "core.v1.ProjectedVolumeSource.defaultUser",
        "core.v1.SecretVolumeSource.defaultUser",
        "core.v1.ServiceAccountTokenProjection.user",
        "core.v1.VolumeMount.bindMountOptions",
        "resource.v1.Device.nodeAllocatableResources",
        "resource.v1.DeviceCounterConsumption.compatibilityGroups",
        "resource.v1.DeviceRequestAllocationResult.skipNodeOperations",
        "resource.v1.DeviceSubRequest.derivedAttributes",
        "resource.v1.ExactDeviceRequest.derivedAttributes",
        "resource.v1.ResourceSliceSpec.partitionTypeAttribute",
        "resource.v1.ResourceSliceSpec.skipNodeOperations",
        "storage.v1.CSINode.status",
    ),
}
"""The fields behind feature gates that are off, by the first release that declares them. To earlier ones they are unknown."""


@cache
def collect_gated_fields(release: Release) -> frozenset[str]:
    """Return the fields that a release drops."""
    return frozenset(name for first, names in GATED_FIELDS.items() if release.is_at_least(first) for name in names)


class Feature(NamedTuple):
    """A field that the reference does not treat as the releases from `first` to `last` do.

    Without a `last`, that includes each future release. The pattern `kind` stands for the whole object.
    """

    kind: str
    pattern: str
    first: Release
    last: Release | None = None
    applies: Callable[[object], bool] = lambda _: True
    """Whether a value of the field uses the feature."""

    def is_unmodelled_in(self, release: Release) -> bool:
        """Return whether a release is in the range."""
        if not release.is_at_least(self.first):
            return False
        return self.last is None or self.last.is_at_least(release)


POD_SPEC = "PodSpec"
"""Stands for the spec of a pod, in each kind that has one."""
UNMODELLED = (
    Feature(POD_SPEC, "schedulingGroup", Release.V1_34, Release.V1_35, applies=bool),
    Feature(POD_SPEC, "resourceClaims", Release.V1_34, Release.V1_35, applies=bool),
    Feature(POD_SPEC, "resourceClaims", Release.V1_37, applies=bool),
    Feature(POD_SPEC, "resources.requests|limits", Release.V1_37, applies=bool),
    Feature(POD_SPEC, "volumes.projected.sources.clusterTrustBundle|podCertificate", Release.V1_37, applies=bool),
    Feature("CSIDriver", "spec.serviceAccountTokenInSecrets", Release.V1_34, Release.V1_34),
    Feature("CSIDriver", "spec.preventPodSchedulingIfMissing", Release.V1_34, Release.V1_35),
    Feature("CSIDriver", "spec.preventPodSchedulingIfMissing|storageCapacity", Release.V1_37, applies=bool),
    Feature("HorizontalPodAutoscaler", "spec.minReplicas", Release.V1_37, applies=lambda replicas: replicas == 0),
    Feature("ClusterTrustBundle", "kind", Release.V1_34),
    Feature("DeviceTaintRule", "kind", Release.V1_34),
    Feature("PodCertificateRequest", "kind", Release.V1_34),
    Feature("StorageVersionMigration", "kind", Release.V1_34),
)
"""The features that make the verdict on a user's objects `unknown`."""
