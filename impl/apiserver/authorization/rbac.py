"""Role-based access control (kubernetes, plugin/pkg/auth/authorizer/rbac and pkg/registry/rbac/validation/rule.go)."""

from collections.abc import Iterable, Iterator

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.authorization.authorizer import Authorizer, Decision, Grants
from kubeproof.impl.apiserver.authorization.rules import allows
from kubeproof.impl.apiserver.errors import quoted
from kubeproof.impl.apiserver.registry.role import GROUP
from kubeproof.impl.apiserver.storage import WatchCaches
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import MASTERS, SERVICE_ACCOUNT, User


class Rbac(Authorizer):
    """Allows what the roles allow that are bound to a user, and everything to the group system:masters."""

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def decide(self, attributes: Attributes) -> Decision:
        if MASTERS in attributes.user.groups:
            return Decision(True)
        missing = []
        for binding, subject in self._bindings(attributes.user, attributes.namespace):
            role = role_of(self._caches, binding)
            if role is None:
                missing.append(binding)
            elif any(allows(rule, attributes) for rule in role.get("rules") or ()):
                return Decision(True, f"RBAC: allowed by {_described(binding, subject)}")
        return Decision(False, f"RBAC: {_missing_roles(missing)}" if missing else "")

    def grants(self, user: User, namespace: str) -> Grants:
        bound = [(binding, role_of(self._caches, binding)) for binding, _ in self._bindings(user, namespace)]
        rules = tuple(rule for _, role in bound if role for rule in role.get("rules") or ())
        return Grants(rules, _missing_roles(binding for binding, role in bound if role is None))

    def _bindings(self, user: User, namespace: str) -> Iterator[tuple[Object, Object]]:
        """The bindings of a user, each with the first subject that stands for the user."""
        for key in ("/clusterrolebindings", f"/rolebindings/{namespace}")[: 2 if namespace else 1]:
            for binding in self._caches.below(key):
                for subject in binding.get("subjects") or ():
                    if _stands_for(subject, binding, user):
                        yield binding, subject
                        break


def role_of(caches: WatchCaches, binding: Object) -> Object | None:
    """The role that a binding refers to; None if it does not exist."""
    role = binding["roleRef"]
    folder = f"/roles/{binding['metadata'].get('namespace', '')}" if role.get("kind") == "Role" else "/clusterroles"
    return caches.get(f"{folder}/{role.get('name', '')}")


def _missing_role(binding: Object) -> str:
    role = binding["roleRef"]
    return f"{role['kind'].lower()}.{GROUP} {quoted(role['name'])} not found"


def _missing_roles(bindings: Iterable[Object]) -> str:
    messages = [*dict.fromkeys(map(_missing_role, bindings))]
    return f"[{', '.join(messages)}]" if len(messages) > 1 else "".join(messages)


def _stands_for(subject: Object, binding: Object, user: User) -> bool:
    name: str = subject["name"]
    if subject["kind"] == "ServiceAccount":
        return user.name == f"{SERVICE_ACCOUNT}{_namespace(subject, binding)}:{name}"
    return name in user.groups if subject["kind"] == "Group" else name == user.name


def _namespace(account: Object, binding: Object) -> str:
    return str(account.get("namespace") or binding["metadata"].get("namespace", ""))


def _described(binding: Object, subject: Object) -> str:
    metadata, role = binding["metadata"], binding["roleRef"]
    name = "/".join(filter(None, (metadata["name"], metadata.get("namespace"))))
    who = f"{subject['name']}/{_namespace(subject, binding)}" if subject["kind"] == "ServiceAccount" else subject["name"]
    return f"{binding['kind']} {quoted(name)} of {role['kind']} {quoted(role['name'])} to {subject['kind']} {quoted(who)}"
