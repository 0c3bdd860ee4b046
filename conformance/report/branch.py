"""Lays out one branch of a sweep for time_axis.js, with a lane for each process.

What goes wrong in a failover is mostly a request that outlives a fault. So a fault is a band, and each write is a line from its
request to its commit. K/sweep/story.py says which arguments the events have. Older Runs lack them, and get only marks.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Mapping

from kubeproof.conformance.report.history import History
from kubeproof.conformance.run.run import Event

MARKS = {"election": "leader", "release": "leader", "failure": "doubt", "finding": "wrong"}
"""The kind of the mark of each action that is not an ordinary write."""
ONLY_TOLD = ("start", "request", "recovery")
"""These have no mark: the last two are the start of a line and the end of a band."""

Item = dict[str, object]


def lay_out_branch(history: History) -> Mapping[str, object] | None:
    """Return the JSON of the time axis, or None for a Run whose events have no times."""
    times = [event.time_ms for event in history.events if event.time_ms is not None]
    if len(times) < len(history.events):
        return None

    def count_seconds(time_ms: float) -> float:
        """Count from the start of the cluster, as the Run and the messages of findings do."""
        return min(time_ms, max(times)) / 1000

    lanes = defaultdict[tuple[str, str], dict[str, list[Item]]](lambda: {"bands": [], "marks": []})
    sentences = []
    lane = ("", "")
    for event, time_ms in zip(history.events, times, strict=True):
        what = history.sentence(event) or event.action
        target, sent_ms = _get_text(event, "target"), _get_time(event, "sent_ms")
        kind = "fault" if target else MARKS.get(event.action, "drawn")
        mark: Item = {"time": count_seconds(time_ms), "kind": kind, "what": what}
        sentences.append(mark)
        if event.action in ONLY_TOLD:
            continue
        if kind != "wrong" or not any(lane):  # A finding is about the step before it.
            lane = event.actor, target or _get_text(event, "process") or event.actor
        if kind == "leader":  # A picture that is pasted somewhere has no tooltips.
            mark["caption"] = what.removeprefix(f"{lane[1]} ")
        lanes[lane]["marks"].append(mark)
        if target:
            until_ms = _get_time(event, "until_ms")
            label = what if until_ms is None else f"{what} ({_format_duration(until_ms - time_ms)})"
            end = count_seconds(max(times) if until_ms is None else until_ms)
            lanes[lane]["bands"].append({"begin": mark["time"], "end": end, "kind": "fault", "what": label})
        elif sent_ms is not None:
            outcome = "rejected" if kind == "doubt" else "committed"
            label = f"{outcome} {_format_duration(time_ms - sent_ms)} after it was sent"
            lanes[lane]["bands"].append({"begin": count_seconds(sent_ms), "end": mark["time"], "kind": "request", "what": label})
    named: list[Item] = [{"name": _name_lane(*key), **lanes[key]} for key in sorted(lanes)]
    return {"lanes": named, "sentences": sentences, "texts": {}, "isRelative": True, "digits": 3} if named else None


def _name_lane(machine: str, name: str) -> str:
    return name if machine in name or " " in name else f"{name} on {machine}"


def _format_duration(duration_ms: float) -> str:
    return f"{duration_ms / 1000:.1f} s" if duration_ms >= 1000 else f"{duration_ms:.0f} ms"


def _get_text(event: Event, name: str) -> str:
    return str((event.args or {}).get(name) or "")


def _get_time(event: Event, name: str) -> float | None:
    """A Run is also displayed if it was edited, so an argument may have any type."""
    value = (event.args or {}).get(name)
    return value if isinstance(value, int | float) else None
