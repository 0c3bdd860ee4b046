"""Whether a webhook, a policy or a binding is about a request (apiserver, pkg/admission/plugin/policy/matching)."""

from collections.abc import Sequence

from kubeproof.impl.apiserver.admission.dynamic.review import Review
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Kind, Object


def matched(review: Review, matching: Object, rules: Sequence[Object] | None) -> Operation[Kind | None]:
    """The kind in whose version the request matches rules and selectors, or None. With None for rules, any resource does."""
    is_exact = matching.get("matchPolicy") == "Exact"
    kind = review.kind if rules is None else _kind(review, rules, is_exact=is_exact)
    if kind is None or _kind(review, matching.get("excludeResourceRules") or (), is_exact=is_exact):
        return None
    objects, namespaces = (selector_of(matching.get(name) or {}) for name in ("objectSelector", "namespaceSelector"))
    if objects.requirements and not any(map(objects.matches, review.labels())):
        return None
    if namespaces.requirements and (review.namespace or review.is_namespace):
        own = review.write.value if review.is_namespace and not review.subresource else None
        namespace = own or (yield from review.namespace_object())
        if not namespaces.matches(namespace["metadata"].get("labels") or {}):
            return None
    return kind


def _kind(review: Review, rules: Sequence[Object], *, is_exact: bool) -> Kind | None:
    rules = [each for each in rules if _is_about_resource(review, each)]
    if any(_is_about_version(review.kind, each) for each in rules):
        return review.kind
    others = review.equivalents() if rules and not is_exact else ()
    return next((kind for rule in rules for kind in others if _is_about_version(kind, rule)), None)


def _is_about_resource(review: Review, rule: Object) -> bool:
    """Whether a rule matches but for the group and the version."""
    resources = [each.partition("/") for each in rule.get("resources") or ()]
    return (
        any(name in ("*", review.kind.plural) and part in ("*", review.subresource) for name, _, part in resources)
        and _has(rule, "operations", review.operation)
        and rule.get("scope", "*") in ("*", "Namespaced" if review.kind.namespaced else "Cluster")
        and (not rule.get("resourceNames") or review.name in rule["resourceNames"])
    )


def _is_about_version(kind: Kind, rule: Object) -> bool:
    return _has(rule, "apiGroups", kind.group) and _has(rule, "apiVersions", kind.version)


def _has(rule: Object, field: str, value: str) -> bool:
    return any(each in ("*", value) for each in rule.get(field) or ())
