"""Collects the lines of one test of a whole cluster: watches, the test's requests, rests and faults.

Versions stay texts, since another implementation need not count them.

The trace is a Run whose header has the system `kubernetes-cluster`, and may have `release` and `narrow_keys`. The `actor` of an
event is the name of a plan, and each plan is checked by itself. Times are in RFC 3339, by the test's clock. `check` recognises
this format without a flag, but cannot read it from a pipe. These are the actions, with their args:

- `watch`: A line of a watch recording, with whole objects. A kind that is never listed is taken as not served.
- `request`: A line of a client's log. It may also have the `generation` of the response, and `"as": "kubelet"` if the test acts
  as a kubelet.
- `rest`: The time `t` at which the cluster is at rest. A plan can pass only if one follows its last request and its last fault.
- `fault`: The time `t` at which a fault starts.
- `absent`: The `component` that does not run, such as `job-controller`.
- `admission`: The name of the `scheduler` to check, which is then read as `default-scheduler`, and the `fields` of new pods
  whose values admission replaces. It comes before the first `watch`. Later ones may list further `fields`, and those that
  admission has `added` to the spec of a pod. If any has that list, a controller may add no others.
- `difference`: A difference that the test has found by itself, with `t`, `property`, `message` and `code`.

Events with other actions only describe the test, and are not checked.
"""

from collections import defaultdict
from collections.abc import Mapping
from datetime import datetime
from http import HTTPStatus
from math import inf
from typing import Any, NamedTuple

import msgspec
from msgspec import Struct

from kubeproof.conformance.conform.cluster.trace.completion import Fields, complete, identify
from kubeproof.conformance.conform.cluster.trace.mistypings import Mistypings
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.reading import is_dry_run
from kubeproof.conformance.systems.kubernetes.logs.readers.clients import parse_target
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, uid
from kubeproof.conformance.systems.kubernetes.objects.mistyped import Mistyped, list_mistyped
from kubeproof.conformance.systems.kubernetes.objects.states import Key, make_object_key
from kubeproof.conformance.systems.kubernetes.objects.validity import find_type, find_type_problem, is_too_deep
from kubeproof.conformance.systems.kubernetes.objects.writes import KUBELET
from kubeproof.conformance.systems.kubernetes.rules.placement import DEFAULT_SCHEDULER

TEST = "the test"
IGNORED_KINDS = ("leases", "events")
TEMPLATE = ("spec", "template", "spec")
POD_SPECS = (("spec",), TEMPLATE, ("spec", "jobTemplate", *TEMPLATE), ("data", *TEMPLATE))
"""Where a pod, a workload, a CronJob and a ControllerRevision have the spec of a pod."""
ESSENTIAL = (("metadata",), ("metadata", "name"), ("metadata", "namespace"), ("spec",))
"""If one of these has a wrong type, a line has no object."""
BRIEF_S = 0.5
"""No timeout ends a watch so soon."""

Line = tuple[str | None, int | None]
"""A file and a line of it."""
NOWHERE: Line = (None, None)


class Change(NamedTuple):
    """A change of an object, with the time of its delivery. One that `is_listed` may stand for several writes."""

    kind: str
    key: Key
    old: Object | None
    new: Object | None
    version: str
    time: float
    line: Line
    is_listed: bool = False


class Sent(NamedTuple):
    """A write request of the test that has not been rejected. Its key has no name for a collection."""

    actor: str
    method: str
    path: str
    kind: str
    key: Key
    subresource: str
    began: float
    ended: float
    is_acknowledged: bool
    uid: str
    version: str
    generation: int
    line: Line

    @property
    def creates(self) -> bool:
        return self.method == "POST" and not self.subresource

    @property
    def deletes(self) -> bool:
        return self.method == "DELETE" or self.subresource == "eviction"


class Rest(NamedTuple):
    """A time at which the cluster has converged. If it `is_short`, periodic controllers may still have work."""

    time: float
    line: Line = NOWHERE
    is_short: bool = False


class _Timed(Struct, rename="camel"):
    t: datetime


class _Watched(_Timed):
    kind: str
    stream: str = ""
    type: str = ""
    object: dict[str, Any] = {}
    items: list[dict[str, Any]] | None = None
    page: int = 1
    more: bool = False
    reduced: bool = False
    error: Any = None
    label_selector: str = ""
    field_selector: str = ""


class _Requested(Struct, rename="camel"):
    t0: datetime
    t1: datetime
    method: str
    path: str
    code: int | None = None
    name: str | None = None
    # These three repeat the response, so they may have any type that the cluster has served.
    uid: Any = None
    resource_version: Any = None
    generation: Any = None
    role: str | None = msgspec.field(default=None, name="as")


class _Absent(Struct):
    component: str


class _Admission(Struct):
    scheduler: str = DEFAULT_SCHEDULER
    fields: list[str] = []
    added: list[str] | None = None


class Reported(_Timed):
    """A difference that the test has found by itself."""

    property: str
    message: str
    code: str = ""


class Trace:
    """One test. Its objects are completed, and the changes of each kind are in the order of their delivery."""

    def __init__(self) -> None:
        self.start: list[Change] = []
        """The objects of the first lists."""
        self.changes: list[Change] = []
        self.by_name: dict[tuple[str, Key], list[Change]] = defaultdict(list)
        """Both of these, by the kind and the key."""
        self.requests: list[Sent] = []
        self.rests: list[Rest] = []
        self.faults: list[float] = []
        self.absent: set[str] = set()
        """The components that do not run."""
        self.reported: list[tuple[Reported, Line]] = []
        self.fields = Fields()
        self.mistypings = Mistypings()
        self.listed_at: dict[str, float] = {}
        """When each watched kind was first listed."""
        self.end = -inf
        """The time of the last line of any watch."""
        self.broken_at: dict[str, float] = {}
        """Since when the watches have failed that have not resumed."""
        self.outages: list[tuple[float, float]] = []
        """When each other failure of a watch has started and ended."""
        self._opened_at: dict[str, float] = {}
        """When the watches have started that have delivered nothing yet."""
        self._scheduler = DEFAULT_SCHEDULER
        self._streams: dict[str, str] = {}
        self._pages: dict[str, list[Object]] = {}
        self._objects: dict[str, dict[Key, Object]] = {}

    def add(self, action: str, args: Mapping[str, Any], place: Line = NOWHERE) -> None:
        """Take the next line. Other actions than those of the format only describe the test. Raises InvalidInput."""
        try:
            match action:
                case "watch":
                    self._add_watched(msgspec.convert(args, _Watched), place)
                case "request":
                    self._add_request(msgspec.convert(args, _Requested), place)
                case "rest":
                    self.rests.append(Rest(msgspec.convert(args, _Timed).t.timestamp(), place))
                case "fault":
                    self.faults.append(msgspec.convert(args, _Timed).t.timestamp())
                case "absent":
                    self.absent.add(msgspec.convert(args, _Absent).component)
                case "admission":
                    admission = msgspec.convert(args, _Admission)
                    self._scheduler = admission.scheduler
                    self.fields.set_by_admission.update(admission.fields)
                    if admission.added is not None:
                        self.fields.added_by_admission = {*admission.added, *(self.fields.added_by_admission or ())}
                case "difference":
                    self.reported.append((msgspec.convert(args, Reported), place))
        except msgspec.ValidationError as error:
            raise reject_line(place, f"{action}: {error}") from None

    def _add_request(self, request: _Requested, line: Line) -> None:
        path = request.path.partition("?")[0]
        target = parse_target(path)
        code = request.code or 0
        is_rejected = 400 <= code < 500 or code == HTTPStatus.NOT_IMPLEMENTED
        if request.method == "GET" or is_rejected or is_dry_run(request.path) or target.resource in IGNORED_KINDS:
            return
        sent = Sent(
            actor=KUBELET if request.role == KUBELET else TEST,
            method=request.method,
            path=path,
            kind=target.resource,
            key=(target.namespace, target.name or request.name or ""),
            subresource=target.subresource,
            began=request.t0.timestamp(),
            ended=request.t1.timestamp(),
            is_acknowledged=200 <= code < 300,
            uid=request.uid if isinstance(request.uid, str) else "",
            version=request.resource_version if isinstance(request.resource_version, str) else "",
            generation=request.generation if isinstance(request.generation, int) else 0,
            line=line,
        )
        self.requests.append(sent)

    def _add_watched(self, watched: _Watched, line: Line) -> None:
        plural, _, group = watched.stream.partition("/")[2].partition("/")[0].partition(".")
        kind = qualify_resource(plural, group)
        time = watched.t.timestamp()
        self.end = max(self.end, time)
        if kind in IGNORED_KINDS:
            return
        if watched.reduced:
            raise reject_line(line, "expected whole objects, got reduced ones: record with --whole-cluster")
        if watched.kind == "LIST" and not (watched.label_selector or watched.field_selector):
            self._streams.setdefault(kind, watched.stream)
        if self._streams.get(kind) != watched.stream:  # The other API servers deliver the same changes.
            return
        if watched.kind == "LIST":
            earlier = self._pages.get(kind, []) if watched.page > 1 else []
            self._pages[kind] = [*earlier, *(watched.items or ())]
            if not watched.more:
                self._add_list(kind, self._pages.pop(kind), time, line)
        elif watched.type in ("ADDED", "MODIFIED", "DELETED"):
            value = self._read_object(kind, watched.object, time, line)
            new = None if watched.type == "DELETED" else value
            self._store(Change(kind, make_object_key(value), None, new, value["metadata"]["resourceVersion"], time, line))
        self._note_health(kind, watched, time)

    def _note_health(self, kind: str, watched: _Watched, time: float) -> None:
        opened_at = self._opened_at.pop(kind, -inf)
        if watched.kind == "WATCH":
            self._opened_at[kind] = time
        if watched.error or watched.type == "ERROR" or (watched.kind == "CLOSE" and time - opened_at < BRIEF_S):
            self.broken_at.setdefault(kind, time)
        elif watched.kind != "CLOSE" and kind in self.broken_at:
            self.outages.append((self.broken_at.pop(kind), time))

    def _add_list(self, kind: str, items: list[Object], time: float, line: Line) -> None:
        values = [self._read_object(kind, item, time, line) for item in items]
        listed = {make_object_key(value): value for value in values}
        for key in self._objects.get(kind, {}) | listed:
            new = listed.get(key)
            self._store(Change(kind, key, None, new, at(new, "metadata", "resourceVersion") or "", time, line, is_listed=True))
        self.listed_at.setdefault(kind, time)

    def _read_object(self, kind: str, served: Object, time: float, line: Line) -> Object:
        mistyped = _list_tolerated(kind, served, line)
        if not at(served, "metadata", "name"):
            raise reject_line(line, "metadata.name: expected a name")
        self.fields.note(kind, served)
        value = complete(kind, served)
        for path in POD_SPECS:  # The rules, the specifications and the reference then take it for the scheduler to check.
            if at(value, *path, "schedulerName") == self._scheduler:
                at(value, *path)["schedulerName"] = DEFAULT_SCHEDULER
        identify(value, self._objects.get(kind, {}).get(make_object_key(value)), time)
        return self.mistypings.guard(kind, value, mistyped, line)

    def _store(self, change: Change) -> None:
        """Append a change with the state before it, unless it repeats that state."""
        objects = self._objects.setdefault(change.kind, {})
        old = objects.pop(change.key, None)
        if old and change.new and uid(old) != uid(change.new):
            self._append(change._replace(old=old, new=None, is_listed=True))
            old = None
        if change.new:
            objects[change.key] = change.new
        if old != change.new:
            self._append(change._replace(old=old))

    def _append(self, change: Change) -> None:
        changes = self.changes if change.kind in self.listed_at else self.start
        changes.append(change)
        self.by_name[change.kind, change.key].append(change)


def _list_tolerated(kind: str, served: Object, line: Line) -> list[Mistyped]:
    """Return the fields of an object that have a wrong type. Raises InvalidInput if nothing of it can be checked."""
    type_ = find_type(kind, served)
    problem = find_type_problem(served, *type_)
    if not problem:
        return []
    mistyped = [] if is_too_deep(served) else list_mistyped(served, *type_)
    if not mistyped or any(wrong.field in ESSENTIAL for wrong in mistyped):
        raise reject_line(line, f"expected an object of {kind}: {problem}")
    return mistyped


def reject_line(line: Line, problem: str) -> InvalidInput:
    """Return the error for a line of a trace."""
    return InvalidInput(line[0] or "the cluster", line[1], problem)
