"""The CEL expressions of webhooks and policies: what they see, and what they must give (apiserver, pkg/admission/plugin/cel)."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import TYPE_CHECKING, NamedTuple

from kubeproof.impl.apiserver import checks
from kubeproof.impl.apiserver.cel.authorizer import AUTHORIZER, RESOURCE_CHECK
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.types import (
    BOOL,
    DYN,
    INT,
    JSON_PATCH,
    NULL,
    STRING,
    TIMESTAMP,
    Type,
    list_of,
    map_of,
    object_of,
)
from kubeproof.impl.apiserver.errors import Cause, invalid_value, required, too_many
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.strategy import Object

if TYPE_CHECKING:
    from kubeproof.impl.apiserver.cel.programs import Program

CONDITIONS_MAX = 64


def _object(name: str, texts: str = "", /, **others: Type) -> Type:
    return object_of(f"kubernetes.{name}", dict.fromkeys(texts.split(), STRING) | others)


TEXTS, TEXT_MAP = list_of(STRING), map_of(STRING, STRING)
KIND, RESOURCE = _object("GroupVersionKind", "group version kind"), _object("GroupVersionResource", "group version resource")
REQUEST = _object(
    "AdmissionRequest",
    "subResource requestSubResource name namespace operation",
    kind=KIND,
    requestKind=KIND,
    resource=RESOURCE,
    requestResource=RESOURCE,
    userInfo=_object("UserInfo", "username uid", groups=TEXTS, extra=map_of(STRING, TEXTS)),
    dryRun=BOOL,
    options=DYN,
)
NAMESPACE = _object(
    "Namespace",
    metadata=_object(
        "NamespaceMetadata",
        "name generateName namespace UID resourceVersion",
        labels=TEXT_MAP,
        annotations=TEXT_MAP,
        creationTimestamp=TIMESTAMP,
        deletionTimestamp=TIMESTAMP,
        deletionGracePeriodSeconds=INT,
        generation=INT,
        finalizers=TEXTS,
    ),
    spec=_object("NamespaceSpec", finalizers=TEXTS),
    status=_object(
        "NamespaceStatus",
        "phase",
        conditions=list_of(_object("NamespaceCondition", "status type message reason", lastTransitionTime=TIMESTAMP)),
    ),
)


class Role(NamedTuple):
    """What an expression is for. It must have exactly one of the types, if any are named: `dyn` is not enough."""

    types: tuple[str, ...] = ()
    has_authorizer: bool = True
    has_patches: bool = False


CONDITION, VARIABLE = Role((str(BOOL),)), Role()
MESSAGE, ANNOTATION = Role((str(STRING),), has_authorizer=False), Role((str(STRING), str(NULL)))
APPLY_CONFIGURATION, PATCHES = Role(("Object",), has_patches=True), Role((str(list_of(JSON_PATCH)),), has_patches=True)


class Scope(NamedTuple):
    """The names that expressions may use besides those of the request. `variables` is None where there is no such name."""

    libraries: Libraries
    has_params: bool = False
    variables: tuple[tuple[str, Type], ...] | None = None

    def compiled(self, text: str, role: Role) -> Program:
        """Raises CompileError."""
        from kubeproof.impl.apiserver.cel.programs import compile_  # most servers never need the evaluator

        names = {"object": DYN, "oldObject": DYN, "request": REQUEST, "namespaceObject": NAMESPACE}
        names |= {"params": DYN} if self.has_params else {}
        names |= {"authorizer": AUTHORIZER, "authorizer.requestResource": RESOURCE_CHECK} if role.has_authorizer else {}
        names |= {} if self.variables is None else {"variables": object_of("kubernetes.variables", dict(self.variables))}
        program = compile_(self.libraries, text, names, has_patches=role.has_patches)
        if role.types and str(program.type) not in role.types:
            raise CompileError(f"must evaluate to {' or '.join(role.types)} but got {program.type}")
        return program

    def with_variable(self, variable: Object) -> Scope:
        """The scope of what follows a variable. One that cannot be compiled may have any type."""
        try:
            type_ = self.compiled(variable.get("expression") or "", VARIABLE).type
        except CompileError:
            type_ = DYN
        return self._replace(variables=(*(self.variables or ()), (variable.get("name") or "", type_)))


def expression_problems(scope: Scope | None, text: str | None, role: Role, field: str) -> Iterator[Cause]:
    """Problems with an expression. Without a scope, for lack of CEL, it only has to be there."""
    if not text or not text.strip():
        yield required(field)
    elif scope:
        try:
            scope.compiled(text, role)
        except CompileError as error:
            yield invalid_value(field, text, str(error))


def condition_problems(scope: Scope | None, conditions: Sequence[Object], field: str) -> Iterator[Cause]:
    """Problems with matchConditions."""
    if len(conditions) > CONDITIONS_MAX:
        yield too_many(field, len(conditions), CONDITIONS_MAX)
    for number, condition in enumerate(conditions):
        path = f"{field}[{number}]"
        yield from expression_problems(scope, condition.get("expression"), CONDITION, f"{path}.expression")
        if condition.get("name"):
            yield from checks.qualified(f"{path}.name", condition["name"])
        else:
            yield required(f"{path}.name")
    yield from checks.unique(f"{field}[{{}}].name", [each.get("name") for each in conditions])
