"""Errors as a Kubernetes API server answers them: a Status with reason, details and causes (apimachinery, pkg/api/errors)."""

import json
from collections.abc import Iterable
from typing import Any, NamedTuple


class Cause(NamedTuple):
    """Problem of one field; reasons are those of field validation: FieldValueInvalid, FieldValueRequired, ..."""

    field: str
    reason: str
    message: str = ""


def quoted(value: object) -> str:
    """A value as messages show it: texts in double quotes, lists and objects as JSON."""
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False, default=str)


def required(field: str, message: str = "") -> Cause:
    """The field must have a value."""
    return Cause(field, "FieldValueRequired", f"Required value{message and f': {message}'}")


def invalid_value(field: str, value: object, message: str) -> Cause:
    """The field has a value that it may not have."""
    return Cause(field, "FieldValueInvalid", f"Invalid value: {quoted(value)}: {message}")


def not_supported(field: str, value: object, supported: Iterable[str]) -> Cause:
    """The field has none of the supported values."""
    return Cause(
        field,
        "FieldValueNotSupported",
        f"Unsupported value: {quoted(value)}: supported values: {', '.join(map(quoted, supported))}",
    )


def forbidden_field(field: str, message: str) -> Cause:
    """The field may not be set, or not be changed this way."""
    return Cause(field, "FieldValueForbidden", f"Forbidden: {message}")


def duplicate(field: str, value: object) -> Cause:
    """The list has an element twice."""
    return Cause(field, "FieldValueDuplicate", f"Duplicate value: {quoted(value)}")


def not_found_value(field: str, value: object) -> Cause:
    """The field names something that is not there."""
    return Cause(field, "FieldValueNotFound", f"Not found: {quoted(value)}")


def too_long(field: str, most: int) -> Cause:
    """The value is longer than it may be."""
    return Cause(field, "FieldValueTooLong", f"Too long: may not be more than {most} bytes")


def too_many(field: str, count: int, most: int) -> Cause:
    """The list has more elements than it may have."""
    return Cause(field, "FieldValueTooMany", f"Too many: {count}: must have at most {most} items")


class ApiError(Exception):
    """A request that is not carried out."""

    def __init__(
        self,
        code: int,
        reason: str,
        message: str,
        *,
        group: str = "",
        kind: str = "",
        name: str = "",
        uid: str = "",
        causes: Iterable[Cause] = (),
        retry_after: int = 0,
        continue_: str = "",
        denied_verb: str = "",
    ) -> None:
        super().__init__(message)
        self.code, self.reason, self.message = code, reason, message
        self.continue_, self.retry_after = continue_, retry_after
        self.denied_verb = denied_verb
        shown = [{name: each for name, each in cause._asdict().items() if each} for cause in causes]
        details = {"name": name, "group": group, "kind": kind, "uid": uid, "causes": shown, "retryAfterSeconds": retry_after}
        self.details = {field: value for field, value in details.items() if value}

    def status(self) -> dict[str, Any]:
        """The answer's body."""
        fields = {"message": self.message, "reason": self.reason, "details": self.details}
        return {
            "kind": "Status",
            "apiVersion": "v1",
            "metadata": {"continue": self.continue_} if self.continue_ else {},
            "status": "Failure",
            **{field: value for field, value in fields.items() if value or (field, self.code) in _EMPTY_DETAILS},
            "code": self.code,
        }


class NoRoute(ApiError):
    """The router has no handler for the media types of a request (apiserver, pkg/server/handler.go, serviceErrorHandler)."""

    def status(self) -> dict[str, Any]:
        return super().status() | {"details": {}}


class TooEarly(ApiError):
    """The server has not seen the version of the store that the client has from somewhere else."""

    def __init__(self, version: str, retry_after: int = 1) -> None:
        cause = Cause("", "ResourceVersionTooLarge", "Too large resource version")
        super().__init__(
            504, "Timeout", f"Timeout: Too large resource version: {version}", causes=[cause], retry_after=retry_after
        )
        self.version = int(version)


_EMPTY_DETAILS = (("details", 403), ("details", 404), ("details", 405), ("details", 422))
"""Errors about an address or a patch have details even where these name nothing."""


def bad_request(message: str) -> ApiError:
    """The request cannot be read, or contradicts itself."""
    return ApiError(400, "BadRequest", message)


def no_such_address() -> ApiError:
    """Nothing is served at the path."""
    return ApiError(404, "NotFound", "the server could not find the requested resource")


def method_not_allowed() -> ApiError:
    """The resource at the path does not have this method."""
    return ApiError(405, "MethodNotAllowed", "the server does not allow this method on the requested resource")


def too_large(message: str) -> ApiError:
    """The request exceeds a limit of size."""
    return ApiError(413, "RequestEntityTooLarge", f"Request entity too large: {message}")


def internal_error(message: str) -> ApiError:
    """The server cannot do what is asked, for a reason that is not in the request."""
    return ApiError(500, "InternalError", f"Internal error occurred: {message}", causes=[Cause("", "", message)])
