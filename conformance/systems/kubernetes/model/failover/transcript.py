"""The machine-readable form of a failover counterexample: the `args` of each event in its Run file.

A `Step` lists the requests that reach the API server, a change of leader, and what is stale, in flight or running afterwards.
It says the same as the sentences of `narration`, with the same names. Tools use it to draw a counterexample, or to replay it on
real components (`kubeproof replay --real`). docs/run-format.md describes the fields.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable
from typing import Any, Literal

import msgspec
from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.model.failover import faults
from kubeproof.conformance.systems.kubernetes.model.failover.effects import Effect, Exchange
from kubeproof.conformance.systems.kubernetes.model.failover.items import TOKEN, Item
from kubeproof.conformance.systems.kubernetes.model.failover.state import (
    BACKUP,
    CURRENT,
    FORMER,
    NETWORK,
    Delay,
    State,
    select_stored,
)
from kubeproof.conformance.systems.kubernetes.model.failover.steps import Move
from kubeproof.conformance.systems.kubernetes.model.failover.syncs import KUBELET, NO_RESPONSE, Task
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import list_running_containers
from kubeproof.impl.client.requests import Object

Cause = Literal["crash", "pause", "partition"]
_CAUSES: dict[str, Cause] = {
    faults.CRASH: "crash",
    faults.PAUSE: "pause",
    faults.PARTITION: "partition",
    faults.MACHINE: "partition",
    faults.REPLACE: "partition",
}


class Request(Struct, omit_defaults=True):
    """A request of the `controller` in the process `sender`. Without a `code`, the sender has got no response.

    If it has `changed` its target, `object` is the target afterwards, or None if that no longer exists.
    """

    sender: str
    controller: str
    method: str
    path: str
    content_type: str = ""
    body: Any = None
    preconditions: dict[str, str] = {}
    code: int | None = None
    changed: bool = False
    object: Object | None = None


class StaleCache(Struct, omit_defaults=True):
    """The older `objects` of a `collection` that a process, a lagging API server (`replica`) or a `backup` has."""

    holder: str
    controller: str = ""
    collection: str = ""
    objects: list[Object] = []


class Takeover(Struct):
    """The `old` leader loses its Lease to the `new` one."""

    lease: str
    old: str
    new: str
    cause: Cause


class Containers(Struct):
    """The running containers of a pod."""

    pod: str
    uid: str
    node: str


class Step(Struct, omit_defaults=True):
    """The `requests` that reach the API server in a step, and what is delayed, running or stored after it."""

    requests: list[Request]
    objects: list[Object] = []
    takeover: Takeover | None = None
    in_flight: list[Request] = []
    stale: list[StaleCache] = []
    containers: list[Containers] = []
    stored: list[Object] = []


class Transcript:
    """Describes the moves of one path. The functions return the current names of a task's process and of a token."""

    def __init__(self, name_process: Callable[[Task, str], str], name_token: Callable[[str], str]) -> None:
        self._name_process = name_process
        self._name_token = name_token
        self._is_first = True
        self._senders: dict[str, str] = {}
        """The process that has last delayed a request, for each kind of task. It may have exited since."""

    def start_step(self, state: State, move: Move, process: str) -> Step:
        """Describe what a move of a process does. The tokens have the names of the state before it."""
        assert move.effect is not None
        process = self._rename(process)
        sender = self._senders[move.task.kind] if move.holder == NETWORK else process
        step = Step([self._describe_exchange(sender, move.task.kind, exchange) for exchange in move.effect.exchanges])
        for removal in move.removals:
            step.requests += self._describe_removal(removal)
        if self._is_first:
            step.objects = self._rename_all(select_stored(state.items))
            self._is_first = False
        if move.name in _CAUSES:
            step.takeover = Takeover(move.task.process, process, self._name_process(move.task, CURRENT), _CAUSES[move.name])
        if move.begun is not None and move.begun.is_in_flight:
            self._senders[move.task.kind] = process
        return step

    def finish_step(self, step: Step, after: State) -> dict[str, Any]:
        """Add the state after a step, whose names the tokens now have, and return the fields."""
        for delay in after.delays:
            if delay.is_in_flight:
                for request in delay.items:
                    step.in_flight.append(self._describe_request(self._name_holder(delay), delay.task.kind, request))
            elif delay.holder == BACKUP:
                step.stale.append(StaleCache(BACKUP, objects=self._rename_all(delay.items)))
            else:
                cached = self._rename_all(delay.items)
                step.stale.append(StaleCache(self._name_holder(delay), delay.task.kind, delay.collection, cached))
        for pod in self._rename_all(list_running_containers(after.items)):
            step.containers.append(Containers(pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]["nodeName"]))
        step.stored = self._rename_all(select_stored(after.items))
        fields: dict[str, Any] = msgspec.to_builtins(step)
        return fields

    def _name_holder(self, delay: Delay) -> str:
        if delay.holder in (CURRENT, FORMER):
            return str(self._rename(self._name_process(delay.task, delay.holder)))
        return self._senders[delay.task.kind] if delay.holder == NETWORK else delay.holder

    def _describe_removal(self, removal: Effect) -> list[Request]:
        node = next(item.node for item in removal.named[0])
        sender = self._rename(self._name_process(Task(KUBELET, node=node), CURRENT))
        return [self._describe_exchange(sender, KUBELET, exchange) for exchange in removal.exchanges]

    def _describe_exchange(self, sender: str, controller: str, exchange: Exchange) -> Request:
        request = self._describe_request(sender, controller, exchange.request)
        if exchange.served.body is not NO_RESPONSE.body:
            request.code = exchange.served.code
        request.changed = exchange.has_changed
        if exchange.has_changed and exchange.served.after is not None:
            request.object = self._rename(exchange.served.after.value)
        return request

    def _describe_request(self, sender: str, controller: str, item: Item) -> Request:
        value = self._rename(item.value)
        body = value["body"]
        content_type = {name.lower(): header for name, header in value["headers"].items()}.get("content-type", "")
        return Request(sender, controller, value["method"], value["url"], content_type, body, _find_preconditions(body))

    def _rename_all(self, items: Iterable[Item]) -> list[Object]:
        return [self._rename(item.value) for item in items]

    def _rename(self, value: Any, field: str = "") -> Any:
        """Replace the tokens in a JSON value. That of a pod is its uid, and also its name if the name is generated."""
        if isinstance(value, dict):
            return {self._rename(name, "name"): self._rename(child, name) for name, child in value.items()}
        if isinstance(value, list):
            return [self._rename(child, field) for child in value]
        if not isinstance(value, str):
            return value
        if field != "name" and value.startswith("pod-") and TOKEN.fullmatch(value):
            return f"Pod:{self._name_token(value).rpartition('-')[2]}"
        return TOKEN.sub(lambda token: self._name_token(token[0]), value)


def _find_preconditions(body: Any) -> dict[str, str]:
    """Return the uid and the version that a body requires of its target."""
    if not isinstance(body, dict):
        return {}
    required = body.get("preconditions") or body.get("metadata") or {}
    return {name: required[name] for name in ("uid", "resourceVersion") if required.get(name)}
