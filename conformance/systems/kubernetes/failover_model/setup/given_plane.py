"""A user's control plane as the failover model takes it, beyond its size.

conformance/failover_search/ makes a `GivenPlane` of the user's files. It is plain data in the header of a Run, so a
counterexample can be replayed without them.
"""

from collections.abc import Collection
from fractions import Fraction
from typing import Annotated, Literal

from msgspec import Meta, Struct

from kubeproof.conformance.systems.election.failover_time import Timing, compute_shortest_pause, compute_survivable_outage

LostNodes = Literal["return", "stay", "are fenced"]


class Loss(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """Machines or a zone without which the cluster stops, although a count of control-plane nodes says otherwise."""

    name: str
    """The subject of a heading, as in "losing etcd-1"."""
    cause: str
    """What is lost, as in "etcd-1 is lost"."""
    effect: str
    prevention: str
    faults: Annotated[int, Meta(ge=1)] = 1
    needs_restore: bool = False
    client: str = ""
    """The client that loses the API, if the cluster itself keeps working."""


class Lease(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """The timers of some candidates, in seconds."""

    process: str
    duration: float
    renew_deadline: float
    retry_period: Annotated[float, Meta(gt=0)]
    overlap: float | None = None
    """For how long a leader that is cut off can stay active after a takeover, if at all."""
    cut_by: list[str] = []
    """The kinds of fault that can keep a leader from renewing until its Lease expires. They lead to the same states."""

    def __post_init__(self) -> None:
        self._make_timing()  # The timers in a Run may have been edited.

    @property
    def takeover(self) -> float:
        """The least time from a leader's last action to its successor's first."""
        return float(compute_shortest_pause(self._make_timing()))

    @property
    def survivable(self) -> float:
        """The time without a renewal below which a leader keeps its Lease."""
        return float(compute_survivable_outage(self._make_timing()))

    def _make_timing(self) -> Timing:
        return Timing(Fraction(str(self.duration)), Fraction(str(self.renew_deadline)), Fraction(str(self.retry_period)))


class GivenPlane(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """The defaults are those of the built-in workloads: a leader that is cut off exits in time, and a lost node returns."""

    leases: list[Lease] = []
    losses: list[Loss] = []
    lost_nodes: LostNodes = "return"
    """Unless they return, the search also looks at what remains while they do not."""
    node_grace: float = 50.0
    """This time and the following ones change no step. They say how long a fault must last, and how soon a harm heals."""
    heartbeat: float = 10.0
    toleration: float = 300.0
    pod_start: float = 2.0

    @property
    def may_lose_quorum(self) -> bool:
        """Whether one of its losses ends in a restore."""
        return any(loss.needs_restore for loss in self.losses)

    def find_lease(self, process: str) -> Lease:
        """Return the timers with which a kind of process is replaced soonest, or else the defaults of Kubernetes."""
        usual = Lease("scheduler" if process == "scheduler" else "controller-manager", 15, 10, 2)
        return min((lease for lease in self.leases if lease.process == process), key=lambda lease: lease.takeover, default=usual)

    def group_overlaps(self, kinds: Collection[str]) -> dict[str, frozenset[str]]:
        """Return the processes whose leader can outlast its Lease, each under the first of these faults that cuts it off."""
        groups: dict[str, frozenset[str]] = {}
        for lease in self.leases:
            cause = next((kind for kind in lease.cut_by if kind in kinds), None)
            if cause and lease.overlap is not None:
                groups[cause] = groups.get(cause, frozenset()) | {lease.process}
        return groups
