"""The pods of a ReplicaSet, in the terms of models/replica_set.py.

Each write of the controller is explained as that of a leader that has just begun, with everything that is stored at that moment.
So a surplus pod is rejected, whatever the explored controller has seen, expected, or waited for.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from kubeproof.conformance.systems.kubernetes.objects.fields import (
    Object,
    at,
    owners,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import Elements, Proposal, Tuples
from kubeproof.conformance.systems.kubernetes.refinement.store import OfStore, Served, of_store
from kubeproof.models import replica_set as spec

CONTROLLER, AGENT = "controller", "replicaset-controller"
REJECTED = "rejected"
"""The pod of a creation that has failed, which has no UID."""


class ReplicaSet(OfStore):
    """The pods that the ReplicaSet controls."""

    specification, kinds = spec.replica_set, ("replicasets", "pods")

    def __init__(self, writes: Sequence[Write]) -> None:
        super().__init__(writes)
        self._replicas = 0
        self._is_present: dict[str, bool] = {}

    def leaves_out(self) -> list[str]:
        if len(self.versions("replicasets")) != 1:
            return ["clusters without exactly one ReplicaSet at the start"]
        return ["pods that a ReplicaSet may adopt"] if self.versions("pods") else []

    def fixed(self) -> Elements:
        return {spec.Replica: range(len({*map(uid, self.versions("pods"))}) + 1)}

    def rigid(self, elements: Elements) -> Tuples:
        return assign(elements[spec.Assignment], elements[spec.Pod], elements[spec.Replica])

    def state(self) -> Tuples:
        return {
            spec.created: self._is_present,
            spec.removed: [pod for pod, is_present in self._is_present.items() if not is_present],
            spec.wanted: range(self._replicas),
            **dict.fromkeys((spec.creating, spec.deleting, spec.leads), ()),
        }

    def _present(self) -> tuple[str, ...]:
        return tuple([pod for pod, is_present in self._is_present.items() if is_present])

    def follow(self, writes: Sequence[Write], step: object) -> Iterator[Proposal]:
        sent = step.sent if isinstance(step, Served) else None
        if not writes and sent and sent.agent.endswith(AGENT) and sent.method == "POST" and sent.url.endswith("/pods"):
            yield from lead(("create", {"p": REJECTED, "m": (*self._present(), REJECTED)}), ("reject", {"p": REJECTED}))
        yield from super().follow(writes, step)

    def explain(self, write: Write) -> Iterator[Proposal]:
        if write.kind == "replicasets":
            old, self._replicas = self._replicas, at(write.new, "spec", "replicas") or 0
            yield from (("scale_up", {"x": replica}) for replica in range(old, self._replicas))
            yield from (("scale_down", {"x": replica}) for replica in range(self._replicas, old))
        elif _is_own(write.old) != _is_own(write.new):
            self._is_present[uid(write.value)] = _is_own(write.new)
            pod, counted = {"p": uid(write.value)}, {"m": self._present()}
            if _is_own(write.new):
                yield from lead(("create", pod | counted), ("apply_creation", pod), ("observe", pod))
            elif write.actor == AGENT:
                yield from lead(("delete_surplus", pod | counted), ("apply_deletion", pod), ("observe_removal", pod))
            else:
                yield "evict", pod


def assign(assignments: Sequence[tuple[str, ...]], pods: Sequence[str], replicas: Sequence[int]) -> Tuples:
    """Return the functions of assignments, each of which gives the first replica to its first pod, and so on."""
    return {
        spec.replica: [(m, p, m.index(p) if p in m else 0) for m in assignments for p in pods],
        spec.pod: [(m, x, (m[x:] or m or pods)[0]) for m in assignments for x in replicas],
    }


def lead(*proposals: Proposal) -> list[Proposal]:
    """Return what a new leader does, from its start to its end."""
    controller = {"c": CONTROLLER}
    return [("start", controller), *[(action, controller | arguments) for action, arguments in proposals], ("stop", controller)]


def _is_own(pod: Object | None) -> bool:
    return any(owner["kind"] == "ReplicaSet" and owner.get("controller") for owner in owners(pod))


REPLICA_SET = of_store(ReplicaSet)
