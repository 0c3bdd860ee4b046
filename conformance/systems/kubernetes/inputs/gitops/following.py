"""Replaces the charts, overlays and folders of a GitOps repository by the applications that Flux and Argo CD make of them.

Nothing in a repository says where a cluster starts. So each place that has owners is a possible root. The likeliest is followed
first, and a place that another one deploys is no root. Each root stands for one cluster, in which owners find their sources and
values, and applications their neighbours.
"""

import json
import os
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property, partial
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.decoding.decoding import DECISIVE
from kubeproof.conformance.systems.kubernetes.inputs.decoding.ownership import has_pods
from kubeproof.conformance.systems.kubernetes.inputs.digests import walk_files
from kubeproof.conformance.systems.kubernetes.inputs.gitops import argo, flux, generators
from kubeproof.conformance.systems.kubernetes.inputs.gitops.builds import Build, Repository, refer_to
from kubeproof.conformance.systems.kubernetes.inputs.gitops.controllers import find_unknown_fields
from kubeproof.conformance.systems.kubernetes.inputs.gitops.dependencies import check_dependencies
from kubeproof.conformance.systems.kubernetes.inputs.gitops.neighbours import share_objects
from kubeproof.conformance.systems.kubernetes.inputs.gitops.patches import PatchIndex
from kubeproof.conformance.systems.kubernetes.inputs.gitops.previews import render_preview
from kubeproof.conformance.systems.kubernetes.inputs.gitops.projects import check_project
from kubeproof.conformance.systems.kubernetes.inputs.gitops.substitution import Unresolved, find_decisive
from kubeproof.conformance.systems.kubernetes.inputs.gitops.templates import flatten
from kubeproof.conformance.systems.kubernetes.inputs.helm.charts import ChartStore, Incomplete, Unavailable
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.kustomizations import find_kustomization, read_parts
from kubeproof.conformance.systems.kubernetes.inputs.kustomize.overlays import Omission
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    BY_RESOURCE,
    CHART,
    Manifest,
    get_mapping,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.inputs.rendering.overrides import Overrides
from kubeproof.conformance.systems.kubernetes.inputs.repository.applications import Application
from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import Checkout, find_checkout, name_repository
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from kubeproof.conformance.systems.kubernetes.objects.sentences import format_object_name

BUILDERS: dict[tuple[str, str], Callable[[Build], None]] = {
    ("kustomize.toolkit.fluxcd.io", "Kustomization"): flux.build_kustomization,
    ("helm.toolkit.fluxcd.io", "HelmRelease"): flux.build_release,
    ("argoproj.io", "Application"): argo.build_application,
    ("argoproj.io", "ApplicationSet"): generators.build_application_set,
}
SOURCE_FIELDS = ("sourceRef", "chart", "chartRef", "source", "sources", "generators")
DEPLOYS_FOLDERS = re.compile(rb"kustomize\.toolkit\.fluxcd\.io/v|repoURL")
DEPLOYS_CHARTS = re.compile(rb"helm\.toolkit\.fluxcd\.io/v")
DECISIVE_KINDS = {BY_RESOURCE[resource].name for resource in DECISIVE}
DEPTH_MAX = 20
"""Owners that are nested more deeply generate each other without end."""


class _Root(NamedTuple):
    """A possible root, with its files that may have owners."""

    application: Application
    files: Sequence[Path]
    has_only_releases: bool


class _Pending(NamedTuple):
    """An owner, with the builds that have led to it."""

    ref: Ref
    owner: Manifest
    parents: tuple[Build, ...]


def follow_owners(
    found: Sequence[Application],
    paths: Sequence[str],
    limits: Limits,
    store: ChartStore,
    checkout: Checkout | None = None,
    release: ReleaseChoice = DEFAULT_CHOICE,
    installed: Sequence[Application] = (),
    overrides: Overrides | None = None,
) -> list[Application]:
    """Return what is deployed of the applications that were `found` in some paths. Raises LimitReached.

    The releases that a helmfile has `installed` may have owners, too.
    """
    found = [replace(each, store=store).aim_at(release, limits) for each in found]
    deployable = [each for each in found if not each.is_test]
    roots = [*_find_installed_roots(installed), *sorted(_find_roots(deployable, limits), key=_rank)]
    if not roots:
        return found
    checkout = checkout or find_checkout(roots[0].files[0])
    repository = Repository(checkout, store, limits, [Path(path).resolve() for path in paths], release, overrides or Overrides())
    clusters: list[_Cluster] = []
    for root in roots:
        if any(cluster.deploys_root(root.application) for cluster in clusters):
            continue
        if root.has_only_releases and any(cluster.deploys_folders for cluster in clusters):
            continue
        files = [file for file in root.application.files if not any(cluster.has(Path(file)) for cluster in clusters)]
        cluster = _Cluster(replace(root.application, files=tuple(files)), repository)
        cluster.follow(root.files)
        if cluster.applications:
            clusters = [*[other for other in clusters if not cluster.replaces(other)], cluster]
    if all(cluster.is_broken for cluster in clusters):
        return found
    # A chart with a file of values for each environment need not render without one.
    defaults = [chart._replace(values=()) for cluster in clusters if (chart := cluster.root.chart) and chart.values]
    clusters = [cluster for cluster in clusters if not (cluster.is_broken and cluster.root.chart in defaults)]
    return [*number_namesakes(_combine(found, clusters, paths))]


def has_owners(found: Sequence[Application], limits: Limits) -> bool:
    """Return whether the text of some applications mentions owners. Raises LimitReached."""
    return any(_find_roots(found, limits))


def _find_installed_roots(releases: Sequence[Application]) -> Iterator[_Root]:
    for release in releases:
        if release.owner and not release.error and any(map(_find_builder, release.manifests or ())):
            yield _Root(replace(release, files=()), [Path(release.owner.origin.file)], has_only_releases=False)


def _find_roots(found: Sequence[Application], limits: Limits) -> Iterator[_Root]:
    """Yield the places whose text mentions owners. Plain files form one for each folder, unless all owners are HelmReleases."""

    @cache
    def find_mentions(file: Path) -> list[re.Pattern[bytes]]:
        with suppress(InvalidInput):
            text = read_text(str(file), limits) if file.is_file() else b""  # A pipe can be read only once.
            return [pattern for pattern in (DEPLOYS_FOLDERS, DEPLOYS_CHARTS) if pattern.search(text)]
        return []

    places = []
    for application in found:
        if application.chart:
            places.append((replace(application, files=()), [*walk_files(Path(application.chart.folder, "templates"))]))
        elif application.kustomization:
            places.append((replace(application, files=()), read_parts(Path(application.kustomization)).resources))
    plain = [*dict.fromkeys(Path(file) for application in found for file in application.files if os.path.isfile(file))]
    groups: dict[str, list[Path]] = {}
    if any(DEPLOYS_FOLDERS in find_mentions(file) for file in plain):
        for file in plain:
            groups.setdefault(str(file.parent), []).append(file)
    else:
        groups = {each.name: [Path(file) for file in each.files if os.path.isfile(file)] for each in found if _is_plain(each)}
    places += [
        (Application(name, files=tuple(map(str, files)), namespace=found[0].namespace), files) for name, files in groups.items()
    ]
    for application, files in places:
        if mentioning := [Path(os.path.relpath(file)) for file in files if find_mentions(file)]:
            yield _Root(application, mentioning, not any(DEPLOYS_FOLDERS in find_mentions(file) for file in files))


def _rank(root: _Root) -> tuple[bool, bool, bool, int]:
    is_bootstrapped = any(file.parent.name == flux.BOOTSTRAPPED for file in root.files)
    return root.has_only_releases, not is_bootstrapped, bool(root.application.chart), len(Path(root.application.name).parts)


def _is_plain(application: Application) -> bool:
    return not (application.chart or application.kustomization)


def _find_builder(manifest: Manifest) -> Callable[[Build], None] | None:
    """Return what renders an owner. One from a dump is not followed, since the dump has what it has deployed."""
    is_saved = "uid" in manifest.metadata or "resourceVersion" in manifest.metadata
    if is_saved or not any(map(get_mapping(manifest.value, "spec").get, SOURCE_FIELDS)):
        return None
    return BUILDERS.get((str(manifest.value["apiVersion"]).partition("/")[0], manifest.value["kind"]))


def _list_marks(application: Application) -> list[Path]:
    """Return the files by which one can tell that an application is deployed."""
    if application.chart:
        return [Path(application.chart.folder, CHART)]
    if application.kustomization:
        return [*filter(None, [find_kustomization(Path(application.kustomization))])]
    return [*map(Path, application.files)]


class _Cluster:
    """All that one root deploys."""

    def __init__(self, root: Application, repository: Repository) -> None:
        self.root = root
        self.applications: dict[str, list[Application]] = {}
        """The applications by their destinations."""
        self.deploys_folders = False
        """Whether a Kustomization or an Application has led to files of the repository."""
        self.is_broken = False
        """Whether the root cannot be read. It is then reported, since its applications would silently vanish."""
        self._repository = repository
        self._patches = PatchIndex(repository.limits)
        self._known: dict[Ref, Manifest] = {}
        self._pending: list[_Pending] = []
        self._followed: set[str] = set()
        self._sources: set[Path] = set()
        self._owner_files: list[Path] = []

    def has(self, file: Path) -> bool:
        """Whether an owner has read a file."""
        path = Path(os.path.relpath(file))
        return not self._sources.isdisjoint([path, *path.parents])

    def deploys(self, application: Application) -> bool:
        """Whether owners have read all of an application."""
        return all(map(self.has, _list_marks(application)))

    def deploys_root(self, root: Application) -> bool:
        """Whether owners have read a root with its values. A chart that deploys itself may have other environments."""
        values = root.chart.values if root.chart else ()
        return self.deploys(root) and all(Path(os.path.relpath(name)) in self._sources for name in values)

    def replaces(self, other: _Cluster) -> bool:
        """Whether it deploys what was taken for another root."""
        return all(map(self.has, other._owner_files)) if _is_plain(other.root) else self.deploys_root(other.root)

    def list_applications(self) -> Iterator[Application]:
        """Yield its applications, each with its neighbours at its destination."""
        for number, group in enumerate(self.applications.values(), 1):
            yield from share_objects(group, self._name_root() + (f" #{number}" if number > 1 else ""))

    def follow(self, files: Sequence[Path]) -> None:
        """Render the root, whose owners are in these files, and all owners that it leads to."""
        limits = self._repository.limits
        error = None
        try:
            manifests = [*read_manifests(self.root.render(limits), limits)]
        except InvalidInput as failure:
            error = failure
            manifests = [*self._salvage(files)]
        rest = self._apply(manifests, self.root.namespace, ())
        if not (self._pending or error):
            return
        self.is_broken = not self._pending
        self._owner_files = [Path(each.owner.origin.file) for each in self._pending] or [*files]
        self._pending.sort(key=lambda pending: not _deploys_itself(pending.owner))
        while self._pending:
            limits.check()
            self._follow_owner(self._take_next())
        for group in self.applications.values():
            group[:] = check_dependencies(group, self._known, is_complete=self.deploys_folders)
            group[:] = [check_project(application, self._known) for application in group]
        if not (self.root.owner or self.deploys(self.root)):
            if _is_plain(self.root):
                rest = tuple(manifest for manifest in rest if not self.has(Path(manifest.origin.file)))
            sources = tuple(self.root.list_sources())
            self.applications.setdefault("", []).append(
                replace(self.root, files=(), manifests=rest, error=error, sources=sources)
            )

    def _take_next(self) -> _Pending:
        """Remove the first owner whose needs are known; or else one that may bring what the others need."""
        ready = (each for each in self._pending if all(ref in self._known for ref in flux.list_needs(each.owner)))
        chosen = next(ready, None) or min(self._pending, key=lambda each: each.owner.value["kind"] == "HelmRelease")
        self._pending = [each for each in self._pending if each is not chosen]
        return chosen

    def _follow_owner(self, pending: _Pending) -> None:
        ref, owner, parents = pending
        # What an object of Argo CD deploys does not depend on its own namespace, which a root often leaves open.
        identity = ref._replace(namespace="") if ref.kind in ("Application", "ApplicationSet") else ref
        key = json.dumps([identity, owner.value["spec"]], sort_keys=True)
        if key in self._followed or any(refer_to(parent.owner) == ref for parent in parents):
            return
        if not parents and any(each.parents and each.ref == ref for each in self._pending):
            return  # The root deploys itself, and that version has all patches and variables.
        self._followed.add(key)
        build = Build(owner, self._repository, self._known, {name for parent in parents for name in parent.unresolved})
        above = [*filter(None, [self.root.chart]), *[chart for parent in parents for chart in parent.charts]]
        build.takes_overrides = not above
        # Helm and Argo CD may apply on the client, and then the server drops unknown fields.
        if ref.kind in ("Kustomization", "HelmRelease") and all(each.owner.value["kind"] == "Kustomization" for each in parents):
            locate_patch = partial(self._patches.locate, self._list_upstream(parents), owner)
            build.refusals += find_unknown_fields(owner, self._known, locate_patch)
        error = None
        following = None
        try:
            with self._repository.store.postpone_confirmations(build.postponed):
                _render(build, len(parents))
                following = build.render_next(flux.build_release)
        except InvalidInput as failure:
            error = failure
            if not build.manifests:
                build.manifests += self._salvage(build.sources)
        build.adopt_downloads()
        # After a failed download, the local objects only serve to find further owners.
        error = error or next((each.error for each in build.omissions if isinstance(each.error, Incomplete)), None)
        if not (error and ref.kind == "ApplicationSet"):  # Its sources are only possible ones.
            self._sources.update(build.sources)
        self.deploys_folders |= bool(build.sources) and ref.kind in ("Kustomization", "Application")
        lineage = (*parents, build)
        application = Application(
            f"{format_object_name(ref.kind, ref.name, ref.namespace)} ({self._name_root()})",
            chart=build.chart,
            deployed_charts=(*above, *build.charts),
            deployer=build.deployer,
            unscaled=build.unscaled,
            namespace=build.namespace,
            owner=owner,
            manifests=self._apply(build.manifests, build.namespace, lineage),
            next_manifests=following and tuple(each for each in following if not _find_builder(each)),
            error=error,
            lacking=tuple(build.lacking),
            refusals=tuple(build.refusals),
            sources=tuple(build.sources),
            definition=(owner, *build.definition),
            upstream=self._list_upstream(parents),
            assumptions=tuple(dict.fromkeys(text for each in lineage for text in each.assumptions)),
            store=self._repository.store,
            postponed=tuple(confirm for each in lineage for confirm in each.postponed),
        )
        applications = self.applications.setdefault("".join(each.destination for each in lineage), [])
        applications.append(application)
        if build.omissions and not error:
            sources = [file for omission in build.omissions for file in omission.sources]
            applications.append(application.make_part(Omission(build.omissions[0].error, sources)))
        for preview in render_preview(application, build, partial(_render, depth=len(parents))):
            # A chart with owners is followed as a root. Any other is kept apart, since no cluster has its objects yet.
            if not any(map(_find_builder, preview.manifests or ())):
                self.applications.setdefault(preview.name, []).append(preview)
                if not preview.error:
                    self._sources.update(preview.sources)

    def _list_upstream(self, parents: Sequence[Build]) -> tuple[Path, ...]:
        """Return the files from which the owners of some builds, or else of the root, are rendered."""
        paths = [path for parent in parents for path in (Path(parent.owner.origin.file), *parent.sources)]
        return tuple(paths or self._root_sources)

    @cached_property
    def _root_sources(self) -> list[Path]:
        return [] if _is_plain(self.root) else [*self.root.list_sources(), *self.root.upstream]

    def _name_root(self) -> str:
        if self.root.owner:
            return self.root.root
        if self.root.chart and self.root.chart.values:
            return os.path.relpath(self.root.chart.values[-1])
        return os.path.relpath(self.root.name).removesuffix(f"/{flux.BOOTSTRAPPED}")

    def _apply(self, manifests: Iterable[Manifest], namespace: str | None, parents: tuple[Build, ...]) -> tuple[Manifest, ...]:
        """Add objects to the cluster, and return those that are no owners."""
        rest = []
        for manifest in manifests:
            ref = refer_to(manifest, namespace)
            placed = manifest._replace(value=manifest.value | {"metadata": manifest.metadata | {"namespace": ref.namespace}})
            self._known[ref] = placed
            if _find_builder(manifest):
                self._pending.append(_Pending(ref, placed, parents))
            else:
                rest.append(manifest)
            if _find_builder(manifest) or ref.kind == "GitRepository":
                urls = [text for path, text in flatten(manifest.value.get("spec")) if path == "url" or path.endswith("repoURL")]
                names = {*map(name_repository, urls)}
                is_own = (ref.kind, ref.name) == ("GitRepository", flux.BOOTSTRAPPED)
                self._repository.names |= names if is_own else names & self._repository.checkout.remotes
        return tuple(rest)

    def _salvage(self, files: Iterable[Path]) -> Iterator[Manifest]:
        """Yield the owners of folders in the files of a failed build, so that one remote base does not hide a whole cluster."""
        for file in filter(Path.is_file, files):
            with suppress(InvalidInput):
                for manifest in read_manifests([str(file)], self._repository.limits):
                    kind = manifest.value["kind"]
                    if kind == "GitRepository" or (kind != "HelmRelease" and _find_builder(manifest)):
                        yield manifest


def _deploys_itself(owner: Manifest) -> bool:
    spec = get_mapping(owner.value, "spec")
    path = Path(str((get_mapping(spec, "source") or spec).get("path")))
    return path == Path() or f"/{path}/" in f"/{owner.origin.file}"


def _render(build: Build, depth: int) -> None:
    """Fill in a build. Raises InvalidInput and LimitReached."""
    if depth > DEPTH_MAX:
        raise build.owner.invalid(f"expected at most {DEPTH_MAX} objects that deploy each other")
    if builder := _find_builder(build.owner):
        builder(build)
    if not build.unresolved:
        return
    names = [*find_decisive(get_mapping(build.owner.value, "spec", "values"), build.unresolved, is_values=True)]
    error = Unavailable if names else Unresolved
    for manifest in build.manifests:
        if (manifest.value["kind"] in DECISIVE_KINDS or has_pods(manifest.value)) and not _find_builder(manifest):
            names += find_decisive(manifest.value, build.unresolved)
    if names:
        raise error(*build.location, f"it depends on ${{{names[0]}}}, whose value the repository lacks in plain text")


def _combine(found: Sequence[Application], clusters: Sequence[_Cluster], paths: Sequence[str]) -> list[Application]:
    """Return the applications of all clusters, and those of the found ones that may be deployed in another way."""
    roots = [cluster.root for cluster in clusters]
    root_files = {file for root in roots for file in map(Path, root.files)}
    marks = [mark for cluster in clusters if cluster.deploys_folders for mark in _list_marks(cluster.root)]
    managed = [path for path in paths if os.path.isdir(path) and any(mark.is_relative_to(path) for mark in marks)]
    kept = []
    undeployed = []
    shared = []  # Files outside of the repository, such as its nodes, belong to each application.
    for application in found:
        files = []
        for file in map(Path, application.files):
            if file in root_files or any(cluster.has(file) for cluster in clusters):
                continue
            if any(map(file.is_relative_to, managed)):
                undeployed.append(str(file))
            elif managed and file.is_file():
                shared.append(str(file))
            else:
                files.append(str(file))
        if _is_plain(application):
            if files:
                kept.append(replace(application, files=tuple(files)))
        elif any(cluster.deploys(application) or cluster.root.name == application.name for cluster in clusters):
            shared += files
        else:
            [mark] = _list_marks(application)
            if any(map(mark.is_relative_to, managed)):
                undeployed.append(str(mark.parent))
            else:
                kept.append(replace(application, files=tuple(files)))
    deployed = [each for cluster in clusters for each in cluster.list_applications()]
    names = tuple(dict.fromkeys(undeployed))
    return [replace(each, files=tuple(dict.fromkeys([*each.files, *shared])), undeployed=names) for each in (*deployed, *kept)]


def number_namesakes(applications: Iterable[Application]) -> Iterator[Application]:
    """Yield the applications with distinct names. The files of one root may have several versions of an owner."""
    counts: Counter[str] = Counter()
    for application in applications:
        name = application.name
        counts[name] += 1
        yield application if counts[name] == 1 else replace(application, name=f"{name} #{counts[name]}")
