"""Reduces real objects to the kinds and fields of a design, by the resources, selectors, templates and paths that it declares."""

import re
from base64 import b64decode
from collections import defaultdict
from collections.abc import Iterator, Mapping
from contextlib import suppress
from typing import Any

import msgspec

from kubeproof.conformance.designs.checker.paths import Path, find_schema, follow_path, parse_path
from kubeproof.conformance.designs.checker.run import RealVersion, Unknown
from kubeproof.conformance.proofs.custom_file import DesignFile
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import guess_resource, qualify_resource
from kubeproof.conformance.systems.kubernetes.logs.facts.selectors import parse_selector
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items, meets
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Kind as RealKind
from kubeproof.models.logic.formulas import Formula
from kubeproof.models.typed_store import Kind
from kubeproof.models.typed_store.terms import FLAG, Attribute, Field, Same, walk

_RESOURCE = re.compile(r"[a-z][a-z0-9-]*(\.[a-z0-9-]+)*")
_PLACEHOLDER = re.compile(r"\{(\w*)\}")
FALSE_VALUES: tuple[object, ...] = (None, False, "", "false", "False", "Unknown", [], {})
"""Labels, annotations and conditions spell a flag as a text."""
NAMESPACE_FINALIZER = "kubernetes"
"""The namespace controller removes it when a namespace is empty. It is the one finalizer that is not in the metadata."""
_encode_canonical = msgspec.json.Encoder(order="sorted").encode


def normalize_resource(name: str) -> str:
    """Return a resource as logs name it, given its name in kubectl, such as `deployments.apps`."""
    plural, _, group = name.partition(".")
    return qualify_resource(plural, group)


def find_real_kind(kind: Kind) -> RealKind | None:
    """Return the built-in kind that the `resource` of a design's kind names, in the version in which it is stored."""
    return next((each for each in KINDS if each.resource == kind.resource), None)


class KindMapping:
    """Recognizes and reads the objects of one kind. The constructor raises ValueError for a mistake in the declaration.

    `resources` has the real resource of each object that was read, by the one that the usual rules for plurals would give it.
    """

    def __init__(self, kind: Kind, resources: Mapping[str, str]) -> None:
        if not _RESOURCE.fullmatch(kind.resource):
            raise ValueError(f"resource: expected a plural with its group, such as claims.example.com, got {kind.resource!r}")
        self.kind = kind
        self._resources = resources
        self.resource = normalize_resource(kind.resource)
        self._selector = parse_selector(kind.selector)
        if not all(self._selector):
            raise ValueError(f"selector: expected a label selector such as app=web,tier!=db, got {kind.selector!r}")
        self._template = _split_template(kind)
        self.paths: dict[Field, Path] = {}
        """Where an object has each field, unless that is a part of its name, or unmapped."""
        self._unmapped: dict[Field, Unknown] = {}
        for field in kind.fields.values():
            self._locate(field)
        real = find_real_kind(kind)
        self._quantities = {field for field, path in self.paths.items() if real and _is_quantity(real, path)}
        self._ambiguous = Unknown(f"a name fits the template {kind.template!r} of {kind.label} in several ways")

    def _locate(self, field: Field) -> None:
        what = f"{self.kind.label}.{field.name}"
        if field.name == "deleting":
            self.paths[field] = ("metadata", "deletionTimestamp")
        elif field.name == "owner" and self.kind.owner and self.kind.owner.resource:
            self.paths[field] = ("metadata", "ownerReferences")
        elif field.name == "owner":
            self._unmapped[field] = Unknown(f"the owner of {self.kind.label} has no `resource`")
        elif field is self.kind.grace:
            self.paths[field] = parse_path(field.path)
        elif (self.resource, field.finalizer) == ("namespaces", NAMESPACE_FINALIZER):
            self.paths[field] = ("spec", "finalizers")
        elif field.finalizer:
            self.paths[field] = ("metadata", "finalizers")
        elif field.finalizer is not None:
            self._unmapped[field] = Unknown(f"the design does not give the real name of the finalizer {what}")
        elif field.path and field.name != "name":
            try:
                self.paths[field] = parse_path(field.path)
            except ValueError as error:
                raise ValueError(f"{field.name}: {error}") from None
        elif field.name not in self._template[1::2]:
            self._unmapped[field] = Unknown(f"the design gives no path for {what}")

    def read(self, value: Object, place: int) -> RealVersion | None:
        """Return an object as a version of the kind, or None if the selector or the template excludes it."""
        metadata = value["metadata"]
        labels = metadata["labels"] if isinstance(metadata.get("labels"), dict) else {}
        if not all(meets(term, labels) for term in self._selector):
            return None
        values: dict[str, Any] = {field.name: unknown for field, unknown in self._unmapped.items()}
        for field, path in self.paths.items():
            values[field.name] = self.read_field(field, follow_path(value, path))
        parts = self._split_name(metadata.get("name", ""), values)
        if parts is None:
            return None
        key = f"{metadata.get('namespace', '')}/{metadata.get('name', '')}"
        foreign = tuple(name for name in items(metadata, "finalizers") if not may_declare(self.kind, name))
        owners = tuple((at(each, "uid"), at(each, "name")) for each in items(metadata, "ownerReferences"))
        revision = metadata.get("resourceVersion", "")
        return RealVersion(
            self.kind, key, values | parts, revision, place, foreign_finalizers=foreign, owners=owners, labels=(*labels.items(),)
        )

    def guess(self, key: str, unknown: Unknown) -> RealVersion | None:
        """Return a version that the object NAMESPACE/NAME may have had, or None if the template excludes it."""
        namespace, _, name = key.partition("/")
        known = {"namespace": namespace or None} if "namespace" in self.kind.fields else {}
        if not name:
            return make_wildcard(self.kind, unknown, known=known if namespace else {})
        parts = self._split_name(name, known)
        return None if parts is None else make_wildcard(self.kind, unknown, key, known | parts)

    def _split_name(self, name: str, known: Mapping[str, Any]) -> dict[str, Any] | None:
        """Return the fields in a name. Those that are `known` from their paths must have these values."""
        if not self.kind.template:
            return {"name": name} if name else None

        def match(wildcard: str) -> re.Match[str] | None:
            pattern = re.escape(self._template[0])
            for field, text in zip(self._template[1::2], self._template[2::2], strict=True):
                pattern += re.escape(known[field]) if isinstance(known.get(field), str) else f"(?P<{field}>{wildcard})"
                pattern += re.escape(text)
            return re.fullmatch(pattern, name)

        longest = match(".+")
        shortest = match(".+?")
        if longest is None or shortest is None:
            return None
        return {field: text if text == shortest[field] else self._ambiguous for field, text in longest.groupdict().items()}

    def decodes(self, field: Field) -> bool:
        """Return whether a field is known to be stored in base64."""
        return self.resource == "secrets" and field in self.paths and self.paths[field][0] == "data"

    def read_field(self, field: Field, found: Any) -> Any:
        """Return the value of a field, given what an object has at its path."""
        if field is self.kind.grace:
            return found != 0  # Only a deletion sets the seconds.
        if field.finalizer:
            return isinstance(found, list) and field.finalizer in found
        if field.name == "owner":
            return self._find_owner(found)
        if self.decodes(field):
            found = _decode_secret(found)
        if field.type is FLAG and field in self._quantities:
            return found not in ("0", *FALSE_VALUES)  # The API server returns a quantity as a text, in its shortest form.
        if field.key_type is None:
            return _read_value(field, found)
        if isinstance(found, list):  # A list is the set of its items.
            entries = {_read_text(item): _read_value(field, True if field.type is FLAG else item) for item in found}
        elif isinstance(found, dict):
            entries = {key: _read_value(field, entry) for key, entry in found.items()}
        else:
            entries = {}
        return {key: entry for key, entry in entries.items() if entry}

    def _find_owner(self, references: Any) -> str | None:
        """Return the UID of the owner that has the declared resource. Of several, the controller counts."""
        assert self.kind.owner is not None
        resource = normalize_resource(self.kind.owner.resource)
        owners = [each for each in references or () if isinstance(each, dict) and self._find_resource(each) == resource]
        owners.sort(key=lambda reference: not reference.get("controller"))
        return _read_text(owners[0].get("uid")) if owners else None

    def _find_resource(self, reference: Object) -> str:
        guess = _guess_resource(reference)
        return self._resources.get(guess, guess)


class DesignMapping:
    """The mappings of all kinds that have a resource. The constructor raises InvalidInput."""

    def __init__(self, found: DesignFile) -> None:
        self.by_resource: dict[str, list[KindMapping]] = {}
        self.by_kind: dict[Kind, KindMapping] = {}
        self._design = found.design
        self._resources: dict[str, str] = {}
        declared: defaultdict[tuple[str, str, str], list[str]] = defaultdict(list)
        for kind in found.design.kinds.values():
            if not kind.resource:
                continue
            place = found.cite(kind.origin)
            try:
                mapping = KindMapping(kind, self._resources)
            except ValueError as error:
                raise InvalidInput(place.file, place.line, f"{kind.label}: {error}") from None
            alike = declared[mapping.resource, kind.selector, kind.template]
            if alike:
                problem = f"expected a `selector` or a `template` that tells its objects from those of {alike[0]}"
                raise InvalidInput(place.file, place.line, f"{kind.label}: {problem}")
            alike.append(kind.label)
            self.by_resource.setdefault(mapping.resource, []).append(mapping)
            self.by_kind[kind] = mapping
        if not self.by_kind:
            place = found.cite(found.design.origin)
            problem = 'expected kinds with a resource, as in design.kind("Claim", resource="claims.example.com"), found none'
            raise InvalidInput(place.file, place.line, problem)

    def read(self, resource: str, value: Object | None, place: int) -> RealVersion | None:
        """Return an object as a version of the first kind that selects it, if there is one."""
        if not at(value, "metadata"):
            return None
        assert value is not None
        if resource in self.by_resource and "kind" in value:  # A custom resource may have any plural, such as "redis".
            self._resources[_guess_resource(value)] = resource
        versions = (mapping.read(value, place) for mapping in self.by_resource.get(resource, ()))
        return next(filter(None, versions), None)

    def is_custom(self, resource: str) -> bool:
        """Return whether a mapped resource is a custom one. Its group may end in k8s.io, as that of the Gateway API does."""
        group = self.by_resource[resource][0].kind.resource.partition(".")[2]
        return "." in group and all(kind.group != group for kind in KINDS)

    def find_undecoded(self, condition: Formula) -> str | None:
        """Return a KIND.FIELD that is read as it is stored, and that a condition compares with the decoded data of a Secret."""
        for part in walk(condition):
            if isinstance(part, Same) and isinstance(part.left, Attribute) and isinstance(part.right, Attribute):
                undecoded = [side for side in (part.left, part.right) if not self._decodes(side)]
                if len(undecoded) == 1:
                    return f"{undecoded[0].version.kind.label}.{undecoded[0].field.name}"
        return None

    def _decodes(self, attribute: Attribute) -> bool:
        mapping = self.by_kind.get(attribute.version.kind)
        return mapping is not None and mapping.decodes(attribute.field)

    def list_unmapped(self) -> Iterator[RealVersion]:
        """Yield a version that stands for all objects of each kind that no run contains."""
        for kind in self._design.kinds.values():
            if kind.is_external:
                yield make_wildcard(kind, Unknown(f"{kind.label} is outside the cluster", is_external=True))
            elif not kind.resource:
                yield make_wildcard(kind, Unknown(f"the design gives no `resource` for {kind.label}"))


def may_declare(kind: Kind, finalizer: str) -> bool:
    """Return whether a kind has a finalizer with this real name, or one whose real name is not given."""
    return any(field.finalizer in (finalizer, "") for field in kind.finalizers)


def make_wildcard(kind: Kind, unknown: Unknown, key: str = "", known: Mapping[str, Any] = {}) -> RealVersion:
    """Return a version that may have existed, and of which only some fields are known."""
    return RealVersion(kind, key, {**dict.fromkeys(kind.fields, unknown), **known}, doubt=unknown)


def _split_template(kind: Kind) -> list[str]:
    """Return the texts of the template for names, with a field between each two."""
    parts = _PLACEHOLDER.split(kind.template or "{name}")
    fields = parts[1::2]
    allowed = [field.name for field in kind.identity]
    has_stray_brace = any("{" in text or "}" in text for text in parts[::2])
    if "name" not in fields or len(set(fields)) < len(fields) or not set(fields) <= set(allowed) or has_stray_brace:
        placeholders = ", ".join(f"{{{name}}}" for name in allowed)
        raise ValueError(
            f"template: expected a text with {{name}}, and each of {placeholders} at most once, got {kind.template!r}"
        )
    return parts


def _is_quantity(kind: RealKind, path: Path) -> bool:
    schema = find_schema(kind, path)
    return schema is not None and schema.type.name == "Quantity"


def _guess_resource(value: Object) -> str:
    return guess_resource(str(value.get("kind")), str(value.get("apiVersion")))


def _read_value(field: Field, found: Any) -> bool | str | None:
    return found not in FALSE_VALUES if field.type is FLAG else _read_text(found)


def _read_text(found: Any) -> str | None:
    """Return any JSON value as a text. An empty one is absent, since Go's clients do not tell the two apart."""
    if found is None or found in ("", [], {}):
        return None
    return found if isinstance(found, str) else _encode_canonical(found).decode()


def _decode_secret(found: Any) -> Any:
    """Undo the base64 of a Secret, so that its values can be compared with those in other objects."""
    if isinstance(found, dict):
        return {key: _decode_secret(entry) for key, entry in found.items()}
    if isinstance(found, str):
        with suppress(ValueError):
            return b64decode(found, validate=True).decode()
    return found
