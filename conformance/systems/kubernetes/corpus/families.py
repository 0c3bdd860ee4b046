"""The families of the corpus, and the cluster in which their cases run.

Only the components of a family run, so whatever changes is their work or the case's. The cluster is the same for all families.
"""

from collections.abc import Iterator
from typing import NamedTuple
from zoneinfo import ZoneInfo

from kubeproof.impl.apiserver.registry.kinds import KINDS as ALL_KINDS
from kubeproof.impl.client.requests import CONFIG_MAPS, NAMESPACES, NODES, Object, Resource
from kubeproof.impl.control_plane.names import SCHEDULER
from kubeproof.impl.controllers import Options, legacy_tokens

DISABLED_PLUGINS = frozenset({"ServiceAccount", "TaintNodesByCondition"})
"""These admission plugins would need controllers that do not run."""
FLAGS = {
    "pvclaimbinder-sync-period": "3s",
    "max-endpoints-per-slice": "3",
    "horizontal-pod-autoscaler-sync-period": "3s",
    "node-monitor-period": "1s",
    "node-monitor-grace-period": "40s",
    "node-startup-grace-period": "56s",
    "node-eviction-rate": "100",
}
"""With these flags of kube-controller-manager, its periods and limits are reached within a case, and far from a step's end."""
OPTIONS = Options(time_zones=ZoneInfo)._replace(
    **{flag.replace("-", "_"): int(value.removesuffix("s")) for flag, value in FLAGS.items()}  # type: ignore[arg-type]
)
"""The same for the reference."""
CLEAN_UP_FLAG = "legacy-service-account-token-clean-up-period"
CLEAN_UP_PERIOD_S = 44
"""The cleaner of legacy tokens makes a pass only when it starts. At its second start, only early tokens are older than this."""
PRIORITY_CLASSES: tuple[Object, ...] = (
    {"metadata": {"name": "low"}, "value": 10},
    {"metadata": {"name": "high"}, "value": 1000},
    {"metadata": {"name": "polite"}, "value": 1000, "preemptionPolicy": "Never"},
)
HINTS = "endpoints-hints"
"""The family of Services with `topology-mode: Auto`. Their hints follow the processors of all nodes, so its cases have no nodes
of their own, and share the following ones."""


def _make_node(name: str, labels: Object, cpu: str, ready: str = "True") -> Object:
    status = {"allocatable": {"cpu": cpu}, "conditions": [{"type": "Ready", "status": ready}]}
    return {"metadata": {"name": name, "labels": labels}, "status": status}


_ZONE = "topology.kubernetes.io/zone"
SHARED_NODES = (
    _make_node("east-1", {_ZONE: "east"}, "4"),
    _make_node("west-1", {_ZONE: "west"}, "1500m"),
    _make_node("west-2", {_ZONE: "west"}, "2500m"),
    _make_node("unready", {_ZONE: "north"}, "16", ready="False"),
    _make_node("control", {"node-role.kubernetes.io/control-plane": ""}, "16"),
)
"""Two zones have the same capacity, since the last two nodes do not count."""
LEGACY_TOKENS = "legacy-tokens"
_TRACKING = {"metadata": legacy_tokens.TRACKING._asdict(), "data": {"since": "2020-01-01"}}
"""The cleaner does nothing in a cluster that has not tracked the use of tokens for a whole day."""


class Family(NamedTuple):
    """Components by their names in `--controllers`, or the scheduler, and the kinds that their cases use and compare."""

    name: str
    components: tuple[str, ...]
    kinds: tuple[str, ...]

    @property
    def has_scheduler(self) -> bool:
        """Whether the scheduler runs."""
        return SCHEDULER in self.components

    @property
    def controllers(self) -> tuple[str, ...]:
        """The components that kube-controller-manager runs."""
        return tuple(name for name in self.components if name != SCHEDULER)

    def list_shared(self) -> Iterator[tuple[str, Object]]:
        """Yield the objects that all its cases count on, each after the path of its collection."""
        if "Pod" in self.kinds:
            yield from (("/apis/scheduling.k8s.io/v1/priorityclasses", value) for value in PRIORITY_CLASSES)
        if self.name == HINTS:
            yield from ((NODES.path(""), value) for value in SHARED_NODES)
        if self.name == LEGACY_TOKENS:
            yield NAMESPACES.path(""), {"metadata": {"name": legacy_tokens.TRACKING.namespace}}
            yield CONFIG_MAPS.path(legacy_tokens.TRACKING.namespace), _TRACKING


def _declare(name: str, controllers: str, kinds: str, *, has_scheduler: bool = False) -> Family:
    components = [f"{controller}-controller" for controller in controllers.split()] + [SCHEDULER] * has_scheduler
    return Family(name, tuple(components), tuple(kinds.split()))


_STORAGE = "StorageClass PersistentVolume PersistentVolumeClaim"
FAMILIES = {
    family.name: family
    for family in (
        _declare("job", "job ttl-after-finished", "Job Pod"),
        _declare("cronjob", "cronjob", "CronJob Job"),
        _declare("statefulset", "statefulset", "StatefulSet ControllerRevision Pod PersistentVolumeClaim"),
        _declare("daemonset", "daemonset", "DaemonSet ControllerRevision Pod Node"),
        _declare("replicaset", "replicaset replicationcontroller", "ReplicaSet ReplicationController Pod"),
        _declare("deployment", "deployment", "Deployment ReplicaSet Pod"),
        _declare("endpoints", "endpoints endpointslice endpointslice-mirroring", "Service Endpoints EndpointSlice Pod Node"),
        _declare(HINTS, "endpointslice", "Service EndpointSlice Pod"),
        _declare("disruption", "disruption", "PodDisruptionBudget Pod ReplicaSet Deployment StatefulSet"),
        _declare("collector", "garbage-collector", "ConfigMap Pod ReplicaSet StorageClass"),
        _declare("quota", "resourcequota", "ResourceQuota LimitRange Pod Service PersistentVolumeClaim"),
        _declare(
            "volumes",
            "persistentvolume-binder persistentvolume-protection persistentvolumeclaim-protection ephemeral-volume",
            f"{_STORAGE} Pod",
        ),
        _declare(
            "attachments",
            "persistentvolume-attach-detach",
            "Node Pod PersistentVolume PersistentVolumeClaim VolumeAttachment CSIDriver",
        ),
        _declare("taints", "taint-eviction pod-garbage-collector", "Node Pod"),
        _declare("nodes", "node-lifecycle", "Node Pod"),
        _declare("namespaces", "namespace", "Namespace ConfigMap Pod Service"),
        _declare(
            "accounts",
            "serviceaccount serviceaccount-token root-ca-certificate-publisher",
            "Namespace ServiceAccount Secret ConfigMap",
        ),
        _declare(LEGACY_TOKENS, "legacy-serviceaccount-token-cleaner", "ServiceAccount Secret Pod"),
        _declare("roles", "clusterrole-aggregation", "ClusterRole"),
        _declare("autoscalers", "horizontal-pod-autoscaler", "HorizontalPodAutoscaler ReplicaSet Pod"),
        _declare("scheduler", "", "Pod Node PodDisruptionBudget Service", has_scheduler=True),
        _declare(
            "scheduler-volumes",
            "persistentvolume-binder",
            f"{_STORAGE} CSINode CSIDriver CSIStorageCapacity VolumeAttachment Pod Node",
            has_scheduler=True,
        ),
    )
}
_COMPARED = {kind for family in FAMILIES.values() for kind in family.kinds}
KINDS = {kind.name: kind for kind in reversed(ALL_KINDS) if kind.name in _COMPARED}
"""The kinds of all families, each in its preferred version."""


def get_path(kind_name: str, namespace: str, name: str = "") -> str:
    """Return the path of an object, or of a collection. Without a namespace, a collection has the objects of all namespaces."""
    kind = KINDS[kind_name]
    resource = Resource(f"/apis/{kind.api_version}" if kind.group else "/api/v1", kind.plural)
    return resource.path(namespace if kind.namespaced else "", name)
