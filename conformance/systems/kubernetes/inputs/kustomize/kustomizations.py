"""Lists the files, folders and URLs that a kustomization loads, without running kustomize.

`read_parts` follows a kustomization.yaml through its bases, components, patches and plugins. `repository/applications.py` uses
the result to tell overlays from their bases, and to avoid checking their files again as plain manifests. `rendering` uses it to
trace rendered objects back to their files, and `remote_parts` to download bases. A URL that it misses is not requested, since
kustomize runs offline.
"""

import os
import re
from collections.abc import Callable, Iterator
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import KUSTOMIZATIONS

FIELDS = (
    *("apiVersion", "kind", "metadata", "openapi", "namePrefix", "nameSuffix", "namespace", "commonLabels", "labels"),
    *("commonAnnotations", "patchesStrategicMerge", "patchesJson6902", "patches", "images", "imageTags", "replacements"),
    *("replicas", "vars", "sortOptions", "resources", "components", "crds", "bases", "configMapGenerator", "secretGenerator"),
    *("helmGlobals", "helmCharts", "helmChartInflationGenerator", "generatorOptions", "configurations", "generators"),
    *("transformers", "validators", "buildMetadata"),
)
RESOURCES = ("resources", "bases", "components")
PLUGINS = ("generators", "transformers", "validators")
PATHS = (
    *("path", "paths", "files", "envs", "env", "crds", "configurations", "patches", "patchesstrategicmerge"),
    *("valuesfile", "additionalvaluesfiles", "targetfilepath"),
)
"""The other fields in which kustomize and its built-in plugins take a path, and so also a URL."""
REMOTE = re.compile(r"(?:git::|(?:https?|ssh|git|oci|file)://|[\w.-]+@[\w.-]+[:/]|github\.com[:/])", re.IGNORECASE)
Localizer = Callable[[Path, dict[str, Any]], dict[str, Any]]


@dataclass(slots=True)
class Parts:
    """All that kustomize loads for a kustomization. Paths are absolute."""

    folders: list[Path] = field(default_factory=list)
    """The kustomization itself, and then its bases and components."""
    resources: list[Path] = field(default_factory=list)
    others: list[Path] = field(default_factory=list)
    """Patches, and the files of generators."""
    outside: list[Path] = field(default_factory=list)
    """The files that are not below the kustomization that names them. By default, kustomize refuses those."""
    remote: list[str] = field(default_factory=list)
    has_generators: bool = False
    """Whether a chart or a plugin adds objects that are in no file."""
    charts: list[tuple[Path, dict[str, Any]]] = field(default_factory=list)
    """Each entry of `helmCharts`, with the folder in which kustomize looks for its chart."""
    localize: Localizer | None = None
    """What each kustomization passes through before it is followed."""
    is_complete: bool = True
    """Whether these are certainly all. A plugin may load others if it renders a chart, or is written in place."""

    def list_files(self) -> list[Path]:
        """Return the files and charts on which the output depends, relative to the working directory."""
        paths = [*filter(None, map(find_kustomization, self.folders)), *self.resources, *self.others]
        return [Path(os.path.relpath(path)) for path in (*paths, *[folder for folder, _ in self.charts])]


def find_kustomization(folder: Path) -> Path | None:
    """Return the file that makes a folder a kustomization."""
    return next((folder / name for name in KUSTOMIZATIONS if os.path.isfile(folder / name)), None)


def read_kustomization(folder: Path) -> dict[str, Any]:
    """Return the known and unknown fields of a kustomization, the former in their usual case. Raises InvalidInput."""
    file = find_kustomization(folder)
    for document in read_documents(os.path.relpath(file), Limits()) if file else ():
        if not isinstance(document.value, dict):
            raise document.origin.make_error("expected the fields of a kustomization")
        usual = {name.casefold(): name for name in FIELDS}
        return {usual.get(name.casefold()) or name: part for name, part in document.value.items()}
    return {}


def read_parts(folder: Path, edited: dict[str, Any] | None = None, localize: Localizer | None = None) -> Parts:
    """Follow a kustomization, or its `edited` version, to all its bases. What is wrong with them is for kustomize to say."""
    parts = Parts(localize=localize)
    folder = Path(os.path.realpath(folder))
    if edited is None:
        _add_folder(parts, folder)
    else:
        _add_kustomization(parts, folder, [edited])
    return parts


def _add_folder(parts: Parts, folder: Path, *, has_plugins: bool = False) -> None:
    file = find_kustomization(folder)
    if file and folder not in parts.folders:
        _add_kustomization(parts, folder, read_mappings(file), has_plugins=has_plugins)


def _add_kustomization(parts: Parts, folder: Path, values: list[dict[str, Any]], *, has_plugins: bool = False) -> None:
    parts.folders.append(folder)
    for written in values:
        value = parts.localize(folder, written) if parts.localize else written
        parts.has_generators |= bool(value.get("helmCharts") or value.get("generators"))
        parts.charts += find_charts(folder, value)
        if "helmChartInflationGenerator" in value:
            parts.is_complete = False
        _add_fields(parts, folder, value, has_plugins=has_plugins)


def find_charts(folder: Path, kustomization: dict[str, Any]) -> Iterator[tuple[Path, dict[str, Any]]]:
    """Yield each entry of `helmCharts`, with the folder in which kustomize looks for its chart."""
    entries = kustomization.get("helmCharts")
    if not isinstance(entries, list):
        return
    settings = kustomization.get("helmGlobals")
    home = folder / str((isinstance(settings, dict) and settings.get("chartHome")) or "charts")
    for entry in entries:
        if isinstance(entry, dict):
            name = str(entry.get("name"))
            inner = f"{name}-{entry['version']}" if entry.get("repo") and entry.get("version") else ""
            yield home / inner / name, entry


def read_path(key: str, text: str) -> str:
    """Return the path in an entry of a field. That of a generator may follow a name."""
    return text.partition("=")[2] if key == "files" and "=" in text and not REMOTE.match(text) else text


def _add_fields(parts: Parts, folder: Path, value: Any, *, has_plugins: bool = False) -> None:
    for key, text in _find_texts(value, ""):
        is_plugin = key in PLUGINS or (has_plugins and key in RESOURCES)
        name = read_path(key, text)
        if REMOTE.match(name):
            parts.remote.append(name)
        elif "\n" in name or "\0" in name or (is_plugin and name.startswith("{")):  # It may be written in place.
            if is_plugin:
                parts.is_complete = False
        elif os.path.isdir(path := Path(os.path.realpath(folder / name))):
            _add_folder(parts, path, has_plugins=is_plugin)
            if key in RESOURCES and path not in parts.folders and not any(path.glob("*")):  # It may be an absent submodule.
                parts.others.append(path)
        else:
            if not path.is_relative_to(folder) and os.path.isfile(path):
                parts.outside.append(path)
            if key in RESOURCES and not is_plugin:
                parts.resources.append(path)
            elif path not in parts.others:
                parts.others.append(path)
                if is_plugin:
                    plugins = read_mappings(path)
                    parts.is_complete &= all(plugin.get("kind") != "HelmChartInflationGenerator" for plugin in plugins)
                    _add_fields(parts, folder, plugins)


def _find_texts(value: Any, key: str) -> Iterator[tuple[str, str]]:
    """Yield each path in a value, with the name of its field."""
    if isinstance(value, dict):
        for name, child in value.items():
            if name != "valuesInline":
                yield from _find_texts(child, name.casefold())  # Go's decoder ignores the case of a field.
    elif isinstance(value, list):
        for child in value:
            yield from _find_texts(child, key)
    elif isinstance(value, str) and key in (*RESOURCES, *PLUGINS, *PATHS):
        yield key, value
