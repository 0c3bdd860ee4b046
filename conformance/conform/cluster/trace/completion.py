"""Adds the fields that every API server of Kubernetes sets, and that another implementation may omit.

Rules and the reference rely on them. Whether they are served is a question for the checks of API servers.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_deleted, name, namespace, owners, uid
from kubeproof.conformance.systems.kubernetes.objects.mistyped import list_mistyped, remove_mistyped
from kubeproof.conformance.systems.kubernetes.objects.validity import complete_defaults, find_type
from kubeproof.impl.apiserver.schema import NotDecodable
from kubeproof.impl.client.times import timestamp

Path = tuple[str, ...]
"""The names of the fields that lead to a value, without positions in lists."""
MANAGED_BY = "endpointslice.kubernetes.io/managed-by"
OBSERVING = frozenset(
    {"daemonsets", "deployments", "poddisruptionbudgets", "replicasets", "replicationcontrollers", "statefulsets"}
)
"""The kinds that have a generation, and a status that names one."""
UNLIMITED_PODS = "1000000"
ORDINARY = (
    *(f"spec.{field}" for field in ("serviceAccount", "serviceAccountName", "imagePullSecrets", "volumes", "tolerations")),
    *(f"spec.{field}" for field in ("priority", "priorityClassName", "preemptionPolicy")),
    *(f"spec.{containers}.volumeMounts" for containers in ("containers", "initContainers")),
)
"""What the admission plugins ServiceAccount, DefaultTolerationSeconds and Priority add to a pod."""
ALWAYS_ADDED = (*ORDINARY, "spec.overhead", "spec.nodeSelector", "spec.containers.resources", "spec.initContainers.resources")
"""What the default admission plugins may add to a pod, which also include RuntimeClass and LimitRanger."""
ADDED_TO_OTHERS = {
    "jobs": ("metadata.labels", "spec.selector", "spec.template.metadata.labels"),
    "persistentvolumeclaims": ("spec.storageClassName",),
}
"""What the API server generates for a Job, and what the plugin DefaultStorageClass adds to a claim."""
MERGED = ".labelSelector.matchExpressions"
"""Here the API server adds the values of `matchLabelKeys`."""


def complete(kind: str, value: Object) -> Object:
    """Return a copy of an object with its defaults, and with the fields that follow from others.

    A field of a wrong type is omitted. trace.py reports it.
    """
    try:
        value = complete_defaults(kind, value)
    except NotDecodable:
        value = complete_defaults(kind, remove_mistyped(value, list_mistyped(value, *find_type(kind, value))))
    metadata = value["metadata"]
    metadata.pop("managedFields", None)
    if kind == "pods":
        if address := at(value, "status", "podIP"):
            value["status"].setdefault("podIPs", [{"ip": address}])
        if is_deleted(value):
            metadata.setdefault("deletionGracePeriodSeconds", value["spec"].get("terminationGracePeriodSeconds"))
    elif kind == "nodes":
        value["status"].setdefault("allocatable", {})
    elif kind == "controllerrevisions" and value.get("data"):
        value["data"] = _drop_null_times(value["data"])
    return value


def _drop_null_times(data: Any) -> Any:
    """Remove `creationTimestamp: null`, which templates have up to Kubernetes 1.33. Revisions are compared literally."""
    if isinstance(data, list):
        return [*map(_drop_null_times, data)]
    if isinstance(data, dict):
        return {field: _drop_null_times(child) for field, child in data.items() if (field, child) != ("creationTimestamp", None)}
    return data


def identify(value: Object, previous: Object | None, time: float) -> None:
    """Give a completed object the uid, the time of creation and the generation that it lacks."""
    metadata = value["metadata"]
    metadata.setdefault("uid", at(previous, "metadata", "uid") or f"{value['kind']}/{namespace(value)}/{name(value)}/{time}")
    if at(previous, "metadata", "uid") != metadata["uid"]:
        previous = None
    metadata.setdefault("resourceVersion", "")
    if not metadata.get("creationTimestamp"):
        metadata["creationTimestamp"] = at(previous, "metadata", "creationTimestamp") or timestamp(time)
    is_changed = previous is None or previous.get("spec") != value.get("spec")
    metadata.setdefault("generation", (at(previous, "metadata", "generation") or 0) + is_changed)


def parse_version(version: str) -> int:
    """Return the number of a resourceVersion, or 0 if it is opaque."""
    return int(version) if version.isdecimal() and len(version) < 20 else 0


class OwnerLinks:
    """Adds the uid to references that only name their owner. Each keeps the owner that had that name when it first appeared."""

    def __init__(self, values: Sequence[Object]) -> None:
        # A dependent may be delivered before its owner, so each name starts with its first object.
        self._uids = {(value["kind"], namespace(value), name(value)): uid(value) for value in reversed(values)}
        self._links: dict[tuple[str, str, str], str] = {}

    def link(self, value: Object) -> Object:
        """Return an object whose references all have uids. Objects must be passed in their order."""
        self._uids[value["kind"], namespace(value), name(value)] = uid(value)
        if all(owner.get("uid") for owner in owners(value)):
            return value
        references = [owner | {"uid": owner.get("uid") or self._find_uid(value, owner)} for owner in owners(value)]
        return value | {"metadata": value["metadata"] | {"ownerReferences": references}}

    def _find_uid(self, value: Object, owner: Object) -> str:
        kind = owner["kind"]
        present = self._uids.get((kind, namespace(value), owner["name"])) or self._uids.get((kind, "", owner["name"]))
        return self._links.setdefault((uid(value), kind, owner["name"]), present or f"{kind}/{owner['name']}")


class Fields:
    """The fields that a cluster serves.

    Kubernetes omits a field whose value is zero. So one that never appears is taken for unimplemented only in a cluster that
    `is_partial`: one of its objects has lacked a field that Kubernetes always sets.
    """

    def __init__(self) -> None:
        self.is_partial = False
        self.set_by_admission: set[str] = set()
        """The fields of new pods that say nothing about their creator, such as `spec.containers.image`."""
        self.added_by_admission: set[str] | None = None
        """Those that admission adds to the spec of a pod, beyond `ALWAYS_ADDED`. With None or `spec`, it may add any.

        A list stands only for its new items, so a sidecar excuses no field of another container.
        """
        self._paths: dict[str, set[Path]] = {}

    def note(self, kind: str, served: Object) -> None:
        """Note the fields of an object, as the cluster has served it."""
        self._paths.setdefault(kind, set()).update(_list_paths((), served))
        if kind == "pods" and not all(at(served, "spec", field) for field in ("dnsPolicy", "restartPolicy", "schedulerName")):
            self.is_partial = True
        if not at(served, "metadata", "uid") or (kind in OBSERVING and not at(served, "metadata", "generation")):
            self.is_partial = True

    def lacks(self, kind: str, *path: str) -> bool:
        """Whether the cluster does not implement a field, as far as its objects tell."""
        return self.is_partial and tuple(step for step in path if not step.startswith("[")) not in self._paths.get(kind, ())

    def is_set_by_admission(self, kind: str, *path: str) -> bool:
        """Whether admission decides the value of a field in a new object."""
        return kind == "pods" and _is_within(path, self.set_by_admission)

    def may_be_added(self, kind: str, *path: str) -> bool:
        """Whether a field of a new object may come from the API server, and not from its creator."""
        if kind != "pods" or path[0] != "spec" or self.added_by_admission is None or self.is_partial:
            return True
        return is_default_addition(kind, path) or not self.added_by_admission.isdisjoint(("spec", join_path(path)))

    def fill(self, kind: str, value: Object) -> Object:
        """Return an object in which the unimplemented fields have values that no rule objects to."""
        if not parse_version(value["metadata"]["resourceVersion"]):
            value = value | {"metadata": value["metadata"] | {"resourceVersion": "0"}}
        if len(owners(value)) == 1 and self.lacks(kind, "metadata", "ownerReferences", "controller"):
            value = value | {"metadata": value["metadata"] | {"ownerReferences": [owners(value)[0] | {"controller": True}]}}
        if kind == "pods" and at(value, "status", "phase") == "Running" and self.lacks(kind, "status", "conditions"):
            return value | {"status": value["status"] | {"conditions": [{"type": "Ready", "status": "True"}]}}
        if kind in OBSERVING and (self.lacks(kind, "metadata", "generation") or self.lacks(kind, "status", "observedGeneration")):
            return value | {"status": value["status"] | {"observedGeneration": value["metadata"]["generation"]}}
        # The test's own nodes have the field, which says nothing about those of the cluster.
        if kind == "nodes" and self.is_partial and "pods" not in value["status"]["allocatable"]:
            allocatable = value["status"]["allocatable"] | {"pods": UNLIMITED_PODS}
            return value | {"status": value["status"] | {"allocatable": allocatable}}
        if kind == "endpointslices" and self.is_partial and _is_of_service(value):
            labels = value["metadata"].get("labels", {}) | {MANAGED_BY: "endpointslice-controller.k8s.io"}
            return value | {"metadata": value["metadata"] | {"labels": labels}}
        return value


def join_path(path: Sequence[str]) -> str:
    """Return the name of a field, without positions in lists."""
    return ".".join(step for step in path if not step.startswith("["))


def is_ordinary_addition(field: str) -> bool:
    """Whether a cluster without any policy adds a field to pods."""
    return field.endswith(MERGED) or _is_within([field], ORDINARY)


def is_default_addition(kind: str, path: Sequence[str]) -> bool:
    """Whether the API server or its default admission plugins may add a field to a new object."""
    if kind == "pods":
        return is_ordinary_addition(join_path(path)) or _is_within(path, ALWAYS_ADDED)
    return _is_within(path, ADDED_TO_OTHERS.get(kind, ()))


def _is_within(path: Sequence[str], fields: Iterable[str]) -> bool:
    return any(f"{join_path(path)}.".startswith(f"{field}.") for field in fields)


def _is_of_service(value: Object) -> bool:
    return any(owner["kind"] == "Service" for owner in owners(value))


def _list_paths(path: Path, value: Any) -> Iterator[Path]:
    yield path
    if isinstance(value, list):
        for item in value:
            yield from _list_paths(path, item)
    elif isinstance(value, dict):
        for field, member in value.items():
            if field != "managedFields" and (field, member) != ("uid", ""):
                yield from _list_paths((*path, field), member)
