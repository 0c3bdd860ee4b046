"""Discovers what there is to check in a repository, so that `kubeproof manifests .` needs no configuration.

An *application* is a set of manifests that is deployed, and therefore explored, together. It is a Helm chart with its default
values or with one of its values files, a kustomization that is no mere base of others, or a group of plain manifests.

Repositories also contain YAML that is no manifest, stray patches, and several versions of one object, as in `staging/` and
`production/`. Most of this module consists of heuristics that sort these out.
"""

import json
import os
import re
from collections.abc import Iterable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.disk.outputs import is_output, walk_input_folders
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.machine import record_failed_read
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.applying.deployers import Deployer, Refusal
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import BUILT_IN, has_pods
from kubeproof.conformance.systems.kubernetes.inputs.helm.blanks import fill_blanks
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, Unavailable, list_chart_folders
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import Parts, find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import ADVICE, Omission, Overlay
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Location, read_documents, read_mappings
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    BY_RESOURCE,
    CHART,
    SUFFIXES,
    Loaded,
    Manifest,
    Readable,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Confirmation
from kubeproof.conformance.systems.kubernetes.inputs.rendering.capabilities import Capabilities, list_version_options
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import (
    Chart,
    render_chart,
    render_kustomization,
    render_overlay,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.upgrades import add_custom_kinds, may_ask_cluster, render_release
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import list_ignored
from kubeproof.conformance.systems.kubernetes.objects.references import Ref

NOT_OWN = ("node_modules", "site-packages")
HIDDEN = (".deploy", ".helm", ".k8s", ".kubernetes")
"""The usual hidden folders with manifests. Other hidden ones are not searched."""
FIXTURES = ("vendor", "testdata")
"""Charts and kustomizations in these folders are not deployed by themselves."""
VALUES = re.compile(r"(?:^|[-._])values(?:[-._].*)?\.ya?ml$")
TEST_VALUES = "ci/*-values.yaml"
"""The files with which chart-testing installs a chart (`ValuesFilePathsForCI` in its pkg/chart/chart.go)."""
BASE = re.compile(r"(?:^|[-_./])(?:bases?|common|shared|components?|templates?)(?:$|[-_./])")
ENVIRONMENT = re.compile(
    r"(?:^|[-_./])(?:overlays?|envs?|environments?|prod|production|live|stage|staging|dev|qa|uat)(?:$|[-_./])"
)
TOP_KEY = re.compile(r"""(?:^|[{,] ?)["']?([\w.-]+)["']?:""", re.MULTILINE)
HELMFILE = re.compile(r"(?:^|/)helmfile(?:\.d/[^/]+)?\.ya?ml(?:\.gotmpl)?$")
OBJECT = re.compile(rb"^[ \t\r\"{-]*apiVersion\"?:", re.MULTILINE)
TOOLS = ("kustomize.config.k8s.io", "kind.x-k8s.io", "k3d.io", "backstage.io", "skaffold", "builtin")
"""The groups of files that look like manifests, and configure a program outside the cluster."""


@dataclass(frozen=True, slots=True)
class Application:
    """Manifests that are explored together: a chart, a kustomization or neither, and files."""

    name: str
    chart: Chart | None = None
    kustomization: str | None = None
    files: tuple[str, ...] = ()
    skipped: tuple[str, ...] = ()
    """The files of its folder that are no manifests."""
    deployer: Deployer | None = None
    """The tool that applies it, if the repository tells."""
    namespace: str | None = None
    """The namespace into which that tool puts objects without one."""
    unscaled: frozenset[Ref] = frozenset()
    """The workloads whose replicas the deployer leaves to their autoscalers, whatever their manifests say."""
    owner: Manifest | None = None
    """The object of Flux or Argo CD that deploys it."""
    manifests: tuple[Manifest, ...] | None = None
    """Its objects besides those in `files`, if they have been rendered already."""
    next_manifests: tuple[Manifest, ...] | None = None
    """What these become in Helm's next revision, if they depend on it."""
    neighbours: tuple[Manifest, ...] = ()
    """The objects of other applications in its cluster that bear on its pods."""
    handed_over: tuple[Manifest, ...] = ()
    """Its own objects that are not among its `manifests`, since they are checked with the pods of other applications."""
    cluster_services: tuple[Ref, ...] = ()
    """The Services of all rendered applications in its cluster."""
    error: InvalidInput | None = None
    """Why it could not be rendered."""
    refusals: tuple[Refusal, ...] = ()
    sources: tuple[Path, ...] = ()
    """The files and folders from which its owner renders it."""
    definition: tuple[Manifest, ...] = ()
    """Its owner, and the objects that this refers to."""
    parameters: object = None
    """What it is rendered from besides its sources and its definition."""
    root: str = ""
    """The helmfile and the environment of a release."""
    upstream: tuple[Path, ...] = ()
    """The files and folders from which its owner was rendered."""
    absent_dependencies: tuple[Ref, ...] = ()
    """The objects that its owner needs, and that the repository does not deploy."""
    lacking: tuple[Ref, ...] = ()
    """The ConfigMaps and Secrets that its owner requires, and that are taken to come from elsewhere."""
    assumptions: tuple[str, ...] = ()
    undeployed: tuple[str, ...] = ()
    """The charts, kustomizations and folders around it that neither Flux nor Argo CD deploys."""
    store: ChartStore | None = None
    postponed: tuple[Confirmation, ...] = ()
    """What confirms the cached downloads from which it was rendered."""
    part_of: str | None = None
    """The application for whose remote charts, remote bases and plugins it stands."""
    omission: str = ""
    """Why a deployed version lacks the objects of remote parts which its successor may have."""
    awaited: tuple[Path, ...] = ()
    """The charts whose next publication it shows. A pull request that leaves them alone does not change it."""
    emptied: tuple[str, ...] = ()
    """The broken files of its kustomization that are taken to be empty."""
    blanks: frozenset[str] = frozenset()
    """The kinds of reference that its chart leaves to whoever installs it."""
    is_test: bool = False
    """Whether it is a chart with the values of one of its own tests. Nothing deploys these, but users have similar ones."""
    cluster: str = ""
    """The name that it shares with the other applications of its cluster, if Flux, Argo CD or a helmfile tells those."""
    shared_invariants: tuple[str, ...] = ()
    """The names of the invariants that are checked for its cluster, and not for it alone."""
    deployed_charts: tuple[Chart, ...] = ()
    """The charts that its owner has rendered, and those from which that owner comes."""
    choice: ReleaseChoice | None = None
    """The release of Kubernetes for which it is rendered. The base of a pull request may have another one than the change."""

    @property
    def is_of_helmfile(self) -> bool:
        """Whether a helmfile deploys it."""
        return bool(self.root)

    def render(self, limits: Limits, values: Mapping[str, Any] | None = None, namespace: str | None = None) -> list[Readable]:
        """Return what there is to read. A chart gets these further values. Raises InvalidInput and LimitReached."""
        if self.error:
            raise self.error
        rest: list[Readable] = [*self.files]
        if self.neighbours:
            rest.append(Loaded(self.name, self.neighbours))
        if self.manifests is not None and not values:
            return [Loaded(self.name, self.manifests), *rest]
        if self.chart:
            render = render_chart if self.deployer and self.deployer.tool == "argocd" else render_release
            rendered = render(self.chart, limits, values, self.namespace or namespace, self.store)
            if self.blanks:
                rendered = Loaded(self.name, [fill_blanks(each, self.blanks) for each in read_manifests([rendered], limits)])
            return [rendered, *rest]
        if self.kustomization:
            helm_options = list_version_options(self.choice) if self.choice else []
            return [_render_local_parts(self.kustomization, self.open_overlay(limits), helm_options, limits), *rest]
        return rest

    def open_overlay(self, limits: Limits) -> Overlay:
        """Return its kustomization, with the remote parts that may be downloaded. Raises InvalidInput and LimitReached."""
        assert self.kustomization
        return Overlay(Path(self.kustomization), None, self.emptied, self.store.downloads if self.store else None, limits)

    def aim_at(self, choice: ReleaseChoice, limits: Limits) -> Application:
        """Return it as it is rendered for a release of Kubernetes, in a cluster with the custom kinds that its files define."""
        chart = self.chart
        if chart:
            chart = chart._replace(capabilities=Capabilities(choice))
            if self.files and may_ask_cluster(chart):
                with suppress(InvalidInput):  # The second reading reports that.
                    chart = add_custom_kinds(chart, read_manifests([*filter(os.path.isfile, self.files)], limits))
        return replace(self, chart=chart, choice=choice)

    def advance(self) -> Application:
        """Return it in Helm's next revision, as the upgrade of a deployed version."""
        if self.deployer and self.deployer.tool != "helm":
            return self
        chart = self.chart._replace(revision=self.chart.revision + 1) if self.chart else None
        if self.next_manifests is None:
            return replace(self, chart=chart)
        others = {*map(str, self.handed_over)}
        return replace(self, chart=chart, manifests=tuple(each for each in self.next_manifests if str(each) not in others))

    def make_part(self, omission: Omission) -> Application:
        """Return an application that stands for a part that is not rendered."""
        return Application(
            f"{self.name} [remote parts]",
            owner=self.owner,
            manifests=(),
            error=omission.error,
            sources=tuple(omission.sources),
            definition=self.definition,
            part_of=self.name,
        )

    def list_charts(self) -> list[Chart]:
        """Return the charts from which its objects or its owner come."""
        return [*dict.fromkeys(filter(None, [self.chart, *self.deployed_charts]))]

    def list_sources(self) -> list[Path]:
        """Return the files and folders on which its objects depend."""
        paths = [*self.sources, *map(Path, self.files)]
        if self.chart and not self.owner:
            paths += [*list_chart_folders(Path(self.chart.folder)), *map(Path, self.chart.values)]
        if self.kustomization:
            paths += read_parts(Path(self.kustomization)).list_files()
        return [*dict.fromkeys(Path(os.path.relpath(path)) for path in paths)]

    def may_have_pods(self) -> bool:
        """Whether it may have something to explore, as far as its files tell without rendering them."""
        if self.manifests is not None:
            return bool(self.error or self.refusals) or any(has_pods(manifest.value) for manifest in self.manifests)
        if self.chart:
            return True
        files = [*self.files]
        if self.kustomization:
            parts = read_parts(Path(self.kustomization))
            if parts.remote or parts.has_generators:
                return True
            files += map(str, parts.resources)
        try:
            return any(has_pods(manifest.value) for manifest in read_manifests(files, Limits()))
        except InvalidInput:
            return True


def _render_local_parts(folder: str, overlay: Overlay, helm_options: Sequence[str], limits: Limits) -> Readable:
    """Render a kustomization whose deployer is not known, so with the default restriction to the files below it."""
    if overlay.parts.outside and overlay.remote.copies:
        problem = f"it reads {os.path.relpath(overlay.parts.outside[0])}, which is outside of its folder"
        raise Unavailable(str(find_kustomization(Path(folder))), None, problem, advice=ADVICE)
    if overlay.parts.outside or not (overlay.omission or overlay.has_plugins or overlay.emptied or overlay.remote.copies):
        return render_kustomization(folder, limits)
    return render_overlay(overlay, Path(os.sep), Location(str(find_kustomization(Path(folder))), 1), limits, helm_options)


def find_applications(paths: Sequence[str], limits: Limits, values: Sequence[str] = ()) -> list[Application]:
    """Return the applications in files and folders, at least one. Raises InvalidInput and LimitReached.

    Plain files and folders belong together, and to each application of the other paths: they may have its nodes or its budget.
    """
    found: list[Application] = []
    files: list[str] = []
    skipped: list[str] = []
    for path in paths:
        own = _find_in_path(path, limits, values)
        if len(own) == 1 and not (own[0].chart or own[0].kustomization):
            files += own[0].files
            skipped += own[0].skipped
        else:
            found += own
    if not found:
        return [Application(" ".join(paths), files=tuple(files), skipped=tuple(skipped))]
    return [replace(app, files=(*app.files, *files), skipped=(*app.skipped, *skipped)) for app in found]


def find_predecessor(
    application: Application,
    paths: Sequence[str],
    old: Sequence[Application],
    old_paths: Sequence[str],
    *,
    has_values: bool = False,
) -> Application | None:
    """Return the deployed version of an application: the one at the same place in the old folder. A new one has none.

    If the user `has_values` for all charts, the folder alone identifies a chart.
    """
    if len(old) == 1 and not any(map(os.path.isdir, old_paths)):
        return old[0]
    location = _relativize(application, paths)
    alike = [candidate for candidate in old if _relativize(candidate, old_paths)[0] == location[0]]
    same = [candidate for candidate in alike if _relativize(candidate, old_paths) == location]
    if not same and has_values and len(alike) == 1:
        return alike[0]
    return next(iter(same), None)


def find_deployed_values(values: Sequence[str], paths: Sequence[str], old_paths: Sequence[str]) -> list[str]:
    """Return the deployed version's own copies of some files of values.

    Two versions are two trees, whose roots are where their paths begin to differ: `new` and `old` for `new/charts/web` and
    `old/charts/web`. A file outside of the new tree serves both versions. One that the old tree lacks was added by the change.
    """
    roots = [_find_roots(Path(new).resolve(), Path(old).resolve()) for new in paths for old in old_paths]
    found = []
    for name in values:
        file = Path(name).resolve()
        copies = [old / file.relative_to(new) for new, old in roots if file.is_relative_to(new) and old.is_dir()]
        if not copies:
            found.append(name)
        elif copy := next(filter(Path.is_file, copies), None):
            found.append(str(copy) if os.path.isabs(old_paths[0]) else os.path.relpath(copy))
    return found


def _find_roots(new: Path, old: Path) -> tuple[Path, Path]:
    new, old = (path.parent if path.name == CHART else path for path in (new, old))
    while new.name == old.name and new != old:
        new = new.parent
        old = old.parent
    return new, old


def _relativize(application: Application, roots: Sequence[str]) -> list[Path]:
    """Return the folder of an application and its values files, each relative to the root that contains it."""
    if application.owner:
        title, _, root = application.name.removesuffix(")").partition(" (")
        return [Path(title), *_relativize(Application(root), [os.path.relpath(path) for path in roots])]
    chart = application.chart
    names = [chart.folder, *chart.values] if chart else [application.name]
    paths = [Path(name) for name in names]
    return [next((path.relative_to(root) for root in roots if path.is_relative_to(root)), path) for path in paths]


def _find_in_path(path: str, limits: Limits, values: Sequence[str]) -> list[Application]:
    """Return the applications in one path. A Chart.yaml or kustomization.yaml stands for just that application."""
    folder = Path(path).parent
    if Path(path).name == CHART and os.path.isfile(path):
        return [_describe_chart(folder, values)]
    if Path(path) == find_kustomization(folder):
        return [Application(str(folder), kustomization=str(folder))]
    if HELMFILE.search(path) and os.path.isfile(path):
        return []
    if path == "-" or not os.path.isdir(path):
        return [Application(path, files=(path,))]
    if (found := search_folder(Path(path), limits, values)) or read_tree(Path(path), limits).helmfiles:
        return found
    raise InvalidInput(path, None, f"expected a folder with charts, kustomizations, or manifests in {', '.join(SUFFIXES)} files")


def search_folder(root: Path, limits: Limits, values: Sequence[str] = ()) -> list[Application]:
    """Return all applications in and below a folder. Without `values`, each values file of a chart makes one more."""
    tree = read_tree(root, limits)
    parts = {folder: read_parts(folder) for folder in tree.kustomizations}
    bases = _find_bases([*parts.values()], root.resolve())
    used = {file for own in parts.values() for file in (*own.resources, *own.others)}
    plain = _PlainFiles(limits, tree.kustomizations)
    for file in tree.files:
        if Path(os.path.realpath(file)) not in used:
            plain.add(file)
    found = []
    for folder in tree.charts:
        found.append(_describe_chart(folder, values))
        if not values:
            for file in _find_values(folder, tree.charts, plain.skipped):
                if tree.ignored.isdisjoint([file, file.parent]):
                    found.append(_describe_chart(folder, [str(file)]))
            for file in sorted(folder.glob(TEST_VALUES)):
                if tree.ignored.isdisjoint([file, file.parent]) and file.is_file():
                    found.append(replace(_describe_chart(folder, [str(file)]), is_test=True))
    for folder, own in parts.items():
        if own.folders[0] not in bases and not _is_component(folder):
            found.append(Application(str(folder), kustomization=str(folder)))
    taken = {file for application in found if application.chart for file in application.chart.values}
    # A template of some other tool must not hide the manifests around it.
    folders = {root, *[file.parent for file in plain.objects]}
    apart = [file for file in plain.unreadable if found or file.parent not in folders]
    found += [Application(str(file), files=(str(file),)) for file in apart]
    groups = plain.split(root, sorted({*plain.objects, *plain.unreadable}.difference(apart)))
    for folder, files in groups:
        if files:
            name = folder / "*" if folder in parts else folder  # The folder's own name is that of its kustomization.
            found.append(Application(str(name), files=tuple(map(str, files))))
    skipped = tuple(str(file) for file in plain.skipped if str(file) not in taken)
    return [replace(application, skipped=skipped) for application in found]


@dataclass(slots=True)
class Tree:
    """The charts and kustomizations below a folder, and the files outside of charts that may have manifests."""

    charts: list[Path] = field(default_factory=list)
    kustomizations: list[Path] = field(default_factory=list)
    files: list[Path] = field(default_factory=list)
    others: list[Path] = field(default_factory=list)
    """The files that are neither YAML nor JSON."""
    helmfiles: list[Path] = field(default_factory=list)
    ignored: frozenset[Path] = frozenset()


def read_tree(root: Path, limits: Limits) -> Tree:
    """Walk through a folder. Raises InvalidInput and LimitReached.

    Hidden files, most hidden folders, the outputs of kubeproof and what git ignores do not count.
    """

    def fail(error: OSError) -> None:
        record_failed_read(error)
        advice = "give this user access to it, as with chown or chmod" if isinstance(error, PermissionError) else ""
        raise InvalidInput(error.filename, None, f"cannot be read: {error.strerror}", advice=advice)

    tree = Tree(ignored=list_ignored(root))
    for name, inner, files in walk_input_folders(root, onerror=fail):
        limits.check()
        folder = Path(name)
        is_fixture = any(part in FIXTURES for part in folder.relative_to(root).parts)
        for children in inner, files:
            children[:] = [child for child in children if folder / child not in tree.ignored]
        kustomization = find_kustomization(folder)
        if kustomization in tree.ignored:
            kustomization = None
        inner[:] = sorted(child for child in inner if child in HIDDEN or not (child in NOT_OWN or child.startswith(".")))
        if "go.mod" in files and "vendor" in inner:  # It has the sources of other modules, and not a copy of manifests.
            inner.remove("vendor")
        helmfiles = [file for file in files if HELMFILE.search(f"{folder.name}/{file}")]
        files[:] = [file for file in files if file not in helmfiles]
        if not is_fixture:
            tree.helmfiles += [folder / file for file in helmfiles]
        if CHART in files:
            inner.clear()
            if not is_fixture and not any(chart.get("type") == "library" for chart in read_mappings(folder / CHART)):
                tree.charts.append(folder)
        elif kustomization and is_fixture:
            inner.clear()
        else:
            if kustomization:
                tree.kustomizations.append(folder)
            names = [file for file in files if file.lower().removesuffix(".gz").endswith(SUFFIXES) and not file.startswith(".")]
            tree.others += [folder / file for file in sorted({*files}.difference(names))]
            paths = [folder / file for file in sorted(names)]
            tree.files += [path for path in paths if path != kustomization and not is_output(path)]
    return tree


def _describe_chart(folder: Path, values: Sequence[str]) -> Application:
    return Application(" --values ".join([str(folder), *values]), Chart(str(folder), tuple(values)))


def _find_bases(kustomizations: Sequence[Parts], root: Path) -> set[Path]:
    """Return the kustomizations that are deployed only through others.

    One that its parent folder includes is a part of that. Any other is also deployed by itself if it is an overlay, as
    production is although staging builds on it.
    """
    used = {base for own in kustomizations for base in own.folders[1:]}
    included = {base for own in kustomizations for base in own.folders[1:] if base.is_relative_to(own.folders[0])}
    overlays = {own.folders[0] for own in kustomizations if own.folders[0] in used and _is_overlay(own, root)}
    return included | (used - overlays)


def _is_overlay(parts: Parts, root: Path) -> bool:
    """Whether a kustomization is named as an environment, or builds on another one without being named as a base."""
    folder, *bases = parts.folders
    for name in reversed(os.path.relpath(folder, root).lower().split(os.sep)):  # The innermost name that tells decides.
        if BASE.search(name):
            return False
        if ENVIRONMENT.search(name):
            return True
    return any(not (base.is_relative_to(folder) or _is_component(base)) for base in bases)


def select_fitting(file: Path, charts: Iterable[Path]) -> list[Path]:
    """Return the charts for which a file seems to have values: at least half of its keys have defaults there."""
    keys = {key for values in read_mappings(file) if not is_manifest(values) for key in values}
    return [chart for chart in charts if keys and 2 * len(keys & _list_default_keys(chart)) >= len(keys)]


def _list_default_keys(chart: Path) -> set[str]:
    """Return the top keys of a chart's values. Parsing those of all charts for each changed file would be slow."""
    with suppress(OSError):
        return {*TOP_KEY.findall((chart / "values.yaml").read_text(encoding="utf-8-sig", errors="replace"))}
    return set()


def _is_component(folder: Path) -> bool:
    return any(document.get("kind") == "Component" for document in read_mappings(find_kustomization(folder) or folder))


def _find_values(chart: Path, charts: Sequence[Path], others: Sequence[Path]) -> list[Path]:
    """Return the files of values for a chart: those in it, and those elsewhere that are named after it or have no other chart."""
    inside = [file for file in chart.glob("*.y*ml") if VALUES.search(file.name) and file.stem != "values"]
    inside += chart.glob("values/*.y*ml")
    for path in chart.iterdir():
        if ENVIRONMENT.search(path.name):
            files = [file for file in (path, *path.glob("**/*")) if file.suffix in (".yaml", ".yml") and file not in inside]
            inside += [file for file in files if select_fitting(file, [chart])]
    outside = []
    for file in others:
        if (file.parent / "templates").is_dir() and file.stem == "values":  # Another chart's Chart.yaml may be generated.
            continue
        is_named = chart.name in (*file.parent.parts[-2:], file.stem, VALUES.sub("", file.name))
        if (VALUES.search(file.name) or file.parent.name == "values") and (is_named or len(charts) == 1):
            outside.append(file)
    return [*sorted(inside), *outside]


class _PlainFiles:
    """The files that belong to no chart and no kustomization, sorted by what is in them."""

    def __init__(self, limits: Limits, kustomizations: Sequence[Path]) -> None:
        self._limits = limits
        self._kustomizations = kustomizations
        self.objects: dict[Path, list[Manifest]] = {}
        self.unreadable: list[Path] = []
        self.skipped: list[Path] = []

    def add(self, file: Path) -> None:
        """Read a file. One that was meant as a manifest is never skipped, however broken it is."""
        try:
            values = [document.value for document in read_documents(str(file), self._limits)]
        except InvalidInput:
            if self._may_have_objects(file):
                self.unreadable.append(file)
            else:
                self.skipped.append(file)
            return
        if not any(map(is_manifest, values)) or self._is_patch(file, values):
            if values:
                self.skipped.append(file)
            return
        try:
            self.objects[file] = [*read_manifests([str(file)], self._limits)]
        except InvalidInput:
            self.unreadable.append(file)

    def split(self, folder: Path, files: Sequence[Path]) -> Iterator[tuple[Path, list[Path]]]:
        """Yield files that belong together: all, unless subfolders such as staging and production differ about an object."""
        by_folder: dict[Path, list[Path]] = {}
        for file in files:
            first, *rest = file.relative_to(folder).parts
            by_folder.setdefault(folder / first if rest else folder, []).append(file)
        contested = self._find_contested(files)
        if not contested or [*by_folder] == [folder]:
            yield folder, [*files]
            return
        # A folder without workloads or conflicts, such as one with common budgets, belongs to every application.
        shared: list[Path] = []
        apart: dict[Path, list[Path]] = {}
        for inner, own in by_folder.items():
            if contested.intersection(own) or any(has_pods(each.value) for file in own for each in self.objects.get(file, ())):
                apart[inner] = own
            else:
                shared += own
        for inner, own in apart.items():
            for name, group in self.split(inner, own):
                yield name, [*group, *shared]

    def _find_contested(self, files: Sequence[Path]) -> set[Path]:
        """Return the files with an object of which another file has another version."""
        first: dict[tuple[str, str, str], tuple[Path, Manifest]] = {}
        contested: set[Path] = set()
        for file in files:
            for manifest in self.objects.get(file, ()):
                if manifest.name:
                    key = manifest.value["kind"], str(manifest.value["metadata"].get("namespace")), manifest.name
                    other_file, other = first.setdefault(key, (file, manifest))
                    if other.value != manifest.value:
                        contested |= {file, other_file}
        return contested

    def _may_have_objects(self, file: Path) -> bool:
        try:
            return bool(OBJECT.search(read_text(str(file), self._limits)))
        except InvalidInput:
            return True

    def _is_patch(self, file: Path, values: Sequence[Any]) -> bool:
        """Whether a file is a patch that no kustomization names: it is where patches are, and no workload in it is whole."""
        is_named = "patch" in re.split(r"(?:es)?[-_./]", "/".join(file.parts[-2:]).lower())
        if is_named:
            return not any(_is_owner(value) and not _is_partial(value) for value in values)
        return file.parent in self._kustomizations and all(map(_is_partial, values))


def is_manifest(value: Any) -> bool:
    """Whether a value is meant as an object or a list of objects. Values of charts have a `kind` at times, but no more."""
    if isinstance(value, list):
        return any(map(is_manifest, value))
    if not isinstance(value, dict):
        return False
    if str(value.get("apiVersion")).partition("/")[0] in TOOLS or value.get("kind") == "Config":
        return False
    if str(value.get("kind")).startswith("ksonnet.io/"):
        return False
    if len({"apiVersion", "kind", "metadata", "spec", "items"} & value.keys()) >= 2:
        return True
    lists = [content for name, content in value.items() if name == "items" or name in BY_RESOURCE]
    return any(is_manifest(content) for content in lists)


def _is_owner(value: Any) -> bool:
    return isinstance(value, dict) and isinstance(value.get("kind"), str) and has_pods(value)


def _is_partial(value: Any) -> bool:
    """Whether a value is a built-in workload without an image, or without the selector that its kind requires."""
    if not isinstance(value, dict) or value.get("kind") not in BUILT_IN:
        return False
    text = json.dumps(value.get("spec"))
    return '"image":' not in text or (value["kind"] not in ("Pod", "Job", "CronJob") and '"selector":' not in text)
