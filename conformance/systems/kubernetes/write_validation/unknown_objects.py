"""Makes values for the objects that a recording never mentions, for worlds.py.

Some of them must exist, because logged objects refer to them: the node of a pod, or the Service of an EndpointSlice. Each gets a
*stand-in* that suits these references. Any number of others may exist, and *twins* of the known objects represent these.
"""

from collections.abc import Iterable, Iterator, Sequence
from typing import NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import SCALE, STATUS
from kubeproof.conformance.systems.kubernetes.write_validation.addresses import read_address
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.unknown_versions import MANY, vary_fields
from kubeproof.conformance.systems.kubernetes.write_validation.versions import ANY_REVISION
from kubeproof.impl.client.requests import (
    CONTROLLER_REVISIONS,
    ENDPOINT_SLICES,
    ENDPOINTS,
    NODES,
    PODS,
    REPLICA_SETS,
    Object,
    Resource,
)
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.client.view import Key, key_of
from kubeproof.impl.controllers.adoption import labels_of
from kubeproof.impl.controllers.daemon_pods import GENERATION, GENERATION_LABEL
from kubeproof.impl.controllers.deployment_revisions import REVISION, revision_of
from kubeproof.impl.controllers.pods import pod_of, reference_to
from kubeproof.impl.controllers.revisions import REVISION_LABEL, data_of
from kubeproof.impl.controllers.services import HEADLESS
from kubeproof.impl.controllers.topology_hints import ZONE

LONG_AGO = timestamp(0)
TWIN = "unknown-"
"""The start of the uid of a twin."""
TWINNED = 8
"""So many known objects of a selection get twins, among them the first and the last."""


class PodVariant(NamedTuple):
    """What an uncertain version of a pod may have been."""

    state: str | None
    """Its state if anything may have differed. None means that it did not exist."""
    live_state: str
    """Its state if only its status is unknown. Before a write of that, it was no nearer to its end."""
    keeps_addresses: bool = False
    """Whether it already had its recorded addresses in the live state."""


POD_VARIANTS = (
    PodVariant("Ready", "Ready"),
    PodVariant("Running", "Running"),
    PodVariant("Pending", "Pending"),
    PodVariant("Terminating", "Ready", keeps_addresses=True),
    PodVariant("Succeeded", "Running", keeps_addresses=True),
    PodVariant("Failed", "Pending", keeps_addresses=True),
    PodVariant(None, "Ready", keeps_addresses=True),
)
POD_STATES = tuple(variant.state for variant in POD_VARIANTS if variant.state)


class UnknownTemplate(Exception):
    """A sync makes a pod from a revision whose template is not recorded."""


class _UnknownData(dict[str, object]):
    def __missing__(self, _name: str) -> object:
        raise UnknownTemplate


def make_object(key: Key, **metadata: object) -> Object:
    """Return an object that has no more than every stored one."""
    known = {"namespace": key.namespace, "name": key.name, "uid": key.name, "resourceVersion": ANY_REVISION}
    return {"metadata": known | {"creationTimestamp": LONG_AGO} | metadata, "spec": {}, "status": {}}


def put_in_state(pod: Object, state: str) -> Object:
    """Return a pod in one of POD_STATES."""
    metadata = {name: field for name, field in pod["metadata"].items() if name != "deletionTimestamp"}
    if state == "Terminating":
        metadata["deletionTimestamp"] = LONG_AGO
    if state == "Pending":
        return pod | {"metadata": metadata, "status": {"phase": state}}
    is_ready = state in ("Ready", "Terminating")
    status = {
        "phase": "Running" if is_ready else state,
        "conditions": [{"type": "Ready", "status": str(is_ready), "lastTransitionTime": LONG_AGO}],
        "podIP": "192.0.2.1",
        "podIPs": [{"ip": "192.0.2.1"}, {"ip": "2001:db8::1"}],
    }
    return pod | {"metadata": metadata, "status": status}


def vary_pod(pod: Object, variant: PodVariant, *, is_only_status: bool) -> Object | None:
    """Return a pod in the state of a variant, or None if it does not exist in that."""
    if not is_only_status:
        return put_in_state(pod, variant.state) if variant.state else None
    status = put_in_state(pod, variant.live_state)["status"]
    if variant.keeps_addresses:
        status |= {name: pod["status"][name] for name in ("podIP", "podIPs") if name in pod["status"]}
    return pod | {"status": status}


# ---- stand-ins


def infer_node(name: str, call: Call, owner: Object | None) -> Object:
    """Return a node that has the zone which a write gives it, and the labels that the synced workload asks for."""
    labels = dict(at(owner, "spec", "template", "spec", "nodeSelector") or {})
    for endpoint in items(call.body, "endpoints"):
        if endpoint.get("nodeName") == name and "zone" in endpoint:
            labels[ZONE] = endpoint["zone"]
    return make_object(Key("", name), labels=labels)


def make_unfit_node(name: str) -> Object:
    """Return a node with a taint and without labels."""
    return make_object(Key("", name)) | {"spec": {"taints": [{"key": "unknown", "effect": "NoSchedule"}]}}


def infer_service(key: Key, call: Call, store: Store) -> Object | None:
    """Return a Service that has the ports and labels of some written endpoints, and selects their pods."""
    if call.resource not in (ENDPOINTS, ENDPOINT_SLICES) or call.method == "DELETE":
        return None
    subsets = [*items(call.body, "subsets")] or [call.body]
    listed = [
        item for subset in subsets for name in ("endpoints", "addresses", "notReadyAddresses") for item in items(subset, name)
    ]
    labels = []
    for endpoint in listed:
        pod = Key(key.namespace, at(endpoint, "targetRef", "name"))
        recent = store.list_recent(PODS, pod, call.began - store.settings.lag_s, call.began)
        labels += [set(labels_of(version.value).items()) for version in recent if version.value]
    address = next(filter(None, map(read_address, listed)), "")
    if not labels or not address:
        return None
    spec = {
        "selector": dict(sorted(set.intersection(*labels))),
        "ports": subsets[0].get("ports"),
        "ipFamilies": ["IPv6" if ":" in address else "IPv4"],
        "clusterIP": "None" if HEADLESS in labels_of(call.body) else address,
    }
    uid = next((owner["uid"] for owner in items(call.body, "metadata", "ownerReferences")), "")
    return make_object(key, uid=uid, labels=labels_of(call.body)) | {"apiVersion": "v1", "kind": "Service", "spec": spec}


def vary_stand_in(resource: Resource, value: Object, *, is_raised: bool) -> Object:
    """Return a stand-in with other values for what was assumed about it."""
    if resource == NODES:
        return value | {"metadata": value["metadata"] | {"labels": labels_of(value) | {ZONE: "other"}}}
    if is_raised:
        return value | {"spec": value["spec"] | {"publishNotReadyAddresses": True, "trafficDistribution": "PreferSameNode"}}
    return value | {"spec": value["spec"] | {"ports": [{"port": 1, "protocol": "TCP"}]}}


def infer_pods(synced: Object) -> Iterator[Object]:
    """Yield a pod that a workload or a Service would count, if its template or its selector tells all that it reads."""
    namespace, name = key_of(synced)
    blank = {"apiVersion": "v1", "kind": "Pod"}
    key = Key(namespace, f"{name}-0")
    if synced.get("kind") in ("ReplicaSet", "ReplicationController", "StatefulSet"):
        pod = pod_of(synced["spec"]["template"], synced)
        for revision in ("currentRevision", "updateRevision"):
            labels = labels_of(pod) | {REVISION_LABEL: synced["status"].get(revision, "")}
            yield blank | make_object(key, **pod["metadata"] | {"labels": labels}) | {"spec": pod["spec"]}
    elif synced.get("kind") == "Service" and not has_named_ports(synced):
        yield blank | make_object(key, labels=synced["spec"]["selector"]) | {"spec": {"containers": []}}


def has_named_ports(service: Object | None) -> bool:
    """Whether each pod decides by itself on which ports it serves."""
    return any(isinstance(port.get("targetPort"), str) for port in items(service, "spec", "ports"))


def reads_owners(budget: Object | None) -> bool:
    """Whether a disruption budget counts the replicas of the owners of its pods, instead of the pods."""
    return at(budget, "spec", "maxUnavailable") is not None or isinstance(at(budget, "spec", "minAvailable"), str)


def infer_claim(key: Key, owner: Object) -> Object:
    """Return a claim that follows the retention policy of its StatefulSet, so that a sync need not correct it."""
    if at(owner, "spec", "persistentVolumeClaimRetentionPolicy", "whenDeleted") == "Delete":
        return make_object(key, ownerReferences=[reference_to(owner)])
    return make_object(key)


def infer_ordinals(owner: Object) -> Iterator[Object]:
    """Yield the pods that a StatefulSet has if it is healthy. An update starts with the highest ordinal."""
    pod = pod_of(owner["spec"]["template"], owner)
    status = owner["status"]
    namespace, name = key_of(owner)
    start = at(owner, "spec", "ordinals", "start") or 0
    end = start + min(status.get("replicas", 0), owner["spec"]["replicas"], MANY)
    for ordinal in range(start, end):
        is_updated = ordinal >= end - status.get("updatedReplicas", 0)
        labels = labels_of(pod) | {REVISION_LABEL: status.get("updateRevision" if is_updated else "currentRevision")}
        value = make_object(Key(namespace, f"{name}-{ordinal}"), **pod["metadata"] | {"labels": labels})
        yield put_in_state(value | {"apiVersion": "v1", "kind": "Pod", "spec": pod["spec"]}, "Ready")


def infer_revisions(owner: Object, known: Sequence[Object], pods: Sequence[Object]) -> Iterator[Object]:
    """Yield the revisions that the status of a StatefulSet or the pods of a DaemonSet name."""
    status = owner["status"]
    latest = status.get("updateRevision")
    generation = at(owner, "metadata", "annotations", GENERATION)
    for labels in map(labels_of, pods):
        if generation and labels.get(GENERATION_LABEL) == generation:
            latest = latest or f"{owner['metadata']['name']}-{labels.get(REVISION_LABEL)}"
    if not latest or any(revision["data"] == data_of(owner) for revision in known):
        latest = None
    else:
        yield make_revision(owner, latest) | {"data": data_of(owner)}
    if status.get("currentRevision") not in (None, latest):
        yield make_revision(owner, status["currentRevision"])


def make_revision(owner: Object, name: str) -> Object:
    """Return an old revision without a template."""
    labels = labels_of(owner["spec"]["template"]) | {REVISION_LABEL: name.rpartition("-")[2]}
    value = make_object(Key(owner["metadata"]["namespace"], name), labels=labels, ownerReferences=[reference_to(owner)])
    return value | {"data": _UnknownData(), "revision": 0}


# ---- twins


def make_twins(resource: Resource, known: Sequence[Object], *, is_raised: bool) -> Iterator[Object]:
    """Yield further objects like some known ones: healthy ones that raise each count, or else some in every other state.

    The twin of a pod is on the twin of a node with the same number.
    """
    for number in range(TWINNED):
        original = known[number * (len(known) - 1) // (TWINNED - 1)]
        node = f"{TWIN}{number}"
        # The pods of a StatefulSet must have its name and an ordinal.
        name = node if resource == NODES else f"{original['metadata']['name'].rpartition('-')[0]}-{MANY + number}"
        twin = original | {"metadata": original["metadata"] | {"name": name, "uid": node}}
        if resource == PODS:
            twin["spec"] = twin["spec"] | {"nodeName": node}
            yield put_in_state(twin, "Ready" if is_raised else POD_STATES[1 + number % (len(POD_STATES) - 1)])
        elif resource == NODES and (is_raised or number % 2):
            yield twin | {"spec": {}}
        elif resource == NODES:
            yield make_unfit_node(node)
        elif resource == REPLICA_SETS:
            yield _vary_replica_set(twin, is_raised=is_raised)
        elif resource == CONTROLLER_REVISIONS:
            yield twin | {"data": _UnknownData(), "revision": twin["revision"] + MANY}
        elif resource != ENDPOINT_SLICES:  # A further slice holds other pods, which their twins represent.
            yield twin


def place_twins(pod: Object, nodes: Iterable[Key]) -> Iterator[Object]:
    """Yield an old, ready twin of a pod on some known nodes. A DaemonSet may fit no others."""
    for twin, node in zip(make_twins(PODS, [pod], is_raised=True), nodes, strict=False):
        metadata = twin["metadata"] | {"name": f"on-{node.name}", "creationTimestamp": LONG_AGO}
        yield twin | {"metadata": metadata, "spec": twin["spec"] | {"nodeName": node.name}}


def make_updated(pod: Object, daemon_set: Object) -> Object:
    """Return a pod as if it were from the current template of its DaemonSet."""
    generation = {GENERATION_LABEL: at(daemon_set, "metadata", "annotations", GENERATION)}
    return pod | {"metadata": pod["metadata"] | {"labels": labels_of(pod) | generation}}


def make_retired(replica_set: Object, *, is_raised: bool) -> Object:
    """Return a ReplicaSet with another template and a later revision, which is empty or leaves no surge. No status counts it."""
    return vary_fields(next(make_twins(REPLICA_SETS, [replica_set], is_raised=False)), SCALE, is_raised=is_raised)


def make_newest(deployment: Object) -> Object:
    """Return an empty ReplicaSet with the template and the revision of a Deployment. No status counts it."""
    spec = {name: deployment["spec"][name] for name in ("selector", "template", "minReadySeconds") if name in deployment["spec"]}
    value = make_object(
        Key(deployment["metadata"]["namespace"], f"{TWIN}newest"),
        labels=labels_of(spec["template"]),
        annotations=deployment["metadata"].get("annotations") or {},
        ownerReferences=[reference_to(deployment)],
    )
    return value | {"apiVersion": "apps/v1", "kind": "ReplicaSet", "spec": spec | {"replicas": 0}, "status": {"replicas": 0}}


def _vary_replica_set(twin: Object, *, is_raised: bool) -> Object:
    """Return a large ReplicaSet with a later revision, which is available or not."""
    twin = vary_fields(twin, [STATUS], is_raised=is_raised)
    annotations = twin["metadata"].get("annotations") or {}
    revision = {REVISION: str(revision_of(twin) + MANY)}
    twin["metadata"] = twin["metadata"] | {"annotations": annotations | revision, "creationTimestamp": LONG_AGO}
    if not is_raised:
        twin["spec"] = twin["spec"] | {"template": twin["spec"]["template"] | {"spec": {}}}
    return vary_fields(twin, SCALE, is_raised=True)
