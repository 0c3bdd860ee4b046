"""The kinds that a CustomResourceDefinition adds (apiextensions-apiserver, pkg/registry/customresource)."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from functools import cached_property
from typing import TYPE_CHECKING, Any

from kubeproof.impl.apiserver.custom import embedded, list_types, selectable, structural
from kubeproof.impl.apiserver.custom.conformity import Conformity
from kubeproof.impl.apiserver.custom.correlation import Correlation
from kubeproof.impl.apiserver.custom.definition import condition
from kubeproof.impl.apiserver.custom.structural import Schema
from kubeproof.impl.apiserver.custom.versions import Versions
from kubeproof.impl.apiserver.errors import Cause, invalid_value, quoted
from kubeproof.impl.apiserver.libraries import Libraries, warn_of_skipped
from kubeproof.impl.apiserver.names import STANDARD_FINALIZERS
from kubeproof.impl.apiserver.schema import load
from kubeproof.impl.apiserver.strategy import METADATA, Kind, Object, ScaledFields, Strategy

if TYPE_CHECKING:
    from kubeproof.impl.apiserver.custom.rules.validation import Rules


class CustomStrategy(Strategy):
    """The rules that a version of a definition gives its objects."""

    keeps_generation = True
    updates_without_version = False
    kept_by_status = METADATA
    needs_finalizer_domains = False
    is_custom = True

    def __init__(self, definition: Object, version: Object) -> None:
        spec, subresources = definition["spec"], version.get("subresources", {})
        self.names: Object = definition["status"]["acceptedNames"]
        self.is_ending = condition(definition, "Terminating") == "True"
        if version.get("deprecated"):
            default = f"{spec['group']}/{version['name']} {self.names['kind']} is deprecated"
            self.deprecation = version.get("deprecationWarning", default)
        self.printer_columns = tuple(version.get("additionalPrinterColumns", ()))
        self.subresources = ("status",) if "status" in subresources else ()
        if paths := subresources.get("scale"):
            places = (paths["specReplicasPath"], paths["statusReplicasPath"], paths.get("labelSelectorPath", ""))
            self.scaled_fields = ScaledFields(*[place.removeprefix(".") for place in places])
            self.actions = ("scale",)
        self.schema: Schema = version["schema"]["openAPIV3Schema"]
        self._rules: Rules | None = None
        self._api_version = f"{spec['group']}/{version['name']}"
        self._versions = Versions(definition)
        self.converted_versions = self._versions if self._versions.webhook else None
        self.storage_version = self._versions.storage
        self.selectable_paths = tuple(each["jsonPath"] for each in version.get("selectableFields", ()))

    def prune(self, value: Object) -> list[str]:
        is_other = value["kind"] != self.names["kind"]  # which validation rejects
        return [] if is_other else structural.prune(value, self.schema) + embedded.prune_metadata(value, self.schema)

    def default(self, value: Object) -> None:
        structural.default(value, self.schema)

    def served(self, value: Object) -> Object:
        return self._versions.read(value, self._api_version)

    def loaded(self, stored: Object) -> Object:
        return load(self.served(stored))

    def persisted(self, value: Object) -> Object:
        return self._versions.written(value)

    def prepare_for_update(self, value: Object, old: Object, subresource: str) -> None:
        if subresource != "status":
            super().prepare_for_update(value, old, subresource)
            return
        written = {name: value["metadata"].get(name) for name in ("managedFields", "resourceVersion")}
        metadata = old["metadata"] | {name: each for name, each in written.items() if each}
        status = {"status": value["status"]} if "status" in value else {}
        value.clear()
        value.update({name: each for name, each in old.items() if name != "status"} | {"metadata": metadata} | status)

    def is_new_generation(self, value: Object, old: Object, subresource: str) -> bool:
        return subresource != "status" and value | {"metadata": {}} != old | {"metadata": {}}

    def validate_with(
        self, value: Object, old: Object | None, subresource: str, libraries: Libraries | None, warnings: list[str]
    ) -> list[Cause]:
        if value["kind"] != self.names["kind"]:
            return [invalid_value("kind", value["kind"], f"must be {self.names['kind']}")]
        causes = [*self._schema_problems(value, old, subresource, libraries, warnings)]
        if self._has_rules:
            causes += self._broken_rules(value, old, causes, libraries, warnings)
        if not causes:
            warnings += _finalizer_warnings(value, old)
        return causes

    @cached_property
    def _has_rules(self) -> bool:
        return structural.has_rules(self.schema)

    def _broken_rules(
        self, value: Object, old: Object | None, others: list[Cause], libraries: Libraries | None, warnings: list[str]
    ) -> list[Cause]:
        if libraries is None:
            warn_of_skipped(warnings, "the rules of the schema")
            return []
        if self._rules is None:
            from kubeproof.impl.apiserver.custom.rules import validation

            self._rules = validation.Rules(self.schema, libraries, is_resource=True)
        return self._rules.of_object(value, old, others, warnings)

    def _schema_problems(
        self, value: Object, old: Object | None, subresource: str, libraries: Libraries | None, warnings: list[str]
    ) -> Iterator[Cause]:
        """Invalid values may stay while they are unchanged. Duplicates are not looked for in an object that had some."""
        before = None if old is None else Correlation(value, old, self.schema)
        if subresource != "status":
            yield from Conformity(libraries, warnings).problems(value, self.schema, before)
            yield from embedded.problems(value, self.schema)
        elif "status" in value and (schema := structural.of_field(self.schema, "status")):
            yield from Conformity(libraries, warnings, "status").problems(
                value["status"], schema, before and before.field("status")
            )
        if "scale" in self.actions:
            yield from _wrong_scale(value, self.scaled_fields, with_spec=subresource != "status")
        duplicates = [*list_types.duplicates(value, self.schema)]
        if duplicates and not any(list_types.duplicates(old, self.schema)):
            yield from duplicates

    def fields(self, value: Object) -> Mapping[str, str]:
        shown = self.served(value) if value and self.selectable_paths else value
        return {**super().fields(value), **{path[1:]: selectable.text_at(shown, path) for path in self.selectable_paths}}


def _finalizer_warnings(value: Object, old: Object | None) -> Iterator[str]:
    known = {*STANDARD_FINALIZERS, *(old["metadata"].get("finalizers", ()) if old else ())}
    for name in sorted({*value["metadata"].get("finalizers", ())} - known):
        if "/" not in name:
            wanted = f"a domain-qualified finalizer name{' including a path (/)' if '.' in name else ''}"
            yield f'metadata.finalizers: "{name}": prefer {wanted} to avoid accidental conflicts with other finalizer writers'


def _wrong_scale(value: Object, fields: ScaledFields, *, with_spec: bool) -> Iterator[Cause]:
    """Numbers of replicas and selectors that /scale cannot show."""
    for path, wanted in [(fields.wanted, int), (fields.present, int), (fields.selector, str)][not with_spec :]:
        found: Any = value if path else None
        for name in path.split("."):
            if not isinstance(found, dict):
                is_wrong = found is not None
                break
            found = found.get(name)
        else:
            is_wrong = found is not None and type(found) is not wanted
        if is_wrong:
            yield invalid_value(f".{path}", wanted(), f"accessor error: {quoted(found)} has the wrong type")
        elif isinstance(found, int) and not 0 <= found < 2**31:
            yield invalid_value(f".{path}", found, "should be a non-negative integer of 32 bits")


class CustomKind(Kind):
    """A kind whose names are those in its definition. Another group may have the same plural."""

    __slots__ = ()

    @property
    def singular(self) -> str:
        return _names(self)["singular"]

    @property
    def list_name(self) -> str:
        return _names(self)["listKind"]

    @property
    def folder(self) -> str:
        return self.resource


def _names(kind: Kind) -> dict[str, str]:
    assert isinstance(kind.strategy, CustomStrategy)
    return kind.strategy.names


def kinds_of(definition: Object) -> Iterator[Kind]:
    """The kind in each version that is served; none before its names are accepted."""
    spec, names = definition["spec"], definition["status"]["acceptedNames"]
    if condition(definition, "Established") != "True":
        return
    for version in spec["versions"]:
        if version["served"]:
            yield CustomKind(
                spec["group"],
                version["name"],
                names["kind"],
                names["plural"],
                CustomStrategy(definition, version),
                spec["scope"] == "Namespaced",
                tuple(names.get("shortNames", ())),
                tuple(names.get("categories", ())),
            )
