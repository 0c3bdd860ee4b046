"""Checks before the handler of a request: method, media types, timeout (apiserver, pkg/endpoints/installer.go).

Built-in kinds are behind a router, whose errors differ from those of the handlers. Custom resources have only a handler.
"""

import re

from kubeproof.impl.apiserver.bodies import content_type
from kubeproof.impl.apiserver.errors import NoRoute, bad_request, method_not_allowed
from kubeproof.impl.apiserver.list_options import is_true
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.patches import PATCHES
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.representation import MEDIA_TYPES

STREAMS = ("attach", "exec", "log", "portforward")
"""Subresources with media types of their own."""
DURATION = re.compile(r"[-+]?(0|((\d+(\.\d*)?|\.\d+)(ns|us|\u00b5s|\u03bcs|ms|s|m|h))+)")
"""What Go's time.ParseDuration reads."""


def verb_of(request: Request, target: Target) -> str:
    """The verb of a request to objects, as authorization names it. Raises ApiError if the address does not have the method."""
    method = request.method
    if method == "GET" and target.name and not (target.subresource or target.is_watch):
        return "get"
    if target.is_watch or (method == "GET" and not target.name and is_true(request.query, "watch")):
        verbs = {"GET": "watch"}
    elif target.subresource == "finalize":
        verbs = {"PUT": "update"}
    elif target.name:
        verbs = {"GET": "get", "PUT": "update", "PATCH": "patch"} | ({} if target.subresource else {"DELETE": "delete"})
    elif target.is_collection:
        deletes = target.kind.strategy.deletes_collections
        verbs = {"GET": "list", "POST": "create"} | ({"DELETE": "deletecollection"} if deletes else {})
    else:
        verbs = {"GET": "list"}
    if method not in verbs:
        raise method_not_allowed()
    return verbs[method]


def require_valid_timeout(request: Request) -> None:
    """Raise ApiError if the parameter `timeout` is no duration."""
    timeout = request.query.get("timeout")
    if timeout and not DURATION.fullmatch(timeout) and not is_true(request.query, "watch"):
        raise bad_request(f'invalid timeout specified in the request URL - time: invalid duration "{timeout}"')


def require_route(request: Request, target: Target) -> None:
    """Raise ApiError if the request does not reach a handler."""
    if target.subresource in STREAMS:
        return
    require_valid_timeout(request)
    if target.kind.strategy.is_custom:
        return
    takes_patches = target.subresource == "scale" or target.subresource not in target.kind.strategy.actions
    if request.method == "PATCH" and takes_patches and content_type(request) not in PATCHES:
        raise NoRoute(415, "UnsupportedMediaType", "415: Unsupported Media Type")
    accept = request.headers.get("accept") or "*/*"
    if accept not in MEDIA_TYPES and not any(
        each.partition(";")[0].strip() in ("*/*", *MEDIA_TYPES) for each in accept.split(",")
    ):
        raise NoRoute(406, "NotAcceptable", f"406: Not Acceptable\n\nAvailable representations: {', '.join(MEDIA_TYPES)}")
