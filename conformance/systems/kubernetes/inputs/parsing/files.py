"""Reads files and folders into a flat stream of Kubernetes objects, each with its file and line (`Manifest`).

Objects come in many wrappers: multi-document YAML, a `List` from kubectl, a `PodList` from the API server, a map from resources
to lists, or a release that Helm has printed. `read_manifests` unpacks them all, and rejects what would silently lose objects,
such as one page of a longer list or a missing `---`. The objects themselves are validated later, by `decoding`.
"""

import json
import os
from collections.abc import Iterable, Iterator, Sequence
from copy import deepcopy
from dataclasses import replace
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.disk.outputs import is_output, walk_input_folders
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import LONGEST_TEXT
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import (
    Document,
    Key,
    Location,
    Origin,
    Printed,
    read_documents,
)
from kubeproof.conformance.systems.kubernetes.objects.confidential import conceal
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.impl.apiserver.registry.kinds import KINDS
from kubeproof.impl.apiserver.strategy import Object

SUFFIXES = (".yaml", ".yml", ".json")
CHART = "Chart.yaml"
KUSTOMIZATIONS = ("kustomization.yaml", "kustomization.yml", "Kustomization")
IS_CHART = "expected manifests, got a chart: give the output of `helm template`"
IS_KUSTOMIZATION = "expected manifests, got a kustomization: give the output of `kustomize build`"
EXPECTED = "Kubernetes objects"
QUOTE_LENGTH_MAX = 60
"""A message quotes at most this many characters of a value."""
BY_RESOURCE = {kind.plural: kind for kind in KINDS}


class InvalidField(InvalidInput):
    """An error in the field of an object. The last of its `keys` may be absent."""

    manifest: Manifest
    keys: tuple[Key, ...]
    complaint: str
    """The problem without the name of the object."""


def state_problem(error: InvalidInput, subject: Manifest | Ref) -> str:
    """Return the problem of an error for a sentence that has named its `subject` already."""
    if isinstance(error, InvalidField) and str(error.manifest) == str(subject) and not error.manifest.origin.owner:
        return error.complaint
    return str(error.args[2])


class Manifest(NamedTuple):
    """An object that has a kind, and where it is written."""

    value: Object
    origin: Origin

    @property
    def metadata(self) -> Object:
        """Its metadata, which nothing has validated yet."""
        metadata = self.value.get("metadata")
        return metadata if isinstance(metadata, dict) else {}

    @property
    def name(self) -> str:
        """Its name, or "" if it has none."""
        return str(self.metadata.get("name") or "")

    def invalid(self, problem: str, *keys: Key) -> InvalidField:
        """Return an error about this object, at the line of a field."""
        title = f"{self}: "
        located = self.origin.make_error(title + problem, *keys)
        error = InvalidField(*located.args, source=located.source)
        error.manifest = self
        error.keys = keys
        error.complaint = self.origin.format_problem(problem, max(0, LONGEST_TEXT - len(title)))
        return error

    def rewrite(self, value: Object) -> Manifest:
        """Return the object as a tool has changed it. Its fields then count as written on its first line."""
        return Manifest(value, replace(self.origin, first_line=self.origin.line, text=json.dumps(value), is_rendered=True))

    def replace_annotations(self, annotations: Object) -> Manifest:
        """Return the object with other annotations. Its fields keep their lines."""
        return self._replace(value=self.value | {"metadata": self.metadata | {"annotations": annotations}})

    def __str__(self) -> str:
        return f"{self.value['kind']} {self.name}".rstrip()


class Loaded(NamedTuple):
    """Objects that have been read already, and the name of their application."""

    name: str
    manifests: Sequence[Manifest]

    def __str__(self) -> str:
        return self.name


Readable = str | Printed | Loaded


def read_manifests(paths: Iterable[Readable], limits: Limits, *, is_recursive: bool = True) -> Iterator[Manifest]:
    """Yield the objects in files and folders, including those in lists. Raises InvalidInput."""
    for path in paths:
        if isinstance(path, Loaded):  # Decoding changes a value in place.
            yield from (Manifest(deepcopy(value), origin) for value, origin in path.manifests)
            continue
        # Some files of a folder may be empty, as templates that are switched off leave them.
        files = _list_files(path, is_recursive)
        documents = (document for file in files for document in read_documents(file, limits, merges_override=True))
        is_empty = True
        for document in documents:
            is_empty = False
            for manifest in unpack_objects(document):
                limits.check()
                yield _relocate(manifest, path)
        if is_empty and not (isinstance(path, Printed) and path.locate):  # A chart may have all its templates switched off.
            raise InvalidInput(str(path), None, f"expected {EXPECTED}, got an empty file")


def list_mappings(value: Any, *names: str) -> list[Object]:
    """Return the elements of a list that nothing has validated. One that is no mapping counts as empty."""
    return [*map(get_mapping, get_list(value, *names))]


def list_texts(value: Any, *names: str) -> list[str]:
    """Return the elements of a list that nothing has validated, as texts."""
    return [*map(str, get_list(value, *names))]


def get_list(value: Any, *names: str) -> list[Any]:
    """Return the list at a path of a value that nothing has validated, or an empty one."""
    found = get_mapping(value, *names[:-1]).get(names[-1])
    return found if isinstance(found, list) else []


def get_mapping(value: Any, *keys: str) -> dict[str, Any]:
    """Return the mapping at a path of a value that nothing has validated, or an empty one."""
    for key in keys:
        value = value.get(key) if isinstance(value, dict) else None
    return value if isinstance(value, dict) else {}


def quote_value(value: Any) -> str:
    """Quote a value of the input for a message, shortened if necessary."""
    text = "nothing" if value is None else repr(conceal(value))
    return text if len(text) <= QUOTE_LENGTH_MAX else f"{text[:QUOTE_LENGTH_MAX]}..."


def _relocate(manifest: Manifest, path: str | Printed) -> Manifest:
    """Give a rendered object the place in the repository from which it comes."""
    if not isinstance(path, Printed) or path.locate is None:
        return manifest
    identity = manifest.value["kind"], manifest.name, manifest.metadata.get("namespace")
    file, line = path.locate(*identity, manifest.origin.source)
    kustomized = path.trace(*identity, manifest.origin.text) if path.trace else None
    return manifest._replace(origin=replace(manifest.origin, file=file, first_line=line, is_rendered=True, kustomized=kustomized))


def _list_files(path: str | Printed, is_recursive: bool) -> Sequence[str | Printed]:
    if isinstance(path, Printed) or path == "-" or not os.path.isdir(path):
        return [path]

    def fail(error: OSError) -> None:
        raise InvalidInput(error.filename, None, f"cannot be read: {error.strerror}")

    found: list[str] = []
    for folder, inner, names in walk_input_folders(path, onerror=fail):
        if CHART in names or any(name in names for name in KUSTOMIZATIONS):
            raise InvalidInput(folder, None, IS_CHART if CHART in names else IS_KUSTOMIZATION)
        inner[:] = sorted(name for name in inner if is_recursive and not name.startswith("."))
        names = [name for name in names if name.lower().removesuffix(".gz").endswith(SUFFIXES) and not name.startswith(".")]
        found += [str(Path(folder, name)) for name in sorted(names) if not is_output(Path(folder, name))]
    if not found:
        raise InvalidInput(path, None, f"expected a folder with files whose names end in {', '.join(SUFFIXES)}")
    return found


def unpack_objects(document: Document, kind: str = "", api_version: str = "") -> Iterator[Manifest]:
    """Yield the objects in a value. `kind` and `api_version` are for the items of an API server's list, which lack them."""
    value, origin = document
    if isinstance(value, list):
        for _, member in document.iter_members():
            yield from unpack_objects(member, kind, api_version)
        return
    if not isinstance(value, dict):
        raise origin.make_error(f"expected {EXPECTED}, got {quote_value(value)}")
    fields = _read_fields(document)
    own_kind = value.get("kind", kind)
    if "items" in value and (not own_kind or str(own_kind).endswith("List") or "kind" not in value):
        if isinstance(metadata := value.get("metadata"), dict) and metadata.get("continue"):
            raise origin.make_error("metadata.continue: expected a whole list, got one page", "metadata", "continue")
        if value["items"]:
            yield from unpack_objects(
                fields["items"], str(own_kind).removesuffix("List"), str(value.get("apiVersion", api_version))
            )
    elif not own_kind and BY_RESOURCE.keys() & value.keys():
        for resource, member in fields.items():
            if member.value and (known := BY_RESOURCE.get(str(resource))):
                yield from unpack_objects(member, known.name, known.api_version)
            elif isinstance(member.value, list) or (isinstance(member.value, dict) and "items" in member.value):
                yield from unpack_objects(member, str(resource), "")
    elif not own_kind and isinstance(value.get("manifest"), str) and "info" in value:
        yield from _read_release(document)
    else:
        _require_kind(document, own_kind)
        yield Manifest({"kind": kind, "apiVersion": api_version, **value}, origin)


def _read_release(release: Document) -> Iterator[Manifest]:
    """Yield the hooks and manifests of a release that Helm has printed with --output."""
    hooks = release.value.get("hooks")
    texts = [str(hook.get("manifest", "")) for hook in hooks if isinstance(hook, dict)] if isinstance(hooks, list) else []
    text = "\n---\n".join([release.value["manifest"], *texts])
    location = Location(release.origin.file, release.origin.find_line("manifest"))
    printed = Printed(f"the manifest in {location.file}", text.encode(errors="replace"), lambda *_: location)
    return read_manifests([printed], Limits())


def _read_fields(document: Document) -> dict[Key, Document]:
    """Return the fields of an object. Reject two objects without `---` between them, which YAML would silently mix."""
    found: dict[Key, Document] = {}
    for name, member in document.iter_members():
        if name in found and name in ("kind", "metadata", "spec", "items") and member.value != found[name].value:
            raise document.origin.make_error(f"{name}: expected this field once: is --- missing between two objects?", name)
        found[name] = member
    return found


def _require_kind(document: Document, kind: Any) -> None:
    value, origin = document
    if Path(origin.file).name == CHART:
        raise InvalidInput(origin.file, None, IS_CHART)
    if Path(origin.file).name in KUSTOMIZATIONS or str(value.get("apiVersion")).startswith("kustomize.config.k8s.io/"):
        raise InvalidInput(origin.file, None, IS_KUSTOMIZATION)
    if not kind or not isinstance(kind, str):
        raise origin.make_error(f"kind: expected the kind of an object, got {quote_value(kind or None)}", "kind")
