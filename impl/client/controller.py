"""Declares a controller: what it watches, how a change maps to keys, and how one key is reconciled.

For example: `Controller("ttl-after-finished-controller", (Watched(JOBS),), reconcile)`.

`reconcile(view, memory, key, now)` is a generator: it yields requests, is sent their responses, and returns a Next, or None if
there is nothing to remember or to wait for. It reads only the view, and writes only by requests (requests.py), so the same code
runs in a server, a simulation and the model checker. Time is in seconds (times.py).

A key is reconciled again when a change maps to it, after `after_s`, and with exponential backoff after a failure. It is not
reconciled before the view contains what its last step has written to the collections that it `expects`. But a controller
that `counts_creations` takes any new pod of the key for one of its own.
"""

from collections.abc import Callable, Generator, Hashable, Iterable
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.reports import Report
from kubeproof.impl.client.requests import PODS, Object, Resource
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.client.work_queue import ENDLESSLY, Retries
from kubeproof.impl.release import Behaviour, Release


class Change(NamedTuple):
    """An object before and after a change. `old` is None if it was created, and `new` if it was deleted; never both."""

    resource: Resource
    old: Object | None
    new: Object | None
    is_initial: bool = False
    """Whether the object is in the first list of the process (isInInitialList)."""

    @property
    def value(self) -> Object:
        """Return the object as it was last observed."""
        value = self.old if self.new is None else self.new
        assert value is not None
        return value


class Next(NamedTuple):
    """The result of a reconcile, like controller-runtime's Result."""

    memory: Hashable = None
    """What the next step for this key is given. It must be hashable and immutable, since it is part of explored states."""
    after_s: float | None = None
    """The key is requeued after this time, even if nothing changes (RequeueAfter)."""
    has_failed: bool = False
    """Whether the key is requeued with exponential backoff."""
    report: Report | None = None
    """An Event about a failure that no request has shown. It is written only if the controller runs with its Events."""


class Remember(NamedTuple):
    """Puts a value into a collection of the view that no informer fills, where other workers find it. None removes it."""

    resource: Resource
    key: Key
    value: Object | None


class Enqueue(NamedTuple):
    """Adds a key to the queue of the first worker that has the name of this step's controller."""

    key: Hashable


class Failed(Exception):
    """Aborts a step. The key is requeued with exponential backoff, and keeps its memory."""


Work = Generator[Request, Response]
"""A part of a step, or a whole one after which there is nothing to remember and nothing to wait for."""
Step = Generator[Request, Response, Next | None]
Reporting = Generator[Request | Report | Remember | Enqueue, Any, Next | None]
"""A step that also yields reports, which become Events, or informs another worker. Each worker is declared as a `Controller`."""
Keys = Callable[[View, Change], Iterable[Hashable]]
"""The keys on whose steps a change may have an effect. The view has the change already."""


def own_key(_view: View, change: Change) -> Iterable[Key]:
    """Return the key of the changed object itself."""
    return (key_of(change.value),)


class Watched(NamedTuple):
    """A collection that a controller watches. `selector` is a query that omits some of its objects."""

    resource: Resource
    keys: Keys = own_key
    selector: str = ""


def no_keys(_view: View, _change: Change) -> Iterable[Hashable]:
    """Map a change to no key, for a collection that steps read but are not triggered by."""
    return ()


class Controller(NamedTuple):
    """A controller's declaration. Settings, such as periods, are arguments of the function that creates it."""

    name: str
    """The name of its service account."""
    watches: tuple[Watched, ...]
    reconcile: Callable[[View, Any, Any, float], Step | Work | Reporting]
    """It is given the view, the memory of the key (None at first), the key and the time."""
    starts: tuple[Hashable, ...] = ()
    """The keys that are reconciled at the start, such as that of a periodic pass, which continues by `after_s`."""
    custom: Callable[[View], Iterable[Watched]] = lambda _view: ()
    """Returns the custom resources to watch. A controller that has any must watch their definitions, too."""
    expects: tuple[Resource, ...] | None = None
    """The collections in which it waits for its own writes before it reconciles the same key again. None means all."""
    retries: Retries = ENDLESSLY
    batching_s: Callable[[Change, Hashable, float], float] = lambda _change, _key, _now: 0
    """Returns how long a key waits after a change, for example so that one step handles the changes that follow, too."""
    ignores: Callable[[Change, Any], bool] = lambda _change, _memory: False
    """Returns whether a change that maps to a key does not queue it, because of the key's memory."""
    flag_name: str = ""
    """Its name in `--controllers`, if its service account is that of another controller."""
    consistent_in: tuple[Resource, ...] = ()
    """Further collections in which it waits for its own writes, in the releases that give it a ConsistencyStore."""
    shares_reads: Callable[[Release], bool] = lambda _release: False
    """Returns whether, in a release, the keys that are due together share the responses to their reads (batches.py)."""
    is_serial: bool = False
    """Whether it syncs only one key in each turn, so that its cache can receive the writes for that key before the next."""

    def find_awaited(self, release: Release) -> tuple[Resource, ...] | None:
        """Return the collections in which it waits for its own writes in a release. None means all."""
        if self.expects is not None and release.has(Behaviour.OWN_WRITES_AWAITED):
            return (*self.expects, *self.consistent_in)
        return self.expects

    def counts_creations(self, release: Release) -> bool:
        """Return whether it only waits for as many new pods as it has created, which need not be the same ones."""
        has_consistency_store = bool(self.consistent_in) and release.has(Behaviour.OWN_WRITES_AWAITED)
        return self.expects == (PODS,) and not has_consistency_store


def sent(request: Request) -> Generator[Request, Response, Object]:
    """Send a request that must succeed. Returns the object in the response. Raises Failed."""
    return _object(request, (yield request))


def sent_unless_gone(request: Request) -> Generator[Request, Response, Object | None]:
    """Send a request, and return the object in the response, or None if the object is deleted. Raises Failed."""
    response = yield request
    if response.code == 404:
        return None
    return _object(request, response)


def _object(request: Request, response: Response) -> Object:
    if response.code >= 400:
        raise Failed(f"{request.method} {request.path}: {response.code} {response.body.get('message', '')}")
    body: Object = response.body
    return body
