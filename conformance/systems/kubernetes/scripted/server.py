"""The API server of an execution, with its store."""

from __future__ import annotations

import json
from collections.abc import Callable, Sequence
from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.host.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.writes import Write, actor_of
from kubeproof.conformance.systems.kubernetes.scripted.script import Script
from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.service_addresses import repair
from kubeproof.impl.apiserver.bootstrap import bootstrap
from kubeproof.impl.apiserver.bugs import NO_BUGS
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.server import ApiServer
from kubeproof.impl.apiserver.webhook_calls import Calls, Webhooks
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.store import Server
from kubeproof.impl.store.records import Event, EventType
from kubeproof.impl.store.requests import Request as StoreRequest

BOOTSTRAP = Request("POST", "", headers={"user-agent": "kube-apiserver"})
REPAIR = BOOTSTRAP._replace(path="/repair")
"""Stands for a run of the loop that frees unused cluster IPs and node ports."""


class Api:
    """Serves requests, and adds their writes to a history.

    `before_access` is called before each read and each compare-and-swap of a request that writes, and may send other requests.
    `after_write` is called with each change of an object. The store begins with the `transactions` of an earlier execution.
    """

    def __init__(
        self,
        history: History,
        script: Script,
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
        self._server = ApiServer(caches, bugs=NO_BUGS, access=script.access)
        self._webhooks = script.webhooks
        self._unobserved: list[Event] = []

    def bootstrap(self) -> None:
        """Create the objects that every cluster has."""
        storage.run(bootstrap(self._server, self._context()), lambda asked: self._respond(BOOTSTRAP, asked))

    def handle(self, request: Request) -> Response:
        """Serve a request."""
        self._observe()
        if request is REPAIR:
            storage.run(repair(self._context()), lambda asked: self._respond(request, asked))
            return Response(200, {})
        return storage.run(self._server.handle(request, self._context()), lambda asked: self._respond(request, asked))

    def _context(self) -> Context:
        webhooks = Webhooks.CALLED if self._webhooks else Webhooks.SKIPPED
        return Context(timestamp(self._history.now), self._random, libraries=LIBRARIES, webhooks=webhooks)

    def _observe(self) -> None:
        if self._unobserved and not self._history.is_cache_behind:
            events, self._unobserved = self._unobserved, []
            self._server.caches.observe(events, self._store.store.revision)

    def _respond(self, request: Request, asked: StoreRequest | Calls) -> Any:
        """Return the response or the error of the store, or the results of webhooks."""
        if isinstance(asked, Calls):
            assert self._webhooks is not None
            return [*map(self._webhooks, asked)]
        if request.method != "GET":
            self._before_access(request)
        applied = self._store.do(asked, 0)
        if applied.events:
            self.transactions.append(asked)
            self._unobserved += applied.events
            self._observe()
        for event in applied.events:
            if write := self._write(request, event):
                self._history.add(write)
                self._after_write(write)
        return applied.answer

    def _write(self, request: Request, event: Event) -> Write | None:
        """Return the change of an object. The records of allocated addresses are no objects."""
        _, _, folder, *namespace, name = event.kv.key.decode().split("/")
        kind = folder.partition(".")[0]  # that of a custom kind ends with its API group
        old = self._history.objects.get(kind, name, "".join(namespace))
        new = None if event.type is EventType.DELETE else json.loads(event.kv.value)
        if new is not None:
            if "kind" not in new:
                return None
            new["metadata"]["resourceVersion"] = str(event.kv.mod_revision)
            new["metadata"].pop("managedFields", None)
        actor = actor_of(request.headers["user-agent"])
        return Write(actor, kind, old, new, request, event.kv.mod_revision, self._history.now) if old or new else None
