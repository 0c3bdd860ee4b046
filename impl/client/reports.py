"""The Events of controllers, which `kubectl describe` shows (client-go, tools/record). For the scheduler see events.py."""

from typing import NamedTuple
from zlib import crc32

from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.process import Requests, named
from kubeproof.impl.client.requests import CORE, Object, Resource, create, merge
from kubeproof.impl.client.times import timestamp

EVENTS = Resource(CORE, "events")
BURST, REFILL_S = 25, 300
"""So many Events of one type may be written about an object at once, and one more after each period."""
REMEMBERED = 4096
NAME_MAX = 236
"""The name of an Event begins with that of its object, and has 253 characters at most."""
WARNING = "Warning"


class Report(NamedTuple):
    """What a step yields to tell people something about an object. It gets no response, and a failure to write it is ignored."""

    about: Object
    reason: str
    message: str
    type: str = "Normal"
    source: str = ""
    """The component, if it is not called like the controller."""


class Recorder:
    """Writes the reports of one controller. One that is repeated is counted, and a flood of them is dropped."""

    def __init__(self, source: str) -> None:
        self._source, self._count = source, crc32(source.encode()) % 10**9
        """The count makes names unique. Each controller begins elsewhere, as objects of different kinds may share a name."""
        self._written: dict[tuple[str, str, str], tuple[str, int]] = {}
        """The name and the count of an Event, by the uid of its object, its reason and its message."""
        self._allowed: dict[tuple[str, str], tuple[float, float]] = {}
        """How many more could be written, and when that was, by the uid of an object and the type."""

    def record(self, report: Report, now: float, user_agent: str) -> Requests:
        """Create an Event, or count it again."""
        metadata = report.about["metadata"]
        if not self._allows((metadata["uid"], report.type), now):
            return
        namespace, same = metadata.get("namespace", "default"), (metadata["uid"], report.reason, report.message)
        self._count += 1
        new_name = f"{metadata['name'][:NAME_MAX].rstrip('.-')}.{int(now * 1e9) + self._count:x}"
        name, count = self._written.pop(same, (new_name, 0))
        self._written[same] = name, count + 1
        if len(self._written) > REMEMBERED:
            del self._written[next(iter(self._written))]
        counted = {"count": count + 1, "lastTimestamp": timestamp(now)}
        if not count or (yield named(merge(EVENTS.path(namespace, name), counted), user_agent)).code == 404:
            yield named(self._creation(report, namespace, name, counted), user_agent)

    def _allows(self, key: tuple[str, str], now: float) -> bool:
        left, since = self._allowed.pop(key, (BURST, now))
        left = min(BURST, left + (now - since) / REFILL_S)
        self._allowed[key] = left - 1 if left >= 1 else left, now
        if len(self._allowed) > REMEMBERED:
            del self._allowed[next(iter(self._allowed))]
        return left >= 1

    def _creation(self, report: Report, namespace: str, name: str, counted: Object) -> Request:
        about, source = report.about, report.source or self._source
        involved = {each: about["metadata"].get(each, "") for each in ("namespace", "name", "uid", "resourceVersion")}
        event = {
            "metadata": {"name": name},
            "involvedObject": {"apiVersion": about["apiVersion"], "kind": about["kind"], **involved},
            "reason": report.reason,
            "message": report.message,
            "type": report.type,
            "source": {"component": source},
            "reportingComponent": source,
            "firstTimestamp": counted["lastTimestamp"],
        }
        return create(EVENTS.path(namespace), event | counted)
