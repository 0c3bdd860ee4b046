"""Translates the steps of a test plan into API requests, for play.py.

`create`, `patch`, `apply` and `delete` send what kubectl would. `evict` posts an Eviction, `lose-pod` deletes a pod without a
grace period, and `lose-node` cuts off a machine and deletes its Node. `add-node` and `revive-node` start a kubelet.
A step may select its target from the cluster's current state. `touch` is the write of another client, for the fault of that name.
"""

import json
import re
from collections.abc import Mapping

from kubeproof.conformance.operators.harness.control_plane.cluster import Cluster
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.operators.harness.inputs import Selection, Step
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.serve.manifests import HEADERS, QUERY, message_of, path_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client.requests import NODES, PODS, create, delete, merge

NODE_LOSS_S = 90
"""Within this time the pods of a deleted node are removed: the pod garbage collector runs every 20 s, and waits for 40 s."""
NODE_START_S = 15
"""Within this time the periodic controllers of nodes and routes have noticed a kubelet that has started."""
STRICT = {"fieldManager": QUERY["fieldManager"], "fieldValidation": "Strict"}


class NotPossible(Exception):
    """A step cannot be taken in the present state."""


def describe_step(step: Step) -> str:
    """Describe a step in a few words."""
    if step.verb == "wait":
        return f"wait {step.value['seconds']:g} s"
    metadata = step.value.get("metadata") or {}
    selection = step.select or Selection(metadata.get("labels") or {})
    labels = ",".join(f"{name}={value}" for name, value in selection.labels.items())
    kind = "" if step.verb.endswith(("-pod", "-node")) else step.value.get("kind")
    position = f"[{selection.position}]" if step.select else ""
    return " ".join(filter(None, (step.verb, kind, metadata.get("name") or labels, position)))


def list_by_age(cluster: Cluster, kind: str, namespace: str, labels: Mapping[str, str]) -> list[Object]:
    """Return the objects of a kind with these labels, the oldest first. Generated names would sort differently in each test."""
    # An object enters the cluster's table anew with each write, so only the creations tell its age.
    age = {write.key: index for index, write in enumerate(cluster.writes) if write.old is None}
    found = [
        key
        for key, value in cluster.objects.items()
        if value["kind"] == kind
        and key.namespace in ("", namespace)
        and labels.items() <= (value["metadata"].get("labels") or {}).items()
    ]
    return [cluster.objects[key] for key in sorted(found, key=lambda key: (age.get(key, -1), key))]


def list_requests(step: Step, cluster: Cluster) -> list[Request]:
    """Return the requests that take a step. The machines of nodes start and stop here. Raises NotPossible."""
    if step.select:
        step = step._replace(value=_name_selected(step.value, step.select, cluster))
    if step.verb in ("add-node", "revive-node"):
        _start_node(step, cluster)
        return []
    if step.verb == "lose-pod":
        metadata = _select_pod(step.value, cluster)["metadata"]
        return [delete(PODS.path(metadata["namespace"], metadata["name"]), metadata["uid"], gracePeriodSeconds=0)]
    if step.verb == "evict":
        return [_evict(_select_pod(step.value, cluster))]
    if step.verb == "lose-node":
        return _lose_node(step.value, cluster)
    path = path_of(step.value, cluster.read)
    if path is None:
        raise NotPossible(f"the cluster has no kind {step.value['kind']} in {step.value['apiVersion']}")
    return _list_writes(step, path, cluster)


def _list_writes(step: Step, path: str, cluster: Cluster) -> list[Request]:
    if step.verb == "create":
        return [create(path.rpartition("/")[0], step.value)._replace(query=STRICT)]
    if step.verb == "delete":
        # kubectl deletes in the background, also Jobs.
        return [Request("DELETE", path, {"propagationPolicy": step.value.get("propagationPolicy", "Background")})]
    return [_patch(step, path, subresource) for subresource in _list_subresources(step, path, cluster)]


def touch(value: Object, cluster: Cluster, manager: str = "another-party") -> Request:
    """Return the write of another party that gives an object a new resourceVersion.

    It only adds a field manager. An annotation might be copied into a pod template, and rightly lead to another state.
    """
    fields: Object = {"f:metadata": {"f:annotations": {"f:kubeproof.io/touched": {}}}}
    entry = {"manager": manager, "operation": "Apply", "apiVersion": value["apiVersion"], "fieldsType": "FieldsV1"}
    managers = [*(value["metadata"].get("managedFields") or ()), entry | {"fieldsV1": fields}]
    path = path_of(value, cluster.read)
    assert path
    return merge(path, {"metadata": {"managedFields": managers}})


def is_taken(step: Step, response: Response) -> bool:
    """Whether a step counts as taken. To refuse an eviction is what a disruption budget is for."""
    return response.code < 300 or (step.verb == "evict" and response.code == 429)


def explain_rejection(response: Response) -> str:
    """Return why a step was rejected, without the whole patched object that the API server quotes first."""
    return re.sub(r"^.*? is invalid: patch: Invalid value: ", "", message_of(response))


def _list_subresources(step: Step, path: str, cluster: Cluster) -> list[str]:
    """Return what a step writes: "" is the object itself, which ignores a status that has a subresource. Raises NotPossible."""
    named = step.value.get("subresource")
    if not (named or step.value.get("status")):
        return [""]
    version = step.value["apiVersion"]
    discovered = cluster.read(Request("GET", f"/apis/{version}" if "/" in version else f"/api/{version}", {}, HEADERS)).body
    prefix = f"{path.split('/')[-2]}/"
    served = [
        resource["name"].removeprefix(prefix) for resource in discovered["resources"] if resource["name"].startswith(prefix)
    ]
    if not named:
        return ["", "status"] if "status" in served else [""]
    if named not in served:
        raise NotPossible(f"{step.value['kind']} has no subresource {named}; it has {', '.join(served) or 'none'}")
    return [named]


def _patch(step: Step, path: str, subresource: str) -> Request:
    value = {key: child for key, child in step.value.items() if key != "subresource"}
    if subresource:
        path += f"/{subresource}"
    if subresource == "scale":
        value |= {"apiVersion": "autoscaling/v1", "kind": "Scale"}
    if step.verb == "patch":
        return merge(path, value)._replace(query=STRICT)
    return Request("PATCH", path, QUERY, HEADERS, json.dumps(value).encode())


def _name_selected(value: Object, selection: Selection, cluster: Cluster) -> Object:
    """Return a step's value with the name of the selected object."""
    metadata = value.get("metadata") or {}
    found = list_by_age(cluster, value["kind"], metadata.get("namespace") or "default", selection.labels)
    if selection.position >= len(found):
        raise NotPossible(f"`select` matches {len(found)} of the kind {value['kind']}")
    return value | {"metadata": metadata | {"name": found[selection.position]["metadata"]["name"]}}


def _select_pod(selection: Object, cluster: Cluster) -> Object:
    """Return the oldest pod with the given name or labels."""
    metadata = selection.get("metadata") or {}
    namespace = metadata.get("namespace") or "default"
    for pod in list_by_age(cluster, "Pod", namespace, metadata.get("labels") or {}):
        if metadata.get("name") in (None, pod["metadata"]["name"]):
            return pod
    raise NotPossible(f"the namespace {namespace} has no such pod")


def _start_node(step: Step, cluster: Cluster) -> None:
    metadata = step.value["metadata"]
    name = metadata["name"]
    machine = next((machine for machine in cluster.machines if machine.name == name), None)
    if step.verb == "revive-node":
        if not (machine and machine.is_cut_off):
            raise NotPossible("no node of this name is lost")
        cluster.revive_machine(machine)
    elif machine:
        raise NotPossible("a machine has this name already")
    else:
        # A kubelet would retry an invalid node forever, and the step would seem taken.
        response = cluster.read(create(NODES.path(""), {"metadata": metadata})._replace(query={"dryRun": "All"}))
        if response.code >= 300:
            raise NotPossible(message_of(response))
        cluster.add_machine(name, metadata.get("labels") or {})
    cluster.stay_awake(NODE_START_S)


def _evict(pod: Object) -> Request:
    namespace = pod["metadata"]["namespace"]
    name = pod["metadata"]["name"]
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"namespace": namespace, "name": name}}
    return create(f"{PODS.path(namespace, name)}/eviction", eviction)


def _lose_node(selection: Object, cluster: Cluster) -> list[Request]:
    is_pod = selection.get("kind") == "Pod"
    name = _select_pod(selection, cluster)["spec"].get("nodeName", "") if is_pod else selection["metadata"]["name"]
    node = cluster.objects.get(Key("nodes", "", name))
    if node is None:
        names = ", ".join(sorted(key.name for key in cluster.objects if key.resource == "nodes"))
        raise NotPossible("the pod is on no node" if is_pod else f"the nodes are {names}")
    for machine in cluster.machines:
        machine.is_cut_off |= machine.name == name
    cluster.stay_awake(NODE_LOSS_S)
    if cluster.replacement.names & {NODE_LIFECYCLE, TAINT_EVICTION}:
        return []  # The Node stays, since without it these controllers would have nothing to do.
    return [delete(NODES.path("", name), node["metadata"]["uid"])]
