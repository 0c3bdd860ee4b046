"""Tells which Helm is installed, and lets a chart see what Helm would learn from a cluster.

Against a cluster, `.Capabilities` has its version, and each `group/version` and `group/version/Kind` of its discovery
(pkg/action/action.go, GetVersionSet). `helm template` starts with every version that Helm was compiled with, also the removed
ones, and `--api-versions` only appends to these. So each use of the list in a chart is rewritten to take only the appended part.
"""

import re
import shutil
from collections.abc import Iterable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.machine import record_fault
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import ReleaseChoice
from kubeproof.conformance.systems.kubernetes.inputs.decoding.field_history import has_kind
from kubeproof.conformance.systems.kubernetes.inputs.decoding.versions import list_former_kinds
from kubeproof.conformance.systems.kubernetes.inputs.helm.chart_copies import ACTION, read_files
from kubeproof.conformance.systems.kubernetes.inputs.parsing.documents import Printed
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import (
    SUFFIXES,
    Manifest,
    get_mapping,
    list_mappings,
    read_manifests,
)
from kubeproof.conformance.systems.kubernetes.inputs.programs.isolation import probe_program
from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import blame_program
from kubeproof.impl.apiserver.discovery import SUBRESOURCES
from kubeproof.impl.apiserver.registry.kinds import KINDS

ASKS = re.compile(rb"\.APIVersions\b")
USE = re.compile(
    rb'"(?:[^"\\]|\\.)*+"|`[^`]*+`'
    rb"|(?<![\w$.)\\])(?P<list>(?:\$\w*|\((?:[^()]|\([^()]*+\))*+\))?(?:\.\w+)*\.APIVersions\b)"
)
"""A text within an action, or else an operand such as `$.Capabilities.APIVersions` or `(index . 0).Capabilities.APIVersions`."""
LAST_ENTRIES = b"(or (and (hasSuffix `VersionSet` (typeOf %(list)b)) (slice %(list)b (sub (len %(list)b) %(count)d))) %(list)b)"
"""`slice` keeps the type of the list, and so its method `Has`. A value that only has the same name stays as it is."""
ENTRY = re.compile(r"[\w.-]+/\w+/\w+")
UNSERVED_BY_REFERENCE = ("v1/ComponentStatus", "v1/NodeProxyOptions", "v1/PodProxyOptions", "v1/ServiceProxyOptions")


class Capabilities(NamedTuple):
    """The cluster for which a chart is rendered."""

    release: ReleaseChoice
    custom: tuple[str, ...] = ()
    """The `group/version/Kind` of each custom kind that the cluster has."""
    has_helm_defaults: bool = False
    """Whether the deployer runs `helm template`, so that its charts see the removed versions, too (argoproj/argo-cd#7291)."""

    def list_api_versions(self) -> list[str]:
        """Return the entries of `.Capabilities.APIVersions`."""
        kinds = {*_list_built_in(self.release.api_minor), *self.custom}
        return sorted(kinds | {kind.rpartition("/")[0] for kind in kinds})

    def list_options(self) -> list[str]:
        """Return the options for Helm. A vendor's suffix is omitted, since it would be a pre-release to `kubeVersion`."""
        return [f"--kube-version=v{self.release.full_version}", *[f"--api-versions={each}" for each in self.list_api_versions()]]

    def add_definitions(self, chart: Path, limits: Limits) -> Capabilities:
        """Return it with the kinds in the folders crds/ of a chart, which its cluster has from its installation on."""
        custom = [*self.custom]
        for path, text in read_files(chart, SUFFIXES):
            if "crds" in path.parts and "templates" not in path.parts:
                with suppress(InvalidInput):  # Helm reports that.
                    custom += list_custom_kinds(read_manifests([Printed(str(path), text)], limits))
        return self._replace(custom=tuple(custom))

    def restrict(self, text: bytes) -> bytes:
        """Return a template, or values with templates, in which `.APIVersions` has only the entries of this cluster."""
        if self.has_helm_defaults or not ASKS.search(text):
            return text
        count = len(self.list_api_versions())

        def rewrite(use: re.Match[bytes]) -> bytes:
            return LAST_ENTRIES % {b"list": use["list"], b"count": count} if use["list"] else use[0]

        return ACTION.sub(lambda action: USE.sub(rewrite, action[0]), text)


def list_custom_kinds(manifests: Iterable[Manifest]) -> tuple[str, ...]:
    """Return the `group/version/Kind` of each version that the CustomResourceDefinitions among some objects serve."""
    specs = [get_mapping(each.value, "spec") for each in manifests if each.value["kind"] == "CustomResourceDefinition"]
    entries = {
        f"{spec.get('group')}/{version.get('name')}/{get_mapping(spec, 'names').get('kind')}"
        for spec in specs
        for version in list_mappings(spec, "versions")
        if version.get("served")
    }
    return tuple(sorted(filter(ENTRY.fullmatch, entries)))


@cache
def _list_built_in(minor: int) -> tuple[str, ...]:
    former = [f"{version}/{kind}" for version, kind in list_former_kinds(minor)]
    return (*_list_current(minor), *former, *UNSERVED_BY_REFERENCE)


def _list_current(minor: int) -> Iterator[str]:
    for kind in KINDS:
        if has_kind(minor, kind.api_version, kind.name):
            yield f"{kind.api_version}/{kind.name}"
            # Helm puts the kind of a subresource into the version of its resource, as in apps/v1/Scale.
            for name in SUBRESOURCES.keys() & {*kind.strategy.subresources, *kind.strategy.actions}:
                yield f"{kind.api_version}/{SUBRESOURCES[name].kind or kind.name}"


def list_version_options(choice: ReleaseChoice) -> list[str]:
    """Return what tells the Helm of kustomize the cluster's version, if that is known."""
    return [f"--kube-version=v{choice.full_version}"] if choice.is_known else []


def find_helm_version() -> int | None:
    """Return the major version of the Helm on the PATH, if there is one."""
    found = re.search(rb"(\d{1,3})\.", probe_program("helm").version)
    if not found and shutil.which("helm"):  # Some upgrades fail in only one version.
        record_fault(blame_program("helm", "does not tell its version"))
    return int(found[1]) if found else None
