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
from kubeproof.conformance.schedule.workloads import CLAIMS, CREATORS, first_claims, first_pod, missing_replicas
from kubeproof.impl.apiserver.strategy import Object


class Wanted(NamedTuple):
    """The pod to place, all other objects, how many `replicas` of the pod are wanted, and the claims that are created with it."""

    pod: Object
    lists: Lists
    replicas: int = 1
    new_claims: Sequence[Object] = ()


def find_pod(wanted: str, cluster: Sequence[Found], limits: Limits, ignored: Counter[str]) -> Wanted:
    """The pod in the file `wanted`, or the one of the cluster with this name. Raises InvalidInput.

    A pod that has a node already is placed anew, as if it were not there. What is omitted of the file counts as `ignored`.
    """
    if wanted != "-" and not Path(wanted).is_file():
        lists = by_resource(cluster)
        pod = _unplaced(_named(wanted, lists.get("pods", [])))
        return Wanted(pod, _without(pod, lists))
    manifest = [*read_objects(wanted, limits, ignored)]
    ignored.update(["DaemonSet.apps" for each in manifest if each.kind.name == "DaemonSet"])
    creators = [each for each in manifest if each.kind.name in ("Pod", *CREATORS)]
    if len(creators) != 1:
        found = str(len(creators)) if creators else " and ".join(kind.name for kind, _ in manifest) or "none"
        raise InvalidInput(wanted, None, f"expected one Pod, or one object that creates pods, got {found}")
    [creator] = creators
    if creator.kind.name == "Pod":
        lists, claims = _applied(wanted, [each for each in manifest if each is not creator], cluster)
        pod = _unplaced(creator.value) if "resourceVersion" in creator.value["metadata"] else admitted(wanted, creator, lists)
        return Wanted(pod, _without(pod, lists), 1, claims)
    if creator.kind.name == "ReplicationController" and "template" not in creator.value["spec"]:  # only here it is optional
        raise InvalidInput(wanted, None, "spec.template: expected the template of a pod, there is none")
    own_claims, pod = first_claims(creator), first_pod(creator)
    lists, claims = _applied(wanted, [*own_claims, *manifest], cluster)
    if own_claims:  # they belong to the pod of this name
        lists = _without(pod, lists)
    elif _key(pod) in map(_key, lists.get("pods", [])):  # that pod is another one, and stays
        pod["metadata"]["generateName"] = f"{pod['metadata'].pop('name')}-"
    return Wanted(admitted(wanted, Found(kind_of("pods"), pod), lists), lists, max(1, missing_replicas(creator, lists)), claims)


def _applied(path: str, manifest: Sequence[Found], cluster: Sequence[Found]) -> tuple[Lists, list[Object]]:
    """The cluster with the objects of a manifest, and the claims that are new. A claim that exists keeps its volume."""
    existing = {_key(value) for kind, value in cluster if kind == CLAIMS}
    objects, new = list(cluster), []
    for kind, value in manifest:
        if kind != CLAIMS or (_key(value) not in existing and "resourceVersion" in value["metadata"]):
            objects.append(Found(kind, value))
        elif _key(value) not in existing:
            new.append(Found(kind, value))
    lists = by_resource(objects)
    claims = [admitted(path, each, lists) for each in new]
    return by_resource([*objects, *[Found(CLAIMS, each) for each in claims]]) if claims else lists, claims


def _without(pod: Object, lists: Lists) -> Lists:
    """The objects without the pod of this name."""
    return {**lists, "pods": [each for each in lists["pods"] if _key(each) != _key(pod)]} if "pods" in lists else lists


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
