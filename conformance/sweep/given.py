"""What a user's files say to a sweep. conformance/sweep_inputs makes it.

It is plain data in the header of a Run, so a branch can be replayed without the files. Its objects have no secrets.
"""

from typing import Any, Literal

from msgspec import Struct

from kubeproof.conformance.systems.kubernetes.failover_model.setup.given import Activity
from kubeproof.impl.control_plane.cluster import Names
from kubeproof.impl.control_plane.endpoint import Endpoint

Verb = Literal[
    "crash", "stop", "silence", "isolate", "pause", "stall", "slow-disk", "slow-link", "cut-peers", "errors", "hang", "lag"
]
ENDING: tuple[Verb, ...] = ("crash", "stop", "silence")
"""After these, a process has to start again."""
ETCD = "etcd"
KUBELET = "kubelet"
ENDPOINT = "endpoint"


class StoryStep(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """A fault of some machines, or of one component on them. Without machines, it hits that component's leader."""

    verb: Verb
    hosts: tuple[str, ...] = ()
    component: str | None = None
    start_ms: int = 0
    end_ms: int | None = None
    """None if it lasts."""
    latency_ms: int = 0
    share: float = 1.0
    passes_checks: bool = False


class Change(Struct, forbid_unknown_fields=True, omit_defaults=True, frozen=True):
    """What a user does to one workload, in this order."""

    activity: Activity
    workload: dict[str, Any]
    template: dict[str, Any] | None = None
    """The new template of its pods."""
    sizes: tuple[int, ...] = ()
    """The numbers of replicas to which it is scaled, one after the other."""
    deletions: int = 0
    evictions: int = 0


class Durations(Struct, forbid_unknown_fields=True, frozen=True):
    """The times of a control plane that no flag of the simulated one has, in seconds."""

    restart: float
    """From the exit of a process to its next start."""
    server_start: float
    server_exit: float
    """From the last response of an API server that has got SIGTERM to its exit."""
    liveness: float | None
    """For how long an API server may lack etcd before its kubelet restarts it."""
    storage_wait: float
    """The same for one that is starting, which exits by itself."""
    pod_start: float
    failover: float | None
    """After this time, a virtual address has left a lost machine, whatever its check says."""


class GivenPlane(Struct, forbid_unknown_fields=True, frozen=True):
    """A control plane."""

    names: Names
    elections: dict[str, tuple[float, float, float]]
    """The lease duration, the renew deadline and the retry period of each component."""
    balanced: tuple[str, ...]
    """The components that use the endpoint."""
    endpoint: Endpoint
    backends: tuple[str, ...]
    is_pinned: bool
    """Whether all new connections go to one server."""
    drains_servers: bool
    """Whether the endpoint has taken out an API server by the end of its shutdown delay."""
    heartbeat_ms: int
    election_timeout_ms: int
    has_pre_vote: bool
    node_grace_s: float
    node_lease_s: int
    node_eviction_rate: float
    durations: Durations


class Given(Struct, forbid_unknown_fields=True, frozen=True):
    """A cluster, one change of a workload, and the stories to start meanwhile."""

    name: str
    """Such as "the rollout of Deployment web"."""
    plane: GivenPlane
    nodes: list[dict[str, Any]]
    objects: list[dict[str, Any]]
    """What exists before the change, in the order of its creation."""
    change: Change
    stories: dict[str, list[StoryStep]]
    has_single_faults: bool
    """Whether the kinds of the setting `fault` are tried, too."""
