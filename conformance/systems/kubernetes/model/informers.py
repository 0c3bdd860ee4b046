"""Informer lag in the model: the watch events that a component has not observed yet.

When an object changes, the event is appended to a queue in the state of each component that watches it. Observing the event is
a separate step, so the explorer also tries every action on a stale cache. Each watch delivers in order, but there is no order
between watches. The controller manager (`manager`) and the scheduler (`scheduling`) share these helpers.
"""

import json
from collections.abc import Generator, Iterator, Sequence
from typing import Any

from kubeproof.conformance.explore.system import Event
from kubeproof.conformance.systems.kubernetes.model.api import WATCHED, Opened, Seen, Sent
from kubeproof.conformance.systems.kubernetes.model.normalization import mark_copies_stale, rename_deleted
from kubeproof.conformance.systems.kubernetes.model.programs import API, Call
from kubeproof.impl.apiserver.watch import Event as WatchEvent

SEE = "see"
START = "start"
BREAK = "watch breaks"

Pending = tuple[tuple[Seen, ...], ...]
"""For each watch, the events that have happened but have not been observed."""


def open_watch(path: str, start_query: str, server: int, now: float) -> Generator[Call, Any, Opened]:
    """Open a watch on a path. `start_query` is the part of the query that says where it starts."""
    url = f"{path}{'&' if '?' in path else '?'}{WATCHED}&{start_query}"
    response: Opened = yield Call(API, Sent("GET", url, server=server, now=now))
    return response


def enqueue_event[Program: Any](
    state: Program, paths: Sequence[str], change: Seen, lag: int | None, *, is_normalized: bool
) -> Program | None:
    """Return a component's state with one more event in its `pending`, or None if that watch already has `lag` of them."""
    watch = paths.index(change.path)
    if len(state.pending[watch]) == lag:
        return None
    is_deletion = change.type == "DELETED"
    if is_normalized and not is_deletion:
        state = mark_copies_stale(state, change)
    state = state._replace(pending=replace_pending(state.pending, watch, (*state.pending[watch], change)))
    return rename_deleted(state, change) if is_normalized and is_deletion else state


def replace_pending(pending: Pending, watch: int, events: tuple[Seen, ...]) -> Pending:
    """Replace the pending events of one watch."""
    return (*pending[:watch], events, *pending[watch + 1 :])


def generate_deliveries(pending: Pending) -> Iterator[Event]:
    """Return a delivery step for each watch that has a pending event."""
    return (Event(SEE, watch) for watch, events in enumerate(pending) if events)


def decode_watch_event(seen: Seen) -> WatchEvent:
    """Convert a pending event to the form that an informer takes."""
    return WatchEvent(seen.type, json.loads(seen.text))
