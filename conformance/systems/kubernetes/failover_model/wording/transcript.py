"""The machine-readable form of a failover counterexample: the `args` of each event in its Run file.

A `Step` lists the requests that reach the API server, a change of leader, and what is stale, in flight or running afterwards.
It says the same as the event's `sentence`, with the same names. Tools use it to draw a counterexample, or to replay it on
real components (`kubeproof replay --real`).

A counterexample of the search of failovers has the `system` `failover`. If the search had a `workload`, each event is one step
with the following `args`, of which the empty ones are omitted. Reports draw them, and `replay --real` follows them on real
components. A plain `replay` does not compare them.

- `objects`: The objects at the start. Only the first event has this.
- `requests`: The requests that reach the API server in this step. Each has `sender`, `controller`, `method`, `path`,
  `content_type`, `body` and `preconditions`, and the `code` of the response if the sender gets one. If the request has
  `changed` its target, `object` is the new state.
- `takeover`: The `old` holder of a `lease` loses it to the `new` one. The `cause` is `crash`, `pause` or `partition`.
- `in_flight`: The requests that are still delayed after the step.
- `stale`: The outdated `objects` of a `collection` that a `holder` has after the step. The holder is a process, a lagging API
  server (`replica`) or the `backup`. All other informers are up to date.
- `observed`: How many new pods of the same owner the sender's lagging watch delivers after its requests. The watch stops just
  before the next such pod.
- `stored`: The objects after the step.
- `containers`: The `pod`, `uid` and `node` of each container that runs after the step.

Generated names and uids are placeholders. The `resourceVersion` 2 stands for the current version of an object, and 1 for an
outdated one. Nodes and processes are numbered from 0 in the file, although results and `replay` print them from 1. The file
does not have the names of your nodes or images. The header's option `revision` is the version of the model in which the Run is
replayed, and is 1 if it is absent.

A search of your own files adds two `options`, so that the Run can be replayed without these files. `given` is your workload, as
the model has read it, and `invariants` has your invariants in the form that they have in kubeproof.toml.
"""

from collections.abc import Iterable, Mapping
from functools import lru_cache
from typing import Any, Literal

import msgspec
from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import KUBELET, NO_RESPONSE, Task
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import list_running_containers
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import TOKEN, Item
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP, State, select_stored
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.effects import Effect, Exchange
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.steps import Move
from kubeproof.conformance.systems.kubernetes.failover_model.wording.names import Names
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
    """The `requests` that reach the API server in a step, and what is delayed, running or stored after it.

    After its requests, the sender may have `observed` some new pods, although its cache remains stale.
    """

    requests: list[Request]
    objects: list[Object] = []
    takeover: Takeover | None = None
    in_flight: list[Request] = []
    stale: list[StaleCache] = []
    containers: list[Containers] = []
    stored: list[Object] = []
    observed: int = 0


def transcribe_move(names: Names, state: State, move: Move, is_first: bool) -> dict[str, Any]:
    """Return the fields of a move, given the names in the state before it. The first one of a path has the initial objects."""
    assert move.effect is not None
    names = names.include(state, move)
    process = names.name_mover(move)
    step = Step([_describe_exchange(names, process, move.task.kind, exchange) for exchange in move.effect.exchanges])
    step.observed = move.observed
    for removal in move.removals:
        step.requests += _describe_removal(names, removal)
    if is_first:
        step.objects = _rename_all(names, select_stored(state.items))
    if move.name in _CAUSES:
        step.takeover = Takeover(move.task.process, process, names.name_successor(move), _CAUSES[move.name])
    _add_state(step, names.follow(state, move), move.after)
    fields: dict[str, Any] = msgspec.to_builtins(step)
    return fields


def _add_state(step: Step, names: Names, state: State) -> None:
    for delay, holder in names.holders:
        if delay.is_in_flight:
            step.in_flight += [_describe_request(names, holder, delay.task.kind, request) for request in delay.items]
        elif delay.holder == BACKUP:
            step.stale.append(StaleCache(BACKUP, objects=_rename_all(names, delay.items)))
        else:
            step.stale.append(StaleCache(holder, delay.task.kind, delay.collection, _rename_all(names, delay.items)))
    for pod in _rename_all(names, list_running_containers(state.items)):
        step.containers.append(Containers(pod["metadata"]["name"], pod["metadata"]["uid"], pod["spec"]["nodeName"]))
    step.stored = _rename_all(names, select_stored(state.items))


def _describe_removal(names: Names, removal: Effect) -> list[Request]:
    node = next(item.node for item in removal.named[0])
    sender = names.name_process(Task(KUBELET, node=node))
    return [_describe_exchange(names, sender, KUBELET, exchange) for exchange in removal.exchanges]


def _describe_exchange(names: Names, sender: str, controller: str, exchange: Exchange) -> Request:
    request = _describe_request(names, sender, controller, exchange.request)
    if exchange.served.body is not NO_RESPONSE.body:
        request.code = exchange.served.code
    request.changed = exchange.has_changed
    if exchange.has_changed and exchange.served.after is not None:
        request.object = _rename_item(names, exchange.served.after)
    return request


def _describe_request(names: Names, sender: str, controller: str, item: Item) -> Request:
    value = _rename_item(names, item)
    body = value["body"]
    content_type = {name.lower(): header for name, header in value["headers"].items()}.get("content-type", "")
    return Request(sender, controller, value["method"], value["url"], content_type, body, _find_preconditions(body))


def _rename_all(names: Names, items: Iterable[Item]) -> list[Object]:
    return [_rename_item(names, item) for item in items]


def _rename_item(names: Names, item: Item) -> Any:
    return _apply_names(item, tuple(map(names.name_token, item.tokens)))


@lru_cache(1 << 12)
def _apply_names(item: Item, names: tuple[str, ...]) -> Any:
    """Return the value of an item whose tokens have these names. Most objects are the same in each step of a path."""
    return _rename(dict(zip(item.tokens, names, strict=True)), item.value)


def _rename(names: Mapping[str, str], value: Any, field: str = "") -> Any:
    """Replace the tokens in a JSON value. That of a pod is its uid, and also its name if the name is generated."""
    if isinstance(value, dict):
        return {_rename(names, name, "name"): _rename(names, child, name) for name, child in value.items()}
    if isinstance(value, list):
        return [_rename(names, child, field) for child in value]
    if not isinstance(value, str):
        return value
    if field != "name" and value.startswith("pod-") and TOKEN.fullmatch(value):
        return f"Pod:{names[value].rpartition('-')[2]}"
    return TOKEN.sub(lambda token: names.get(token[0], token[0]), value)


def _find_preconditions(body: Any) -> dict[str, str]:
    """Return the uid and the version that a body requires of its target."""
    if not isinstance(body, dict):
        return {}
    required = body.get("preconditions") or body.get("metadata") or {}
    return {name: required[name] for name in ("uid", "resourceVersion") if required.get(name)}
