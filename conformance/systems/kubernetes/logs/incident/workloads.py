"""Collects what an audit log says about the workloads that a finding is about: their objects, and the writes before it.

A wrong write of a pod is understood from what has just happened to its Deployment, its ReplicaSets and its other pods.
requests.py offers the events of the logs to `Workloads`, and then asks for the workload, the history and the diff of each
cited write.
"""

import re
from collections import defaultdict, deque
from collections.abc import Iterable
from functools import cached_property
from http import HTTPStatus

from kubeproof.conformance.systems.kubernetes.logs.facts.objects import name_kind
from kubeproof.conformance.systems.kubernetes.logs.incident.diffs import diff_objects
from kubeproof.conformance.systems.kubernetes.logs.incident.events import Event, Target, decode_body

WRITES = ("create", "update", "patch", "delete")
MAX_KEPT = 500
"""Of each file, this many events of similarly named objects are kept before each cited one."""
MAX_HISTORY = 30
"""This many writes of a workload are drawn before each cited one."""
MAX_WORD = 63
"""Only so many characters of a name are searched for, since RE2 limits the size of a pattern."""
MAX_OWNERS = 4
"""A chain of owners is followed this far. It may be a cycle."""


class Workloads:
    """The writes that precede some cited events. All must be added before the first question."""

    def __init__(self, cited: Iterable[Event]) -> None:
        self._events = {event.place: event for event in cited}
        self._cited_times: dict[tuple[str, str], list[float]] = defaultdict(list)
        for event in self._events.values():
            if event.target.name:
                self._cited_times[_find_family(event)].append(event.time)
        self._kept: dict[tuple[str, float], deque[Event]] = defaultdict(lambda: deque(maxlen=MAX_KEPT))

    def list_patterns(self) -> list[bytes]:
        """Return regular expressions, one of which matches each line that is worth decoding."""
        words = sorted({re.escape(word[:MAX_WORD]).encode(errors="replace") for _, word in self._cited_times})
        return [rb'name" *: *"(?:%b)' % b"|".join(words)] if words else []

    def add(self, event: Event) -> None:
        """Keep an event if it may show an earlier state of a cited workload."""
        if event.target.resource == "events" or not (event.content or _is_write(event)):
            return
        later = [time for time in self._cited_times.get(_find_family(event), ()) if time >= event.time]
        if later:
            self._kept[event.place[0], min(later)].append(event)

    def name_workload(self, event: Event) -> str:
        """Return the topmost controller of an event's object, such as "Deployment shop/web", or else the object itself."""
        target = event.target
        kind = name_kind(target.resource)
        for _ in range(MAX_OWNERS):
            versions = [version for version in self._by_target.get(target, ()) if version.content]
            if not versions:
                break
            kind = versions[-1].kind or kind
            metadata = versions[-1].metadata
            owner = next((owner for owner in metadata.owner_references or () if owner.controller), None)
            if owner is None:
                break
            kind = owner.kind
            name = owner.name
            # A pod's label tells its Deployment, even if the logs lack the ReplicaSet.
            if kind == "ReplicaSet" and (template := (metadata.labels or {}).get("pod-template-hash")):
                kind = "Deployment"
                name = name.removesuffix(f"-{template}")
            target = Target(f"{kind.lower()}s", target.namespace, name)
        return f"{kind} {format_name(target)}".strip()

    def list_history(self, event: Event) -> list[Event]:
        """Return the latest accepted writes of an event's workload before it."""
        writes = self._writes_by_workload.get(self.name_workload(event), ())
        return [write for write in writes if write.time < event.time][-MAX_HISTORY:]

    def diff_event(self, event: Event) -> list[str]:
        """Return a heading and what an event has changed, or else what it has sent. It is empty if no body is logged."""
        versions = self._by_target.get(event.target, ())
        earlier = [other for other in versions if 0 < other.version < event.version and other.metadata.uid == event.metadata.uid]
        before = b""
        after = event.content
        if earlier:
            previous = max(earlier, key=lambda other: other.version)
            heading = f"from resourceVersion {previous.version} to {event.version}"
            before = previous.content
        elif event.content and event.verb == "create":
            heading = "the new object"
        elif event.content and event.verb not in ("patch", "delete"):
            heading = "the whole object, since no earlier version was found"
        else:
            heading = "the request"
            after = event.request
        lines = diff_objects(decode_body(before), decode_body(after))
        return [f"@@ {heading}", *lines] if lines or event.content else []

    @cached_property
    def _by_target(self) -> dict[Target, list[Event]]:
        earlier = [event for events in self._kept.values() for event in events if event.place not in self._events]
        by_target = defaultdict(list)
        for event in sorted([*earlier, *self._events.values()], key=lambda event: event.time):
            by_target[event.target].append(event)
        return by_target

    @cached_property
    def _writes_by_workload(self) -> dict[str, list[Event]]:
        by_workload: dict[str, list[Event]] = defaultdict(list)
        for events in self._by_target.values():
            by_workload[self.name_workload(events[0])] += filter(_is_write, events)
        return {name: sorted(writes, key=lambda write: write.time) for name, writes in by_workload.items()}


def format_name(target: Target) -> str:
    """Return NAMESPACE/NAME. Without a body, the log lacks a generated name."""
    if target.namespace and not target.name:
        return f"in {target.namespace}"
    return f"{target.namespace}/{target.name}".removeprefix("/")


def _is_write(event: Event) -> bool:
    return event.verb in WRITES and HTTPStatus.OK <= event.code < HTTPStatus.MULTIPLE_CHOICES


def _find_family(event: Event) -> tuple[str, str]:
    """Return the namespace and the first word of the name. Controllers name an object after its owner, as in web-5d4f-x7k2p."""
    if event.target.resource == "leases":  # A Lease has no dependents, and its first word is often as common as kube.
        return event.target.namespace, event.target.name
    return event.target.namespace, event.target.name.partition("-")[0]
