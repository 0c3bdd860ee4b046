"""The pods of a StatefulSet, in the terms of models/stateful_set.py.

A controller's deletion names the UID of the pod that it has seen to fail, whatever the API server then finds under the name.
"""

from __future__ import annotations

import json
from collections.abc import Iterator

from kubeproof.conformance.refinement.judge import Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Sent, Stored
from kubeproof.conformance.systems.kubernetes.refinement.store import Change, Proposal, StoreMap, of_store
from kubeproof.models import stateful_set as spec

PODS, AGENT = "/registry/pods/", "statefulset-controller"


class StatefulSet(StoreMap):
    """All pods. The name of a pod stands for its ordinal."""

    specification = spec.stateful_set

    def world(self) -> World:
        names = {name: change.key for name, change in self.every.items() if change.key.startswith(PODS)}
        ordinals = {(name,): key for name, key in names.items()}
        return World({spec.Pod: sorted(names), spec.Ordinal: sorted({*names.values()})}, {}, {spec.ordinal: ordinals})

    def known(self, state: Stored | None) -> Known:
        known = Known()
        pods = {name: change for name, change in self.last(state).items() if change.key.startswith(PODS)}
        known.close(spec.present, (), *(name for name, change in pods.items() if change.new))
        known.close(spec.failed, (), *(name for name, change in pods.items() if _has_failed(change)))
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        for change in self.new(before, after):
            pod = {"p": change.uid}
            if not change.key.startswith(PODS):
                continue
            if change.old is None:
                yield "create", pod
            if change.new and _has_failed(change) and not (change.old and _has_failed(change._replace(new=change.old))):
                yield "fail", pod
            if change.new is None and sent is not None and sent.agent.endswith(AGENT):
                meant = json.loads(sent.body)["preconditions"]["uid"]
                yield "condemn", {"p": meant}
                yield "delete", pod | {"q": meant}
            elif change.new is None:
                yield "evict", pod


def _has_failed(change: Change) -> bool:
    return bool(change.value["status"].get("phase") == "Failed")


STATEFUL_SET = of_store(StatefulSet)
