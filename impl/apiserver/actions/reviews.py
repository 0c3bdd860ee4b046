"""Questions about users and what they may do: they are answered and not stored (kubernetes, pkg/registry/authorization)."""

from collections.abc import Callable, Iterator

from kubeproof.impl.apiserver import tokens
from kubeproof.impl.apiserver.access import digest
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.bodies import object_of
from kubeproof.impl.apiserver.context import Admission, Context
from kubeproof.impl.apiserver.errors import ApiError, Cause, bad_request, invalid_value, method_not_allowed
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.reviews import AUTHORIZATION
from kubeproof.impl.apiserver.representation import require_no_table
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import ADMIN, User


def review(_admission: Admission, target: Target, request: Request, context: Context) -> Operation[tuple[int, Object]]:
    """Answer a request to a collection of reviews."""
    if request.method != "POST" or not target.is_collection:
        raise method_not_allowed()
    require_no_table(request)
    value = object_of(request, target, context)
    yield from ANSWERS[target.kind.name](value, context)
    return 201, value


# ---- authentication


def _review_token(value: Object, context: Context) -> Operation[None]:
    token = value["spec"].get("token")
    if not token:
        raise bad_request("token is required for TokenReview in authentication")
    wanted = value["spec"].get("audiences") or context.settings.audiences
    try:
        if digest(token) == context.admin_token_sha256 and (audiences := tokens.find_own(wanted, context)):
            user = ADMIN
        else:
            user, audiences = yield from tokens.user_of(token, wanted, context)
        value["status"] = {"authenticated": True, "user": user.shown(), "audiences": audiences}
    except tokens.InvalidToken as error:
        value["status"] = {"error": str(error)}


def _review_self(value: Object, context: Context) -> Operation[None]:
    value["metadata"] = {"creationTimestamp": context.now}
    value["status"] = {"userInfo": context.user.shown()}
    return
    yield


# ---- authorization


def _review_access(value: Object, context: Context) -> Operation[None]:
    if causes := [*_problems(value)]:
        message = f'.{AUTHORIZATION} "" is invalid: {causes[0].field}: {causes[0].message}'
        raise ApiError(422, "Invalid", message, group=AUTHORIZATION, causes=causes)
    spec = value["spec"]
    is_about_sender = value["kind"] == "SelfSubjectAccessReview"
    user = (
        context.user if is_about_sender else User(spec.get("user") or "", spec.get("uid") or "", tuple(spec.get("groups") or ()))
    )
    decision = context.authorizer.decide(_attributes(spec, user))
    value["status"] = {"allowed": decision.is_allowed, "reason": decision.reason}
    return
    yield


def _attributes(spec: Object, user: User) -> Attributes:
    if (url := spec.get("nonResourceAttributes")) is not None:
        return Attributes(user, url.get("verb") or "", path=url.get("path") or "")
    fields = "verb", "group", "resource", "subresource", "namespace", "name"
    return Attributes(user, **{name: spec["resourceAttributes"].get(name) or "" for name in fields})


def _problems(value: Object) -> Iterator[Cause]:
    """A review is about a user, who is the sender of a SelfSubjectAccessReview, and about one resource or path."""
    spec, is_local = value["spec"], value["kind"] == "LocalSubjectAccessReview"
    resource, path = spec.get("resourceAttributes"), spec.get("nonResourceAttributes")
    if resource is not None and path is not None:
        yield invalid_value("spec.nonResourceAttributes", path, "cannot be specified in combination with resourceAttributes")
    if resource is None and path is None:
        message = "exactly one of nonResourceAttributes or resourceAttributes must be specified"
        yield invalid_value("spec.resourceAttributes", None, message)
    if value["kind"] != "SelfSubjectAccessReview" and not spec.get("user") and not spec.get("groups"):
        yield invalid_value("spec.user", "", "at least one of user or group must be specified")
    for name in ("fieldSelector", "labelSelector"):
        yield from _selector_problems((resource or {}).get(name), f"spec.resourceAttributes.{name}")
    metadata = {name: each for name, each in value["metadata"].items() if each and name != "managedFields"}
    namespace = metadata.pop("namespace", "") if is_local else ""
    if metadata:
        yield invalid_value("metadata", metadata, f"must be empty{' except for namespace' if is_local else ''}")
    if is_local and resource is not None and resource.get("namespace", "") != namespace:
        yield invalid_value("spec.resourceAttributes.namespace", resource.get("namespace", ""), "must match metadata.namespace")
    if is_local and path is not None:
        yield invalid_value("spec.nonResourceAttributes", path, "disallowed on this kind of request")


def _selector_problems(selector: Object | None, field: str) -> Iterator[Cause]:
    if selector is None:
        return
    if selector.get("rawSelector") and selector.get("requirements"):
        message = "may not specified at the same time as requirements"
        yield invalid_value(f"{field}.rawSelector", selector["rawSelector"], message)
    if not selector.get("rawSelector") and not selector.get("requirements"):
        yield Cause(f"{field}.requirements", "FieldValueRequired", "requirements or rawSelector is required")


def _review_rules(value: Object, context: Context) -> Operation[None]:
    if not value["spec"].get("namespace"):
        raise bad_request("no namespace on request")
    rules, error = context.authorizer.grants(context.user, value["spec"]["namespace"])
    value |= {"metadata": {}, "spec": {}}
    value["status"] = {
        "resourceRules": [dict(rule) for rule in rules if rule.get("resources")],
        "nonResourceRules": [dict(rule) for rule in rules if rule.get("nonResourceURLs")],
        "incomplete": False,
        "evaluationError": error,
    }
    return
    yield


Answer = Callable[[Object, Context], Operation[None]]
ANSWERS: dict[str, Answer] = {
    "LocalSubjectAccessReview": _review_access,
    "SelfSubjectAccessReview": _review_access,
    "SelfSubjectReview": _review_self,
    "SelfSubjectRulesReview": _review_rules,
    "SubjectAccessReview": _review_access,
    "TokenReview": _review_token,
}
"""They add the status to a review, or raise ApiError."""
