"""The releases of Kubernetes and etcd for which `kubeproof prove` reports. They decide only which hypotheses count as met."""

import re
from typing import NamedTuple

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, GivenRelease, ReleaseChoice, choose_release
from kubeproof.impl.release import DEFAULT_RELEASE, Release
from kubeproof.models.logic.hypotheses import Hypothesis, Version

ETCD_SINCE = {Release.V1_33: "3.5.21", Release.V1_34: "3.6.5", Release.V1_35: "3.6.6", Release.V1_36: "3.6.8"}
"""From each release on, kubeadm installs at least this etcd (DefaultEtcdVersion in cmd/kubeadm/app/constants)."""
OLDEST_ETCD = Version.parse("3.4.0")
"""An earlier release is not credited with any later fix of etcd."""
ETCD_PATCHES = {"3.4": 23, "3.5": 33, "3.6": 14, "3.7": 4}
"""A series of etcd stands for the patch that the reference follows (impl/store/versions.py)."""


class Releases(NamedTuple):
    """The versions that a cluster runs."""

    kubernetes: Version
    etcd: Version
    choice: ReleaseChoice

    @classmethod
    def of(cls, choice: ReleaseChoice) -> Releases:
        """Return a release of Kubernetes with its etcd."""
        installed = [Version.parse(version) for since, version in ETCD_SINCE.items() if choice.api_minor >= since.minor]
        return cls(Version.parse(choice.full_version), max(installed, default=OLDEST_ETCD), choice)

    def can_break(self, hypothesis: Hypothesis) -> bool:
        """Whether a hypothesis is unmet, and neither of these has fixed it."""
        return hypothesis.unmet and not any(map(hypothesis.is_fixed_in, (self.kubernetes, self.etcd)))


DEFAULT_RELEASES = Releases.of(DEFAULT_CHOICE)


def read_etcd_release(given: GivenRelease) -> Version | None:
    """Return the release of etcd that is named, if it is one."""
    etcd = re.fullmatch(r"(?:etcd[ -]?)?v?(3\.\d)(?:\.(\d{1,3}))?", str(given).strip())
    return Version.parse(f"{etcd[1]}.{etcd[2] or ETCD_PATCHES[etcd[1]]}") if etcd and etcd[1] in ETCD_PATCHES else None


def read_releases(given: GivenRelease) -> Releases:
    """Read a release of Kubernetes, or one of etcd under the default Kubernetes. Raises InvalidInput."""
    if given is None:
        return DEFAULT_RELEASES
    if etcd := read_etcd_release(given):
        return DEFAULT_RELEASES._replace(etcd=etcd)
    try:
        return Releases.of(choose_release(given))
    except InvalidInput:
        expected = f"a version of Kubernetes such as {DEFAULT_RELEASE}, or etcd {min(ETCD_PATCHES)} to {max(ETCD_PATCHES)}"
        raise InvalidInput("--release", None, f"expected {expected}, got {str(given)[:40]!r}") from None
