"""Finds the pod to place: one of the cluster, or a manifest as the API server would store it."""

from __future__ import annotations

import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from random import Random

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import similar
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.schedule.objects import Found, by_resource, read_objects
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.strategy import Object

Lists = Mapping[str, list[Object]]
"""The objects of a cluster by resource."""
CREATORS = ("Deployment", "ReplicaSet", "StatefulSet", "ReplicationController", "Job", "CronJob")
"""Kinds whose objects have the template of a pod."""
NOW = "2026-01-01T00:00:00Z"
HEADERS = {"accept": "application/json", "content-type": "application/json", "user-agent": "kubeproof"}


def find_pod(wanted: str, cluster: Iterable[Found], limits: Limits) -> tuple[Object, Lists]:
    """The pod in the file `wanted`, or the one of the cluster with this name, and all other objects.

    A pod that has a node already is placed anew, as if it were not there. Raises InvalidInput.
    """
    if wanted == "-" or Path(wanted).is_file():
        manifest = [*read_objects(wanted, limits)]
        pods = [pod for pod in map(_pod_of, manifest) if pod]
        if len(pods) != 1:
            found = str(len(pods)) if pods else " and ".join(kind.name for kind, _ in manifest) or "none"
            raise InvalidInput(wanted, None, f"expected one Pod, or one object that creates pods, got {found}")
        lists = by_resource([*cluster, *[each for each in manifest if each.kind.name != "Pod"]])
        pod = _unplaced(pods[0]) if "resourceVersion" in pods[0]["metadata"] else _as_stored(wanted, pods[0], lists)
    else:
        lists = by_resource(cluster)
        pod = _unplaced(_named(wanted, lists.get("pods", [])))
    others = [each for each in lists.get("pods", []) if _key(each) != _key(pod)]
    return pod, {**lists, "pods": others}


def _pod_of(found: Found) -> Object | None:
    """The pod that an object is, or creates."""
    kind, value = found
    if kind.name == "CronJob":
        value = {**value, "spec": value["spec"]["jobTemplate"]["spec"]}
    if kind.name not in CREATORS:
        return value if kind.name == "Pod" else None
    template, own = value["spec"]["template"], value["metadata"]
    metadata = {**(template.get("metadata") or {}), "name": own["name"], "namespace": own["namespace"]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def _unplaced(pod: Object) -> Object:
    """A pod of a cluster as if it had no node yet."""
    spec = {name: each for name, each in pod["spec"].items() if name != "nodeName"}
    return pod | {"spec": spec, "status": {} if "nodeName" in pod["spec"] else pod.get("status", {})}


def _key(pod: Object) -> tuple[str, str]:
    return pod["metadata"]["namespace"], pod["metadata"]["name"]


def _named(wanted: str, pods: Iterable[Object]) -> Object:
    """The pod NAMESPACE/NAME; without a namespace, that of the namespace default."""
    by_name = {"/".join(_key(each)): each for each in pods}
    wanted = wanted.removeprefix("pod/")  # as `kubectl get -o name` prints it
    name = wanted if "/" in wanted else f"default/{wanted}"
    if name not in by_name:
        elsewhere = [each for each in by_name if each.endswith(f"/{wanted}")]
        hint = f", did you mean {' or '.join(elsewhere[:3])}?" if elsewhere else similar(name, by_name)
        raise InvalidInput("--pod", None, f"expected a file or a pod of the cluster, got {wanted}{hint}")
    return by_name[name]


def _as_stored(path: str, pod: Object, lists: Lists) -> Object:
    """The pod after defaulting and admission, in a server that has the objects on which these depend."""
    server = Alone(lambda: NOW, Random(0))
    namespace = pod["metadata"]["namespace"]

    def create(url: str, value: Object) -> Object:
        """Create an object. The answer is a Status if that fails, for example because the server has the object already."""
        answer: Object = server.handle(Request.to("POST", url, HEADERS, json.dumps(value).encode())).body
        return answer

    known = [each for each in lists.get("namespaces", []) if each["metadata"]["name"] == namespace]
    create("/api/v1/namespaces", known[0] if known else {"metadata": {"name": namespace}})
    create(
        f"/api/v1/namespaces/{namespace}/serviceaccounts",
        {"metadata": {"name": pod["spec"].get("serviceAccountName", "default")}},
    )
    for each in lists.get("limitranges", []):
        if each["metadata"]["namespace"] == namespace:
            create(f"/api/v1/namespaces/{namespace}/limitranges", each)
    for each in lists.get("priorityclasses", []):
        create("/apis/scheduling.k8s.io/v1/priorityclasses", each)
    for each in lists.get("runtimeclasses", []):
        create("/apis/node.k8s.io/v1/runtimeclasses", each)
    stored = create(f"/api/v1/namespaces/{namespace}/pods", pod)
    if stored["kind"] != "Pod":
        raise InvalidInput(path, None, f"the API server rejects the pod: {stored['message']}")
    return stored
