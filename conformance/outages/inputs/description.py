"""The keys of the file that describes a control plane. docs/generated/keys.md explains each."""

from typing import Annotated, Any, Literal

from msgspec import Meta, Struct, field

from kubeproof.conformance.outages.inputs.records import EndpointKind
from kubeproof.conformance.run.settings.configuration import Keys, reject_key
from kubeproof.conformance.run.settings.durations import parse_duration
from kubeproof.conformance.run.settings.releases import GivenRelease

Count = Annotated[int, Meta(ge=0)]
Positive = Annotated[int, Meta(ge=1)]
Duration = str | float
Component = Literal["etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubelet"]
Distribution = Literal["kubeadm", "k3s", "rke2", "talos"]


class Zone(Struct, rename="kebab"):
    """The nodes of a zone, and the machines that have only a member of etcd."""

    control_plane: Count = 0
    workers: Count = 0
    etcd: Count = 0


class GivenMachine(Struct):
    """A machine with its processes."""

    runs: list[Component]
    zone: str = ""
    addresses: list[str] = []
    taints: list[str] = []
    unreachable: bool = False
    down: dict[Literal[Component, "endpoint"], str] = {}
    uses: dict[Component, list[str]] = {}
    flags: dict[Component, dict[str, Any]] = {}
    liveness: Duration | None = None


class ExternalEtcd(Struct):
    """The members in each zone, on machines of their own."""

    external: dict[str, Count]


class Check(Struct):
    """The health check of an endpoint."""

    path: str | None = None
    every: Duration | None = None
    timeout: Duration | None = None
    failures: Positive | None = None
    successes: Positive = 1
    sequential: bool = False
    credentials: bool = False


class GivenElection(Struct, rename="kebab"):
    """The timers of client-go's leader election. A session of etcd has only a lease duration."""

    lease_duration: Duration | None = None
    renew_deadline: Duration | None = None
    retry_period: Duration | None = None
    release_on_cancel: bool | None = None


class GivenVrrp(Struct):
    """The times after which keepalived moves an address from a lost machine, and from one whose balancer has ended."""

    machine: Duration | None = None
    process: Duration | None = None


class GivenRollingUpdate(Struct, rename="kebab"):
    """The limits of a Deployment's rolling update, as pods or percentages."""

    max_surge: Count | str = "25%"
    max_unavailable: Count | str = "25%"


class GivenOperator(Struct, rename="kebab"):
    """A Deployment of the user whose replicas elect a leader."""

    replicas: Annotated[int, Meta(ge=1, le=15)] | None = None
    machines: list[str] = []
    election: GivenElection = field(default_factory=GivenElection)
    toleration: Duration | None = None
    announces: bool = False
    ready: Literal["always", "leader"] | None = None
    probe_period: Duration | None = None
    strategy: Literal["Recreate", "RollingUpdate"] | GivenRollingUpdate = "RollingUpdate"


class GivenEndpoint(Struct, rename="kebab"):
    """The address under which kubelets and users reach the API."""

    kind: EndpointKind = "balancer"
    check: Check = field(default_factory=Check)
    closes_connections: bool | None = None
    used_by: list[Literal["kubelet", "kube-controller-manager", "kube-scheduler"]] = []
    zone: str | None = None
    backends: list[str] = []
    idle_timeout: Duration | None = None
    machines: list[str] = []
    vrrp: GivenVrrp | None = None
    election: GivenElection | None = None
    through: Literal["local", "service"] | None = None
    learns: bool | None = None
    fallback: list[str] | None = None


class GivenStep(Struct, rename="kebab"):
    """A step of a story or a procedure. It has exactly one verb, with its targets."""

    at: Duration = 0.0
    length: Duration | None = field(default=None, name="for")
    crash: list[str] = []
    restart: list[str] = []
    lose: list[str] = []
    stop: list[str] = []
    silence: list[str] = []
    isolate: list[str] = []
    partition: list[str] = []
    pause: list[str] = []
    roll_out: list[str] = []
    stall: list[str] = []
    slow_disk: list[str] = []
    slow_link: list[str] = []
    lag: list[str] = []
    latency: Duration | None = None
    cut_peers: list[str] = []
    errors: list[str] = []
    hang: list[str] = []
    share: str | float | None = None
    checks: Literal["pass", "fail"] | None = None
    every: Duration | None = None
    times: Annotated[int, Meta(ge=1, le=30)] | None = None
    create: list[str] = []
    add_learner: list[str] = []
    add_voter: list[str] = []
    promote: list[str] = []
    move_leader: list[str] = []
    remove_member: list[str] = []
    start: list[str] = []
    set_version: list[str] = []
    add_backend: list[str] = []
    remove_backend: list[str] = []
    run: list[str] = []
    after: Duration | None = None
    like: str | None = None
    to: str | float | None = None
    needs: Literal["api"] | None = None
    ignore_refusal: bool = False


class Description(Struct, rename="kebab"):
    """The whole file."""

    release: GivenRelease = None
    versions: dict[str, str | float] = {}
    distribution: Distribution | None = None
    sources: list[str] = field(default=[], name="from")
    zones: dict[str, Zone] = {}
    machines: dict[str, GivenMachine] = {}
    node_size: str | None = None
    schedulable_control_plane: bool | None = None
    etcd: Literal["stacked", "managed"] | ExternalEtcd | None = None
    endpoint: EndpointKind | GivenEndpoint | None = None
    node_endpoint: EndpointKind | GivenEndpoint | None = None
    flags: dict[Component, dict[str, Any]] = {}
    unread: dict[str, list[str]] = {}
    ignore: list[str] = []
    durations: dict[Literal["restart", "apiserver-start", "pod-start", "member-join", "machine-stop", "liveness"], Duration] = {}
    fencing: Duration | None = None
    workloads: list[str] = []
    operators: dict[str, GivenOperator] = {}
    clients: dict[str, str | GivenEndpoint] = {}
    service_clients: bool = False
    failures: list[str] | None = None
    stories: dict[str, list[GivenStep]] = {}
    procedures: dict[str, list[GivenStep]] = {}
    replacement: Literal[Distribution, "cluster-api", "cluster-api-surge-0"] | None = None
    self_hosted: bool = False
    require: dict[str, Duration] = {}
    accept: dict[str, str] | list[str] = []
    always: dict[str, str] = {}
    eventually: dict[str, str] = {}


def read_seconds(given: Duration, keys: Keys) -> float:
    """Return the seconds of a duration in the file. Raises InvalidKey."""
    try:
        return float(parse_duration(given))
    except ValueError as error:
        raise reject_key(keys, str(error)) from None
