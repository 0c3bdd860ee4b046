"""The steps of a small cluster as sentences, each with all its writes."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any

from kubeproof.conformance.explore.system import Action, Event, Local, Message, Narrated
from kubeproof.conformance.systems.kubernetes.model.api import MAINTENANCE, Api, Got, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.informers import BREAK, SEE, START
from kubeproof.conformance.systems.kubernetes.model.lazy_delivery import After
from kubeproof.conformance.systems.kubernetes.model.programs import API, LATELY, Answered, Asked, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.sentences import Clause
from kubeproof.impl.apiserver.messages import Response

_ACTORS = {"manager": "controller-manager", API: "the API server", "user": "a user"}
_EVENTS = {
    START: "starts, and lists its objects",
    "lead": "becomes leader, and lists its objects",
    "crash": "crashes",
    BREAK: "loses a watch, and lists again",
    "tick": "handles what is due after a wait",
    "time passes": "advances",
    "schedule": "chooses a node for its next pod",
    "sync": "syncs, and writes nothing",
    "renew": "tries to renew its Lease, and changes no object",
    "report": "reports its status, which has not changed",
    "reboot": "reboots, and its containers exit",
    "upgrade": "is upgraded to the next release",
    "reconcile": "reconciles, and writes nothing",
    "go on": "resumes, and writes nothing",
    "send": "sends a request that changes nothing",
    "request": "sends a request that changes nothing",
}
"""What an event without a request means."""


def narrate(
    system: Programs,
    path: Sequence[tuple[tuple[Local, ...], Action]],
    busy: Callable[[Suspended], str] = lambda _: "sends a request that is delayed",
) -> list[Narrated]:
    """Word each step of a path. The actor is the name of the component. `busy` words a stop between two requests."""
    return [Narrated(system.names[action.component], _sentence(system, before, action, busy)) for before, action in path]


def _sentence(system: Programs, before: tuple[Local, ...], action: Action, busy: Callable[[Suspended], str]) -> str:
    name = system.names[action.component]
    (component, event, _) = action.taken[0]
    assert isinstance(event, Event)
    if event.name == "pause" and event.argument:
        return f"{_actor(str(event.argument))} is paused, and its Lease expires"
    actor = "a user" if isinstance(event.argument, Sent) else _actor(name)
    seen = _observed(before[component], event)
    writes = [*_writes(system, before, action)]
    if event.name == "restore":
        return sentences.sentence("an administrator restores a backup, which", writes)
    last = next(each.step.state for each in reversed(action.taken) if each.component == component)
    clauses = [f"observes {seen}"] if seen else []
    if writes:
        clauses.append(sentences.sentence("", writes).strip())
    if isinstance(last, Suspended):
        clauses.append(busy(last))
    elif event.name == "request without an answer":
        clauses.append("gets no response")
    elif not writes and event.name != SEE:
        clauses.append(_happening(event))
    return f"{actor} {'; then '.join(clauses) or 'observes a change'}"


def _actor(name: str) -> str:
    kind, _, number = name.partition(" ")
    return f"{_ACTORS.get(kind, kind)}-{number}" if number.isdigit() else _ACTORS.get(name, name)


def _happening(event: Event) -> str:
    name = event.name.removesuffix(LATELY)
    argument = event.argument
    if name.startswith("cache sees a write") and isinstance(argument, tuple):
        return (
            f"number {argument[0] + 1}, which lags, receives write {argument[1] + 1}{' again' if name.endswith('again') else ''}"
        )
    return _EVENTS.get(name, f"takes the step `{name}`, and writes nothing")


def _observed(state: Any, event: Event) -> str:
    """Return the events of watches that a program takes in a step."""
    pending = getattr(state, "pending", ())
    if isinstance(event.argument, After):
        taken = [one for some, count in zip(pending, event.argument.changes, strict=True) for one in some[:count]]
    else:
        taken = [pending[event.argument][0]] if event.name.removesuffix(LATELY) == SEE and pending else []
    nouns = {"ADDED": "the creation", "MODIFIED": "a change", "DELETED": "the deletion"}
    return sentences.listed(
        f"{nouns[each.type]} of {sentences.name_of(json.loads(each.text))}" if each.type in nouns else "the end of a watch"
        for each in taken
    )


def _writes(system: Programs, before: tuple[Local, ...], action: Action) -> Iterator[Clause]:
    """Yield every change of a stored object, every rejected write, and the reads of a step that has neither."""
    at = system.names.index(API)
    api = system.programs[at]
    state = before[at]
    assert isinstance(api, Api)
    found: list[Any] = []
    reads: list[Any] = []
    for component, cause, step in action.taken:
        if component != at or not isinstance(state, Stored) or not isinstance(step.state, Stored):
            continue
        found += _changes(api, state, step.state)
        sent = cause.body.request if isinstance(cause, Message) and isinstance(cause.body, Asked) else None
        got = next((each.body.answer for each in step.sends if isinstance(each.body, Answered)), None)
        if isinstance(sent, Sent) and isinstance(got, Got):
            if sent.method == MAINTENANCE:
                found.append(Clause("run", f"`{sent.url}`", "on the API server"))
            elif sent.method == "GET":
                reads.append(Clause("read", sent.url, f"(status {got.code})"))
            elif got.code >= 400 or step.state == state:
                found += filter(None, [sentences.of_request(sent.request(), Response(got.code, got.body))])
        state = step.state
    yield from found or reads


def _changes(api: Api, before: Stored, after: Stored) -> Iterator[Clause]:
    """Yield the changes between two states, write by write where the state keeps them apart."""
    is_longer = not api.is_normalized and len(after.log) > len(before.log)
    logs = [after.log[:length] for length in range(len(before.log) + 1, len(after.log) + 1)] if is_longer else [after.log]
    old = _objects(api, before.log)
    for log in logs:
        new = _objects(api, log)
        for key in old | new:
            if old.get(key) != new.get(key):
                one, other = (json.loads(text) if text else None for text in (old.get(key), new.get(key)))
                is_object = "name" in (other or one or {}).get("metadata", {})
                yield sentences.of_change(one, other) if is_object else Clause("update", key.removeprefix("/registry/"))
        old = new


def _objects(api: Api, log: Sequence[Sequence[tuple[str, str | None]]]) -> dict[str, str | None]:
    return {**api.first, **{key: data for changes in log for key, data in changes}}
