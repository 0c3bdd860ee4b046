"""The input of the engine: requests to the API server with their responses, from whichever source.

The log checker makes a `Call` of each audit event. Bodies are None where the source lacks them, as at the lower levels of an
audit policy. `Settings` says what else is known about the recording.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import dataclass
from functools import cached_property
from math import inf
from typing import Any, NamedTuple

from kubeproof.conformance.systems.kubernetes.objects.edges import Edges
from kubeproof.conformance.systems.kubernetes.objects.filters import Filter
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.client.view import Key
from kubeproof.impl.release import Release

ALL = "all"
"""Among the custom controllers, it stands for every one."""


@dataclass(eq=False)
class Call:
    """One request. Times are seconds since the epoch, and `place` is a number by which the caller finds it again."""

    place: int
    sender: str
    """The name of a built-in controller or of the scheduler, as in objects/writes.py. It is empty for all other clients."""
    method: str
    resource: Resource
    key: Key
    """The name is that of the created object for a POST, and empty for a collection or if it is unknown."""
    subresource: str
    body: Any
    code: int
    response: Object | None
    began: float
    ended: float
    release: Release | None = None
    """The release of the sender, or None if the reference does not model it."""
    process: str = ""
    """Tells apart the instances of a component, each of which has its own cache."""
    stalls: Mapping[Resource, float] | None = None
    """The time at which each stalled watch of the sender has stopped, if the source knows that."""
    is_mutated: bool = False
    """Whether admission has changed the write, perhaps in fields that its body does not name."""

    @cached_property
    def path(self) -> str:
        """The path of the request, without its query."""
        if self.subresource:
            return f"{self.resource.path(*self.key)}/{self.subresource}"
        return self.resource.path(self.key.namespace, "" if self.method == "POST" else self.key.name)

    @property
    def is_logged(self) -> bool:
        """Whether it was sent, and does not only stand for an object of a snapshot."""
        return self.place >= 0

    @property
    def is_accepted(self) -> bool:
        return 200 <= self.code < 300

    @cached_property
    def base(self) -> int:
        """The resourceVersion that the request requires of its object, or 0."""
        return read_revision(self.body, "preconditions" if self.method == "DELETE" else "metadata")


class Sighting(NamedTuple):
    """An object in a snapshot. A deletion is final, so the object has existed from its creation until then."""

    metadata: Object
    revision: int
    """The snapshot is of this revision or a later one."""
    time: float
    """The snapshot was taken after this time, by any clock of the calls."""


class Settings(NamedTuple):
    """What the caller knows or assumes about a recording."""

    lag_s: float = 10
    """How far a cache may usually lag."""
    longest_lag_s: float = 60
    """How far it may lag after a disturbance."""
    allows_any_lag: bool = False
    """Whether a write that only a longer lag explains is in doubt. Otherwise it is a violation."""
    disturbances: Sequence[float] = ()
    """The times at which a server or a leader was restarted, paused or cut off."""
    takeovers: Sequence[tuple[float, float]] = ()
    """For each change of leader, the times of the last renewal and of the acquisition. They bound the former leader's cache."""
    skew_s: float = 0
    """How much the clocks of the calls may differ."""
    is_complete: bool = False
    """Whether the calls have every object and every write. Otherwise that is inferred for each object."""
    lack: str = ""
    """Why the recording as a whole cannot show that a write is wrong."""
    unordered: str = ""
    """Why the times of calls do not order those within `skew_s` of each other. What follows the order is then undecided."""
    custom: Collection[str] = ()
    """The controllers that users have replaced with their own. Their writes are not compared with the reference."""
    live_nodes: Collection[str] = ()
    """The nodes whose heartbeats are recorded."""
    common_time: tuple[float, float] = (-inf, inf)
    """The period that the logs of all API servers cover."""
    edges: Edges = Edges()
    """Where the recording was cut."""
    filter: Filter = Filter()
    """What it may omit."""
    active_until: float = -inf
    """When the last write of any kind was accepted. In an idle cluster that is one of a Lease, which is no call."""
    running: Collection[str] = ()
    """The controllers that are known to run, and so owe their writes even if the calls have none of them."""
    listed: Mapping[tuple[Resource, str], float] = {}
    """By collection and namespace, or "" for all, the time from which a snapshot and the calls together have every object."""
    presumed: Collection[tuple[Resource, str]] = ()
    """Those of `listed` for which that is only probable, as when a selector may have narrowed the list."""
    sightings: Mapping[tuple[Resource, Key], Sequence[Sighting]] = {}
    """The objects of the snapshots that are surely of this cluster, however long after the calls these were taken."""
    most_reported: int | None = None
    """The caller describes only so many undecided writes, the first by their places. Others may lack their differences."""


def read_revision(value: Any, part: str = "metadata") -> int:
    """Return the resourceVersion in a part of a body, or 0 if it has none."""
    try:
        return int(value[part]["resourceVersion"][:19])
    except LookupError, TypeError, ValueError:
        return 0
