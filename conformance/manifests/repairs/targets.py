"""Finds the lines of the repository that decide the values of a suggested fix, and the edits that would make it.

A value may be written in several layers: a patch of an overlay, a HelmRelease, a file of values, the defaults of a chart. The
highest layer that has the field is the likeliest. Only rendering can tell for sure, so there are further candidates.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, NamedTuple

import yaml
from yaml import Node

from kubeproof.conformance.manifests.explanations.narratives import format_ref
from kubeproof.conformance.manifests.explanations.placeholders import NAME, NAMESPACE, refer_to_patched
from kubeproof.conformance.manifests.explanations.values import NAMES
from kubeproof.conformance.manifests.reading.reading import Inputs
from kubeproof.conformance.manifests.repairs.edits import Edits, read_editable
from kubeproof.conformance.manifests.repairs.yaml_files import NotEditable, Splice, YamlFile, get_child, get_text
from kubeproof.conformance.run.results.details.manifests import ManifestsDetails, Place, Suggestion, collect_suggestions
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Origin
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import SUFFIXES, Manifest
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download
from kubeproof.conformance.systems.kubernetes.inputs.rendering.locating import VALUES
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref

CANDIDATES_MAX = 3
HEAD = ("apiVersion", "kind", "metadata")
INLINE_PATCHES = (
    ("patches", "patch"),
    ("patchesStrategicMerge",),
    ("spec", "patches", "patch"),
    ("spec", "postRenderers", "kustomize", "patches", "patch"),
    ("spec", "source", "kustomize", "patches", "patch"),
)
ARGO_SOURCES = [(*spec, name) for spec in (("spec",), ("spec", "template", "spec")) for name in ("source", "sources")]


class _Layer(NamedTuple):
    """A mapping, and the patch that makes a fix in it."""

    file: YamlFile
    node: Node
    patch: Json
    keeps_null: bool = True


class _Change(NamedTuple):
    """One way to make one document of a suggestion."""

    file: YamlFile
    splices: Sequence[Splice]


def locate_fixes(results: Sequence[Result], inputs: Inputs) -> dict[str, list[Edits]]:
    """Give the suggestions of one application their targets. Return the candidates for each, by its patch."""
    finder = _Finder(inputs)
    candidates: dict[str, list[Edits]] = {}
    for result in results:
        details = result.get_details(ManifestsDetails)
        for violation in details.violations:
            for suggestion in violation.suggestions or ():
                if suggestion.patch not in candidates:
                    candidates[suggestion.patch] = finder.list_candidates(suggestion, violation.places)
                suggestion.targets = [edit.locate() for edits in candidates[suggestion.patch][:1] for edit in edits]
                suggestion.is_tested = bool(suggestion.explored_with) and finder.is_explored_as_written(suggestion)
        details.suggestions = collect_suggestions(details.violations)
    return candidates


class _Finder:
    """Searches the files of one application."""

    def __init__(self, inputs: Inputs) -> None:
        self._application = inputs.application or Application("")
        self._origins = {ref: inputs.origins[ref] for ref in map(make_ref, inputs.objects) if ref in inputs.origins}
        self._origins |= {each.owner: each.manifest.origin for each in inputs.stand_ins}
        self._files: dict[str, YamlFile] = {}

    def is_explored_as_written(self, suggestion: Suggestion) -> bool:
        """Return whether no layer lies between the file that a suggestion changes, and what was explored with it."""
        application = self._application
        if not suggestion.patch:  # It adds a node.
            return True
        if suggestion.values:
            return not application.owner
        return not (application.owner or application.chart or application.kustomization)

    def list_candidates(self, suggestion: Suggestion, places: Sequence[Place]) -> list[Edits]:
        """Return the ways to make a suggestion for the objects at some places, the likeliest first."""
        if suggestion.values and NAME not in suggestion.values and NAMESPACE not in suggestion.values:
            parts = [[*_merge_into_each(self._list_value_layers(yaml.safe_load(suggestion.values)))]]
        else:
            parts = [[*self._change_object(document, places)] for document in yaml.safe_load_all(suggestion.patch) if document]
        if not all(parts):
            return []
        count = min(CANDIDATES_MAX, max(map(len, parts), default=0))
        candidates = [_combine(ways[min(number, len(ways) - 1)] for ways in parts) for number in range(count)]
        return [*filter(None, dict.fromkeys(candidates))]

    def _open(self, name: str | Path) -> YamlFile:
        """Return a file. One that is not the user's to edit is empty."""
        path = Path(os.path.relpath(os.path.realpath(name)))
        if str(path) not in self._files:
            is_own = path.suffix in (*SUFFIXES, ".gotmpl") and not is_download(path)
            text = read_editable(path) if is_own else None
            self._files[str(path)] = YamlFile(str(path), text or "")
        return self._files[str(path)]

    @cached_property
    def _sources(self) -> list[Path]:
        application = self._application
        owners = [Path(manifest.origin.file) for manifest in application.definition]
        return [*filter(os.path.isfile, dict.fromkeys([*application.upstream, *owners, *application.list_sources()]))]

    def _list_documents(self, *words: str) -> Iterator[tuple[YamlFile, Node]]:
        """Yield the documents and inline patches of the sources that have one of some words. Parsing all would be slow."""
        for path in self._sources:
            text = read_editable(path.resolve()) or ""
            if any(word in text for word in words):
                file = self._open(path)
                for document in file.documents:
                    yield from ((file, node) for keys in ((), *INLINE_PATCHES) for node in file.find(document, *keys))

    def _find_patches(self, kind: str, names: Sequence[str], origin: Origin) -> Iterator[tuple[YamlFile, Node]]:
        own = self._open(origin.file).find_document(origin.line)
        for file, node in self._list_documents(*names):
            if node is not own and get_text(node, "kind") == kind and get_text(node, "metadata", "name") in names:
                yield file, node

    def _list_value_layers(self, values: Json) -> Iterator[_Layer]:
        """Yield the places that may have values of the chart, the highest first."""
        application = self._application
        for manifest in application.definition:
            for file, node in self._find_definitions(manifest):
                yield from _list_inline_layers(file, node, manifest.name or "", values)
        if chart := application.chart:
            if application.is_of_helmfile:
                named = [*application.sources]
            else:
                named = [*self._list_generated_values(), *map(Path, chart.values)]
            for path in (*reversed(named), Path(chart.folder, VALUES)):
                file = self._open(path)
                yield from (_Layer(file, node, values) for node in file.documents[:1])

    def _list_generated_values(self) -> Iterator[Path]:
        """Yield the files from which kustomize has generated the ConfigMaps of a HelmRelease."""
        maps = [each.value.get("data") for each in self._application.definition if each.value["kind"] == "ConfigMap"]
        if texts := [text for data in maps if isinstance(data, dict) for text in data.values()]:
            yield from (path for path in self._sources if read_editable(path) in texts)

    def _find_definitions(self, manifest: Manifest) -> Iterator[tuple[YamlFile, Node]]:
        origin = manifest.origin
        if origin.kustomized:
            yield from self._find_patches(manifest.value["kind"], _list_names(manifest.name or "", origin), origin)
        file = self._open(origin.file)
        if node := file.find_document(origin.line):
            yield file, node

    def _change_object(self, document: Json, places: Sequence[Place]) -> Iterator[_Change]:
        ref = refer_to_patched(document)
        if self._application.chart:
            text = json.dumps(document).replace(NAME, "{{ .Release.Name }}")
            document = json.loads(text.replace(NAMESPACE, "{{ .Release.Namespace }}"))
        origin = self._origins.get(ref) or self._origins.get(ref._replace(namespace=""))
        if origin is None:
            yield from self._add_object(document, places)
            return
        file = self._open(origin.file)
        node = file.find_document(origin.line)
        # The objects of a remote chart or base count as written where the repository refers to that.
        own = [node] if node and get_text(node, "kind") == ref.kind else []
        if "$patch" in document:
            yield from (_Change(file, [file.remove_document(each)]) for each in own if not origin.source)
            return
        patch = {name: value for name, value in document.items() if name not in HEAD}
        layers = [*self._list_overrides(ref, origin, patch)] if origin.is_rendered else []
        yield from _merge_into_each([*layers, *[_Layer(file, each, patch, keeps_null=False) for each in own]])

    def _list_overrides(self, ref: Ref, origin: Origin, patch: Json) -> Iterator[_Layer]:
        """Yield the entries of `replicas`, the operations of JSON patches, and the patches that may concern an object."""
        names = _list_names(ref.name, origin)
        leaves = dict(_list_leaves(patch))
        if len(leaves) == 1:
            [(keys, value)] = leaves.items()
            pointer = "/".join(["", *keys])
            rendered = str(get_field(json.loads(origin.text or "null"), keys))
            for file, node in self._list_documents("count:", pointer):
                entries = [*file.find(node, "replicas"), *file.find(node, "spec", "source", "kustomize", "replicas")]
                if keys == ("spec", "replicas"):
                    yield from (_Layer(file, each, {"count": value}) for each in entries if get_text(each, "name") in names)
                if get_text(node, "path") == pointer and get_text(node, "value") == rendered:
                    yield _Layer(file, node, {"value": value})
            yield from self._list_parameters(keys[-1], rendered, value)
        yield from (_Layer(file, node, patch) for file, node in self._find_patches(ref.kind, names, origin))

    def _list_parameters(self, field: str, rendered: str, value: Any) -> Iterator[_Layer]:
        """Yield the parameters of Helm that may set a field. They override all values, so a suggestion has none for it."""
        pattern = NAMES.get(field, re.escape(field.lower()))
        owner = self._application.owner
        for file, node in self._find_definitions(owner) if owner else ():
            of_argo = [each for keys in ARGO_SOURCES for each in file.find(node, *keys, "helm", "parameters")]
            for entry in (*of_argo, *file.find(node, "releases", "set")):
                name = str(get_text(entry, "name")).rpartition(".")[2]
                if re.fullmatch(pattern, name.lower()) and get_text(entry, "value") == rendered:
                    yield _Layer(file, entry, {"value": str(value) if entry in of_argo else value})

    def _add_object(self, document: Json, places: Sequence[Place]) -> Iterator[_Change]:
        """Put a new object into the file of its workload. No template gets the names of one particular release."""
        for ref, origin in self._origins.items():
            if places and format_ref(ref) == places[0].what and not (origin.source and self._application.owner):
                file = self._open(origin.file)
                node = file.find_document(origin.line)
                if node and get_text(node, "kind") == ref.kind and not file.name.endswith(".json"):
                    if not get_child(node, "metadata", "namespace"):  # It gets its namespace as the workload does.
                        document = document | {"metadata": {"name": document["metadata"]["name"]}}
                    yield _Change(file, [file.append_document(yaml.safe_dump(document, sort_keys=False))])


def _list_inline_layers(file: YamlFile, node: Node, name: str, values: Json) -> Iterator[_Layer]:
    """Yield the values in a HelmRelease, its ConfigMap, an Application or a helmfile, the highest first."""
    if get_text(node, "kind") == "HelmRelease":
        yield _Layer(file, node, {"spec": {"values": values}})
    if get_text(node, "kind") == "ConfigMap":
        yield from (_Layer(file, each, values) for each in file.find(node, "data", VALUES))
    for source in (each for keys in ARGO_SOURCES for each in file.find(node, *keys)):
        if get_text(source, "helm", "values") and not get_child(source, "helm", "valuesObject"):
            yield from (_Layer(file, each, values) for each in file.find(source, "helm", "values"))
        elif get_child(source, "chart") or get_child(source, "path"):
            yield _Layer(file, source, {"helm": {"valuesObject": values}})
    for release in file.find(node, "releases"):
        if get_text(release, "name") == name:
            yield from (_Layer(file, each, values) for each in reversed(file.find(release, "values")))
            if not get_child(release, "values"):
                yield _Layer(file, release, {"values": [values]})


def _list_names(name: str, origin: Origin) -> list[str]:
    """Return the name of an object, and the one without the prefixes and suffixes of its overlays."""
    if origin.kustomized:
        return [name, str(get_field(json.loads(origin.kustomized.written), ("metadata", "name")))]
    return [name]


def _list_leaves(patch: Any, keys: tuple[str, ...] = ()) -> Iterator[tuple[tuple[str, ...], Any]]:
    if isinstance(patch, dict) and patch:
        for name, child in patch.items():
            yield from _list_leaves(child, (*keys, name))
    else:
        yield keys, patch


def _merge_into_each(layers: Iterable[_Layer]) -> Iterator[_Change]:
    """Yield a change of each layer that can be edited. Those that have one of the fields come first."""

    def lacks_fields(layer: _Layer) -> bool:
        return not any(get_child(layer.node, *keys) for keys, _ in _list_leaves(layer.patch))

    for file, node, patch, keeps_null in sorted(layers, key=lacks_fields):
        with suppress(NotEditable):
            yield _Change(file, [*file.merge(node, patch, keeps_null=keeps_null)])


def _combine(changes: Iterable[_Change]) -> Edits:
    splices: dict[YamlFile, list[Splice]] = {}
    for change in changes:
        splices.setdefault(change.file, []).extend(change.splices)
    return tuple(edit for file, own in splices.items() for edit in file.make_edits(own))
