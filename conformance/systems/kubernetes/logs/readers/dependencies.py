"""Recognizes the errors with which an API server refuses a request, because it cannot call a webhook or its KMS plugin.

The server logs such an error, its audit log has it as the status of the request, and the client logs it again.
"""

import re
from typing import NamedTuple


class Dependency(NamedTuple):
    """An error whose text has the `keyword` and matches the `expression`. The groups of that complete the `name`."""

    name: str
    keyword: str
    expression: str


_NOT_DELEGATED = r" request(?=: Post (?!\S{0,255}/apis/auth))"
"""Other components log the same when they ask the API server to review a request."""

DEPENDENCIES = (
    # A webhook that fails open causes the same error, but without these words before it.
    Dependency(
        "the webhook {}",
        "failed calling webhook",
        r'(?:failing closed \S{1,255}|Internal error occurred:) failed calling webhook [\\"]{0,8}([\w.-]{1,253})',
    ),
    Dependency(
        "the conversion webhook of {1}.{0}",
        "conversion webhook for ",
        r"conversion webhook for ([\w.-]{1,253})/\w{1,63}, Kind=(\w{1,63}?)(?:List)? failed",
    ),
    Dependency("the authorization webhook", "webhook authorizer request", f"webhook authorizer{_NOT_DELEGATED}"),
    Dependency("the authentication webhook", "webhook authenticator request", f"webhook authenticator{_NOT_DELEGATED}"),
    Dependency("the KMS plugin", "crypt DEK", "failed to (?:en|de)crypt DEK(?:, error)?"),
    Dependency("the KMS plugin", " with keyID hash ", r" with keyID hash \S{1,255}(?= expired)"),
)


def name_dependency(error: str) -> str:
    """Return what an API server has failed to call, or "". A call is canceled if the client has gone away."""
    for name, keyword, expression in DEPENDENCIES:
        if keyword in error and "context canceled" not in error and (found := re.search(expression, error)):
            return name.format(*found.groups())
    return ""
