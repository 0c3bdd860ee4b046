"""Interleaves the individual requests of an operator's replicas with those of a user.

`Programs` runs a whole pass (one call of `reconcile`) in one step, or with a pause everything up to the next write. That keeps
counterexamples short, but hides the states in between. So `Turns` also lets a replica send its requests one at a time. While
the leader is between two of them, the user may act, and the other replicas stay on standby until it finishes its pass or is
paused.

These extra steps are joint events, because those come last among the successors of a state. Stored counterexamples refer to the
other steps by their index, which must not shift.
"""

from collections.abc import Iterator
from typing import Any

from kubeproof.conformance.explore.system import Event, JointEvent, Message, Step
from kubeproof.conformance.systems.kubernetes.model.api import Sent
from kubeproof.conformance.systems.kubernetes.model.operator.replica import IDLE, RECONCILE, STANDBY, Operator
from kubeproof.conformance.systems.kubernetes.model.programs import (
    API,
    LATE,
    Answered,
    Asked,
    Component,
    Notification,
    Programs,
    Suspended,
)

READ = Event("read")
WRITE = Event("write")
PAUSE = Event("pause")


def is_leading(state: object) -> bool:
    """Whether this is the state of a leader in the middle of a pass."""
    return isinstance(state, Suspended) and not state.is_late


class Turns(Programs):
    """The explorer's system. A replica in the middle of a pass is `Suspended`, with `is_late` once it has been paused."""

    def generate_joint_events(self) -> Iterator[JointEvent]:
        """Yield for each replica the events of a single read, a single write, and a pause."""
        for replica in self._list_replicas():
            for event, costs in ((READ, None), (WRITE, None), (PAUSE, LATE)):
                yield JointEvent(event.name, tuple([event if at == replica else None for at in range(len(self.names))]), costs)

    def events(self, component: int, state: Any) -> Iterator[Event]:
        """Return the ordinary events. A leader that sends single requests has none, so it crashes only after a pause."""
        return iter(()) if is_leading(state) else super().events(component, state)

    def step(self, component: int, state: Any, event: Event) -> Step | None:
        """Send the next request if it is of this kind, pause, or take a step of `Programs`."""
        if event == PAUSE:
            return Step(state._replace(is_late=True), self._notify_others(component, IDLE)) if is_leading(state) else None
        if event not in (READ, WRITE):
            return super().step(component, state, event)
        if state == STANDBY:
            return None
        suspended = Suspended(IDLE, RECONCILE) if state == IDLE else state
        sent = self._find_next_request(component, suspended)
        if sent is None or (sent.method == "GET") != (event == READ):
            return None
        request = Message(self.names.index(API), Asked(Component(component), sent), synchronous=True)
        return Step(suspended._replace(event=event), (request,))

    def receive(self, component: int, state: Any, message: Message) -> Step | None:
        """Stop after the response to a single request."""
        if not isinstance(message.body, Answered) or state.event not in (READ, WRITE):
            return super().receive(component, state, message)
        suspended = state._replace(event=RECONCILE, answers=(*state.answers, message.body))
        has_ended = self._find_next_request(component, suspended) is None
        notifications: tuple[Message, ...] = ()
        if is_leading(suspended):
            notifications = self._notify_others(component, IDLE if has_ended else STANDBY)
        return Step(suspended.before if has_ended else suspended, notifications)

    def _find_next_request(self, component: int, suspended: Suspended) -> Sent | None:
        replica = self.programs[component]
        assert isinstance(replica, Operator)
        return replica.request_in(suspended)

    def _list_replicas(self) -> list[int]:
        return [component for component, program in enumerate(self.programs) if isinstance(program, Operator)]

    def _notify_others(self, leader: int, state: str) -> tuple[Message, ...]:
        """Put the other replicas into this state. One that is paused gets there when its own pass ends."""
        return tuple(
            [Message(other, Notification(state), synchronous=True) for other in self._list_replicas() if other != leader]
        )
