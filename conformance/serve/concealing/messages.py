"""Redacts whole API messages for the trace of `kubeproof serve`: requests, responses, and the reviews of webhooks.

values.py redacts plain JSON objects, but a confidential value can travel in other forms: in protobuf, a JSON Patch, a field
selector, the command of `exec`, or a webhook's base64 patch. This module unpacks each form, redacts it, and encodes it so that
a replay behaves alike. Error messages and table cells that may quote such a value are omitted.
"""

import re
from base64 import b64decode, b64encode
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from typing import Any

from kubeproof.conformance.serve.concealing.values import TOKEN_KINDS, WORD_MIN, Values, compact_json
from kubeproof.conformance.systems.kubernetes.objects.confidential import OMITTED, find_confidential_value
from kubeproof.conformance.systems.kubernetes.objects.references import parse_object_reference
from kubeproof.impl.apiserver.bodies import JSON, PROTOBUF, content_type
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.patches import JSON_PATCH
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.patches.json_patch import INDEX
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.registry.lease_candidate import LEASE_CANDIDATE
from kubeproof.impl.apiserver.schema import parse, parse_protobuf, strict_problems, text_of
from kubeproof.impl.apiserver.schema.parsing import Number, members

BUILT_IN = {(kind.group, kind.plural): kind for kind in (*KINDS, LEASE_CANDIDATE)}
UNREADABLE = "the body of the request is no "
"""Such a body is hidden as a whole, and the message says where the server has stopped reading."""
TERM = re.compile(r"(?<![^,])([\w.]+)(==?|!=)((?:\\.|[^,\\])+)")
"""A term of a field selector."""


def find_kind(path: str) -> str:
    """Return the built-in kind that a path names, or "" if there is none."""
    reference = parse_object_reference(path)
    kind = BUILT_IN.get((reference.get("apiGroup", ""), reference.get("resource", "")))
    return kind.name if kind else ""


def conceal_request(values: Values, request: Request) -> Request:
    """Return a request without confidential values. One that has none is returned as it is."""
    query = dict(request.query)
    if "command" in query:
        query["command"] = "\0".join(values.conceal({"command": request.command})["command"])
    if "fieldSelector" in query:
        query["fieldSelector"] = TERM.sub(partial(_conceal_term, values), query["fieldSelector"])
    body, media_type = _conceal_body(values, request)
    if body == request.body:
        return request._replace(query=query)
    headers = {name: value for name, value in request.headers.items() if name != "content-length"}
    if media_type != content_type(request):
        headers["content-type"] = media_type
    return request._replace(query=query, headers=headers, body=body)


def _conceal_term(values: Values, term: re.Match[str]) -> str:
    field, operator, value = term.groups()
    if not find_confidential_value(("", *field.split("."))[-2:], is_item=False):
        return term[0]
    return field + operator + values.hide(re.sub(r"\\(.)", r"\1", value))


def _conceal_body(values: Values, request: Request) -> tuple[bytes, str]:
    """Return the body and its media type. Protobuf with a value to hide becomes JSON, which the server reads alike."""
    body = request.body
    media_type = content_type(request)
    kind = find_kind(request.path)
    is_secret = kind == "Secret"
    if not body.strip() or kind in TOKEN_KINDS:
        return body, media_type
    try:
        if media_type == JSON_PATCH:
            return _conceal_json_patch(values, body, is_secret=is_secret), media_type
        if media_type != PROTOBUF or request.method == "PATCH":
            return _change_json(body, partial(values.conceal, is_secret=is_secret)), media_type
        reference = parse_object_reference(request.path)
        api_version = f"{reference.get('apiGroup', '')}/{reference.get('apiVersion', '')}".lstrip("/")
        value = parse_protobuf(body, api_version, "DeleteOptions" if request.method == "DELETE" else kind)
        concealed = values.conceal(value)
        return (body, media_type) if concealed == value else (_encode(concealed).encode(), JSON)
    except ValueError, RecursionError:  # The server cannot read the placeholder either.
        return values.hide(text_of(body)).encode(), media_type


def _conceal_json_patch(values: Values, patch: bytes, *, is_secret: bool) -> bytes:
    """Redact the values in the operations of a JSON Patch. Raises ValueError."""

    def conceal_operation(operation: Any) -> Any:
        match operation:
            case {"path": str(path), "value": value}:
                return operation | {"value": _conceal_at(values, path, value, is_secret=is_secret)}
        return values.conceal(operation, is_secret=is_secret)

    def conceal_all(operations: Any) -> Any:
        return [*map(conceal_operation, operations)] if isinstance(operations, list) else conceal_operation(operations)

    # The operation `test` compares texts, so a placeholder must be escaped as in the stored object.
    return _change_json(patch, conceal_all, go_json)


def _conceal_at(values: Values, pointer: str, value: Any, *, is_secret: bool) -> Any:
    """Conceal a value as it would be in an object, at a JSON pointer."""
    keys = [key.replace("~1", "/").replace("~0", "~") for key in pointer.split("/")[1:]]
    # Wrap the value in the objects and lists of its path, redact that, and unwrap it again.
    for key in reversed(keys):
        value = [value] if key == "-" or INDEX.fullmatch(key) else {key: value}
    value = values.conceal(value, is_secret=is_secret)
    for _ in keys:
        if value != OMITTED:
            (value,) = value.values() if isinstance(value, dict) else value
    return value


def _change_json(body: bytes, change: Callable[[Any], Any], write: Callable[[Any], str] = compact_json) -> bytes:
    """Return the body with a changed value, or as it is if nothing changes. Raises ValueError."""
    value = parse(body)
    changed = change(value)
    return body if changed == value and not strict_problems(value) else _encode(changed, write).encode()


def _encode(value: Any, write: Callable[[Any], str] = compact_json) -> str:
    """Write JSON with what the server also reads: repeated fields, and the notation of numbers."""
    if isinstance(value, dict):
        return "{" + ",".join(f"{write(key)}:{_encode(child, write)}" for key, child in members(value)) + "}"
    if isinstance(value, list):
        return "[" + ",".join(_encode(child, write) for child in value) + "]"
    return value.literal if isinstance(value, Number) else write(value)


def conceal_review(values: Values, text: str, *, is_secret: bool) -> str:
    """Return the response of a webhook without confidential values. It may patch an object, which `is_secret` or not."""

    def conceal(review: Any) -> Any:
        concealed = values.conceal(review)
        match concealed:
            case {"response": {"patch": str(patch)} as response}:
                return concealed | {"response": response | {"patch": _conceal_encoded_patch(values, patch, is_secret=is_secret)}}
        return concealed

    try:
        return _change_json(text.encode(), conceal).decode()
    except ValueError:
        return values.conceal_prose(text)


def _conceal_encoded_patch(values: Values, text: str, *, is_secret: bool) -> str:
    with suppress(ValueError):
        return b64encode(_conceal_json_patch(values, b64decode(text, validate=True), is_secret=is_secret)).decode()
    return text and values.hide(text)


def conceal_response(values: Values, path: str, body: Any, *, is_sent: bool = False) -> Any:
    """Return the body of a response, or the object of an event, without confidential values.

    The messages of errors and the cells of tables are omitted if they may quote one.
    """
    match body:
        case {"apiVersion": "v1", "kind": "Status", "status": "Failure", "message": str(message)}:
            return _omit_messages(body) if message.startswith(UNREADABLE) or values.may_quote(message) else body
        case {"apiVersion": "meta.k8s.io/v1" | "meta.k8s.io/v1beta1", "kind": "Table", "rows": list(rows)}:
            kind = find_kind(path)
            if kind in ("", "Event"):
                word_min = WORD_MIN if kind else 1  # The columns of a custom kind may show any field.
                body = body | {"rows": [row | {"cells": _omit_cells(values, row["cells"], word_min)} for row in rows]}
    return values.conceal(body, is_sent=is_sent)


def _omit_cells(values: Values, cells: list[Any], word_min: int) -> list[Any]:
    return [OMITTED if isinstance(cell, str) and values.may_quote(cell, word_min) else cell for cell in cells]


def _omit_messages(status: dict[str, Any]) -> dict[str, Any]:
    """Omit the messages of a Status, and any field path that names an element by its value, as in .spec.args[="-v"]."""
    omitted = status | {"message": OMITTED}
    if causes := status.get("details", {}).get("causes"):
        redacted = [
            {name: OMITTED if name == "message" or "=" in text else text for name, text in cause.items()} for cause in causes
        ]
        omitted["details"] = status["details"] | {"causes": redacted}
    return omitted
