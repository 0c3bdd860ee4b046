"""Translates a user's control plane into the settings of the failover model.

The model has no time: a client may reach any API server, after any delay. What matters is which machines the cluster cannot lose,
whether its timers let a leader outlast its Lease, the release, and its feature gates.

Only the table of outages says what the loss of a zone does to pods, and whether an endpoint moves a leader to another API
server in time. The search treats a slow API server as a `pause`. Settings of `masters` or `etcd` that differ from the
description replace its machines. If kubeproof could not read a setting of the endpoint, `--forbid outage` gives `UNKNOWN`.
"""

from collections.abc import Iterator
from dataclasses import dataclass, field

from msgspec import structs

from kubeproof.conformance.failover_search.leases import list_leases
from kubeproof.conformance.failover_search.losses import find_zone_loss, list_machine_losses
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.outages.advice.caveats import name_some
from kubeproof.conformance.outages.inputs.flags import GATES_FLAG, find_shared_leases, is_decisive
from kubeproof.conformance.outages.inputs.plane import Plane
from kubeproof.conformance.outages.inputs.readers.facts import (
    ENDPOINT_TIMERS,
    MACHINE_ZONES,
    OF_PLACEMENT,
    TRACK_SCRIPT,
    ZONE_LABELS,
)
from kubeproof.conformance.outages.inputs.records import ELECTED, ENDPOINT, ETCD
from kubeproof.conformance.outages.skew import list_minors
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.text.english import format_count, join_with_and
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.election.coordinated_time import GATE
from kubeproof.conformance.systems.kubernetes.failover_model.setup.gates import CONSISTENCY, WATCH_LIST
from kubeproof.conformance.systems.kubernetes.failover_model.setup.given_plane import GivenPlane, Loss, LostNodes
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import EXTERNAL, STACKED
from kubeproof.impl.control_plane.cluster import API_SERVER
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

OF_ADDRESS = (
    "advertise-address",
    ENDPOINT,
    ENDPOINT_TIMERS,
    TRACK_SCRIPT,
    "endpoints",
    "backends",
    "haproxy",
    "keepalived",
    "kube-vip",
    "clients",
    MACHINE_ZONES,
    ZONE_LABELS,
)
"""The names of the gaps that are only about which losses cut clients off from the API."""
STALE_START = "any_state_at_the_start"
"""The switch of the reference with which a new leader lists from any API server, as it does without WatchListClient."""


@dataclass
class PlaneModel:
    """The settings of the model, with sentences on what they stand for and on what they lack."""

    settings: dict[str, int | str] = field(default_factory=dict)
    bugs: list[str] = field(default_factory=list)
    summary: str = "not in your files, so 3 nodes with stacked etcd are assumed"
    reductions: list[str] = field(default_factory=list)
    gaps: list[str] = field(default_factory=list)
    address_gaps: list[str] = field(default_factory=list)
    """These can hide an outage, and nothing else."""


def translate_plane(cluster: ClusterFiles) -> PlaneModel:
    """Return what the files of a control plane mean for the model."""
    plane = cluster.plane
    modelled = _size_plane(plane) if plane else PlaneModel()
    others = (*OF_ADDRESS, GATES_FLAG, "workloads", *(() if cluster.objects else OF_PLACEMENT))
    modelled.gaps += [text for name, text in cluster.gaps if name not in others]
    modelled.address_gaps += [text for name, text in cluster.gaps if name in OF_ADDRESS]
    modelled.reductions += [f"no outage is looked for in {text}" for text in modelled.address_gaps]
    if plane is None:
        return modelled
    modelled.gaps += _list_broken_elections(plane)
    if plane.coordinated and not any(server.timers.is_coordinated for server in plane.list_running(API_SERVER)):
        modelled.gaps.append(f"a control plane that elects no {plane.coordinated[0]}, as no API server has the gate {GATE}")
    if any(name == GATES_FLAG for name, _ in cluster.gaps):
        _read_gates(cluster, modelled)
    minors = sorted(minor for minor in {plane.version.minor, *list_minors(plane)} if minor is not None)
    if len(minors) > 1:
        modelled.summary += f", a mix of Kubernetes {join_with_and(f'1.{minor}' for minor in minors)}"
        modelled.reductions.append(f"in the search, every controller behaves as in Kubernetes {plane.version.label}")
    return modelled


def reduce_plane(cluster: ClusterFiles, scenario: Scenario, limits: Limits) -> GivenPlane:
    """Return what the settings of a scenario do not say of a cluster. Another size replaces the machines of the files.

    Raises LimitReached.
    """
    plane = cluster.plane
    lost_nodes: LostNodes = "return"
    if cluster.objects:
        lost_nodes = "are fenced" if cluster.fences_nodes else "stay"
    losses: list[Loss] = []
    size = {"masters": scenario.size["masters"], "etcd": scenario.options.get("etcd", STACKED)}
    if plane and _size_plane(plane).settings.items() <= size.items():
        losses = [*_list_losses(plane, scenario, limits)]
    given = GivenPlane([*list_leases(plane)], losses, lost_nodes)
    return _add_node_timers(given, plane) if plane else given


def list_unsearched_addresses(plane: Plane) -> Iterator[str]:
    """Yield the workers whose kubelets use another address than most. To lose these is no outage of the cluster."""
    shared = (plane.endpoint, plane.node_endpoint)
    nodes = [node for endpoint, own in plane.node_endpoints.items() if endpoint not in shared for node in own]
    if workers := [node for node in nodes if node in plane.workers]:
        yield f"the separate address of the API on {name_some(workers)}, which the table checks"


def _add_node_timers(given: GivenPlane, plane: Plane) -> GivenPlane:
    """Where replicas differ, take the timers with which a node is lost soonest. A kubelet renews its Lease four times."""
    return structs.replace(
        given,
        node_grace=min(timers.controllers.node_monitor_grace_period for timers in plane.eviction_timers),
        heartbeat=max(timers.node_lease for timers in plane.eviction_timers) / 4,
        toleration=min((server.timers.toleration for server in plane.list_running(API_SERVER)), default=given.toleration),
        pod_start=plane.durations.pod_start,
    )


def _list_losses(plane: Plane, scenario: Scenario, limits: Limits) -> Iterator[Loss]:
    """Yield the losses that the size of a scenario lacks. A zone fails only if control-plane nodes and workers both can."""
    etcd = str(scenario.options.get("etcd", STACKED))
    of_machines = [*list_machine_losses(plane, scenario.size["faults"], limits)]
    for loss in of_machines:
        is_counted = faults.loses_quorum if loss.needs_restore else faults.stops_cluster
        if not is_counted(scenario.size["masters"], loss.faults, etcd):
            yield loss
    kinds = faults.read_faults(str(scenario.options.get("fault", faults.CRASH)))
    loses_zones = faults.MACHINE in kinds and faults.NODE in kinds
    if loses_zones and not of_machines and (of_zones := find_zone_loss(plane, scenario.size["faults"], limits)):
        yield of_zones


def _size_plane(plane: Plane) -> PlaneModel:
    """Return the size at which the same number of lost nodes stops the cluster."""
    modelled = PlaneModel()
    servers = {process.host for process in plane.list_running(API_SERVER)}
    members = len(plane.list_hosts(ETCD))
    running = {process.host for process in plane.list_running(ETCD)}
    fatal = len(running) - members // 2
    candidates = min(len(plane.list_running(component)) for component in ELECTED)
    modelled.summary = f"{format_count(len(servers), 'API server')}, {format_count(members, 'member')} of etcd"
    if len(running) < members:
        modelled.summary += f" ({members - len(running)} down)"
    if not (servers and candidates) or (members and fatal < 1):
        modelled.gaps.append("a control plane that is down already")
        return modelled
    masters = len(servers)
    etcd = STACKED if members and fatal <= len(running & servers) else EXTERNAL
    if etcd == STACKED and masters - masters // 2 != fatal:
        masters = 2 * fatal
        lost = format_count(fatal, "lost node")
        modelled.reductions.append(f"{masters} control-plane nodes stand for yours, as etcd loses its quorum with {lost}")
    if candidates == 1 < masters:
        modelled.reductions.append("each leader has a standby, although one of yours has none and would only restart")
    modelled.settings |= {"masters": masters, "etcd": etcd}
    return modelled


def _list_broken_elections(plane: Plane) -> Iterator[str]:
    for component in ELECTED:
        leases = {process.lease for process in plane.list_running(component)}
        if len(leases) > 1:
            yield (
                f"{len(leases)} replicas of {component} that are active at all times, as they share no Lease "
                "(every hazard of fault=pause can happen without a fault)"
            )
    for lease in find_shared_leases(plane):
        yield f"two components that compete for the Lease {lease}, so that only one of them is active"


def _read_gates(cluster: ClusterFiles, modelled: PlaneModel) -> None:
    known = {SCHEDULER: (WATCH_LIST,), CONTROLLER_MANAGER: (WATCH_LIST, *CONSISTENCY)}
    values: dict[tuple[str, str], str] = {}
    for component, flag in cluster.gates:
        for entry in filter(None, flag.text.replace(" ", "").split(",")):
            name, _, value = entry.partition("=")
            value = value.lower()
            if name in known.get(component, ()) and value in ("true", "false"):
                if values.setdefault((component, name), value) != value:
                    modelled.gaps.append(f"different values of the feature gate {name} of {component}, at {flag.source}")
            elif name not in (WATCH_LIST, *CONSISTENCY) and is_decisive(GATES_FLAG, entry):
                modelled.gaps.append(f"the feature gate {name} of {component} at {flag.source}")
    # The controller manager has had this gate on for longer than the scheduler.
    if values.pop((CONTROLLER_MANAGER, WATCH_LIST), None) == "false":
        modelled.bugs.append(STALE_START)
        modelled.summary += f", {CONTROLLER_MANAGER} without {WATCH_LIST}"
    if gates := [f"{name}={value}" for (_, name), value in values.items()]:
        modelled.settings["feature_gates"] = ",".join(gates)
        modelled.summary += f", {', '.join(gates)}"
    modelled.gaps = [*dict.fromkeys(modelled.gaps)]
