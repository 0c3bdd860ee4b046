"""Rules for the objects of each kind, besides storing them (apiserver, pkg/registry/rest: strategies).

A kind without rules of its own has those of `Strategy`. Objects are JSON values that belong to the request: methods change
them in place. Order of a creation: decode, `default`, `stored`, admission, `prepare_for_create`, `validate`, quota, store.
"""

from collections.abc import Collection, Iterable, Mapping
from types import MappingProxyType
from typing import Any, ClassVar, NamedTuple

from kubeproof.impl.apiserver.errors import Cause
from kubeproof.impl.apiserver.libraries import Libraries
from kubeproof.impl.apiserver.names import SUBDOMAIN, NameFormat
from kubeproof.impl.apiserver.schema import load
from kubeproof.impl.release import Release

Object = dict[str, Any]
METADATA = ("annotations", "finalizers", "labels", "ownerReferences")
"""The fields of metadata that clients set after the creation."""


class ScaledFields(NamedTuple):
    """The fields of a workload that its scale shows. The selector is a LabelSelector, or a text."""

    wanted: str = "spec.replicas"
    present: str = "status.replicas"
    selector: str = "spec.selector"


class Strategy:
    """The rules of a kind. `subresource` is "" for the main resource, else "status" and so on."""

    name_format: ClassVar[NameFormat] = SUBDOMAIN
    keeps_generation: ClassVar[bool] = False
    """Whether objects have a metadata.generation."""
    creates_by_put: ClassVar[bool] = False
    """Whether a PUT to a name that does not exist creates the object."""
    updates_without_version: ClassVar[bool] = True
    """Whether a PUT without resourceVersion replaces whatever is there."""
    kept_by_status: ClassVar[Collection[str]] = ()
    """The fields of metadata that a write to /status does not change."""
    subresources: tuple[str, ...] = ()
    """Those that read and write a part of the object, such as status."""
    actions: tuple[str, ...] = ()
    """Subresources that do something else, such as scale and eviction; "" if the kind is not stored. See actions/."""
    scaled_fields: ScaledFields = ScaledFields()
    """Fields that /scale reads and writes, if the kind has it."""
    selectable: tuple[str, ...] = ()
    """Texts in the specification that field selectors support."""
    deprecation: str = ""
    """A warning for clients that use the kind."""
    is_custom: ClassVar[bool] = False
    """Whether a CustomResourceDefinition has added the kind."""
    printer_columns: tuple[Object, ...] = ()
    """The columns that the definition gives to the kind."""
    storage_version: str = ""
    """The apiVersion in which the definition has its objects stored."""
    selectable_paths: tuple[str, ...] = ()
    """The selectableFields that the definition gives to the kind."""
    schema: Object | None = None
    """The OpenAPI schema that a CustomResourceDefinition gives to its kind."""
    converted_versions: Any = None
    """The Versions of a custom kind (custom/versions.py), if a webhook converts between them."""
    returns_deleted: ClassVar[bool] = False
    """Whether a deletion answers with the object, and not with a Status."""
    empty: ClassVar[Mapping[str, Any]] = MappingProxyType({})
    """The fields that an object without any shows besides those that its type always has. Bookmarks have such objects."""
    is_cached: ClassVar[bool] = True
    """Whether reads that are content with an old state are answered from the watch cache."""
    marks_before_deletion: ClassVar[bool] = False
    """Whether the first deletion only marks an object, which has storage of its own: namespaces and definitions.

    That storage leaves the generation as it is (apiextensions-apiserver, pkg/registry/customresourcedefinition, REST.Delete).
    """
    deletes_collections: ClassVar[bool] = True
    """Whether a DELETE of the collection is allowed."""
    finalizers_on_deletion: ClassVar[tuple[str, ...]] = ()
    """Finalizers that a deletion adds, because the server itself has to clean up."""
    needs_finalizer_domains: ClassVar[bool] = True
    """Whether a finalizer without a domain, other than the standard ones, is refused."""
    default_propagation: ClassVar[str | None] = "Background"
    """Default of propagationPolicy in deletions; None where the kind never has dependents."""

    def prune(self, value: Object) -> Iterable[str]:  # noqa: ARG002
        """Remove the fields that objects of the kind do not have, and return their paths. Types do this for built-in kinds."""
        return ()

    def default(self, value: Object) -> None:
        """Fill in the fields that the client has left out."""

    def adapt(self, value: Object, release: Release) -> None:
        """Convert a defaulted object as the server of a release does with the body of a request. Raises NotDecodable."""

    def stored(self, value: Object) -> Object:
        """The object as it is stored and validated, from the version of this kind that clients see."""
        return value

    def served(self, value: Object) -> Object:
        """The object as clients see it in the version of this kind, from what is stored."""
        return value

    def loaded(self, stored: Object) -> Object:
        """A new object from a stored one, in the form in which a write compares it with its own."""
        return load(stored)

    def persisted(self, value: Object) -> Object:
        """What the store gets of a valid object."""
        return value

    def prepare_for_create(self, value: Object) -> None:
        """Drop what a creation may not set. Most kinds have a status that only /status writes.

        The metadata is complete: it has a uid, and in creationTimestamp the present time.
        """
        if "status" in self.subresources:
            value.pop("status", None)

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        """Keep what this request may not change: the main resource keeps the status, /status keeps the spec."""
        if "status" in self.subresources:
            kept = "spec" if subresource == "status" else "status"
            _keep(value, old, [kept])
            if subresource == "status":
                _keep(value["metadata"], old["metadata"], self.kept_by_status)

    def changeable(self, value: Object, subresource: str) -> Object:
        """The part of an object that a request may change, and whose fields belong to its client (GetResetFields)."""
        if "status" not in self.subresources or subresource not in ("", "status", "finalize"):
            return value
        if subresource != "status":
            return {name: each for name, each in value.items() if name != "status"}
        metadata = {name: each for name, each in value["metadata"].items() if name not in self.kept_by_status}
        return {name: each for name, each in value.items() if name != "spec"} | {"metadata": metadata}

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:  # noqa: ARG002
        """Whether an update is counted in metadata.generation."""
        return self.keeps_generation and value.get("spec") != old.get("spec")

    def note_time(self, value: Object, old: Object | None, now: str) -> None:
        """Note when something has changed, where objects of the kind show it."""

    def validate(self, value: Object, old: Object | None, subresource: str) -> Iterable[Cause]:  # noqa: ARG002
        """All problems of an object, and with an `old` one those of the change."""
        return ()

    def validate_with(
        self,
        value: Object,
        old: Object | None,
        subresource: str,
        libraries: Libraries | None,  # noqa: ARG002
        warnings: list[str],  # noqa: ARG002
    ) -> Iterable[Cause]:
        """As `validate`, in whose place it is written for kinds that need RE2 or CEL, or that warn."""
        return self.validate(value, old, subresource)

    def grace_period(self, value: Object, wanted: int | None) -> int | None:  # noqa: ARG002
        """The seconds that a deleted object goes on. None: the kind has no grace period, and needs no second deletion."""
        return None

    def mark_deleted(self, value: Object, now: str) -> None:
        """Note the deletion of an object that finalizers keep, besides its metadata."""

    def is_completed_when_read(self, value: Object) -> bool:  # noqa: ARG002
        """Whether a new object is stored with less than it shows, so that its first update is written though nothing changes."""
        return False

    def ignores_deletion(self, value: Object) -> bool:  # noqa: ARG002
        """Whether an object that is being deleted ignores further deletions for now."""
        return False

    def is_kept(self, value: Object) -> bool:
        """Whether finalizers keep a deleted object."""
        return bool(value["metadata"].get("finalizers"))

    def fields(self, value: Object) -> Mapping[str, str]:
        """The fields that field selectors support. They are the same for every object, also for {}."""
        metadata, spec = value.get("metadata", {}), value.get("spec", {})
        found = {"metadata.name": metadata.get("name", ""), "metadata.namespace": metadata.get("namespace", "")}
        return found | {f"spec.{name}": spec.get(name, "") for name in self.selectable} if self.selectable else found


def _keep(value: Object, old: Object, names: Iterable[str]) -> None:
    """Give a value these fields of the old one, or none where the old one has none."""
    for name in names:
        value.pop(name, None)
        if name in old:
            value[name] = old[name]


class Kind(NamedTuple):
    """A kind of objects. The group of core kinds is ""."""

    group: str
    version: str
    name: str
    plural: str
    strategy: Strategy = Strategy()
    namespaced: bool = True
    short_names: tuple[str, ...] = ()
    categories: tuple[str, ...] = ()

    @property
    def singular(self) -> str:
        """As `kubectl get` accepts it."""
        return self.name.lower()

    @property
    def list_name(self) -> str:
        """The kind of lists of such objects."""
        return f"{self.name}List"

    @property
    def folder(self) -> str:
        """The first part of their keys in storage."""
        return self.plural

    @property
    def api_version(self) -> str:
        """The apiVersion of its objects."""
        return f"{self.group}/{self.version}" if self.group else self.version

    @property
    def resource(self) -> str:
        """As errors name it: deployments.apps"""
        return f"{self.plural}.{self.group}" if self.group else self.plural

    def empty(self, metadata: Object) -> Object:
        """An object with nothing but metadata, to be encoded."""
        return {"kind": self.name, "apiVersion": self.api_version, "metadata": metadata, **self.strategy.empty}
