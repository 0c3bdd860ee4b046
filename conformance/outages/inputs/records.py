"""The records of a control plane: one for each machine, each process, and each address of the API. Times are in seconds.

Every input becomes these records, and the bounds and the simulation read nothing else. Two records are equal if they behave
alike, wherever their values are written.
"""

from collections.abc import Mapping
from dataclasses import dataclass, field
from enum import StrEnum
from math import inf
from typing import Literal, NamedTuple

from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.endpoint import Endpoint as Balancing
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.controllers import DEFAULT, Options

ETCD = "etcd"
KUBELET = "kubelet"
ENDPOINT = "endpoint"
"""The component that provides an endpoint, such as HAProxy or kube-vip, and the name of a machine that has only that."""
DATASTORE = "datastore"
KUBE_PROXY = "kube-proxy"
ELECTED = (CONTROLLER_MANAGER, SCHEDULER)
SERVING = (API_SERVER, *ELECTED)
"""What a control-plane node usually runs."""
BUNDLED = (ETCD, *SERVING)
"""What shares one process with the kubelet in a server of k3s."""
COMPONENTS = (ETCD, *SERVING, ENDPOINT, KUBELET)
"""A process of any other component is a replica of the user's own operator."""
EndpointKind = Literal["balancer", "vip", "lease", "etcd-session", "local", "dns", "single", "service"]
STORAGE_WAIT_S = 20.0
"""A starting API server exits if it cannot connect to etcd for this long (storagebackend/factory/etcd3.go, dialTimeout)."""


class Source(NamedTuple):
    """The origin of a value: a line of the user's file, or the file of a distribution that sets a default."""

    file: str
    line: int | None = None
    default_of: str = ""
    """The distribution or program, such as k3s."""

    def __str__(self) -> str:
        if self.default_of:
            return f"the default of {self.default_of} ({self.file})"
        return self.file if self.line is None else f"{self.file}:{self.line}"


class Setting(NamedTuple):
    """A value as it would stand on a command line, with its origin."""

    text: str
    source: Source


class Health(StrEnum):
    """The state of a process before any failure. One that is not up stays so."""

    UP = "up"
    DOWN = "down"
    """It does not run, as in CrashLoopBackOff, but its machine does."""
    UNREACHABLE = "unreachable"
    """Its machine does not respond."""


class Host(NamedTuple):
    """A machine. It is a Node if it has a kubelet."""

    name: str
    zone: str
    is_reliable: bool = False
    """Whether it stands for a redundant service, which fails only if the user's own steps name it."""


class Shutdown(NamedTuple):
    """What decides when an API server exits after SIGTERM (apiserver, pkg/server/genericapiserver.go)."""

    kill_s: float = 30.0
    """The time from SIGTERM to SIGKILL."""
    watch_grace_s: float = 0.0
    """It ends its watches within this time. With 0 it waits for them."""
    sends_retry_after: bool = False


class Pod(NamedTuple):
    """How the replicas of an operator become ready, and how its Deployment replaces them."""

    ready: Literal["always", "leader"] | None = None
    """Which replicas pass their readiness probes. Without that, they all do, and their Service has no column."""
    probe_period_s: float = 10.0
    max_surge: int = 1
    max_unavailable: int = 0
    """With the strategy Recreate, all replicas."""


class Timers(NamedTuple):
    """The values of the flags that decide how long a failover takes. Each process obeys those of its component."""

    election: Timing = Timing()
    """The leader election of any candidate. A session of etcd lasts for its lease duration."""
    controllers: Options = DEFAULT
    etcd_election: float = 1.0
    toleration: float = 300.0
    """For how long a pod stays on an unreachable node: the default of an API server, or the time of an operator's own pod."""
    shutdown_delay: float = 0.0
    liveness: float = 80.0
    """An API server without etcd is restarted after this time: kubeadm's probe fails 8 times, every 10 s."""
    node_lease: float = 40.0
    manager_qps: float = 20.0
    scheduler_qps: float = 50.0
    etcd_heartbeat: float = 0.1
    has_pre_vote: bool = True
    """Without it, a member of etcd raises its term while it is cut off, and deposes the leader when it returns."""
    is_coordinated: bool = False
    """Whether it has the feature gate CoordinatedLeaderElection. The `election` of an API server is then its controller's."""
    shutdown: Shutdown = Shutdown()
    pod: Pod = Pod()
    probe_s: float | None = None
    """The `liveness` of its own static pod while that is frozen. Without it, that of the API server on its machine applies."""


class Vrrp(NamedTuple):
    """The longest times after which keepalived has moved an address to another machine."""

    machine_s: float = 4.0
    """After the loss of its machine: three advertisements and a skew (RFC 5798, Master_Down_Interval)."""
    process_s: float = inf
    """After the end of the balancer on its machine, which only a track_script notices."""
    delay_s: float = 0.0
    """For a `vip`, the part of `process_s` that neither its check nor `machine_s` explains, such as a preempt_delay."""


@dataclass(frozen=True)
class Endpoint:
    """An address of the API, resolved to the API servers that it leads to. docs/generated/keys.md has the kinds."""

    kind: EndpointKind
    backends: tuple[str, ...]
    """The machines of these API servers."""
    balancing: Balancing = field(default_factory=Balancing)
    """The health check of a `balancer`, `vip`, `local` or `dns`, and what it does to connections."""
    is_hosted: bool = False
    """Whether the processes of the component ENDPOINT provide it. A `lease` and an `etcd-session` elect one of them."""
    vrrp: Vrrp | None = None
    """How the address moves among several hosted balancers, or how soon a `vip` with a slower check leaves a lost machine."""
    idle_timeout_s: float = inf
    """It closes a connection that has carried nothing in either direction for so long, as HAProxy's `timeout server` does."""
    is_timed: bool = True
    """False for a `vip` of which the input names neither the program nor a timer."""
    has_tunnel: bool = False
    """Whether its check is the state of an open connection to each server, which has no settings, as in k3s and RKE2."""
    learns: bool = False
    """Whether it has its list of servers from the Service `kubernetes`, which it reads through one of them."""
    fallback: tuple[str, ...] | None = None
    """The servers that it reaches even if that list lacks them. None means that the input does not say."""
    has_credentials: bool = field(default=False, compare=False)
    """Whether its check has a client certificate or a token, for advice only."""

    @property
    def is_balancing(self) -> bool:
        """Whether an administrator can add and remove its backends."""
        return self.kind in ("balancer", "vip", "local", "dns")

    @property
    def is_elected(self) -> bool:
        """Whether the address is on the machine of the leader of the component ENDPOINT."""
        return self.kind in ("lease", "etcd-session")


@dataclass(frozen=True)
class Process:
    """One replica of a component. A machine has at most one of each."""

    component: str
    host: str
    health: Health = Health.UP
    timers: Timers = field(default_factory=Timers)
    members: tuple[str, ...] = ()
    """The machines of the members of etcd that an API server uses, or a candidate for an `etcd-session`."""
    endpoint: Endpoint | None = None
    """The address at which a kubelet or a candidate for a Lease reaches the API."""
    lease: str = ""
    """The Lease of a candidate, unless it is the usual one. Candidates with different Leases lead at the same time."""
    minor: int | None = None
    """Its own minor version of Kubernetes, if that is known."""
    symptom: str = field(default="", compare=False)
    """Why it is not up, such as CrashLoopBackOff, for output only."""
    flags: Mapping[str, Setting] = field(default_factory=dict, compare=False)
    """The flags from which the other fields were read, for output only."""
    source: Source | None = field(default=None, compare=False)

    @property
    def is_local(self) -> bool:
        """Whether it uses only the API server, or only the member of etcd, of its own machine."""
        return self.members == (self.host,) or self.endpoint == point_to(self.host)


def point_to(host: str) -> Endpoint:
    """Return the address of the API server on one machine."""
    return Endpoint("single", (host,))
