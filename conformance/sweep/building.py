"""Builds the cluster of a sweep: a fast one for a built-in workload, or the one that a user's files describe."""

from datetime import UTC
from functools import partial

from kubeproof.conformance.sweep.given import Given
from kubeproof.conformance.sweep.plan import Plan
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, items, labels
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.impl.apiserver import schedules
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.cloud.provisioner import DRIVER, provisioner
from kubeproof.impl.control_plane.cluster import LONG, Cluster, Flags, Options
from kubeproof.impl.control_plane.endpoint import Balancer
from kubeproof.impl.control_plane.machine import BEGIN_S, Machine
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.program import Component
from kubeproof.impl.controllers import DEFAULT as CONTROLLERS
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.node.images import WORK_S, Behaviour
from kubeproof.impl.sim.world import World

ELECTED = (CONTROLLER_MANAGER, SCHEDULER)
FLAGS = Flags(elections=dict.fromkeys(ELECTED, (5, 3, 2)), heartbeat_ms=400, election_timeout_ms=1600)
"""Most of the cost is idle time, in which leaders only renew their Leases and Raft sends heartbeats."""
SYNC_MS = 1
"""A sync takes time, so that there is a moment between a write to the disk and its sync."""
LEAD_S = 15
"""The clocks start so long before a CronJob is due, which is enough for the cluster to settle."""


def build_cluster(plan: Plan) -> CheckedCluster:
    """Return a cluster whose world has not run yet."""
    options = Options(
        plan.masters,
        plan.nodes,
        has_external_etcd=plan.topology == "external",
        without=(CLOUD_MANAGER,),
        flags=FLAGS,
        applies_apart=plan.apply_ms > 0,
        release=plan.release,
    )
    if plan.given:
        options = _adapt_options(options, plan.given)
    checked = CheckedCluster(World(plan.seed), options, {"begin_s": options.begin_s})
    for member in checked.cluster.etcd:
        member.sync_ms = SYNC_MS
        member.apply_ms = plan.apply_ms
    if plan.given:
        _adapt_cluster(checked.cluster, plan.given)
    return checked


def get_balancer(cluster: Cluster) -> Balancer:
    """Return the endpoint of a user's cluster."""
    assert isinstance(cluster.address, Balancer)
    return cluster.address


def _adapt_options(options: Options, given: Given) -> Options:
    plane = given.plane
    flags = Flags(
        node_eviction_rate=plane.node_eviction_rate,
        balanced=plane.balanced,
        elections=plane.elections,
        heartbeat_ms=plane.heartbeat_ms,
        election_timeout_ms=plane.election_timeout_ms,
        has_pre_vote=plane.has_pre_vote,
        syncs_in_parallel=any(step.verb == "slow-disk" for steps in given.stories.values() for step in steps),
        further_controllers=(cron_job(CONTROLLERS.time_zones), EPHEMERAL_VOLUME),
    )
    times = LONG._replace(silence_s=plane.node_grace_s, lease_s=plane.node_lease_s)
    begin_s = BEGIN_S
    if schedule := given.change.workload["spec"].get("schedule"):
        begin_s = (schedules.parse(schedule).after(BEGIN_S, UTC) or BEGIN_S) - LEAD_S
    return options._replace(flags=flags, times=times, endpoint=plane.endpoint, names=plane.names, begin_s=begin_s)


def _adapt_cluster(cluster: Cluster, given: Given) -> None:
    for machine, node in zip(cluster.nodes, given.nodes, strict=True):
        machine.labels = labels(node)
        machine.taints = items(node, "spec", "taints")
        machine.capacity = node["status"]["allocatable"]
        machine.behaviours = partial(_choose_behaviour, given.plane.durations.pod_start)
    balancer = get_balancer(cluster)
    balancer.is_pinned = given.plane.is_pinned
    balancer.removed = {server.name for server in cluster.servers if server.machine.name not in given.plane.backends}
    if any(value["kind"] == "StorageClass" for value in given.objects):
        controllers = [controller for controller in provisioner(cluster.cloud) if controller.name == DRIVER]
        start = partial(ControllerManager, controllers, user_agent="provisioner", release=cluster.options.release)
        Component(
            "provisioner", Machine(cluster.world, "storage", cluster.options.begin_s), cluster.connections, balancer, start
        ).start()


def _choose_behaviour(start_s: float, pod: Object, container: Object) -> Behaviour:
    """Let each container do what it should, whatever its image: serve, or succeed."""
    if container in items(pod, "spec", "initContainers"):
        return Behaviour() if container.get("restartPolicy") == "Always" else Behaviour(WORK_S)
    return Behaviour(ready_s=start_s) if pod["spec"].get("restartPolicy", "Always") == "Always" else Behaviour(WORK_S)
