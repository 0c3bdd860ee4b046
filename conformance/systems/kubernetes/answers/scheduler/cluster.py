"""The cluster of a recording, in which pods are bound and deleted from case to case."""

from __future__ import annotations

from collections.abc import Iterable, Mapping

from kubeproof.conformance.run.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.answers.scheduler.recording import Afterwards, Object
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.scheduler.framework import Snapshot

KINDS_BY_RESOURCE = {kind.plural: kind for kind in KINDS}


class Cluster:
    """Objects by resource. A pod keeps its place in the order in which the scheduler has met the pods."""

    def __init__(self, lists: Mapping[str, Iterable[Object]]) -> None:
        if unknown := lists.keys() - KINDS_BY_RESOURCE.keys():
            raise CannotBeJudged(f"cluster: expected resources such as nodes, got {', '.join(sorted(unknown))}")
        self._lists = {resource: [read(resource, each) for each in values] for resource, values in lists.items()}
        self._pods = {_name(each): each for each in self._lists.pop("pods", ())}

    def snapshot(self) -> Snapshot:
        """The state that the next decision is based on."""
        return Snapshot.of_lists({**self._lists, "pods": self._pods.values()})

    def change(self, pod: Object, then: Afterwards) -> None:
        """Do what has happened after the decision about a pod. It is no longer nominated for a node, unless it is now."""
        status = {name: each for name, each in pod.get("status", {}).items() if name != "nominatedNodeName"}
        if then.nominate:
            status["nominatedNodeName"] = then.nominate
        spec = {**pod["spec"], "nodeName": then.bind} if then.bind else pod["spec"]
        self._pods[_name(pod)] = {**pod, "spec": spec, "status": status}
        for name in then.clear:
            waiting = self._named(name)
            self._pods[name] = {**waiting, "status": {**waiting["status"], "nominatedNodeName": ""}}
        for name in then.delete:
            self._named(name)
            del self._pods[name]

    def _named(self, name: str) -> Object:
        if name not in self._pods:
            raise CannotBeJudged(f"then: expected a pod of the cluster, got {name}")
        return self._pods[name]


def read(resource: str, value: Object) -> Object:
    """An object with the fields that the API server always has. Raises CannotBeJudged."""
    kind = KINDS_BY_RESOURCE[resource]
    try:
        found, _ = decode({**value, "apiVersion": kind.api_version, "kind": kind.name}, kind.api_version, kind.name)
    except NotDecodable as problem:
        raise CannotBeJudged(f"{resource}: {problem}") from None
    if not found["metadata"].get("name"):
        raise CannotBeJudged(f"{resource}: metadata.name: expected a name")
    return found


def _name(pod: Object) -> str:
    return f"{pod['metadata'].get('namespace', '')}/{pod['metadata']['name']}"
