"""Runs one sync of a reference controller on the objects of another cluster, and returns what it would write."""

from __future__ import annotations

import json
from collections.abc import Hashable, Mapping
from contextlib import suppress

from kubeproof.conformance.systems.kubernetes.explain.effects import apply_patch
from kubeproof.conformance.systems.kubernetes.explain.syncs import FAILURE, MOST_REQUESTS, parse_path
from kubeproof.conformance.systems.kubernetes.objects.effects import UnknownEffect
from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.objects.states import Objects, Unrecorded
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.conformance.systems.kubernetes.whole.completion import complete, identify
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Controller, Failed
from kubeproof.impl.client.requests import Resource
from kubeproof.impl.client.view import Index, View, key_of
from kubeproof.impl.release import Release


class StateView(View):
    """A cache with the objects of a state, in which some kinds may be of `stale` states. Queries may raise Unrecorded."""

    def __init__(self, release: Release, objects: Objects, stale: Mapping[str, Objects] = {}) -> None:
        super().__init__(release)
        self._present = objects
        self._stale = stale

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        return self._stale.get(resource.plural, self._present).get(resource.plural, key[1], key[0])

    def all(self, resource: Resource) -> list[Object]:
        return sorted(self._stale.get(resource.plural, self._present).all(resource.plural), key=key_of)

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        return [each for each in self.all(resource) if value in index(each)]


def list_intended(controller: Controller, view: StateView, owner: Object, now: float) -> list[Write]:
    """Return the writes of a sync of an object, if each of them is accepted."""
    writes: list[Write] = []
    steps = controller.reconcile(view, None, key_of(owner), now)
    with suppress(StopIteration, Failed, UnknownEffect):
        request = next(steps)
        for _ in range(MOST_REQUESTS):
            request = steps.send(_serve(request, view, now, writes)) if isinstance(request, Request) else next(steps)
    return writes


def _serve(request: Request, view: StateView, now: float, writes: list[Write]) -> Response:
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
    if request.method != "DELETE":
        new = apply_patch(old, body) if request.method == "PATCH" else body
    writes.append(Write("", resource.plural, old, new))
    return Response(200, new or old)
