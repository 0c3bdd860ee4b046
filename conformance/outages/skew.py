"""Checks Kubernetes' version skew policy (https://kubernetes.io/releases/version-skew-policy/).

A client is compared with every API server that its address leads to, since a failover can take it to any of them.

- kube-apiserver must be at most one minor version away from the other API servers, and from the version that it ran before.
- A controller manager or scheduler must be no newer than any API server that it can reach, and at most one minor version older.
- A kubelet must be no newer than any API server that it can reach, and at most three minor versions older (two before 1.25).

The kubelet of a control-plane node is assumed to use its own API server in k3s, in RKE2, and with kubeadm since 1.33.

If a version is `unknown`, the other versions are still compared, but the check cannot pass. `accept` does not cover a skew that
exists before any failure.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple

from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.inputs.faults import Schedule
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.records import ELECTED, KUBELET, Health, Process
from kubeproof.conformance.outages.inputs.spec import ClusterSpec
from kubeproof.conformance.outages.inputs.versions import VERSIONED, list_version_keys
from kubeproof.conformance.outages.upgrades import changes_versions, list_stages
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.details.failover import Concern
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.text.english import format_count
from kubeproof.impl.control_plane.cluster import API_SERVER

VERSION_SKEW = "version-skew"
UNSUPPORTED = "versions differ by more than Kubernetes supports"
LOCAL_KUBELET_SINCE = 33
"""Since this version, kubeadm points the kubelet of a control-plane node to its own API server (ControlPlaneKubeletLocalMode)."""
LONG_KUBELET_LAG_SINCE = 25
"""An older kubelet may lag by only two minor versions."""


class Skew(NamedTuple):
    """A breach of the policy, and what to do about it."""

    cause: str
    fix: str
    keys: tuple[str, ...] = ()
    """The keys of `versions` that may set the versions concerned."""


def account_for_skew(plane: Plane, schedule: Schedule = ()) -> Account:
    """Check a cluster as it is. The policy says nothing about one that has a single version, and keeps it."""
    account = Account(findings=[Finding(VERSION_SKEW, f"{skew.cause}: {skew.fix}") for skew in _list_skews(plane)])
    if len(list_minors(plane)) > 1 or changes_versions(schedule):
        account.checked.append(VERSION_SKEW)
        if reason := next(_list_unknown(plane), None):
            account.outside[VERSION_SKEW] = reason
    return account


def list_skew_concerns(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield the findings of `account_for_skew`, with their lines."""
    written = spec.lines.tree.get("versions", {})
    for skew in _list_skews(spec.plane):
        places = [spec.lines.locate_key("versions", key) for key in skew.keys if key in written]
        yield Concern(UNSUPPORTED, [skew.cause], places, skew.fix, VERSION_SKEW)


def check_upgrade(plane: Plane, schedule: Schedule) -> list[Skew]:
    """Return the breaches of the first step of a schedule that adds any. Raises LimitReached."""
    standing = [*_list_skews(plane)]
    last_run = {server.host: server.minor for server in _list_present(plane, API_SERVER)}
    for step, stage in list_stages(plane, schedule):
        skews = [*_list_leaps(last_run, stage), *[skew for skew in _list_skews(stage) if skew not in standing]]
        if skews:
            return [skew._replace(cause=f"after the step `{step}`, {skew.cause}") for skew in skews]
        last_run |= {server.host: server.minor for server in _list_present(stage, API_SERVER)}
    return []


def list_minors(plane: Plane) -> list[int]:
    """Return the minor versions that some process is known to have."""
    return sorted({minor for component in VERSIONED for minor in _group_by_version(plane, component)})


def _list_unknown(plane: Plane) -> Iterator[str]:
    for component in VERSIONED:
        if hosts := [process.host for process in _list_present(plane, component) if process.minor is None]:
            yield f"the skew of {component} on {name_some(hosts)}, whose version is unknown (write it in `versions`)"


def _list_skews(plane: Plane) -> Iterator[Skew]:
    """Yield the breaches among the processes whose versions are known."""
    servers = {minor: [server.host for server in own] for minor, own in _group_by_version(plane, API_SERVER).items()}
    if servers and max(servers) - min(servers) > 1:
        yield _explain_servers(servers)
    for component in (*ELECTED, KUBELET):
        for minor, clients in _group_by_version(plane, component).items():
            for server_minor, hosts in servers.items():
                if 0 <= server_minor - minor <= _get_allowed_lag(component, minor):
                    continue
                pairs = [(client.host, host) for client in clients for host in _list_reachable(plane, client) if host in hosts]
                if pairs:
                    yield _explain_client(component, minor, server_minor, pairs)


def _list_leaps(last_run: Mapping[str, int | None], stage: Plane) -> Iterator[Skew]:
    """Yield the API servers that skip a minor version, which not even a single one may do."""
    for server in _list_present(stage, API_SERVER):
        old = last_run.get(server.host)
        if old and server.minor and abs(server.minor - old) > 1:
            between = old + 1 if server.minor > old else old - 1
            yield Skew(
                f"{API_SERVER} on {server.host} goes from 1.{old} to 1.{server.minor}, but it may skip no minor version",
                f"bring the cluster to 1.{between} first",
            )


def _list_present(plane: Plane, component: str) -> list[Process]:
    """Return the processes on machines that respond. One that is down counts, since its version may be the reason."""
    return [process for process in plane.list_processes(component) if process.health is not Health.UNREACHABLE]


def _group_by_version(plane: Plane, component: str) -> dict[int, list[Process]]:
    groups: dict[int, list[Process]] = {}
    for process in _list_present(plane, component):
        if process.minor is not None:
            groups.setdefault(process.minor, []).append(process)
    return groups


def _get_allowed_lag(component: str, minor: int) -> int:
    if component != KUBELET:
        return 1
    return 3 if minor >= LONG_KUBELET_LAG_SINCE else 2


def _list_reachable(plane: Plane, client: Process) -> tuple[str, ...]:
    backends = plane.get_endpoint(client).backends
    if client.component == KUBELET and client.host in backends:
        distribution = plane.version.distribution
        if distribution in ("k3s", "rke2") or (distribution == "kubeadm" and (client.minor or 0) >= LOCAL_KUBELET_SINCE):
            return (client.host,)
    return backends


def _explain_servers(servers: dict[int, list[str]]) -> Skew:
    oldest = min(servers)
    newest = max(servers)
    return Skew(
        f"{API_SERVER} is 1.{newest} on {name_some(servers[newest])} and 1.{oldest} on {name_some(servers[oldest])}, "
        "but the version skew policy allows only one minor version between API servers",
        f"bring all API servers to 1.{oldest + 1} before any runs 1.{oldest + 2}",
        (*list_version_keys(servers[oldest][0], API_SERVER), *list_version_keys(servers[newest][0], API_SERVER)),
    )


def _explain_client(component: str, minor: int, server_minor: int, pairs: list[tuple[str, str]]) -> Skew:
    clients = name_some([*dict.fromkeys(client for client, _ in pairs)])
    servers = name_some([*dict.fromkeys(server for _, server in pairs)])
    reach = f"{component} 1.{minor} on {clients} can reach {API_SERVER} 1.{server_minor} on {servers}"
    keys = (*list_version_keys(pairs[0][0], component), *list_version_keys(pairs[0][1], API_SERVER))
    if minor > server_minor:
        return Skew(
            f"{reach}, but the version skew policy allows no {component} that is newer than its API server",
            f"run {component} 1.{server_minor} on {clients} for as long as {API_SERVER} is 1.{server_minor} on {servers}",
            keys,
        )
    lag = format_count(_get_allowed_lag(component, minor), "minor version")
    return Skew(
        f"{reach}, but the version skew policy allows it to be only {lag} older",
        f"upgrade {component} on {clients} before {API_SERVER} on {servers}",
        keys,
    )
