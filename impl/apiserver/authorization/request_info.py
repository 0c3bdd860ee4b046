"""Reads the attributes of a request (apiserver, pkg/endpoints/request/requestinfo.go).

They come from the URL alone, so that a user without permission does not learn which resources and objects exist.
"""

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.list_options import is_true
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.selectors import InvalidSelector, parse_fields
from kubeproof.impl.apiserver.users import User

VERBS = {"POST": "create", "GET": "get", "HEAD": "get", "PUT": "update", "PATCH": "patch", "DELETE": "delete"}


def attributes_of(request: Request, user: User) -> Attributes:
    """The attributes of a request."""
    match request.path.strip("/").split("/"):
        case ["api", _, *parts] if parts:
            group = ""
        case ["apis", group, _, *parts] if parts:
            pass
        case _:
            return Attributes(user, request.method.lower(), path=request.path)
    verb, namespace = VERBS.get(request.method, ""), ""
    if parts[0] in ("watch", "proxy") and len(parts) > 1:
        verb, *parts = parts
    if parts[0] == "namespaces" and len(parts) > 1:
        namespace = parts[1]
        if len(parts) > 2 and parts[2] not in ("status", "finalize"):
            parts = parts[2:]
    resource, name, subresource, *_ = *parts, "", ""
    if not name and verb == "get":
        verb, name = "watch" if is_true(request.query, "watch") else "list", _selected_name(request)
    elif not name and verb == "delete":
        verb = "deletecollection"
    return Attributes(user, verb, group, resource, "" if verb == "proxy" else subresource, namespace, name)


def _selected_name(request: Request) -> str:
    """The only name that a list or watch selects; "" if there may be several."""
    try:
        name = parse_fields(request.query.get("fieldSelector", "")).exact("metadata.name") or ""
    except InvalidSelector:
        return ""
    return "" if PATH_SEGMENT.problem(name) else name
