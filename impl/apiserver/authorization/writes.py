"""Checks that need the written object, and so run among the admission plugins."""

from collections.abc import Iterable

from kubeproof.impl.apiserver.authorization.attributes import Attributes
from kubeproof.impl.apiserver.authorization.authorizer import EVERYTHING
from kubeproof.impl.apiserver.authorization.rbac import role_of
from kubeproof.impl.apiserver.authorization.rules import uncovered
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import ApiError, bad_request, quoted
from kubeproof.impl.apiserver.registry.role import ROLES
from kubeproof.impl.apiserver.schema import encode
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object
from kubeproof.impl.apiserver.users import MASTERS
from kubeproof.impl.apiserver.writes import not_found

OF_GARBAGE_COLLECTOR = "ownerReferences", "finalizers", "managedFields"
"""Changes of this metadata grant nothing (kubernetes, pkg/registry/rbac/helpers.go)."""


class CreateOnUpdate(Admission):
    """A PUT or an apply that creates its object also needs the verb create (apiserver, pkg/endpoints/handlers/update.go)."""

    def validate(self, write: Write, context: Context) -> Operation[None]:
        if write.old is None and write.target.name and not write.target.subresource:
            context.authorizer.require(_attributes(write, "create", context))
        return
        yield


class Escalation(Admission):
    """Users grant only what they have, unless they may `escalate` or `bind` (kubernetes, pkg/registry/rbac/*/policybased).

    The check comes after all changes by plugins and before validation, so this is the last plugin that admits.
    """

    resources = tuple(kind.resource for kind in ROLES)

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches

    def admit(self, write: Write, context: Context) -> Operation[None]:
        value, old = write.value, write.old
        is_checked = MASTERS not in context.user.groups
        if is_checked and value is not None and (old is None or _granting(value) != _granting(old)):
            if "roleRef" in value:
                self._check_binding(write, value, context)
            else:
                _check_role(write, value, context)
        return
        yield

    def _check_binding(self, write: Write, binding: Object, context: Context) -> None:
        reference, namespace = binding["roleRef"], write.target.namespace
        kind, name = reference.get("kind") or "", reference.get("name") or ""
        wanted = Attributes(context.user, "bind", reference["apiGroup"], f"{kind.lower()}s", namespace=namespace, name=name)
        if kind not in ("Role", "ClusterRole"):
            raise ApiError(500, "", f"unsupported role reference kind: {quoted(kind)}")
        if context.authorizer.decide(wanted).is_allowed:
            return
        if not name or (kind == "Role" and not namespace):
            raise bad_request(f"{'Namespace' if name else 'Name'} parameter required.")
        role = role_of(self._caches, {"metadata": {"namespace": namespace}, "roleRef": reference})
        if role is None:
            raise not_found(write.target._replace(name=name))  # the real server, too, names the resource of the request
        _require_held(role.get("rules") or (), write, context)


def _check_role(write: Write, role: Object, context: Context) -> None:
    if context.authorizer.decide(_attributes(write, "escalate", context)).is_allowed:
        return
    _require_held(role.get("rules") or (), write, context)
    aggregates = any((each.get("aggregationRule") or {}).get("clusterRoleSelectors") for each in (role, write.old or {}))
    if aggregates and _not_held(EVERYTHING, write, context):
        raise _refusal(write, context, "must have cluster-admin privileges to use the aggregationRule", "escalate")


def _require_held(rules: Iterable[Object], write: Write, context: Context) -> None:
    if missing := _not_held(rules, write, context):
        user = f"user {quoted(context.user.name)} (groups={_listed(context.user.groups)})"
        lines = "\n".join(_described(missing))
        if error := context.authorizer.grants(context.user, write.target.namespace).error:
            lines += f"; resolution errors: [{error}]"
        verb = "bind" if write.target.kind.name.endswith("Binding") else "escalate"
        raise _refusal(write, context, f"{user} is attempting to grant RBAC permissions not currently held:\n{lines}", verb)


def _not_held(rules: Iterable[Object], write: Write, context: Context) -> list[Attributes]:
    held = context.authorizer.grants(context.user, write.target.namespace).rules
    return [*uncovered(rules, held, context.user)]


def _described(missing: Iterable[Attributes]) -> list[str]:
    """A line for each resource or URL, with its verbs."""
    verbs: dict[str, dict[str, None]] = {}
    for each in missing:
        names = each.name and f", ResourceNames:{_listed([each.name])}"
        resource = f"APIGroups:{_listed([each.group])}, Resources:{_listed([each.full_resource])}{names}"
        verbs.setdefault(resource if each.path is None else f"NonResourceURLs:{_listed([each.path])}", {})[each.verb] = None
    return sorted(f"{{{what}, Verbs:{_listed(found)}}}" for what, found in verbs.items())


def _listed(texts: Iterable[str]) -> str:
    return f"[{' '.join(map(quoted, texts))}]"


def _granting(value: Object) -> Object:
    """An object without the metadata that the garbage collector changes."""
    return encode(
        value | {"metadata": {name: each for name, each in value["metadata"].items() if name not in OF_GARBAGE_COLLECTOR}}
    )


def _attributes(write: Write, verb: str, context: Context) -> Attributes:
    target = write.target
    return Attributes(context.user, verb, target.kind.group, target.kind.plural, namespace=target.namespace, name=target.name)


def _refusal(write: Write, context: Context, message: str, verb: str) -> ApiError:
    name = (write.value or {})["metadata"].get("name") or ""
    return _attributes(write, verb, context)._replace(name=name).refusal(message)
