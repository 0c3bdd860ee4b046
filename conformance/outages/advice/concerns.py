"""What is wrong with a cluster apart from its limits, what looks like a mistake in its files, and what was not understood."""

import json
from collections.abc import Iterator

from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.advice.changes import describe_readiness_check
from kubeproof.conformance.outages.inputs.flags import EVICTION_TIMEOUT, GATES_FLAG, LEASE_FLAGS, find_shared_leases, is_electing
from kubeproof.conformance.outages.inputs.readers.kube_vip import NAME as KUBE_VIP
from kubeproof.conformance.outages.inputs.records import ELECTED, ETCD, Health
from kubeproof.conformance.outages.inputs.spec import LEADER, ClusterSpec
from kubeproof.conformance.run.results.details.failover import Concern
from kubeproof.conformance.run.text.english import format_count
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER


def list_defects(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield what is wrong with a cluster before any failure. The reasons of each are whole facts."""
    plane = spec.plane
    if down := [process for process in plane.processes if process.health is not Health.UP]:
        sources = dict.fromkeys(process.source for process in down)
        yield Concern(
            "the cluster is already degraded", [*_describe_health(spec)], [*map(spec.lines.locate, sources)], "repair that first"
        )
    for component in ELECTED:
        hosts = plane.list_hosts(component)
        if len(hosts) < min(2, len(plane.list_hosts(API_SERVER))):
            reason = f"{component} runs only on {hosts[0]}" if hosts else f"no {component} runs"
            lacking = [
                spec.lines.locate(server.source) for server in plane.list_processes(API_SERVER) if server.host not in hosts
            ]
            yield Concern(f"{component} has no standby", [reason], lacking, f"run {component} on each control-plane node")
    servers = plane.list_processes(API_SERVER)
    if plane.coordinated and not any(server.timers.is_coordinated for server in servers):
        reason = f"no API server has the feature gate {GATE}, so none elects {' or '.join(plane.coordinated)}"
        yield Concern(
            "the coordinated election has no coordinator",
            [reason],
            [spec.lines.locate_flag(servers[0], GATES_FLAG)],
            f"give {API_SERVER} that gate too",
        )
    yield from _list_split_elections(spec)
    yield from _list_shared_leases(spec)


def _describe_health(spec: ClusterSpec) -> Iterator[str]:
    plane = spec.plane
    lost = [*dict.fromkeys(process.host for process in plane.processes if process.health is Health.UNREACHABLE)]
    if lost:
        yield f"{name_some(lost)} {'is' if len(lost) == 1 else 'are'} not ready"
    for process in plane.processes:
        if process.health is not Health.UP and process.host not in lost:
            symptom = f" ({process.symptom})" if process.symptom else ""
            yield f"{process.component} on {process.host} is down{symptom}"
    size = len(plane.list_hosts(ETCD))
    working = len(plane.list_running(ETCD))
    if working < size:
        spare = working - size // 2 - 1
        margin = "has no majority" if spare < 0 else f"can lose {spare or 'no'} more"
        yield f"etcd has {working} of {format_count(size, 'member')}, and {margin}"


def _list_split_elections(spec: ClusterSpec) -> Iterator[Concern]:
    for component in ELECTED:
        replicas = spec.plane.list_running(component)
        leases = {process.lease for process in replicas}
        if len(leases) <= 1:
            continue
        if unelected := [process for process in replicas if not is_electing(process.flags)]:
            cause = f"leader election is off on {name_some([process.host for process in unelected])}"
            places = [spec.lines.locate_flag(process, "leader-elect") for process in unelected]
            remedy = "--leader-elect=true"
            if len(leases) > len(unelected) + 1:
                remedy += " and the same Lease"
        else:
            cause = "they use different Leases"
            places = [spec.lines.locate_flag(process, *reversed(LEASE_FLAGS)) for process in replicas if process.lease]
            remedy = "the same Lease"
        yield Concern(
            f"{component} has several active leaders",
            [f"{len(leases)} replicas of {component} act at once, as {cause}"],
            places,
            f"give all replicas of {component} {remedy}",
            property=LEADER,
        )


def _list_shared_leases(spec: ClusterSpec) -> Iterator[Concern]:
    components = " and ".join(ELECTED)
    for lease, candidates in find_shared_leases(spec.plane).items():
        yield Concern(
            f"{components} compete for one Lease",
            [f"{components} both use the Lease {lease}, so one waits for as long as the other holds it"],
            [spec.lines.locate_flag(process, *reversed(LEASE_FLAGS)) for process in candidates if process.lease],
            "give each component its own --leader-elect-resource-name",
            property=LEADER,
        )


def list_slips(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield the settings that are valid, but hardly intended."""
    plane = spec.plane
    lines = spec.lines
    members = plane.list_processes(ETCD)
    if members and len(members) % 2 == 0:
        reason = f"it can lose {len(members) // 2 - 1} of {len(members)}, which is no more than with {len(members) - 1}"
        yield Concern(
            "etcd has an even number of members", [reason], [lines.locate(members[-1].source)], f"run {len(members) + 1} members"
        )
    endpoint = plane.endpoint
    if unused := [host for host in plane.list_hosts(API_SERVER) if host not in endpoint.backends]:
        place = lines.locate_endpoint("kind" if endpoint.kind == "single" else "backends")
        yield Concern(
            f"the endpoint does not lead to the API server on {name_some(unused)}",
            [],
            [place],
            "let the endpoint lead to all API servers",
        )
    if not endpoint.balancing.has_check:
        reason = "it keeps sending clients to an API server that has failed"
        place = lines.locate_endpoint("check", "path")
        yield Concern("the endpoint has no health check", [reason], [place], describe_readiness_check(spec))
    yield from _list_shared_addresses(spec)
    if managers := [process for process in plane.list_processes(CONTROLLER_MANAGER) if EVICTION_TIMEOUT in process.flags]:
        yield Concern(
            f"{EVICTION_TIMEOUT} has no effect",
            ["tolerations decide when pods are evicted, and current releases reject the flag"],
            [lines.locate_flag(process, EVICTION_TIMEOUT) for process in managers],
            "replace it with --default-unreachable-toleration-seconds of kube-apiserver",
        )


def _list_shared_addresses(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield the Services for which kube-vip announces an address that already moves with the control plane."""
    endpoint = spec.plane.endpoint
    if KUBE_VIP not in spec.plane.announcers or not (endpoint.is_elected or endpoint.kind == "vip" or endpoint.vrrp):
        return
    guards = "two Leases" if endpoint.kind == "lease" else "two elections"
    for label, host, source in dict.fromkeys(spec.facts.service_addresses):
        yield Concern(
            f"{label} asks kube-vip for the address of the control plane",
            [f"{guards} then guard {host}, so two nodes may announce it at once, which the times do not include"],
            [spec.lines.locate(source)],
            f"give {label} an address of its own",
        )


def describe_disruption(spec: ClusterSpec) -> Concern:
    """Return the concern about the members of etcd that lack PreVote."""
    members = [member for member in spec.plane.list_processes(ETCD) if not member.timers.has_pre_vote]
    places = [spec.lines.locate_flag(member, "pre-vote") for member in members]
    sentence = "without PreVote, a returning member of etcd may depose a healthy leader"
    return Concern(sentence, [], places, "give etcd --pre-vote=true")


def list_unread(spec: ClusterSpec) -> Iterator[Concern]:
    """Yield one concern for all settings that are not modelled, if there are any."""
    if unread := [*spec.unmodelled, *spec.unresolved, *spec.aggravations]:
        names = json.dumps(spec.ignorable, ensure_ascii=False)
        yield Concern(
            "the times may be wrong, as a part of your input is not modelled",
            unread,
            [*map(spec.lines.locate, spec.unread_sources)],
            f"correct it; or if it makes no difference to a failover, add `ignore: {names}` to your cluster file",
            is_unread=True,
        )
