"""Reads the bodies of requests: an object of the kind that the address names."""

from collections.abc import Callable, Collection
from typing import Any

from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.errors import ApiError, bad_request, invalid_value
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.releases.dropping import drop_disabled_fields
from kubeproof.impl.apiserver.schema import NotDecodable, decode, drop_gated_fields, parse, parse_protobuf, type_of
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.release import Older

JSON, PROTOBUF = "application/json", "application/vnd.kubernetes.protobuf"
READABLE = (JSON, "application/yaml", PROTOBUF)


def parsed(body: bytes) -> Any:
    """The JSON value of a body."""
    try:
        return parse(body)
    except ValueError as error:
        raise bad_request(f"the body of the request is no JSON: {error}") from None


def content_type(request: Request) -> str:
    """The media type of the body."""
    return request.headers.get("content-type", "").partition(";")[0].strip().lower() or JSON


def value_of(request: Request, api_version: str, kind: str) -> Any:
    """The JSON value of the object in the body, which is of this kind unless it names another. No object is an empty one."""
    media_type = content_type(request)
    if media_type not in READABLE:
        raise unsupported_media_type(*READABLE)
    if media_type == PROTOBUF:
        try:
            return parse_protobuf(request.body, api_version, kind)
        except ValueError as error:
            raise bad_request(f"the body of the request is no {kind}: {error}") from None
    value = parsed(request.body)
    if not isinstance(value, dict | None):
        return value
    value = value or {}
    for name, each in (("apiVersion", api_version), ("kind", kind)):
        if value.get(name) in (None, ""):
            value[name] = each
    return value


def object_of(request: Request, target: Target, context: Context, same_versions: Collection[str] = ()) -> Object:
    """The object in the body, with its kind and defaults. Its namespace is that of the address.

    The body may also have one of `same_versions`, in which the kind has the same fields.
    """
    kind = target.kind
    value = value_of(request, kind.api_version, kind.name)
    if isinstance(value, dict) and value["apiVersion"] in same_versions:
        value["apiVersion"] = kind.api_version
    try:
        value = decoded(value, kind, context)
    except NotDecodable as error:
        raise bad_request(f'{kind.name} in version "{kind.version}" cannot be handled as a {kind.name}: {error}') from None
    metadata = value["metadata"]
    if metadata.get("namespace", target.namespace) not in ("", target.namespace):
        raise bad_request("the namespace of the provided object does not match the namespace sent on the request")
    if target.namespace:
        metadata["namespace"] = target.namespace
    return value


def patched_object(value: Any, kind: Kind, context: Context, shown: Callable[[], str], problems: Collection[str] = ()) -> Object:
    """The object that a patch has made, with its defaults. An error message shows it, or the patch, as `shown`.

    `problems` are unknown and duplicate fields of the patch itself.
    """
    if isinstance(value, dict) and value.get("kind") in (None, ""):
        value = value | {"kind": kind.name}
    if isinstance(value, dict) and value.get("apiVersion") in (None, ""):
        raise bad_request("the name of the object was undeterminable: an object without apiVersion has no metadata")
    try:
        validate_fields(problems, context)
        return decoded(value, kind, context)
    except NotDecodable as error:
        cause = invalid_value("patch", shown(), str(error))
        raise ApiError(422, "Invalid", f' "" is invalid: patch: {cause.message}', causes=[cause]) from None


def decoded(value: Any, kind: Kind, context: Context) -> Object:
    """The object that a JSON value stands for, with its defaults. Raises NotDecodable."""
    if not isinstance(value, dict):
        raise NotDecodable("expected an object")
    if value.get("apiVersion") != kind.api_version or (value.get("kind") != kind.name and not kind.strategy.is_custom):
        raise NotDecodable(f"no kind {value.get('kind')!r} is registered for version {value.get('apiVersion')!r}")
    release = context.settings.release
    drop_gated_fields(value, type_of(kind.api_version, kind.name), release)
    value, problems = decode(value, kind.api_version, kind.name)
    problems += [f'unknown field "{path}"' for path in kind.strategy.prune(value)]
    validate_fields(problems, context)
    if not kind.namespaced:
        value["metadata"].pop("namespace", None)
    kind.strategy.default(value)
    kind.strategy.adapt(value, release)
    if kind.resource == "jobs.batch" and Older.JOBS_ANNOTATED.applies(context.settings.minor):
        value["metadata"]["annotations"] = {**value["metadata"].get("annotations", {}), "batch.kubernetes.io/job-tracking": ""}
    stored = kind.strategy.stored(value)
    drop_disabled_fields(stored, kind.resource, release)
    return stored


def validate_fields(problems: Collection[str], context: Context) -> None:
    """Ignore unknown and duplicate fields, warn of them, or raise NotDecodable, as the client wants it."""
    if problems and context.field_validation == "Strict":
        raise NotDecodable(f"strict decoding error: {', '.join(problems)}")
    if context.field_validation == "Warn":
        context.warnings.extend(problem for problem in problems if problem not in context.warnings)


def named(value: Object, target: Target) -> Object:
    """The value, if it has the name and the namespace of the address."""
    name, namespace = value["metadata"].get("name"), value["metadata"].get("namespace", "")
    if not name:
        raise bad_request(f"the name of the object ({target.name} based on URL) was undeterminable: name must be provided")
    if name != target.name:
        raise bad_request(f"the name of the object ({name}) does not match the name on the URL ({target.name})")
    if namespace != target.namespace:
        raise bad_request(
            f"the namespace of the object ({namespace}) does not match the namespace on the URL ({target.namespace})"
        )
    return value


def unsupported_media_type(*accepted: str) -> ApiError:
    """The body has a format that the server does not read here."""
    message = f"the body of the request was in an unknown format - accepted media types include: {', '.join(accepted)}"
    return ApiError(415, "UnsupportedMediaType", message)
