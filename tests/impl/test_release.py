"""Each row of the table of releases has an experiment, whose outcome differs between releases with and without it.

Further experiments show details that all releases have.
"""

import json
from contextlib import suppress
from functools import partial
from itertools import islice
from random import Random

import pytest

from kubeproof.conformance.catalogue import load_known_bugs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import WORKLOADS
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.impl.apiserver.access import Access
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.schema import types
from kubeproof.impl.apiserver.settings import Settings
from kubeproof.impl.client import requests
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import DEPLOYMENTS, JOBS, NODES, PODS, REPLICA_SETS, STATEFUL_SETS
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.control_plane import cluster as simulated
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.operations import set_clock
from kubeproof.impl.controllers import DEFAULT as CONTROLLERS
from kubeproof.impl.controllers import controllers
from kubeproof.impl.controllers.bugs import AS_RELEASED
from kubeproof.impl.controllers.cron_job import cron_job
from kubeproof.impl.controllers.daemon_set import DAEMON_SET
from kubeproof.impl.controllers.deployment import DEPLOYMENT
from kubeproof.impl.controllers.deployment_status import report
from kubeproof.impl.controllers.endpoint_slice import endpoint_slices
from kubeproof.impl.controllers.endpoints import ENDPOINTS_OF_SERVICES
from kubeproof.impl.controllers.garbage_collector import Item, garbage_collector
from kubeproof.impl.controllers.job import JOB
from kubeproof.impl.controllers.node_lifecycle import Memory, Sign, mark_pods, node_lifecycle
from kubeproof.impl.controllers.options import Options as Flags
from kubeproof.impl.controllers.options import no_time_zones
from kubeproof.impl.controllers.pods import condition, reference_to
from kubeproof.impl.controllers.rollout import rollout_of
from kubeproof.impl.controllers.stateful_set import stateful_set
from kubeproof.impl.controllers.taint_eviction import taint_eviction
from kubeproof.impl.election import Options, Signal
from kubeproof.impl.release import GATED_FIELDS, KNOWN, RELEASED_BUGS, SUPPORTED, Behaviour, Release
from kubeproof.impl.scheduler import Scheduler
from kubeproof.impl.scheduler.changes import may_help
from kubeproof.impl.scheduler.configuration import DEFAULT
from kubeproof.impl.scheduler.framework import Change, PodInfo, Snapshot, schedule
from kubeproof.impl.scheduler.plugins.pod_topology_spread import PodTopologySpread
from kubeproof.impl.sim.world import World
from tests.conformance.systems.kubernetes.failover_model import lagging_managers
from tests.impl.apiserver.test_releases import CONTAINERS, PORTS, WEB, WORKLOAD
from tests.impl.apiserver.test_releases import EXPERIMENTS as OF_SERVER
from tests.impl.cloud.test_as_released import remove_a_service_without_its_finalizer, report_as_network_plugin
from tests.impl.controllers.test_volume_protection import protect
from tests.impl.election.world import World as Electors
from tests.impl.experiments import Experiments
from tests.impl.syncs import NOW, ago, holds, make, make_view, sync

NEW_TEMPLATE = {"template": {"metadata": {"annotations": {"version": "2"}}}}
UNCOUNTED = ("count/foos.example.com", "count/nodes", "limits.example.com/gpu", "example.com/gpu")
EXPERIMENTS = Experiments()
experiment = EXPERIMENTS.add
COMMON = {}
"""The outcomes of the experiments that do not depend on the release."""


def in_each_release(outcome):
    def register(function):
        COMMON[function] = outcome
        return function

    return register


def test_each_row_differs_between_real_releases():
    """A row that all releases have, or none, is only a switch that keeps a mistake in the reference."""
    assert [row.name for row in Behaviour if len({release.has(row) for release in KNOWN}) == 1] == []


@pytest.mark.long
@pytest.mark.parametrize("behaviour", [row for row in Behaviour if row not in OF_SERVER], ids=lambda behaviour: behaviour.name)
def test_a_row_changes_what_the_reference_does(behaviour):
    EXPERIMENTS.check(behaviour)


# ---- in a cloud

in_each_release(1)(remove_a_service_without_its_finalizer)
experiment(Behaviour.NETWORK_REASON_OVERWRITTEN, having="RouteCreated", lacking="CalicoIsUp")(report_as_network_plugin)


# ---- by model checking


def explore_in(release, scenario, settings=""):
    return explore(scenario, [*settings.split(), f"release={release}"], Limits())


def reaches(release, hazard, settings):
    hazards = explore_in(release, "failover", f"deletions=0 {settings}").details.observable
    return next(bool(found.steps) for found in hazards if found.id == hazard)


@experiment(Behaviour.SCHEDULER_STARTS_CONSISTENTLY, having=False, lacking=True)
def crash_a_scheduler(release):
    return reaches(release, "overcommitted_node", "replicas=2")


@in_each_release(3)
def resume_a_former_leader_after_a_deletion(release):
    return lagging_managers.resume_former_leader(lagging_managers.Server(WORKLOADS["replicaset"], 1, release), deletions=1)


@in_each_release(1)
def hide_from_a_job_that_it_has_removed_a_pod(release):
    cluster = Cluster(release=release)
    cluster.send(requests.create(requests.SERVICE_ACCOUNTS.path("default"), {"metadata": {"name": "default"}}))
    spec = {"completions": 3, "template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}}
    cluster.send(requests.create(JOBS.path("default"), {"metadata": {"name": "web"}, "spec": spec}))
    manager = ControllerManager([JOB], cluster.send, lambda: None, release=release)

    def sync_job(*late):
        for _ in range(2):  # The events of pods are batched for a second.
            cluster.now += 2
            manager.update(cluster.now, late)
        [*manager.sync(cluster.now)]

    sync_job()
    path = PODS.path(*key_of(cluster.send(requests.get(PODS.path("default"))).body["items"][0]))
    cluster.send(requests.merge(f"{path}/status", {"status": {"phase": "Succeeded"}}))
    cluster.send(requests.merge(JOBS.path("default", "web"), {"spec": {"parallelism": 0}}))
    cluster.send(requests.delete_by_name(path))
    sync_job()
    sync_job(PODS)
    return cluster.send(requests.get(JOBS.path("default", "web"))).body["status"]["succeeded"]


@experiment(Behaviour.OWN_WRITES_AWAITED, having=False, lacking=True)
def delay_the_cache_of_a_job(release):
    return reaches(release, "repeated_work", "workload=job fault=none deletions=1")


@experiment(Behaviour.EXISTING_JOBS_ADOPTED, having=1, lacking=0)
def lose_the_status_of_a_cron_job(release):
    cluster = Managed(release, cron_job(no_time_zones))
    job = {"template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}}
    cluster.create(requests.CRON_JOBS, spec={"schedule": "* * * * *", "jobTemplate": {"spec": job}})
    cluster.run_for(60)
    cluster.patch(requests.CRON_JOBS, "web/status", status={"active": None, "lastScheduleTime": None})
    return len(cluster.list(requests.CRON_JOBS)[0]["status"].get("active", ()))


@experiment(Behaviour.JOB_OWNERS_VERIFIED, having=[[], []], lacking=[["DELETE jobs/foreign"]] * 2)
def end_the_jobs_of_two_namesakes_of_a_cron_job(release):
    limits = {"successfulJobsHistoryLimit": 0, "failedJobsHistoryLimit": 0}
    web = make("CronJob", spec=limits | {"suspend": True})
    writes = []
    for other in ({"uid": "predecessor"}, {"kind": "Backup"}):
        metadata = {"ownerReferences": [reference_to(web) | other]}
        job = make("Job", "foreign", metadata=metadata, status=holds("Failed"))
        writes.append(sync(cron_job(no_time_zones), web, job, release=release).writes)
    return writes


def copy_view(cluster, release, *resources):
    view = View(release)
    for resource in resources:
        for value in cluster.list(resource):
            view.put(resource, key_of(value), cluster.send(requests.get(resource.path(*key_of(value)))).body)
    return view


@in_each_release(["99"])
def change_a_stateful_set_during_its_sync(release):
    cluster = Managed(release)
    cluster.create(STATEFUL_SETS, spec=WORKLOAD | {"replicas": 0})
    view = copy_view(cluster, release, STATEFUL_SETS, requests.CONTROLLER_REVISIONS)
    key = Key("default", "web")
    stale = view.get(STATEFUL_SETS, key) | {"status": {}}
    view.put(STATEFUL_SETS, key, stale)
    step = stateful_set(AS_RELEASED).reconcile(view, None, key, 0)
    next(step)
    view.put(STATEFUL_SETS, key, stale | {"metadata": stale["metadata"] | {"resourceVersion": "99"}})
    return [json.loads(retry.body)["metadata"]["resourceVersion"] for retry in map(step.send, [Response(409, {})])]


@experiment(Behaviour.STATEFUL_AVAILABILITY_TIMED, having=None, lacking=30)
def sync_a_stateful_set_without_a_ready_pod(release):
    cluster = Managed(release)
    cluster.create(STATEFUL_SETS, spec=WORKLOAD | {"minReadySeconds": 30})
    view = copy_view(cluster, release, STATEFUL_SETS, PODS, requests.CONTROLLER_REVISIONS)
    with pytest.raises(StopIteration) as end:
        next(stateful_set(AS_RELEASED).reconcile(view, None, Key("default", "web"), 0))
    return end.value.value.after_s


@experiment(Behaviour.REVISIONS_COMPARED_DECODED, having=1, lacking=2)
def adopt_a_revision_without_defaults(release):
    cluster = Managed(release)
    template = WORKLOAD["template"]
    data = {"spec": {"template": template | {"$patch": "replace"}}}
    revision = {"metadata": template["metadata"] | {"name": "web-old"}, "revision": 1, "data": data}
    assert cluster.send(requests.create(requests.CONTROLLER_REVISIONS.path("default"), revision)).code == 201
    cluster.create(STATEFUL_SETS, spec=WORKLOAD)
    return len(cluster.list(requests.CONTROLLER_REVISIONS))


@in_each_release({"conditions"})
def change_the_status_of_a_daemon_set_during_its_sync(release):
    cluster = Managed(release)
    cluster.stop("manager")
    cluster.create(requests.DAEMON_SETS, spec=WORKLOAD)
    step = DAEMON_SET.reconcile(copy_view(cluster, release, requests.DAEMON_SETS), None, Key("default", "web"), 0)
    foreign = {"conditions": [{"type": "example.com/checked", "status": "True"}]}
    cluster.patch(requests.DAEMON_SETS, "web/status", status=foreign)
    response = None
    while "observedGeneration" not in (status := cluster.list(requests.DAEMON_SETS)[0]["status"]):
        response = cluster.send(step.send(response))
    return status.keys() & foreign


@in_each_release(409)
def adopt_a_replica_set(release):
    cluster = Managed(release)
    cluster.stop("manager")
    cluster.create(REPLICA_SETS, metadata={"name": "web", "labels": WEB}, spec=WORKLOAD)
    cluster.create(DEPLOYMENTS, spec=WORKLOAD)
    step = DEPLOYMENT.reconcile(copy_view(cluster, release, DEPLOYMENTS, REPLICA_SETS), None, Key("default", "web"), 0)
    request = next(step)
    while request.method != "PUT":
        request = step.send(cluster.send(request))
    return cluster.send(request).code


@in_each_release(True)
def deny_the_pod_of_a_stateful_set(release):
    cluster = Managed(release)
    cluster.create(requests.RESOURCE_QUOTAS, spec={"hard": {"pods": "0"}})
    claim = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    spec = WORKLOAD | {"volumeClaimTemplates": [{"metadata": {"name": "data"}, "spec": claim}]}
    cluster.create(STATEFUL_SETS, spec=spec | {"persistentVolumeClaimRetentionPolicy": {"whenDeleted": "Delete"}})
    return "ownerReferences" in cluster.list(requests.PERSISTENT_VOLUME_CLAIMS)[0]["metadata"]


@experiment(Behaviour.PORTLESS_SLICES_KEPT, having=False, lacking=True)
def resync_a_service_without_ports(release):
    cluster = Managed(release)
    cluster.create(requests.SERVICES, spec={"clusterIP": "None", "selector": WEB, "publishNotReadyAddresses": True})
    cluster.create(PODS, spec=CONTAINERS)
    cluster.patch(PODS, "web/status", metadata={"labels": WEB}, status={"podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}]})
    assert cluster.list(requests.ENDPOINT_SLICES)[0]["endpoints"]
    view = copy_view(cluster, release, requests.SERVICES, PODS, requests.ENDPOINT_SLICES)
    return any(endpoint_slices(Flags()).reconcile(view, None, Key("default", "web"), 0))


@in_each_release("PUT")
def relabel_a_deleted_service(release):
    cluster = Managed(release)
    cluster.create(requests.SERVICES, spec={"clusterIP": "None", "selector": WEB})
    view = copy_view(cluster, release, requests.SERVICES, requests.ENDPOINT_SLICES)
    key = Key("default", "web")
    service = view.get(requests.SERVICES, key)
    metadata = service["metadata"] | {"deletionTimestamp": "2026-01-01T00:00:00Z", "labels": {"tier": "front"}}
    view.put(requests.SERVICES, key, service | {"metadata": metadata})
    return next(endpoint_slices(Flags()).reconcile(view, None, key, 0)).method


@in_each_release(True)
def taint_the_node_of_a_terminating_pod(release):
    view = View(release)
    key = Key("default", "web")
    view.put(NODES, Key("", "node"), {"spec": {"taints": [{"key": "broken", "effect": "NoExecute"}]}})
    view.put(PODS, key, make("Pod", metadata={"deletionTimestamp": "2026-01-01T00:00:00Z"}, spec={"nodeName": "node"}))
    return any(taint_eviction(AS_RELEASED).reconcile(view, None, key, 0))


@in_each_release((False, ago(60)))
def change_the_reasons_of_conditions(release):
    node = make("Node", "node", spec={"taints": [{"key": "broken", "effect": "NoExecute"}]})
    pod = make("Pod", spec={"nodeName": "node"}, status=holds("DisruptionTarget", reason="TerminationByKubelet"))
    [patch] = sync(taint_eviction(AS_RELEASED), node, pod, release=release).select("PATCH")
    spec = {"replicas": 1, "template": {"metadata": {}}, "strategy": {"type": "Recreate"}}
    deployment = make("Deployment", spec=spec, status=holds("ReplicaFailure", reason="FailedCreate"))
    replica_set = make("ReplicaSet", spec=spec, status=holds("ReplicaFailure", since_s=5, reason="FailedDelete"))
    update = next(report(rollout_of(deployment, [replica_set]), NOW, release, is_rolling=True))
    failure = condition(json.loads(update.body), "ReplicaFailure")
    return "lastTransitionTime" in condition(patch, "DisruptionTarget"), failure["lastTransitionTime"]


@in_each_release(True)
def lose_the_node_of_a_pod_of_unknown_readiness(release):
    pod = make("Pod", spec={"nodeName": "node"}, status=holds("Ready", "Unknown"))
    return any(mark_pods(make_view(pod, release=release), "node", NOW))


@in_each_release(["/api/v1/namespaces/default/pods/web/status"])
def observe_a_ready_pod_on_a_broken_node(release):
    view = View(release)
    node = {"metadata": {"name": "a"}, "spec": {}, "status": {"conditions": [{"type": "Ready", "status": "False"}]}}
    view.put(NODES, Key("", "a"), node)
    pod = {"metadata": {"namespace": "default", "name": "web", "uid": "1"}, "spec": {"nodeName": "a"}}
    view.put(PODS, key_of(pod), pod | {"status": {"conditions": [{"type": "Ready", "status": "True"}]}})
    memory = Memory(5, (("a", Sign("", "", 0, pods=())),), ())
    step = node_lifecycle(CONTROLLERS, AS_RELEASED).reconcile(view, memory, "nodes", 0)
    return [request.path for request in islice(step, 1)]


@experiment(Behaviour.ACTIVE_PODS_COUNTED_IN_BACKOFF, having=1, lacking=0)
def fail_one_of_two_pods_of_a_job(release):
    cluster = Managed(release)
    cluster.create(JOBS, spec={"parallelism": 2, "template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}})
    cluster.patch(PODS, f"{cluster.list(PODS)[0]['metadata']['name']}/status", status={"phase": "Failed"})
    return cluster.list(JOBS)[0]["status"].get("active", 0)


@experiment(Behaviour.NODE_LEASES_CONFIRMED, having="holds", lacking="violated")
def delay_the_cache_of_leases(release):
    return explore_in(release, "node-unseen-renewal").verdict.value


@experiment(Behaviour.EXCLUDED_NAMESPACES_RESPECTED, having="holds", lacking="violated")
def exclude_a_namespace(release):
    return explore_in(release, "scheduler-excluded-namespace").verdict.value


@pytest.mark.parametrize(
    ("release", "settings", "states"),
    [
        ("1.34", "replicas=2 deletions=0", 92),
        ("1.36", "workload=job fault=none", 242),
        ("1.37", "workload=cronjob fault=none deletions=0", 223),
    ],
)
def test_pinned_counts_of_failovers(release, settings, states):
    assert explore_in(release, "failover", settings).details.distinct == states


# ---- leader election


def stop_leader(release, lease):
    """Return a world whose leader was told to stop, with the options that a simulated component has for this Lease."""
    cluster = simulated.Cluster(World(1), simulated.Options(masters=1, nodes=1, release=release), Unobserved())
    options = cluster._election(0, lease)
    of_release = {name: getattr(options, name) for name in ("release_on_cancel", "release_retries", "release_only_own")}
    world = Electors({"a": Options(**of_release)})
    world.start("a")
    world.do("a", Signal.CANCEL)
    return world


def start_simulation(release, nodes=0):
    options = simulated.Options(1, nodes, without=("kube-controller-manager", "cloud-controller-manager"), release=release)
    cluster = simulated.Cluster(World(1), options, Unobserved())
    cluster.world.run(10_000)
    return cluster


@in_each_release(True)
def write_after_a_pause(release):
    cluster = start_simulation(release)
    (leader,) = cluster.components
    assert leader.leads
    leader.pause()
    cluster.world.run(30_000)
    return leader.may_write()


@in_each_release(1000)
def read_the_election_timeout(release):
    return start_simulation(release).etcd[0].options.server.store.election_timeout_ms


@in_each_release(-600)
def set_the_clock_of_a_worker_back(release):
    cluster = start_simulation(release, nodes=1)
    set_clock(cluster, cluster.kubelets[0].machine, -600)
    return cluster.nodes[0].clock_s


@experiment(Behaviour.STALE_LEASE_RELEASED, having="", lacking="b")
def take_a_lease_over_before_its_release(release):
    world = stop_leader(release, "kube-scheduler")
    world.lease = world.lease._replace(record=world.lease.record._replace(holder_identity="b"))
    world.exchange("a")
    return world.holder


@experiment(Behaviour.LEASE_RELEASE_RETRIED, having="", lacking="a")
def write_a_lease_during_its_release(release):
    world = stop_leader(release, "kube-scheduler")
    world.serve("a")
    world.lease = world.lease._replace(resource_version=world.lease.resource_version + 1)
    world.exchange("a")
    return world.holder


# ---- controllers and the API server


class Managed(Cluster):
    """An API server and a controller manager, which converge after each write."""

    def __init__(self, release, *further):
        super().__init__(release=release)
        self.start("manager", partial(ControllerManager, (*controllers(), *further), release=release))
        self.run_for(1)

    def write(self, request):
        response = self.send(request)
        assert response.code < 300, response.body
        self.run_for(2)
        return response

    def create(self, resource, **fields):
        return self.write(requests.create(resource.path("default"), {"metadata": {"name": "web"}} | fields))

    def patch(self, resource, name="web", **fields):
        self.write(requests.merge(f"{resource.path('default')}/{name}", fields))

    def list(self, resource):
        return self.send(requests.get(resource.path("default"))).body["items"]

    def make_ready(self, *ordinals):
        for ordinal in ordinals:
            self.patch(
                PODS, f"web-{ordinal}/status", status={"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}
            )


@experiment(Behaviour.TERMINATING_REPLICAS, having=[0, 0], lacking=[None, None])
def create_a_deployment(release):
    cluster = Managed(release)
    cluster.create(DEPLOYMENTS, spec=WORKLOAD)
    return [cluster.list(resource)[0]["status"].get("terminatingReplicas") for resource in (DEPLOYMENTS, REPLICA_SETS)]


@experiment(Behaviour.SUSPENSION_CLEARS_START_TIME, having=False, lacking=True)
def suspend_a_job(release):
    cluster = Managed(release)
    cluster.create(JOBS, spec={"template": {"spec": CONTAINERS | {"restartPolicy": "Never"}}})
    cluster.patch(JOBS, spec={"suspend": True})
    return "startTime" in cluster.list(JOBS)[0]["status"]


@in_each_release([2, 1])
def cordon_a_node_that_has_recovered(release):
    cluster = Managed(release)
    node = {"metadata": {"name": "a"}, "spec": {"unschedulable": True}}
    cluster.write(requests.create(NODES.path(""), node))  # Admission taints it as not ready.
    return [len(write.new["spec"]["taints"]) for write in cluster.writes if write.kind == "nodes" and write.old]


def delete_a_namespace(release):
    """Return the last part of the path, and the status, of each write with which the controllers remove a namespace."""
    cluster = Cluster(release=release)
    writes = []

    def send(request):
        response = cluster.send(request)
        if request.method != "GET":
            writes.append((request.path.rpartition("/")[2], response.code))
        return response

    cluster.send(requests.create(requests.NAMESPACES.path(""), {"metadata": {"name": "a"}}))
    cluster.send(requests.delete_by_name(requests.NAMESPACES.path("", "a")))
    deleters = [controller for controller in controllers() if controller.name == "namespace-controller"]
    cluster.start("manager", lambda _, notify: ControllerManager(deleters, send, notify, release=release))
    cluster.run_for(6)
    return writes


@in_each_release(True)
def empty_a_namespace_without_pods(release):
    return ("pods", 200) in delete_a_namespace(release)


@in_each_release([409, 200])
def finalize_a_namespace(release):
    return [code for name, code in delete_a_namespace(release) if name == "finalize"]


@in_each_release({"count/pods"})
def limit_an_unknown_kind(release):
    cluster = Managed(release)
    cluster.create(requests.RESOURCE_QUOTAS, spec={"hard": dict.fromkeys(("count/pods", *UNCOUNTED), "1")})
    return {*cluster.list(requests.RESOURCE_QUOTAS)[0]["status"]["used"]}


@in_each_release("Released")
def release_a_static_volume(release):
    cluster = Managed(release)
    spec = {
        "accessModes": ["ReadWriteOnce"],
        "capacity": {"storage": "1Gi"},
        "claimRef": {"namespace": "default", "name": "gone", "uid": "1"},
        "csi": {"driver": "disks.example.com", "volumeHandle": "1"},
        "persistentVolumeReclaimPolicy": "Delete",
    }
    cluster.write(requests.create(requests.PERSISTENT_VOLUMES.path(""), {"metadata": {"name": "a"}, "spec": spec}))
    return cluster.writes[-1].new["status"]["phase"]


@in_each_release(1)
def delete_the_ephemeral_claim_of_an_ended_pod(release, *, is_owned=True):
    cluster = Managed(release)
    claims = requests.PERSISTENT_VOLUME_CLAIMS
    spec = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
    volume = {"name": "data", "ephemeral": {"volumeClaimTemplate": {"spec": spec}}}
    pod = cluster.create(PODS, spec=CONTAINERS | {"nodeName": "a", "volumes": [volume]}).body
    cluster.create(claims, metadata={"name": "web-data", "ownerReferences": [reference_to(pod)] if is_owned else []}, spec=spec)
    cluster.patch(PODS, "web/status", status={"phase": "Succeeded"})
    cluster.write(requests.delete_by_name(claims.path("default", "web-data")))
    return len(cluster.list(claims))


@experiment(Behaviour.POD_LIST_SHARED, having=1, lacking=2)
def count_the_lists_for_two_deleted_claims(release):
    return len(protect(release, "a", "b")[1])


def test_an_ephemeral_volume_holds_no_claim_of_a_stranger():
    assert delete_the_ephemeral_claim_of_an_ended_pod(Release.V1_34, is_owned=False) == 0


def bind_an_annotated_volume(release, annotations):
    """Return the volume and its claim."""
    cluster = Managed(release)
    modes = {"accessModes": ["ReadWriteOnce"]}
    spec = modes | {"capacity": {"storage": "2Gi"}, "awsElasticBlockStore": {"volumeID": "1"}}
    volumes = requests.PERSISTENT_VOLUMES
    cluster.write(requests.create(volumes.path(""), {"metadata": {"name": "a", "annotations": annotations}, "spec": spec}))
    cluster.create(requests.PERSISTENT_VOLUME_CLAIMS, spec=modes | {"resources": {"requests": {"storage": "1Gi"}}})
    return cluster.send(requests.get(volumes.path("", "a"))).body, *cluster.list(requests.PERSISTENT_VOLUME_CLAIMS)


@in_each_release("ebs.csi.aws.com")
def bind_an_in_tree_volume(release):
    volume, _ = bind_an_annotated_volume(release, {"pv.kubernetes.io/provisioned-by": "kubernetes.io/aws-ebs"})
    return volume["metadata"]["annotations"].get("pv.kubernetes.io/migrated-to")


@in_each_release("1Gi")
def bind_a_growing_volume(release):
    _, claim = bind_an_annotated_volume(release, {"volume.alpha.kubernetes.io/pre-resize-capacity": "1Gi"})
    return claim["status"]["capacity"]["storage"]


@in_each_release(["PATCH", "DELETE"])
def collect_a_cycle(release):
    cluster = Cluster(release=release)
    maps = requests.CONFIG_MAPS
    first, second = (cluster.send(requests.create(maps.path("default"), {"metadata": {"name": name}})).body for name in "ab")
    for name, owner in (("a", second), ("b", first)):
        cluster.send(requests.merge(maps.path("default", name), {"metadata": {"ownerReferences": [reference_to(owner)]}}))
    cluster.send(requests.delete(maps.path("default", "a"), first["metadata"]["uid"], propagationPolicy="Foreground"))
    view = View(release)
    for value in cluster.send(requests.get(maps.path("default"))).body["items"]:
        view.put(maps, key_of(value), value)
    step = garbage_collector(AS_RELEASED).reconcile(view, None, Item(maps, Key("default", "b")), 0)
    sent = [next(step)]
    with suppress(StopIteration):
        while sent[-1].method != "DELETE":
            sent.append(step.send(cluster.send(sent[-1])))
    return [request.method for request in sent if request.method != "GET"]


@in_each_release(True)
def add_the_lowest_address_to_full_endpoints(release):
    view = View(release)
    key = Key("default", "web")
    view.put(requests.SERVICES, key, {"metadata": key._asdict(), "spec": {"selector": WEB, "ipFamilies": ["IPv6"]}})
    for number in range(1001):
        ip = f"fd00::{2000 - number}"
        metadata = {"namespace": "default", "name": ip, "uid": ip, "labels": WEB, "resourceVersion": str(number)}
        view.put(PODS, Key("default", ip), {"metadata": metadata, "spec": {}, "status": {"podIP": ip, "podIPs": [{"ip": ip}]}})
    return b"fd00::1000" in next(ENDPOINTS_OF_SERVICES.reconcile(view, None, key, 0)).body


def manage_with_errors(release, fails):
    """Return a cluster in which some requests of the controllers always fail."""
    cluster = Cluster(release=release)

    def send(request):
        return Response(500, {"message": "failed"}) if fails(request) else cluster.send(request)

    cluster.start("manager", lambda _, notify: ControllerManager(controllers(), send, notify, release=release))
    return cluster


@in_each_release((404, ["ContentDeletionFailed"]))
def fail_to_delete_the_pods_of_a_namespace(release):
    cluster = manage_with_errors(release, lambda request: request.path == PODS.path("team"))
    cluster.send(requests.create(requests.NAMESPACES.path(""), {"metadata": {"name": "team"}}))
    cluster.run_for(1)
    cluster.send(requests.delete_by_name(requests.NAMESPACES.path("", "team")))
    cluster.run_for(6)
    conditions = cluster.send(requests.get(requests.NAMESPACES.path("", "team"))).body["status"].get("conditions", ())
    account = cluster.send(requests.get(requests.SERVICE_ACCOUNTS.path("team", "default")))
    return account.code, [condition["reason"] for condition in conditions if condition["status"] == "True"]


@in_each_release(True)
def fail_to_patch_taints(release):
    cluster = manage_with_errors(release, lambda request: b"taints" in request.body)
    cluster.send(requests.create(NODES.path(""), {"metadata": {"name": "a", "labels": {"kubernetes.io/os": "linux"}}}))
    cluster.run_for(1)
    return "beta.kubernetes.io/os" in cluster.send(requests.get(NODES.path("", "a"))).body["metadata"]["labels"]


def update_stateful_set(release, ready, **limits):
    """Return the stored limit, and the pods that an update replaces before any new one is ready."""
    cluster = Managed(release)
    spec = WORKLOAD | {"replicas": 3, "podManagementPolicy": "Parallel", "updateStrategy": {"rollingUpdate": limits}}
    stored = cluster.create(STATEFUL_SETS, spec=spec).body["spec"]["updateStrategy"]["rollingUpdate"]
    cluster.make_ready(*ready)
    cluster.patch(STATEFUL_SETS, spec=NEW_TEMPLATE)
    return stored.get("maxUnavailable"), [
        pod["metadata"]["name"] for pod in cluster.list(PODS) if "annotations" in pod["metadata"]
    ]


@experiment(Behaviour.STATEFUL_SET_MAX_UNAVAILABLE, having=(2, ["web-1", "web-2"]), lacking=(None, ["web-2"]))
def update_with_a_limit(release):
    return update_stateful_set(release, ready=(0, 1, 2), maxUnavailable=2)


@experiment(Behaviour.STATEFUL_SET_LIMITED_BY_DEFAULT, having=(1, ["web-0", "web-1"]), lacking=(None, ["web-2"]))
def update_with_broken_pods(release):
    return update_stateful_set(release, ready=(2,))


@experiment(Behaviour.ON_DELETE_COMPLETES, having=True, lacking=False)
def update_by_deletion(release):
    cluster = Managed(release)
    cluster.create(STATEFUL_SETS, spec=WORKLOAD | {"updateStrategy": {"type": "OnDelete"}})
    cluster.patch(STATEFUL_SETS, spec=NEW_TEMPLATE)
    cluster.write(requests.delete_by_name(PODS.path("default", "web-0")))
    cluster.make_ready(0)
    status = cluster.list(STATEFUL_SETS)[0]["status"]
    return status["currentRevision"] == status["updateRevision"]


@experiment(Behaviour.POD_TOPOLOGY_LABELS, having={"topology.kubernetes.io/zone": "one"}, lacking=None)
def create_a_pod_in_a_zone(release):
    cluster = Managed(release)
    cluster.write(
        requests.create(NODES.everywhere, {"metadata": {"name": "a", "labels": {"topology.kubernetes.io/zone": "one"}}})
    )
    return cluster.create(PODS, spec=CONTAINERS | {"nodeName": "a"}).body["metadata"].get("labels")


def read_rbac(release, path):
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(0), access=Access("RBAC"), settings=Settings(release=release))
    return server.handle(requests.get(f"/apis/rbac.authorization.k8s.io/v1/{path}"))


@experiment(Behaviour.ROLES_COVER_EVENTS_GROUP, having=[["", "events.k8s.io"]], lacking=[[""]])
def read_the_role_of_viewers(release):
    rules = read_rbac(release, "clusterroles/system:aggregate-to-view").body["rules"]
    return [rule["apiGroups"] for rule in rules if "events" in rule["resources"]]


@experiment(Behaviour.WEBSOCKETS_NEED_CREATE, having=403, lacking=404)
def exec_in_a_missing_pod_with_the_verb_get(release):
    server = Alone(lambda: "2026-01-01T00:00:00Z", Random(0), access=Access("RBAC"), settings=Settings(release=release))
    role = {"rules": [{"apiGroups": [""], "resources": ["pods/exec"], "verbs": ["get"]}]}
    binding = {"roleRef": {"kind": "ClusterRole", "name": "exec"}, "subjects": [{"kind": "User", "name": "ann"}]}
    for plural, fields in ("clusterroles", role), ("clusterrolebindings", binding):
        server.handle(requests.create(f"/apis/rbac.authorization.k8s.io/v1/{plural}", {"metadata": {"name": "exec"}} | fields))
    url = f"{PODS.path('default', 'web')}/exec?command=ls&stdout=true"
    return server.handle(Request.to("GET", url, {"Impersonate-User": "ann"})).code


@experiment(Behaviour.ROLES_COVER_TRUST_BUNDLES, having=200, lacking=404)
def read_the_binding_for_trust_bundles(release):
    return read_rbac(release, "clusterrolebindings/system:cluster-trust-bundle-discovery").code


# ---- the scheduler


def make_node(name):
    return {
        "metadata": {"name": name, "labels": {"host": name}},
        "status": {"allocatable": {"cpu": "4", "memory": "4Gi", "pods": "9"}},
    }


def make_pod(name, repels=(), **spec):
    terms = [{"topologyKey": "host", "labelSelector": {"matchLabels": {"app": app}}} for app in repels]
    spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
    return {"metadata": {"name": name, "namespace": "default", "uid": name, "labels": {"app": name}}, "spec": CONTAINERS | spec}


def decide(release, **spec):
    nodes = Snapshot.of_lists({"nodes": [make_node("a"), make_node("b")]})
    return schedule(DEFAULT.with_release(release).profiles[0], PodInfo(make_pod("web", **spec)), nodes)


@experiment(Behaviour.BALANCE_SCORES_CHANGE, having=50 + (50 + 75 - 100) // 2, lacking=75)
def request_half_of_the_processors(release):
    decision = decide(release, containers=[{"name": "main", "resources": {"requests": {"cpu": "2"}}}])
    return decision.scores["NodeResourcesBalancedAllocation"][0]


@experiment(Behaviour.DECLARED_FEATURES_REQUIRED, having=0, lacking=2)
def need_a_feature(release):
    return len(decide(release, hostNetwork=True, hostUsers=False).feasible)


def start_scheduler(release, *objects):
    """Return a scheduler with one node that has tried to place a pod, and the bodies of its requests."""
    scheduler = Scheduler(DEFAULT.with_release(release))
    for resource, value in (("nodes", make_node("a")), *objects):
        scheduler.observe(resource, value, 0)
    calls = scheduler.schedule(0, min)
    bodies = b""
    while calls:
        number, request = calls.pop()
        bodies += request.body
        calls += scheduler.receive(number, Response(200, json.loads(request.body)), 0)
    return scheduler, bodies


def is_retried(release, waiting, leaving):
    scheduler, bodies = start_scheduler(release, ("pods", leaving), ("pods", waiting))
    assert b"Unschedulable" in bodies
    scheduler.observe("pods", leaving, 1, is_deleted=True)
    scheduler.tick(20)
    return bool(scheduler.schedule(20, min))


@experiment(Behaviour.REPELLED_PODS_REQUEUED, having=True, lacking=False)
def delete_a_repelling_pod(release):
    return is_retried(release, make_pod("web"), make_pod("db", ["web"], nodeName="a"))


@experiment(Behaviour.DELETED_NOMINEES_REQUEUE, having=True, lacking=False)
def delete_a_nominated_pod_of_a_spread(release):
    selector = {"matchLabels": {"app": "db"}}
    spread = {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selector}
    waiting = PodInfo(make_pod("web", topologySpreadConstraints=[spread]))
    nominee = PodInfo(make_pod("db") | {"status": {"nominatedNodeName": "a"}})
    return may_help(PodTopologySpread(), waiting, Change("pods", nominee, None), release)


@experiment(Behaviour.ANY_ANTI_AFFINITY_TERM_REQUEUES, having=True, lacking=False)
def delete_one_of_two_avoided_apps(release):
    return is_retried(release, make_pod("web", ["db", "cache"]), make_pod("db", nodeName="a"))


@in_each_release({"type", "message"})
def reject_a_pod_again(release):
    scheduler = Scheduler(DEFAULT.with_release(release))
    status = {"conditions": [{"type": "PodScheduled", "status": "False", "reason": "Unschedulable", "message": "earlier"}]}
    scheduler.observe("pods", {"metadata": {"namespace": "a", "name": "a", "uid": "1"}, "spec": CONTAINERS, "status": status}, 0)
    [call] = scheduler.schedule(0, min)
    return {*json.loads(call.request.body)["status"]["conditions"][0]}


@experiment(Behaviour.SLOW_BINDINGS_NOMINATED, having=True, lacking=False)
def wait_for_a_volume(release):
    storage_class = {"metadata": {"name": "disk"}, "provisioner": "disk", "volumeBindingMode": "WaitForFirstConsumer"}
    claim = {
        "metadata": {"name": "data", "namespace": "default", "uid": "1", "resourceVersion": "1"},
        "spec": {"storageClassName": "disk"},
    }
    pod = make_pod("web", volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}])
    _, bodies = start_scheduler(release, ("storageclasses", storage_class), ("persistentvolumeclaims", claim), ("pods", pod))
    assert b"selected-node" in bodies
    return b"nominatedNodeName" in bodies


def start_to_terminate(pod):
    return pod | {"metadata": pod["metadata"] | {"deletionTimestamp": "2026-01-01T00:00:00Z"}}


@experiment(Behaviour.TERMINATING_ASSUMED_PODS_FORGOTTEN, having=0, lacking=1)
def count_assumed_pods_that_terminate(release):
    scheduler, _ = start_scheduler(release, ("pods", make_pod("web")))
    scheduler.observe("pods", start_to_terminate(make_pod("web")), 1)
    return len(scheduler.export_cache(1).assumed)


@experiment(Behaviour.BOUND_NOMINEES_REQUEUE_NOTHING, having=False, lacking=True)
def bind_a_nominated_pod_to_another_node(release):
    nominee = make_pod("nominee", containers=[{"name": "main", "resources": {"requests": {"cpu": "1000"}}}])
    web = make_pod("web", containers=[{"name": "main", "resources": {"requests": {"cpu": "1"}}}])
    scheduler, bodies = start_scheduler(release, ("pods", web), ("pods", nominee | {"status": {"nominatedNodeName": "a"}}))
    assert b"Unschedulable" in bodies
    scheduler.observe("pods", nominee | {"spec": nominee["spec"] | {"nodeName": "b"}}, 1)
    scheduler.tick(20)
    return bool(scheduler.schedule(20, min))


@experiment(Behaviour.TERMINATING_VICTIMS_SKIPPED, having=False, lacking=True)
def preempt_a_terminating_pod(release):
    victim = start_to_terminate(make_pod("old", nodeName="a"))
    _, bodies = start_scheduler(release, ("pods", victim), ("pods", make_pod("web", repels=["old"], priority=1)))
    assert b"nominatedNodeName" in bodies
    return b"DisruptionTarget" in bodies


# ---- versions and fields


@pytest.mark.parametrize("given", ["1.34", "v1.34", "1.34.2", "v1.34.2-eks-113cf36", "v1.34.1+k3s1", "1.34.x", 1.34])
def test_spellings_of_a_release(given):
    assert Release.parse(given) is Release.V1_34


@pytest.mark.parametrize("given", ["1.33", "1.3", "1.340", "2.34", "34", "", "latest", True, [1.34]])
def test_other_releases_are_rejected(given):
    with pytest.raises(ValueError, match=r"expected 1\.34, 1\.35"):
        Release.parse(given)


@pytest.mark.parametrize(("release", "version"), [(Release.V1_34, "v1.34.3"), (Release.V1_37, "v1.37.2")])
def test_the_server_reports_its_release(release, version):
    send = Cluster(release=release).send
    reported = send(requests.get("/version")).body
    assert (reported["gitVersion"], reported["minor"]) == (version, version.split(".")[1])


def test_the_table_names_what_exists():
    assert load_known_bugs().keys() >= RELEASED_BUGS
    schema = json.loads(types.FILE.read_text())
    assert SUPPORTED[-1].git_version.replace("v1", "v0") in schema["about"]
    for names in GATED_FIELDS.values():
        for name in names:
            type_, _, field = name.rpartition(".")
            assert field in schema["types"][type_]["fields"]


@pytest.mark.parametrize(("release", "is_known"), [(Release.V1_36, False), (Release.V1_37, True)])
@pytest.mark.parametrize(("method", "name", "media_type"), [("POST", "", "json"), ("PATCH", "web", "apply-patch+yaml")])
def test_a_gated_field_is_dropped_or_unknown(release, is_known, method, name, media_type):
    spec = CONTAINERS | {"volumes": [{"name": "scratch", "emptyDir": {"mode": 448}}]}
    body = json.dumps({"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "web"}, "spec": spec}).encode()
    url = f"{PODS.path('default', name)}?fieldValidation=Strict&fieldManager=test"
    response = Managed(release).send(Request.to(method, url, {"Content-Type": f"application/{media_type}"}, body))
    if is_known:
        assert response.body["spec"]["volumes"][0]["emptyDir"] == {}
    else:
        assert "emptyDir.mode" in response.body["message"]


def test_attestations_of_a_token_get_a_warning():
    path = f"{requests.SERVICE_ACCOUNTS.path('default', 'default')}/token"
    response = Managed(Release.V1_37).write(requests.create(path, {"spec": {"attestations": {"groups": ["apps"]}}}))
    assert "does not implement spec.attestations" in response.warnings[0]


# ---- the releases that only logs can have

SIDECAR = {
    "name": "proxy",
    "image": "app",
    "restartPolicy": "Always",
    "ports": [{"name": "proxy", "containerPort": 81, "hostPort": 81}],
}


def publish_a_sidecar(release, **spec):
    cluster = Managed(release)
    cluster.create(PODS, spec=CONTAINERS | {"initContainers": [SIDECAR], "nodeName": "unknown"})
    cluster.patch(PODS, "web/status", metadata={"labels": WEB}, status={"podIP": "10.0.0.1", "podIPs": [{"ip": "10.0.0.1"}]})
    spec |= {"selector": WEB, "publishNotReadyAddresses": True, "ports": [{"port": 80, "targetPort": "proxy"}]}
    cluster.create(requests.SERVICES, spec=spec)
    return cluster


@experiment(Behaviour.SIDECAR_PORTS_IN_ENDPOINTS, having=True, lacking=False)
def find_a_sidecar_in_endpoints(release):
    return "subsets" in publish_a_sidecar(release).list(requests.ENDPOINTS)[-1]


@experiment(Behaviour.SIDECAR_PORTS_IN_SLICES, having=True, lacking=False)
def find_a_sidecar_in_a_slice(release):
    return bool(publish_a_sidecar(release).list(requests.ENDPOINT_SLICES)[-1].get("ports"))


@experiment(Behaviour.ENDPOINTS_LABELLED, having={"endpoints.kubernetes.io/managed-by": "endpoint-controller"}, lacking=None)
def read_the_labels_of_endpoints(release):
    return publish_a_sidecar(release).list(requests.ENDPOINTS)[-1]["metadata"].get("labels")


@experiment(Behaviour.ZONELESS_HINTS_OMITTED, having=None, lacking={"forZones": [{"name": ""}]})
def prefer_close_endpoints_without_zones(release):
    view = copy_view(publish_a_sidecar(release, trafficDistribution="PreferClose"), release, requests.SERVICES, PODS)
    request = next(endpoint_slices(Flags()).reconcile(view, None, Key("default", "web"), 0))
    return json.loads(request.body)["endpoints"][0].get("hints")


@experiment(Behaviour.MIRRORED_ADDRESSES_NORMALIZED, having=["2001:db8::1"], lacking=["2001:db8:0::1"])
def mirror_a_long_address(release):
    cluster = Managed(release)
    cluster.create(requests.SERVICES, spec=PORTS)
    cluster.create(requests.ENDPOINTS, subsets=[PORTS | {"addresses": [{"ip": "2001:db8:0::1"}]}])
    return cluster.list(requests.ENDPOINT_SLICES)[-1]["endpoints"][0]["addresses"]


@experiment(Behaviour.PODS_DELETED_FIRST, having=200, lacking=404)
def delete_a_namespace_whose_pod_stays(release):
    cluster = Managed(release)
    cluster.write(requests.create(requests.NAMESPACES.everywhere, {"metadata": {"name": "team"}}))
    cluster.write(requests.create(PODS.path("team"), {"metadata": {"name": "a", "finalizers": ["a.io/b"]}, "spec": CONTAINERS}))
    cluster.write(requests.delete_by_name(requests.NAMESPACES.path("", "team")))
    cluster.run_for(6)
    return cluster.send(requests.get(requests.SERVICE_ACCOUNTS.path("team", "default"))).code


@experiment(Behaviour.POD_GENERATIONS_OBSERVED, having=True, lacking=False)
def reject_a_pod_with_a_generation(release):
    pod = make_pod("web", nodeSelector={"host": "b"})
    pod["metadata"]["generation"] = 1
    _, bodies = start_scheduler(release, ("pods", pod))
    return b"observedGeneration" in bodies


@experiment(Behaviour.STATEFUL_UPDATES_AWAIT_AVAILABILITY, having=1, lacking=2)
def update_pods_that_are_not_available_yet(release):
    cluster = Managed(release)
    cluster.create(STATEFUL_SETS, spec=WORKLOAD | {"replicas": 2, "podManagementPolicy": "Parallel", "minReadySeconds": 99})
    cluster.patch(STATEFUL_SETS, spec=NEW_TEMPLATE)
    cluster.make_ready(1)
    return cluster.list(STATEFUL_SETS)[0]["status"]["updatedReplicas"]


@experiment(Behaviour.REPLICA_SET_NAMES_SHORTENED, having=1, lacking=0)
def deploy_with_the_longest_name(release):
    cluster = Managed(release)
    cluster.create(DEPLOYMENTS, metadata={"name": "a" * 253}, spec=WORKLOAD)
    return len(cluster.list(REPLICA_SETS))


@experiment(Behaviour.GARBAGE_DELETED_BY_VERSION, having={"uid", "resourceVersion"}, lacking={"uid"})
def collect_a_pod(release):
    cluster = Managed(release)
    cluster.stop("manager")
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "deleted", "uid": "1"}
    cluster.create(PODS, metadata={"name": "web", "ownerReferences": [owner]}, spec=CONTAINERS)
    step = garbage_collector(AS_RELEASED).reconcile(copy_view(cluster, release, PODS), None, Item(PODS, Key("default", "web")), 0)
    request = next(step)
    while request.method != "DELETE":
        request = step.send(cluster.send(request))
    return {*json.loads(request.body)["preconditions"]}


@experiment(Behaviour.PORTWORX_ALWAYS_COUNTED, having=False, lacking=True)
def place_a_portworx_volume_beyond_the_limit(release):
    limits = {"metadata": {"name": "a"}, "spec": {"drivers": [{"name": "pxd.portworx.com", "allocatable": {"count": 0}}]}}
    pod = make_pod("db", volumes=[{"name": "data", "portworxVolume": {"volumeID": "disk"}}])
    snapshot = Snapshot.of_lists({"nodes": [make_node("a")], "csinodes": [limits]})
    return bool(schedule(DEFAULT.with_release(release).profiles[0], PodInfo(pod), snapshot).node)


@experiment(Behaviour.SIDECAR_HOST_PORTS_COUNTED, having=False, lacking=True)
def place_two_sidecars_with_one_host_port(release):
    pods = [make_pod("first", nodeName="a", initContainers=[SIDECAR]), make_pod("second", initContainers=[SIDECAR])]
    snapshot = Snapshot.of_lists({"nodes": [make_node("a")], "pods": pods[:1]})
    return bool(schedule(DEFAULT.with_release(release).profiles[0], PodInfo(pods[1]), snapshot).node)


# ---- what all releases have


@pytest.mark.long
@pytest.mark.parametrize("run", COMMON, ids=lambda run: run.__name__)
def test_a_detail_that_all_releases_have(run):
    assert run(Release.V1_34) == COMMON[run]
