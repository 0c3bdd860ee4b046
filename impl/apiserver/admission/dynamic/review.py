"""A write as webhooks and policies see it: the AdmissionRequest, and the objects in the version that they ask for."""

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

from kubeproof.impl.apiserver import metadata
from kubeproof.impl.apiserver.actions.eviction import EVICTION
from kubeproof.impl.apiserver.actions.scale import SCALE, scale_of
from kubeproof.impl.apiserver.actions.token_request import TOKEN_REQUEST
from kubeproof.impl.apiserver.admission.lookup import looked_up
from kubeproof.impl.apiserver.bodies import decoded
from kubeproof.impl.apiserver.context import Context, Write
from kubeproof.impl.apiserver.custom.conversion import converted
from kubeproof.impl.apiserver.errors import ApiError, bad_request, internal_error
from kubeproof.impl.apiserver.managed_fields.managers import are_readable
from kubeproof.impl.apiserver.registry.pod_binding import BINDING
from kubeproof.impl.apiserver.schema import NotDecodable, encode, load
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Kind, Object

CONNECTIONS = ("attach", "exec", "portforward", "proxy")
BODIES = {"binding": BINDING, "eviction": EVICTION, "scale": SCALE, "token": TOKEN_REQUEST}
"""The subresources that have kinds of their own."""
Kinds = Callable[[], Sequence[Kind]]
"""Returns the kinds that are served now."""


class Review:
    """Methods take the kind whose version a rule has matched: that of the request, or an equivalent one."""

    def __init__(self, write: Write, context: Context, caches: WatchCaches, kinds: Kinds) -> None:
        self.write, self.context, self.caches, self.kinds = write, context, caches, kinds
        self.kind, self.subresource = write.target.kind, write.target.subresource
        self.is_namespace = self.kind.resource == "namespaces"
        self.changes = 0
        """How often the object was changed."""
        if write.value is None or write.old is not None:
            self.operation = "DELETE" if write.value is None else "UPDATE"
        else:
            self.operation = "CONNECT" if self.subresource in CONNECTIONS else "CREATE"

    @property
    def name(self) -> str:
        """The name of the object. One that is generated is empty until the object is validated."""
        return self.write.target.name or (self.write.value or {})["metadata"].get("name", "")

    @property
    def namespace(self) -> str:
        """The namespace of the request. A Namespace is its own."""
        return self.name if self.is_namespace else self.write.target.namespace

    def namespace_object(self) -> Operation[Object]:
        """The Namespace of the request. Raises ApiError."""
        name = self.namespace
        if found := (yield from looked_up(self.caches, "/namespaces", name)):
            return found
        raise ApiError(404, "NotFound", f'namespaces "{name}" not found', kind="namespaces", name=name)

    def labels(self) -> list[Object]:
        """The labels of the new and the old object. Options of connections cannot have any, and a Scale has none."""
        if self.subresource == "scale":
            return [{}]
        found = [] if self.operation == "CONNECT" else [self.write.value, self.write.old]
        return [each["metadata"].get("labels") or {} for each in found if each]

    def equivalents(self) -> list[Kind]:
        """The other versions and groups in which the same objects are served."""
        return [
            each
            for each in self.kinds()
            if each.folder == self.kind.folder
            and each.api_version != self.kind.api_version
            and self.subresource in ("", *each.strategy.subresources, *each.strategy.actions)
        ]

    def body_kind(self, kind: Kind) -> Kind:
        """The kind of the reviewed objects: some subresources have their own."""
        if self.operation == "CONNECT" and self.write.value is not None:
            return Kind("", "v1", self.write.value["kind"], "")
        return BODIES.get(self.subresource, kind)

    def request(self, kind: Kind) -> Object:
        """The AdmissionRequest without its uid and its objects."""
        shown: Object = {}
        for prefix, each in (("", kind), ("request", self.kind)):
            body = self.body_kind(each)
            shown |= {
                f"{prefix}Kind" if prefix else "kind": {"group": body.group, "version": body.version, "kind": body.name},
                f"{prefix}Resource" if prefix else "resource": {
                    "group": each.group,
                    "version": each.version,
                    "resource": each.plural,
                },
            }
        texts = {
            "subResource": self.subresource,
            "requestSubResource": self.subresource,
            "name": self.name,
            "namespace": self.namespace,
        }
        shown |= {name: text for name, text in texts.items() if text}
        user, dry_run = self.context.user.shown(), self.context.dry_run
        return shown | {"operation": self.operation, "userInfo": user, "dryRun": dry_run, "options": self._options()}

    def _options(self) -> Object | None:
        if self.operation == "CONNECT":
            return None
        given = {name: each for name, each in (self.context.options or {}).items() if name not in ("kind", "apiVersion")}
        head = {"kind": f"{self.operation.title()}Options", "apiVersion": "meta.k8s.io/v1"}
        return head | given | ({"dryRun": ["All"]} if self.context.dry_run else {})

    def objects(self, kind: Kind) -> Operation[tuple[Object | None, Object | None]]:
        """The new and the old object. Do not change them. Raises ApiError."""
        return (yield from self._shown(self.write.value, kind)), (yield from self._shown(self.write.old, kind))

    def _shown(self, value: Object | None, kind: Kind) -> Operation[Object | None]:
        if value is None or self.operation == "CONNECT":
            return value
        if self.subresource == "scale":
            return encode(scale_of(value, self.kind.strategy.scaled_fields))
        if self.body_kind(kind) is not kind:
            return encode(value)
        if not kind.strategy.is_custom:
            return encode(kind.strategy.served(encode(value)))
        return (
            yield from self._custom_in(kind, encode(value) if value is self.write.value else self.kind.strategy.served(value))
        )

    def _custom_in(self, kind: Kind, value: Object) -> Operation[Object]:
        """A custom object in another version. Without a conversion webhook it keeps all of its fields."""
        try:
            [value] = yield from converted(kind, [value], kind.api_version, self.context)
        except ApiError as error:
            raise internal_error(error.message) from None
        return value | {"apiVersion": kind.api_version}

    def mutate(self, kind: Kind, before: Object, after: Any, *, is_strict: bool = False) -> Operation[None]:
        """Replace the object, which was shown as `before`, and fill in its defaults. Raises ApiError."""
        value, body = self.write.value, self.body_kind(kind)
        assert value is not None
        if after == before or self.operation == "CONNECT":
            return
        if isinstance(after, dict) and not body.strategy.is_custom:
            after = {"apiVersion": body.api_version, "kind": body.name} | after
        if not isinstance(after, dict) or (after.get("apiVersion"), after.get("kind")) != (body.api_version, before["kind"]):
            raise internal_error(f"the mutated object is no {body.name} of {body.api_version}")
        if body.strategy.is_custom:
            after, body = (yield from self._custom_in(self.kind, after)), self.kind
        is_strict &= not body.strategy.is_custom
        try:
            new = decoded(after, body, replace(self.context, field_validation="Strict" if is_strict else "Ignore"))
        except NotDecodable as error:
            raise internal_error(str(error)) from None
        if self.subresource == "scale":
            new = _with_replicas(load(encode(value)), self.kind.strategy.scaled_fields.wanted, new["spec"].get("replicas", 0))
        self._keep_metadata(new["metadata"], value["metadata"])
        metadata.without_duplicate_owners(new)
        self.changes += encode(new) != encode(value)
        value.clear()
        value.update(new)

    def _keep_metadata(self, new: Object, old: Object) -> None:
        """An object stays in the namespace of its request, and owners of fields that cannot be read are restored."""
        if namespace := self.write.target.namespace:
            if new.get("namespace") not in (None, "", namespace):
                raise bad_request("the namespace of the provided object does not match the namespace sent on the request")
            new["namespace"] = namespace
        if not are_readable(new.get("managedFields") or []):
            new["managedFields"] = old.get("managedFields") or []
            self.context.warnings.append(".metadata.managedFields was in an invalid state after admission, and is restored")


def _with_replicas(workload: Object, path: str, replicas: int) -> Object:
    *outer, name = path.split(".")
    place = workload
    for each in outer:
        place = place.setdefault(each, {})
    place[name] = replicas
    return workload
