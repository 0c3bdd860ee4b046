"""How a controller is declared: what it watches, how a change maps to keys, and one step for one key.

    CONTROLLER = Controller("replicaset-controller", (Watched(REPLICA_SETS), Watched(PODS, owner_keys)), reconcile)

`reconcile(view, memory, key, now)` is a generator: it yields requests, is sent their responses, and returns a Next, or None when
there is nothing to remember and nothing to wait for. It reads the view, and writes by requests (requests.py) alone. Time is in
seconds (times.py). A step runs again when a change maps to its key, after `after_s`, and after a failure with growing delays; it
does not run before the view shows what the last step for this key has written.
"""

from __future__ import annotations

from collections.abc import Callable, Generator, Hashable, Iterable
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.reports import Report
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Key, View, key_of


class Change(NamedTuple):
    """An object before and after a change: `old` is None if it is new, `new` is None if it is gone."""

    resource: Resource
    old: Object | None
    new: Object | None

    @property
    def value(self) -> Object:
        """The object as it was seen last."""
        value = self.old if self.new is None else self.new
        assert value is not None
        return value


class Next(NamedTuple):
    """The end of a step. `memory` is what the next step for the key is given; it must be hashable and immutable."""

    memory: Hashable = None
    after_s: float | None = None
    """Run again after so many seconds, even if nothing changes."""
    has_failed: bool = False
    """Run again with growing delays: 5 ms at first."""


class Failed(Exception):
    """Ends a step that cannot go on. It runs again with growing delays, with the same memory."""


Work = Generator[Request, Response, None]
"""A part of a step, or a whole one after which there is nothing to remember and nothing to wait for."""
Step = Generator[Request, Response, Next | None]
Reporting = Generator[Request | Report, Any, Next | None]
"""A step that also yields reports, which become Events."""
Keys = Callable[[View, Change], Iterable[Hashable]]
"""The keys on whose steps a change may have an effect. The view has the change already."""


def own_key(_view: View, change: Change) -> Iterable[Key]:
    """The key of the changed object itself."""
    return (key_of(change.value),)


def owner_keys(kind: str) -> Keys:
    """The keys of the owners that control the object, or have controlled it, if they are of a kind."""

    def keys(_view: View, change: Change) -> Iterable[Key]:
        found: dict[Key, None] = {}
        for value in (change.old, change.new):
            for owner in (value or {"metadata": {}})["metadata"].get("ownerReferences") or ():
                if owner.get("controller") and owner["kind"] == kind:
                    found[Key(change.value["metadata"].get("namespace", ""), owner["name"])] = None
        return found

    return keys


class Watched(NamedTuple):
    """A collection that a controller sees. `selector` is a query that leaves some of its objects out."""

    resource: Resource
    keys: Keys = own_key
    selector: str = ""


def no_keys(_view: View, _change: Change) -> Iterable[Hashable]:
    """For what a step reads without being called when it changes."""
    return ()


class Controller(NamedTuple):
    """`name` is that of its service account. Settings, such as periods, are arguments of the function that makes it."""

    name: str
    watches: tuple[Watched, ...]
    reconcile: Callable[[View, Any, Any, float], Step | Work | Reporting]
    """Is given the view, the memory of the key (None at first), the key and the time."""
    starts: tuple[Hashable, ...] = ()
    """Keys whose step runs at the start, such as that of a periodic pass, which goes on by `after_s`."""
    custom: Callable[[View], Iterable[Watched]] = lambda _view: ()
    """What it watches of the kinds that users define. It must watch their definitions, too."""


def sent(request: Request) -> Generator[Request, Response, Object]:
    """Send a request that must succeed. Returns the object in the response. Raises Failed."""
    return _object(request, (yield request))


def sent_unless_gone(request: Request) -> Generator[Request, Response, Object | None]:
    """Send a request about an object that may be gone. Returns the object in the response, None if it is. Raises Failed."""
    response = yield request
    if response.code == 404:
        return None
    return _object(request, response)


def _object(request: Request, response: Response) -> Object:
    if response.code >= 400:
        raise Failed(f"{request.method} {request.path}: {response.code} {response.body.get('message', '')}")
    body: Object = response.body
    return body
