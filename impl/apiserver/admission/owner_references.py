"""Owner references need the rights to what the garbage collector will do (kubernetes, plugin/pkg/admission/gc)."""

from kubeproof.impl.apiserver.admission.dynamic.review import Kinds
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.storage import Operation
from kubeproof.impl.apiserver.strategy import Object


class OwnerReferencesPermissionEnforcement(Admission):
    """Changing the owners of an object needs `delete` on it. Blocking an owner's deletion needs `update` on its finalizers."""

    def __init__(self, kinds: Kinds) -> None:
        self._kinds = kinds

    def validate(self, write: Write, context: Context) -> Operation[None]:
        owners, old_owners = _get_owners(write.value), _get_owners(write.old)
        is_exempt = (write.target.kind.resource, write.target.subresource) == ("pods", "status")
        if write.value is None or owners == old_owners or is_exempt:
            return
        if write.old is not None:
            _require_deletion(write, context)
        blocked = {owner["uid"] for owner in old_owners if owner.get("blockOwnerDeletion")}
        for owner in owners:
            if owner.get("blockOwnerDeletion") and owner["uid"] not in blocked:
                self._require_finalizers(owner, write, context)
        return
        yield

    def _require_finalizers(self, owner: Object, write: Write, context: Context) -> None:
        if context.authorizer.decide(Attributes(context.user, "update", "*", "*", "finalizers", name="*")).is_allowed:
            return  # Such a user may also name an owner whose kind is not served yet.
        version, name = owner["apiVersion"], owner["kind"]
        kind = next((kind for kind in self._kinds() if (kind.api_version, kind.name) == (version, name)), None)
        if kind is None:
            problem = f"cannot find RESTMapping for APIVersion {version} Kind {name}"
            raise forbidden(write, f"cannot set blockOwnerDeletion in this case because {problem}")
        namespace = write.target.namespace if kind.namespaced else ""
        attributes = Attributes(context.user, "update", kind.group, kind.plural, "finalizers", namespace, owner["name"])
        if not context.authorizer.decide(attributes).is_allowed:
            raise forbidden(
                write, "cannot set blockOwnerDeletion if an ownerReference refers to a resource you can't set finalizers on"
            )


def _get_owners(value: Object | None) -> list[Object]:
    return (value or {}).get("metadata", {}).get("ownerReferences") or []


def _require_deletion(write: Write, context: Context) -> None:
    target, kind = write.target, write.target.kind
    attributes = Attributes(context.user, "delete", kind.group, kind.plural, target.subresource, target.namespace, target.name)
    if not context.authorizer.decide(attributes).is_allowed:
        raise forbidden(write, "cannot set an ownerRef on a resource you can't delete")
