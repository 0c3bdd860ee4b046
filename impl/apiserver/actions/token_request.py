"""TokenRequest: a new token for a service account (kubernetes, pkg/registry/core/serviceaccount/storage/token.go)."""

from kubeproof.impl.apiserver import storage, tokens
from kubeproof.impl.apiserver.actions.subresources import admitted
from kubeproof.impl.apiserver.bodies import object_of
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import ApiError, Cause, bad_request, invalid_value, method_not_allowed
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy
from kubeproof.impl.apiserver.unimplemented import list_warnings
from kubeproof.impl.apiserver.writes import read

HOUR = 3600
LEAST, MOST = 600, 2**32
BINDABLE = {"Pod": "pods", "Secret": "secrets", "Node": "nodes"}


class TokenRequestStrategy(Strategy):
    """Requests are answered and not stored."""

    def default(self, value: Object) -> None:
        fill(value["spec"], expirationSeconds=HOUR)


TOKEN_REQUEST = Kind("authentication.k8s.io", "v1", "TokenRequest", "tokenrequests", TokenRequestStrategy())


def request_token(admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to /token."""
    if request.method != "POST":
        raise method_not_allowed()
    wanted = object_of(request, Target(TOKEN_REQUEST, target.namespace), context)
    yield from admitted(admission, target, wanted, context)
    context.warnings += list_warnings(wanted, target.kind.resource, target.subresource, TOKEN_REQUEST.name, context)
    metadata, spec = wanted["metadata"], wanted["spec"]
    if (metadata.get("name") or target.name) != target.name:
        cause = invalid_value("metadata.name", metadata["name"], "must match the service account name if specified")
        raise _invalid([cause], target.name)
    account = yield from read(target)
    uid = account["metadata"]["uid"]
    if (metadata.get("uid") or uid) != uid:
        raise _conflict(
            TOKEN_REQUEST.name, target.name, f"the UID in the token request does not match that of the account ({uid})"
        )
    if causes := [*_problems(spec["expirationSeconds"])]:
        raise _invalid(causes)
    audiences = spec["audiences"] = spec.get("audiences") or [*context.settings.audiences]
    bound = yield from _bound(spec.get("boundObjectRef"), target)
    token = yield from tokens.issue(account, bound, audiences, spec["expirationSeconds"], context)
    own = {name: account["metadata"][name] for name in ("name", "namespace", "uid")}
    end = later(context.now, spec["expirationSeconds"])
    status = {"token": token, "expirationTimestamp": end}
    return 201, wanted | {"metadata": metadata | own | {"creationTimestamp": context.now}, "status": status}


def _problems(seconds: int) -> list[Cause]:
    field = "spec.expirationSeconds"
    if seconds < LEAST:
        return [invalid_value(field, seconds, "may not specify a duration less than 10 minutes")]
    return [invalid_value(field, seconds, "may not specify a duration larger than 2^32 seconds")] if seconds > MOST else []


def _bound(wanted: Object | None, target: Target) -> Operation[Object]:
    """References to the objects that the token is bound to. A token of a pod also has the node on which the pod runs."""
    if wanted is None:
        return {}
    kind, name = wanted.get("kind", ""), wanted.get("name", "")
    group, _, version = wanted.get("apiVersion", "").rpartition("/")
    if group or kind not in BINDABLE:
        raise bad_request(f"cannot bind token to object of type {group}/{version}, Kind={kind}")
    if not name or PATH_SEGMENT.problem(name):
        raise bad_request(f"Name parameter invalid: {name!r}" if name else "Name parameter required.")
    place = "" if kind == "Node" else f"/{target.namespace}"
    found = yield from storage.get(f"/{BINDABLE[kind]}{place}/{name}", ignore_not_found=True)
    if not found:
        raise ApiError(404, "NotFound", f'{BINDABLE[kind]} "{name}" not found', kind=BINDABLE[kind], name=name)
    bound = {kind.lower(): tokens.reference(found)}
    if kind == "Pod":
        if found["spec"].get("serviceAccountName") != target.name:
            raise bad_request(
                f'cannot bind token for serviceaccount "{target.name}" to pod running with different serviceaccount name.'
            )
        if node := found["spec"].get("nodeName"):
            runs_on = yield from storage.get(f"/nodes/{node}", ignore_not_found=True)
            bound["node"] = tokens.reference(runs_on) if runs_on else {"name": node}
    uid = found["metadata"]["uid"]
    if (wanted.get("uid") or uid) != uid:
        raise _conflict(kind, name, f"the UID in the bound object reference ({wanted['uid']}) does not match the UID in record")
    return bound


def _conflict(kind: str, name: str, problem: str) -> ApiError:
    message = f'Operation cannot be fulfilled on {kind} "{name}": {problem}'
    return ApiError(
        409, "Conflict", message, group=TOKEN_REQUEST.group if kind == TOKEN_REQUEST.name else "", kind=kind, name=name
    )


def _invalid(causes: list[Cause], name: str = "") -> ApiError:
    message = f'TokenRequest.{TOKEN_REQUEST.group} "{name}" is invalid: {causes[0].field}: {causes[0].message}'
    return ApiError(422, "Invalid", message, group=TOKEN_REQUEST.group, kind=TOKEN_REQUEST.name, name=name, causes=causes)
