"""Prepares a kustomization for an offline build: with the edits of its deployer, and without what this machine cannot render.

A remote chart, a remote base or a generator plugin only adds objects. So the others are built without it, and it is named as an
`Omission`. A remote component, patch or transformer may change any object, and stays: then nothing is rendered.

What can be downloaded is not remote in this sense (`remote_parts`).

The repository is only read. kustomize runs in a mirror of symbolic links, which has the edited files.
"""

import json
import os
import re
import shlex
from collections.abc import Iterable, Iterator
from pathlib import Path
from typing import Any, NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import Unavailable, report_failed_download
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import (
    REMOTE,
    find_charts,
    find_kustomization,
    read_kustomization,
    read_parts,
)
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.remote_parts import RemoteParts, name_chart
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location, Printed, read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    KUSTOMIZATIONS,
    get_list,
    get_mapping,
    list_mappings,
    list_texts,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.addresses import hide_credentials
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import Forbidden
from kubeproof.conformance.systems.kubernetes.objects.references import Json

ADVICE = "render it yourself: pipe the output to `kubeproof manifests -`, or give a `command` in kubeproof.toml"
SECRETS = ".kubeproof-secrets.json"
GENERATORS = ("configMapGenerator", "secretGenerator", "helmCharts", "generators")
CHANGING = ("merge", "replace")
"""The behaviors of a generator whose object must exist already."""
BEHAVIOR = "kustomize.config.k8s.io/behavior"


class Omission(NamedTuple):
    """Why a part of an application is not rendered, and the files that may bear on that part."""

    error: Unavailable
    sources: list[Path]


class Overlay:
    """The kustomization of a folder, or its `edited` version, as if the `emptied` files were empty. Raises InvalidInput."""

    def __init__(
        self,
        folder: Path,
        edited: Json | None = None,
        emptied: Iterable[str] = (),
        downloads: Downloads | None = None,
        limits: Limits | None = None,
    ) -> None:
        self.emptied = {Path(os.path.realpath(name)) for name in emptied}
        self.folder = Path(os.path.realpath(folder))
        self._downloads = downloads or Downloads()
        self.remote = RemoteParts(self._downloads, limits or Limits())
        self.parts = read_parts(folder, edited, self.remote.localize)
        self._problems: dict[Path, tuple[str, str]] = {}
        self.has_plugins = False
        self._kustomizations = {} if edited is None else {self.folder: edited}
        self._secrets: dict[Path, list[Json]] = {}
        if self.remote.copies:
            self._use_copies()
        if self.parts.remote or self.parts.has_generators:
            self._omit_unavailable()
        if self.omission and not self._has_local_objects():
            raise self.omission.error

    @property
    def omission(self) -> Omission | None:
        """All that is omitted, with a failed download or else the first reason. Any file but a local resource may bear on it."""
        for key, failure in self.remote.errors.items():
            if not isinstance(failure, Forbidden):
                subject = f"the chart {key.name}" if isinstance(key, Path) else key
                return Omission(report_failed_download(self._locate(self.folder), None, subject, failure), [])
        if not self._problems:
            return None
        folder, (problem, advice) = next(iter(self._problems.items()))
        local = {Path(os.path.relpath(file)) for file in self.parts.resources}
        error = Unavailable(self._locate(folder), None, problem, advice=advice)
        return Omission(error, [file for file in self.parts.list_files() if file not in local and not is_download(file)])

    @property
    def assumptions(self) -> list[str]:
        """What its ranges, branches and URLs stand for."""
        return [text for copy in self.remote.copies.values() for text in copy.assumptions]

    def report_remote(self, url: str, location: Location) -> Unavailable:
        """Return the error for a URL that cannot be omitted."""
        error = self.remote.errors.get(url)
        if error and not isinstance(error, Forbidden):
            return report_failed_download(*location, url, error)
        return Unavailable(*location, explain_remote(url), advice=ADVICE + self._advise(url))

    def _advise(self, key: str | Path) -> str:
        """Return the end of an advice, with the setting that would download a URL or a chart, and all other remote parts."""
        refusals = {other: error for other, error in self.remote.errors.items() if isinstance(error, Forbidden) and error.host}
        return self._downloads.advise(*refusals.values()) if key in refusals else ""

    def write_mirror(self, scratch: Path) -> Path:
        """Return the folder to build. If anything is edited, that is in a mirror below `scratch`."""
        if not (self._kustomizations or self.emptied):
            return self.folder
        parts = self.parts
        used = [*parts.folders, *parts.resources, *parts.others, *[folder for folder, _ in parts.charts]]
        links = self.remote.links
        own = [os.path.normpath(path) for path in used if os.path.exists(path) and not self.remote.has(path)]
        top = os.path.commonpath([self.folder, *own, *[link.parent for link in links if not self.remote.has(link)]])
        tops = [Path(top), *self.remote.roots]
        # kustomize resolves the links of a folder, and would then find the unedited files around it.
        emptied = {file for file in self.emptied if file.is_relative_to(top)}
        inner = [*parts.folders, *self.remote.roots, *[file.parent for file in (*emptied, *links)]]
        folders = {above for folder in inner for above in (folder, *folder.parents) if any(map(above.is_relative_to, tops))}
        files: dict[Path, Json] = {
            find_kustomization(folder) or folder / KUSTOMIZATIONS[0]: value for folder, value in self._kustomizations.items()
        }
        for folder, secrets in self._secrets.items():
            files[folder / SECRETS] = {"apiVersion": "v1", "kind": "List", "items": secrets}
        for folder in folders:
            Path(f"{scratch}{folder}").mkdir(parents=True, exist_ok=True)
            for path in {*folder.glob("*")} - folders - files.keys() - emptied - links.keys():
                target = Path(os.path.realpath(path)) if path.is_symlink() else path
                Path(f"{scratch}{path}").symlink_to(f"{scratch}{target}" if target in folders else target)
        for path in links.keys() - folders - files.keys():
            Path(f"{scratch}{path}").symlink_to(links[path])
        for path in emptied:
            Path(f"{scratch}{path}").touch()
        for path, value in files.items():
            Path(f"{scratch}{path}").write_bytes(format_json(value).encode(errors="replace"))
        return Path(f"{scratch}{self.folder}")

    def _locate(self, folder: Path) -> str:
        """Return the user's file that stands for a kustomization."""
        own = self.folder if self.remote.has(folder) else folder
        return os.path.relpath(find_kustomization(own) or own)

    def _use_copies(self) -> None:
        """Build from the downloads. Like kustomize, refuse a remote base that reads the files of this machine."""
        copies = self.remote.copies
        self._kustomizations |= self.remote.edited
        self.parts.charts = [(copies[chart].path if chart in copies else chart, entry) for chart, entry in self.parts.charts]
        self.parts.outside = [file for file in self.parts.outside if all(file != copy.path for copy in copies.values())]
        for url, copy in copies.items():
            base = read_parts(copy.path)
            charts = [Path(os.path.realpath(chart)) for chart, _ in base.charts]
            if not all(path.is_relative_to(copy.root) for path in (*base.folders, *base.resources, *base.others, *charts)):
                problem = f"expected {hide_credentials(str(url))} to read only the files of its own repository"
                raise InvalidInput(self._locate(self.folder), None, problem)

    def _has_local_objects(self) -> bool:
        generators = [value.get(field) for value in self._kustomizations.values() for field in GENERATORS]
        return bool(self.parts.resources or self._secrets or any(generators))

    def _omit_unavailable(self) -> None:
        for folder in self.parts.folders:
            value = dict(self._kustomizations.get(folder) or read_kustomization(folder))
            self._kustomizations[folder] = value
            for field in "resources", "bases":
                for url in filter(REMOTE.match, list_texts(value, field)):
                    self._omit(folder, field, url, explain_remote(url), ADVICE + self._advise(url))
            for chart, entry in find_charts(folder, value):
                if chart in self.remote.errors:
                    wanted = name_chart(entry)
                    command = f"{wanted.pull_command} --untar --untardir {shlex.quote(os.path.relpath(chart.parent))}"
                    advice = f"run `{command}` first{self._advise(chart)}"
                    self._omit(folder, "helmCharts", entry, f"the chart {wanted.name} is not on this machine", advice)
            for generator in list_texts(value, "generators"):
                self._replace_generator(folder, generator)
        if self._problems:
            for folder, value in self._kustomizations.items():
                bases = read_parts(folder, value, self.remote.localize).folders
                if value.get("kind") == "Component" or self._problems.keys() & bases:
                    _make_patches_optional(folder, value)
                    _make_replicas_optional(value)
                    self._omit_merges(folder)

    def _omit_merges(self, folder: Path) -> None:
        """Omit each generator that changes a ConfigMap or Secret of an omitted part. kustomize would fail without that object."""
        for field, kind in ("configMapGenerator", "ConfigMap"), ("secretGenerator", "Secret"):
            for entry in list_mappings(self._kustomizations[folder], field):
                if entry.get("behavior") in CHANGING and str(entry.get("name")) not in self._list_local_names(field, kind):
                    self._remove(folder, field, entry)

    def _list_local_names(self, field: str, kind: str) -> set[str]:
        """Return each name that a local object of a kind may have during the build. `field` has the generators of that kind."""
        values = self._kustomizations.values()
        named = [entry for value in values for entry in list_mappings(value, field) if entry.get("behavior") not in CHANGING]
        for objects in (*map(read_mappings, self.parts.resources), *self._secrets.values()):
            named += [get_mapping(each, "metadata") for each in objects if each.get("kind") == kind]
        names = {str(entry.get("name")) for entry in named}
        for folder in self.parts.folders:
            renamed = {str(entry.get("name")) for entry in named}
            for inner in reversed(read_parts(folder).folders):
                value = self._kustomizations.get(inner, {})
                renamed = {f"{value.get('namePrefix', '')}{name}{value.get('nameSuffix', '')}" for name in renamed}
            names |= renamed
        return names

    def _omit(self, folder: Path, field: str, entry: object, problem: str, advice: str) -> None:
        self._remove(folder, field, entry)
        self._problems.setdefault(folder, (problem, advice))

    def _remove(self, folder: Path, field: str, entry: object) -> None:
        value = self._kustomizations[folder]
        value[field] = [other for other in value[field] if other != entry]

    def _replace_generator(self, folder: Path, entry: str) -> None:
        """Replace ksops by its encrypted objects, whose names and keys are plain text. Omit any other plugin."""
        plugins = _read_entry(folder, entry)
        if all(plugin.get("apiVersion") == "builtin" for plugin in plugins):
            return
        self.has_plugins = True
        self._remove(folder, "generators", entry)
        for plugin in plugins:
            if plugin.get("kind") == "ksops":
                for secret in _list_encrypted(folder, plugin):
                    self._add_secret(folder, secret)
            else:
                self._problems.setdefault(folder, (f"the plugin {plugin.get('kind')} is not run", ADVICE))

    def _add_secret(self, folder: Path, secret: Json) -> None:
        value = self._kustomizations[folder]
        metadata = get_mapping(secret, "metadata")
        identity = [secret.get("apiVersion"), secret.get("kind"), metadata.get("name"), metadata.get("namespace")]
        if "ENC[" in str(identity) or secret.get("kind") not in ("Secret", "ConfigMap"):
            self._problems.setdefault(folder, ("ksops has encrypted more than the data of Secrets", ADVICE))
        elif get_mapping(metadata, "annotations").get(BEHAVIOR) in CHANGING:
            value["patches"] = [_make_optional_patch(secret), *get_list(value, "patches")]
        else:
            if folder not in self._secrets:
                value["resources"] = [*get_list(value, "resources"), SECRETS]
            self._secrets.setdefault(folder, []).append(secret)


def explain_remote(url: str) -> str:
    """Return why a kustomization that loads a URL is not rendered."""
    return f"it needs {hide_credentials(url)}, and kubeproof downloads nothing from there"


def format_json(value: Any) -> str:
    """Return JSON that kustomize can read. Its parser of YAML rejects the escapes of surrogate pairs."""
    return json.dumps(value, ensure_ascii=False)


def _read_entry(folder: Path, entry: str) -> list[Json]:
    """Return the objects of a patch or plugin, which is a file or is written in place."""
    if "\n" not in entry and not entry.startswith("{"):
        return read_mappings(folder / entry)
    text = Printed(os.path.relpath(find_kustomization(folder) or folder), entry.encode(errors="replace"))
    return [document.value for document in read_documents(text, Limits()) if isinstance(document.value, dict)]


def _list_encrypted(folder: Path, plugin: Json) -> Iterator[Json]:
    """Yield the objects of a generator of ksops. Those of `secretFrom` have no keys, which stands for any."""
    for name in list_texts(plugin, "files"):
        if not os.path.isfile(folder / name):
            raise InvalidInput(os.path.relpath(folder / name), None, "expected this file of ksops, there is none")
        yield from ({"sops": {}} | value for value in read_mappings(folder / name))
    for entry in list_mappings(plugin, "secretFrom"):
        yield {"apiVersion": "v1", "kind": "Secret", "metadata": get_mapping(entry, "metadata"), "sops": {}}


def _make_patches_optional(folder: Path, value: Json) -> None:
    """Give each patch a target. It may be meant for an omitted object, and only a patch with a target may match nothing."""
    legacy = [{"patch" if "\n" in text else "path": text} for text in list_texts(value, "patchesStrategicMerge")]
    patches: list[Json] = []
    for entry in (*legacy, *list_mappings(value, "patches")):
        objects = [] if entry.get("target") else _read_entry(folder, str(entry.get("path") or entry.get("patch")))
        patches += [*map(_make_optional_patch, objects)] or [entry]
    value.update(patches=patches, patchesStrategicMerge=[])


def _make_replicas_optional(value: Json) -> None:
    """Turn `replicas` into patches, which may match nothing. Like it, they follow the others and also match former names."""
    for entry in list_mappings(value, "replicas"):
        target = {"kind": "Deployment|StatefulSet|ReplicaSet|ReplicationController", "name": re.escape(str(entry.get("name")))}
        operation = {"op": "add", "path": "/spec/replicas", "value": entry.get("count", 0)}
        value["patchesJson6902"] = [*get_list(value, "patchesJson6902"), {"target": target, "patch": format_json([operation])}]
    value["replicas"] = []


def _make_optional_patch(patch: Json) -> Json:
    metadata = get_mapping(patch, "metadata")
    target = {name: re.escape(str(metadata[name])) for name in ("name", "namespace") if metadata.get(name)}
    return {"patch": f"---\n{format_json(patch)}", "target": target | {"kind": patch.get("kind")}}
