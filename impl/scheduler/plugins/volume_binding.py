"""VolumeBinding: a node must reach the volumes of a pod; claims get theirs where the pod runs (kube-scheduler,
plugins/volumebinding)."""

from collections.abc import Mapping, Sequence
from typing import NamedTuple

from kubeproof.impl.client.requests import Resource, replace
from kubeproof.impl.scheduler.framework import (
    SKIP,
    Change,
    Code,
    CycleState,
    NodeInfo,
    ObjectInfo,
    Plugin,
    PodInfo,
    Reserved,
    Setting,
    Snapshot,
    Status,
    Work,
    unresolvable,
)
from kubeproof.impl.scheduler.framework.infos import Object
from kubeproof.impl.scheduler.plugins.claims import (
    LATE,
    SELECTED_NODE,
    all_claim_names,
    claim,
    claim_names,
    is_bound,
    no_claim,
    storage_class,
)
from kubeproof.impl.scheduler.plugins.csi_migration import list_migrated_plugins, translate_for_node
from kubeproof.impl.scheduler.plugins.volume_matching import find, is_near, volume_limit

NOT_NEAR = "node(s) didn't match PersistentVolume's node affinity"
NO_VOLUME = "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
WAIT = Status(Code.WAIT)
VOLUMES = Resource("/api/v1", "persistentvolumes")
CLAIMS = Resource("/api/v1", "persistentvolumeclaims")


class Claims(NamedTuple):
    """The claims of a pod: those that have a volume, and those that get one when the pod has a node."""

    bound: tuple[ObjectInfo, ...]
    late: tuple[ObjectInfo, ...]


class VolumeBinding(Plugin):
    """Reserves volumes for claims, and writes this to the API server before the pod is bound."""

    name = "VolumeBinding"

    @classmethod
    def configured(cls, arguments: Setting) -> VolumeBinding:
        """`bindTimeoutSeconds` has no effect on the node: it limits how long a pod waits for its volumes."""
        arguments.allow("bindTimeoutSeconds")
        arguments.at("bindTimeoutSeconds").number(600)
        return cls()

    def queueing_hint(self, pod: PodInfo, change: Change) -> bool:
        old, new = change.old, change.new
        if new is None:
            return False
        match change.resource:
            case "nodes":
                return old is None or old.labels != new.labels
            case "persistentvolumes":
                return True
            case "persistentvolumeclaims":
                return new.namespace == pod.namespace and new.name in all_claim_names(pod)
            case "storageclasses":
                return old is None or old.object.get("allowedTopologies") != new.object.get("allowedTopologies")
            case "csinodes":
                return old is None or list_migrated_plugins(old) != list_migrated_plugins(new)
            case "csidrivers" if old and old.spec.get("storageCapacity") and not new.spec.get("storageCapacity"):
                # The release looks only at inline volumes, although capacity matters only for claims.
                return any((volume.get("csi") or {}).get("driver") == new.name for volume in pod.spec.get("volumes") or ())
            case "csistoragecapacities":
                return old is None or volume_limit(new) > volume_limit(old)
        return False

    def pre_filter(self, state: CycleState) -> Status | None:
        pod = state.pod
        claims = []
        for name in all_claim_names(pod):
            found = claim(state.snapshot, pod.namespace, name)
            if problem := _why_unusable(pod, name, found):
                return unresolvable(problem)
            assert found
            claims.append(found)
        late = [each for each in claims if not is_bound(each)]
        if not all(_waits_for_pod(state.snapshot, each) for each in late):
            return unresolvable("pod has unbound immediate PersistentVolumeClaims")
        state.data[self.name] = Claims(tuple([each for each in claims if is_bound(each)]), tuple(late))
        return None if claims else SKIP

    def filter(self, state: CycleState, node: NodeInfo) -> Status | None:
        bound, late = state.data[self.name]
        problems = [_why_not_near(state.snapshot, bound, node)]
        if late:
            found = find(state.snapshot, late, node)
            problems.append(found if isinstance(found, str) else None)
        reasons = [each for each in problems if each]
        return unresolvable(*reasons) if reasons else None

    def pre_score(self, state: CycleState, nodes: Sequence[NodeInfo]) -> Status:
        """Scores need the feature gate StorageCapacityScoring, which is off by default."""
        return SKIP

    def score(self, state: CycleState, node: NodeInfo) -> int:
        return 0

    def reserve(self, state: CycleState, node: NodeInfo) -> Reserved | Status:
        late = state.data[self.name].late if self.name in state.data else ()
        found = find(state.snapshot, late, node)
        if isinstance(found, str):
            return unresolvable(found)
        volumes = [("persistentvolumes", _bound_to(volume, claim)) for claim, volume in found.bound]
        claims = [("persistentvolumeclaims", _annotated(claim, {SELECTED_NODE: node.name})) for claim in found.provisioned]
        return (*volumes, *claims)

    def pre_bind(self, pod: PodInfo, node: str, reserved: Reserved) -> Work:
        for resource, info in reserved:
            path = (VOLUMES if resource == "persistentvolumes" else CLAIMS).path(info.namespace, info.name)
            stored = yield replace(path, dict(info.object))
            if stored.code != 200:
                return _fail(stored.body["message"])
        return None

    def pre_bound(self, snapshot: Snapshot, pod: PodInfo, node: str, reserved: Reserved) -> Status | None:
        """Wait until a controller has bound all claims, to volumes that the node can still reach (checkBindings)."""
        if reserved and node not in snapshot.nodes:
            return _fail(f'failed to get node "{node}": node "{node}" not found')
        for resource, info in reserved:
            check = _check_binding if resource == "persistentvolumes" else _check_provisioning
            if status := check(snapshot, info, snapshot.nodes[node]):
                return status
        return None


def _check_binding(snapshot: Snapshot, reserved: ObjectInfo, node: NodeInfo) -> Status | None:
    reference = reserved.spec["claimRef"]
    volume = snapshot.get("persistentvolumes", reserved.name)
    found = claim(snapshot, reference["namespace"], reference["name"])
    if volume is None:
        return _fail(f'persistentvolume "{reserved.name}" not found')
    if found is None:
        return _fail(no_claim(reference["name"]))
    if _lags(volume, reserved):
        return WAIT
    if failure := _check_affinity(snapshot, volume, node):
        return failure
    if not (volume.spec.get("claimRef") or {}).get("uid"):
        return _fail(f'ClaimRef got reset for pv "{volume.name}"')
    return None if is_bound(found) else WAIT


def _check_provisioning(snapshot: Snapshot, reserved: ObjectInfo, node: NodeInfo) -> Status | None:
    """A provisioner takes the node from a claim if it cannot create a volume there."""
    found = claim(snapshot, reserved.namespace, reserved.name)
    if found is None:
        return _fail(no_claim(reserved.name))
    if _lags(found, reserved):
        return WAIT
    if found.annotations.get(SELECTED_NODE) != node.name:
        return _fail(f'provisioning failed for PVC "{found.name}"')
    volume = snapshot.get("persistentvolumes", found.spec.get("volumeName") or "")
    if volume is None:
        return WAIT
    return _check_affinity(snapshot, volume, node) or (None if is_bound(found) else WAIT)


def _lags(cached: ObjectInfo, reserved: ObjectInfo) -> bool:
    """Whether the cache has an object as it was before it was written, since another pod has released the same reservation."""
    version = reserved.object["metadata"].get("resourceVersion")
    return version is not None and cached.object["metadata"].get("resourceVersion") == version and cached != reserved


def _check_affinity(snapshot: Snapshot, volume: ObjectInfo, node: NodeInfo) -> Status | None:
    if is_near(translate_for_node(snapshot, volume, node.name), node):
        return None
    return _fail(f'pv "{volume.name}" node affinity doesn\'t match node "{node.name}": no matching NodeSelectorTerms')


def _fail(problem: str) -> Status:
    return Status(Code.ERROR, (f"binding volumes: {problem}",))


def has_unusable_claim(snapshot: Snapshot, pod: PodInfo) -> bool:
    """Return whether a claim of a pod is missing, lost, terminating or another pod's, so that no new volume helps."""
    return any(_why_unusable(pod, name, claim(snapshot, pod.namespace, name)) for name in all_claim_names(pod))


def _why_unusable(pod: PodInfo, name: str, claim: ObjectInfo | None) -> str | None:
    """The reason why a pod cannot use a claim on any node."""
    is_own = name not in claim_names(pod)
    if claim is None:
        waiting = f'waiting for ephemeral volume controller to create the persistentvolumeclaim "{name}"'
        return waiting if is_own else no_claim(name)
    if claim.status.get("phase") == "Lost":
        volume = claim.spec.get("volumeName") or ""
        return f'persistentvolumeclaim "{name}" bound to non-existent persistentvolume "{volume}"'
    if claim.is_terminating:
        return f'persistentvolumeclaim "{name}" is being deleted'
    owners = [each["uid"] for each in claim.object["metadata"].get("ownerReferences") or () if each.get("controller")]
    if is_own and pod.uid not in owners:
        place = f"{pod.namespace}/{name} was not created for pod {pod.namespace}/{pod.name}"
        return f"PVC {place} (pod is not owner)"
    return None


def _waits_for_pod(snapshot: Snapshot, claim: ObjectInfo) -> bool:
    found = storage_class(snapshot, claim)
    return not claim.spec.get("volumeName") and found is not None and found.object.get("volumeBindingMode") == LATE


def _why_not_near(snapshot: Snapshot, claims: tuple[ObjectInfo, ...], node: NodeInfo) -> str | None:
    """The first reason why the node cannot reach the volumes of claims."""
    for each in claims:
        volume = snapshot.get("persistentvolumes", each.spec["volumeName"])
        if volume is None:
            return NO_VOLUME
        if not is_near(translate_for_node(snapshot, volume, node.name), node):
            return NOT_NEAR
    return None


def _bound_to(volume: ObjectInfo, claim: ObjectInfo) -> ObjectInfo:
    """The volume as it is when it belongs to the claim."""
    if claim.uid and (volume.spec.get("claimRef") or {}).get("uid") == claim.uid:
        return volume
    metadata = claim.object["metadata"]
    reference = {"apiVersion": "v1", "kind": "PersistentVolumeClaim", "namespace": claim.namespace, "name": claim.name}
    reference |= {name: metadata[name] for name in ("uid", "resourceVersion") if name in metadata}
    was_reserved = bool(volume.spec.get("claimRef"))
    changed = ObjectInfo({**volume.object, "spec": {**volume.spec, "claimRef": reference}})
    return changed if was_reserved or BY_CONTROLLER in volume.annotations else _annotated(changed, {BY_CONTROLLER: "yes"})


def _annotated(info: ObjectInfo, annotations: Mapping[str, str]) -> ObjectInfo:
    metadata: Object = info.object["metadata"]
    return ObjectInfo({**info.object, "metadata": {**metadata, "annotations": {**info.annotations, **annotations}}})
