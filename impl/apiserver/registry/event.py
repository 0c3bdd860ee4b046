"""Event: something that has happened to an object (kubernetes, pkg/apis/core/validation/events.go and pkg/registry/core/event).

The groups "" and events.k8s.io serve the same objects, stored as those of the core group. The newer one has other names for
some fields, and more rules.
"""

from collections.abc import Iterator, Mapping

from kubeproof.impl.apiserver.checks import immutable, qualified
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required
from kubeproof.impl.apiserver.names import PATH_SEGMENT, SUBDOMAIN
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

RENAMED = {
    "involvedObject": "regarding",
    "message": "note",
    "source": "deprecatedSource",
    "firstTimestamp": "deprecatedFirstTimestamp",
    "lastTimestamp": "deprecatedLastTimestamp",
    "count": "deprecatedCount",
    "reportingComponent": "reportingController",
}
"""The names of fields in the core group, and in events.k8s.io."""
REFERENCE = ("kind", "namespace", "name", "uid", "apiVersion", "resourceVersion", "fieldPath")
LENGTHS = {"reportingInstance": 128, "action": 128, "reason": 128, "message": 1024}
UNSET = ("firstTimestamp", "lastTimestamp", "count", "source")
"""Fields that `series` and `eventTime` have replaced."""
FIXED = (
    "involvedObject", "reason", "message", "source", "firstTimestamp", "lastTimestamp", "count", "type", "eventTime", "action",
    "related", "reportingInstance",
)  # fmt: skip


class EventStrategy(Strategy):
    """Events of the core group: old clients send all sorts of names."""

    name_format = PATH_SEGMENT
    creates_by_put = True
    default_propagation = None
    is_cached = False  # there are too many

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from _problems(value, "reportingComponent")

    def fields(self, value: Object) -> Mapping[str, str]:
        reference, component = value.get("involvedObject") or {}, value.get("reportingComponent") or ""
        return {
            **super().fields(value),
            **{f"involvedObject.{name}": reference.get(name) or "" for name in REFERENCE},
            "reason": value.get("reason") or "",
            "reportingComponent": component,
            "source": (value.get("source") or {}).get("component") or component,
            "type": value.get("type") or "",
        }


class NewEventStrategy(EventStrategy):
    """Events of events.k8s.io, which are complete, and of which only the series changes."""

    name_format = SUBDOMAIN

    def stored(self, value: Object) -> Object:
        names = {new: old for old, new in RENAMED.items()}
        return {names.get(name, name): each for name, each in value.items()} | {"apiVersion": "v1"}

    def served(self, value: Object) -> Object:
        return encode({RENAMED.get(name, name): each for name, each in value.items()} | {"apiVersion": "events.k8s.io/v1"})

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        yield from _problems(value, "reportingController")
        series = value.get("series")
        if series is not None and (old is None or series != old.get("series")):
            if (series.get("count") or 0) < 2:
                yield invalid_value("series.count", "", "should be at least 2")
            if not series.get("lastObservedTime"):
                yield required("series.lastObservedTime")
        if old is not None:
            for name in FIXED:
                yield from immutable(name, value.get(name) or None, old.get(name) or None)
            component = value.get("reportingComponent")
            yield from immutable("reportingController", component, old.get("reportingComponent"))
            return
        if not value.get("eventTime"):
            yield required("eventTime")
        if value.get("type") not in ("Normal", "Warning"):
            yield invalid_value("type", "", f"has invalid value: {value.get('type')}")
        for name in UNSET:
            if value.get(name):
                yield invalid_value(name, "", "needs to be unset")

    def fields(self, value: Object) -> Mapping[str, str]:
        known = super().fields(value)
        renamed = {f"involvedObject.{name}": f"regarding.{name}" for name in REFERENCE}
        renamed["reportingComponent"] = "reportingController"
        return {renamed.get(name, name): text for name, text in known.items() if name != "source"}


def _problems(event: Object, component_field: str) -> Iterator[Cause]:
    """Problems with an event of any group. Those with an `eventTime` are of the newer sort."""
    namespace, about = event["metadata"].get("namespace") or "", (event.get("involvedObject") or {}).get("namespace") or ""
    is_new = bool(event.get("eventTime"))
    outside = ("default", "kube-system") if is_new else ("", "default")
    if namespace not in outside if not about else not is_new and about != namespace:
        yield invalid_value("involvedObject.namespace", about, "does not match event.namespace")
    if not is_new:
        return
    component = event.get("reportingComponent") or ""
    if not component:
        yield required(component_field)
    yield from qualified(component_field, component)
    for name, most in LENGTHS.items():
        text = event.get(name) or ""
        if not text and name != "message":
            yield required(name)
        if len(text.encode()) > most:
            yield invalid_value(name, "", f"can have at most {most} characters")


EVENTS = (
    Kind("", "v1", "Event", "events", EventStrategy(), short_names=("ev",)),
    Kind("events.k8s.io", "v1", "Event", "events", NewEventStrategy(), short_names=("ev",)),
)
