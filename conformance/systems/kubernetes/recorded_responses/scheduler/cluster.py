"""Tracks the cluster's objects while a recording of kube-scheduler is replayed.

A recorded case may continue in the cluster that the previous one has left. So after each decision this applies what happened in
the recording (a binding, a nomination, deletions of pods), and provides the snapshot for the reference scheduler's next
decision.
"""

import re
from collections.abc import Iterable, Mapping
from itertools import chain

from kubeproof.conformance.run.reading.format import CannotBeJudged
from kubeproof.conformance.systems.kubernetes.objects.validity import list_rejections
from kubeproof.conformance.systems.kubernetes.recorded_responses.scheduler.recording import Afterwards, Object
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.scheduler.framework import Snapshot

KINDS_BY_RESOURCE = {kind.plural: kind for kind in KINDS}
LENIENT = re.compile(r"\b(image|template|ports|resources)\b")
"""The fields that need only their types. Recordings omit images, templates and limits, and have arbitrary ports."""


class Cluster:
    """The objects by resource. Pods stay in the order in which the scheduler first observed them."""

    def __init__(self, lists: Mapping[str, Iterable[Object]]) -> None:
        if unknown := lists.keys() - KINDS_BY_RESOURCE.keys():
            raise CannotBeJudged(f"cluster: expected resources such as nodes, got {', '.join(sorted(unknown))}")
        self._lists = {resource: [read(resource, value) for value in values] for resource, values in lists.items()}
        self._pods = {_format_key(pod): pod for pod in self._lists.pop("pods", ())}

    def take_snapshot(self) -> Snapshot:
        """Return the state on which the next decision is based."""
        return Snapshot.of_lists({**self._lists, "pods": self._pods.values()})

    def describe_invalid(self, pod: Object) -> str:
        """Return why an API server would reject a pod or an object of the cluster, or ""."""
        for value in chain([pod], self._pods.values(), *self._lists.values()):
            for cause in list_rejections(value, value["apiVersion"], value["kind"]):
                if not LENIENT.search(cause.field):
                    return f"{value['kind']} {value['metadata']['name']}: {cause.field}: {cause.message}"
        return ""

    def change(self, pod: Object, then: Afterwards) -> None:
        """Apply what happened after the decision about a pod. Its previous nomination, if any, is dropped."""
        status = {name: value for name, value in pod.get("status", {}).items() if name != "nominatedNodeName"}
        if then.nominate:
            status["nominatedNodeName"] = then.nominate
        spec = {**pod["spec"], "nodeName": then.bind} if then.bind else pod["spec"]
        self._pods[_format_key(pod)] = {**pod, "spec": spec, "status": status}
        for name in then.clear:
            waiting = self._require_pod(name)
            self._pods[name] = {**waiting, "status": {**waiting["status"], "nominatedNodeName": ""}}
        for name in then.delete:
            self._require_pod(name)
            del self._pods[name]

    def _require_pod(self, name: str) -> Object:
        if name not in self._pods:
            raise CannotBeJudged(f"then: expected a pod of the cluster, got {name}")
        return self._pods[name]


def read(resource: str, value: Object) -> Object:
    """Decode a recorded object, adding the fields that the API server always sets. Raises CannotBeJudged."""
    kind = KINDS_BY_RESOURCE[resource]
    try:
        found, _ = decode({**value, "apiVersion": kind.api_version, "kind": kind.name}, kind.api_version, kind.name)
    except NotDecodable as problem:
        raise CannotBeJudged(f"{resource}: {problem}") from None
    if not found["metadata"].get("name"):
        raise CannotBeJudged(f"{resource}: metadata.name: expected a name")
    return found


def _format_key(pod: Object) -> str:
    return f"{pod['metadata'].get('namespace', '')}/{pod['metadata']['name']}"
