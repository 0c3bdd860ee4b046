"""The model's state outside the API: the containers on a machine, and the resources of a cloud.

Containers keep running when the kubelet crashes, and a load balancer outlives the controller that created it. So this state is
kept apart from the controllers' memory. `Machines` and `Clouds` convert between the mutable objects of `impl/` and the hashable
values that the explorer needs. `SharedOutside` shares such a value between several components.
"""

from collections.abc import Hashable, Iterator
from dataclasses import dataclass
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.manager import Outside
from kubeproof.conformance.systems.kubernetes.model.programs import Done, Program
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.cloud.cloud import State
from kubeproof.impl.cloud.resources import Resources
from kubeproof.impl.node import Machine
from kubeproof.impl.node.pods import NodePod
from kubeproof.impl.scheduler.framework import PodInfo


class MachineState(NamedTuple):
    """The pods that have containers on a machine, and the pods that its kubelet has admitted."""

    pods: tuple[NodePod, ...] = ()
    admitted: tuple[PodInfo, ...] = ()

    def list_running(self, now: float) -> list[NodePod]:
        """Return the pods with running containers."""
        return [pod for pod in self.pods if pod.is_running(now)]


@dataclass(frozen=True)
class Machines(Outside):
    """Converts the state of the machine with this name and number."""

    name: str
    number: int = 1

    def initial(self) -> Hashable:
        return MachineState()

    def restore(self, state: Any) -> Machine:
        machine = Machine(self.name, self.number)
        machine.pods = {pod.uid: pod for pod in state.pods}
        machine.admitted = {pod.uid: pod for pod in state.admitted}
        return machine

    def export(self, thing: Any) -> Hashable:
        pods = tuple([thing.pods[uid] for uid in sorted(thing.pods)])
        admitted = tuple([thing.admitted[uid] for uid in sorted(thing.admitted)])
        return MachineState(pods, admitted)


@dataclass(frozen=True)
class Clouds(Outside):
    """Converts the state of a cloud that starts with these resources."""

    resources: Resources

    def initial(self) -> Hashable:
        return State(self.resources)

    def restore(self, state: Any) -> Cloud:
        cloud = Cloud()
        cloud.state = state
        return cloud

    def export(self, thing: Any) -> Hashable:
        state: State = thing.state
        return state


@dataclass(frozen=True)
class SharedOutside(Program):
    """Holds external state that components share, such as the cloud of two controller managers.

    It is a register: the request None reads the state, and any other request replaces it.
    """

    outside: Outside

    def initial(self) -> Hashable:
        return self.outside.initial()

    def events(self, _state: Hashable) -> Iterator[Event]:
        yield from ()

    def serve(self, state: Hashable, request: Hashable) -> Done:
        return Done(state if request is None else request, state)
