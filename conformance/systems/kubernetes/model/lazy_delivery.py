"""Delivers informer events as late as possible, so that fewer interleavings are explored.

A component's cache makes no difference until the component acts on it. So any number of pending events is delivered right before
one of its steps, and otherwise only when its lag is at the bound. A step that changes no object is taken only with an up-to-date
cache: earlier, it would only rule out what the component can still do. The objects reach the same states as if each event were
delivered in a step of its own: a test compares them.

When one step makes more changes than the bound on lag allows, some of them are delivered during that step. Otherwise it could
never happen.
"""

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import Got, Seen
from kubeproof.conformance.systems.kubernetes.model.informers import SEE
from kubeproof.conformance.systems.kubernetes.model.normalization import map_strings
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Work

WORK = "sync", "schedule"
"""The events in which a component acts on its cache."""


class After(NamedTuple):
    """Wraps an event's argument with the number of pending changes to deliver first, for each watch."""

    changes: tuple[int, ...]
    argument: Hashable


@dataclass(frozen=True)
class LazyDelivery(Program):
    """Wraps a component with informers. `simplified` removes from an object's JSON text what cannot affect the component."""

    program: Program
    simplified: Callable[[str], str] = str
    _seen: dict[tuple[Any, tuple[int, ...]], Any] = field(default_factory=dict, compare=False)

    @property
    def paths(self) -> tuple[str, ...]:
        return self.program.paths

    def initial(self) -> Hashable:
        return self.program.initial()

    def events(self, state: Any) -> Iterator[Event]:
        if state == self.initial():
            yield from self.program.events(state)
            return
        for changes in product(*[range(len(queue) + 1) for queue in state.pending]):
            for event in self.program.events(self._deliver(state, changes)):
                # Work may follow any deliveries. Other events need none, and a delivery is no longer a step of its own.
                if event.name in WORK or (event.name != SEE and not any(changes)):
                    yield event._replace(argument=After(changes, event.argument))

    def prepare(self, state: Any, event: Event) -> tuple[Any, Event]:
        if not isinstance(event.argument, After):
            return state, event
        changes, argument = event.argument
        return self._deliver(state, changes), event._replace(argument=argument)

    def do(self, state: Any, event: Event) -> Work:
        work = self.program.do(state, event)
        response = None
        has_written = False
        while True:
            try:
                call = work.send(response)
            except StopIteration as end:
                done: Any = end.value
                break
            response = yield call
            has_written |= call.is_write and isinstance(response, Got) and response.code < 300
        is_stale_no_op = event.name in WORK and any(state.pending) and not has_written
        return None if is_stale_no_op else done

    def observe(self, state: Any, change: Any, *, can_wait: bool = True) -> Hashable | None:
        noted = self.program.observe(state, change, can_wait=can_wait)
        return map_strings(noted, self.simplified)  # type: ignore[no-any-return]

    def deliver_oldest(self, state: Any, change: Seen) -> Hashable:
        changes = tuple([1 if path == change.path else 0 for path in self.paths])
        return self._deliver(state, changes)  # type: ignore[no-any-return]

    def _deliver(self, state: Any, changes: tuple[int, ...]) -> Any:
        """Return the state after the given number of pending changes of each watch was delivered. The result is memoized."""
        if not any(changes):
            return state
        if (state, changes) not in self._seen:
            watch = next(at for at, count in enumerate(changes) if count)
            before = self._deliver(state, (*changes[:watch], changes[watch] - 1, *changes[watch + 1 :]))
            try:
                next(self.program.do(before, Event(SEE, watch)))
            except StopIteration as end:
                self._seen[state, changes] = end.value.state
            else:
                raise TypeError("expected a component that sends no request when it observes a change")
        return self._seen[state, changes]
