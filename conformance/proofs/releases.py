"""The releases of Kubernetes and etcd for which `kubeproof prove` reports. They decide only which hypotheses count as met."""

from __future__ import annotations

import re
from typing import NamedTuple

from kubeproof.conformance.run.releases import GivenRelease
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.impl.release import DEFAULT_RELEASE, MIXED, PATCHES, SUPPORTED, Release
from kubeproof.models.logic.hypotheses import Hypothesis, Version

ETCD_SINCE = {Release.V1_34: "3.6.5", Release.V1_35: "3.6.6", Release.V1_36: "3.6.8"}
"""From each release on, kubeadm installs at least this etcd (DefaultEtcdVersion in cmd/kubeadm/app/constants)."""
ETCD_PATCHES = {"3.4": 23, "3.5": 33, "3.6": 14, "3.7": 4}
"""A series of etcd stands for the patch that the reference follows (impl/store/versions.py)."""


class Releases(NamedTuple):
    """The versions that a cluster runs."""

    kubernetes: Version
    etcd: Version

    @classmethod
    def of(cls, release: Release) -> Releases:
        """Return a release of Kubernetes with its etcd. The mix has only the fixes of its oldest part."""
        if release is MIXED:
            release = Release.V1_34
        etcd = max(Version.parse(version) for since, version in ETCD_SINCE.items() if release.is_at_least(since))
        return cls(Version.parse(f"{release}.{PATCHES[release]}"), etcd)

    def can_break(self, hypothesis: Hypothesis) -> bool:
        """Whether a hypothesis is unmet, and neither of these has fixed it."""
        return hypothesis.unmet and not any(map(hypothesis.is_fixed_in, self))


DEFAULT_RELEASES = Releases.of(DEFAULT_RELEASE)


def read_releases(given: GivenRelease) -> Releases:
    """Read a release of Kubernetes, or one of etcd under the default Kubernetes. Raises InvalidInput."""
    if given is None:
        return DEFAULT_RELEASES
    etcd = re.fullmatch(r"(?:etcd[ -]?)?v?(3\.\d)(?:\.(\d{1,3}))?", str(given).strip())
    if etcd and etcd[1] in ETCD_PATCHES:
        return DEFAULT_RELEASES._replace(etcd=Version.parse(f"{etcd[1]}.{etcd[2] or ETCD_PATCHES[etcd[1]]}"))
    try:
        releases = Releases.of(Release.parse(given))
    except ValueError:
        expected = f"Kubernetes {SUPPORTED[0]} to {SUPPORTED[-1]}, or etcd {min(ETCD_PATCHES)} to {max(ETCD_PATCHES)}"
        raise InvalidInput("--release", None, f"expected {expected}, got {str(given)[:40]!r}") from None
    if patched := re.match(r"[vV]?(1\.\d+\.\d{1,3})", str(given).strip()):
        return releases._replace(kubernetes=Version.parse(patched[1]))
    return releases
