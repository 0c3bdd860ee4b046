"""Runs the reference in a cluster that has only the objects which determine some fields, and compares these fields."""

from collections.abc import Iterable, Mapping
from contextlib import suppress

from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Difference
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import decode_body, matters
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.write_validation.syncs import accept_write
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.controller import Controller, Failed
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import View, key_of


def create_alone(evidence: Evidence, controller: Controller, objects: Mapping[Resource, Object]) -> Object:
    """Sync the first of some objects, and return what that creates in the collection of the write."""
    call = evidence.call
    view = View(evidence.release)
    for resource, value in objects.items():
        view.put(resource, key_of(value), value)
    steps = controller.reconcile(view, None, key_of(next(iter(objects.values()))), call.began)
    with suppress(StopIteration, Failed):
        request = next(steps)
        while isinstance(request, Request) and request.method in ("POST", "PUT"):
            body: Object = decode_body(request)
            if request.path == call.resource.path(call.key.namespace):
                return body
            request = steps.send(accept_write(request, body))
    raise Undetermined


def choose_nearest(alternatives: Iterable[Iterable[Difference]]) -> list[Difference]:
    """Return the fewest differences with consequences that one of all possible states leaves."""
    nearest: list[Difference] = []
    for differences in alternatives:
        grave = [*filter(matters, differences)]
        if not grave:
            return []
        nearest = min(nearest or grave, grave, key=len)
    return nearest
