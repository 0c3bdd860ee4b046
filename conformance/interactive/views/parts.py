"""What a picture of a state shows, as data. The interactive page and the static report draw the same views.

A view consists of `Part`s. Their names stay the same along a path, so two views can be compared: `mark_changes` notes in each
part what the last step did to it.
"""

from typing import Any, Literal

from msgspec import Struct
from msgspec.structs import replace

Change = Literal["", "added", "changed", "removed"]
Role = Literal["follower", "pre-candidate", "candidate", "leader", "stopped", "panicked"]


class Part(Struct, frozen=True, kw_only=True):
    """Something that is drawn. Its `name` is unique in its list. A part that the last step `removed` is still listed."""

    name: str
    change: Change = ""


class Machine(Part, frozen=True, kw_only=True):
    """A control-plane node with its API server. The model does not know on which of them a leader runs."""

    is_lost: bool
    is_stopped: bool = False
    is_backend: bool = True
    lacks_member: bool = False


class Etcd(Part, frozen=True, kw_only=True):
    """The store. Its members are interchangeable: the `leader` is the next of them after each of the `elections`.

    During maintenance, `members` has a name for each machine, also for those that are `absent` from the cluster, and the `leader`
    is empty without a quorum.
    """

    topology: str
    members: list[str]
    lost: list[str]
    leader: str
    elections: int
    restores: int
    learners: tuple[str, ...] = ()
    stopped: tuple[str, ...] = ()
    absent: tuple[str, ...] = ()


class Process(Part, frozen=True, kw_only=True):
    """A replica of the controller manager or of the scheduler. One that is `paused` still believes that it holds the Lease."""

    role: Literal["leader", "paused", "standby", "lost"]


class Lease(Part, frozen=True, kw_only=True):
    """A Lease with its `holder`, and the processes that compete for it. The `believers` act as if they held it."""

    holder: str
    believers: list[str]
    processes: list[Process]


class StoredObject(Part, frozen=True, kw_only=True):
    """An object of the API, named as in "ReplicaSet web". The `summary` has the fields that components act on."""

    kind: str
    summary: str


class Difference(Part, frozen=True, kw_only=True):
    """An object in a cache and in the store, each as a summary. None means that the object is not there."""

    cached: str | None
    stored: str | None
    is_stale: bool


class Cache(Part, frozen=True, kw_only=True):
    """A copy of objects that lags: the cache of a `controller` in the process `holder`, an API server's cache, or a backup.

    All caches that are not listed equal the store.
    """

    kind: Literal["informer", "apiserver", "backup"]
    holder: str
    controller: str
    collection: str
    objects: list[Difference]


class Request(Part, frozen=True, kw_only=True):
    """A write that has not reached the store. It `is_sent` if it is on the network, and can outlive its `sender`."""

    sender: str
    controller: str
    summary: str
    is_sent: bool


class Pod(Part, frozen=True, kw_only=True):
    """A pod, or containers that run without one. `status` is as `kubectl get pods` has it, or "" if the pod is not stored."""

    status: str
    owner: str
    image: str
    is_ready: bool
    is_running: bool
    """Whether its containers run on this node, whatever the store says."""


class Node(Part, frozen=True, kw_only=True):
    """A worker node. The store has `is_ready` and `taints`; `is_connected` is whether its kubelet reaches an API server.

    Its `capacity` is in pods, and None if the model has no limit.
    """

    capacity: int | None
    is_ready: bool
    is_connected: bool
    taints: list[str]
    pods: list[Pod]


class FailoverView(Struct, frozen=True, kw_only=True, tag="failover", tag_field="kind"):
    """A state of the failover model. `objects` has what is stored besides nodes and pods, and `unscheduled` the pending pods."""

    machines: list[Machine]
    etcd: Etcd
    leases: list[Lease]
    objects: list[StoredObject]
    caches: list[Cache]
    requests: list[Request]
    nodes: list[Node]
    unscheduled: list[Pod]


class Entry(Part, frozen=True, kw_only=True):
    """An entry of a Raft log."""

    index: int
    term: int
    is_committed: bool
    is_membership_change: bool


class Member(Part, frozen=True, kw_only=True):
    """A Raft node. `vote` and `leader` are names of members, or "". Entries up to `compacted` are in a snapshot."""

    role: Role
    term: int = 0
    vote: str = ""
    leader: str = ""
    commit: int = 0
    applied: int | None = None
    compacted: int = 0
    log: list[Entry] = []
    notes: list[str] = []


class InFlight(Part, frozen=True, kw_only=True):
    """A message in flight. `sender` is "" if the model does not know it."""

    sender: str
    receiver: str
    summary: str


class Branch(Part, frozen=True, kw_only=True):
    """A value in the tree of a state, in one line. A leaf has no `children`."""

    value: str
    before: str = ""
    """The line before the last step, if that has changed it."""
    children: list[Branch] = []


class RaftView(Struct, frozen=True, kw_only=True, tag="raft", tag_field="kind"):
    """A state of a Raft cluster. `others` are the components that are no members, such as clients."""

    members: list[Member]
    messages: list[InFlight]
    others: list[Branch]


class TreeView(Struct, frozen=True, kw_only=True, tag="tree", tag_field="kind"):
    """A state of any model, with a tree for each component."""

    components: list[Branch]
    messages: list[InFlight]


View = FailoverView | RaftView | TreeView


def mark_changes[Viewed: Struct](before: Viewed, after: Viewed) -> Viewed:
    """Return a view or a part with the differences from the one before it marked.

    A part counts as changed if one of its own fields differs. The parts within it have marks of their own.
    """
    marked: dict[str, Any] = {}
    for field in after.__struct_fields__:
        old = getattr(before, field)
        new = getattr(after, field)
        if old == new:
            continue
        if isinstance(new, Part):
            marked[field] = mark_changes(old, new)
        elif isinstance(new, list) and isinstance((new or old)[0], Part):
            marked[field] = _mark_parts(old, new)
        else:
            marked["change"] = "changed"
            if isinstance(after, Branch):
                marked["before"] = old
    return replace(after, **marked)


def _mark_parts(before: list[Part], after: list[Part]) -> list[Part]:
    remaining = {part.name: part for part in before}
    marked = []
    for part in after:
        if part.name in remaining:
            marked.append(mark_changes(remaining.pop(part.name), part))
        else:
            marked.append(replace(part, change="added"))
    return marked + [replace(part, change="removed") for part in remaining.values()]
