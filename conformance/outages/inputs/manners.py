"""The manners in which something can fail, each as one row of traits.

The bounds and the simulation ask for traits, and never compare a manner with a member. So a new row takes effect wherever its
traits matter. A test fails for a row that either of them cannot tell from another one.
"""

from enum import Enum
from typing import Literal, NamedTuple, Self


class Traits(NamedTuple):
    """What a fault does to each part that it hits. No trait has a default, so that each manner has to decide it."""

    processes: Literal["running", "failing", "hanging", "paused", "killed", "terminated"]
    """Whether they run on, respond with errors, leave requests waiting, stand still, get SIGKILL, or get SIGTERM."""
    link: Literal["healthy", "slow", "cut", "peerless"]
    """The network between them and all others. Without peers, they reach no other member of etcd, but their clients."""
    disk: Literal["healthy", "slow", "stalled"]
    """The disk of etcd."""


class Manner(Enum):
    """How a fault looks to others. The value is its name in a sentence."""

    RESET = "reset", Traits(processes="killed", link="healthy", disk="healthy")
    GRACEFUL = "graceful", Traits(processes="terminated", link="healthy", disk="healthy")
    SILENT = "silent", Traits(processes="killed", link="cut", disk="healthy")
    ISOLATED = "isolated", Traits(processes="running", link="cut", disk="healthy")
    PAUSED = "paused", Traits(processes="paused", link="cut", disk="healthy")
    STALLED = "stalled", Traits(processes="running", link="healthy", disk="stalled")
    SLOW_DISK = "slow disk", Traits(processes="running", link="healthy", disk="slow")
    SLOW_LINK = "slow link", Traits(processes="running", link="slow", disk="healthy")
    PEERLESS = "without peers", Traits(processes="running", link="peerless", disk="healthy")
    FAILING = "failing", Traits(processes="failing", link="healthy", disk="healthy")
    HANGING = "hanging", Traits(processes="hanging", link="healthy", disk="healthy")
    PLANNED = "planned", Traits(processes="running", link="healthy", disk="healthy")
    """It is a step of maintenance, which takes no time and hits no process."""

    traits: Traits

    def __new__(cls, value: str, traits: Traits) -> Self:
        """Make the member of a row."""
        manner = object.__new__(cls)
        manner._value_ = value
        manner.traits = traits
        return manner

    @property
    def ends_processes(self) -> bool:
        """Whether processes have to start again afterwards."""
        return self.traits.processes in ("killed", "terminated")

    @property
    def pauses_processes(self) -> bool:
        """Whether processes notice nothing until it ends, and then resume with what they believed before."""
        return self.traits.processes == "paused"

    @property
    def is_graceful(self) -> bool:
        """Whether processes can hand over, and warn their balancers, before they exit."""
        return self.traits.processes == "terminated"

    @property
    def drops_packets(self) -> bool:
        """Whether peers notice it only by a timeout."""
        return self.traits.link == "cut"

    @property
    def resets_connections(self) -> bool:
        """Whether peers notice it immediately."""
        return self.ends_processes and not self.drops_packets

    @property
    def keeps_connections(self) -> bool:
        """Whether peers stay connected, even if they get no response."""
        return not self.ends_processes and not self.drops_packets

    @property
    def isolates_processes(self) -> bool:
        """Whether processes run on out of reach."""
        return self.drops_packets and not self.ends_processes

    @property
    def cuts_peers(self) -> bool:
        """Whether a server reaches no other member of etcd, while its clients reach it."""
        return self.traits.link == "peerless"

    @property
    def holds_requests(self) -> bool:
        """Whether a server responds to pings, and lets requests wait."""
        return self.traits.processes == "hanging"

    @property
    def fails_requests(self) -> bool:
        """Whether a server with a healthy disk accepts connections, and does not serve."""
        return self.cuts_peers or self.holds_requests or self.traits.processes == "failing"

    @property
    def stalls_disk(self) -> bool:
        """Whether the disk of etcd completes no write."""
        return self.traits.disk == "stalled"

    @property
    def slows_disk(self) -> bool:
        """Whether each sync of etcd's disk takes the fault's latency."""
        return self.traits.disk == "slow"

    @property
    def slows_link(self) -> bool:
        """Whether each round trip between these machines and the others takes the fault's latency."""
        return self.traits.link == "slow"

    @property
    def is_slow(self) -> bool:
        """Whether everything still works, with a latency."""
        return self.slows_disk or self.slows_link

    @property
    def targets_etcd(self) -> bool:
        """Whether its target has to be a member of etcd."""
        return self.stalls_disk or self.is_slow
