"""Tells which precondition of a request the API server really compares."""

from collections.abc import Iterator
from typing import Any

import msgspec

from kubeproof.conformance.designs.checker.mapping import DesignMapping
from kubeproof.conformance.designs.checker.run import Call, Request, Unknown
from kubeproof.conformance.systems.kubernetes.logs.facts.bodies import Body, parse_body
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.models.typed_store.decisions import Precondition

_UNREAD = Unknown("the body of the request could not be read")


def read_request(call: Call, mapping: DesignMapping) -> Request:
    """Return a write request with its precondition."""
    request = Request(call.place, call.sender, call.verb, period=call.period, call=call)
    if call.body is None:
        return request._replace(precondition=_UNREAD)
    sent = [*_split_tests(call.body)] if isinstance(call.body, list) else call.body
    try:
        body = parse_body(msgspec.Raw(msgspec.json.encode(sent)), call.verb)
    except msgspec.ValidationError:
        return request._replace(precondition=_UNREAD)
    return add_precondition(request, body, is_custom_status=call.subresource == "status" and mapping.is_custom(call.resource))


def _split_tests(operations: list[Any]) -> Iterator[Any]:
    """Yield the operations of a JSON patch. A test of all the metadata is also one of the resourceVersion."""
    for operation in operations:
        yield operation
        if (at(operation, "op"), at(operation, "path")) == ("test", "/metadata"):
            yield {"op": "test", "path": "/metadata/resourceVersion", "value": at(operation, "value", "resourceVersion")}


def add_precondition(request: Request, body: Body, *, is_custom_status: bool) -> Request:
    """Return a request with the strongest precondition in its body. `is_custom_status` is about the written subresource.

    A UID in a patch works only because validation refuses to change it. But the status of a custom resource takes nothing else
    from the patched object (apiextensions-apiserver, statusStrategy.PrepareForUpdate), so there only a JSON patch can test it.
    """
    if body.version not in ("", "0"):
        return request._replace(precondition=Precondition.RESOURCE_VERSION)
    if not body.uid:
        return request
    operations = body.sent if isinstance(body.sent, list) else []
    is_tested = any((operation.op, operation.path) == ("test", "/metadata/uid") for operation in operations)
    if is_custom_status and request.verb == "patch" and not is_tested:
        return request._replace(has_ignored_uid=True)
    return request._replace(precondition=Precondition.UID)
