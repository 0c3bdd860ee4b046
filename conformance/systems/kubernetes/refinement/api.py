"""The steps of API servers, in the terms of models/api.py.

The state of the servers is known completely: what was written, and what each watch cache has received. A write is explained by
the request that has made it: by the resource version or the uid that it names. A consistent list must have everything that was
written before. A client that names a version in a list or a watch has observed all writes up to it.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Mapping
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Event, Message, Model, Transition
from kubeproof.conformance.explore.system import Step as Taken
from kubeproof.conformance.refinement.judge import Abstract, Call, Known, World
from kubeproof.conformance.refinement.maps import First, Reading, RefinementMap
from kubeproof.conformance.systems.kubernetes.model.api import FIRST_VERSION, Api, Changes, Got, Opened, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.programs import API, Answered, Asked, Programs
from kubeproof.impl.client.requests import collection_of
from kubeproof.models import api as spec

CLIENT = "client"
VERSIONED = ("/registry/leases/",)
"""Keys of objects whose updates must name a version."""
CHANGES_MAX = 100
"""No request changes so many objects at once."""
NOTHING = Abstract(Known(), frozenset(), (), Known(), frozenset())
"""A step of another component, which the specification does not describe."""

Log = tuple[Changes, ...]
"""The writes since the beginning. The first one made the objects that there are then."""
Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""


class Version(NamedTuple):
    """A change of an object."""

    number: int
    """Of two versions of one run, the later one has the higher number."""
    revision: int
    key: str
    uid: str
    deletes: bool


def leaves_out(model: Model) -> list[str]:
    """Why a model cannot be checked; empty if it can."""
    return [] if isinstance(model.system, Programs) else ["other systems than control-plane"]


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """The steps of the API servers. The first one makes the objects that there are at the beginning."""
    assert isinstance(model.system, Programs)
    component = model.system.names.index(API)
    api = model.system.programs[component]
    assert isinstance(api, Api)
    steps = [step for step in taken if step[0] == component]
    mapped = Map(api, steps)
    setup = component, None, Event("set up"), Taken(api.initial())
    return Reading(mapped.world, [First(mapped.known(None), frozenset())], steps, mapped.abstract, [setup])


class Map:
    """Maps steps. A version has a number of its own for each history that leads to it, so its contents are always the same."""

    def __init__(self, api: Api, steps: Iterable[Transition]) -> None:
        self._first: Changes = tuple(sorted(api.first.items()))
        self._servers = range(1 + api.lagging)
        self._versions: dict[Log, tuple[Version, ...]] = {(): ()}
        states = {state for _, before, _, step in steps for state in (before, step.state) if isinstance(state, Stored)}
        for log in sorted({self._log(state) for state in states} | {(self._first,)}, key=len):
            for length in range(1, len(log) + 1):
                if log[:length] not in self._versions:
                    self._versions[log[:length]] = (*self._versions[log[: length - 1]], *self._made(log[:length]))
        every = {version for versions in self._versions.values() for version in versions}
        self.world = World(
            universes={
                spec.Name: sorted({each.key for each in every}),
                spec.Uid: sorted({each.uid for each in every}),
                spec.Version: sorted([each.number for each in every]),
                spec.Server: self._servers,
                spec.Client: [CLIENT],
            },
            rigid={
                spec.deletes: {(each.number,) for each in every if each.deletes},
                spec.versioned: {(each.key,) for each in every if each.key.startswith(VERSIONED)},
            },
            values={
                spec.name: {(each.number,): each.key for each in every},
                spec.uid: {(each.number,): each.uid for each in every},
            },
        )

    def _log(self, state: Stored | None) -> Log:
        return () if state is None else (self._first, *state.log)

    def _made(self, log: Log) -> Iterator[Version]:
        """The versions of the last write."""
        *_, changes = log
        live = {each.key: each.uid for each in self._versions[log[:-1]]}
        begin = len(self._versions) * CHANGES_MAX
        for number, (key, data) in enumerate(changes, begin):
            uid = live[key] if data is None else json.loads(data).get("metadata", {}).get("uid") or f"{key} of {begin}"
            yield Version(number, FIRST_VERSION + len(log) - 1, key, uid, data is None)

    # ---- states

    def known(self, state: Stored | None) -> Known:
        """What was written, and what each watch cache has received."""
        known, log = Known(), self._log(state)
        versions = self._versions[log]
        known.close(spec.written, (), *(each.number for each in versions))
        known.close(spec.ended, (), *(each.uid for each in versions if each.deletes))
        for server in self._servers:
            known.close(spec.cached, (server,), *(each.number for each in self._received(state, server)))
        return known

    def _received(self, state: Stored | None, server: int) -> list[Version]:
        """The versions in a server's cache. Server 0 does not lag."""
        versions = self._versions[self._log(state)]
        if state is None or server == 0:
            return list(versions)
        last = FIRST_VERSION + 1 + max(state.seen[server - 1], default=-1)
        return [each for each in versions if each.revision <= last]

    # ---- steps

    def abstract(self, taken: Transition) -> Abstract:
        """The step in terms of the specification."""
        _, before, cause, (after, sends, *_) = taken
        if not isinstance(after, Stored):
            return NOTHING
        assert before is None or isinstance(before, Stored)
        body = cause.body if isinstance(cause, Message) else None
        sent = body.request if isinstance(body, Asked) and isinstance(body.request, Sent) else None
        calls = [*self._writes(before, after, sent), *self._observations(before, after)]
        known, answer = self.known(before), next((each.body.answer for each in sends if isinstance(each.body, Answered)), None)
        if sent and sent.method == "GET":
            named = sent.request().query.get("resourceVersion")
            if named:
                versions = self._versions[self._log(before)]
                known.close(spec.sees, (CLIENT,), *(each.number for each in versions if each.revision <= int(named)))
                known.close(spec.listing, ())
            if isinstance(answer, Got):
                calls += self._list(after, sent, named, answer)
            elif isinstance(answer, Opened) and named not in (None, "0"):
                calls += self._events(after, sent, int(named or 0), answer)
        actions = tuple([Call(name, tuple(arguments.items())) for name, arguments in calls])
        return Abstract(known, frozenset(), actions, self.known(after), frozenset())

    def _writes(self, before: Stored | None, after: Stored, sent: Sent | None) -> Iterator[Proposal]:
        """Explain each new version by the request. Those that a server makes by itself name no version."""
        versions = list(self._versions[self._log(before)])
        for new in self._versions[self._log(after)][len(versions) :]:
            newest = next((each for each in reversed(versions) if each.key == new.key), None)
            own = sent is not None and sent.url.partition("?")[0].endswith(f"/{new.key.rpartition('/')[2]}")
            wanted = json.loads(sent.body) if own and sent and sent.body else {}
            yield _write(new, newest, wanted, versions)
            versions.append(new)

    def _observations(self, before: Stored | None, after: Stored) -> Iterator[Proposal]:
        for server in self._servers:
            known = {each.number for each in self._received(before, server)}
            yield from (
                ("server_observe", {"s": server, "v": each.number})
                for each in self._received(after, server)
                if each.number not in known
            )

    def _list(self, state: Stored, sent: Sent, named: str | None, got: Got) -> Iterator[Proposal]:
        """A list that has all writes counts as one of server 0, be it read from the store or from a cache."""
        if got.code != 200 or "items" not in got.body or "resourceVersionMatch=Exact" in sent.url:
            return
        is_newest = int(got.body["metadata"]["resourceVersion"]) >= FIRST_VERSION + len(state.log)
        action = "list_any" if named == "0" else "list_not_older" if named else "list_consistent"
        yield "list_request", {"c": CLIENT}
        yield action, {"c": CLIENT, "s": 0 if is_newest else sent.server}

    def _events(self, state: Stored, sent: Sent, named: int, opened: Opened) -> Iterator[Proposal]:
        """A watch delivers each change of its collection. Those of others pass without an event."""
        if "Selector" in sent.url or "sendInitialEvents" in sent.url or any(each.type == "ERROR" for each in opened.first):
            return
        resource, namespace = collection_of(sent.request().path)
        watched, delivered = f"/registry/{resource.plural}/{namespace}", {each.version for each in opened.first}
        for each in self._received(state, sent.server):
            if each.revision > named and (each.revision in delivered or not each.key.startswith(watched)):
                yield "watch_event", {"c": CLIENT, "s": sent.server, "v": each.number}


def _write(new: Version, newest: Version | None, wanted: Mapping[str, Any], versions: Iterable[Version]) -> Proposal:
    """The action that makes a version of an object whose `newest` one is this."""
    named = (wanted.get("metadata") or {}).get("resourceVersion")
    uid = (wanted.get("preconditions") or {}).get("uid")
    if newest is None or newest.deletes:
        return "create", {"v": new.number}
    change = {"v": new.number, "w": newest.number}
    if new.deletes:
        return ("delete", change | {"u": uid}) if uid else ("delete_by_name", change)
    if named:
        read = next((each.number for each in versions if (each.key, each.revision) == (new.key, int(named))), None)
        return "update", change | {"read": read}
    return "update_unconditionally", change | {"read": newest.number}


API_SERVERS = RefinementMap(spec.api, leaves_out, read)
