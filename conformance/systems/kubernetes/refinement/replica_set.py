"""The pods of a ReplicaSet, in the terms of models/replica_set.py.

Each write of the controller is explained as that of a leader that has just begun, with everything that is stored at that moment.
So a surplus pod is rejected, whatever the explored controller has seen, expected, or waited for.
"""

from __future__ import annotations

from collections.abc import Iterator

from kubeproof.conformance.refinement.judge import Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Api, Sent, Stored
from kubeproof.conformance.systems.kubernetes.refinement.store import Change, Log, Proposal, StoreMap, of_store, owners
from kubeproof.impl.client.requests import Object
from kubeproof.models import replica_set as spec

PODS, REPLICA_SETS = "/registry/pods/", "/registry/replicasets/"
CONTROLLER, AGENT = "controller", "replicaset-controller"
REJECTED = "rejected"
"""The pod of a creation that has failed, which has no UID."""

Pods = tuple[str, ...]
"""Pods by their uids, in their order. As an assignment, it gives the first one the first replica, and so on."""


def leaves_out(api: Api) -> list[str]:
    """Why a cluster cannot be checked; empty if it can."""
    if sum(key.startswith(REPLICA_SETS) for key in api.first) != 1:
        return ["clusters without exactly one ReplicaSet at the start"]
    return ["pods that a ReplicaSet may adopt"] if any(key.startswith(PODS) for key in api.first) else []


class ReplicaSet(StoreMap):
    """The pods that the ReplicaSet controls."""

    specification = spec.replica_set

    def world(self) -> World:
        pods = [*(name for name, change in self.every.items() if _is_own(change.value, change.key)), REJECTED]
        presents = {self._present(log[:length]) for log in self.logs for length in range(len(log) + 1)}
        assignments = sorted(presents | {(*present, REJECTED) for present in presents})
        count = max(1, *map(len, assignments), *(_replicas(each) for log in self.logs for each in self._flat(log)))
        return World(
            universes={
                spec.Pod: pods,
                spec.Replica: range(count),
                spec.Assignment: assignments,
                spec.Controller: [CONTROLLER],
            },
            rigid={},
            values={
                spec.replica: {(m, p): m.index(p) if p in m else 0 for m in assignments for p in pods},
                spec.pod: {(m, x): (m[x:] or m or pods)[0] for m in assignments for x in range(count)},
            },
        )

    def _flat(self, log: Log) -> list[Change]:
        return [each for changes in self.changes(log) for each in changes]

    def _present(self, log: Log) -> Pods:
        last = {each.uid: each for each in self._flat(log)}
        return tuple([name for name, change in last.items() if change.new and _is_own(change.new, change.key)])

    def known(self, state: Stored | None) -> Known:
        known, log = Known(), self.log(state)
        created = dict.fromkeys(each.uid for each in self._flat(log) if _is_own(each.value, each.key))
        present = self._present(log)
        replicas = [_replicas(each) for each in self._flat(log) if each.key.startswith(REPLICA_SETS)]
        known.close(spec.created, (), *created)
        known.close(spec.removed, (), *(each for each in created if each not in present))
        known.close(spec.wanted, (), *range(replicas[-1] if replicas else 0))
        for relation in (spec.creating, spec.deleting, spec.leads):
            known.close(relation, ())
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        present, is_controller = self._present(self.log(after)), sent is not None and sent.agent.endswith(AGENT)
        if is_controller and before == after and sent is not None and sent.method == "POST" and sent.url.endswith("/pods"):
            yield from _led(("create", {"p": REJECTED, "m": (*present, REJECTED)}), ("reject", {"p": REJECTED}))
        for change in sorted(self.new(before, after), key=lambda each: not each.key.startswith(REPLICA_SETS)):
            if change.key.startswith(REPLICA_SETS):
                old, new = _replicas(change._replace(new=change.old)) if change.old else 0, _replicas(change)
                yield from (("scale_up", {"x": each}) for each in range(old, new))
                yield from (("scale_down", {"x": each}) for each in range(new, old))
            was = change.old is not None and _is_own(change.old, change.key)
            is_ = change.new is not None and _is_own(change.new, change.key)
            pod = {"p": change.uid}
            if is_ and not was:
                yield from _led(("create", pod | {"m": present}), ("apply_creation", pod), ("observe", pod))
            elif was and not is_ and is_controller:
                yield from _led(("delete_surplus", pod | {"m": present}), ("apply_deletion", pod), ("observe_removal", pod))
            elif was and not is_:
                yield "evict", pod


def _led(*proposals: Proposal) -> list[Proposal]:
    """What a new leader does, its effect, and what the leader observes of that."""
    controller = {"c": CONTROLLER}
    return [("start", controller), *((name, controller | arguments) for name, arguments in proposals), ("stop", controller)]


def _is_own(value: Object, key: str) -> bool:
    """Whether an object is a pod of a ReplicaSet."""
    return key.startswith(PODS) and any(each["kind"] == "ReplicaSet" and each.get("controller") for each in owners(value))


def _replicas(change: Change) -> int:
    """How many pods a ReplicaSet wants; 0 for other objects."""
    return int(change.value["spec"]["replicas"]) if change.key.startswith(REPLICA_SETS) and change.new else 0


REPLICA_SET = of_store(ReplicaSet, leaves_out)
