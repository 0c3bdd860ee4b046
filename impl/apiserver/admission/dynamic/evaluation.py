"""Evaluates the expressions of webhooks and policies on a request (apiserver, pkg/admission/plugin/cel)."""

from collections.abc import Sequence
from functools import partial
from typing import Any

from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.cel.authorizer import Authorizer, Check, Decision
from kubeproof.impl.apiserver.cel.syntax import CompileError
from kubeproof.impl.apiserver.cel.values import EvaluationError, Lazy
from kubeproof.impl.apiserver.context import Context
from kubeproof.impl.apiserver.registry.admission_expressions import CONDITION, VARIABLE, Role, Scope
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object
from kubeproof.impl.apiserver.users import SERVICE_ACCOUNT, User, groups_of_accounts

BUDGET, CONDITIONS_BUDGET = 10_000_000, 2_500_000
UNSEEN = ("managedFields", "ownerReferences")
"""The metadata that `namespaceObject` lacks."""


class Failure(Exception):
    """An expression has no value, or a policy cannot be applied. The failure policy says what follows."""


class Evaluation:
    """Expressions that share their variables and one budget. A variable is evaluated when it is first used."""

    def __init__(self, scope: Scope, values: Object, variables: Sequence[Object] = (), budget: int = BUDGET) -> None:
        from kubeproof.impl.apiserver.cel.programs import Budget  # most servers never need the evaluator

        self._budget = Budget(budget)
        functions = {}
        for variable in variables:
            functions[variable["name"]] = partial(self._variable, scope, variable)
            scope = scope.with_variable(variable)
        self._scope, self._values = scope, values | {"variables": Lazy(functions)}

    def value(self, text: str, role: Role) -> Any:
        """The value of an expression. Raises Failure."""
        try:
            return self._scope.compiled(text, role).evaluate(self._values, self._budget)
        except CompileError as error:
            raise Failure(f"compilation error: {error}") from None
        except EvaluationError as error:
            if self.is_spent:
                raise Failure(
                    "validation failed due to running out of cost budget, no further validation rules will be run"
                ) from None
            raise Failure(f"expression '{text}' resulted in error: {error}") from None

    @property
    def is_spent(self) -> bool:
        """Whether the budget has run out."""
        return self._budget.is_spent

    def _variable(self, scope: Scope, variable: Object) -> Any:
        try:
            return scope.compiled(variable["expression"], VARIABLE).evaluate(self._values, self._budget)
        except (CompileError, EvaluationError) as error:
            raise EvaluationError(f'composited variable "{variable["name"]}" fails to evaluate: {error}') from None


def values_of(review: Review, kind: Kind, params: Object | None = None) -> Operation[Object]:
    """What the names in matchConditions stand for. These see no namespace."""
    value, old = yield from review.objects(kind)
    decide, own = partial(_decision, review.context), review.kind
    check = Check(
        group=own.group, resource=own.plural, subresource=review.subresource, namespace=review.namespace, name=review.name
    )
    return {
        "object": value,
        "oldObject": old,
        "request": review.request(kind),
        "params": params,
        "namespaceObject": None,
        "authorizer": Authorizer(decide),
        "authorizer.requestResource": Authorizer(decide, check),
    }


def with_namespace(review: Review, values: Object) -> Operation[Object]:
    """What the names in the other expressions of a policy stand for."""
    if not review.write.target.namespace:
        return values
    found = yield from review.namespace_object()
    metadata = {name: each for name, each in found["metadata"].items() if name not in UNSEEN}
    return values | {"namespaceObject": {"metadata": metadata, "spec": found["spec"], "status": found["status"]}}


def conditions_hold(scope: Scope, conditions: Sequence[Object], values: Object) -> bool:
    """Whether all matchConditions are true. Raises Failure if one has no value, and none is false."""
    evaluation, failures = Evaluation(scope, values, budget=CONDITIONS_BUDGET), []
    is_false = False
    for condition in conditions:
        try:
            is_false |= evaluation.value(condition["expression"], CONDITION) is False
        except Failure as failure:
            if evaluation.is_spent:
                raise
            failures.append(str(failure))
    if failures and not is_false:
        raise Failure(failures[0] if len(failures) == 1 else f"[{', '.join(failures)}]")
    return not is_false


def _decision(context: Context, check: Check) -> Decision:
    user = context.user
    if check.service_account:
        namespace, name = check.service_account
        user = User(f"{SERVICE_ACCOUNT}{namespace}:{name}", "", groups_of_accounts(namespace))
    asked = Attributes(user, check.verb, check.group, check.resource, check.subresource, check.namespace, check.name, check.path)
    decision = context.authorizer.decide(asked)
    return Decision(decision.is_allowed, decision.reason)
