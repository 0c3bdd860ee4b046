"""Hypotheses are needed: without one, the real components break the property that assumes it, and no fault is involved.

Each test is named after its hypothesis, or after what a property's sentence exempts. No kubelet runs; the tests write the
statuses of pods and nodes.
"""

import itertools
from contextlib import ExitStack
from datetime import UTC, datetime, timedelta

import pytest

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH, Client
from kubeproof.conformance.conform.real_replay.control_plane import LOOPBACK, Process, require_executables, start_control_plane
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.credentials import write_kubeconfig
from kubeproof.conformance.systems.kubernetes.objects.fields import at, condition, is_deleted, name, uid
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]

CONTROLLERS = (
    "job,replicaset,deployment,statefulset,disruption,garbagecollector,persistentvolume-binder,nodelifecycle,"
    "taint-eviction-controller,cronjob,resourcequota,endpointslice,endpointslicemirroring,namespace"
)
PODS = "/api/v1/namespaces/default/pods"
MAPS = "/api/v1/namespaces/default/configmaps"
CLAIMS = "/api/v1/namespaces/default/persistentvolumeclaims"
VOLUMES = "/api/v1/persistentvolumes"
NODES = "/api/v1/nodes"
EVENTS = "/api/v1/namespaces/default/events"
SERVICES = "/api/v1/namespaces/default/services"
SLICES = "/apis/discovery.k8s.io/v1/namespaces/default/endpointslices"
JOBS = "/apis/batch/v1/namespaces/default/jobs"
CRON_JOBS = "/apis/batch/v1/namespaces/default/cronjobs"
APPS = "/apis/apps/v1/namespaces/default"
BUDGETS = "/apis/policy/v1/namespaces/default/poddisruptionbudgets"
LEASES = "/apis/coordination.k8s.io/v1/namespaces/kube-node-lease/leases"

CONTAINER = {"name": "app", "image": "app"}
BOUND = {"nodeName": "absent", "containers": [CONTAINER]}
"""The spec of a pod that stays when it is deleted, since no kubelet confirms its end."""
KEPT = ["example.com/keep"]


class Cluster:
    """Writes objects that have the label `test`, with a value for each test."""

    def __init__(self, client: Client, label: str) -> None:
        self.client = client
        self.name = label
        self.labels = {"test": label}

    def create(self, path: str, suffix: str = "", metadata: dict | None = None, **fields) -> dict:
        metadata = {"name": self.name + suffix, "labels": self.labels, **(metadata or {})}
        return self.client.require("POST", path, {"metadata": metadata, **fields})

    def get(self, path: str, suffix: str = "") -> dict | None:
        return self.client.find(f"{path}/{self.name}{suffix}")

    def patch(self, path: str, **fields) -> dict:
        return self.client.require("PATCH", path, fields, MERGE_PATCH)

    def list(self, path: str) -> list[dict]:
        return self.client.require("GET", f"{path}?labelSelector=test%3D{self.name}")["items"]

    def wait_for_pods(self, count: int) -> list[dict]:
        wait(lambda: len(self.list(PODS)) == count)
        return self.list(PODS)

    def set_status(self, pod: dict, phase: str, ready_since: datetime | None = None) -> None:
        ready = [{"type": "Ready", "status": "True", "lastTransitionTime": f"{ready_since:%FT%TZ}"}] if ready_since else []
        self.patch(f"{PODS}/{name(pod)}/status", status={"phase": phase, "conditions": ready})

    def create_workload(self, plural: str, **spec) -> dict:
        template = {"metadata": {"labels": self.labels}, "spec": BOUND}
        return self.create(f"{APPS}/{plural}", spec={"selector": {"matchLabels": self.labels}, "template": template, **spec})

    def create_job(self, **spec) -> dict:
        template = {"metadata": {"labels": self.labels}, "spec": {**BOUND, "restartPolicy": "Never"}}
        return self.create(JOBS, spec={"completions": 1, "template": template, **spec})

    def create_node(self, suffix: str = "", ready: str = "True") -> dict:
        resources = {"cpu": "1", "pods": "9"}
        status = {"allocatable": resources, "capacity": resources, "conditions": [{"type": "Ready", "status": ready}]}
        labels = {**self.labels, "topology.kubernetes.io/zone": self.name}
        return self.create(NODES, suffix, {"labels": labels}, status=status)

    def schedule(self, suffix: str, **spec) -> None:
        """Create a pod for the node of this test, whatever its taints, and wait until it is bound."""
        spec = {"containers": [CONTAINER], "nodeSelector": self.labels, "tolerations": [{"operator": "Exists"}], **spec}
        self.create(PODS, suffix, spec=spec)
        wait(lambda: at(self.get(PODS, suffix), "spec", "nodeName"))

    def create_volume(self, suffix: str = "", metadata: dict | None = None, **spec) -> dict:
        source = {} if "nfs" in spec else {"csi": {"driver": "example.com", "volumeHandle": self.name + suffix}}
        spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": self.name, **source, **spec}
        return self.create(VOLUMES, suffix, metadata, spec=spec)

    def bind_claim(self, suffix: str = "", metadata: dict | None = None, size: str = "1Gi", **spec) -> dict:
        spec = {"resources": {"requests": {"storage": size}}, "accessModes": ["ReadWriteOnce"], **spec}
        self.create(CLAIMS, suffix, metadata, spec={"storageClassName": self.name, **spec})
        wait(lambda: at(self.get(CLAIMS, suffix), "status", "phase") == "Bound")
        return self.get(CLAIMS, suffix)

    def renew(self, suffix: str, time: datetime) -> None:
        spec = {"renewTime": f"{time:%FT%T.%fZ}"}
        if self.get(LEASES, suffix):
            self.patch(f"{LEASES}/{self.name}{suffix}", spec=spec)
        else:
            self.create(LEASES, suffix, spec=spec)


def wait(is_true) -> None:
    wait_until(is_true, every_s=0.5)


def refer_to(owner: dict, **fields) -> dict:
    return {"apiVersion": "v1", "kind": "ConfigMap", "name": name(owner), "uid": uid(owner), **fields}


def now() -> datetime:
    return datetime.now(UTC)


@pytest.fixture(scope="module")
def client():
    try:
        require_executables()
    except InvalidInput as missing:
        pytest.skip(str(missing))
    plugins = "TaintNodesByCondition,StorageObjectInUseProtection,DefaultTolerationSeconds"
    flags = {"disable-admission-plugins": plugins, "event-ttl": "20s"}
    with start_control_plane(1, Limits(), flags) as plane, ExitStack() as stack:
        config = plane.guard.folder / "kubeconfig"
        servers = {"real": f"https://{LOOPBACK}:{plane.client.pool.port}"}
        write_kubeconfig(config, servers, plane.identity.certificate, plane.client.token)
        common = {"secure-port": 0, "kubeconfig": config, "leader-elect": "false"}
        timing = {"node-monitor-period": "1s", "node-monitor-grace-period": "8s", "node-eviction-rate": 10}
        stack.callback(Process(plane.guard, "kube-scheduler", common).kill)
        stack.callback(Process(plane.guard, "kube-controller-manager", {**common, **timing, "controllers": CONTROLLERS}).kill)
        yield plane.client


@pytest.fixture
def cluster(client: Client, request: pytest.FixtureRequest) -> Cluster:
    return Cluster(client, request.node.name.removeprefix("test_").replace("_", "-"))


# ---- api and end_to_end


def test_version_zero(cluster: Cluster) -> None:
    read = cluster.create(MAPS)
    cluster.patch(f"{MAPS}/{cluster.name}", data={"lost": "update"})
    read["metadata"]["resourceVersion"] = "0"
    assert "data" not in cluster.client.require("PUT", f"{MAPS}/{cluster.name}", read)


def test_events_ignore_the_policy(cluster: Cluster) -> None:
    cluster.create(EVENTS, metadata={"finalizers": ["orphan"]}, involvedObject={"namespace": "default"})
    cluster.client.send("DELETE", f"{EVENTS}/{cluster.name}", {"propagationPolicy": "Orphan"})
    assert cluster.get(EVENTS) is None


@pytest.mark.slow
def test_only_api_servers_write(cluster: Cluster) -> None:
    cluster.create(EVENTS, metadata={"finalizers": KEPT}, involvedObject={"namespace": "default"})
    wait(lambda: cluster.get(EVENTS) is None)


# ---- admission


def test_quota_comes_first(cluster: Cluster) -> None:
    cluster.create("/api/v1/namespaces")
    namespace = f"/api/v1/namespaces/{cluster.name}"
    quotas = f"{namespace}/resourcequotas"
    cluster.create(f"{namespace}/serviceaccounts", metadata={"name": "default"})
    cluster.create(quotas, spec={"hard": {"pods": "2"}})
    wait(lambda: at(cluster.get(quotas), "status", "used"))
    for suffix in ("-a", "-b"):
        cluster.create(f"{namespace}/pods", suffix, spec=BOUND)
    cluster.patch(f"{quotas}/{cluster.name}", spec={"hard": {"pods": "1"}})
    wait(lambda: cluster.get(quotas)["status"] == {"hard": {"pods": "1"}, "used": {"pods": "2"}})


# ---- job


def wait_until_complete(cluster: Cluster) -> int:
    """Return the successes that the complete Job has counted."""
    wait(lambda: condition(cluster.get(JOBS), "Complete"))
    return cluster.get(JOBS)["status"]["succeeded"]


def succeed_all(cluster: Cluster) -> None:
    for pod in cluster.list(PODS):
        cluster.set_status(pod, "Succeeded")


def test_no_success_policy(cluster: Cluster) -> None:
    cluster.create_job(completions=3, parallelism=1, completionMode="Indexed", successPolicy={"rules": [{"succeededCount": 1}]})
    cluster.wait_for_pods(1)
    succeed_all(cluster)
    assert wait_until_complete(cluster) == 1


@pytest.mark.slow
def test_deleted_pods_fail(cluster: Cluster) -> None:
    cluster.create_job()
    (first,) = cluster.wait_for_pods(1)
    cluster.client.require("DELETE", f"{PODS}/{name(first)}")
    cluster.wait_for_pods(2)
    wait(lambda: at(cluster.get(JOBS), "status", "failed"))
    succeed_all(cluster)
    assert wait_until_complete(cluster) == 1


def test_uninterrupted_job(cluster: Cluster) -> None:
    cluster.create_job()
    cluster.wait_for_pods(1)
    cluster.patch(f"{JOBS}/{cluster.name}", spec={"suspend": True})
    wait(lambda: is_deleted(cluster.list(PODS)[0]))
    succeed_all(cluster)
    cluster.patch(f"{JOBS}/{cluster.name}", spec={"suspend": False})
    cluster.wait_for_pods(2)
    succeed_all(cluster)
    assert wait_until_complete(cluster) == 1


def test_own_pods_of_a_job(cluster: Cluster) -> None:
    cluster.create_job()
    (first,) = cluster.wait_for_pods(1)
    cluster.patch(f"{PODS}/{name(first)}", metadata={"finalizers": None})
    succeed_all(cluster)
    cluster.wait_for_pods(2)
    succeed_all(cluster)
    assert wait_until_complete(cluster) == 1


def test_returned_finalizer(cluster: Cluster) -> None:
    cluster.create_job(completions=2, parallelism=1)
    (first,) = cluster.wait_for_pods(1)
    cluster.set_status(first, "Succeeded")
    wait(lambda: at(cluster.get(JOBS), "status", "succeeded"))
    cluster.patch(f"{PODS}/{name(first)}", metadata={"finalizers": first["metadata"]["finalizers"]})
    wait(lambda: at(cluster.get(JOBS), "status", "succeeded") == 2)
    assert [pod["status"]["phase"] for pod in cluster.list(PODS)].count("Succeeded") == 1


def test_fixed_job_counts(cluster: Cluster) -> None:
    cluster.create_job(completionMode="Indexed")
    cluster.wait_for_pods(1)
    succeed_all(cluster)
    wait_until_complete(cluster)
    cluster.patch(f"{JOBS}/{cluster.name}", spec={"completions": 3, "parallelism": 3})
    assert wait_until_complete(cluster) == 1


def test_no_indexes(cluster: Cluster) -> None:
    cluster.create_job(completions=2, parallelism=2, completionMode="Indexed")
    cluster.set_status(max(cluster.wait_for_pods(2), key=name), "Succeeded")
    wait(lambda: at(cluster.get(JOBS), "status", "succeeded"))
    cluster.patch(f"{JOBS}/{cluster.name}", spec={"completions": 1, "parallelism": 1})
    wait(lambda: not at(cluster.get(JOBS), "status", "succeeded"))


# ---- other workloads


def test_own_pods_of_a_stateful_set(cluster: Cluster) -> None:
    cluster.create(PODS, "-1", spec=BOUND)
    cluster.create(PODS, "-01", spec=BOUND)
    cluster.create_workload("statefulsets", replicas=2)
    wait(lambda: all(at(cluster.get(PODS, suffix), "metadata", "ownerReferences") for suffix in ("-1", "-01")))


def test_removed_revision_label(cluster: Cluster) -> None:
    cluster.create_workload("statefulsets", replicas=1)
    (pod,) = cluster.wait_for_pods(1)
    cluster.set_status(pod, "Running", now())
    cluster.patch(f"{PODS}/{name(pod)}", metadata={"labels": {"controller-revision-hash": None}})
    wait(lambda: is_deleted(cluster.get(PODS, "-0")))


def test_adopted_ordinal(cluster: Cluster) -> None:
    cluster.set_status(cluster.create(PODS, "-5", spec=BOUND), "Running", now())
    cluster.create_workload("statefulsets", replicas=0)
    wait(lambda: is_deleted(cluster.get(PODS, "-5")))


def test_fixed_surge(cluster: Cluster) -> None:
    path = f"{APPS}/deployments"
    cluster.create_workload("deployments", replicas=2, strategy={"rollingUpdate": {"maxSurge": 2, "maxUnavailable": 0}})
    cluster.wait_for_pods(2)
    cluster.patch(f"{path}/{cluster.name}", spec={"template": {"metadata": {"annotations": {"version": "2"}}}})
    cluster.wait_for_pods(4)
    lowered = cluster.patch(f"{path}/{cluster.name}", spec={"strategy": {"rollingUpdate": {"maxSurge": 1}}})
    wait(lambda: cluster.get(path)["status"]["observedGeneration"] >= lowered["metadata"]["generation"])
    assert [each["spec"]["replicas"] for each in cluster.list(f"{APPS}/replicasets")] == [2, 2]


def test_own_replica_sets(cluster: Cluster) -> None:
    cluster.create_workload("deployments", replicas=1)
    cluster.wait_for_pods(1)
    (replica_set,) = cluster.list(f"{APPS}/replicasets")
    scaled = cluster.patch(f"{APPS}/replicasets/{name(replica_set)}", spec={"replicas": 3})
    assert scaled["spec"]["replicas"] == 3


def test_unavailable_pods_go_first(cluster: Cluster) -> None:
    cluster.create_workload("replicasets", replicas=2, minReadySeconds=3600)
    available, only_ready = cluster.wait_for_pods(2)
    cluster.patch(f"{PODS}/{name(available)}", metadata={"annotations": {"controller.kubernetes.io/pod-deletion-cost": "-1"}})
    cluster.set_status(available, "Running", now() - timedelta(days=1))
    cluster.set_status(only_ready, "Running", now())
    wait(lambda: at(cluster.get(f"{APPS}/replicasets"), "status", "readyReplicas") == 2)
    cluster.patch(f"{APPS}/replicasets/{cluster.name}", spec={"replicas": 1})
    wait(lambda: any(map(is_deleted, cluster.list(PODS))))
    assert [name(pod) for pod in cluster.list(PODS) if is_deleted(pod)] == [name(available)]


def test_both_limits_round_to_zero(cluster: Cluster) -> None:
    cluster.create_workload("deployments", replicas=1, strategy={"rollingUpdate": {"maxSurge": 0, "maxUnavailable": "10%"}})
    (pod,) = cluster.wait_for_pods(1)
    cluster.set_status(pod, "Running", now())
    wait(lambda: at(cluster.get(f"{APPS}/deployments"), "status", "availableReplicas"))
    cluster.patch(f"{APPS}/deployments/{cluster.name}", spec={"template": {"metadata": {"annotations": {"version": "2"}}}})
    wait(lambda: is_deleted(cluster.client.find(f"{PODS}/{name(pod)}")))


def test_ready_pods_run(cluster: Cluster) -> None:
    cluster.set_status(cluster.create(PODS, spec=BOUND), "Pending", now())
    cluster.create(BUDGETS, spec={"minAvailable": 1, "selector": {"matchLabels": cluster.labels}})
    wait(lambda: at(cluster.get(BUDGETS), "status", "currentHealthy") == 1)
    assert cluster.get(BUDGETS)["status"]["disruptionsAllowed"] == 0
    cluster.create(f"{PODS}/{cluster.name}/eviction", apiVersion="policy/v1", kind="Eviction")
    assert is_deleted(cluster.get(PODS))


# ---- ownership


def test_foreground(cluster: Cluster) -> None:
    owner = cluster.create(MAPS, "-owner", {"finalizers": KEPT})
    cluster.create(MAPS, metadata={"ownerReferences": [refer_to(owner, blockOwnerDeletion=True)]})
    # The collector shows that it has observed the first dependent by collecting a later one.
    cluster.create(MAPS, "-later", {"ownerReferences": [refer_to(owner, name="absent", uid="absent")]})
    wait(lambda: cluster.get(MAPS, "-later") is None)
    cluster.client.require("DELETE", f"{MAPS}/{name(owner)}", {"propagationPolicy": "Foreground"})
    wait(lambda: cluster.get(MAPS) is None)
    assert cluster.get(MAPS, "-owner")


def test_true_references(cluster: Cluster) -> None:
    owner = cluster.create("/api/v1/namespaces/kube-public/configmaps")
    cluster.create(MAPS, metadata={"ownerReferences": [refer_to(owner)]})
    wait(lambda: cluster.get(MAPS) is None)
    assert cluster.get("/api/v1/namespaces/kube-public/configmaps")


def test_no_owner_after_deletion(cluster: Cluster) -> None:
    owner = cluster.create(MAPS, "-owner")
    cluster.create(MAPS, metadata={"finalizers": KEPT, "ownerReferences": [refer_to(owner, name="absent", uid="absent")]})
    wait(lambda: is_deleted(cluster.get(MAPS)))
    cluster.patch(f"{MAPS}/{cluster.name}", metadata={"ownerReferences": [refer_to(owner)]})
    cluster.patch(f"{MAPS}/{cluster.name}", metadata={"finalizers": None})
    assert [*map(name, cluster.list(MAPS))] == [name(owner)]


@pytest.mark.slow
def test_deletions_by_reference_of_a_job(cluster: Cluster) -> None:
    template = {"metadata": {"labels": cluster.labels}, "spec": {"template": {"spec": {**BOUND, "restartPolicy": "Never"}}}}
    cluster.create(CRON_JOBS, spec={"schedule": "@every 5s", "concurrencyPolicy": "Replace", "jobTemplate": template})
    released = []

    def release() -> bool:
        # The Job may be replaced at any time.
        for job in at(cluster.get(CRON_JOBS), "status", "active") or ():
            change = {"metadata": {"uid": job["uid"], "ownerReferences": None}}
            cluster.client.send("PATCH", f"{JOBS}/{job['name']}", change, MERGE_PATCH)
        released.extend(uid(job) for job in cluster.list(JOBS) if not at(job, "metadata", "ownerReferences"))
        return bool(released)

    wait(release)
    wait(lambda: released[0] not in map(uid, cluster.list(JOBS)))
    cluster.client.require("DELETE", f"{CRON_JOBS}/{cluster.name}")


def test_deletions_by_reference_of_a_slice(cluster: Cluster) -> None:
    cluster.create(SERVICES, spec={"selector": cluster.labels, "ports": [{"port": 80}]})
    wait(lambda: cluster.list(SLICES))
    path = f"{SLICES}/{name(cluster.list(SLICES)[0])}"
    cluster.patch(path, metadata={"ownerReferences": None})
    cluster.patch(f"{SERVICES}/{cluster.name}", metadata={"labels": {"changed": "true"}})
    wait(lambda: cluster.client.find(path) is None)


# ---- endpoints


def test_no_other_slices(cluster: Cluster) -> None:
    pod = cluster.create(PODS, spec=BOUND)
    cluster.create(SERVICES, spec={"ports": [{"port": 80}]})
    address = {"ip": "192.0.2.1", "targetRef": {"kind": "Pod", "namespace": "default", "name": name(pod), "uid": uid(pod)}}
    cluster.create("/api/v1/namespaces/default/endpoints", subsets=[{"addresses": [address], "ports": [{"port": 80}]}])
    wait(lambda: cluster.list(SLICES))
    (endpoint,) = cluster.list(SLICES)[0]["endpoints"]
    assert (endpoint["targetRef"]["uid"], endpoint["conditions"]["ready"]) == (uid(pod), True)


# ---- volume_binding


def test_no_recycling(cluster: Cluster) -> None:
    cluster.create_volume(nfs={"server": LOOPBACK, "path": "/"}, persistentVolumeReclaimPolicy="Recycle")
    first = cluster.bind_claim("-first")
    cluster.create(PODS, spec=BOUND)
    cluster.client.require("DELETE", f"{CLAIMS}/{name(first)}")

    def is_available() -> bool:
        # The recycler's watch starts only once the watch cache is current, for which an old etcd needs a write of a pod.
        cluster.patch(f"{PODS}/{cluster.name}", metadata={"annotations": {"time": str(now())}})
        status = {"status": {"phase": "Succeeded"}}
        cluster.client.send("PATCH", f"{PODS}/recycler-for-{cluster.name}/status", status, MERGE_PATCH)
        return cluster.get(VOLUMES)["status"]["phase"] == "Available"

    wait(is_available)
    assert cluster.bind_claim("-second")["spec"]["volumeName"] == first["spec"]["volumeName"]


def test_only_binders_bind(cluster: Cluster) -> None:
    cluster.create_volume()
    wait(lambda: cluster.get(VOLUMES)["status"]["phase"] == "Available")
    restored = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    claim = cluster.bind_claim(metadata=restored, size="9Gi", volumeName=cluster.name)
    assert claim["status"]["capacity"] == {"storage": "1Gi"}


def test_provisioned_volumes_win(cluster: Cluster) -> None:
    cluster.create_volume("-static")
    claim = cluster.bind_claim()
    provisioned = {"annotations": {"pv.kubernetes.io/provisioned-by": "example.com"}}
    reference = {"namespace": "default", "name": name(claim), "uid": uid(claim)}
    cluster.create_volume(metadata=provisioned, claimRef=reference, persistentVolumeReclaimPolicy="Delete")
    wait(lambda: cluster.get(VOLUMES)["status"]["phase"] == "Released")
    assert not is_deleted(cluster.get(CLAIMS))


def test_volumes_stay(cluster: Cluster) -> None:
    cluster.create_volume()
    first = cluster.bind_claim("-first")
    cluster.client.require("DELETE", f"{VOLUMES}/{cluster.name}")
    cluster.create_volume(claimRef={"namespace": "default", "name": f"{cluster.name}-second"})
    assert cluster.bind_claim("-second")["spec"]["volumeName"] == first["spec"]["volumeName"]


# ---- the scheduler


def request(cpu: str) -> list[dict]:
    return [{**CONTAINER, "resources": {"requests": {"cpu": cpu}}}]


def test_scheduled_pods(cluster: Cluster) -> None:
    cluster.create_node()
    cluster.schedule("-scheduled", containers=request("1"))
    cluster.schedule("-named", containers=request("1"), nodeName=cluster.name, nodeSelector={"no": "node"})


def test_fixed_resources(cluster: Cluster) -> None:
    cluster.create_node()
    for suffix in ("-a", "-b"):
        cluster.schedule(suffix, containers=request("500m"))
    resized = cluster.patch(
        f"{PODS}/{cluster.name}-a/resize",
        spec={"containers": [{**cluster.get(PODS, "-a")["spec"]["containers"][0], **request("1")[0]}]},
    )
    assert resized["spec"]["containers"][0]["resources"] == {"requests": {"cpu": "1"}}


def test_shrunk_node(cluster: Cluster) -> None:
    cluster.create_node()
    cluster.schedule("", containers=request("1"))
    shrunk = cluster.patch(f"{NODES}/{cluster.name}/status", status={"allocatable": {"cpu": "500m"}})
    assert shrunk["status"]["allocatable"]["cpu"] == "500m"


def test_relabelled_pod(cluster: Cluster) -> None:
    cluster.create_node()
    term = {"labelSelector": {"matchLabels": {"repelled": "true"}}, "topologyKey": "topology.kubernetes.io/zone"}
    for suffix in ("-a", "-b"):
        cluster.schedule(suffix, affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}})
    relabelled = cluster.patch(f"{PODS}/{cluster.name}-a", metadata={"labels": {"repelled": "true"}})
    assert relabelled["spec"]["nodeName"] == cluster.get(PODS, "-b")["spec"]["nodeName"]


def test_fixed_labels(cluster: Cluster) -> None:
    cluster.create_node()
    term = {"labelSelector": {"matchLabels": cluster.labels}, "topologyKey": "kubernetes.io/hostname"}
    for suffix in ("-a", "-b"):
        cluster.schedule(suffix, affinity={"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}})


def test_ports_of_init_containers(cluster: Cluster) -> None:
    cluster.create_node()
    for suffix in ("-a", "-b"):
        cluster.schedule(suffix, initContainers=[{**CONTAINER, "name": "init", "ports": [{"containerPort": 80, "hostPort": 80}]}])


# ---- nodes and kubelets


@pytest.mark.slow
def test_later_renewals(cluster: Cluster) -> None:
    cluster.create_node()
    times = (now() - timedelta(hours=hours) for hours in itertools.count())

    def is_unreachable() -> bool:
        cluster.renew("", next(times))
        return condition(cluster.get(NODES), "Ready")["status"] == "Unknown"

    wait(is_unreachable)


def test_not_ready(cluster: Cluster) -> None:
    cluster.create_node("-ready")
    cluster.create_node(ready="False")

    def is_tainted() -> bool:
        # Without any ready node the controller taints none.
        for suffix, ready in (("-ready", "True"), ("", "False")):
            cluster.renew(suffix, now())
            cluster.patch(f"{NODES}/{cluster.name}{suffix}/status", status={"conditions": [{"type": "Ready", "status": ready}]})
        taints = cluster.get(NODES)["spec"].get("taints", [])
        return any((taint["key"], taint["effect"]) == ("node.kubernetes.io/not-ready", "NoExecute") for taint in taints)

    wait(is_tainted)


def test_one_matching_toleration(cluster: Cluster) -> None:
    cluster.create_node()
    tolerations = [{"key": "lost", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}, {"operator": "Exists"}]
    cluster.schedule("", tolerations=tolerations)
    cluster.patch(f"{NODES}/{cluster.name}", spec={"taints": [{"key": "lost", "effect": "NoExecute"}]})
    wait(lambda: is_deleted(cluster.get(PODS)))


def test_phases_of_kubelets(cluster: Cluster) -> None:
    cluster.set_status(cluster.create(PODS, spec=BOUND), "Failed")
    cluster.client.require("DELETE", f"{PODS}/{cluster.name}")
    assert cluster.get(PODS) is None


def test_no_forced_deletion(cluster: Cluster) -> None:
    cluster.create(PODS, spec={**BOUND, "terminationGracePeriodSeconds": 0})
    cluster.client.require("DELETE", f"{PODS}/{cluster.name}")
    assert cluster.get(PODS) is None


def test_allocated_ranges(cluster: Cluster) -> None:
    ranges = [cluster.create(NODES, suffix, spec={"podCIDR": "10.0.0.0/24"})["spec"]["podCIDRs"] for suffix in ("-a", "-b")]
    assert ranges == [["10.0.0.0/24"]] * 2


# ---- namespaces


@pytest.mark.slow
def test_pods_leave_namespaces_first(cluster: Cluster) -> None:
    """A policy denies the deletion of a pod, and its namespace loses the other objects nevertheless."""
    inside = f"/api/v1/namespaces/{cluster.name}"
    cluster.create("/api/v1/namespaces")
    cluster.client.require("POST", f"{inside}/serviceaccounts", {"metadata": {"name": "default"}})
    cluster.create(f"{inside}/pods", spec=BOUND)
    cluster.create(f"{inside}/secrets")
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "operations": ["DELETE"], "resources": ["pods"]}
    constraints = {"resourceRules": [rule], "objectSelector": {"matchLabels": cluster.labels}}
    admission = "/apis/admissionregistration.k8s.io/v1"
    policy = {"matchConstraints": constraints, "validations": [{"expression": "false"}]}
    binding = {"policyName": cluster.name, "validationActions": ["Deny"]}
    cluster.create(f"{admission}/validatingadmissionpolicies", spec=policy)
    cluster.create(f"{admission}/validatingadmissionpolicybindings", spec=binding)
    wait(lambda: cluster.client.send("DELETE", f"{inside}/pods/{cluster.name}?dryRun=All").code >= 400)
    cluster.client.require("DELETE", inside)
    wait(lambda: cluster.get(f"{inside}/secrets") is None)
    assert not is_deleted(cluster.client.require("GET", f"{inside}/pods/{cluster.name}"))
