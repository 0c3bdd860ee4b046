"""Lays out a counterexample of `kubeproof explore failover` as a sequence diagram, which sequence.html draws.

To understand a failover, one has to see who wrote what while holding the Lease. So each process gets a lane, with coloured
bands for the periods in which it is leader, paused, active without the Lease, or down. Writes are labelled arrows to the API
server. Reads, and successful writes that change nothing, are omitted.
"""

import json
import re
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from http import HTTPStatus
from typing import Any, NamedTuple

from kubeproof.conformance.report.history import History
from kubeproof.conformance.run.results.details.proof import StoryRequest
from kubeproof.conformance.run.run import Event
from kubeproof.conformance.run.text.renaming import Renaming
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import Object

API_SERVER = "API server"
ELECTED = ("controller-manager-", "scheduler-")
"""The prefixes of the names of the processes that take part in a leader election."""
NUMBERED = re.compile(r"(node|scheduler|controller-manager)-(\d+)\b")
"""The names that a Run numbers from 0. All else on the page numbers them from 1."""
LEGEND = {
    "leader": "holds the Lease",
    "paused": "paused",
    "former": "active without the Lease",
    "down": "down",
    "loop": "repeats for ever",
}
CAUSES = {"pause": "is paused", "crash": "crashes", "partition": "is cut off, and exits"}
DETAIL_MAX = 100
"""The changed fields of a write are omitted if they are longer. The sentence of the step has them."""

Fields = Mapping[str, Any]


class Row(NamedTuple):
    """A `note` on a lane, or a write from it to the API server, whose kind is `write`, `rejected` or `delayed`."""

    step: int
    lane: str
    kind: str
    text: str


@dataclass
class Band:
    """A phase of a process, from one row until before another. Its kind is a key of LEGEND."""

    lane: str
    kind: str
    begin: int
    end: int | None = None


class Diagram(NamedTuple):
    """All that sequence.html draws."""

    lanes: Sequence[str]
    rows: Sequence[Row]
    bands: Sequence[Band]

    @property
    def legend(self) -> dict[str, str]:
        """The kinds of bands that occur, with their meanings."""
        return {kind: text for kind, text in LEGEND.items() if any(band.kind == kind for band in self.bands)}


def draw_sequence(history: History, names: Mapping[str, str] = {}) -> Diagram | None:
    """Return the diagram with the user's own `names`, or None for a Run that does not have its requests as data."""
    if history.header.system != "failover" or not history.events or "objects" not in (history.events[0].args or {}):
        return None
    drawing = _Drawing()
    for number, event in enumerate(history.events, 1):
        drawing.add_step(number, event, history.sentence(event) or event.action)
    rename = Renaming({**names, **_renumber(drawing.rows, names)}).rename
    rows = [row._replace(lane=rename(row.lane), text=rename(row.text)) for row in drawing.rows]
    bands = [replace(band, lane=rename(band.lane)) for band in drawing.bands]
    lanes = {row.lane for row in rows} - {API_SERVER}
    elected = sorted(lane for lane in lanes if lane.startswith(ELECTED))
    return Diagram([*elected, API_SERVER, *sorted(lanes.difference(elected))], rows, bands)


def draw_requests(requests: Sequence[StoryRequest], loop: int = 0, ending: Sequence[str] = ()) -> Diagram | None:
    """Return the diagram of a counterexample of a design. What a sender had read stands as a note before its write.

    A band marks the last `loop` writes, which repeat. Without one, the `ending` says why no write follows.
    """
    rows = []
    for number, each in enumerate(requests, 1):
        rows += [Row(number, each.actor, "note", remark) for remark in each.remarks]
        rows.append(Row(number, each.actor, "write", f"{each.decision}: {each.request}" if each.decision else each.request))
    if not rows:
        return None
    first, *others = dict.fromkeys(row.lane for row in rows)
    bands = []
    if loop:
        bands.append(Band(API_SERVER, "loop", 1 + sum(row.step <= len(requests) - loop for row in rows)))
    elif ending:
        rows.append(Row(len(requests), API_SERVER, "note", ending[0]))
    return Diagram([first, API_SERVER, *others], rows, bands)


def _renumber(rows: Sequence[Row], names: Mapping[str, str]) -> dict[str, str]:
    """Return what the rest of the page calls each node and process of the Run."""
    found = [name for row in rows for name in NUMBERED.finditer(f"{row.lane} {row.text}")]
    counted = {name[0]: f"{name[1]}-{int(name[2]) + 1}" for name in found}
    return {recorded: names.get(shown, shown) for recorded, shown in counted.items()}


class _Drawing:
    """Builds the rows and bands step by step. It remembers the objects, to label each write with what it changes."""

    def __init__(self) -> None:
        self.rows: list[Row] = []
        self.bands: list[Band] = []
        self._step = 0
        self._phases: dict[str, Band] = {}
        self._objects: dict[str, Object] = {}
        self._previous: Fields = {}

    def add_step(self, number: int, event: Event, sentence: str) -> None:
        fields: Fields = event.args or {}
        self._step = number
        count = len(self.rows)
        self._objects |= {_identify(each): each for each in fields.get("objects", ())}
        if event.actor in ("apiserver", "etcd"):
            self._add(API_SERVER, "note", sentence)
        elif event.action == "exit":
            self._begin_phase(event.actor, "down")
            self._add(event.actor, "note", "fails to renew its Lease, and exits")
        elif event.actor in self._phases and self._phases[event.actor].kind == "paused":
            self._begin_phase(event.actor, "former")
            self._add(event.actor, "note", "resumes")
        for request in fields.get("requests", ()):
            self._add_request(request)
        self._add_delays(fields)
        if takeover := fields.get("takeover"):
            self._add_takeover(takeover)
        # Every step gets at least one row.
        if len(self.rows) == count:
            self._add(event.actor, "note", sentence)
        self._previous = fields

    def _add(self, lane: str, kind: str, text: str) -> None:
        if lane.startswith(ELECTED) and lane not in self._phases:
            self._begin_phase(lane, "leader")
        self.rows.append(Row(self._step, lane, kind, text))

    def _begin_phase(self, lane: str, kind: str) -> None:
        if lane not in self._phases:
            # A process that has not taken a Lease over has held it from the start.
            self._phases[lane] = Band(lane, "leader", 0)
            self.bands.append(self._phases[lane])
        if self._phases[lane].kind != kind:
            self._phases[lane].end = len(self.rows) + 1
            self._phases[lane] = Band(lane, kind, len(self.rows) + 1)
            self.bands.append(self._phases[lane])

    def _add_takeover(self, takeover: Fields) -> None:
        old = takeover["old"]
        new = takeover["new"]
        self._begin_phase(old, "paused" if takeover["cause"] == "pause" else "down")
        self._add(old, "note", CAUSES[takeover["cause"]])
        self._phases.setdefault(new, Band(new, "standby", 0))
        self._begin_phase(new, "leader")
        self._add(new, "write", "acquires the expired Lease")

    def _add_request(self, request: Fields) -> None:
        clause = _describe_request(request)
        if clause is None:
            return
        if after := request.get("object"):
            before = self._objects.get(_identify(after))
            if clause.verb == "create":  # An object of this name may have existed earlier.
                before = None
            if clause.verb != "evict" and (before or request["method"] == "POST"):
                clause = sentences.describe_object_change(before, after)
            if (phase := after.get("status", {}).get("phase")) in ("Succeeded", "Failed") and request["controller"] == "kubelet":
                clause = sentences.Clause("mark", sentences.read_target(after), phase.lower())
            self._objects[_identify(after)] = after
        elif request.get("changed") and request["method"] in ("PUT", "PATCH"):
            # An update that has changed something but left no object has completed a deletion.
            clause = sentences.Clause("remove", clause.object.prefix("the last finalizer from"))
        code = request.get("code")
        if code is None:
            self._add(request["sender"], "write" if request.get("changed") else "rejected", f"{_label(clause)}: no response")
        elif code >= 400:
            self._add(request["sender"], "rejected", f"{_label(clause)}: {code} {HTTPStatus(code).phrase}")
        elif request.get("changed"):
            self._add(request["sender"], "write", _label(clause))

    def _add_delays(self, fields: Fields) -> None:
        """Add the requests that became delayed in this step, and the caches that became stale."""
        known = [(each["method"], each["path"]) for each in self._previous.get("in_flight", ())]
        for request in fields.get("in_flight", ()):
            if (request["method"], request["path"]) not in known and (clause := _describe_request(request)):
                self._add(request["sender"], "delayed", f"{_label(clause)}: delayed")
        stale = {collection for _, collection in _list_stale(self._previous)}
        for holder, collection in _list_stale(fields):
            if collection in stale:
                continue
            if holder.startswith(ELECTED):
                self._add(holder, "note", f"its cache of {collection} becomes stale")
            elif holder != "backup":
                self._add(API_SERVER if holder == "replica" else holder, "note", f"a cache of {collection} becomes stale")


def _list_stale(fields: Fields) -> Iterator[tuple[str, str]]:
    return ((each["holder"], each.get("collection", "")) for each in fields.get("stale", ()))


def _identify(value: Object) -> str:
    return f"{value['kind']} {value['metadata']['name']}"


def _describe_request(request: Fields) -> sentences.Clause | None:
    """Return a write in words, and None for a read."""
    body = json.dumps(request.get("body")).encode()
    return sentences.describe_write_request(Request(request["method"], request["path"].partition("?")[0], body=body))


def _label(clause: sentences.Clause) -> str:
    if len(clause.detail) > DETAIL_MAX:
        clause = clause._replace(detail="")
    return sentences.compose_sentence("", [clause]).strip()
