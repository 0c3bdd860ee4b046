"""Checks the events that simulated API servers send on each watch against what etcd has committed (commits.py).

A streaming list must start with all objects of one state, which is recent unless the client accepts any. From then on, or from
the resourceVersion at which a watch resumes, its events are exactly the committed changes in its scope, in their order. A
component must resume where its last watch has ended, so that its cache neither skips a change nor goes back.
"""

from dataclasses import dataclass

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, name
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.simulation.commits import (
    Commits,
    Scope,
    describe_difference,
    get_version,
    is_same,
)
from kubeproof.conformance.systems.kubernetes.simulation.responses import Exchange, Report
from kubeproof.impl.apiserver.watch import Event
from kubeproof.impl.control_plane.messages import Events

RELIABLE = "watch_reliable"
ORDERED = "watch_ordered"
INITIAL_STATE = "watch_initial_state"
FRESH = "watch_starts_fresh"


@dataclass(slots=True)
class _Watch:
    scope: Scope
    subject: str
    position: int
    """The revision up to which it has delivered everything. Before its initial state is complete, the least one for that."""
    initial: list[Object] | None = None
    """The objects of the initial state so far, until that is complete."""


class Watches:
    """The monitor."""

    def __init__(self, commits: Commits, report: Report) -> None:
        self._commits = commits
        self._report = report
        self._open: dict[tuple[str, str, int], _Watch] = {}
        self._received: dict[tuple[str, Scope], int] = {}
        """The resourceVersion of the last event that each component has received in a scope. It has one informer for each."""

    def take_delivery(self, exchange: Exchange, message: Events) -> None:
        """Note the events that a component receives."""
        if message.events and message.events[-1].type != "ERROR":
            self._received[exchange.call.sender, exchange.scope] = get_version(message.events[-1].object)

    def take_call(self, exchange: Exchange) -> None:
        """Check the resourceVersion at which a component resumes a watch."""
        request = exchange.call.request
        received = self._received.get((exchange.call.sender, exchange.scope))
        if received is None or request.is_set("sendInitialEvents"):
            return
        version = int(request.query.get("resourceVersion") or received)
        watch = _Watch(exchange.scope, f"{exchange.call.sender}'s watch of {exchange.scope.describe()}", version)
        self._check_nothing_between(watch, received, version, f"resumes at resourceVersion {version}")
        repeats = any(
            _find_event_type(write, watch.scope) for write in self._commits.list_writes(watch.scope.kind, version, received)
        )
        self._report(ORDERED, f"{watch.subject} goes back from resourceVersion {received} to {version}" if repeats else "")

    def open(self, server: str, exchange: Exchange) -> None:
        """Follow a watch that a server has accepted."""
        call = exchange.call
        scope = exchange.scope
        version = call.request.query.get("resourceVersion")
        subject = f"{call.sender}'s watch of {scope.describe()} at {server}"
        key = server, call.sender, call.number
        watch = self._open[key] = _Watch(scope, subject, int(version or exchange.since))
        if call.request.is_set("sendInitialEvents"):
            watch.initial = []
        elif version in (None, "", "0"):
            del self._open[key]  # Nothing tells at which revision it starts. No simulated client opens such a watch.

    def take(self, client: str, message: Events) -> None:
        """Check the next events of a watch."""
        watch = self._open.get((message.sender, client, message.number))
        if watch is None:
            return
        for event in message.events:
            if event.type == "ERROR":
                return
            if watch.initial is None:
                self._take_change(watch, event)
            elif event.type == "BOOKMARK":
                self._check_initial_state(watch, watch.initial, get_version(event.object))
            else:
                watch.initial.append(event.object)

    def _check_initial_state(self, watch: _Watch, objects: list[Object], version: int) -> None:
        starts = f"{watch.subject} starts at resourceVersion {version}"
        # The revisions between the two may be those of other kinds, which the watch cache of this one need not know.
        missed = self._commits.list_writes(watch.scope.kind, version, watch.position)
        self._report(FRESH, f"{starts}, although etcd was at {watch.position} before the request" if missed else "")
        difference = describe_difference(objects, self._commits.select(watch.scope, version))
        self._report(INITIAL_STATE, difference and f"{starts} with {difference}")
        watch.position = version
        watch.initial = None

    def _take_change(self, watch: _Watch, event: Event) -> None:
        version = get_version(event.object)
        if event.type == "BOOKMARK":
            self._check_nothing_between(watch, watch.position, version, f"delivers a bookmark at resourceVersion {version}")
        elif version <= watch.position:
            self._report(ORDERED, f"{watch.subject} delivers resourceVersion {version} after {watch.position}")
        else:
            self._report(ORDERED, "")
            self._check_nothing_between(watch, watch.position, version - 1, f"delivers resourceVersion {version}")
            writes = self._commits.list_writes(watch.scope.kind, version - 1, version)
            if not any(_is_event_of(event, write, watch.scope) for write in writes):
                delivered = f"{event.type} {name(event.object)} at resourceVersion {version}"
                self._report(RELIABLE, f"{watch.subject} delivers {delivered}, which is no change that etcd has committed")
        watch.position = max(watch.position, version)

    def _check_nothing_between(self, watch: _Watch, after: int, until: int, act: str) -> None:
        for write in self._commits.list_writes(watch.scope.kind, after, until):
            if _find_event_type(write, watch.scope):
                self._report(RELIABLE, f"{watch.subject} {act}, and skips the change of {name(write.value)} at {write.revision}")
                return
        self._report(RELIABLE, "")


def _find_event_type(write: Write, scope: Scope) -> str:
    """Return the type of the event that a write causes in a scope, or "" if it causes none."""
    if scope.selects(write.new):
        return "MODIFIED" if scope.selects(write.old) else "ADDED"
    return "DELETED" if scope.selects(write.old) else ""


def _is_event_of(event: Event, write: Write, scope: Scope) -> bool:
    if event.type != _find_event_type(write, scope):
        return False
    return name(event.object) == name(write.value) if event.type == "DELETED" else is_same(event.object, write.new)
