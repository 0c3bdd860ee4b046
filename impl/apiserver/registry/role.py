"""Roles and their bindings, alone and cluster-wide (kubernetes, pkg/apis/rbac/validation)."""

from collections.abc import Iterator

from kubeproof.impl.apiserver import label_selectors
from kubeproof.impl.apiserver.checks import formed
from kubeproof.impl.apiserver.defaults import fill
from kubeproof.impl.apiserver.errors import Cause, invalid_value, not_supported, required
from kubeproof.impl.apiserver.names import PATH_SEGMENT, SUBDOMAIN
from kubeproof.impl.apiserver.strategy import Kind, Object, Strategy

GROUP = "rbac.authorization.k8s.io"
SUBJECTS = {"ServiceAccount": "", "User": GROUP, "Group": GROUP}
"""The kinds to which roles are bound, with their groups."""


class RoleStrategy(Strategy):
    """Roles and bindings are written as a whole by whoever manages them."""

    name_format = PATH_SEGMENT
    creates_by_put = True

    def __init__(self, *, is_namespaced: bool) -> None:
        self.is_namespaced = is_namespaced

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        for number, rule in enumerate(value.get("rules") or ()):
            yield from self._rule(rule, f"rules[{number}]")
        if (aggregation := value.get("aggregationRule")) is not None:
            path, selectors = "aggregationRule.clusterRoleSelectors", aggregation.get("clusterRoleSelectors") or ()
            if not selectors:
                yield required(path, "at least one clusterRoleSelector required if aggregationRule is non-nil")
            for number, selector in enumerate(selectors):
                if causes := [*label_selectors.problems(selector, f"{path}[{number}]")]:
                    yield from causes
                    # Kubernetes also tries to convert the selector, and reports that failure with the empty result.
                    yield invalid_value(f"{path}[{number}]", None, "invalid label selector.")

    def _rule(self, rule: Object, field: str) -> Iterator[Cause]:
        if not rule.get("verbs"):
            yield required(f"{field}.verbs", "verbs must contain at least one value")
        urls, path = rule.get("nonResourceURLs"), f"{field}.nonResourceURLs"
        if not urls:
            for name in ("apiGroups", "resources"):
                if not rule.get(name):
                    yield required(f"{field}.{name}", f"resource rules must supply at least one of {name}")
            return
        if self.is_namespaced:
            yield invalid_value(path, urls, "namespaced rules cannot apply to non-resource URLs")
        if rule.get("apiGroups") or rule.get("resources") or rule.get("resourceNames"):
            yield invalid_value(path, urls, "rules cannot apply to both regular resources and non-resource URLs")


class RoleBindingStrategy(RoleStrategy):
    """A binding keeps its role."""

    def default(self, value: Object) -> None:
        fill(value["roleRef"], apiGroup=GROUP)
        value["roleRef"]["apiGroup"] = value["roleRef"]["apiGroup"] or GROUP
        for subject in value.get("subjects") or ():
            subject["apiGroup"] = subject.get("apiGroup") or SUBJECTS.get(subject.get("kind") or "", "")

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterator[Cause]:  # noqa: ARG002
        role, kinds = value["roleRef"], ("Role", "ClusterRole") if self.is_namespaced else ("ClusterRole",)
        if role["apiGroup"] != GROUP:
            yield not_supported("roleRef.apiGroup", role["apiGroup"], (GROUP,))
        if role.get("kind") not in kinds:
            yield not_supported("roleRef.kind", role.get("kind"), kinds)
        if not role.get("name"):
            yield required("roleRef.name")
        else:
            yield from formed("roleRef.name", role["name"], PATH_SEGMENT)
        for number, subject in enumerate(value.get("subjects") or ()):
            yield from self._subject(subject, f"subjects[{number}]")
        if old is not None and role != old["roleRef"]:
            yield invalid_value("roleRef", role, "cannot change roleRef")

    def _subject(self, subject: Object, field: str) -> Iterator[Cause]:
        kind, name = subject.get("kind") or "", subject.get("name") or ""
        if not name:
            yield required(f"{field}.name")
        if kind not in SUBJECTS:
            yield not_supported(f"{field}.kind", kind, SUBJECTS)
            return
        if subject["apiGroup"] != SUBJECTS[kind]:
            yield not_supported(f"{field}.apiGroup", subject["apiGroup"], (SUBJECTS[kind],))
        if kind == "ServiceAccount":
            if name:
                yield from formed(f"{field}.name", name, SUBDOMAIN)
            if not self.is_namespaced and not subject.get("namespace"):
                yield required(f"{field}.namespace")


ROLES = (
    Kind(GROUP, "v1", "ClusterRole", "clusterroles", RoleStrategy(is_namespaced=False), namespaced=False),
    Kind(GROUP, "v1", "ClusterRoleBinding", "clusterrolebindings", RoleBindingStrategy(is_namespaced=False), namespaced=False),
    Kind(GROUP, "v1", "Role", "roles", RoleStrategy(is_namespaced=True)),
    Kind(GROUP, "v1", "RoleBinding", "rolebindings", RoleBindingStrategy(is_namespaced=True)),
)
