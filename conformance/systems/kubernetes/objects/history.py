"""The history of an execution, as rules read it, and the declaration of rules.

A controller acts on a cache that may be stale. So most rules accept a write that any `recent` state of the store justifies.
Where a controller must ask the API server first, they accept only the `fresh` states.
"""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, controller, is_deleted, name, namespace, uid
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.view import View
from kubeproof.impl.cloud import Cloud
from kubeproof.impl.node import Machine

DEFAULT = "default"
RESPONSE = "response"
"""Rules about it are checked on the Outcome of each request of the user that is not forbidden."""
CLOUD, CONVERGED, FORBIDDEN = "cloud", "converged", "forbidden"
"""What rules are checked on, besides the writes of a kind: a change in the cloud, the state in which nothing is due, and the
Outcome of a request that must not change anything."""
WRITE = "write"
"""Stands for the writes of all kinds."""


class Objects:
    """A state of the store. Kinds are named by their plural."""

    def __init__(self, kinds: Mapping[str, Mapping[tuple[str, str], Object]] = {}) -> None:
        self._kinds = kinds

    def all(self, kind: str) -> list[Object]:
        """Return the objects of a kind, in the order of their creation."""
        return [*self._kinds.get(kind, {}).values()]

    def get(self, kind: str, its_name: str, its_namespace: str = DEFAULT) -> Object | None:
        """Return the object with a name. The namespace does not matter for kinds that have none."""
        objects = self._kinds.get(kind, {})
        return objects.get((its_namespace, its_name)) or objects.get(("", its_name))

    def with_uid(self, kind: str, its_uid: str) -> Object | None:
        """Return the object with a UID."""
        return next((value for value in self.all(kind) if uid(value) == its_uid), None)

    def controlled(self, kind: str, owner: str) -> list[Object]:
        """Return the objects of a kind that the owner with a UID controls."""
        return [value for value in self.all(kind) if controller(value) == owner]

    def within(self, its_namespace: str) -> list[Object]:
        """Return the objects of all kinds in a namespace."""
        return [value for kind in self._kinds for value in self.all(kind) if namespace(value) == its_namespace]

    def without(self, kind: str, values: Sequence[Object]) -> Objects:
        """Return the state without some objects of a kind."""
        return Objects({**self._kinds, kind: {key: value for key, value in self._kinds[kind].items() if value not in values}})

    def after(self, write: Write) -> Objects:
        """Return the state after a write."""
        objects, key = dict(self._kinds.get(write.kind, {})), (namespace(write.value), name(write.value))
        if write.new is None:
            del objects[key]
        else:
            objects[key] = write.new
        return Objects({**self._kinds, write.kind: objects})


class Write(NamedTuple):
    """The change of an object by a request. `old` is None if the object is new, and `new` is None if it is removed.

    `actor` is the name of a controller, of a process that has none, or "user".
    """

    actor: str
    kind: str
    old: Object | None
    new: Object | None
    request: Request
    revision: int = 0

    @property
    def value(self) -> Object:
        """The object as it was last."""
        value = self.new or self.old
        assert value is not None
        return value

    @property
    def creates(self) -> bool:
        """Whether the object is new."""
        return self.old is None

    @property
    def deletes(self) -> bool:
        """Whether the deletion of the object begins."""
        return not is_deleted(self.old) and is_deleted(self.new)

    @property
    def body(self) -> Any:
        """The body of the request."""
        return json.loads(self.request.body or "{}")


class Outcome(NamedTuple):
    """A request, with the status code and the body of its response, and whether it has changed the store."""

    request: Request
    code: int
    has_written: bool
    body: Any


@dataclass(slots=True)
class History:
    """The store, the cloud and the machines of an execution.

    `states` has every state of the store, and `writes` the write and the time that led to each but the first.
    """

    now: float
    cloud: Cloud
    machines: dict[str, Machine]
    states: list[Objects] = field(default_factory=lambda: [Objects()])
    writes: list[tuple[Write, float]] = field(default_factory=list)
    views: dict[str, View] = field(default_factory=dict)
    """The cache of each controller manager."""
    responses: tuple[Any, ...] = ()
    """The bodies of the responses to the user."""
    observed: int = 0
    """The number of the latest state that all caches have had."""
    read: int = 0
    """The number of the state at the actor's first request in its present pass."""
    is_cache_behind: bool = False
    """Whether writes do not reach the watch cache of the API server."""

    @property
    def objects(self) -> Objects:
        """The present state."""
        return self.states[-1]

    @property
    def before(self) -> Objects:
        """The state before the latest write."""
        return self.states[-2]

    @property
    def recent(self) -> list[Objects]:
        """The states that a cache may have."""
        return self.states[self.observed :]

    @property
    def recent_writes(self) -> list[Write]:
        """The writes that a cache may lack."""
        return [write for write, _ in self.writes[self.observed :]]

    @property
    def fresh(self) -> list[Objects]:
        """The states that the actor of the latest write may have read from the API server."""
        return self.states[self.read : -1]

    def versions(self, kind: str, its_uid: str) -> list[Object]:
        """Return the versions of an object that a cache may have."""
        found = (state.with_uid(kind, its_uid) for state in self.recent)
        return [*{id(value): value for value in found if value}.values()]

    def add(self, write: Write) -> None:
        """Note a write."""
        self.states.append(self.objects.after(write))
        self.writes.append((write, self.now))


class Rule(NamedTuple):
    """A property. `holds` returns None where it does not apply, so that a script which never tests it is noticed."""

    id: str
    sentence: str
    kinds: tuple[str, ...]
    holds: Callable[[Any, History], bool | None]


def on(*kinds: str) -> Callable[[Callable[[Any, History], bool | None]], Rule]:
    """Declare a rule that is checked after each write of these kinds, or with the call after each change in the CLOUD."""
    return lambda holds: Rule(holds.__name__, " ".join((holds.__doc__ or "").split()), kinds, holds)


def converged(holds: Callable[[History], bool | None]) -> Rule:
    """Declare a rule that is checked when the cluster has converged."""
    return Rule(holds.__name__, " ".join((holds.__doc__ or "").split()), (CONVERGED,), lambda _, history: holds(history))
