"""A policy must not show users objects that they may not get (kubernetes, pkg/registry/admissionregistration, authz.go)."""

from kubeproof.impl.apiserver.admission.dynamic.policies import kind_of
from kubeproof.impl.apiserver.admission.dynamic.review import Kinds
from kubeproof.impl.apiserver.admission.lookup import looked_up
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import forbidden_field
from kubeproof.impl.apiserver.registry.admission_policy import MUTATING_BINDING, MUTATING_POLICY, POLICIES, VALIDATING_POLICY
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.writes import invalid

FIELDS = ("paramKind", "paramRef", "policyName")


class ParamAccess(Admission):
    """The author of a policy must be allowed to get all objects of its paramKind, that of a binding those of its paramRef."""

    resources = tuple(each.resource for each in POLICIES)

    def __init__(self, caches: WatchCaches, kinds: Kinds) -> None:
        self._caches, self._kinds = caches, kinds

    def validate(self, write: Write, context: Context) -> Operation[None]:
        if write.value is None or (
            write.old and all(write.value["spec"].get(each) == write.old["spec"].get(each) for each in FIELDS)
        ):
            return
        spec = write.value["spec"]
        if reference := spec.get("paramRef"):
            policies = MUTATING_POLICY if write.value["kind"] == MUTATING_BINDING.name else VALIDATING_POLICY
            policy = yield from looked_up(self._caches, f"/{policies.folder}", spec["policyName"])
            field, wanted = "spec.paramRef", policy.get("spec", {}).get("paramKind") or {}
            verb, namespace, name = (
                "get" if reference.get("name") else "list",
                reference.get("namespace", ""),
                reference.get("name", ""),
            )
        elif wanted := spec.get("paramKind"):
            field, verb, namespace, name = "spec.paramKind", "get", "*", "*"
        else:
            return
        kind, group = kind_of(self._kinds(), wanted), wanted["apiVersion"].rpartition("/")[0] if wanted else "*"
        asked = Attributes(context.user, verb, group, kind.plural if kind else "*", namespace=namespace, name=name)
        if not context.authorizer.decide(asked).is_allowed:
            message = f'user {context.user.name} must have "{verb}" permission on the {asked.resource} that it refers to'
            raise invalid(write.target, write.value, [forbidden_field(field, message)])
