"""Evaluates RBAC, to find the permissions that a change revokes from the account of a pod.

Which requests a program sends is not known, and the cluster may have further bindings, so these are only warnings.
"""

from collections.abc import Iterable, Iterator

from kubeproof.conformance.manifests.reading.app_version import AppVersion
from kubeproof.conformance.manifests.review.risks import Risk, locate, make_withdrawal
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import Found
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.authorization.rules import uncovered
from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.users import User

ANYONE = User("", "", ())


def _get_account(version: AppVersion, workload: Ref) -> Ref:
    return Ref("ServiceAccount", workload.namespace, version.get_pod(workload).get("serviceAccountName", "default"))


def _list_bindings(version: AppVersion, workload: Ref) -> list[Found]:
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


def _has_token(version: AppVersion, workload: Ref) -> bool:
    """Whether the pods of a workload mount a token of their account."""
    pod = version.get_pod(workload)
    account = version.by_ref.get(_get_account(version, workload))
    default = account.value.get("automountServiceAccountToken", True) if account else True
    sources = [source for volume in pod.get("volumes", ()) for source in volume.get("projected", {}).get("sources") or ()]
    return pod.get("automountServiceAccountToken", default) or any("serviceAccountToken" in source for source in sources)


def find_withdrawn(old: AppVersion, new: AppVersion, ref: Ref) -> Iterator[Risk]:
    """Yield a warning if a workload loses its token, a role or a permission."""
    location = locate(new.by_ref[ref].origin)
    if not _has_token(old, ref):
        return
    if _list_bindings(old, ref) and not _has_token(new, ref):
        yield make_withdrawal(ref, location, "no longer mounts the token of its account", "token")
    for binding in _list_bindings(old, ref):
        kept = [other for other in _list_bindings(new, ref) if other.ref.namespace in ("", binding.ref.namespace)]
        names = {other.value["roleRef"]["name"] for other in kept}
        name = binding.value["roleRef"]["name"]
        if "cluster-admin" in names:
            continue
        if not _find_role(old, binding) and name not in names:
            yield make_withdrawal(ref, location, f"revokes its role {name}", ("role", name))
        elif lost := next(uncovered(_list_rules(old, [binding]), _list_rules(new, kept), ANYONE), None):
            role = _find_role(new, binding)
            action = f"revokes its permission to {lost.verb} {lost.path or lost.full_resource}"
            yield make_withdrawal(
                ref, locate(role.origin, "rules") if role and name in names else location, action, ("role", name)
            )
