"""The LeaseCandidate with which a process takes part in coordinated leader election (client-go, leasecandidate.go)."""

from typing import NamedTuple

OLDEST_EMULATION_VERSION = "OldestEmulationVersion"
"""The only strategy for which kube-apiserver elects a holder."""
RENEWAL_S = 300
"""How often a process renews its LeaseCandidate without a ping."""


class LeaseCandidate(NamedTuple):
    """A LeaseCandidate, whose name is the identity of its elector.

    `renew_time` is from the clock of its process, and `ping_time` from that of the API server. Both sides compare the two.
    """

    name: str
    renew_time: int
    ping_time: int | None = None
    emulation_version: tuple[int, ...] = ()
    binary_version: tuple[int, ...] = ()
    creation_time: int = 0
    strategy: str = OLDEST_EMULATION_VERSION

    @property
    def is_pinged(self) -> bool:
        """Whether a ping awaits its acknowledgement. The process renews whenever its watch delivers such an update."""
        return self.ping_time is not None and self.renew_time < self.ping_time
