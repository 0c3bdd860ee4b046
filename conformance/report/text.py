"""Prints a trace for `kubeproof show`, one event a line.

The events of a Run repeat the whole state of their actor, which makes the file hard to read. Here only the fields that have
changed since that actor's previous event are printed. An event that has a description in words is printed as that.
"""

from collections.abc import Iterator, Mapping
from typing import Any

import msgspec

from kubeproof.conformance.report.history import History
from kubeproof.conformance.report.requests import describe_api_event


def format_trace(history: History) -> Iterator[str]:
    """Yield the header, and for each event its line number, time, actor, action, arguments and changes."""
    is_of_server = history.header.system == "apiserver"
    yield f"{_name_events(history)}{' (--json has their bodies)' if is_of_server else ''}, by their line in the file:"
    if history.first:
        yield f"({history.first:,} events before)"
    last_states: dict[str, Any] = {}
    width = max(map(len, history.actors), default=0)
    action_width = max((len(event.action) for event in history.events), default=0)
    for line, event in zip(history.lines, history.events, strict=True):
        time = "" if event.time_ms is None else f"{event.time_ms} ms"
        start = f"{line:>6}  {time:>9}" if time else f"{line:>6}"
        if is_of_server and (sentence := describe_api_event(event)):
            yield f"{start}  {sentence}"
            continue
        if sentence := history.sentence(event):
            yield f"{start}  {event.action.replace('_', ' '):<{action_width}}  {sentence}"
            continue
        parts = [_format_value(part) for part in (event.args, event.message) if part]
        for actor, state in history.state_after(event).items():
            change = _describe_change(last_states.get(actor), state)
            last_states[actor] = state
            if change:
                parts.append(f"{'' if actor == event.actor else f'{actor}: '}-> {change}")
        yield f"{line:>6}  {time:>9}  {event.actor:<{width}}  {event.action:<18}  {'  '.join(parts)}".rstrip()
    if not history.is_whole:
        yield f"(the Run continues after line {history.lines[-1]}: --line N shows the part before line N)"


def _name_events(history: History) -> str:
    header = history.header
    if header.source.startswith("kubeproof "):
        return f"the events that `{header.source}` has saved"
    return f"the events of {header.system}" + (f", from {header.source}" if header.source else "")


def _describe_change(before: Any, state: Any) -> str:
    """Return the fields that have changed. A state that is described in words is returned whole if it differs."""
    if not isinstance(state, Mapping):
        return "" if state == before else str(state)
    old = before if isinstance(before, Mapping) else {}
    return ", ".join(f"{name} {_format_value(value)}" for name, value in state.items() if old.get(name) != value)


def _format_value(value: Any) -> str:
    return value if isinstance(value, str) and value else msgspec.json.encode(value).decode()
