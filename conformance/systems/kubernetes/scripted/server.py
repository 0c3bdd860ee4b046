"""The API server of an execution, with its store."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from random import Random

from kubeproof.conformance.systems.kubernetes.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.scripted.history import History, Write
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import NO_BUGS
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.store import Server, StoreError
from kubeproof.impl.store.records import Event, EventType
from kubeproof.impl.store.requests import Request as StoreRequest
from kubeproof.impl.store.requests import Response as StoreResponse

BOOTSTRAP = Request("POST", "", headers={"user-agent": "kube-apiserver"})


def actor_of(request: Request) -> str:
    """Return the controller that sends a request, or the process if it has none. All kubelets are "kubelet"."""
    agent = request.headers["user-agent"]
    return "kubelet" if agent.startswith("kubelet/") else agent.rpartition("/")[2]


class Api:
    """Serves requests, and adds their writes to a history.

    `before_access` is called before each read and each compare-and-swap of a request that writes, and may send other requests.
    `after_write` is called with each change of an object. The store begins with the `transactions` of an earlier execution.
    """

    def __init__(
        self,
        history: History,
        access: Access,
        transactions: Sequence[StoreRequest],
        before_access: Callable[[Request], None],
        after_write: Callable[[Write], None],
    ) -> None:
        self._history, self._before_access, self._after_write = history, before_access, after_write
        self._store, self._random = Server.alone(), Random(len(transactions))
        self.transactions = [*transactions]
        """Those that have changed the store."""
        for transaction in transactions:
            self._store.do(transaction, 0)
        caches = storage.run(storage.WatchCaches.start(bugs=NO_BUGS), lambda request: self._store.do(request, 0).answer)
        self._server = ApiServer(caches, bugs=NO_BUGS, access=access)

    def bootstrap(self) -> None:
        """Create the objects that every cluster has."""
        storage.run(bootstrap(self._server, self._context()), lambda asked: self._respond(BOOTSTRAP, asked))

    def handle(self, request: Request) -> Response:
        """Serve a request."""
        return storage.run(self._server.handle(request, self._context()), lambda asked: self._respond(request, asked))

    def _context(self) -> Context:
        return Context(timestamp(self._history.now), self._random, libraries=LIBRARIES)

    def _respond(self, request: Request, asked: StoreRequest) -> StoreResponse | StoreError:
        if request.method != "GET":
            self._before_access(request)
        applied = self._store.do(asked, 0)
        if applied.events:
            self.transactions.append(asked)
            self._server.caches.observe(applied.events, self._store.store.revision)
        for event in applied.events:
            if write := self._write(request, event):
                self._history.add(write)
                self._after_write(write)
        return applied.answer

    def _write(self, request: Request, event: Event) -> Write | None:
        """Return the change of an object. The records of allocated addresses are no objects."""
        path = event.kv.key.decode().split("/")[2:]
        kind, *namespace, name = path[1:] if "." in path[0] else path  # the keys of some kinds begin with their API group
        old = self._history.objects.get(kind, name, "".join(namespace))
        new = None if event.type is EventType.DELETE else json.loads(event.kv.value)
        if new is not None:
            if "kind" not in new:
                return None
            new["metadata"]["resourceVersion"] = str(event.kv.mod_revision)
            new["metadata"].pop("managedFields", None)
        return Write(actor_of(request), kind, old, new, request) if old or new else None
