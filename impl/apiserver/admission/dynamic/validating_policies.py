"""Applies ValidatingAdmissionPolicies (apiserver, pkg/admission/plugin/policy/validating)."""

from collections.abc import Iterable, Iterator
from contextlib import suppress
from typing import NamedTuple

from kubeproof.impl.apiserver.admission.dynamic.evaluation import Evaluation, Failure, conditions_hold, values_of, with_namespace
from kubeproof.impl.apiserver.admission.dynamic.policies import Invocation
from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.registry.admission_expressions import ANNOTATION, CONDITION, MESSAGE
from kubeproof.impl.apiserver.registry.admission_policy import REASONS
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object

MESSAGE_MAX = 5 * 1024


class Objection(NamedTuple):
    """What a policy has against a request. Some deny it whatever the actions of the binding are."""

    message: str
    reason: str = "Invalid"
    always_denies: bool = False


def validate(review: Review, invoked: Iterable[Invocation]) -> Operation[None]:
    """Evaluate all policies, for their warnings. Raises ApiError for the first objection that denies."""
    denials, warnings = [], review.context.warnings
    for each in invoked:
        actions = (each.binding or {}).get("spec", {}).get("validationActions") or ()
        for objection in (yield from _objections(review, each)):
            warning = " ".join(f"Validation failed for ValidatingAdmissionPolicy {each.name}: {objection.message}".split())
            if objection.always_denies or "Deny" in actions:
                denials.append((f"ValidatingAdmissionPolicy {each.name} denied request: {objection.message}", objection.reason))
            elif "Warn" in actions and warning.isprintable() and warning not in warnings:
                warnings.append(warning)
    if denials:
        message, reason = denials[0]
        error = forbidden(review.write, message, Cause("", "", message))
        error.code, error.reason = REASONS[reason], reason
        raise error


def _objections(review: Review, invoked: Invocation) -> Operation[list[Objection]]:
    spec = invoked.policy["spec"]
    if invoked.problem:
        return [] if invoked.ignores_failures else [Objection(invoked.problem, always_denies=True)]
    values = yield from values_of(review, invoked.kind, invoked.params)
    try:
        if not conditions_hold(invoked.scope, spec.get("matchConditions") or (), values):
            return []
        values = yield from with_namespace(review, values)
        return [*_of_validations(invoked, values), *_of_annotations(invoked, values)]
    except Failure as failure:
        return [] if invoked.ignores_failures else [Objection(str(failure))]


def _of_validations(invoked: Invocation, values: Object) -> Iterator[Objection]:
    """Raises Failure if the budget runs out, which voids the results so far."""
    spec = invoked.policy["spec"]
    evaluation = Evaluation(invoked.scope, values, spec.get("variables") or ())
    for validation in spec.get("validations") or ():
        try:
            if evaluation.value(validation["expression"], CONDITION) is not True:
                yield Objection(_message(evaluation, validation), validation.get("reason") or "Invalid")
        except Failure as failure:
            if evaluation.is_spent:
                raise
            if not invoked.ignores_failures:
                yield Objection(str(failure))


def _message(evaluation: Evaluation, validation: Object) -> str:
    """The first of messageExpression, message and the expression itself that gives one line."""
    with suppress(Failure):
        found = validation.get("messageExpression") and evaluation.value(validation["messageExpression"], MESSAGE)
        text = found.strip() if isinstance(found, str) else ""
        if text and "\n" not in text and len(text.encode()) <= MESSAGE_MAX:
            return text
    return (validation.get("message") or "").strip() or f"failed expression: {validation['expression'].strip()}"


def _of_annotations(invoked: Invocation, values: Object) -> Iterator[Objection]:
    """This server writes no audit log, but an annotation that cannot be evaluated denies the request."""
    spec = invoked.policy["spec"]
    if spec.get("auditAnnotations") and not invoked.ignores_failures:
        values = {name: each for name, each in values.items() if not name.startswith("authorizer")}  # Kubernetes only declares it
        evaluation = Evaluation(invoked.scope, values, spec.get("variables") or ())
        for annotation in spec["auditAnnotations"]:
            try:
                evaluation.value(annotation["valueExpression"], ANNOTATION)
            except Failure as failure:
                yield Objection(str(failure), always_denies=True)
