"""Finds the pod to place: one of the cluster, or a manifest as the API server would store it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable, Sequence
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.names import similar
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.schedule.admission import admitted
from kubeproof.conformance.schedule.objects import Found, Lists, by_resource, kind_of, read_objects
from kubeproof.impl.apiserver.strategy import Object

CREATORS = ("Deployment", "ReplicaSet", "StatefulSet", "ReplicationController", "Job", "CronJob")
"""Kinds whose objects have the template of a pod."""


class Wanted(NamedTuple):
    """The pod to place, all other objects, and the `workload` that creates the pod, if the manifest has one."""

    pod: Object
    lists: Lists
    workload: Object | None = None


def find_pod(wanted: str, cluster: Sequence[Found], limits: Limits, ignored: Counter[str]) -> Wanted:
    """The pod in the file `wanted`, or the one of the cluster with this name. Raises InvalidInput.

    A pod that has a node already is placed anew, as if it were not there. What is omitted of the file counts as `ignored`.
    """
    if wanted != "-" and not Path(wanted).is_file():
        lists = by_resource(cluster)
        return _replacing(_unplaced(_named(wanted, lists.get("pods", []))), lists)
    manifest = [*read_objects(wanted, limits, ignored)]
    ignored.update(["DaemonSet.apps" for each in manifest if each.kind.name == "DaemonSet"])
    creators = [(each, pod) for each in manifest if (pod := _pod_of(each))]
    if len(creators) != 1:
        found = str(len(creators)) if creators else " and ".join(kind.name for kind, _ in manifest) or "none"
        raise InvalidInput(wanted, None, f"expected one Pod, or one object that creates pods, got {found}")
    [(creator, pod)] = creators
    lists = _applied(wanted, [each for each in manifest if each.kind.name != "Pod"], cluster)
    if "resourceVersion" in pod["metadata"]:
        return _replacing(_unplaced(pod), lists)
    if creator.kind.name == "Pod":
        return _replacing(admitted(wanted, creator, lists), lists)
    if _key(pod) in map(_key, lists.get("pods", [])):  # that pod is another one, and stays
        pod["metadata"]["generateName"] = f"{pod['metadata'].pop('name')}-"
    return Wanted(admitted(wanted, Found(kind_of("pods"), pod), lists), lists, creator.value)


def _applied(path: str, manifest: Sequence[Found], cluster: Sequence[Found]) -> Lists:
    """The cluster with the objects of a manifest. A claim that exists keeps its volume, and a new one is admitted."""
    claims = kind_of("persistentvolumeclaims")
    existing = {_key(each) for each in by_resource(cluster).get(claims.plural, [])}
    objects = [*cluster, *[each for each in manifest if each.kind != claims]]
    lists = by_resource(objects)
    for each in manifest:
        if each.kind == claims and _key(each.value) not in existing:
            is_saved = "resourceVersion" in each.value["metadata"] or "volumeName" in each.value["spec"]
            objects.append(each if is_saved else Found(claims, admitted(path, each, lists)))
    return by_resource(objects)


def _replacing(pod: Object, lists: Lists) -> Wanted:
    """The pod takes the place of the one with its name."""
    return Wanted(
        pod, {**lists, "pods": [each for each in lists["pods"] if _key(each) != _key(pod)]} if "pods" in lists else lists
    )


def _pod_of(found: Found) -> Object | None:
    """The pod that an object is, or creates."""
    kind, value = found
    if kind.name == "CronJob":
        value = {**value, "spec": value["spec"]["jobTemplate"]["spec"]}
    if kind.name not in CREATORS:
        return value if kind.name == "Pod" else None
    template, own = value["spec"]["template"], value["metadata"]
    name = own.get("name") or own["generateName"].rstrip("-")
    metadata = {**(template.get("metadata") or {}), "name": name, "namespace": own["namespace"]}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": template["spec"]}


def _unplaced(pod: Object) -> Object:
    """A pod of a cluster as if it had no node yet."""
    spec = {name: each for name, each in pod["spec"].items() if name != "nodeName"}
    return pod | {"spec": spec, "status": {} if "nodeName" in pod["spec"] else pod.get("status", {})}


def _key(value: Object) -> tuple[str, str]:
    return value["metadata"]["namespace"], value["metadata"].get("name", "")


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
