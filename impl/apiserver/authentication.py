"""Authentication: who sends a request (apiserver, pkg/endpoints/filters/authentication.go)."""

import json
from dataclasses import replace

from kubeproof.impl.apiserver import tokens
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.users import User

VERIFIED_USER = ":user"
"""The header with the UserInfo, in JSON, of a sender whom the connection identifies. No HTTP client can send this name."""


def authenticated(request: Request, context: Context) -> Operation[Context]:
    """The context with the user of the request. Raises ApiError if its token is not accepted."""
    if verified := request.headers.get(VERIFIED_USER):
        return replace(context, user=User.parse(json.loads(verified)))
    credentials = request.headers.get("authorization")
    if credentials is None:
        return context
    scheme, _, token = credentials.partition(" ")
    try:
        if scheme.lower() != "bearer":
            raise tokens.InvalidToken
        user, _ = yield from tokens.user_of(token.strip(), context.settings.audiences, context)
    except tokens.InvalidToken:
        raise ApiError(401, "Unauthorized", "Unauthorized") from None
    return replace(context, user=user)
