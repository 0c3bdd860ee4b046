"""Calls of webhooks without I/O (apiserver, pkg/util/webhook).

An operation yields its calls as it yields requests to the store, and is sent their results. It does so only if its context says
that somebody makes them.
"""

import json
from collections.abc import Generator, Sequence
from enum import StrEnum
from typing import Any, Literal, NamedTuple, cast

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import OwnWarning
from kubeproof.impl.apiserver.names import LABEL
from kubeproof.impl.apiserver.schema import parse
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.store import StoreError

Outcome = Literal["responded", "failed", "skipped", "late"]
"""A call is late if the request for which it is made has no time left."""
REVIEW_VERSIONS = ("v1", "v1beta1")
SUCCESS = range(200, 207)
SHOWN_MAX = 2048
"""Characters of a response that an error quotes."""


class SkippedWebhook(OwnWarning):
    """The warning that a webhook was not called."""


class Webhooks(StrEnum):
    """What becomes of the calls of a request."""

    CALLED = "called"
    SKIPPED = "skipped"
    UNREACHABLE = "unreachable"
    """They fail, as for a real server beside which no webhook runs."""


class Call(NamedTuple):
    """A review to be posted to a URL. `ca_bundle` is in base64."""

    webhook: str
    url: str
    review: Object
    timeout_s: int
    ca_bundle: str = ""
    service: str = ""
    """NAMESPACE/NAME of the Service that the URL stands for, if any."""
    is_service_missing: bool = False


class Result(NamedTuple):
    """The text is the body of the response, or the reason why there is none."""

    outcome: Outcome
    text: str
    code: int = 0


class Calls(tuple[Call, ...]):
    """Calls that are made at the same time. The operation is sent a Result for each."""

    __slots__ = ()


class CallFailed(Exception):
    """A webhook has not given a valid response."""


def call_of(webhook: str, config: Object, review: Object, timeout_s: int) -> Operation[Call]:
    """The call that a clientConfig asks for."""
    call = Call(webhook, f"{config.get('url')}?timeout={timeout_s}s", review, timeout_s, config.get("caBundle") or "")
    if not (service := config.get("service")):
        return call
    namespace, name = service["namespace"], service["name"]
    is_named_well = not (LABEL.problem(namespace) or LABEL.problem(name))
    found = is_named_well and (yield from storage.get(f"/services/{namespace}/{name}", ignore_not_found=True))
    url = f"https://{name}.{namespace}.svc:{service.get('port', 443)}{service.get('path') or '/'}?timeout={timeout_s}s"
    return call._replace(url=url, service=f"{namespace}/{name}", is_service_missing=not found)


def made(calls: Sequence[Call], webhooks: Webhooks) -> Operation[Sequence[Result]]:
    """The results of calls."""
    if webhooks is Webhooks.CALLED and calls:
        return cast(Sequence[Result], (yield cast(Any, Calls(calls))))
    if webhooks is Webhooks.UNREACHABLE:
        return [unreachable(each) for each in calls]
    return [Result("skipped", "only `kubeproof serve` without --masters calls webhooks, once it is ready") for _ in calls]


def unreachable(call: Call) -> Result:
    """The result of a call to which nothing listens."""
    name = call.service.partition("/")[2]
    if call.is_service_missing:
        return Result("failed", f'service "{name}" not found')
    return Result("failed", f'no endpoints available for service "{name}"' if name else "connection refused")


def review_of(call: Call, result: Result, warnings: list[str]) -> Object | None:
    """The review with which a webhook has responded; None and a warning if it was skipped. Raises CallFailed or ApiError."""
    if result.outcome == "skipped":
        if (warning := SkippedWebhook(f'kubeproof has skipped the webhook "{call.webhook}": {result.text}')) not in warnings:
            warnings.append(warning)
        return None
    if result.outcome == "late":
        raise ApiError(504, "Timeout", "Timeout: request did not complete within requested timeout - context deadline exceeded")
    if result.outcome == "failed":
        raise CallFailed(f'Post "{call.url}": {result.text}')
    if result.code not in SUCCESS:
        raise CallFailed(f"the server responded with the status code {result.code}: {result.text[:SHOWN_MAX].strip()}")
    try:
        review = json.loads(json.dumps(parse(result.text.encode()), allow_nan=False))  # with ordinary numbers and objects
    except ValueError as error:
        raise CallFailed(f"couldn't get version/kind; json parse error: {error}") from None
    if not isinstance(review, dict):
        raise CallFailed("couldn't get version/kind; json parse error: expected an object")
    return review


def member[Value](value: Object, name: str, type_: type[Value]) -> Value:
    """A field of a response, or the empty value of its type. Raises CallFailed if it has another type."""
    found = value.get(name)
    if found is None:
        return type_()
    if type(found) is not type_:
        raise CallFailed(f"json: cannot unmarshal the field {name}: expected {type_.__name__}, found {type(found).__name__}")
    return found


def until_calls[Value](operation: Operation[Value], results: Sequence[Result] | None = None) -> Operation[Value | Calls]:
    """Begin an operation, or resume it with the results of its calls. It goes on until it ends, or has further calls."""
    steps: Generator[Any, Any, Value] = operation
    try:
        request = steps.send(results)
        while not isinstance(request, Calls):
            try:
                response = yield request
            except StoreError as error:
                request = steps.throw(error)
            else:
                request = steps.send(response)
    except StopIteration as end:
        value: Value = end.value
        return value
    return request
