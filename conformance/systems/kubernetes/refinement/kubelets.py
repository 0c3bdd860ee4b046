"""The refinement mapping from kubelets and their pods to models/kubelets.py.

The specification proves that at most one pod of an identity (here, a pod name) runs at a time, provided that a pod stays in the
API until its kubelet has stopped it. In the mapping (see abstraction.py), a pod runs while its machine has containers of it.

A kubelet's final DELETE of a pod asserts that the containers have stopped. That is checked in the step that sends the request,
and assumed in the step of the API server that receives it.
"""

import json
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

from kubeproof.conformance.explore.system import Event, Transition
from kubeproof.conformance.refinement.judge import Facts
from kubeproof.conformance.systems.kubernetes.model.api import Sent
from kubeproof.conformance.systems.kubernetes.model.manager import Manager, Managing
from kubeproof.conformance.systems.kubernetes.model.outside import Machines, MachineState
from kubeproof.conformance.systems.kubernetes.model.programs import Asked, Program, Suspended
from kubeproof.conformance.systems.kubernetes.objects.fields import (
    at,
    is_deleted,
    name,
    node_of,
    uid,
)
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET, Write
from kubeproof.conformance.systems.kubernetes.refinement.abstraction import (
    STUTTER,
    Elements,
    MappedStep,
    PartialRelation,
    Proposal,
    Tuples,
)
from kubeproof.conformance.systems.kubernetes.refinement.store import (
    ApiServerStep,
    StoreAbstraction,
    build_store_mapping,
    sets_deletion_timestamp,
)
from kubeproof.models import kubelets as spec

RESTARTS = {"crash": "restart", "reboot": "reboot"}
"""The actions by the names of their events."""


class Kubelets(StoreAbstraction):
    """The name of a pod stands for its identity."""

    specification = spec.kubelets
    kinds = ("pods",)

    def list_fixed_elements(self) -> Elements:
        return {spec.Identity: [*map(name, self.list_versions("pods"))]}

    def compute_rigid(self, _elements: Elements) -> Tuples:
        return {spec.identity: [(uid(pod), name(pod)) for pod in self.list_versions("pods")]}

    def compute_state(self) -> Tuples:
        return {
            spec.created: self.last,
            spec.removed: [pod for pod, write in self.last.items() if write.new is None],
            spec.deleting: [pod for pod, write in self.last.items() if is_deleted(write.value)],
            spec.bound: [(pod, node_of(write.value)) for pod, write in self.last.items() if node_of(write.value)],
        }

    def take(self, writes: Iterable[Write], step: ApiServerStep) -> MappedStep:
        return super().take(writes, step)._replace(given=_derive_asserted_facts(step.sent))

    def explain(self, write: Write) -> Iterator[Proposal]:
        pod = {"p": uid(write.value)}
        node = node_of(write.value)
        if write.creates:
            yield "create", pod
        if node and not node_of(write.old):
            yield "bind", pod | {"k": node}
        if sets_deletion_timestamp(write):
            yield "delete", pod
        if write.new is None:
            if node or write.actor == KUBELET:
                yield "confirm", pod | {"k": node}
            else:
                yield "remove_unbound", pod

    def covers(self, program: Program) -> bool:
        return isinstance(program, Manager) and isinstance(program.outside, Machines)

    def explain_other(self, taken: Transition) -> MappedStep:
        """Map a step of a kubelet, with the facts that its request asserts."""
        _, before, cause, (after, sends, *_) = taken
        state = before.before if isinstance(before, Suspended) else before
        if not isinstance(state, Managing) or not isinstance(state.outside, MachineState):
            return STUTTER
        if isinstance(after, Managing) and isinstance(after.outside, MachineState):
            ran = self._list_running_pods(state.outside)
            runs = self._list_running_pods(after.outside)
            if isinstance(cause, Event) and cause.name in RESTARTS:
                # A kubelet forgets what it has observed. One without containers has nothing to forget.
                restarts = [(RESTARTS[cause.name], {"k": kubelet}) for kubelet, _ in ran[:1]]
                return MappedStep.of({spec.runs: ran}, restarts, {spec.runs: runs})
            return _explain_machine_change(ran, runs)
        requests = [message.body.request for message in sends if isinstance(message.body, Asked)]
        sent = next((request for request in requests if isinstance(request, Sent)), None)
        claims = _derive_asserted_facts(sent)
        running = {pod.uid for pod in state.outside.list_running(sent.now)} if sent else set()
        stops = [("stop", {"k": kubelet, "p": pod}) for _, (kubelet, pod) in claims if pod not in running]
        return MappedStep.of({}, stops, {})._replace(claims=claims)

    @cached_property
    def _nodes(self) -> dict[str, str]:
        return {uid(pod): node_of(pod) for pod in self.list_versions("pods") if node_of(pod)}

    def _list_running_pods(self, machine: MachineState) -> list[tuple[str, str]]:
        return [(self._nodes[pod.uid], pod.uid) for pod in machine.pods]


def _explain_machine_change(ran: Sequence[tuple[str, str]], runs: Sequence[tuple[str, str]]) -> MappedStep:
    """Map the (kubelet, pod) pairs that ran before a step and run after it to starts and stops.

    As the specification assumes, only the kubelet removes the pods that it starts.
    """
    started = [pair for pair in runs if pair not in ran]
    calls = [("stop", {"k": kubelet, "p": pod}) for kubelet, pod in ran if (kubelet, pod) not in runs]
    calls += [(action, {"k": kubelet, "p": pod}) for kubelet, pod in started for action in ("observe", "run")]
    before: Tuples = {
        spec.runs: ran,
        PartialRelation(spec.removed): [(pod, False) for _, pod in started],
        PartialRelation(spec.stopped): [(*pair, False) for pair in started],
    }
    bound = frozenset((spec.bound, (pod, kubelet)) for kubelet, pod in runs)
    return MappedStep.of(before, calls, {spec.runs: runs})._replace(given=bound)


def _derive_asserted_facts(sent: Sent | None) -> Facts:
    """Return what a request asserts: a kubelet deletes a pod by its UID only when its containers have stopped."""
    if sent is None or sent.method != "DELETE" or not sent.agent.startswith(f"{KUBELET}/"):
        return frozenset()
    pod = at(json.loads(sent.body), "preconditions", "uid")
    return frozenset([(spec.stopped, (sent.agent.split("/")[1], pod))] if pod else [])


KUBELETS = build_store_mapping(Kubelets)
