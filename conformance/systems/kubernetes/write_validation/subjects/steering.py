"""Gives a sync of the reference the inputs that no recording has, for the subjects in this folder.

A real controller also hears from a cloud, from discovery or from its own signing key, and it breaks ties by the order of a map.
A subject infers such inputs from the logged write, and supplies them here, so that the reference itself runs unchanged.
"""

from collections.abc import Callable, Hashable, Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.write_validation.subject import Steps
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Index, Key, View, key_of

FORWARD = object()
"""Stands in for a response, and leaves the request to the engine."""


def intercept(steps: Steps, respond: Callable[[Any], Any]) -> Steps:
    """Run a sync, and let a function respond to its requests. Only those for which it returns FORWARD reach the engine."""
    response = None
    while True:
        try:
            request = steps.send(response)
        except StopIteration:
            return
        response = respond(request)
        if response is FORWARD:
            response = yield request


def isolate(view: View, resource: Resource, key: Key) -> View:
    """Return a view of only one object. On it, a periodic pass over a whole collection sends only the writes for that one."""
    part = View(view.release)
    part.put(resource, key, view.get(resource, key))
    return part


class PreferringView(View):
    """Another view, in whose lists some objects come first. They win the ties of a controller that takes the first best."""

    def __init__(self, view: View, preferred: Sequence[Key]) -> None:
        super().__init__(view.release)
        self._view = view
        self._ranks = {key: rank for rank, key in enumerate(dict.fromkeys(preferred))}

    def get(self, resource: Resource, key: tuple[str, str]) -> Object | None:
        return self._view.get(resource, key)

    def all(self, resource: Resource) -> list[Object]:
        return self._sort(self._view.all(resource))

    def select(self, resource: Resource, index: Index, value: Hashable) -> list[Object]:
        return self._sort(self._view.select(resource, index, value))

    def _sort(self, values: list[Object]) -> list[Object]:
        return sorted(values, key=lambda value: self._ranks.get(key_of(value), len(self._ranks)))
