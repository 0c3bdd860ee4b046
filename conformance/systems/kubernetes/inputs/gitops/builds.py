"""Collects what one object of Flux or Argo CD deploys, and finds its sources in the repository.

`flux`, `argo` and `generators` fill in a `Build`. It records each file and object before it uses it. So even a build that fails
tells what it depends on, and `verify --base` can tell whether a pull request has touched it.
"""

import os
import re
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field
from functools import cached_property, partial
from pathlib import Path
from typing import Any

import msgspec

from kubeproof.conformance.run.disk.outputs import is_output, list_below
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer, Refusal
from kubeproof.conformance.systems.kubernetes.inputs.gitops.kept_builds import describe_chart, describe_overlay, read_once
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import (
    ChartName,
    ChartStore,
    Incomplete,
    Unavailable,
    index_publishable,
    list_chart_folders,
    report_failed_download,
)
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import (
    find_kustomization,
    read_kustomization,
    read_parts,
)
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Omission, Overlay
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import SUFFIXES, Manifest, get_mapping
from kubeproof.conformance.systems.kubernetes.inputs.remote.cache import is_download
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Confirmation, Copy
from kubeproof.conformance.systems.kubernetes.inputs.remote.transfer import DownloadError, Forbidden
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import Capabilities, list_version_options
from kubeproof.conformance.systems.kubernetes.inputs.rendering.overrides import Overrides
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import Chart, render_chart, render_overlay
from kubeproof.conformance.systems.kubernetes.inputs.rendering.upgrades import add_custom_kinds, reads_revision, render_release
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import read_tree
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import (
    INIT_SUBMODULES,
    Checkout,
    list_absent_submodules,
    list_ignored,
    name_repository,
)
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.registry.kinds import KINDS

DEFAULT_BRANCHES = ("", "HEAD", "main", "master")
ARGO_SETTINGS = re.compile(rb"kustomize\.?[bB]uildOptions")
IS_NAMESPACED = {(kind.group, kind.name): kind.namespaced for kind in KINDS}


@dataclass
class Repository:
    """The files in which owners are followed."""

    checkout: Checkout
    store: ChartStore
    limits: Limits
    folders: Sequence[Path]
    """The paths that the user has named, resolved."""
    release: ReleaseChoice = DEFAULT_CHOICE
    """The release of Kubernetes that the user has named."""
    overrides: Overrides = field(default_factory=Overrides)
    """The user's values for the charts of its owners."""
    names: set[str] = field(default_factory=set)
    """The names by which its owners certainly refer to it. A fork or a copy without git has none."""
    guesses: dict[str, Path] = field(default_factory=dict)
    """The names that are taken for it since their paths exist, each with the folder at which those start."""

    def is_ignored(self, path: Path) -> bool:
        """Whether git ignores a file, or kubeproof has written it, so that no deployer gets it."""
        whole = Path(os.path.abspath(path))
        if is_download(whole):  # The cache may be in the repository.
            return False
        if any(map(is_output, list_below(Path(os.path.abspath(self.checkout.root)), whole))):
            return True
        return not self._ignored.isdisjoint([whole, *whole.parents])

    def download(self, fetch: Callable[[Limits], Copy], url: str, otherwise: Unavailable) -> Copy:
        """Return what `fetch` gets from a URL. Raises LimitReached, Incomplete, and `otherwise` for a host that is not listed."""
        file, line, problem = otherwise.args
        try:
            return fetch(self.limits)
        except Forbidden as error:
            otherwise.args = file, line, problem + self.store.downloads.advise(error)
            raise otherwise from None
        except DownloadError as error:
            raise report_failed_download(file, line, url, error) from None

    @cached_property
    def top(self) -> Path:
        """The root of its checkout, resolved."""
        return self.checkout.root.resolve()

    @cached_property
    def files(self) -> list[Path]:
        """All its files."""
        found = []
        for folder, inner, names in os.walk(self.checkout.root):
            self.limits.check()
            inner[:] = [name for name in inner if name != ".git" and not self.is_ignored(Path(folder, name))]
            found += [Path(folder, name) for name in names]
        return found

    @cached_property
    def publishable(self) -> dict[str, Path]:
        """The folders of the charts that it may publish, by their names."""
        folders = [Path(os.path.relpath(folder)) for folder in self.folders if folder.is_dir()]
        return index_publishable({chart for folder in folders for chart in read_tree(folder, self.limits).charts})

    @cached_property
    def argo_settings(self) -> list[bytes]:
        """The texts that give Argo CD options for kustomize: its ConfigMap, a patch for that, or values of its chart."""
        texts: list[bytes] = []
        for file in self.files:
            if file.suffix in (*SUFFIXES, ".tf") and file.is_file() and not is_output(file):
                with suppress(OSError):
                    texts += filter(ARGO_SETTINGS.search, [file.read_bytes()])
        return texts

    @cached_property
    def absent_submodules(self) -> list[Path]:
        """The folders of the submodules that are not checked out."""
        return list_absent_submodules(self.checkout.root.resolve())

    @cached_property
    def _ignored(self) -> frozenset[Path]:
        ignored = list_ignored(self.checkout.root.resolve())
        return frozenset(path for path in ignored if not any(named.is_relative_to(path) for named in self.folders))


@dataclass(slots=True)
class Build:
    """The rendering of one owner. Its methods raise InvalidInput and LimitReached."""

    owner: Manifest
    repository: Repository
    known: Mapping[Ref, Manifest]
    """The objects that the cluster has so far."""
    unresolved: set[str] = field(default_factory=set)
    """The variables of Flux whose values are not in the repository."""
    root: Path = Path()
    """The folder at which the paths of its source start."""
    ignore: str = ""
    """The patterns of the files that its source omits, besides those in the repository."""
    manifests: list[Manifest] = field(default_factory=list)
    sources: list[Path] = field(default_factory=list)
    definition: list[Manifest] = field(default_factory=list)
    assumptions: list[str] = field(default_factory=list)
    refusals: list[Refusal] = field(default_factory=list)
    lacking: list[Ref] = field(default_factory=list)
    """The ConfigMaps and Secrets without which it fails, and which the repository does not provide."""
    omissions: list[Omission] = field(default_factory=list)
    chart: Chart | None = None
    """The chart whose output the manifests are."""
    charts: list[Chart] = field(default_factory=list)
    """All charts that it has rendered."""
    remote_charts: list[ChartName] = field(default_factory=list)
    postponed: list[Confirmation] = field(default_factory=list)
    previews: bool = False
    """Whether a chart of the repository stands for the remote one with its name."""
    takes_overrides: bool = True
    """Whether the user's values are meant for its charts. They are not if a chart above it has got them."""
    values: Json | None = None
    """The values that a helmfile has computed for its chart."""
    revision: int = 1
    """The revision from which Helm upgrades the chart."""
    reads_revision: bool = False
    deployer: Deployer | None = None
    unscaled: frozenset[Ref] = frozenset()
    """The workloads whose replicas the deployer leaves to their autoscalers, whatever their manifests say."""
    namespace: str | None = None
    destination: str = ""
    """The cluster to which it deploys, unless that is the one in which it is."""

    @property
    def location(self) -> Location:
        """Where the owner is written."""
        return Location(self.owner.origin.file, self.owner.origin.line)

    def make_unavailable(self, problem: str) -> Unavailable:
        """Return the error that makes the application `unknown`."""
        return Unavailable(*self.location, problem)

    def look_up(self, ref: Ref) -> Manifest | None:
        """Return an object that the owner refers to."""
        if found := self.known.get(ref):
            self.definition.append(found)
        return found

    def enter_source(self, url: str, path: str, branch: str = "", *, is_own: bool = False) -> None:
        """Set `root` for a URL of git, if it is that of this repository. `path` is one that the source must have."""
        repository = self.repository
        name = name_repository(url)
        if is_own or name in repository.names:
            self.root = self._find_root(path) or repository.checkout.root
        elif not repository.names and (root := repository.guesses.get(name) or self._guess_root(name, path)):
            self.root = repository.guesses[name] = root
            self.assumptions.append(f"{name} is this repository, since the paths that are deployed from it exist here")
        else:
            raise self.make_unavailable(f"it deploys from another repository, {name}; check it there")
        if branch not in DEFAULT_BRANCHES:
            self.assumptions.append(f"these files will be on the branch {branch}, from which they are deployed")

    def download(self, fetch: Callable[[Limits], Copy], url: str, otherwise: Unavailable) -> Path:
        """Return a downloaded file or folder, and note what its revision stands for."""
        copy = self.repository.download(fetch, url, otherwise)
        self.assumptions += copy.assumptions
        return copy.path

    def enter_commit(self, url: str, revision: str, otherwise: Unavailable, *, has_submodules: bool = True) -> None:
        """Set `root` to a download, for a source that is not the working tree."""
        fetch = partial(self.repository.store.downloads.fetch_commit, url, revision, has_submodules=has_submodules)
        self.root = self.download(fetch, url, otherwise)

    def adopt_downloads(self) -> None:
        """Let downloaded objects count as written in the owner, since the user cannot edit their files."""
        self.sources = [path for path in self.sources if not is_download(path)]
        self.manifests = [self.owner.rewrite(each.value) if is_download(each.origin.file) else each for each in self.manifests]

    def reject_pinned(self, revision: str) -> Unavailable:
        """Return the error for a source that is pinned to a tag or commit."""
        return self.make_unavailable(f"it deploys the revision {revision} instead of these files; check that revision")

    def resolve(self, path: str, start: Path | None = None, *, is_required: bool = True) -> Path:
        """Return a path of the source. One with a leading slash starts at the root, and others at `start` if it is given."""
        folder = self.root if start is None or path.startswith("/") else start
        found = Path(os.path.relpath(folder / path.lstrip("/")))
        if "\0" in path or not Path(os.path.realpath(found)).is_relative_to(self.root.resolve()):
            raise self.owner.invalid(f"expected a path inside the repository, got {path!r}", "spec")
        self._require_checked_out([found])
        if is_required and not os.path.exists(found):
            wanted = f"{path} in its source" if is_download(found) else f"{found} in the repository"
            raise self.owner.invalid(f"expected {wanted}, there is none", "spec", path)
        return found

    def open_chart(self, wanted: Path | ChartName) -> Chart:
        """Return a chart of the repository, or the local copy of a remote one."""
        if isinstance(wanted, Path) and is_download(wanted):
            return Chart(os.path.abspath(wanted), location=self.location)
        if isinstance(wanted, Path):
            self.sources += list_chart_folders(wanted)
            return Chart(str(wanted), location=self.location if wanted.is_file() else None)
        self.remote_charts.append(wanted)
        if self.previews and (folder := self.repository.publishable.get(wanted.name)):
            self.assumptions.append(f"{folder} will be published and deployed as the chart {wanted.name}")
            self.root = self.repository.checkout.root
            return self.open_chart(folder)
        found = self.repository.store.find(wanted, self.repository.limits, *self.location)
        self.assumptions += found.assumptions
        return Chart(str(found.path), location=self.location)

    def add_chart(self, chart: Chart) -> None:
        """Add the objects of a chart."""
        limits = self.repository.limits
        is_of_argo = bool(self.deployer and self.deployer.tool == "argocd")
        capabilities = Capabilities(self.repository.release, has_helm_defaults=is_of_argo)
        chart = chart._replace(capabilities=capabilities, revision=self.revision)
        if self.takes_overrides:
            self.sources += map(Path, self.repository.overrides.files)
            chart = self.repository.overrides.apply(chart)
        self.chart = add_custom_kinds(chart, self.known.values())
        self.charts.append(self.chart)
        render = render_release if self.deployer and self.deployer.tool == "helm" else render_chart
        self.manifests += read_once(
            partial(describe_chart, self.chart, (render.__name__, self.namespace)),
            partial(render, self.chart, limits, None, self.namespace, self.repository.store),
            limits,
        )
        self.reads_revision = render is render_release and reads_revision(chart)

    def render_next(self, builder: Callable[[Build], None]) -> tuple[Manifest, ...] | None:
        """Return the objects of Helm's next revision, if they may differ."""
        if not self.reads_revision:
            return None
        following = Build(self.owner, self.repository, self.known, revision=self.revision + 1, previews=self.previews)
        following.takes_overrides = self.takes_overrides
        builder(following)
        return tuple(following.manifests)

    def open_kustomization(self, folder: Path) -> Json:
        """Return the fields of a kustomization."""
        self.sources += filter(None, [find_kustomization(folder)])
        return read_kustomization(folder)

    def add_overlay(self, folder: Path, edited: Json) -> Overlay:
        """Add the objects of a folder, as if it had the `edited` kustomization."""
        self.sources += read_parts(folder, edited).list_files()
        self._require_checked_out(self.sources)
        limits = self.repository.limits
        overlay = Overlay(folder, edited, (), self.repository.store.downloads, limits)
        self.assumptions += overlay.assumptions
        helm_options = list_version_options(self.repository.release)
        self.manifests += read_once(
            partial(describe_overlay, overlay, (folder, edited, self.root, self.location, helm_options)),
            partial(render_overlay, overlay, self.root, self.location, limits, helm_options),
            limits,
        )
        self.omissions += filter(None, [overlay.omission])
        return overlay

    def annotate(self, name: str, text: str) -> None:
        """Give all objects the annotation that says for one object what the owner says for all."""
        self.manifests = [
            each.replace_annotations(get_mapping(each.metadata, "annotations") | {name: text}) for each in self.manifests
        ]

    def drop_annotations(self, *prefixes: str) -> None:
        """Remove the annotations that only other deployers obey."""
        for position, manifest in enumerate(self.manifests):
            annotations = get_mapping(manifest.metadata, "annotations")
            kept = {name: text for name, text in annotations.items() if not (name.startswith(prefixes) and isinstance(text, str))}
            if kept != annotations:
                self.manifests[position] = manifest.replace_annotations(kept)

    def refuse(self, manifest: Manifest, field: str, problem: str) -> None:
        """Record that the deployer certainly refuses an object for a field or variable."""
        origin = manifest.origin
        self.refusals.append(
            Refusal(refer_to(manifest), origin.file, origin.line, f"{manifest}: {problem}", is_certain=True, field=field)
        )

    def _require_checked_out(self, paths: Sequence[Path]) -> None:
        for folder in self.repository.absent_submodules:
            if any(Path(os.path.abspath(path)).is_relative_to(folder) for path in paths):
                raise Incomplete(*self.location, f"it needs the submodule {os.path.relpath(folder)}", advice=INIT_SUBMODULES)

    def _guess_root(self, name: str, path: str) -> Path | None:
        if path.strip("./"):
            return self._find_root(path)
        checkout = self.repository.checkout  # Every repository has the path ".", so only the name can tell.
        names = [remote.rpartition("/")[2] for remote in (*checkout.remotes, checkout.root.resolve().name.lower())]
        return checkout.root if name.rpartition("/")[2] in names else None

    def _find_root(self, path: str) -> Path | None:
        """Return the folder above the owner at which a path starts.

        A folder that the user has named comes first, since it may be a copy inside another checkout. Then the outermost one does.
        """
        top = self.repository.top
        above = [*Path(self.owner.origin.file).resolve().parents]
        named = [folder for folder in self.repository.folders if folder in above and path.strip("./")]
        for folder in (*named, top, *reversed(above)):
            if folder.is_relative_to(top) and os.path.exists(folder / path.lstrip("/")):
                return Path(os.path.relpath(folder))
        return None


def decode_spec[Decoded](manifest: Manifest, type_: type[Decoded], value: Any = None) -> Decoded:
    """Decode the `spec` of an object, or a `value` in it. Raises InvalidInput."""
    try:
        return msgspec.convert(_drop_nulls(manifest.value.get("spec") if value is None else value), type_)
    except msgspec.ValidationError as error:
        raise manifest.invalid(f"spec: {error}".replace("`$.", "`"), "spec") from None


def refer_to(manifest: Manifest, namespace: str | None = None) -> Ref:
    """Return the kind, namespace and name of an object that is applied in a namespace."""
    return Ref(manifest.value["kind"], str(manifest.metadata.get("namespace") or namespace or "default"), manifest.name)


def _drop_nulls(value: Any) -> Any:
    """Omit empty fields, as the API server does. In the values of a chart, null removes a default."""
    if isinstance(value, list):
        return [*map(_drop_nulls, value)]
    if not isinstance(value, dict):
        return value
    present = {name: part for name, part in value.items() if part is not None}
    return {name: part if name in ("values", "valuesObject") else _drop_nulls(part) for name, part in present.items()}
