"""The fields of a result of `kubeproof conform store`, which tests what Kubernetes needs of etcd or a replacement."""

from msgspec import UNSET, Struct, UnsetType, field

from kubeproof.conformance.run.results.details.base import Details


class StoreNeed(Struct):
    """The verdict on one behaviour of etcd."""

    id: str
    """The id of the behaviour."""
    verdict: str
    """`holds`, `violated`, `unknown`, or `ignored` for a difference that does not harm Kubernetes."""
    message: str
    """What the store did; empty if the need holds."""
    required: bool
    """Whether Kubernetes needs it."""
    reason: str
    """What breaks without it, or why it does not matter."""
    source: str
    """Where Kubernetes relies on it."""
    attempts: int | UnsetType = UNSET
    """For a check of a race, how often it has tried to provoke that."""
    further: list[str] | UnsetType = UNSET
    """Its violations after the one in `message`, such as those under later faults."""


class IgnoredDifference(Struct):
    """A difference from etcd that does not harm Kubernetes."""

    id: str
    """The id of the behaviour."""
    message: str
    """What the store did."""


class StoreFault(Struct):
    """A fault of `--custom-fault` whose command has run."""

    name: str
    """The name that the user has given it."""
    effects: list[str]
    """What the clients have noticed of it; empty if it has changed nothing."""
    survived: bool
    """Whether it has taken effect, all members have recovered, and no check during or after it has failed. This says nothing
    about other moments than those at which it came."""
    unchecked: list[str] = field(default_factory=list)
    """The needs that were not checked again after it: the costly ones, and those that were already violated."""
    snapshots: list[str] | None = None
    """The URLs of the members that have caught up from a snapshot. It is null if the store serves no metrics that tell."""


class StoreMoment(Struct):
    """A state of the store at which a fault is aimed."""

    name: str
    """It follows the word "fault", as in "a fault within a compaction"."""
    tried: int
    """How many runs of a fault's command were aimed at it."""
    reached: int
    """In how many of these the store was brought there, and a member failed immediately or caught up from a snapshot."""
    lacking: str
    """Why it was omitted: what it needs, such as `--stress`. It is empty otherwise."""


class StoreDetails(Details):
    """The result of `kubeproof conform store`."""

    version: str | None
    """The version that the first member reports."""
    prefix: str
    """The prefix of the keys that the checks have used."""
    differences: list[IgnoredDifference]
    """The harmless differences from etcd."""
    needs: list[StoreNeed]
    """A row for each checked behaviour."""
    leftover: str | UnsetType = UNSET
    """Why the keys under the prefix could not be deleted."""
    endpoints: list[str] = field(default_factory=list)
    """The URLs of the tested members, one for each."""
    aliases: dict[str, str] = field(default_factory=dict)
    """The other URLs that were tested, each with that of the member whose id or address it shares."""
    faults: list[StoreFault] = field(default_factory=list)
    """The faults, in the order in which they were injected."""
    moments: list[StoreMoment] = field(default_factory=list)
    """A row for each moment, if there are faults."""
