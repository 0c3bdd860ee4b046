"""Finds the versions of Kubernetes that the objects of a dump report."""

import os
from collections.abc import Iterable, Iterator
from contextlib import suppress

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import GivenRelease, ReleaseChoice, choose_release
from kubeproof.conformance.systems.kubernetes.inputs.parsing.files import Manifest, get_mapping, list_mappings

MIRROR = "kubernetes.io/config.mirror"
"""The annotation of a static pod. An API server in any other pod serves another cluster."""
KUBELET_VERSION = "kubeletVersion"


def list_reported_versions(manifests: Iterable[Manifest]) -> Iterator[object]:
    """Yield the version of each kubelet, and the tag of each API server's image."""
    for manifest in manifests:
        value = manifest.value
        if (value["apiVersion"], value["kind"]) == ("v1", "Node"):
            yield get_mapping(value, "status", "nodeInfo").get(KUBELET_VERSION)
        elif value["kind"] == "Pod" and MIRROR in get_mapping(value, "metadata", "annotations"):
            for container in list_mappings(value, "spec", "containers"):
                if container.get("name") == "kube-apiserver":
                    yield str(container.get("image")).partition("@")[0].rpartition(":")[2]


def choose_releases(
    former: ReleaseChoice | None, old: Iterable[Manifest], release: GivenRelease | ReleaseChoice, new: Iterable[Manifest]
) -> tuple[ReleaseChoice, ReleaseChoice]:
    """Return the releases of an `old` and a `new` version. They are equal, unless the `former` one behaves differently."""
    old_versions = [*list_reported_versions(old)]
    new_versions = [*list_reported_versions(new)]
    choice = choose_release(release, [*old_versions, *new_versions])
    former = choose_release(former or choice, old_versions or new_versions)
    return (choice if former.behaves_like(choice) else former), choice


def may_report_versions(file: str, limits: Limits) -> bool:
    """Return whether the text of a file suggests a dump. A pipe is skipped: it cannot be read twice. Raises LimitReached."""
    with suppress(InvalidInput):  # The second reading reports that.
        text = read_text(file, limits) if os.path.isfile(file) else b""
        return KUBELET_VERSION.encode() in text or MIRROR.encode() in text
    return False
