"""Sorts the flags of the components into those that are modelled, those that cannot matter, and all others.

A flag is irrelevant only if it is listed here. So a new or misspelt one makes the result `unknown`, and never passes unnoticed.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterator, Mapping
from fractions import Fraction
from math import isfinite
from typing import NamedTuple

from kubeproof.conformance.failover.records import ETCD, KUBELET, Timers
from kubeproof.conformance.failover.versions import Version
from kubeproof.conformance.run.durations import parse_duration
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.election.failover_time import Timing
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.release import Older

IRRELEVANT = {
    "names and addresses": r".*(address|address-types|-urls|-port|-port-range|-dir|-ip-range|cidrs?)|node-cidr-mask.*|name"
    r"|cluster-(name|dns|domain)|external-hostname|initial-cluster.*|etcd-prefix|leader-elect-resource-name(space)?|node-ip"
    r"|apiserver-count",
    "credentials and permissions": r"(?!.*webhook)(.*(cert|key|-ca-|cafile|tls|cipher|token|kubeconfig|service-account).*)"
    r"|(requestheader|oidc|cluster-signing)-.*|anonymous-auth|api-audiences|allow-privileged|authentication-config",
    "logs and metrics": r"(audit-log|audit-policy|log|tracing).*|v|vmodule|.*(profiling|pprof|metric).*",
    "what is stored, and for how long": r"snapshot-count|max-(snapshots|wals|request-bytes)|quota-backend-bytes|.*compaction.*"
    r"|event-ttl|terminated-pod-gc-threshold|.*watch-progress-notify-interval|.*initial-corrupt-check|storage-backend",
    "parallelism, since requests are counted one by one": r"concurrent-.*|kube-api-burst",
    "overload, which is assumed not to happen": r"max-(mutating-)?requests-inflight|enable-priority-and-fairness",
    "other controllers and other traffic": r"horizontal-pod-autoscaler-.*|configure-cloud-routes|enable-aggregator-routing",
    "nodes that report, or have never reported": r"default-not-ready-toleration-seconds|node-startup-grace-period",
    "the Lease is a node's heartbeat": r"node-status-(update|report)-frequency|nodeStatus(Update|Report)Frequency",
}
"""The names of the flags that cannot change a failover, by what they are about."""
HARMLESS = {
    "leader-elect": "true",
    "leader-elect-resource-lock": "leases",
    "controllers": r"\*(,[a-z][\w-]*)*",
    "authorization-mode": r"((Node|RBAC|AlwaysAllow),?)+",
    "enable-admission-plugins": r"((NodeRestriction|PodSecurity|AlwaysPullImages|NamespaceLifecycle|LimitRanger|ServiceAccount"
    r"|Default\w+|ResourceQuota|Priority|\w+AdmissionWebhook),?)+",
    "feature-gates": r"((RotateKubeletServerCertificate|InitialCorruptCheck)=\w+,?)*",
    "endpoint-reconciler-type": "lease",
    "runtime-config": r"([\w./]+=true,?)*",
    "request-timeout": "60s|1m|1m0s",
    "goaway-chance": "0",
    "pre-vote": "true",
    "strict-reconfig-check": "true",
}
"""The values with which some other flags change nothing."""
EVICTION_TIMEOUT = (CONTROLLER_MANAGER, "pod-eviction-timeout")
HINTS = {EVICTION_TIMEOUT: " (it was removed: set default-unreachable-toleration-seconds of kube-apiserver)"}
OLD_GRACE_PERIOD_S = 40.0
ETCD_SERVERS = (API_SERVER, "etcd-servers")


class Flag(NamedTuple):
    """A value, and where it is written."""

    text: str
    file: str
    line: int | None


Flags = Mapping[tuple[str, str], Flag]
"""The flags by their components and names."""


def make_flag(value: object, file: str, line: int | None) -> Flag:
    """Return a value of YAML as it would stand on a command line."""
    if isinstance(value, dict):
        value = [f"{name}={str(inner).lower()}" for name, inner in value.items()]
    if isinstance(value, list):
        value = ",".join(map(str, value))
    return Flag(str(value).lower() if isinstance(value, bool) else str(value), file, line)


def is_irrelevant(name: str) -> bool:
    """Whether no value of a flag can change a failover."""
    return any(re.fullmatch(pattern, name) for pattern in IRRELEVANT.values())


def read_timers(flags: Flags, version: Version) -> tuple[dict[str, Timers], list[str]]:
    """Return the timers of each component, and the flags that are not modelled. Raises InvalidInput."""
    reader = _Reader(flags)
    usual = Timers()
    grace_period = OLD_GRACE_PERIOD_S if version.has(Older.SHORT_NODE_GRACE) else DEFAULT.node_monitor_grace_period
    if version.minor is None or version.has(Older.POD_EVICTION_TIMEOUT):
        reader.read(*EVICTION_TIMEOUT, 0.0, parse_duration)  # It must be valid, and has no effect.
    controllers = DEFAULT._replace(
        node_monitor_period=reader.read_seconds(CONTROLLER_MANAGER, "node-monitor-period", DEFAULT.node_monitor_period),
        node_monitor_grace_period=reader.read_seconds(CONTROLLER_MANAGER, "node-monitor-grace-period", grace_period),
        node_eviction_rate=reader.read(CONTROLLER_MANAGER, "node-eviction-rate", DEFAULT.node_eviction_rate),
        secondary_node_eviction_rate=reader.read(
            CONTROLLER_MANAGER, "secondary-node-eviction-rate", DEFAULT.secondary_node_eviction_rate
        ),
        unhealthy_zone_threshold=reader.read(CONTROLLER_MANAGER, "unhealthy-zone-threshold", DEFAULT.unhealthy_zone_threshold),
        large_cluster_size_threshold=int(
            reader.read(CONTROLLER_MANAGER, "large-cluster-size-threshold", DEFAULT.large_cluster_size_threshold)
        ),
    )
    election_ms = reader.read(ETCD, "election-timeout", 1000 * usual.etcd_election, least=50)
    if not 5 * reader.read(ETCD, "heartbeat-interval", 100, least=1) <= election_ms <= 50_000:
        problem = "expected an election-timeout of at least five times the heartbeat-interval, and at most 50000"
        raise reader.reject(ETCD, ("election-timeout", "heartbeat-interval"), problem)
    timers = {
        ETCD: Timers(etcd_election=election_ms / 1000),
        API_SERVER: Timers(
            toleration=reader.read(API_SERVER, "default-unreachable-toleration-seconds", usual.toleration),
            shutdown_delay=reader.read(API_SERVER, "shutdown-delay-duration", usual.shutdown_delay, parse_duration),
        ),
        CONTROLLER_MANAGER: Timers(
            reader.read_election(CONTROLLER_MANAGER),
            controllers,
            manager_qps=reader.read(CONTROLLER_MANAGER, "kube-api-qps", usual.manager_qps, least=1),
        ),
        SCHEDULER: Timers(
            reader.read_election(SCHEDULER), scheduler_qps=reader.read(SCHEDULER, "kube-api-qps", usual.scheduler_qps, least=1)
        ),
        KUBELET: Timers(node_lease=reader.read(KUBELET, "nodeLeaseDurationSeconds", usual.node_lease, least=1)),
    }
    unmodelled = [*reader.list_unmodelled()]
    if controllers.node_monitor_grace_period <= timers[KUBELET].node_lease / 4:
        unmodelled.append("a node-monitor-grace-period within the interval of heartbeats, with which healthy nodes flap")
    return timers, unmodelled


class _Reader:
    """Remembers which flags were read."""

    def __init__(self, flags: Flags) -> None:
        self._flags = flags
        self._read = {ETCD_SERVERS}

    def read(
        self, component: str, name: str, default: float, parse: Callable[[str], float | Fraction] = float, least: float = 0
    ) -> float:
        self._read.add((component, name))
        if (component, name) not in self._flags:
            return default
        text = self._flags[component, name].text
        try:
            value = float(parse(text))
        except ValueError as error:
            raise self.reject(component, (name,), f"expected a number, got {text!r}" if parse is float else str(error)) from None
        if not isfinite(value) or value < least:
            raise self.reject(component, (name,), f"expected at least {least:g}, got {text}")
        return value

    def read_seconds(self, component: str, name: str, default: float) -> float:
        return self.read(component, name, default, parse_duration, least=0.1)

    def read_election(self, component: str) -> Timing:
        usual = Timing()
        defaults = {
            "leader-elect-lease-duration": usual.lease_duration,
            "leader-elect-renew-deadline": usual.renew_deadline,
            "leader-elect-retry-period": usual.retry_period,
        }
        lease, renew, retry = (
            Fraction(str(self.read_seconds(component, name, float(value)))) for name, value in defaults.items()
        )
        try:
            return Timing(lease, renew, retry, release_on_cancel=component == SCHEDULER)
        except ValueError as error:
            raise self.reject(component, tuple(defaults), str(error)) from None

    def reject(self, component: str, names: tuple[str, ...], problem: str) -> InvalidInput:
        """Return an error at the first of some flags that is given."""
        name = next(name for name in names if (component, name) in self._flags)
        flag = self._flags[component, name]
        return InvalidInput(flag.file, flag.line, f"{name} of {component}: {problem}")

    def list_unmodelled(self) -> Iterator[str]:
        for (component, name), flag in self._flags.items():
            is_harmless = name in HARMLESS and re.fullmatch(HARMLESS[name], flag.text)
            if not ((component, name) in self._read or is_irrelevant(name) or is_harmless):
                yield f"{name} of {component} at {flag.file}:{flag.line}{HINTS.get((component, name), '')}"
