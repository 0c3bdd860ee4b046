"""Translates the steps of a test plan into API requests, for play.py.

`create`, `patch`, `apply` and `delete` send what kubectl would. `evict` posts an Eviction, `lose-pod` deletes a pod without a
grace period, and `lose-node` cuts off a machine and deletes its Node. These three select their target from the cluster's
current state, by name or by labels. `touch` is the write of another client, for the fault of that name.
"""

from __future__ import annotations

import json
import re

from kubeproof.conformance.operators.harness.cluster import Cluster
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.harness.record import Key
from kubeproof.conformance.operators.harness.replacement import NODE_LIFECYCLE, TAINT_EVICTION
from kubeproof.conformance.serve.manifests import HEADERS, QUERY, message_of, path_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.client.requests import NODES, PODS, create, delete, merge

NODE_LOSS_S = 90
"""Within this time the pods of a deleted node are removed: the pod garbage collector runs every 20 s, and waits for 40 s."""
STRICT = {"fieldManager": QUERY["fieldManager"], "fieldValidation": "Strict"}


class NotPossible(Exception):
    """A step cannot be taken in the present state."""


def describe_step(step: Step) -> str:
    """Describe a step in a few words."""
    metadata = step.value.get("metadata") or {}
    labels = ",".join(f"{name}={value}" for name, value in (metadata.get("labels") or {}).items())
    kind = "" if step.verb.startswith("lose-") else step.value.get("kind")
    return " ".join(filter(None, (step.verb, kind, metadata.get("name") or labels)))


def list_requests(step: Step, cluster: Cluster) -> list[Request]:
    """Return the requests that take a step. The machine of a lost node stops here. Raises NotPossible."""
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
    match step.verb:
        case "create":
            return [create(path.rpartition("/")[0], step.value)._replace(query=STRICT)]
        case "patch" | "apply":
            return [_patch(step, path, subresource) for subresource in _list_subresources(step, path, cluster)]
        case "delete":
            # kubectl deletes in the background, also Jobs.
            return [Request("DELETE", path, {"propagationPolicy": step.value.get("propagationPolicy", "Background")})]


def touch(value: Object, cluster: Cluster) -> Request:
    """Return the write of another party that gives an object a new resourceVersion.

    It only adds a field manager. An annotation might be copied into a pod template, and rightly lead to another state.
    """
    fields: Object = {"f:metadata": {"f:annotations": {"f:kubeproof.io/touched": {}}}}
    entry = {"manager": "another-party", "operation": "Apply", "apiVersion": value["apiVersion"], "fieldsType": "FieldsV1"}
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


def _select_pod(selection: Object, cluster: Cluster) -> Object:
    """Return the oldest pod with the given name or labels. Generated names would sort differently in each test."""
    metadata = selection.get("metadata") or {}
    namespace = metadata.get("namespace") or "default"
    name = metadata.get("name")
    labels = metadata.get("labels") or {}
    created = [write.key for write in cluster.writes if write.old is None]
    age = {key: index for index, key in enumerate(created)}
    found = [
        key
        for key, pod in cluster.objects.items()
        if key[:2] == ("pods", namespace)
        and name in (None, key.name)
        and labels.items() <= (pod["metadata"].get("labels") or {}).items()
    ]
    if not found:
        raise NotPossible(f"the namespace {namespace} has no such pod")
    return cluster.objects[min(found, key=lambda key: (age.get(key, -1), key))]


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
