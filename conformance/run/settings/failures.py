"""The failures that kubeproof can inject, with one name for each, and which command can model which.

Each engine has its own abstraction of a failure, and its own id for it. Stored Runs and JSON contain these ids, so they never
change. Users write and read only the names of this table: `find_id` translates what they write, and `name_failure` what they
read. Stored descriptions have the ids, too, so every command accepts them.
"""

from collections.abc import Mapping, Sequence
from enum import Enum
from functools import cache
from typing import NamedTuple

from kubeproof.conformance.run.settings.names import suggest_similar
from kubeproof.conformance.run.text.english import shortened


class Engine(Enum):
    """A command that models failures. Its value is how a user runs it with the failure NAME."""

    MANIFESTS = "`kubeproof manifests FILE --event NAME`"
    OUTAGES = "`kubeproof failover FILE`, with `failures: [NAME]` in the description of the cluster"
    SEARCH = "`kubeproof failover FILE --search --set fault=NAME`"
    SIMULATION = "`kubeproof simulate cluster --faults NAME`"
    SWEEP = "`kubeproof explore sweep --faults NAME`"


MANIFESTS, OUTAGES, SEARCH, SIMULATION, SWEEP = Engine


class FailureKind(NamedTuple):
    """A row of the table."""

    name: str
    meaning: str
    ids: Mapping[Engine, str]
    """The engines that can model it, with their ids for it."""
    other_aliases: tuple[str, ...] = ()
    """Further names that stored descriptions may have."""
    argument: str = ""
    """An example of what must follow the name in the description of a cluster."""

    def list_command_lines(self) -> list[str]:
        """Return how each command that can model it is run."""
        written = {OUTAGES: f"{self.name} {self.argument}".rstrip()}
        return [engine.value.replace("NAME", written.get(engine, self.name)) for engine in self.ids]


def _simulate_only(name: str, meaning: str) -> FailureKind:
    return FailureKind(name, meaning, {SIMULATION: name})


FAILURES = (
    FailureKind(
        "crash",
        "A process of the control plane exits, possibly between two writes. A standby takes over, or the process restarts. "
        "A simulation and a sweep also crash kubelets, but the search crashes only leaders.",
        {MANIFESTS: "failover", OUTAGES: "process", SEARCH: "crash", SIMULATION: "crash", SWEEP: "crash"},
    ),
    FailureKind(
        "pause",
        "A process is paused, and later resumes. A leader that was paused until its Lease expired then acts together with "
        "its successor.",
        {SEARCH: "pause", SIMULATION: "pause", SWEEP: "pause"},
    ),
    FailureKind(
        "partition",
        "The network cuts off a leader, some machines or a zone. A write that was already sent can still arrive late.",
        {OUTAGES: "partition", SEARCH: "partition", SIMULATION: "partition", SWEEP: "partition"},
    ),
    FailureKind(
        "apiserver_loss",
        "An API server is lost, so a write gets no response. Its clients reconnect to another one, whose cache may lag.",
        {SEARCH: "apiserver"},
    ),
    FailureKind(
        "etcd_leader_change",
        "etcd elects a new leader, so a write gets no response. That write was applied, is lost, or is applied later.",
        {SEARCH: "etcd-leader"},
    ),
    FailureKind(
        "machine_loss",
        "A control-plane machine is lost with all its processes, such as an API server, a leader and a member of etcd. "
        "In a simulation or a sweep it returns later.",
        {OUTAGES: "machine", SEARCH: "machine", SIMULATION: "machine_crash", SWEEP: "machine_loss"},
    ),
    FailureKind(
        "silent_machine",
        "A control-plane machine is lost without resetting its connections, so its clients wait for their timeouts. "
        "The search has no clock, and therefore treats this like machine_loss.",
        {OUTAGES: "silent-machine", SEARCH: "machine"},
    ),
    FailureKind(
        "node_loss",
        "A worker node is lost, and its pods are evicted. In the search its containers keep running and it can return, "
        "and in a simulation it restarts later. Otherwise the loss is permanent.",
        {MANIFESTS: "node_loss", OUTAGES: "worker", SEARCH: "node", SIMULATION: "node_failure"},
    ),
    FailureKind("zone_loss", "All machines of one zone are lost permanently.", {MANIFESTS: "zone_loss", OUTAGES: "zone"}),
    FailureKind(
        "restore",
        "etcd is restored from a backup, which may lack the latest writes.",
        {SEARCH: "restore", SIMULATION: "restore"},
    ),
    FailureKind(
        "disk_stall",
        "The disk of a member of etcd completes no write for some seconds.",
        {OUTAGES: "disk-stall", SIMULATION: "disk_stall"},
    ),
    FailureKind(
        "slow_disk",
        "The disk of a member of etcd takes longer for each sync.",
        {OUTAGES: "slow-disk", SIMULATION: "slow_disk"},
        argument="200ms",
    ),
    FailureKind("slow_link", "Each round trip to a member of etcd takes longer.", {OUTAGES: "slow-link"}, argument="50ms"),
    FailureKind(
        "returning_member",
        "A member of etcd is cut off for some seconds. Without PreVote, its return forces an election.",
        {OUTAGES: "returning-member"},
    ),
    FailureKind(
        "process_loss",
        "A process exits and never starts again, as with a wrong flag or an expired certificate. Its machine stays up.",
        {OUTAGES: "process_loss"},
    ),
    FailureKind("cut_peers", "A member of etcd loses its peers permanently, but keeps its clients.", {OUTAGES: "cut-peers"}),
    FailureKind("cut_storage", "An API server can no longer reach etcd, but keeps its clients.", {OUTAGES: "cut_storage"}),
    FailureKind(
        "hang",
        "An API server or a member of etcd lets all requests and health checks wait, even after a restart.",
        {OUTAGES: "hang"},
    ),
    FailureKind(
        "errors",
        "An API server or a member of etcd fails all requests and health checks, even after a restart.",
        {OUTAGES: "errors"},
    ),
    FailureKind("disk_failure", "The disk of a member of etcd never completes a write again.", {OUTAGES: "disk_failure"}),
    FailureKind(
        "freeze",
        "A process is paused and never resumes. Its port stays open until a liveness probe restarts it, if it has one.",
        {OUTAGES: "freeze"},
    ),
    FailureKind("isolation", "The network permanently drops all packets of one process.", {OUTAGES: "isolation"}),
    FailureKind(
        "rolling_restart",
        "The processes of one control-plane machine after another get SIGTERM, and restart.",
        {OUTAGES: "rolling-restart"},
    ),
    FailureKind(
        "rolling_upgrade",
        "The control-plane machines are upgraded one after another.",
        {OUTAGES: "rolling-upgrade", SIMULATION: "upgrade"},
    ),
    FailureKind(
        "member_replacement",
        "An administrator removes a member of etcd and adds another one.",
        {OUTAGES: "member-replacement"},
        ("replace-member",),
    ),
    FailureKind(
        "cold_start", "All processes of all machines crash together, and restart.", {OUTAGES: "cold-start", SWEEP: "cold_start"}
    ),
    FailureKind("lost_message", "One message is lost. Unless it is one of Raft, its connection breaks.", {SWEEP: "lost_message"}),
    FailureKind("late_message", "The messages of one connection are delayed by 100 ms.", {SWEEP: "late_message"}),
    FailureKind("late_list", "A leader crashes, and its successor gets one list 1.5 s after the others.", {SWEEP: "late_list"}),
    FailureKind(
        "late_watch",
        "A leader loses the response to a write with its connection, and its watch of that collection returns last.",
        {SWEEP: "late_watch"},
    ),
    _simulate_only("restart", "A leader is restarted in an orderly way. Only kube-scheduler then releases its Lease."),
    _simulate_only("clock_rate", "The clock of a machine runs up to 10 % too fast or too slow for a while."),
    _simulate_only("clock_step", "The wall clock of a machine is wrong by up to a minute for a while."),
    _simulate_only("late_events", "The informer of a component lags for one resource."),
    _simulate_only("late_server", "The watch cache of an API server lags by a few seconds."),
    _simulate_only("node_replacement", "A Node is deleted with its machine, and later a new one gets its name."),
    _simulate_only("outage", "No worker node can reach the control plane for a while."),
    _simulate_only("cloud", "The cloud is slow, reports stale instances and routes, or refuses to change load balancers."),
    _simulate_only("quick_restart", "An API server or a member of etcd restarts so quickly that the leaders keep their Leases."),
    _simulate_only("failpoint", "A member of etcd crashes while it compacts, defragments or receives a snapshot."),
    _simulate_only("silent_watch", "A component receives no watch events of one resource for 35 to 50 seconds."),
    _simulate_only("unfinished_work", "A leader crashes right after it has changed an object, and restarts later."),
)
PLANNED_EVENTS = ("install", "rollout", "next_rollout", "bad_rollout", "undo", "drain", "scale")
"""The events of manifests that are no failures. Users try them as faults of other commands, too."""


@cache
def find_failure(spelling: str) -> FailureKind | None:
    """Return the failure with this name or alias. An id that two failures share stands for the first."""
    return next((kind for kind in FAILURES if spelling in (kind.name, *kind.ids.values(), *kind.other_aliases)), None)


def list_failures(engine: Engine) -> list[FailureKind]:
    """Return the failures that an engine can model."""
    return [kind for kind in FAILURES if engine in kind.ids]


def find_id(engine: Engine, spelling: str) -> str:
    """Return an engine's id for what a user has written. Anything else is returned as it is, for the engine to reject."""
    kind = find_failure(spelling)
    return kind.ids.get(engine, spelling) if kind else spelling


@cache
def name_failure(engine: Engine, id_: str) -> str:
    """Return the name that users read for an engine's id. What is no failure, such as `none`, is returned as it is."""
    return next((kind.name for kind in FAILURES if kind.ids.get(engine) == id_), id_)


def name_faults(ids: str) -> str:
    """Return the names for the search's setting `fault`, which is a list with commas."""
    return ",".join(name_failure(SEARCH, id_) for id_ in ids.split(","))


def explain_unknown_failure(engine: Engine, spelling: str, ids: Sequence[str]) -> str:
    """Return the message for a value that is none of an engine's `ids`, which may include others than those of failures."""
    known = [name_failure(engine, id_) for id_ in ids]
    if kind := find_failure(spelling):
        command_lines = "; or ".join(kind.list_command_lines())
        return f"this command cannot model {kind.name}, but another one can: run {command_lines}"
    if spelling in PLANNED_EVENTS and engine is not MANIFESTS:
        return f"{spelling} is no failure, but an event of manifests: run {MANIFESTS.value.replace('NAME', spelling)}"
    return f"expected one of {', '.join(known)}, got {shortened(spelling)!r}{suggest_similar(spelling, known)}"
