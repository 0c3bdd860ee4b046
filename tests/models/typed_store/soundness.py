"""Two specifications which prove that the typed store has each run of the layers below it.

`on_api` is models/api.py with further properties: each of its writes is a creation or replaces a stored version, with the
preconditions that the typed store checks, and clients observe only versions that were written. `on_environment` has the
processes, caches and requests of models/environment: when a request arrives, all that its decision has read was stored before. So
the typed store, which takes a decision and its arrival as one step, can take that step then.

api.py does not know the contents of a version. A test compares those with the reference's API server instead.
"""

from collections.abc import Callable
from dataclasses import replace
from typing import Any

from kubeproof.models.api import Version, api, decided_on, deletes, ended, name, over, overtaken, uid, written
from kubeproof.models.environment import Environment
from kubeproof.models.logic import Action, Boolean, Element, Formula, Specification, exists, forall

SOURCE = "the typed store"
After = Callable[[Any], Any]

# ---- the API

on_api = replace(
    api,
    name="typed_store_on_api",
    sentence="Each write of the Kubernetes API is a step of the typed store.",
    properties=dict(api.properties),
    origins=dict(api.origins),
    mutants={},
    witnesses={},
)


def is_stored(v: Version) -> Formula:
    """What the typed store calls stored: the latest version of its object, unless that has removed it."""
    return written(v) & ~deletes(v) & forall(Version, lambda w: (written(w) & (uid(w) == uid(v))) >> (w <= v))


@on_api.step(source=SOURCE)
def versions_are_appended(v: Version, w: Version, after: After) -> Formula:
    """No version is forgotten, and a new one is later than all others."""
    return written(w) >> (after(written(w)) & ((after(written(v)) & ~written(v)) >> (w < v)))


@on_api.step(source=SOURCE)
def write_creates_or_replaces(v: Version, after: After) -> Formula:
    """A write either has a new UID and a name that no stored object has, or it replaces the stored version of its object."""
    is_new = forall(Version, lambda w: written(w) >> (uid(w) != uid(v)))
    is_free = forall(Version, lambda w: is_stored(w) >> (name(w) != name(v)))
    replaces = exists(Version, lambda w: is_stored(w) & (uid(w) == uid(v)) & (name(w) == name(v)))
    return (after(written(v)) & ~written(v)) >> ((is_new & is_free & ~deletes(v)) | replaces)


@on_api.step(source=SOURCE)
def write_replaces_what_was_read(v: Version, w: Version, after: After) -> Formula:
    """An update with a resourceVersion replaces exactly that version, and so does a removal that no other write overtakes."""
    has_read = over(v, w) | (decided_on(v, w) & ~overtaken(v))
    return (after(has_read) & ~written(v)) >> (is_stored(w) & (uid(w) == uid(v)))


@on_api.invariant
def ended_is_not_stored(v: Version) -> Formula:
    return ended(uid(v)) >> exists(Version, lambda w: written(w) & deletes(w) & (uid(w) == uid(v)))


@on_api.invariant
def removal_is_written(v: Version, w: Version) -> Formula:
    return decided_on(v, w) >> written(v)


# ---- the environment


class Process(Element):
    """One run of a controller."""


class Request(Element):
    """A request, with the versions that a decision has read to send it. Whatever guard these meet, they do so for ever."""


on_environment = Specification(
    "typed_store_on_environment",
    "A decision without memory and the delayed arrival of its request are one step of the typed store.",
    (Process, Request, Version),
)
rests_on = on_environment.relation("rests_on", Request, Version, rigid=True, says="the decision has read the version")
was_stored = on_environment.relation("was_stored", Version, says="the store has had the version")
applied = on_environment.relation("applied", Request, says="the request has succeeded")
on_environment.init("store", forall(Version, lambda v: ~was_stored(v)) & forall(Request, lambda r: ~applied(r)))

environment = Environment(on_environment, Process, stored=[was_stored, applied])
requests = environment.requests("in_flight", Request, says="it is on its way")
knows = environment.relation("knows", Version, says="the process has the version, from its cache or from a response")
cache = environment.cache(
    "cache",
    {knows: was_stored},
    was_stored=lambda v, is_known: is_known >> was_stored(v),
    is_not_older=lambda p, v, is_known: knows(p, v) >> is_known,
)


@on_environment.action
def write(do: Action, v: Version) -> None:
    """Another client writes."""
    do.add(was_stored, v)


@environment.start
def start(do: Action, p: Process) -> None:
    """A process becomes leader."""


@environment.stop
def stop(do: Action, p: Process) -> None:
    """A process crashes."""


@environment.timeout
def time_out(do: Action, p: Process) -> None:
    """A response is lost."""


@cache.delivery
def deliver(do: Action, p: Process, v: Version, is_known: Boolean) -> None:
    """A process gets a version, or loses it."""


@environment.decision
def decide(do: Action, p: Process, r: Request) -> None:
    """A process sends a request for the versions that it has."""
    do.require(forall(Version, lambda v: rests_on(r, v) >> knows(p, v)), "has_read")
    requests.send(do, r)


@requests.arrival
def arrive(do: Action, r: Request, v: Version) -> None:
    """A request is applied."""
    do.add(applied, r)
    do.add(was_stored, v)


@requests.rejection
def reject(do: Action, r: Request) -> None:
    """A request fails."""


environment.close()


@on_environment.invariant(source=SOURCE)
def requests_rest_on_the_past(r: Request, v: Version) -> Formula:
    """All that the decision of a request in flight has read was stored."""
    return (requests.in_flight(r) & rests_on(r, v)) >> was_stored(v)
