"""The pods of a StatefulSet, in the terms of models/stateful_set.py.

A controller's deletion means the pod that it has observed to fail, whatever the API server then finds under the name.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    name,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, of_store
from kubeproof.models import stateful_set as spec


class StatefulSet(OfStore):
    """All pods. The name of a pod stands for its ordinal."""

    specification, kinds = spec.stateful_set, ("pods",)

    def fixed(self) -> Elements:
        return {spec.Ordinal: [*map(name, self.versions("pods"))]}

    def rigid(self, _elements: Elements) -> Tuples:
        return {spec.ordinal: [(uid(pod), name(pod)) for pod in self.versions("pods")]}

    def state(self) -> Tuples:
        return {
            spec.present: [pod for pod, write in self.last.items() if write.new],
            spec.failed: [pod for pod, write in self.last.items() if _has_failed(write.value)],
        }

    def explain(self, write: Write) -> Iterator[Proposal]:
        pod = {"p": uid(write.value)}
        if write.creates:
            yield "create", pod
        if _has_failed(write.new) and not _has_failed(write.old):
            yield "fail", pod
        if write.new is None and write.actor == "statefulset-controller":
            meant = at(write.body, "preconditions", "uid") or self._last_failed(write.value)
            yield "condemn", {"p": meant}
            yield "delete", pod | {"q": meant}
        elif write.new is None:
            yield "evict", pod

    def _last_failed(self, pod: Object) -> str:
        """Return the uid of the last failed pod with this pod's name, or its own uid."""
        namesakes = [write.value for write in self.last.values() if name(write.value) == name(pod)]
        return uid([pod, *filter(_has_failed, namesakes)][-1])


def _has_failed(pod: Object | None) -> bool:
    return bool(at(pod, "status", "phase") == "Failed")


STATEFUL_SET = of_store(StatefulSet)
