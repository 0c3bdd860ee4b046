"""The rules by which webhooks and policies choose requests (kubernetes, pkg/apis/admissionregistration/validation)."""

from collections.abc import Iterator, Sequence

from kubeproof.impl.apiserver import checks, label_selectors
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, duplicate, invalid_value, required
from kubeproof.impl.apiserver.names import PATH_SEGMENT
from kubeproof.impl.apiserver.strategy import Object

GROUP = "admissionregistration.k8s.io"
OPERATIONS = ("*", "CONNECT", "CREATE", "DELETE", "UPDATE")
FAILURE_POLICIES = ("Fail", "Ignore")
REINVOCATION_POLICIES = ("IfNeeded", "Never")
RULES = ("rules", "resourceRules", "excludeResourceRules")
"""The fields with rules: that of webhooks, and those of policies and bindings."""


def default_matching(matching: Object | None) -> None:
    """Fill in the defaults of a webhook, or of the matchConstraints or matchResources of a policy or a binding."""
    if matching is None:
        return
    fill(matching, matchPolicy="Equivalent", namespaceSelector={}, objectSelector={})
    for field in RULES:
        for rule in matching.get(field) or ():
            fill(rule, scope="*")


def matching_problems(matching: Object | None, field: str) -> Iterator[Cause]:
    """Problems with the same fields."""
    if matching is None:
        return
    yield from checks.supports(f"{field}.matchPolicy", matching["matchPolicy"], ("Equivalent", "Exact"))
    for name in ("namespaceSelector", "objectSelector"):
        yield from label_selectors.problems(matching[name], f"{field}.{name}")
    for name in RULES:
        for number, rule in enumerate(matching.get(name) or ()):
            yield from _rule_problems(rule, f"{field}.{name}[{number}]")


def _rule_problems(rule: Object, field: str) -> Iterator[Cause]:
    names = rule.get("resourceNames") or ()
    for number, name in enumerate(names):
        if name:
            yield from checks.formed(f"{field}.resourceNames[{number}]", name, PATH_SEGMENT)
        if name in names[:number]:
            yield duplicate(f"{field}.resourceNames[{number}]", name)
    for name, shown in (("operations", "operations"), ("apiGroups", "API groups"), ("apiVersions", "API versions")):
        values = rule.get(name) or ()
        if not values:
            yield required(f"{field}.{name}")
        elif len(values) > 1 and "*" in values:
            yield invalid_value(f"{field}.{name}", values, f"if '*' is present, must not specify other {shown}")
    for number, operation in enumerate(rule.get("operations") or ()):
        yield from checks.supports(f"{field}.operations[{number}]", operation, OPERATIONS)
    for number, version in enumerate(rule.get("apiVersions") or ()):
        if not version:
            yield required(f"{field}.apiVersions[{number}]")
    yield from _resource_problems(rule.get("resources") or (), f"{field}.resources")
    yield from checks.supports(f"{field}.scope", rule["scope"], ("*", "Cluster", "Namespaced"))


def _resource_problems(resources: Sequence[str], field: str) -> Iterator[Cause]:
    if not resources:
        yield required(field)
    for number, each in enumerate(resources):
        resource, slash, subresource = each.partition("/")
        if not each:
            yield required(f"{field}[{number}]")
        for wildcard in (f"{resource}/*", f"*/{subresource}") if slash else ():
            if wildcard in resources[:number]:
                yield invalid_value(f"{field}[{number}]", each, f"if '{wildcard}' is present, must not specify {each}")
    if len(resources) > 1 and "*/*" in resources:
        yield invalid_value(field, resources, "if '*/*' is present, must not specify other resources")
    whole = [each for each in resources if each and "/" not in each]
    if "*" in whole and whole[-1] != "*":  # Kubernetes looks only at the last one
        yield invalid_value(field, resources, "if '*' is present, must not specify other resources without subresources")
