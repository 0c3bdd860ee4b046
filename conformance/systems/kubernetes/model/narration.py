"""Describes the steps of a counterexample of an example cluster in English.

The explorer reports a path as states and messages. `narrate` turns each step into a sentence such as "controller-manager
observes the deletion of pod web-1; then creates pod web-2". It finds the writes by comparing the stored objects before and
after the step, and words them with `objects.sentences`.
"""

import json
from collections.abc import Callable, Iterator, Sequence
from typing import Any
from urllib.parse import unquote

from kubeproof.conformance.explore.system import Action, Event, Local, Message, Narrated
from kubeproof.conformance.run.text.english import join_with_and
from kubeproof.conformance.systems.kubernetes.model.api import MAINTENANCE, Api, Got, Sent, Stored
from kubeproof.conformance.systems.kubernetes.model.informers import BREAK, SEE, START
from kubeproof.conformance.systems.kubernetes.model.lazy_delivery import After
from kubeproof.conformance.systems.kubernetes.model.programs import API, DELAYED_SUFFIX, Answered, Asked, Programs, Suspended
from kubeproof.conformance.systems.kubernetes.model.users import Clock
from kubeproof.conformance.systems.kubernetes.objects import sentences
from kubeproof.conformance.systems.kubernetes.objects.sentences import Clause, Target
from kubeproof.impl.apiserver.messages import Response

_ACTORS = {"manager": "controller-manager", API: "the API server", "user": "a user"}
_EVENTS = {
    START: "starts, and lists its objects",
    "lead": "becomes leader, and lists its objects",
    "crash": "crashes",
    BREAK: "loses a watch, and lists again",
    "tick": "handles what is due after a wait",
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
"""The description of each event, for steps that have no request to report."""


def narrate(
    system: Programs,
    path: Sequence[tuple[tuple[Local, ...], Action]],
    busy: Callable[[Suspended], str] = lambda _: "sends a request that is delayed",
) -> list[Narrated]:
    """Describe each step of a path. `busy` supplies the words for a component that stops between two requests."""
    return [Narrated(system.names[action.component], _describe_step(system, before, action, busy)) for before, action in path]


def _describe_step(system: Programs, before: tuple[Local, ...], action: Action, busy: Callable[[Suspended], str]) -> str:
    name = system.names[action.component]
    component, event, _ = action.taken[0]
    assert isinstance(event, Event)
    if event.name == "pause" and event.argument:
        return f"{_name_actor(str(event.argument))} is paused, and its Lease expires"
    if isinstance(clock := system.programs[component], Clock):
        return f"the clock advances by {clock.step_s} s"
    actor = "a user" if isinstance(event.argument, Sent) else _name_actor(name)
    observed = _describe_deliveries(before[component], event)
    writes = [*_describe_writes(system, before, action)]
    if event.name == "restore":
        return sentences.compose_sentence("an administrator restores a backup that lacks the last write; this restore", writes)
    final_state = next(local_step.step.state for local_step in reversed(action.taken) if local_step.component == component)
    clauses = [f"observes {observed}"] if observed else []
    if writes:
        clauses.append(sentences.compose_sentence("", writes).strip())
    if isinstance(final_state, Suspended):
        clauses.append(busy(final_state))
    elif event.name == "request without an answer":
        clauses.append("gets no response")
    elif not writes and event.name != SEE:
        clauses.append(_describe_event(event))
    if overtaken := _find_overtaken(action):
        return f"{actor} sends {overtaken.method} {overtaken.url}, and another client overtakes it. The API server {clauses[-1]}"
    return f"{actor} {'; then '.join(clauses) or 'observes a change'}"


def _find_overtaken(action: Action) -> Sent | None:
    """Return the request of a step between whose read and write the requests of another client are served."""
    for _, cause, _ in action.taken:
        sent = cause.body.request if isinstance(cause, Message) and isinstance(cause.body, Asked) else None
        if isinstance(sent, Sent) and sent.meanwhile and sent.method != "POST":
            return sent
    return None


def _name_actor(name: str) -> str:
    kind, _, number = name.partition(" ")
    return f"{_ACTORS.get(kind, kind)}-{number}" if number.isdigit() else _ACTORS.get(name, name)


def _describe_event(event: Event) -> str:
    name = event.name.removesuffix(DELAYED_SUFFIX)
    argument = event.argument
    if name.startswith("cache sees a write") and isinstance(argument, tuple):
        return (
            f"number {argument[0] + 1}, which lags, receives write {argument[1] + 1}{' again' if name.endswith('again') else ''}"
        )
    return _EVENTS.get(name, f"takes the step `{name}`, and writes nothing")


def _describe_deliveries(state: Any, event: Event) -> str:
    """Describe the watch events that a component observes in a step."""
    pending = getattr(state, "pending", ())
    if isinstance(event.argument, After):
        delivered = [change for queue, count in zip(pending, event.argument.changes, strict=True) for change in queue[:count]]
    else:
        delivered = [pending[event.argument][0]] if event.name.removesuffix(DELAYED_SUFFIX) == SEE and pending else []
    nouns = {"ADDED": "the creation", "MODIFIED": "a change", "DELETED": "the deletion"}
    return join_with_and(
        f"{nouns[delivery.type]} of {sentences.format_kind_and_name(json.loads(delivery.text))}"
        if delivery.type in nouns
        else "the end of a watch"
        for delivery in delivered
    )


def _describe_writes(system: Programs, before: tuple[Local, ...], action: Action) -> Iterator[Clause]:
    """Yield every change of a stored object, every rejected write, and the reads of a step that has neither."""
    api_index = system.names.index(API)
    api = system.programs[api_index]
    state = before[api_index]
    assert isinstance(api, Api)
    writes: list[Any] = []
    reads: list[Any] = []
    for component, cause, step in action.taken:
        if component != api_index or not isinstance(state, Stored) or not isinstance(step.state, Stored):
            continue
        writes += _describe_changes(api, state, step.state)
        sent = cause.body.request if isinstance(cause, Message) and isinstance(cause.body, Asked) else None
        response = next((message.body.answer for message in step.sends if isinstance(message.body, Answered)), None)
        if isinstance(sent, Sent) and isinstance(response, Got):
            if sent.method == MAINTENANCE:
                writes.append(Clause("run", Target("", f"`{sent.url}`"), "on the API server"))
            elif sent.method == "GET":
                reads.append(Clause("read", Target("", unquote(sent.url)), f"(status {response.code})"))
            elif response.code >= 400 or step.state == state:
                writes += filter(
                    None, [sentences.describe_write_request(sent.to_request(), Response(response.code, response.body))]
                )
        state = step.state
    yield from writes or reads


def _describe_changes(api: Api, before: Stored, after: Stored) -> Iterator[Clause]:
    """Yield the changes between two states, write by write where the state keeps them apart."""
    is_longer = not api.is_normalized and len(after.log) > len(before.log)
    logs = [after.log[:length] for length in range(len(before.log) + 1, len(after.log) + 1)] if is_longer else [after.log]
    old = _replay_log(api, before.log)
    for log in logs:
        new = _replay_log(api, log)
        for key in old | new:
            if old.get(key) != new.get(key):
                old_object, new_object = (json.loads(text) if text else None for text in (old.get(key), new.get(key)))
                is_object = "name" in (new_object or old_object or {}).get("metadata", {})
                yield (
                    sentences.describe_object_change(old_object, new_object)
                    if is_object
                    else Clause("update", Target("", key.removeprefix("/registry/")))
                )
        old = new


def _replay_log(api: Api, log: Sequence[Sequence[tuple[str, str | None]]]) -> dict[str, str | None]:
    return {**api.first, **{key: data for changes in log for key, data in changes}}
