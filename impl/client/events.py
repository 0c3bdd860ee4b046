"""Events: reports of components about objects, for people (client-go, tools/events)."""

from collections.abc import Mapping
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import Object, Resource, create, merge
from kubeproof.impl.client.times import micro_timestamp

EVENTS = Resource("/apis/events.k8s.io/v1", "events")
SERIES_END_S = 360
"""After this time without a repetition, a later event is a new one."""
NOTE_MAX = 1024
Reference = tuple[tuple[str, str], ...]
"""The fields of a reference to an object."""


class Notice(NamedTuple):
    """An event, apart from its text and time. It is about `regarding`; others may be `related` to it."""

    regarding: Reference
    reason: str
    action: str
    type: str = "Normal"
    related: Reference = ()


def reference(api_version: str, kind: str, value: Mapping[str, Any]) -> Reference:
    """A reference to an object."""
    fields = {name: value["metadata"].get(name) or "" for name in ("namespace", "name", "uid")}
    return ("apiVersion", api_version), ("kind", kind), *[(name, text) for name, text in fields.items() if text]


class Series(NamedTuple):
    """An event as it was created, and how often it has happened."""

    event: Object
    times: int
    last: float


class EventRecorder:
    """Writes events. Repeated ones become a series: the second is written at once, the number of all others at the end."""

    def __init__(self, component: str, instance: str) -> None:
        self._component, self._instance = component, instance
        self._series: dict[Notice, Series] = {}
        self._count = 0

    def record(self, notice: Notice, note: str, now: float) -> Request | None:
        """The request that writes an event, if that is to be done now."""
        known = self._series.get(notice)
        if known is None:
            event = self._event(notice, note, now)
            self._series[notice] = Series(event, 1, now)
            return create(EVENTS.path(event["metadata"]["namespace"]), event)
        self._series[notice] = known._replace(times=known.times + 1, last=now)
        return _repeated(self._series[notice]) if known.times == 1 else None

    def finish(self, now: float) -> list[Request]:
        """The requests that write the numbers of the series that have ended."""
        ended = [notice for notice, series in self._series.items() if series.last < now - SERIES_END_S]
        return [_repeated(series) for series in map(self._series.pop, ended) if series.times > 2]

    def _event(self, notice: Notice, note: str, now: float) -> Object:
        regarding = dict(notice.regarding)
        self._count += 1
        name = f"{regarding['name']}.{int(now * 1e9) + self._count:x}"
        event = {
            "apiVersion": EVENTS.group_version.removeprefix("/apis/"),
            "kind": "Event",
            "metadata": {"name": name, "namespace": regarding.get("namespace") or "default"},
            "eventTime": micro_timestamp(now),
            "reportingController": self._component,
            "reportingInstance": self._instance,
            "regarding": regarding,
            "reason": notice.reason,
            "action": notice.action,
            "type": notice.type,
            "note": note if len(note) <= NOTE_MAX else f"{note[: NOTE_MAX - 4]} ...",
        }
        return event | ({"related": dict(notice.related)} if notice.related else {})


def _repeated(series: Series) -> Request:
    metadata = series.event["metadata"]
    numbers = {"count": series.times, "lastObservedTime": micro_timestamp(series.last)}
    return merge(EVENTS.path(metadata["namespace"], metadata["name"]), {"series": numbers})
