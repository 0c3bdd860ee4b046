"""The meaning of a role's rules (kubernetes, pkg/apis/rbac/v1/evaluation_helpers.go; component-helpers, auth/rbac/validation)."""

from collections.abc import Iterable, Iterator, Sequence
from itertools import product

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import User


def allows(rule: Object, wanted: Attributes) -> bool:
    """Whether a rule allows a request. A * in the request is matched only by a * in the rule."""
    if not _has(rule, "verbs", wanted.verb):
        return False
    if wanted.path is not None:
        urls = rule.get("nonResourceURLs") or ()
        return any(url == wanted.path or (url.endswith("*") and wanted.path.startswith(url.rstrip("*"))) for url in urls)
    names = rule.get("resourceNames")
    of_any_resource = bool(wanted.subresource) and _has(rule, "resources", f"*/{wanted.subresource}")
    return (
        _has(rule, "apiGroups", wanted.group)
        and (_has(rule, "resources", wanted.full_resource) or of_any_resource)
        and (not names or wanted.name in names)
    )


def uncovered(rules: Iterable[Object], held: Sequence[Object], user: User) -> Iterator[Attributes]:
    """What some rules allow and the held ones do not. A rule for all names is covered only by rules for all names."""
    for rule in rules:
        candidates = [own for own in held if rule.get("resourceNames") or not own.get("resourceNames")]
        yield from (each for each in _permissions(rule, user) if not any(allows(own, each) for own in candidates))


def _permissions(rule: Object, user: User) -> Iterator[Attributes]:
    """Each single thing that a rule allows."""
    verbs, names = rule.get("verbs") or (), rule.get("resourceNames") or ("",)
    for group, full_resource, verb, name in product(rule.get("apiGroups") or (), rule.get("resources") or (), verbs, names):
        resource, _, subresource = full_resource.partition("/")
        yield Attributes(user, verb, group, resource if subresource else full_resource, subresource, name=name)
    for url, verb in product(rule.get("nonResourceURLs") or (), verbs):
        yield Attributes(user, verb, path=url)


def _has(rule: Object, field: str, value: str) -> bool:
    values = rule.get(field) or ()
    return "*" in values or value in values
