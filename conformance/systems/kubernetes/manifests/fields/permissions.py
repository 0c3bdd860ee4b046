"""Evaluates RBAC: what the account of a pod may do, where the input contradicts that, and what a change revokes.

Which requests a program sends is not known, and the cluster may have further bindings, so none of these is a violation.
"""

from __future__ import annotations

import re
from collections.abc import Collection, Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.inputs.decoding import Found
from kubeproof.conformance.systems.kubernetes.inputs.references import Reference
from kubeproof.conformance.systems.kubernetes.manifests.app_version import AppVersion
from kubeproof.conformance.systems.kubernetes.manifests.fields.addresses import is_misnamed
from kubeproof.conformance.systems.kubernetes.manifests.fields.containers import list_words
from kubeproof.conformance.systems.kubernetes.manifests.fields.rows import Use, unmodelled
from kubeproof.conformance.systems.kubernetes.manifests.resolving import are_similar
from kubeproof.conformance.systems.kubernetes.manifests.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.authorization.rules import uncovered
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.users import User

ANYONE = User("", "", ())
PUBLIC_ROLES = ("cluster-admin", "admin", "edit", "view")
"""The roles that every cluster has for its users."""
ELECTS = re.compile(r"--(?:enable-)?leader-elect(?:ion)?(?:=true)?(?!\S)")
KUBECTL = re.compile(r"\bkubectl (?:-n \S+ )?(get|create|delete|patch|label|annotate|wait) (?:--\S+ )*([a-z]+)")
VERBS = {"get": ("get", "list"), "wait": ("watch",), "label": ("patch",), "annotate": ("patch",)}
"""The verbs of which a command of kubectl needs one, if that is not its own name."""
BY_ALIAS = {alias: kind for kind in KINDS for alias in (kind.singular, kind.plural, *kind.short_names)}


def _get_account(version: AppVersion, workload: Ref) -> Ref:
    return Ref("ServiceAccount", workload.namespace, version.get_pod(workload).get("serviceAccountName", "default"))


def list_bindings(version: AppVersion, workload: Ref) -> list[Found]:
    """Return the bindings that name the account of a workload."""
    own = _get_account(version, workload)
    bindings = []
    for account, binding in _list_grants(version):
        # Objects without a namespace may be applied to any.
        if account == own or (account.name == own.name != "default" and own.namespace == "default"):
            bindings.append(binding)
    return bindings


def _find_role(version: AppVersion, binding: Found) -> Found | None:
    named = binding.value["roleRef"]
    ref = Ref(named["kind"], binding.ref.namespace if named["kind"] == "Role" else "", named["name"])
    return next((role for role in version.access.get(ref.kind, ()) if role.ref == ref), None)


def _list_rules(version: AppVersion, bindings: Iterable[Found]) -> list[Json]:
    """Return the rules of the bound roles that the input has, and of those that they aggregate."""
    roles = [role for binding in bindings if (role := _find_role(version, binding))]
    for role in roles:
        for selector in role.value.get("aggregationRule", {}).get("clusterRoleSelectors", ()):
            others = [other for other in version.access["ClusterRole"] if other not in roles]
            roles += [other for other in others if selector_of(selector).matches(other.value["metadata"].get("labels", {}))]
    return [rule for role in roles for rule in role.value.get("rules") or ()]


def _list_grants(version: AppVersion) -> Iterator[tuple[Ref, Found]]:
    """Yield each account that a binding of the input names, with that binding."""
    for binding in (*version.access["RoleBinding"], *version.access["ClusterRoleBinding"]):
        for subject in binding.value.get("subjects", ()):
            if subject["kind"] == "ServiceAccount":
                yield Ref("ServiceAccount", subject.get("namespace", binding.ref.namespace), subject["name"]), binding


@unmodelled()
def misses_grant(use: Use) -> object:
    """No role is bound to the pod's account, but to one that seems to be meant for it, and that no pod uses."""
    own = _get_account(use.version, use.ref)
    accounts = [account for account, _ in _list_grants(use.version)]
    if own in accounts:
        return None
    for account in accounts:
        if account.name == "default" or Reference(account) in use.version.users:
            continue
        if own.name == "default":
            is_meant = account.namespace == own.namespace and are_similar(account.name, use.ref.name)
        else:
            is_meant = is_misnamed(use, account, own)
        if is_meant:
            return account
    return None


@unmodelled()
def lacks_role(use: Use) -> object:
    """The account is bound to a role that the input has only under a similar name, or as another kind."""
    roles = [ref for ref in use.version.unread if ref.kind in ("Role", "ClusterRole")]
    for account, binding in _list_grants(use.version):
        role = binding.value["roleRef"]
        if account[1:] != (use.ref.namespace, use.value) or role["name"] in PUBLIC_ROLES:
            continue
        similar = [(ref.kind, ref.name) for ref in roles if are_similar(ref.name, role["name"])]
        if similar and (role["kind"], role["name"]) not in similar:
            return binding.ref
    return None


def has_token(version: AppVersion, workload: Ref) -> bool:
    """Whether the pods of a workload mount a token of their account."""
    pod = version.get_pod(workload)
    account = version.by_ref.get(_get_account(version, workload))
    default = account.value.get("automountServiceAccountToken", True) if account else True
    sources = [source for volume in pod.get("volumes", ()) for source in volume.get("projected", {}).get("sources") or ()]
    return pod.get("automountServiceAccountToken", default) or any("serviceAccountToken" in source for source in sources)


@unmodelled()
def lacks_token(use: Use) -> object:
    """The account has a role, but no pod mounts its token."""
    users = use.version.users.get(Reference(_get_account(use.version, use.ref)), [use.ref])
    rules = _list_rules(use.version, list_bindings(use.version, use.ref))
    return any(rule["verbs"] != ["use"] for rule in rules) and not any(has_token(use.version, user) for user in users)


@unmodelled()
def has_void_rule(use: Use) -> object:
    """A role of the account names a resource in a group or a scope in which it does not exist."""
    for binding in list_bindings(use.version, use.ref):
        for rule in _list_rules(use.version, [binding]):
            if any("." in group and not group.endswith(".k8s.io") for group in rule.get("apiGroups", ())):
                continue
            for name in rule.get("resources", ()):
                # A ClusterRole may be written for bindings of both scopes.
                if name in BY_ALIAS and not _may_do(use, name, (), in_scope=binding.value["roleRef"]["kind"] == "Role"):
                    return binding.ref
    return None


@unmodelled()
def lacks_permission(use: Use) -> object:
    """It elects a leader or runs kubectl, and the roles of its account do not allow that."""
    account = _get_account(use.version, use.ref)
    line = " ".join(list_words(use.container))
    if account.name != "default" and account not in use.version.providers:
        return False
    if ELECTS.search(line) and not _may_do(use, "leases", ("update",)):
        return True
    return any(name in BY_ALIAS and not _may_do(use, name, VERBS.get(verb, (verb,))) for verb, name in KUBECTL.findall(line))


def _may_do(use: Use, alias: str, verbs: Collection[str], *, in_scope: bool = True) -> bool:
    """Whether a pod may have one of some verbs, or any if there are none, for a built-in resource."""
    kind = BY_ALIAS[alias]
    groups = {"*", "metrics.k8s.io", *[other.group for other in KINDS if other.plural == kind.plural]}
    bindings = list_bindings(use.version, use.ref)
    if in_scope and not kind.namespaced and kind.name != "Namespace":
        bindings = [binding for binding in bindings if not binding.ref.namespace]
    for rule in _list_rules(use.version, bindings):
        has_verb = not verbs or {"*", *verbs} & {*rule["verbs"]}
        if has_verb and groups & {*rule.get("apiGroups", ())} and {"*", kind.plural} & {*rule.get("resources", ())}:
            return True
    return not all(_find_role(use.version, binding) for binding in bindings)


def find_withdrawn(old: AppVersion, new: AppVersion, ref: Ref) -> Iterator[Risk]:
    """Yield a risk if a workload loses its token, an account from elsewhere, a role or a permission."""
    location = locate(new.by_ref[ref].origin)
    account = _get_account(old, ref)
    if account != _get_account(new, ref) and account.name != "default" and account not in old.providers:
        yield make_withdrawal(ref, location, f"takes {account} from it")
    if not has_token(old, ref):
        return
    if not has_token(new, ref):
        yield make_withdrawal(ref, location, "no longer mounts the token of its account")
    for binding in list_bindings(old, ref):
        kept = [other for other in list_bindings(new, ref) if other.ref.namespace in ("", binding.ref.namespace)]
        names = {other.value["roleRef"]["name"] for other in kept}
        name = binding.value["roleRef"]["name"]
        if "cluster-admin" in names:
            continue
        if not _find_role(old, binding) and name not in names:
            yield make_withdrawal(ref, location, f"revokes its role {name}")
        elif lost := next(uncovered(_list_rules(old, [binding]), _list_rules(new, kept), ANYONE), None):
            role = _find_role(new, binding)
            action = f"revokes its permission to {lost.verb} {lost.path or lost.full_resource}"
            yield make_withdrawal(ref, locate(role.origin, "rules") if role and name in names else location, action)
