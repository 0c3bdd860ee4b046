"""The user's version of Kubernetes, which may be older than the releases that the reference can stand in for.

The timers of a failover have hardly changed, so an older version is checked as the oldest release, with its own defaults.
"""

from __future__ import annotations

import re
from typing import NamedTuple

from kubeproof.conformance.failover.inputs.records import KUBELET, SERVING
from kubeproof.impl.release import DEFAULT_RELEASE, SUPPORTED, Older, Release

VERSIONED = (*SERVING, KUBELET)
"""The components that have a version of Kubernetes."""
UNKNOWN = "unknown"


class Version(NamedTuple):
    """`minor` is None if the input names no version."""

    release: Release = DEFAULT_RELEASE
    minor: int | None = None
    distribution: str = "kubeadm"

    @property
    def is_one_process(self) -> bool:
        """Whether all components of a node share a process."""
        return self.distribution == "k3s"

    @property
    def label(self) -> str:
        """Its name in results."""
        return self.release.label if self.minor is None else f"1.{self.minor}"

    def has(self, difference: Older) -> bool:
        """Whether it is old enough for a difference."""
        return difference.applies(self.minor)


def parse_version(given: str | float | None, distribution: str | None = None) -> Version:
    """Read a version as `Release.parse` does, but of any age. Raises ValueError."""
    version = Version(distribution=distribution or "kubeadm")
    if given is None:
        return version
    try:
        minor = parse_minor(given)
    except ValueError:
        return version._replace(release=Release.parse(given).api)
    oldest = int(SUPPORTED[0].partition(".")[2])
    return Version(Release.parse(f"1.{max(minor, oldest)}"), minor, version.distribution)


def parse_minor(given: str | float) -> int:
    """Return the minor number of a version. Raises ValueError."""
    text = str(given).strip()
    if isinstance(given, float):
        text = text.ljust(len("1.30"), "0")  # YAML drops a trailing zero.
    found = re.fullmatch(r"[vV]?1\.(\d{1,2})(\.(\d+|x))?([-+][\w.+-]+)?", text)
    if not found:
        raise ValueError("expected a version of Kubernetes, such as 1.35 or v1.35.2")
    return int(found[1])


def list_version_keys(host: str, component: str) -> tuple[str, ...]:
    """Return the keys of `versions` that apply to a process. The first overrides the others."""
    return f"{component} on {host}", host, component
