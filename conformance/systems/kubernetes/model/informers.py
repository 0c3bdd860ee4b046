"""What a program has not seen yet of the collections that it watches.

A watch delivers its events in their order; of several watches, any may be next.
"""

from __future__ import annotations

import json
from collections.abc import Generator, Iterator, Sequence
from typing import Any, TypeVar

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import WATCHED, Opened, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.normalization import gone, outdated
from kubeproof.conformance.systems.kubernetes.model.programs import API, Call
from kubeproof.impl.apiserver.watch import Event as WatchEvent

Program = TypeVar("Program", bound=Any)
"""A state that has its pending events in `pending`."""
SEE = "see"
START = "start"
BREAK = "watch breaks"

Pending = tuple[tuple[Seen, ...], ...]
"""For each watch the events that are announced, but not seen."""


def opened(path: str, state: str, server: int, now: float) -> Generator[Call, Any, Opened]:
    """Open a watch on a path."""
    url = f"{path}{'&' if '?' in path else '?'}{WATCHED}&{state}"
    answer: Opened = yield Call(API, Sent("GET", url, server=server, now=now))
    return answer


def announced(state: Program, paths: Sequence[str], change: Seen, lag: int | None, *, is_normalized: bool) -> Program | None:
    """The state of a program with a new event to see. None if it has `lag` events of this watch to see already."""
    at = paths.index(change.path)
    if len(state.pending[at]) == lag:
        return None
    is_gone = change.type == "DELETED"
    if is_normalized and not is_gone:
        state = outdated(state, change)
    state = state._replace(pending=put(state.pending, at, (*state.pending[at], change)))
    return gone(state, change) if is_normalized and is_gone else state


def put(pending: Pending, at: int, events: tuple[Seen, ...]) -> Pending:
    """The events with others for one of the watches."""
    return (*pending[:at], events, *pending[at + 1 :])


def to_see(pending: Pending) -> Iterator[Event]:
    """The watches whose next event can be seen."""
    return (Event(SEE, at) for at, events in enumerate(pending) if events)


def watch_event(seen: Seen) -> WatchEvent:
    """An event as a watch delivers it."""
    return WatchEvent(seen.type, json.loads(seen.text))
