"""Runs syncs of the reference on the objects of another cluster, and on the caches that its controllers may have had."""

import json
from collections import defaultdict, deque
from collections.abc import Callable, Hashable, Iterable, Mapping
from contextlib import suppress
from math import inf

from kubeproof.conformance.conform.cluster.trace.completion import complete, identify
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.rules.rule import Check
from kubeproof.conformance.systems.kubernetes.write_validation.effects import apply_patch
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import FAILURE, MOST_REQUESTS, parse_path
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Failed
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.view import Index, View, by_owner, key_of
from kubeproof.impl.release import Release

CACHES_MAX = 500
"""A write with more possible caches is not decided, unless one of the latest explains it."""
KEPT = ("namespace", "uid", "creationTimestamp", "generation", "resourceVersion")
"""An update need not repeat these."""


class StateView(View):
    """A cache with the objects of a state, in which some kinds may be of `stale` states. Queries may raise Unrecorded."""

    def __init__(self, release: Release, objects: Objects, stale: Mapping[str, Objects] = {}) -> None:
        super().__init__(release)
        self._present = objects
        self._stale = stale
        self._queries: dict[str, set[tuple[Index, Hashable]]] = defaultdict(set)

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        self._queries[resource.plural].add((_by_key, key))
        return self._stale.get(resource.plural, self._present).get(resource.plural, key[1], key[0])

    def all(self, resource: Resource) -> list[Object]:
        return self.select(resource, _by_nothing, None)

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        self._queries[resource.plural].add((index, value))
        try:
            values = self._stale.get(resource.plural, self._present).all(resource.plural)
        except Unrecorded:
            if index is by_owner:  # The garbage collector searches all kinds, only to choose how its deletion propagates.
                return []
            raise
        return sorted((each for each in values if value in index(each)), key=key_of)

    def hide_owners(self, kind: str) -> None:
        """Let the objects of a kind have no owners."""
        state = self._stale.get(kind, self._present)
        orphans = [value | {"metadata": value["metadata"] | {"ownerReferences": []}} for value in state.all(kind)]
        self._stale = {**self._stale, kind: state.include(kind, orphans)}

    def depends_on(self, write: Write) -> bool:
        """Whether a write concerns any query so far."""
        queries = self._queries.get(write.kind, ())
        return any(value in index(each) for index, value in queries for each in (write.old, write.new) if each)


def _by_key(value: Object) -> Iterable[Hashable]:
    return (key_of(value),)


def _by_nothing(_value: Object) -> Iterable[Hashable]:
    return (None,)


def search_caches(history: History, release: Release, check: Callable[[StateView], Check], current: str = "") -> Check:
    """Return True if a check of the latest write passes on some cache, or else its first mismatch, or None if there are too many.

    Each kind has a watch of its own, and may lack its writes since the last rest, except for the kind that is `current`. The
    search starts with the present state, and goes back over one write at a time. It skips the writes that the check has not read.
    """
    queue: deque[dict[str, int]] = deque([{}])
    queued = set()
    mismatch = None
    for _ in range(CACHES_MAX):
        numbers = queue.popleft()
        view = StateView(release, history.before, {kind: history.get_state(number) for kind, number in numbers.items()})
        if result := check(view):
            return True
        mismatch = result if mismatch is None else mismatch
        recent = enumerate(history.writes[history.observed : -1], history.observed)
        earlier = {
            write.kind: before
            for before, write in recent
            if write.kind != current and before < numbers.get(write.kind, inf) and view.depends_on(write)
        }
        for kind, number in earlier.items():
            older = numbers | {kind: number}
            if frozenset(older.items()) not in queued:
                queued.add(frozenset(older.items()))
                queue.append(older)
        if not queue:
            return mismatch
    return None


def list_intended(
    controller: Controller, view: View, key: Hashable, now: float, memory: Hashable = None, *, is_refused: bool = False
) -> list[Write]:
    """Return the writes of a sync, if each of them is accepted. If it `is_refused`, its creations and deletions are not."""
    writes: list[Write] = []
    steps = controller.reconcile(view, memory, key, now)
    with suppress(StopIteration, Failed, UnknownEffect):
        request = next(steps)
        for _ in range(MOST_REQUESTS):
            if not isinstance(request, Request):
                request = next(steps)
            elif is_refused and request.method in ("POST", "DELETE"):
                request = steps.send(Response(403, FAILURE))
            else:
                request = steps.send(_serve(request, view, now, writes))
    return writes


def _serve(request: Request, view: View, now: float, writes: list[Write]) -> Response:
    if request.path.count("/") <= (2 if request.path.startswith("/api/") else 3):
        raise Unrecorded("customresourcedefinitions")
    resource, key = parse_path(request.path)
    body = json.loads(request.body or b"{}")
    if request.method == "POST":
        metadata = body["metadata"]
        metadata["namespace"] = key.namespace
        metadata.setdefault("name", f"{metadata.get('generateName')}*")
        if view.get(resource, key_of(body)):
            return Response(409, FAILURE | {"reason": "AlreadyExists"})
        created = complete(resource.plural, body)
        identify(created, None, now)
        writes.append(Write("", resource.plural, None, created))
        return Response(201, created)
    old = view.get(resource, key)
    for write in writes:
        if write.kind == resource.plural and key_of(write.value) == key:
            old = write.new
    if old is None:
        return Response(404, FAILURE)
    if request.method == "GET":
        return Response(200, old)
    new = None
    if request.method == "PATCH":
        new = apply_patch(old, body)
    elif request.method == "PUT":
        kept = {field: old["metadata"][field] for field in KEPT if field in old["metadata"]}
        new = {field: old.get(field) for field in ("apiVersion", "kind")} | body | {"metadata": kept | body["metadata"]}
    writes.append(Write("", resource.plural, old, new))
    return Response(200, new or old)
