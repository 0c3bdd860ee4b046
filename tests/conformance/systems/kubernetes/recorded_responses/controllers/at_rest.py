"""The state of a cluster at rest: as the documentation of each kind says that the specs ask for it, and as it is."""

from collections import Counter
from collections.abc import Iterator, Mapping
from typing import NamedTuple

from tests.conformance.systems.kubernetes.recorded_responses.controllers.story import NODES, Object, Story

COUNTS = {
    "Deployment": ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas"),
    "StatefulSet": ("replicas", "updatedReplicas", "readyReplicas", "availableReplicas", "currentReplicas"),
    "DaemonSet": ("desiredNumberScheduled", "currentNumberScheduled", "updatedNumberScheduled", "numberReady", "numberAvailable"),
}
"""The fields that count the pods of a workload. At rest, all of these are new and ready."""


class Group(NamedTuple):
    """Pods that are the same but for their names."""

    namespace: str
    app: str
    kind: str
    image: str


def wanted_state(wanted: Mapping[tuple[str, str, str], Object]) -> Object:
    """The ready pods, those to which each service leads, and the status of all other objects."""
    pods: Counter[Group] = Counter()
    for (kind, namespace, name), spec in wanted.items():
        if kind in COUNTS:
            pods[Group(namespace, name, kind, _image(spec["template"]))] = spec.get("replicas", NODES)
    state: Object = {"pods": +pods}
    for (kind, namespace, name), spec in wanted.items():
        own = Counter({each: count for each, count in (+pods).items() if each[:2] == (namespace, name)})
        match kind:
            case "Service":
                state[kind, namespace, name] = own
            case "PodDisruptionBudget":
                healthy, least = own.total(), spec["minAvailable"]
                counts = {"currentHealthy": healthy, "desiredHealthy": least, "disruptionsAllowed": max(0, healthy - least)}
                state[kind, namespace, name] = counts
            case "Job" if _image(spec["template"]) == "fails" and spec["completions"]:
                state[kind, namespace, name] = {"Failed": "True", "active": 0}
            case "Job":
                state[kind, namespace, name] = {"Complete": "True", "active": 0, "succeeded": spec["completions"]}
            case _:
                state[kind, namespace, name] = dict.fromkeys(COUNTS[kind], spec.get("replicas", NODES))
    return state


def state_of(story: Story, wanted: Object) -> Object:
    """The same as the cluster has it. Each status has the fields that it has in `wanted`."""
    pods = {each["metadata"]["uid"]: group for each in story.all("Pod") if (group := _group(each)).kind != "Job"}
    state: Object = {"pods": Counter(pods.values())}
    for kind in (*COUNTS, "Job", "PodDisruptionBudget"):
        for each in story.all(kind):
            key, status = (kind, *_place(each)), each["status"]
            shown = status | {condition["type"]: condition["status"] for condition in status.get("conditions") or ()}
            state[key] = {name: shown.get(name, 0) for name in wanted.get(key, ())}
    for each in story.all("Service"):
        if "selector" in each["spec"]:
            state["Service", *_place(each)] = Counter()
    for each in story.all("EndpointSlice"):
        service = each["metadata"]["labels"]["kubernetes.io/service-name"]
        if service != "kubernetes":
            targets = [end["targetRef"]["uid"] for end in each["endpoints"] or () if end["conditions"]["ready"]]
            state["Service", each["metadata"]["namespace"], service].update(pods[uid] for uid in targets)
    return state


def broken_promises(story: Story) -> Iterator[str]:
    """What is wrong whatever users want."""
    objects = [each | {"kind": kind} for kind in story.kinds for each in story.all(kind)]
    uids, places = {each["metadata"]["uid"] for each in objects}, {(each["kind"], *_place(each)) for each in objects}
    namespaces = {name for kind, _, name in places if kind == "Namespace"}
    for each in objects:
        name, metadata = f"{each['kind']} {'/'.join(_place(each))}", each["metadata"]
        if "deletionTimestamp" in metadata:
            yield f"{name} is still being deleted"
        if not {owner["uid"] for owner in metadata.get("ownerReferences") or ()} <= uids:
            yield f"{name} has outlived its owner"
        if metadata.get("namespace", "default") not in namespaces:
            yield f"{name} has outlived its namespace"
    for namespace in namespaces:
        if not {("ServiceAccount", namespace, "default"), ("ConfigMap", namespace, "kube-root-ca.crt")} <= places:
            yield f"{namespace} has no service account or no certificate"
    for node in story.all("Node"):
        if [each["key"] for each in node["spec"].get("taints") or ()] != ["node.kubernetes.io/unschedulable"] * is_cordoned(node):
            yield f"{node['metadata']['name']} has other taints than it should"
    shown = {each["metadata"]["uid"] for each in objects if each["kind"] == "Pod" and each["status"]["phase"] == "Running"}
    if shown != {pod.uid for each in story.machines for pod in each.running(story.cluster.now)}:
        yield "the containers that run are not those that the API shows"


def is_cordoned(node: Object) -> bool:
    """Whether no new pods may come to a node."""
    return bool(node["spec"].get("unschedulable"))


def _group(pod: Object) -> Group:
    """A pod that is not ready has no image here."""
    labels, conditions = pod["metadata"]["labels"], pod["status"].get("conditions") or ()
    is_ready = any((each["type"], each["status"]) == ("Ready", "True") for each in conditions)
    return Group(pod["metadata"]["namespace"], labels["app"], labels["kind"], _image(pod) if is_ready else "not ready")


def _image(template: Object) -> str:
    return str(template["spec"]["containers"][0]["image"])


def _place(value: Object) -> tuple[str, str]:
    return value["metadata"].get("namespace", ""), value["metadata"]["name"]
