"""The reference API server as a memoized function for the failover model: (request, object) -> (response, new object).

No webhook is installed, so the outcome of a request depends only on its target object; an eviction also depends on the
disruption budget, and the creation of a pod on a quota. `Api` therefore starts one server, and for each request stores these,
serves the request, and removes them again.
Pods and nodes are renumbered first, so that requests which differ only in these names are served once.
"""

from collections import Counter
from collections.abc import Sequence
from copy import deepcopy
from functools import cache, lru_cache
from random import Random
from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions
from kubeproof.conformance.systems.kubernetes.failover_model.setup.fidelity import Fidelity
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import LATEST, NOW, Item, keep_status, normalize_stored
from kubeproof.conformance.systems.kubernetes.model.objects import ACCOUNT, DEFAULT
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.bugs import Bugs
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.registry.daemon_set import DAEMON_SET
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.apiserver.webhook_calls import Webhooks
from kubeproof.impl.client.requests import CRON_JOBS, Object, collection_of
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.impl.store.records import Event, EventType
from kubeproof.impl.store.requests import DeleteRangeRequest, PutRequest

NEW_POD_TOKEN = "pod-999"
"""The provisional token of the pod that a request creates."""
EVICTION_PATH = "/eviction"
_WITH_SHORT_STATUS = {"replicasets": "ReplicaSet", "deployments": "Deployment"}


class Served(NamedTuple):
    """The code and the body of a response, and the object after the request; None if there is none."""

    code: int
    body: Item
    after: Item | None

    def to_response(self) -> Response:
        """Return the response for the client."""
        return Response(self.code, self.body.value)


def intern_request(request: Request, *, keeps_counts: bool = False) -> Item:
    """Return a request as an item. Its key is that of its target, which has no name yet if the server generates one."""
    return _intern_request(request.method, request.path, request.url, tuple(request.headers.items()), request.body, keeps_counts)


@lru_cache(1 << 14)
def _intern_request(
    method: str, path: str, url: str, headers: tuple[tuple[str, str], ...], content: bytes, keeps_counts: bool
) -> Item:
    resource, namespace = collection_of(path)
    body = msgspec.json.decode(content) if content else None
    if body and method == "PUT" and path.endswith("/status") and resource != CRON_JOBS and not keeps_counts:
        body = reductions.drop_unread_counts(body)
    name = path.removeprefix(resource.path(namespace)).strip("/").partition("/")[0]
    name = name or (body or {})["metadata"].get("name", "")
    return Item.intern({"method": method, "url": url, "headers": dict(headers), "body": body, "key": f"{resource.plural}/{name}"})


def rebuild_request(item: Item) -> Request:
    """Return the request that an item stands for."""
    value = item.value
    body = b"" if value["body"] is None else msgspec.json.encode(value["body"])
    return Request.to(value["method"], value["url"], value["headers"], body)


def make_storage_key(item: Item) -> str:
    """Return the key of an object in etcd."""
    namespace = "" if item.collection == "nodes" else f"{DEFAULT}/"
    return f"/registry/{item.collection}/{namespace}{item.name}"


def _to_stored(value: Object) -> Object:
    """Return an object as etcd has it. Of the kinds of the model, only a DaemonSet differs from what clients get."""
    return DAEMON_SET.strategy.stored(deepcopy(value)) if value["kind"] == "DaemonSet" else value


class Api(Alone):
    """Serves requests about single objects. The entry points are `serve`, `evict` and `admit`, which are memoized."""

    def __init__(self, bugs: Bugs, fidelity: Fidelity, release: Release = DEFAULT_RELEASE) -> None:
        self._fidelity = fidelity
        self._events: list[Event] = []
        super().__init__(lambda: timestamp(NOW), Random(0), bugs=bugs, settings=Settings(release=release))
        self.handle(ACCOUNT.to_request())
        self.serve = cache(self._serve_renamed)
        self._by_shape = cache(self._serve_uncached)
        self._shortened = cache(self._shorten_status)
        self.evict = cache(self._evict)
        self.admit = cache(self._admit)

    def context(self, webhooks: Webhooks = Webhooks.SKIPPED) -> Context:
        """Give each request the same random numbers, so that its outcome does not depend on earlier ones."""
        return Context(timestamp(NOW), Random(0), webhooks=webhooks)

    def after_write(self, events: Sequence[Event]) -> None:
        """Keep the events."""
        super().after_write(events)
        self._events += events

    def _serve_renamed(self, request: Item, before: Item | None, token: str) -> Served:
        """Serve a request under canonical tokens, and translate the result back. A pod that it creates gets `token`."""
        if self._fidelity.has_short_statuses:
            request = self._shortened(request)
        aliases = {token: NEW_POD_TOKEN}
        counts = Counter[str]()
        tokens = before.tokens + request.tokens if before else request.tokens
        for mentioned in dict.fromkeys(tokens):
            kind = mentioned.partition("-")[0]
            aliases[mentioned] = f"{kind}-{counts[kind]}"
            counts[kind] += 1
        code, body, after = self._by_shape(request.rename(aliases), before and before.rename(aliases))
        back = {new: old for old, new in aliases.items()}
        return Served(code, body.rename(back), after and after.rename(back))

    def _shorten_status(self, request: Item) -> Item:
        """Return the write of a status with only what a state keeps of it. Many such requests then become the same."""
        value = request.value
        kind = _WITH_SHORT_STATUS.get(request.key.partition("/")[0])
        if kind is None or value["method"] != "PUT" or not value["url"].endswith("/status"):
            return request
        body = value["body"]
        return Item.intern(value | {"body": body | {"status": keep_status(body | {"kind": kind}, self._fidelity)}})

    def _serve_uncached(self, request: Item, before: Item | None) -> Served:
        code, body, changed = self._handle(request, [before] if before else [])
        assert len(changed) < 2, f"a request has changed several objects: {request.value['url']}"
        return Served(code, body, next(iter(changed.values()), before))

    def _evict(self, request: Item, pod: Item, budget: Item) -> tuple[Served, Item | None]:
        """Serve an eviction, and also return the pod's budget after it."""
        code, body, changed = self._handle(request, [budget, pod])
        return Served(code, body, changed.get(make_storage_key(pod), pod)), changed.get(make_storage_key(budget), budget)

    def _admit(self, request: Item, quota: Item) -> Item | Served:
        """Return the quota after it is charged for a new pod, or else the rejection."""
        code, body, changed = self._handle(request, [quota])
        if code >= 400:
            return Served(code, body, None)
        return changed.get(make_storage_key(quota)) or quota

    def _handle(self, request: Item, objects: Sequence[Item]) -> tuple[int, Item, dict[str, Item | None]]:
        """Store the objects, the last of which is the target, serve the request, and empty the store again.

        Return the code and the body of the response, and each changed object by its key in etcd.
        """
        for item in objects:
            value = item.value | {"metadata": item.value["metadata"] | {"resourceVersion": ""}}
            self.access_store(PutRequest(make_storage_key(item).encode(), msgspec.json.encode(_to_stored(value))))
        self._events.clear()
        version = f'"resourceVersion": "{self.store.store.revision}"'
        response = self.handle(rebuild_request(Item(request.text.replace(LATEST, version))))
        token = objects[-1].uid if objects else NEW_POD_TOKEN
        changed = {
            event.kv.key.decode(): None
            if event.type is EventType.DELETE
            else self._normalize(msgspec.json.decode(event.kv.value), token)
            for event in self._events
        }
        for key in {*changed, *map(make_storage_key, objects)}:
            self.access_store(DeleteRangeRequest(key.encode()))
        is_status = response.body["kind"] == "Status"
        return response.code, Item.intern(response.body) if is_status else self._normalize(response.body, token), changed

    def _normalize(self, value: Object, token: str) -> Item:
        if "templateGeneration" in value.get("spec", ()):
            value = DAEMON_SET.strategy.served(value)
        return normalize_stored(value, token, self._fidelity)
