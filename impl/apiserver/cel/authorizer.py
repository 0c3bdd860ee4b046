"""The variable `authorizer`, with which policies ask what a user may do (apiserver, pkg/cel/library/authz.go)."""

from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from typing import Any, ClassVar, NamedTuple

from kubeproof.impl.apiserver import names
from kubeproof.impl.apiserver.cel.functions import by_size, declare
from kubeproof.impl.apiserver.cel.types import Type
from kubeproof.impl.apiserver.cel.values import EvaluationError

AUTHORIZER, PATH_CHECK, GROUP_CHECK, RESOURCE_CHECK, DECISION = (
    Type(f"kubernetes.authorization.{name}") for name in ("Authorizer", "PathCheck", "GroupCheck", "ResourceCheck", "Decision")
)


class Check(NamedTuple):
    """A question about the user of the request, or about a service account by its namespace and name."""

    service_account: tuple[str, str] | None = None
    verb: str = ""
    path: str | None = None
    """None if the question is about a resource."""
    group: str = ""
    resource: str = ""
    subresource: str = ""
    namespace: str = ""
    name: str = ""
    field_selector: str = ""
    label_selector: str = ""


@dataclass(frozen=True, slots=True)
class Decision:
    """The response to a check."""

    allowed: bool
    reason: str = ""
    error: str = ""
    cel_type: ClassVar[Type] = DECISION


class Authorizer:
    """A check while it is put together. With a `check` it begins as one of a resource."""

    def __init__(self, decide: Callable[[Check], Decision], check: Check | None = None, cel_type: Type = RESOURCE_CHECK) -> None:
        self.decide, self.check, self.cel_type = decide, check or Check(), cel_type if check else AUTHORIZER


def _with(field: str, result: Type, authorizer: Authorizer, value: str) -> Authorizer:
    if field in ("path", "resource") and not value.strip():
        raise EvaluationError(f"{field} must not be empty")
    change: dict[str, Any] = {field: value}
    return Authorizer(authorizer.decide, authorizer.check._replace(**change), result)


def _of_account(authorizer: Authorizer, namespace: str, name: str) -> Authorizer:
    if names.SUBDOMAIN.problem(name) or names.LABEL.problem(namespace):
        raise EvaluationError("Invalid service account name or namespace")
    return Authorizer(authorizer.decide, Check(service_account=(namespace, name)), AUTHORIZER)


def _checked(authorizer: Authorizer, verb: str) -> Decision:
    if authorizer.check.path is not None and not verb.strip():
        raise EvaluationError("httpRequestVerb must not be empty")
    return authorizer.decide(authorizer.check._replace(verb=verb))


_STEPS = (
    (AUTHORIZER, "path", "path", PATH_CHECK),
    (AUTHORIZER, "group", "group", GROUP_CHECK),
    (GROUP_CHECK, "resource", "resource", RESOURCE_CHECK),
    *[(RESOURCE_CHECK, each, each, RESOURCE_CHECK) for each in ("subresource", "namespace", "name")],
    *[(RESOURCE_CHECK, f"{each}Selector", f"{each}_selector", RESOURCE_CHECK) for each in ("field", "label")],
)

FUNCTIONS = (
    *[declare(f"{of} . {method}(string) -> {result}", partial(_with, field, result)) for of, method, field, result in _STEPS],
    declare(f"{AUTHORIZER} . serviceAccount(string, string) -> {AUTHORIZER}", _of_account),
    *[
        declare(f"{of} . check(string) -> {DECISION}", _checked, by_size(lambda *_: 350_000))
        for of in (PATH_CHECK, RESOURCE_CHECK)
    ],
    declare(f"{DECISION} . allowed() -> bool", lambda decision: decision.allowed),
    declare(f"{DECISION} . reason() -> string", lambda decision: decision.reason),
    declare(f"{DECISION} . errored() -> bool", lambda decision: bool(decision.error)),
    declare(f"{DECISION} . error() -> string", lambda decision: decision.error),
)
