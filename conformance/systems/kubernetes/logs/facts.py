"""What the logs of a control plane show, whatever their format: writes, reads, and the states of objects.

`at` is the resourceVersion at which a fact is true. Facts are judged in this order, since versions are the only order that all
servers share. Times are texts in UTC as Kubernetes writes them, so that they compare as they are.

`place` is the number of a line over all files, and `clock` that of the machine whose time is given.
"""

from __future__ import annotations

from msgspec import Struct


class Lease(Struct, array_like=True, gc=False, tag="lease"):
    """The spec of a Lease for which processes compete. `holder` is "" when it was released."""

    holder: str
    seconds: float
    renewed: str
    transitions: int


class Heartbeat(Struct, array_like=True, gc=False, tag="heartbeat"):
    """The spec of a Lease that only shows that its holder is alive."""

    seconds: float
    renewed: str


class Pod(Struct, array_like=True, gc=False, tag="pod"):
    node: str


class Service(Struct, array_like=True, gc=False, tag="service"):
    addresses: tuple[str, ...]


class Node(Struct, array_like=True, gc=False, tag="node"):
    """The time since when pods are evicted because the node is silent, and that since when its state is unknown; or None."""

    unreachable: str | None
    unknown: str | None = None


class Quota(Struct, array_like=True, gc=False, tag="quota"):
    """The status of a ResourceQuota: its limits, and what is used of them."""

    hard: dict[str, str]
    used: dict[str, str]


State = Lease | Heartbeat | Pod | Service | Node | Quota


class Write(Struct, array_like=True, gc=False, tag="write"):
    """A write that a server has accepted. `expected` is the version that the client has sent, or 0."""

    at: int
    place: int
    began: str
    ended: str
    clock: int
    actor: str
    verb: str
    resource: str
    name: str
    uid: str
    expected: int
    removed: bool
    state: State | None

    @property
    def is_new(self) -> bool:
        """Whether it has certainly got a new version. A patch or a second deletion may change nothing, and get an old one."""
        return self.expected != 0 or self.removed or self.verb == "create"


class Binding(Struct, array_like=True, gc=False, tag="binding"):
    """An accepted binding of a pod. Its version is above `at`."""

    at: int
    place: int
    began: str
    ended: str
    clock: int
    actor: str
    name: str
    uid: str
    node: str


class Removal(Struct, array_like=True, gc=False, tag="removal"):
    """An accepted deletion that is answered without a version. That is above `at`."""

    at: int
    place: int
    began: str
    ended: str
    clock: int
    actor: str
    resource: str
    name: str
    uid: str


class Deletion(Struct, array_like=True, gc=False, tag="deletion"):
    """An accepted deletion that was meant for the object with the uid `wanted`."""

    at: int
    place: int
    name: str
    uid: str
    wanted: str


class Read(Struct, array_like=True, gc=False, tag="read"):
    """A server has answered that this is the latest version of an object."""

    at: int
    place: int
    began: str
    ended: str
    clock: int
    resource: str
    name: str


class Listing(Struct, array_like=True, gc=False, tag="listing"):
    """A server has answered that this is the latest version of all objects."""

    at: int
    place: int
    began: str
    ended: str
    clock: int


class Shown(Struct, array_like=True, gc=False, tag="shown"):
    """A state of an object in a watch or a list. `event` is the type of the watch event, LISTED, PRINTED or, for the last states
    of an object that kubectl has printed, LEFT.

    `seen` is the version up to which this is the object's latest state.
    """

    at: int
    place: int
    stream: int
    event: str
    resource: str
    name: str
    uid: str
    seen: int
    state: State | None

    @property
    def removed(self) -> bool:
        return self.event in ("DELETED", "LEFT")


class Stored(Struct, array_like=True, gc=False, tag="stored"):
    """A change of a key in etcd."""

    at: int
    place: int
    resource: str
    name: str
    removed: bool


Fact = Write | Binding | Removal | Deletion | Read | Listing | Shown | Stored
