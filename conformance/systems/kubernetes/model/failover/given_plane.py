"""A user's control plane as the failover model takes it, beyond its size.

conformance/failover/search/ makes a `GivenPlane` of the user's files. It is plain data in the header of a Run, so a
counterexample can be replayed without them.
"""

from __future__ import annotations

from typing import Annotated, Literal

from msgspec import Meta, Struct

LostNodes = Literal["return", "stay", "are fenced"]


class Loss(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """Machines or a zone without which the cluster stops, although a count of control-plane nodes says otherwise."""

    cause: str
    """What is lost, as in "etcd-1 is lost"."""
    effect: str
    prevention: str
    faults: Annotated[int, Meta(ge=1)] = 1
    needs_restore: bool = False


class Lease(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """The timers of some candidates, in seconds."""

    process: str
    duration: float
    renew_deadline: float
    retry_period: float
    overlap: float | None = None
    """For how long a leader that is cut off can stay active after a takeover, if at all."""


class GivenPlane(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """The defaults are those of the built-in workloads: a leader that is cut off exits in time, and a lost node returns."""

    leases: tuple[Lease, ...] = ()
    losses: tuple[Loss, ...] = ()
    lost_nodes: LostNodes = "return"
    """Unless they return, the search also looks at what remains while they do not."""

    @property
    def may_lose_quorum(self) -> bool:
        """Whether one of its losses ends in a restore."""
        return any(loss.needs_restore for loss in self.losses)

    def list_overlapping(self) -> frozenset[str]:
        """Return the kinds of process whose leader can outlast its Lease in a partition."""
        return frozenset(lease.process for lease in self.leases if lease.overlap is not None)
