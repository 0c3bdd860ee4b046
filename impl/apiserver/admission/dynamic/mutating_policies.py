"""Applies MutatingAdmissionPolicies (apiserver, pkg/admission/plugin/policy/mutating)."""

import json
from collections.abc import Iterator, Sequence
from typing import Any

from kubeproof.impl.apiserver.admission.dynamic.evaluation import Evaluation, Failure, conditions_hold, values_of, with_namespace
from kubeproof.impl.apiserver.admission.dynamic.policies import Invocation
from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.cel.values import EvaluationError, Struct, to_json
from kubeproof.impl.apiserver.errors import ApiError, Cause
from kubeproof.impl.apiserver.managed_fields.comparison import ambiguous_elements
from kubeproof.impl.apiserver.managed_fields.merging import merged
from kubeproof.impl.apiserver.managed_fields.shapes import LEAF, Shape
from kubeproof.impl.apiserver.managed_fields.tracking import tracker_of
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.patches.json_patch import json_patched
from kubeproof.impl.apiserver.registry.admission_policy import MUTATIONS
from kubeproof.impl.apiserver.schema import NotDecodable, decode
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object


def mutate(review: Review, invoked: Invocation, failures: list[tuple[Invocation, str]]) -> Operation[bool]:
    """Apply the mutations of a policy, each to the result of the last. Returns whether its conditions hold."""
    spec = invoked.policy["spec"]
    try:
        if invoked.problem:
            raise Failure(invoked.problem)
        values = yield from values_of(review, invoked.kind, invoked.params)
        if not conditions_hold(invoked.scope, spec.get("matchConditions") or (), values):
            return False
    except Failure as failure:
        failures.append((invoked, str(failure)))
        return False
    for mutation in spec.get("mutations") or ():
        values = yield from with_namespace(review, (yield from values_of(review, invoked.kind, invoked.params)))
        (field, role), value = MUTATIONS[mutation["patchType"]], values["object"]
        try:
            result = Evaluation(invoked.scope, values, spec.get("variables") or ()).value(mutation[field]["expression"], role)
            new = _patched(value, result) if field == "jsonPatch" else _applied(value, result, review.body_kind(invoked.kind))
        except (Failure, EvaluationError) as failure:
            failures.append((invoked, str(failure)))
        else:
            yield from review.mutate(invoked.kind, value, new, is_strict=True)
    return True


def require_no_failure(review: Review, failures: Sequence[tuple[Invocation, str]]) -> None:
    """Raise ApiError unless all failures are ignored. As in Kubernetes, its status is 403 whatever its reason is."""
    counted = [(each, f"policy {each.name} denied request: {text}") for each, text in failures if not each.ignores_failures]
    if counted:
        counted.sort(key=lambda pair: not pair[0].problem)
        error = forbidden(review.write, "", *[Cause("", "", message) for _, message in counted])
        error.message, error.reason = counted[0][1], "Forbidden" if counted[0][0].problem else "Invalid"
        raise error


def _patched(value: Object, operations: Any) -> Any:
    """The object after a JSON patch. A test that fails leaves it as it is."""
    for operation in operations:
        if isinstance(given := operation.get("value"), Struct):
            _require_names(given, given.type_name)
    try:
        return json_patched(value, go_json([{"op": "", "path": ""} | each for each in to_json(operations)]))
    except ApiError as error:
        reason = str(error.__cause__ or error)
        if reason.startswith("testing value"):
            return value
        raise Failure(f"JSON Patch: {reason}") from None


def _applied(value: Object, result: Any, kind: Kind) -> Any:
    """The object with an apply configuration merged into it."""
    _require_names(result, "Object")
    config, shape = to_json(result) | {"apiVersion": kind.api_version, "kind": kind.name}, tracker_of(kind, "").shape
    try:
        problems = decode(config, kind.api_version, kind.name)[1]
    except NotDecodable as error:
        problems = [str(error)]
    problems = problems or [
        f".{path}: field not declared in schema" for path in kind.strategy.prune(json.loads(json.dumps(config)))
    ]
    if problems := problems or [*ambiguous_elements(config, shape)]:
        raise Failure(f"error applying patch: failed to convert patch object to typed object: {problems[0]}")
    if atomic := [*_atomic(config, shape, "")]:
        message = f"may not mutate atomic arrays, maps or structs: {', '.join(atomic)}"
        raise Failure(f"error applying patch: invalid ApplyConfiguration: {message}")
    return merged(value, config, shape)


def _require_names(value: Any, path: str) -> None:
    """The type of each object must be named as the path of its field: Object.spec in `spec`."""
    if isinstance(value, Struct):
        if value.type_name != path:
            raise Failure(f'type mismatch: unexpected type name "{value.type_name}", expected "{path}"')
        for name, each in value.items():
            _require_names(each, f"{path}.{name}")
    elif isinstance(value, list):
        for each in value:
            _require_names(each, path)


def _atomic(value: Any, shape: Shape, path: str) -> Iterator[str]:
    """The paths of lists and objects that a configuration would replace as a whole. Raises Failure for a null."""
    if value is None:
        raise Failure(f"error applying patch: failed to convert patch object to typed object: {path}: expected a value, got null")
    if isinstance(value, dict | list) and shape.container is not type(value):
        yield path
    elif isinstance(value, dict):
        for name, each in value.items():
            if name in shape.fields:
                yield from _atomic(each, shape.fields[name], f"{path}.{name}")
    elif isinstance(value, list):
        for number, each in enumerate(value):
            yield from _atomic(each, shape.element or LEAF, f"{path}[{number}]")
