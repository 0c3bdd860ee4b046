"""The fields of a result of `kubeproof simulate`: what happened in the run, and the options that reproduce it."""

from collections.abc import Sequence

from msgspec import UNSET, Struct, UnsetType

from kubeproof.conformance.run.results.details.evidence import RejectionDetails


class SimulatedEvent(Struct):
    """The event of a simulated cluster at which a violation becomes visible."""

    actor: str
    """The component or user that has acted."""
    time_ms: int | float | None
    """The simulated time in milliseconds."""
    line: int
    """Its line in the Run."""


class SimulationDetails(RejectionDetails):
    """The result of `kubeproof simulate` for one seed."""

    seeds: int | UnsetType = UNSET
    """In `verify`, the number of seeds that this result sums up."""
    kept: str | UnsetType = UNSET
    """In `verify`, the time of the check in UTC, if the result comes from the cache."""
    events: int | UnsetType = UNSET
    """For Raft, the number of events. For a specification, that of steps."""
    spec: str | UnsetType = UNSET
    """The specification that was simulated, as `--spec` names it."""
    actions: dict[str, int] | UnsetType = UNSET
    """For a specification, how often each action was taken."""
    claims: dict[str, str] | UnsetType = UNSET
    """For a specification, what each property says."""
    sentence: str | UnsetType = UNSET
    """What is wrong, if that can be said in fewer words than the message has."""
    elections: int | UnsetType = UNSET
    """For Raft, the number of elections that were won."""
    commit: int | UnsetType = UNSET
    """For Raft, the highest applied index."""
    delivered: int | UnsetType = UNSET
    """For Raft, the number of delivered messages."""
    schedule: str | UnsetType = UNSET
    """For Raft, the scripted schedule that has replaced the random one to reproduce a bug."""
    requests: int | UnsetType = UNSET
    """For a cluster, the number of requests to its API servers."""
    revision: int | UnsetType = UNSET
    """For a cluster, the last revision of its store."""
    simulated_s: int | UnsetType = UNSET
    """For etcd and a cluster, the simulated time in seconds."""
    environment: dict[str, int] | UnsetType = UNSET
    """How often each fault was injected."""
    violated: list[str] | UnsetType = UNSET
    """For etcd, all violated properties."""
    at: SimulatedEvent | UnsetType = UNSET
    """For a cluster, the event of the violation."""
    run: str | UnsetType | None = UNSET
    """The path of the Run; null if none was written."""
    masters: int | UnsetType = UNSET
    """The number of control-plane nodes."""
    nodes: int | UnsetType = UNSET
    """The number of members, or of a cluster's nodes."""
    seed: int | UnsetType = UNSET
    """The seed of all random choices."""
    faults: Sequence[str] | UnsetType = UNSET
    """The faults that were enabled."""
    topology: str | UnsetType = UNSET
    """Whether etcd is `stacked` on the control plane or `external`."""
    bugs: Sequence[str] | UnsetType = UNSET
    """The injected bugs."""
    workload: Sequence[str] | UnsetType = UNSET
    """What users did besides running applications."""
    release: str | UnsetType = UNSET
    """The release of Kubernetes that the reference has stood in for."""
    fenced: bool | UnsetType = UNSET
    """For a cluster, whether a former leader was kept from writing, unlike in Kubernetes."""
    without_writes_s: float | UnsetType = UNSET
    """For a cluster, the longest simulated time in which no write was committed."""
    hazard: str | UnsetType = UNSET
    """For a cluster, the id of a hazard that has occurred."""
