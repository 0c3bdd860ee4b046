"""Searches an operator's repository for the objects that it has, and for what installs the operator."""

import os
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from textwrap import dedent
from typing import NamedTuple

from kubeproof.conformance.operators.installation import (
    RELEASE_NAME,
    define_missing,
    find_defined,
    get_namespace,
    list_containers,
    render_installation,
    strip_ca_bundles,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.serve.manifests import apply, require_address, sort_for_apply
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import CHART, KUSTOMIZATIONS, Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object

FOREIGN = re.compile(r"\..*|vendor|node_modules|third_party|site-packages|target")
AUXILIARY = re.compile(r"(^|/)(tests?|testdata|e2e|hack|examples?|samples?|docs?)/")
SOURCES = re.compile(r"go\.mod|Cargo\.toml|pom\.xml|build\.gradle.*|package\.json|.*\.csproj|.*\.py")
CODE = (".go", ".rs", ".java", ".kt", ".js", ".ts", ".cs", ".py")
TEST = re.compile(r"^test_|[._](test|spec)$|Tests?$")
CLIENTS = re.compile(
    rb"k8s\.io/(client-go|controller-runtime)\b.* v\S+\s*$|^kube\b|dependencies\.kube\b|io\.fabric8|operatorsdk|KubeOps"
    rb"|@kubernetes/client-node|^(import|from) (kopf|kubernetes|kr8s|lightkube|pykube)|KUBECONFIG",
    re.MULTILINE,
)
CONTROLLER_RUNTIME = re.compile(rb"sigs\.k8s\.io/controller-runtime v\S+\s*$", re.MULTILINE)
"""A direct dependency in go.mod. An indirect one ends in a comment."""
CODE_BLOCK = re.compile(r"^\s*```ya?ml.*?\n(.*?)^\s*```", re.MULTILINE | re.DOTALL)
CHARTS_MAX = 20
"""A repository with more charts deploys the applications of others."""
REMOVED_DEFINITIONS = "apiextensions.k8s.io/v1beta1"
KUBEBUILDER = Path("config/default")
RBAC = ("ServiceAccount", "Role", "RoleBinding", "ClusterRole", "ClusterRoleBinding")


class Installation(NamedTuple):
    """The paths that install an operator, and their objects. Only a chart has a `release`."""

    paths: Sequence[Path]
    namespace: str = "default"
    release: str = GUESSED_RELEASE
    manifests: Sequence[Manifest] = ()

    def find_rejection(self) -> str:
        """Return why the API server rejects one of its objects, or ""."""
        missing = define_missing([manifest.value for manifest in self.manifests])
        send = Cluster().send
        try:
            for manifest in sort_for_apply([*self.manifests, *(self.manifests[0]._replace(value=value) for value in missing)]):
                apply(strip_ca_bundles(manifest), send, lambda _: None)
        except InvalidInput as error:
            return error.gist
        return ""


class Repository:
    """A project's own files. Their paths are relative to its root."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self.paths: list[Path] = []
        for folder, inner, names in os.walk(root):
            inner[:] = [name for name in inner if not FOREIGN.fullmatch(name) and not (CHART in names and name == "templates")]
            self.paths += [Path(folder, name).relative_to(root) for name in names if os.path.isfile(Path(folder, name))]
        self.paths.sort(key=lambda path: (len(path.parts), path))
        self.unreadable: dict[Path, str] = {}
        """The files of YAML that `objects` lacks, each with the reason."""
        self._main = [path for path in self.paths if not AUXILIARY.search(path.as_posix())]
        self._charts = [path.parent for path in self._main if path.name == CHART]

    def may_have_operator(self) -> bool:
        """Whether it has kubebuilder's layout, source code that uses a client of Kubernetes, or builds what a chart deploys."""
        if (self.root / "config/crd").is_dir():
            return True
        sources = [path for path in self._main if SOURCES.fullmatch(path.name)]
        if len(self._charts) > CHARTS_MAX:
            return False
        # The client may be a dependency of the project's own framework.
        builds = b"".join(self.read(path) for path in sources if path.suffix != ".py")
        if any(chart.name.endswith(("operator", "controller")) and os.fsencode(chart.name) in builds for chart in self._charts):
            return True
        return any(CLIENTS.search(self.read(path)) for path in sources)

    def builds_operator(self) -> bool:
        """Whether it has kubebuilder's layout, or a module of Go at its root that uses controller-runtime."""
        return (self.root / "config/crd").is_dir() or bool(CONTROLLER_RUNTIME.search(self.read(Path("go.mod"))))

    def has_constant(self, domain: str) -> bool:
        """Whether a text in the source code, apart from its tests, is this domain or a key in it."""
        return re.search(rb"[\"'`]%b[/\"'`]" % re.escape(domain.encode(errors="replace")), self._code) is not None

    @cached_property
    def _code(self) -> bytes:
        return b"\n".join(self.read(path) for path in self._main if path.suffix in CODE and not TEST.search(path.stem))

    @cached_property
    def objects(self) -> dict[Path, list[Manifest]]:
        """The objects in each file of manifests, and in the code blocks of each page."""
        found: dict[Path, list[Manifest]] = {}
        for path in self.paths:
            sources: Sequence[str | Printed] = ()
            if path.suffix in (".yaml", ".yml"):
                sources = [str(self.root / path)]
            elif path.suffix == ".md":
                blocks = CODE_BLOCK.findall(self.read(path).decode(errors="replace"))
                sources = [Printed(str(self.root / path), dedent(block).encode()) for block in blocks]
            for source in sources:
                try:
                    found[path] = [*found.get(path, ()), *map(require_address, read_manifests([source], Limits()))]
                except InvalidInput as error:
                    if isinstance(source, str):  # A page often has fragments.
                        self.unreadable[path] = error.gist
        return {path: manifests for path, manifests in found.items() if manifests}

    def list_installations(self, unused: dict[Path, str]) -> Iterator[Installation]:
        """Yield the charts, kustomizations and sets of files with a controller. `unused` gets what cannot be rendered."""
        has_told_removal = False
        for candidate in self._list_candidates():
            paths, namespace, release, _ = candidate
            try:
                rendered = [render_installation(str(self.root / path), namespace, release=release) for path in paths]
            except InvalidInput as error:
                unused.setdefault(paths[0], error.gist)
                continue
            manifests = [manifest for part in rendered for manifest in part]
            if not (list_containers(manifests) and any(map(_suggests_controller, manifests))):
                continue
            if not any(manifest.value["apiVersion"] == REMOVED_DEFINITIONS for manifest in manifests):
                yield self._add_charts_of_definitions(candidate._replace(manifests=manifests), unused)
            elif not has_told_removal:
                has_told_removal = True
                unused[paths[0]] = f"Kubernetes no longer serves {REMOVED_DEFINITIONS}"

    def list_definitions(self, installed: Sequence[Manifest] = ()) -> list[Path]:
        """Return files of the CustomResourceDefinitions that an installation lacks. They have each kind once."""
        paths = []
        seen = _list_defined(installed)
        groups = {group for group, _ in seen}
        for path in sorted(self._main, key=lambda path: not path.is_relative_to("config/crd")):
            manifests = self.objects.get(path, ())
            kinds = _list_defined(manifests)
            # The patches of a kustomization, such as that for a conversion webhook, define no kind.
            is_whole = bool(kinds) and len(kinds) == len(manifests) and path.suffix != ".md"
            if is_whole and seen.isdisjoint(kinds) and (not groups or any(group in groups for group, _ in kinds)):
                seen |= kinds
                paths.append(path)
        return paths

    def _add_charts_of_definitions(self, installation: Installation, unused: dict[Path, str]) -> Installation:
        """Add the charts without a workload that define further kinds of the operator. Helm does not upgrade a folder `crds`."""
        for chart in self._charts:
            if chart in installation.paths or not self._may_define_kinds(chart):
                continue
            try:
                manifests = render_installation(str(self.root / chart), installation.namespace, release=installation.release)
            except InvalidInput as error:
                unused.setdefault(chart, error.gist)
                continue
            kinds = _list_defined(manifests)
            present = _list_defined(installation.manifests)
            groups = {group for rule in _list_rules(installation.manifests) for group in items(rule, "apiGroups")}
            is_used = not present or any(group in groups for group, _ in kinds)
            if kinds and is_used and present.isdisjoint(kinds) and not list_containers(manifests):
                installation = installation._replace(
                    paths=[*installation.paths, chart], manifests=[*installation.manifests, *manifests]
                )
        return installation

    def _may_define_kinds(self, chart: Path) -> bool:
        """Whether a file of a chart names that kind. To read them costs less than to render it."""
        files = (self.root / chart).rglob("*.y*ml")
        return any(b"CustomResourceDefinition" in self.read(file.relative_to(self.root)) for file in files)

    def _list_candidates(self) -> Iterator[Installation]:
        folders = [path.parent for path in self._main if path.name in KUSTOMIZATIONS]
        for chart in self._charts:
            yield Installation([chart])
            # Most charts put the release before their own name, unless that is the same. The result may be too long.
            if RELEASE_NAME.fullmatch(name := self._read_chart_name(chart)):
                yield Installation([chart], release=name)
        if KUBEBUILDER in folders:
            yield Installation([KUBEBUILDER])
        # A project with several variants may have turned config/default into their base.
        yield from (Installation([folder]) for folder in folders if folder.name == KUBEBUILDER.name and folder != KUBEBUILDER)
        if paths := self._list_files("config/manager", "Namespace", "Deployment"):
            paths += self._list_files("config/rbac", *RBAC) + self._list_files("config/webhook", *WEBHOOKS)
            yield Installation([*paths, *self.list_definitions()], get_namespace(self.objects[paths[0]][-1].value))
        for path in self._main:
            containers = list_containers(self.objects.get(path, ()))
            if path.suffix == ".md" or not containers:
                continue
            namespace = get_namespace(containers[0].workload.value)
            if path.parent in folders:
                yield Installation([path.parent], namespace)
            yield Installation([path], namespace)
            siblings = self._list_files(str(path.parent), *RBAC, *WEBHOOKS, "Namespace", "ConfigMap", "Service")
            yield Installation([path, *siblings], namespace)

    def _read_chart_name(self, chart: Path) -> str:
        with suppress(InvalidInput):
            for document in read_documents(str(self.root / chart / CHART), Limits()):
                return str(at(document.value, "name") or "")
        return ""

    def _list_files(self, folder: str, *kinds: str) -> list[Path]:
        """Return the files of a folder that have only these kinds."""
        return [
            path
            for path, manifests in self.objects.items()
            if path.parent == Path(folder) and path.suffix != ".md" and all(each.value["kind"] in kinds for each in manifests)
        ]

    def read(self, path: Path) -> bytes:
        """Return the content of a file, or nothing if it cannot be read."""
        try:
            return (self.root / path).read_bytes()
        except OSError:
            return b""


def _list_defined(manifests: Sequence[Manifest]) -> set[tuple[str, str]]:
    return {kind for manifest in manifests if (kind := find_defined(manifest.value))}


def _list_rules(manifests: Sequence[Manifest]) -> list[Object]:
    return [rule for manifest in manifests for rule in items(manifest.value, "rules")]


def _suggests_controller(manifest: Manifest) -> bool:
    """Whether an object defines a kind, or allows to watch one."""
    is_admin = at(manifest.value, "roleRef", "name") == "cluster-admin"
    return bool(find_defined(manifest.value)) or allows_watching(manifest.value) or is_admin


def allows_watching(role: Object) -> bool:
    """Whether a role allows to watch some kind."""
    return any(verb in ("watch", "*") for rule in items(role, "rules") for verb in items(rule, "verbs"))
