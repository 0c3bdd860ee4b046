"""Converts a trace for `kubeproof export`, so that it can be opened in existing viewers.

ITF is a sequence of states, for the tools of Apalache and Quint. ShiViz draws a space-time diagram from vector clocks, which
are computed here from the trace's messages. To add a format, write a function that yields its lines, and list it in FORMATS.
"""

import json
from collections.abc import Callable, Iterator, Mapping
from typing import Any

from kubeproof.conformance.report.history import History


def export_itf(history: History) -> Iterator[str]:
    """Yield the trace in Apalache's Informal Trace Format (ADR 015), with the states of all actors after each event."""
    states: dict[str, Any] = {}
    snapshots = []
    for index, event in enumerate(history.events):
        states |= history.state_after(event)
        by_actor = [[actor, _convert_to_itf(state)] for actor, state in states.items()]
        snapshots.append({"#meta": {"index": index}, "action": event.action, "actor": event.actor, "states": {"#map": by_actor}})
    meta = {"format": "ITF", "source": history.header.source, "description": f"a Run of {history.header.system}"}
    yield json.dumps({"#meta": meta, "vars": ["action", "actor", "states"], "states": snapshots})


def _convert_to_itf(value: Any) -> Any:
    """Return a JSON value with ITF's notation for integers. A null stands for an unknown value, and is omitted."""
    if isinstance(value, Mapping):
        return {name: _convert_to_itf(each) for name, each in value.items() if each is not None}
    if isinstance(value, list):
        return [_convert_to_itf(each) for each in value if each is not None]
    return {"#bigint": str(value)} if type(value) is int else value


def export_shiviz(history: History) -> Iterator[str]:
    """Yield a log for ShiViz: the regular expression that parses it, then each event with its actor and vector clock."""
    yield r"(?<host>\S*) (?<clock>{[^}]*}) (?<event>.*)"
    yield ""
    clocks: dict[str, dict[str, int]] = {}
    send_of_receipt = {arrow.end: arrow.begin for arrow in history.arrows}
    event_clocks: list[dict[str, int]] = []
    for number, event in enumerate(history.events):
        host = "_".join(event.actor.split())
        clock = clocks.setdefault(host, {})
        if number in send_of_receipt:
            for other, count in event_clocks[send_of_receipt[number]].items():
                clock[other] = max(count, clock.get(other, 0))
        clock[host] = clock.get(host, 0) + 1
        event_clocks.append(dict(clock))
        yield f"{host} {json.dumps(clock)} {event.action} {json.dumps(event.message or event.args or {})}"


FORMATS: Mapping[str, Callable[[History], Iterator[str]]] = {"itf": export_itf, "shiviz": export_shiviz}
