"""Machines and the cloud: they go on when the programs stop that look after them."""

from __future__ import annotations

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
    """The pods of which a machine has containers, and those that have their room."""

    pods: tuple[NodePod, ...] = ()
    admitted: tuple[PodInfo, ...] = ()

    def running(self, now: float) -> list[NodePod]:
        """The pods of which containers run."""
        return [each for each in self.pods if each.is_running(now)]


@dataclass(frozen=True)
class Machines(Outside):
    """A machine with its name and number."""

    name: str
    number: int = 1

    def initial(self) -> Hashable:
        return MachineState()

    def restore(self, state: Any) -> Machine:
        machine = Machine(self.name, self.number)
        machine.pods = {each.uid: each for each in state.pods}
        machine.admitted = {each.uid: each for each in state.admitted}
        return machine

    def export(self, thing: Any) -> Hashable:
        return MachineState(
            tuple([thing.pods[uid] for uid in sorted(thing.pods)]), tuple([thing.admitted[uid] for uid in sorted(thing.admitted)])
        )


@dataclass(frozen=True)
class Clouds(Outside):
    """A cloud with these resources at first."""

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
class Kept(Program):
    """What several programs work on, such as the cloud of two controller managers: they take its state, and return it changed."""

    outside: Outside

    def initial(self) -> Hashable:
        return self.outside.initial()

    def events(self, _state: Hashable) -> Iterator[Event]:
        yield from ()

    def serve(self, state: Hashable, request: Hashable) -> Done:
        return Done(state if request is None else request, state)
