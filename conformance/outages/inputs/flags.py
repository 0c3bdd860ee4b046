"""Sorts the flags of the components into those that are modelled, those that cannot matter, and all others.

A flag is irrelevant only if it is listed here. So a new or misspelt one makes the result `unknown`, and never passes unnoticed.

A failure that takes a majority of the known members of etcd is a violation whatever the unknown flags are.
"""

import re
from collections.abc import Callable, Mapping
from difflib import get_close_matches
from fractions import Fraction
from functools import cache
from math import inf, isfinite

from kubeproof.conformance.outages.inputs.gates import is_decisive_gate
from kubeproof.conformance.outages.inputs.lifecycle import GRACE_PERIOD, RETRY_AFTER, WATCH_GRACE
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import (
    ELECTED,
    ETCD,
    KUBELET,
    SERVING,
    Process,
    Setting,
    Shutdown,
    Source,
    Timers,
)
from kubeproof.conformance.outages.inputs.versions import Version
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.durations import parse_duration
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.controllers import DEFAULT, Options
from kubeproof.impl.release import Older

IRRELEVANT = {
    "names and addresses": r".*(address|address-types|-urls|-port|-port-range|(?<!^config)-dir|-ip-range|cidrs?)"
    r"|node-cidr-mask.*|name|cluster-(name|dns|domain)|external-hostname|initial-cluster.*|etcd-prefix|node-ip"
    r"|apiserver-count",
    "credentials and permissions": r"(?!.*webhook)(.*(cert|key|-ca-|cafile|tls|cipher|token|kubeconfig|service-account).*)"
    r"|(requestheader|oidc|cluster-signing)-.*|anonymous-auth|api-audiences|allow-privileged|authentication-config"
    r"|encryption-provider.*|admission-control-config-file|cloud-config",
    "logs and metrics": r"(audit-log|audit-policy|log|tracing).*|v|vmodule|.*(profiling|pprof|metric).*",
    "what is stored, and for how long": r"snapshot-count|max-(snapshots|wals|request-bytes)|quota-backend-bytes|.*compaction.*"
    r"|event-ttl|terminated-pod-gc-threshold|.*watch-progress-notify-interval|.*initial-corrupt-check|storage-backend",
    "parallelism, since requests are counted one by one": r"concurrent-.*|kube-api-burst",
    "overload, which is assumed not to happen": r"max-(mutating-)?requests-inflight|enable-priority-and-fairness",
    "other controllers and other traffic": r"horizontal-pod-autoscaler-.*|configure-cloud-routes|enable-aggregator-routing"
    r"|enable-hostpath-provisioner|permit-port-sharing",
    "nodes that report, or have never reported": r"default-not-ready-toleration-seconds|node-startup-grace-period",
    "the Lease is a node's heartbeat": r"node-status-(update|report)-frequency|nodeStatus(Update|Report)Frequency",
}
"""The names of the flags that cannot change a failover, by what they are about.

The API server's `anonymous-auth` and `authentication-config` matter only to health checks (anonymous.py).
"""
HARMLESS = {
    "leader-elect": "true",
    "leader-elect-resource-lock": "leases",
    "controllers": r"\*(,[a-z][\w-]*|,-(service|route|cloud-node-lifecycle))*",
    "authorization-mode": r"((Node|RBAC|AlwaysAllow),?)+",
    "enable-admission-plugins": r"((NodeRestriction|PodSecurity|AlwaysPullImages|NamespaceLifecycle|LimitRanger|ServiceAccount"
    r"|Default\w+|ResourceQuota|Priority|\w+AdmissionWebhook),?)+",
    "endpoint-reconciler-type": "lease",
    "runtime-config": r"([\w./]+=true,?)*",
    "request-timeout": "60s|1m|1m0s",
    "goaway-chance": "0",
    "cloud-provider": "external|aws|azure|gce|openstack|vsphere|",  # It may delete a dead Node sooner, as `fencing` does.
    "egress-selector-config-file": "/var/lib/rancher/.*",  # That of RKE2 tunnels only to nodes and pods.
    "config": "",
    "strict-reconfig-check": "true",
}
"""The values with which some other flags change nothing."""
ADVERTISE_ADDRESS = "advertise-address"
EVICTION_TIMEOUT = "pod-eviction-timeout"
HINTS = {EVICTION_TIMEOUT: " (it was removed: set default-unreachable-toleration-seconds of kube-apiserver)"}
OLD_GRACE_PERIOD_S = 40.0
LIVENESS = "liveness"
"""The time of an API server's probe, which is merged like a flag."""
PROBE = "livenessProbe"
"""The time for which the probes of a frozen static pod must fail, or `never`. It is merged like a flag, too."""
LEASE_FLAGS = ("leader-elect", "leader-elect-resource-namespace", "leader-elect-resource-name")
GATES_FLAG = "feature-gates"
ETCD_SERVERS = "etcd-servers"
ALL_MEMBERS = "all"
"""In place of their addresses, that flag may have this word."""
AUTHENTICATION_FILE = "authentication-config"
COORDINATOR = "coordinated-leadership"
"""The prefix of the flags for the Lease of the election controller."""
TRUE = ("true", "t", "1")
FALSE = ("false", "f", "0")
Flags = Mapping[str, Setting]
"""The flags of one process."""


def is_decisive(name: str, text: str) -> bool:
    """Whether a flag with this value could change a failover."""
    if name == GATES_FLAG:
        return any(map(is_decisive_gate, filter(None, text.replace(" ", "").split(","))))
    if name in HARMLESS and re.fullmatch(HARMLESS[name], text):
        return False
    return not any(re.fullmatch(pattern, name) for pattern in IRRELEVANT.values())


@cache
def is_modelled(component: str, name: str, version: Version) -> bool:
    """Whether the records obey a flag."""
    if (component, name) == (CONTROLLER_MANAGER, EVICTION_TIMEOUT):
        return version.minor is None or version.has(Older.POD_EVICTION_TIMEOUT)
    _, defaults = read_timers(component, {}, version)
    if component == API_SERVER and re.fullmatch(f"{COORDINATOR}-(lease-duration|renew-deadline|retry-period)", name):
        return True
    if name == PROBE:
        return component != KUBELET
    return name in defaults or (component in ELECTED and name in LEASE_FLAGS)


def split_gates(text: str) -> tuple[bool, str]:
    """Return whether feature gates turn coordinated leader election on, and all other gates. The last value counts."""
    is_on = False
    others = []
    for entry in filter(None, text.replace(" ", "").split(",")):
        name, _, value = entry.removeprefix("kube:").partition("=")
        if name == GATE and value.lower() in (*TRUE, *FALSE):
            is_on = value.lower() in TRUE
        else:
            others.append(entry)
    return is_on, ",".join(others)


def explain_unmodelled(component: str, name: str, source: Source, version: Version) -> str:
    """Name a flag that is a gap. Its value may be a secret."""
    is_field = component == KUBELET or (component == SCHEDULER and name in ("profiles", "extenders"))
    setting = f"the setting {name}" if is_field else f"the flag --{name}"
    _, modelled = read_timers(component, {}, version)
    similar = get_close_matches(name, modelled, n=1, cutoff=0.85)
    hint = f" (did you mean {similar[0]}?)" if similar else HINTS.get(name, "")
    return f"{setting} of {component} at {source}{hint}"


def is_electing(flags: Flags) -> bool:
    """Whether a replica waits for a Lease before it acts."""
    return "leader-elect" not in flags or flags["leader-elect"].text.lower() in TRUE


def read_lease(component: str, host: str, flags: Flags) -> str:
    """Return the Lease of a candidate, or "" for the usual one. Without an election, it acts as if it had one of its own."""
    usual = ("kube-system", component)
    namespace, name = (flags[flag].text if flag in flags else text for flag, text in zip(LEASE_FLAGS[1:], usual, strict=True))
    if not is_electing(flags):
        return f"none on {host} (leader-elect=false)"
    return "" if (namespace, name) == usual else f"{namespace}/{name}"


def find_shared_leases(plane: Plane) -> dict[str, list[Process]]:
    """Return each Lease for which different components compete, with its candidates."""
    candidates: dict[str, list[Process]] = {}
    for component in ELECTED:
        for process in plane.list_running(component):
            if is_electing(process.flags):
                candidates.setdefault(process.lease or f"kube-system/{component}", []).append(process)
    return {lease: found for lease, found in candidates.items() if len({process.component for process in found}) > 1}


def read_timers(component: str, flags: Flags, version: Version) -> tuple[Timers, Flags]:
    """Return the timers of a process, and its flags with the defaults of those that it lacks. Raises InvalidInput."""
    reader = _Reader(component, flags)
    timers = Timers()
    if component == ETCD:
        timers = _read_etcd(reader, version)
    elif component == API_SERVER:
        timers = Timers(
            toleration=reader.read("default-unreachable-toleration-seconds", timers.toleration),
            shutdown_delay=reader.read("shutdown-delay-duration", timers.shutdown_delay, parse_duration),
            shutdown=_read_shutdown(reader, version),
        )
    elif component == CONTROLLER_MANAGER:
        qps = reader.read("kube-api-qps", timers.manager_qps, least=1)
        timers = Timers(reader.read_election(), _read_controllers(reader, version), manager_qps=qps)
    elif component == SCHEDULER:
        timers = Timers(reader.read_election(), scheduler_qps=reader.read("kube-api-qps", timers.scheduler_qps, least=1))
    elif component == KUBELET:
        timers = Timers(node_lease=reader.read("nodeLeaseDurationSeconds", timers.node_lease, least=1))
    if component in SERVING and GATES_FLAG in flags and split_gates(flags[GATES_FLAG].text)[0]:
        election = reader.read_election(COORDINATOR) if component == API_SERVER else timers.election
        timers = timers._replace(election=election, is_coordinated=True)
    if PROBE in flags:
        timers = timers._replace(probe_s=inf if flags[PROBE].text == "never" else reader.read(PROBE, 0.0, parse_duration))
    if EVICTION_TIMEOUT in flags:
        reader.read(EVICTION_TIMEOUT, 0.0, parse_duration)  # It must be valid, and has no effect.
    return timers, {**flags, **reader.defaults}


def _read_etcd(reader: _Reader, version: Version) -> Timers:
    election_ms = reader.read("election-timeout", 1000 * Timers().etcd_election, least=50)
    heartbeat_ms = reader.read("heartbeat-interval", 1000 * Timers().etcd_heartbeat, least=1)
    if not 5 * heartbeat_ms <= election_ms <= 50_000:
        problem = "expected an election-timeout of at least five times the heartbeat-interval, and at most 50000"
        raise reader.reject(("election-timeout", "heartbeat-interval"), f"{problem}, got {election_ms:g} and {heartbeat_ms:g}")
    has_pre_vote = reader.read_switch("pre-vote", default=not version.has(Older.NO_PRE_VOTE))
    return Timers(etcd_election=election_ms / 1000, etcd_heartbeat=heartbeat_ms / 1000, has_pre_vote=has_pre_vote)


def _read_shutdown(reader: _Reader, version: Version) -> Shutdown:
    usual = Shutdown()
    return Shutdown(
        reader.read(GRACE_PERIOD, 0.0 if version.is_one_process else usual.kill_s),  # The API server of k3s is no pod.
        reader.read(WATCH_GRACE, usual.watch_grace_s, parse_duration),
        reader.read_switch(RETRY_AFTER, default=usual.sends_retry_after),
    )


def _read_controllers(reader: _Reader, version: Version) -> Options:
    grace_period = OLD_GRACE_PERIOD_S if version.has(Older.SHORT_NODE_GRACE) else DEFAULT.node_monitor_grace_period
    return DEFAULT._replace(
        node_monitor_period=reader.read_seconds("node-monitor-period", DEFAULT.node_monitor_period),
        node_monitor_grace_period=reader.read_seconds("node-monitor-grace-period", grace_period),
        node_eviction_rate=reader.read("node-eviction-rate", DEFAULT.node_eviction_rate),
        secondary_node_eviction_rate=reader.read("secondary-node-eviction-rate", DEFAULT.secondary_node_eviction_rate),
        unhealthy_zone_threshold=reader.read("unhealthy-zone-threshold", DEFAULT.unhealthy_zone_threshold),
        large_cluster_size_threshold=int(reader.read("large-cluster-size-threshold", DEFAULT.large_cluster_size_threshold)),
    )


class _Reader:
    """Reads the flags of one process, and remembers the defaults that it has used."""

    def __init__(self, component: str, flags: Flags) -> None:
        self._component = component
        self._flags = flags
        self.defaults: dict[str, Setting] = {}

    def read(self, name: str, default: float, parse: Callable[[str], float | Fraction] = float, least: float = 0) -> float:
        if name not in self._flags:
            unit = "" if parse is float else "s"
            reference = "KubeletConfiguration" if self._component == KUBELET else "--help"
            self.defaults[name] = Setting(f"{default:g}{unit}", Source(reference, default_of=self._component))
            return default
        try:
            value = float(parse(self._flags[name].text))
        except ValueError:
            # A wrong indentation can join the next line, with a token, to this value. So it is not quoted.
            expected = "a number" if parse is float else "a duration, such as 15s, 500ms or 1m30s"
            raise self.reject((name,), f"expected {expected}") from None
        if not isfinite(value) or value < least:
            raise self.reject((name,), f"expected at least {least:g}, got {value:g}")
        return value

    def read_switch(self, name: str, *, default: bool) -> bool:
        if name not in self._flags:
            self.defaults[name] = Setting(str(default).lower(), Source("--help", default_of=self._component))
            return default
        text = self._flags[name].text.lower()
        if text not in (*TRUE, *FALSE):
            raise self.reject((name,), "expected true or false")
        return text in TRUE

    def read_seconds(self, name: str, default: float) -> float:
        return self.read(name, default, parse_duration, least=0.1)

    def read_election(self, prefix: str = "leader-elect") -> Timing:
        usual = Timing()
        defaults = {
            f"{prefix}-lease-duration": usual.lease_duration,
            f"{prefix}-renew-deadline": usual.renew_deadline,
            f"{prefix}-retry-period": usual.retry_period,
        }
        lease, renew, retry = (Fraction(str(self.read_seconds(name, float(value)))) for name, value in defaults.items())
        try:
            return Timing(lease, renew, retry, release_on_cancel=self._component == SCHEDULER)
        except ValueError as error:
            values = zip(defaults, (lease, renew, retry), strict=True)
            changed = [name for name, value in values if value != defaults[name]]
            if lease > renew and lease >= 1:  # The conflict is between the other two.
                changed = [name for name in changed if name != f"{prefix}-lease-duration"]
            raise self.reject(tuple(changed), str(error)) from None

    def reject(self, names: tuple[str, ...], problem: str) -> InvalidInput:
        """Return an error at the first of some flags that the user has written."""
        name = next(name for name in names if name in self._flags and not self._flags[name].source.default_of)
        source = self._flags[name].source
        return InvalidInput(source.file, source.line, f"{name} of {self._component}: {problem}")
