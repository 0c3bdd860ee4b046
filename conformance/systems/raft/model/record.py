"""Converts a path of the Raft model, such as a counterexample, into a trace in the Run format.

The search records no events. So the steps of the path are executed again with tracing enabled, and the faults of the
environment are added. `kubeproof check` can then confirm the violation independently, and a report can draw it.
"""

from collections.abc import Mapping, Sequence
from dataclasses import replace

from kubeproof.conformance.explore import system
from kubeproof.conformance.explore.system import Action, Local
from kubeproof.conformance.systems.raft.model.member import CUT_OFF, RECONNECT, RESTART, STOP, Members
from kubeproof.conformance.systems.raft.model.prepare import build_preparing_members, prepare_initial_state
from kubeproof.conformance.systems.raft.model.process import TraceHooks
from kubeproof.conformance.systems.raft.model.setup import Setup
from kubeproof.conformance.systems.raft.model.state import Panicked, Running
from kubeproof.conformance.systems.raft.simulation.recorder import Recorder
from kubeproof.conformance.systems.raft.trace import raft_events
from kubeproof.impl.raft.types import Message
from kubeproof.impl.sim.world import World


def record(setup: Setup, actions: Sequence[Action]) -> list[raft_events.Event]:
    """Take the steps again, starting with the prepared ones, and record their events."""
    events: list[raft_events.Event] = []
    recorder = _Observer(events)
    watch = TraceHooks(recorder.trace, recorder.observe)
    _, preparation = prepare_initial_state(setup)
    preparing = replace(build_preparing_members(setup), watch=watch)
    states = list(preparing.initial())
    _replay(recorder, preparing, states, preparation)
    _replay(recorder, Members(setup, watch), states, actions)
    return events


def _replay(recorder: Recorder, members: Members, states: list[Local], actions: Sequence[Action]) -> None:
    for action in actions:
        if not action.taken:
            assert action.message is not None
            assert isinstance(action.message.body, Message)
            recorder.network(action.name, 0, 0, action.message.body)
        for component, cause, _ in action.taken:
            _record_fault(recorder, members, component, states[component], cause)
            if isinstance(cause, system.Message):
                step = members.receive(component, states[component], cause)
            else:
                step = members.step(component, states[component], cause)
            assert step is not None
            states[component] = step.state
            if isinstance(step.state, Panicked):
                recorder.observe("panic", component + 1, {"reason": step.state.reason})


def _record_fault(
    recorder: Recorder, members: Members, component: int, state: Local, cause: system.Event | system.Message
) -> None:
    """Record what the environment does to a member: crashes and partitions."""
    if not isinstance(cause, system.Event) or not isinstance(state, Running):
        return
    if cause.name in (RESTART, STOP):
        lost = len(state.writes) if state.ready is None else 1
        recorder.observe("crash", component + 1, {"lost_writes": lost})
    elif cause.name == CUT_OFF:
        others = tuple([member for member in members.setup.ids if member != component + 1])
        recorder.partition(((component + 1,), others))
    elif cause.name == RECONNECT:
        recorder.partition(())


class _Observer(Recorder):
    """Records only the first response to a read that was sent several times."""

    def __init__(self, events: list[raft_events.Event]) -> None:
        super().__init__(World(0), events.append, reads=True)
        self._answered: set[str] = set()

    def observe(self, action: str, id_: int, arguments: Mapping[str, object]) -> None:
        if action == "read_served":
            if arguments["id"] in self._answered:
                return
            self._answered.add(str(arguments["id"]))
        super().observe(action, id_, arguments)
