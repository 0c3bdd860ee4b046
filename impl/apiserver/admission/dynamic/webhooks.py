"""Admission webhooks: which are called, and what their responses mean (apiserver, pkg/admission/plugin/webhook)."""

from base64 import b64decode
from collections.abc import Iterable
from typing import Any, NamedTuple

from kubeproof.impl.apiserver.admission.dynamic.evaluation import Failure, conditions_hold, values_of
from kubeproof.impl.apiserver.admission.dynamic.matching import matched
from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.errors import ApiError, internal_error
from kubeproof.impl.apiserver.libraries import warn_of_skipped
from kubeproof.impl.apiserver.metadata import new_uid
from kubeproof.impl.apiserver.patches.json_patch import json_patched
from kubeproof.impl.apiserver.registry.admission_expressions import Scope
from kubeproof.impl.apiserver.registry.webhook_configuration import TIMEOUT_S
from kubeproof.impl.apiserver.schema import parse, text_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.webhook_calls import REVIEW_VERSIONS, Call, CallFailed, Result, call_of, made, member, review_of

V1 = "admission.k8s.io/v1"
WARNING_MAX, WARNINGS_MAX = 256, 4096
"""Characters of a warning where all together have too many, and of all (apiserver, pkg/endpoints/filters/warning.go)."""


class Invocation(NamedTuple):
    """A webhook, the kind in whose version it sees the request, and its call."""

    webhook: Object
    kind: Kind
    call: Call


class Denied(ApiError):
    """A webhook has denied a request with a Status of its own."""

    def __init__(self, webhook: str, status: Object) -> None:
        code, reason = member(status, "code", int), member(status, "reason", str)
        why = member(status, "message", str) or reason
        message = f'admission webhook "{webhook}" denied the request' + (f": {why}" if why else " without explanation")
        details = member(status, "details", dict)
        retry_after = max(0, member(details, "retryAfterSeconds", int))
        super().__init__(max(code, 400) if code < 600 else 500, reason, message, retry_after=retry_after)
        self._given = {"details": details} if status.get("details") is not None else {}

    def status(self) -> dict[str, Any]:
        return {name: each for name, each in super().status().items() if name != "details"} | self._given


def invocation(review: Review, webhook: Object) -> Operation[Invocation | None]:
    """The call of a webhook, if it is about the request. Raises ApiError."""
    kind = yield from matched(review, webhook, webhook.get("rules") or ())
    if kind is None or (webhook.get("matchConditions") and not (yield from _is_wanted(review, webhook, kind))):
        return None
    value, old = yield from review.objects(kind)
    version = next((each for each in webhook.get("admissionReviewVersions") or () if each in REVIEW_VERSIONS), "v1")
    request = {"uid": new_uid(review.context.random), **review.request(kind), "object": value, "oldObject": old}
    body = {"kind": "AdmissionReview", "apiVersion": f"admission.k8s.io/{version}", "request": request}
    call = yield from call_of(webhook["name"], webhook["clientConfig"], body, webhook.get("timeoutSeconds", TIMEOUT_S))
    return Invocation(webhook, kind, call)


def _is_wanted(review: Review, webhook: Object, kind: Kind) -> Operation[bool]:
    if review.context.libraries is None:
        warn_of_skipped(review.context.warnings, f'the webhook "{webhook["name"]}" with its matchConditions')
        return False
    try:
        return conditions_hold(Scope(review.context.libraries), webhook["matchConditions"], (yield from values_of(review, kind)))
    except Failure as failure:
        if webhook.get("failurePolicy") == "Ignore":
            return False
        raise forbidden(review.write, str(failure)) from None


def validate(review: Review, webhooks: Iterable[Object]) -> Operation[None]:
    """Call validating webhooks, all at the same time. Raises the ApiError of the first one that has any."""
    invoked = []
    for webhook in webhooks:
        if found := (yield from invocation(review, webhook)):
            invoked.append(found)
    results = yield from made([each.call for each in invoked], review.context.webhooks)
    errors = []
    for each, result in zip(invoked, results, strict=True):
        try:
            _patch(each, result, review.context.warnings, is_mutating=False)
        except ApiError as error:
            errors.append(error)
    if errors:
        raise errors[0]


def mutate(review: Review, invoked: Invocation) -> Operation[None]:
    """Call a mutating webhook, and apply its patch. Raises ApiError."""
    [result] = yield from made([invoked.call], review.context.webhooks)
    patch, value = _patch(invoked, result, review.context.warnings, is_mutating=True), invoked.call.review["request"]["object"]
    if not patch:
        return
    if value is None:
        message = "attempted to modify the object, which is not supported for this operation"
        raise internal_error(f'admission webhook "{invoked.call.webhook}" {message}')
    try:
        patched = json_patched(value, patch)
    except ApiError as error:
        raise internal_error(str(error.__cause__ or error)) from None
    yield from review.mutate(invoked.kind, value, patched)


def _patch(invoked: Invocation, result: Result, warnings: list[str], *, is_mutating: bool) -> str:
    """The JSON patch with which a webhook allows a request; "" if it has none, or its failure is ignored. Raises ApiError."""
    call, step = invoked.call, "failed to call webhook"
    try:
        review = review_of(call, result, warnings)
        if review is None:
            return ""
        step = "received invalid webhook response"
        response, patch = _verified(call.review, review, is_mutating=is_mutating)
        _note_warnings(member(response, "warnings", list), warnings)
        if not member(response, "allowed", bool):
            raise Denied(call.webhook, member(response, "status", dict))
        step = "received undecodable patch in webhook response"
        return _operations(patch, response["patchType"] if patch and call.review["apiVersion"] == V1 else "JSONPatch")
    except CallFailed as failure:
        if invoked.webhook.get("failurePolicy") == "Ignore":
            return ""
        raise internal_error(f'failed calling webhook "{call.webhook}": {step}: {failure}') from None


def _verified(sent: Object, review: Object, *, is_mutating: bool) -> tuple[Object, bytes]:
    """The response in a review, and its patch. Version v1beta1 is checked less. Raises CallFailed."""
    if review.get("response") is None:
        raise CallFailed("webhook response was absent")
    response = member(review, "response", dict)
    try:
        patch = b64decode(member(response, "patch", str).replace("\n", "").replace("\r", ""), validate=True)
    except ValueError:
        raise CallFailed("illegal base64 data in response.patch") from None
    if sent["apiVersion"] != V1:
        return response, patch if is_mutating else b""
    uid, has_type = sent["request"]["uid"], response.get("patchType") is not None
    if member(response, "uid", str) != uid:
        raise CallFailed(f'expected response.uid="{uid}", got "{member(response, "uid", str)}"')
    if (review.get("apiVersion"), review.get("kind")) != (V1, sent["kind"]):
        found = f"{member(review, 'apiVersion', str)}, Kind={member(review, 'kind', str)}"
        raise CallFailed(f"expected webhook response of {V1}, Kind={sent['kind']}, got {found}")
    if not is_mutating and (patch or has_type):
        raise CallFailed(f"validating webhook may not return response.{'patch' if patch else 'patchType'}")
    if bool(patch) != has_type:
        given, missing = ("patch", "patchType") if patch else ("patchType", "patch")
        raise CallFailed(f"webhook returned response.{given} but not response.{missing}")
    return response, patch


def _operations(patch: bytes, patch_type: object) -> str:
    """The text of a JSON patch; "" if it has no operations. Raises CallFailed."""
    try:
        operations = parse(patch or b"null")
    except ValueError as error:
        raise CallFailed(str(error)) from None
    if operations is not None and (
        not isinstance(operations, list) or any(not isinstance(each, dict | None) for each in operations)
    ):
        raise CallFailed("expected a list of operations")
    if operations and patch_type != "JSONPatch":
        raise CallFailed(f'unsupported patch type "{patch_type}"')
    return text_of(patch) if operations else ""


def _note_warnings(given: list[Any], warnings: list[str]) -> None:
    """Pass on the warnings that a header can carry, each once."""
    if not all(isinstance(each, str) for each in given):
        raise CallFailed("json: cannot unmarshal the field warnings: expected texts")
    texts = [each for each in dict.fromkeys(given) if each and each.isprintable()]
    most = WARNING_MAX if sum(map(len, (*warnings, *texts))) > WARNINGS_MAX else WARNINGS_MAX
    for text in texts:
        if text[:most] not in warnings and sum(map(len, warnings)) < WARNINGS_MAX:
            warnings.append(text[:most])
