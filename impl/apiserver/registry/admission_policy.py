"""ValidatingAdmissionPolicy, MutatingAdmissionPolicy and their bindings (kubernetes, pkg/apis/admissionregistration)."""

import re
from collections.abc import Iterator

from kubeproof.impl.apiserver import checks, label_selectors
from kubeproof.impl.apiserver.defaults import fill, part
from kubeproof.impl.apiserver.errors import Cause, forbidden_field, invalid_value, required
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.names import LABEL_1035, PATH_SEGMENT, SUBDOMAIN
from kubeproof.impl.apiserver.registry import admission_expressions as roles
from kubeproof.impl.apiserver.registry.admission_expressions import Scope, condition_problems, expression_problems
from kubeproof.impl.apiserver.registry.admission_rules import (
    FAILURE_POLICIES,
    GROUP,
    OPERATIONS,
    REINVOCATION_POLICIES,
    default_matching,
    matching_problems,
)
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, Strategy

REASONS = {"Forbidden": 403, "Invalid": 422, "RequestEntityTooLarge": 413}
"""The reasons for which a policy may deny a request, and their HTTP statuses."""
MUTATIONS = {"ApplyConfiguration": ("applyConfiguration", roles.APPLY_CONFIGURATION), "JSONPatch": ("jsonPatch", roles.PATCHES)}
"""For each patchType, the field with its expression."""
ANNOTATIONS_MAX, ANNOTATION_MAX = 20, 5 * 1024
IDENTIFIER = re.compile(
    r"(?!(true|false|null|in|as|break|const|continue|else|for|function|if|import|let|loop|package|namespace|return|var|void|while)$)"
    r"[_a-zA-Z][_a-zA-Z0-9]*"
)


class _Policy(Strategy):
    """What both kinds of policies have."""

    keeps_generation = True
    updates_without_version = False

    def default(self, value: Object) -> None:
        fill(part(value, "spec"), failurePolicy="Fail")
        default_matching(value["spec"].get("matchConstraints"))

    def validate_with(
        self,
        value: Object,
        old: Object | None,  # noqa: ARG002
        subresource: str,
        libraries: Libraries | None,
        warnings: list[str],  # noqa: ARG002
    ) -> Iterator[Cause]:
        if subresource:
            yield from _status_problems(value.get("status") or {})
            return
        spec, is_mutating = value["spec"], value["kind"] == MUTATING_POLICY.name
        constraints, kind = spec.get("matchConstraints"), spec.get("paramKind")
        yield from checks.supports("spec.failurePolicy", spec["failurePolicy"], FAILURE_POLICIES)
        if kind is not None:
            yield from _param_kind_problems(kind.get("apiVersion") or "", kind.get("kind") or "")
        yield from matching_problems(constraints, "spec.matchConstraints")
        if not (constraints or {}).get("resourceRules"):
            yield required("spec.matchConstraints" if constraints is None else "spec.matchConstraints.resourceRules")
        scope = Scope(libraries, has_params=kind is not None) if libraries else None
        yield from condition_problems(scope, spec.get("matchConditions") or (), "spec.matchConditions")
        if scope and (is_mutating or spec.get("variables")):
            scope = scope._replace(variables=())
        for number, variable in enumerate(spec.get("variables") or ()):
            yield from _variable_problems(scope, variable, f"spec.variables[{number}]")
            scope = scope.with_variable(variable) if scope else None
        if is_mutating:
            yield from _mutating_problems(scope, spec)
        else:
            yield from _validating_problems(scope, spec, value["metadata"].get("name") or "")


class _ValidatingPolicy(_Policy):
    subresources = ("status",)
    kept_by_status = METADATA


def _param_kind_problems(api_version: str, kind: str) -> Iterator[Cause]:
    field, (group, _, version) = "spec.paramKind.apiVersion", api_version.rpartition("/")
    if not api_version:
        yield required(field)
    elif "/" in group:
        yield invalid_value(field, api_version, f"unexpected GroupVersion string: {api_version}")
    else:
        yield from checks.formed(field, group, SUBDOMAIN) if group else ()
        yield from checks.formed(field, version, LABEL_1035)
    yield from checks.named("spec.paramKind.kind", kind.lower(), LABEL_1035)


def _variable_problems(scope: Scope | None, variable: Object, field: str) -> Iterator[Cause]:
    name = variable.get("name") or ""
    if not name.strip():
        yield required(f"{field}.name", "name is not specified")
    elif not IDENTIFIER.fullmatch(name):
        yield invalid_value(f"{field}.name", name, "must be a valid CEL identifier")
    yield from expression_problems(scope, variable.get("expression"), roles.VARIABLE, f"{field}.expression")


def _validating_problems(scope: Scope | None, spec: Object, name: str) -> Iterator[Cause]:
    validations, annotations = spec.get("validations") or (), spec.get("auditAnnotations") or ()
    if not validations and not annotations:
        for field in ("validations", "auditAnnotations"):
            yield required(f"spec.{field}", "validations or auditAnnotations must contain at least one item")
    for number, validation in enumerate(validations):
        yield from _validation_problems(scope, validation, f"spec.validations[{number}]")
    if len(annotations) > ANNOTATIONS_MAX:
        yield invalid_value("spec.auditAnnotations", annotations, f"must not have more than {ANNOTATIONS_MAX} auditAnnotations")
    for number, annotation in enumerate(annotations):
        field, text = f"spec.auditAnnotations[{number}]", annotation.get("valueExpression") or ""
        yield from checks.qualified(f"{field}.key", f"{name}/{annotation.get('key') or ''}")
        if len(text.strip().encode()) > ANNOTATION_MAX:
            yield required(f"{field}.valueExpression", f"must not exceed {ANNOTATION_MAX} bytes in length")
        else:
            yield from expression_problems(scope, text, roles.ANNOTATION, f"{field}.valueExpression")
    yield from checks.unique("spec.auditAnnotations[{}].key", [each.get("key") for each in annotations])


def _validation_problems(scope: Scope | None, validation: Object, field: str) -> Iterator[Cause]:
    yield from expression_problems(scope, validation.get("expression"), roles.CONDITION, f"{field}.expression")
    for name in ("messageExpression", "message"):
        text = validation.get(name) or ""
        if text.isspace():
            yield invalid_value(f"{field}.{name}", text, "must be non-empty if specified")
        elif name == "message" and {"\n", "\r"} & {*text.strip()}:
            yield invalid_value(f"{field}.{name}", text, "must not contain line breaks")
        elif name == "messageExpression" and text:
            yield from expression_problems(scope, text, roles.MESSAGE, f"{field}.{name}")
    yield from checks.supports(f"{field}.reason", validation.get("reason"), REASONS)


def _mutating_problems(scope: Scope | None, spec: Object) -> Iterator[Cause]:
    yield from _deletion_problems(spec, "matchConstraints")
    if not spec.get("mutations"):
        yield required("spec.mutations", "mutations must contain at least one item")
    for number, mutation in enumerate(spec.get("mutations") or ()):
        field, patch_type = f"spec.mutations[{number}]", mutation.get("patchType")
        yield from checks.choice(f"{field}.patchType", patch_type, MUTATIONS)
        for type_, (name, role) in MUTATIONS.items() if patch_type in MUTATIONS else ():
            given = mutation.get(name)
            if type_ != patch_type and given is not None:
                yield invalid_value(f"{field}.{name}", f"{{{name}}}", f"must not be specified when patchType is {patch_type}")
            elif type_ == patch_type and given is None:
                yield required(f"{field}.{name}", f"must be specified when patchType is {patch_type}")
            elif given is not None:
                yield from expression_problems(scope, given.get("expression"), role, f"{field}.{name}.expression")
    yield from checks.choice("spec.reinvocationPolicy", spec.get("reinvocationPolicy"), REINVOCATION_POLICIES)


def _deletion_problems(spec: Object, name: str) -> Iterator[Cause]:
    """A deletion has no object to mutate."""
    supported = [each for each in OPERATIONS if each != "DELETE"]
    for rule in (spec.get(name) or {}).get("resourceRules") or ():
        for operation in rule.get("operations") or ():
            yield from checks.supports(f"spec.{name}.resourceRules.operations", operation, supported)


def _status_problems(status: Object) -> Iterator[Cause]:
    for number, warning in enumerate((status.get("typeChecking") or {}).get("expressionWarnings") or ()):
        for name in ("warning", "fieldRef"):
            if not warning.get(name):
                yield required(f"status.typeChecking.expressionWarnings[{number}].{name}")
    yield from checks.conditions("status.conditions", status.get("conditions"))


class _Binding(Strategy):
    """Both kinds of bindings."""

    keeps_generation = True
    updates_without_version = False

    def default(self, value: Object) -> None:
        default_matching(part(value, "spec").get("matchResources"))

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        spec = value["spec"]
        yield from checks.named("spec.policyName", spec.get("policyName"), SUBDOMAIN)
        if spec.get("paramRef") is not None:
            yield from _param_ref_problems(spec["paramRef"], "spec.paramRef")
        yield from matching_problems(spec.get("matchResources"), "spec.matchResources")
        if value["kind"] == MUTATING_BINDING.name:
            yield from _deletion_problems(spec, "matchResources")
            return
        field, actions = "spec.validationActions", spec.get("validationActions") or ()
        for number, action in enumerate(actions):
            yield from checks.supports(f"{field}[{number}]", action, ("Audit", "Deny", "Warn"))
        yield from checks.unique(f"{field}[{{}}]", actions)
        if {"Deny", "Warn"} <= {*actions}:
            yield invalid_value(field, actions, "must not contain both Deny and Warn")
        if not actions:
            yield required(field, "at least one validation action is required")


def _param_ref_problems(reference: Object, field: str) -> Iterator[Cause]:
    name, selector = reference.get("name"), reference.get("selector")
    yield from checks.formed(f"{field}.name", name, PATH_SEGMENT) if name else ()
    yield from label_selectors.problems(selector, f"{field}.selector")
    if name and selector is not None:
        yield from (
            forbidden_field(f"{field}.{each}", "name and selector are mutually exclusive") for each in ("name", "selector")
        )
    elif not name and selector is None:
        yield required(field, "one of name or selector must be specified")
    yield from checks.choice(f"{field}.parameterNotFoundAction", reference.get("parameterNotFoundAction"), ("Deny", "Allow"))


def _kind(name: str, plural: str, strategy: Strategy) -> Kind:
    return Kind(GROUP, "v1", name, plural, strategy, namespaced=False, categories=("api-extensions",))


MUTATING_POLICY = _kind("MutatingAdmissionPolicy", "mutatingadmissionpolicies", _Policy())
MUTATING_BINDING = _kind("MutatingAdmissionPolicyBinding", "mutatingadmissionpolicybindings", _Binding())
VALIDATING_POLICY = _kind("ValidatingAdmissionPolicy", "validatingadmissionpolicies", _ValidatingPolicy())
VALIDATING_BINDING = _kind("ValidatingAdmissionPolicyBinding", "validatingadmissionpolicybindings", _Binding())
POLICIES = (MUTATING_POLICY, MUTATING_BINDING, VALIDATING_POLICY, VALIDATING_BINDING)
