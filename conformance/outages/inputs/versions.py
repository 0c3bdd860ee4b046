"""The user's version of Kubernetes, which may be older or newer than the releases that the reference can stand in for.

The timers of a failover have hardly changed, so such a version is checked as the nearest release, with its own defaults.

- Before 1.32: `node-monitor-grace-period` is 40 s by default.
- Before 1.27: The flag `pod-eviction-timeout` is accepted, and has no effect. It is also accepted if no version is named.
- Before 1.26: `fencing` makes the result `UNKNOWN`.
- Before 1.22: etcd has no PreVote, unless its flag turns it on.
- Before 1.20: Clients may keep a dead connection for 15 minutes, so there is no maximum for a control-plane machine that falls
  silent.
- Before 1.14: Nodes have no Leases, so kubeproof decides only whether etcd loses its majority.

If one of the workloads uses a field that the version does not have yet, `pods-replaced` is `UNKNOWN`.
"""

from typing import NamedTuple

from kubeproof.conformance.outages.inputs.records import KUBELET, SERVING
from kubeproof.conformance.run.replay.former_mix import forget_mix
from kubeproof.conformance.run.settings.releases import DEFAULT_CHOICE, EXPECTED, ReleaseChoice, choose_release, parse_release
from kubeproof.impl.release import Older

VERSIONED = (*SERVING, KUBELET)
"""The components that have a version of Kubernetes."""
UNKNOWN = "unknown"


class Version(NamedTuple):
    """A version of Kubernetes, and who has packaged it."""

    choice: ReleaseChoice = DEFAULT_CHOICE
    distribution: str = "kubeadm"

    @property
    def minor(self) -> int | None:
        """None if the input names no version."""
        return self.choice.minor

    @property
    def is_one_process(self) -> bool:
        """Whether all components of a node share a process."""
        return self.distribution == "k3s"

    @property
    def pins_kubelets(self) -> bool:
        """Whether a kubelet beside an API server uses only that one.

        A server of k3s turns the agents' proxy off (k3s-io/k3s#710). One of RKE2 is not ready while its own API server is down
        (rancher/rke2#7615).
        """
        return self.distribution in ("k3s", "rke2")

    @property
    def label(self) -> str:
        """Its name in results."""
        return self.choice.label

    def has(self, difference: Older) -> bool:
        """Whether it is old enough for a difference."""
        return difference.applies(self.minor)


def parse_version(given: str | float | None, distribution: str | None = None) -> Version:
    """Read a version. Raises InvalidInput."""
    return Version(choose_release(forget_mix(given)), distribution or "kubeadm")


def parse_minor(given: str | float) -> int:
    """Return the minor number of a version. Raises ValueError."""
    choice = parse_release(given)
    if choice is None:
        raise ValueError(EXPECTED)
    return choice.api_minor


def list_version_keys(host: str, component: str) -> tuple[str, ...]:
    """Return the keys of `versions` that apply to a process. The first overrides the others."""
    return f"{component} on {host}", host, component
