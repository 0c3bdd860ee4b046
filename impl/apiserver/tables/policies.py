"""Tables of what limits others: disruption budgets, priorities, rights and admission."""

from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.tables.columns import (
    AGE,
    NAME,
    UNSET,
    Column,
    Layout,
    at,
    field,
    length,
    number,
    selector,
    text,
    wide,
)


def _budget(name: str, path: str) -> Column:
    return Column(name, lambda value, _: str(at(value, path, "N/A")))


def _role(value: Object, _now: str) -> str:
    return f"{at(value, 'roleRef.kind', '')}/{at(value, 'roleRef.name', '')}"


def _subjects(name: str, kind: str) -> Column:
    def subjects(value: Object, _now: str) -> str:
        found = [each for each in at(value, "subjects", ()) if each.get("kind") == kind]
        return ", ".join("/".join(filter(None, (each.get("namespace"), each.get("name")))) for each in found)

    return wide(Column(name, subjects))


def _parameter_kind(value: Object, _now: str) -> str:
    given = at(value, "spec.paramKind")
    return UNSET if given is None else f"{given.get('apiVersion', '')}/{given.get('kind', '')}"


def _parameters(value: Object, _now: str) -> str:
    """The parameters of a policy by name or selector. A name without a namespace may belong to any."""
    given = at(value, "spec.paramRef", {})
    if name := given.get("name"):
        return f"{given.get('namespace') or '*'}/{name}"
    return selector(given["selector"]) if given.get("selector") else UNSET


def _policy(name: str, path: str) -> Layout:
    return (NAME, Column(name, length(path), "integer"), Column("ParamKind", _parameter_kind), AGE)


_POLICY_BINDING = (NAME, text("PolicyName", "spec.policyName"), Column("ParamRef", _parameters), AGE)
_BINDING = (
    NAME,
    Column("Role", _role),
    AGE,
    _subjects("Users", "User"),
    _subjects("Groups", "Group"),
    _subjects("ServiceAccounts", "ServiceAccount"),
)
_WEBHOOKS = (NAME, Column("Webhooks", length("webhooks"), "integer"), AGE)

LAYOUTS: dict[tuple[str, str], Layout] = {
    ("policy", "PodDisruptionBudget"): (
        NAME,
        _budget("Min Available", "spec.minAvailable"),
        _budget("Max Unavailable", "spec.maxUnavailable"),
        number("Allowed Disruptions", "status.disruptionsAllowed"),
        AGE,
    ),
    ("scheduling.k8s.io", "PriorityClass"): (
        NAME,
        number("Value", "value"),
        Column("Global-Default", field("globalDefault", False), "boolean"),
        AGE,
        text("PreemptionPolicy", "preemptionPolicy"),
    ),
    ("rbac.authorization.k8s.io", "RoleBinding"): _BINDING,
    ("rbac.authorization.k8s.io", "ClusterRoleBinding"): _BINDING,
    ("admissionregistration.k8s.io", "MutatingWebhookConfiguration"): _WEBHOOKS,
    ("admissionregistration.k8s.io", "ValidatingWebhookConfiguration"): _WEBHOOKS,
    ("admissionregistration.k8s.io", "MutatingAdmissionPolicy"): _policy("Mutations", "spec.mutations"),
    ("admissionregistration.k8s.io", "MutatingAdmissionPolicyBinding"): _POLICY_BINDING,
    ("admissionregistration.k8s.io", "ValidatingAdmissionPolicy"): _policy("Validations", "spec.validations"),
    ("admissionregistration.k8s.io", "ValidatingAdmissionPolicyBinding"): _POLICY_BINDING,
}
