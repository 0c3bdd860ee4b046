"""Searches an operator's repository for the objects that it has, and for what installs the operator."""

from __future__ import annotations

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
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.serve.manifests import LAST as WEBHOOKS
from kubeproof.conformance.serve.manifests import apply, require_address, sort_for_apply
from kubeproof.conformance.systems.kubernetes.host.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.inputs.documents import Printed, read_documents
from kubeproof.conformance.systems.kubernetes.inputs.files import CHART, KUSTOMIZATIONS, Manifest, read_manifests
from kubeproof.conformance.systems.kubernetes.inputs.rendering import GUESSED_RELEASE
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.strategy import Object

FOREIGN = re.compile(r"\..*|vendor|node_modules|third_party|site-packages|target")
AUXILIARY = re.compile(r"(^|/)(tests?|testdata|e2e|hack|examples?|samples?|docs?)/")
SOURCES = re.compile(r"go\.mod|Cargo\.toml|pom\.xml|build\.gradle.*|package\.json|.*\.csproj|.*\.py")
CLIENTS = re.compile(
    rb"k8s\.io/(client-go|controller-runtime)\b.* v\S+\s*$|^kube\b|dependencies\.kube\b|io\.fabric8|operatorsdk|KubeOps"
    rb"|@kubernetes/client-node|^(import|from) (kopf|kubernetes|kr8s|lightkube|pykube)|KUBECONFIG",
    re.MULTILINE,
)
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
        builds = b"".join(self._read(path) for path in sources if path.suffix != ".py")
        if any(chart.name.endswith(("operator", "controller")) and os.fsencode(chart.name) in builds for chart in self._charts):
            return True
        return any(CLIENTS.search(self._read(path)) for path in sources)

    @cached_property
    def objects(self) -> dict[Path, list[Manifest]]:
        """The objects in each file of manifests, and in the code blocks of each page."""
        found: dict[Path, list[Manifest]] = {}
        for path in self.paths:
            sources: Sequence[str | Printed] = ()
            if path.suffix in (".yaml", ".yml"):
                sources = [str(self.root / path)]
            elif path.suffix == ".md":
                blocks = CODE_BLOCK.findall(self._read(path).decode(errors="replace"))
                sources = [Printed(str(self.root / path), dedent(block).encode()) for block in blocks]
            for source in sources:
                with suppress(InvalidInput):
                    found[path] = [*found.get(path, ()), *map(require_address, read_manifests([source], Limits()))]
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
                yield candidate._replace(manifests=manifests)
            elif not has_told_removal:
                has_told_removal = True
                unused[paths[0]] = f"Kubernetes no longer serves {REMOVED_DEFINITIONS}"

    def list_definitions(self) -> list[Path]:
        """Return files of CustomResourceDefinitions that have each kind once."""
        paths = []
        seen: set[object] = set()
        for path in sorted(self._main, key=lambda path: not path.is_relative_to("config/crd")):
            kinds = {find_defined(manifest.value) for manifest in self.objects.get(path, ())}
            if kinds and path.suffix != ".md" and None not in kinds and seen.isdisjoint(kinds):
                seen |= kinds
                paths.append(path)
        return paths

    def _list_candidates(self) -> Iterator[Installation]:
        folders = [path.parent for path in self._main if path.name in KUSTOMIZATIONS]
        for chart in self._charts:
            yield Installation([chart])
            # Most charts put the release before their own name, unless that is the same. The result may be too long.
            if RELEASE_NAME.fullmatch(name := self._read_chart_name(chart)):
                yield Installation([chart], release=name)
        if KUBEBUILDER in folders:
            yield Installation([KUBEBUILDER])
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

    def _read(self, path: Path) -> bytes:
        try:
            return (self.root / path).read_bytes()
        except OSError:
            return b""


def _suggests_controller(manifest: Manifest) -> bool:
    """Whether an object defines a kind, or allows to watch one."""
    is_admin = at(manifest.value, "roleRef", "name") == "cluster-admin"
    return bool(find_defined(manifest.value)) or allows_watching(manifest.value) or is_admin


def allows_watching(role: Object) -> bool:
    """Whether a role allows to watch some kind."""
    return any(verb in ("watch", "*") for rule in items(role, "rules") for verb in items(rule, "verbs"))
