"""Pods that are bound, run and end, in the terms of models/kubelets.py.

A pod runs while its machine has containers of it. A kubelet's last deletion of a pod states that its containers have stopped,
which is checked when it is sent, and used when it arrives.
"""

from __future__ import annotations

import json
from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from kubeproof.conformance.explore.system import Event, Transition
from kubeproof.conformance.refinement.judge import Abstract, Facts, Known, World
from kubeproof.conformance.systems.kubernetes.model.api import Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.outside import Machines, MachineState
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Program, Suspended
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    NOTHING,
    Change,
    Proposal,
    StoreMap,
    abstract,
    of_store,
    only,
    sent_by,
)
from kubeproof.models import kubelets as spec

PODS, AGENT = "/registry/pods/", "kubelet/"
RESTARTS = {"crash": "restart", "reboot": "reboot"}
"""The actions by the names of their events."""


class Kubelets(StoreMap):
    """The name of a pod stands for its identity."""

    specification = spec.kubelets

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and isinstance(program.outside, Machines)

    def world(self) -> World:
        pods = {name: change for name, change in self.every.items() if change.key.startswith(PODS)}
        return World(
            universes={
                spec.Pod: sorted(pods),
                spec.Identity: sorted({change.key for change in pods.values()}),
                spec.Kubelet: sorted({_node(change) for change in pods.values()} - {""}),
            },
            rigid={},
            values={spec.identity: {(name,): change.key for name, change in pods.items()}},
        )

    def known(self, state: Stored | None) -> Known:
        known = Known()
        pods = {name: change for name, change in self.last(state).items() if change.key.startswith(PODS)}
        known.close(spec.created, (), *pods)
        known.close(spec.removed, (), *(name for name, change in pods.items() if change.new is None))
        known.close(spec.deleting, (), *(name for name, change in pods.items() if _is_deleted(change)))
        only(known, spec.bound, ((name, _node(change)) for name, change in pods.items() if _node(change)))
        return known

    def calls(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        for change in self.new(before, after):
            if change.key.startswith(PODS):
                yield from _of_pod(change, sent)

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification, with what its messages state."""
        _, before, cause, (after, sends, *_) = taken
        if isinstance(after, Stored):
            return replace(super().abstract(taken), given=_stated(sent_by(taken)))
        state = before.before if isinstance(before, Suspended) else before
        if not isinstance(state, Managing) or not isinstance(state.outside, MachineState):
            return NOTHING
        if isinstance(cause, Event) and cause.name in RESTARTS and isinstance(after, Managing):
            return self._of_restart(RESTARTS[cause.name], state.outside, after.outside)
        requests = [each.body.request for each in sends if isinstance(each.body, Asked)]
        if isinstance(after, Managing) and isinstance(after.outside, MachineState):
            return self._of_machine(state.outside, after.outside)
        sent = next((each for each in requests if isinstance(each, Sent)), None)
        claims = _stated(sent)
        running = {each.uid for each in state.outside.running(sent.now)} if sent else set()
        calls = [("stop", {"k": kubelet, "p": pod}) for _, (kubelet, pod) in claims if pod not in running]
        return replace(abstract(Known(), calls, Known()), claims=claims)

    def _of_machine(self, before: MachineState, after: MachineState) -> Abstract:
        """The end of a kubelet's step. Nobody else removes the pods that it starts, as the specification assumes."""
        known, then = Known(), Known()
        was, is_ = ({each.uid: self._kubelet(each.uid) for each in state.pods} for state in (before, after))
        calls: list[Proposal] = [("stop", {"k": kubelet, "p": pod}) for pod, kubelet in was.items() if pod not in is_]
        for pod, kubelet in is_.items():
            if pod not in was:
                known.set(spec.removed, (pod,), False)
                known.set(spec.stopped, (kubelet, pod), False)
                calls += [("observe", {"k": kubelet, "p": pod}), ("run", {"k": kubelet, "p": pod})]
        for each, pods in ((known, was), (then, is_)):
            only(each, spec.runs, ((kubelet, pod) for pod, kubelet in pods.items()))
        return abstract(known, calls, then, frozenset((spec.bound, (pod, kubelet)) for pod, kubelet in is_.items()))

    def _of_restart(self, action: str, before: MachineState, after: Any) -> Abstract:
        """A kubelet forgets what it has observed. One without containers has nothing to forget."""
        known, then = Known(), Known()
        for each, state in ((known, before), (then, after)):
            only(each, spec.runs, ((self._kubelet(pod.uid), pod.uid) for pod in state.pods))
        return abstract(known, [(action, {"k": self._kubelet(pod.uid)}) for pod in before.pods[:1]], then)

    def _kubelet(self, pod: str) -> str:
        return _node(self.every[pod])


def _of_pod(change: Change, sent: Sent | None) -> Iterator[Proposal]:
    pod, node = {"p": change.uid}, _node(change)
    if change.old is None:
        yield "create", pod
    if node and not (change.old and change.old["spec"].get("nodeName")):
        yield "bind", pod | {"k": node}
    if _is_deleted(change) and not (change.old and "deletionTimestamp" in change.old["metadata"]):
        yield "delete", pod
    if change.new is None:
        by_kubelet = sent is not None and sent.agent.startswith(AGENT)
        yield ("confirm", pod | {"k": node}) if node or by_kubelet else ("remove_unbound", pod)


def _node(change: Change) -> str:
    return str(change.value["spec"].get("nodeName", ""))


def _is_deleted(change: Change) -> bool:
    return "deletionTimestamp" in change.value["metadata"]


def _stated(sent: Sent | None) -> Facts:
    """What a request states: a kubelet deletes a pod by its UID when its containers have stopped."""
    if sent is None or sent.method != "DELETE" or not sent.agent.startswith(AGENT):
        return frozenset()
    uid = (json.loads(sent.body).get("preconditions") or {}).get("uid")
    return frozenset([(spec.stopped, (sent.agent.split("/")[1], uid))] if uid else [])


KUBELETS = of_store(Kubelets)
