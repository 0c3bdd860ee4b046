"""Programs that see changes at the last moment, so that fewer orders of events are explored.

What a program has seen makes no difference until it acts upon it. So it sees changes only right before a step of its own, as many
as it likes, or when it has no room for more. A step that changes no object is taken only if everything was seen: before, it would
only rule out what the program can still do. The objects get into the same states as if each change were seen in its own step: a
test compares them.

When one step makes more changes than a program has room for, the program may see some of them in between. If it saw them only in
steps of its own, that step would never happen.
"""

from __future__ import annotations

from collections.abc import Callable, Hashable, Iterator
from dataclasses import dataclass, field
from itertools import product
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import Got, Seen
from kubeproof.conformance.systems.kubernetes.model.flat import changed
from kubeproof.conformance.systems.kubernetes.model.informers import SEE
from kubeproof.conformance.systems.kubernetes.model.programs import Program, Work

WORK = "sync", "schedule"
"""The events in which a program acts upon what it has seen."""


class After(NamedTuple):
    """The argument of an event that happens after so many changes of each watch were seen."""

    changes: tuple[int, ...]
    argument: Hashable


@dataclass(frozen=True)
class Unhurried(Program):
    """A program with informers. `simplified` leaves out of the text of an object what makes no difference to it."""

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
        for changes in product(*[range(len(each) + 1) for each in state.pending]):
            for event in self.program.events(self._after(state, changes)):
                if event.name in WORK or (event.name != SEE and not any(changes)):
                    yield event._replace(argument=After(changes, event.argument))

    def prepared(self, state: Any, event: Event) -> tuple[Any, Event]:
        if not isinstance(event.argument, After):
            return state, event
        changes, argument = event.argument
        return self._after(state, changes), event._replace(argument=argument)

    def do(self, state: Any, event: Event) -> Work:
        work, answer, has_written = self.program.do(state, event), None, False
        while True:
            try:
                call = work.send(answer)
            except StopIteration as end:
                done: Any = end.value
                break
            answer = yield call
            has_written |= call.is_write and isinstance(answer, Got) and answer.code < 300
        is_in_vain = event.name in WORK and any(state.pending) and not has_written
        return None if is_in_vain else done

    def observe(self, state: Any, news: Any, *, can_wait: bool = True) -> Hashable | None:
        noted = self.program.observe(state, news, can_wait=can_wait)
        return changed(noted, self.simplified)  # type: ignore[no-any-return]

    def hurried(self, state: Any, news: Seen) -> Hashable:
        return self._after(state, tuple([int(path == news.path) for path in self.paths]))  # type: ignore[no-any-return]

    def _after(self, state: Any, changes: tuple[int, ...]) -> Any:
        """The state after so many changes of each watch were seen."""
        if not any(changes):
            return state
        if (state, changes) not in self._seen:
            watch = next(at for at, count in enumerate(changes) if count)
            before = self._after(state, (*changes[:watch], changes[watch] - 1, *changes[watch + 1 :]))
            try:
                next(self.program.do(before, Event(SEE, watch)))
            except StopIteration as end:
                self._seen[state, changes] = end.value.state
            else:
                raise TypeError("expected a program that sends no request when it sees a change")
        return self._seen[state, changes]
