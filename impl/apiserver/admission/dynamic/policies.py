"""The policies that are about a request, with their bindings and parameters (apiserver, pkg/admission/plugin/policy/generic)."""

from collections.abc import Iterable, Sequence
from typing import NamedTuple

from kubeproof.impl.apiserver.admission.dynamic.evaluation import Failure
from kubeproof.impl.apiserver.admission.dynamic.matching import matched
from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.custom.conversion import converted
from kubeproof.impl.apiserver.errors import ApiError
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.libraries import warn_of_skipped
from kubeproof.impl.apiserver.paths import Target
from kubeproof.impl.apiserver.registry.admission_expressions import Scope
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object


class Invocation(NamedTuple):
    """A policy with a binding and one object of parameters. If it cannot be applied, there is a problem instead."""

    policy: Object
    binding: Object | None
    kind: Kind
    scope: Scope
    params: Object | None = None
    problem: str = ""

    @property
    def name(self) -> str:
        """As messages name it."""
        binding = f" with binding '{self.binding['metadata']['name']}'" if self.binding else ""
        return f"'{self.policy['metadata']['name']}'{binding}"

    @property
    def ignores_failures(self) -> bool:
        """Whether the request goes on if the policy cannot be evaluated."""
        return bool(self.policy["spec"].get("failurePolicy") == "Ignore")


def invocations(review: Review, policies: Iterable[Object], bindings: Sequence[Object]) -> Operation[list[Invocation]]:
    """The invocations for a request, in the order of the names of policies and bindings. Raises ApiError."""
    found = []
    for policy in policies:
        spec, name = policy["spec"], policy["metadata"]["name"]
        own, constraints = [each for each in bindings if each["spec"].get("policyName") == name], spec.get("matchConstraints")
        kind = (yield from matched(review, constraints, constraints.get("resourceRules") or ())) if own and constraints else None
        if kind is None:
            continue
        if review.context.libraries is None:
            warn_of_skipped(review.context.warnings, f'the {policy["kind"]} "{name}"')
            continue
        wanted = spec.get("paramKind")
        scope, param_kind = Scope(review.context.libraries, has_params=bool(wanted)), kind_of(review.kinds(), wanted or {})
        if wanted and param_kind is None:
            problem = f"failed to find resource referenced by paramKind: '{wanted.get('apiVersion')}, Kind={wanted.get('kind')}'"
            found.append(Invocation(policy, None, kind, scope, problem=f"failed to configure policy: {problem}"))
            continue
        for binding in own:
            found += yield from _bound(review, Invocation(policy, binding, kind, scope), binding["spec"], param_kind)
    return found


def kind_of(kinds: Iterable[Kind], wanted: Object) -> Kind | None:
    """The kind that a paramKind names, if it is served."""
    address = wanted.get("apiVersion"), wanted.get("kind")
    return next((each for each in kinds if (each.api_version, each.name) == address), None) if wanted else None


def _bound(review: Review, invoked: Invocation, spec: Object, param_kind: Kind | None) -> Operation[list[Invocation]]:
    matching = spec.get("matchResources") or {}
    if not (yield from matched(review, matching, matching.get("resourceRules") or None)):
        return []
    if param_kind is None or not spec.get("paramRef"):
        return [invoked]
    try:
        return [invoked._replace(params=each) for each in (yield from _params(review, param_kind, spec["paramRef"]))]
    except (Failure, ApiError) as failure:
        return [invoked._replace(problem=f"failed to configure binding: {failure}")]


def _params(review: Review, kind: Kind, reference: Object) -> Operation[list[Object]]:
    """The objects that a paramRef selects. Raises Failure."""
    namespace = reference.get("namespace") or (review.namespace if kind.namespaced else "")
    if kind.namespaced and not namespace:
        raise Failure("cannot use namespaced paramRef in policy binding that matches cluster-scoped resources")
    if namespace and not kind.namespaced:
        raise Failure("paramRef.namespace must not be provided for a cluster-scoped `paramKind`")
    key = Target(kind, namespace).key
    if name := reference.get("name"):
        found = [each] if (each := review.caches.get(f"{key}/{name}")) else []
    else:
        selector = selector_of(reference.get("selector"))
        found = [each for each in review.caches.below(key) if selector.matches(each["metadata"].get("labels") or {})]
    if not found and reference.get("parameterNotFoundAction") == "Deny":
        raise Failure("no params found for policy binding with `Deny` parameterNotFoundAction")
    return [kind.strategy.served(each) for each in (yield from converted(kind, found, kind.api_version, review.context))]
