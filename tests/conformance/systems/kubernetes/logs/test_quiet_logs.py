"""Logs in which little is written before a wrong write, so that only a snapshot at their end has the objects."""

import json

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.subjects import SUBJECTS
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import (
    DEPLOYMENTS,
    JOBS,
    LEASES,
    NAMESPACES,
    NODES,
    PODS,
    REPLICATION_CONTROLLERS,
    create,
    delete_by_name,
    get,
    merge,
    replace,
)
from kubeproof.impl.controllers.pods import pod_of
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.shippers import CLOUDS
from tests.conformance.systems.kubernetes.logs.test_laws import check, describe
from tests.conformance.systems.kubernetes.logs.test_snapshots import as_json, as_transcript, take_snapshot

MANAGER = "system:kube-controller-manager"
SPEC = build_template("solo", "app:1")["spec"] | {"containers": [{"name": "main", "image": "app:1", "resources": {}}]}


class QuietCluster(AuditedCluster):
    def audit(self, request):
        response = super().audit(request)
        for event in self.events[-1:]:
            event.setdefault("user", {"username": "admin" if event["userAgent"] == "kubectl" else MANAGER})
        return response

    def start_log(self):
        self.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "beat"}}))
        self.run_for(20)
        self.events.clear()
        self.audit(merge(NAMESPACES.path("", NAMESPACE), {"metadata": {"labels": {"a": "b"}}}))
        self.beat()
        self.run_for(20)

    def beat(self):
        """Log a write that dates the log, and the heartbeat of the node."""
        self.audit(create(LEASES.path(NAMESPACE), {"metadata": {"generateName": "beat-"}}))
        self.audit(merge(LEASES.path(NAMESPACE, "beat"), {}))
        self.events[-1]["objectRef"] |= {"namespace": "kube-node-lease", "name": "node"}
        del self.events[-1]["responseObject"]

    def send_as(self, sender, request):
        self.audit(request)
        if sender == "kube-scheduler":
            self.events[-1] |= {"userAgent": "kube-scheduler/v1.36.0", "user": {"username": "system:kube-scheduler"}}
        else:
            self.events[-1] |= {"userAgent": f"kube-controller-manager/v1.36.0/{sender}", "user": {"username": MANAGER}}

    def bind(self, name):
        path = PODS.path(NAMESPACE, name)
        metadata = {"namespace": NAMESPACE, "name": name, "uid": self.send(get(path)).body["metadata"]["uid"]}
        binding = {"metadata": metadata, "target": {"kind": "Node", "name": "node"}}
        self.send_as("kube-scheduler", create(f"{path}/binding", binding))
        self.audit(merge(f"{path}/status", {"status": {"phase": "Running"}}))

    def renew(self):
        """Renew the Lease of the scheduler. As in a real log, the request names the replaced version outside of its body."""
        path = LEASES.path(NAMESPACE, "beat")
        lease = self.send(get(path)).body
        self.send_as("kube-scheduler", replace(path, lease | {"spec": {"leaseTransitions": len(self.events) + 1}}))
        event = self.events[-1]
        event["userAgent"] += "/leader-election"
        event["objectRef"] |= {"namespace": "kube-system", "name": "kube-scheduler"}
        event["objectRef"]["resourceVersion"] = lease["metadata"]["resourceVersion"]
        self.run_for(2)

    def finish(self, form=as_transcript):
        """Return the log, and a snapshot from its end."""
        self.run_for(20)
        self.beat()
        renewal = {"renewTime": self.events[-1]["stageTimestamp"]}
        objects = take_snapshot(self)
        metadata = objects[0]["metadata"] | {"namespace": "kube-system", "name": "kube-controller-manager"}
        objects[0] = objects[0] | {"metadata": metadata, "spec": renewal}
        return self.events, form(objects)


def test_a_count_of_unchanged_pods_needs_no_report_of_a_kubelet():
    cluster = QuietCluster()
    running = [subject.watcher for subject in SUBJECTS if subject.name == "replication-controller"]
    cluster.start("replication", lambda _, notify: ControllerManager(running, cluster.audit, notify, release=Release.V1_36))
    cluster.create(REPLICATION_CONTROLLERS, "web", replicas=2, template=build_template("web", "app:1"))
    cluster.start_log()
    path = REPLICATION_CONTROLLERS.path(NAMESPACE, "web")
    stored = cluster.send(get(path)).body
    status = stored["status"] | {"readyReplicas": 1, "availableReplicas": 1}
    cluster.send_as("replication-controller", replace(f"{path}/status", stored | {"status": status}))
    events, snapshot = cluster.finish()
    [violation] = check(events, snapshot).violations
    assert "readyReplicas" in violation.message
    without_kubelets = [event for event in events if event["objectRef"].get("name") != "node"]
    assert not check(without_kubelets, snapshot).violations


@pytest.mark.parametrize("form", [as_transcript, as_json])
def test_a_suspended_job_starts_no_pod_whatever_its_status_and_its_other_pods(form):
    cluster = QuietCluster()
    template = build_template("work", "app:1")
    template["spec"]["restartPolicy"] = "Never"
    cluster.create(JOBS, "work", suspend=True, template=template)
    cluster.create(PODS, "solo", **SPEC)
    cluster.start_log()
    path = JOBS.path(NAMESPACE, "work")
    job = cluster.send(get(path)).body
    cluster.send_as("job-controller", create(PODS.path(NAMESPACE), pod_of(job["spec"]["template"], job)))
    cluster.send_as("job-controller", replace(f"{path}/status", job | {"status": job["status"] | {"active": 1}}))
    assert check(*cluster.finish(form)).properties["parallelism_is_kept"] == "violated"


def test_a_pod_on_a_live_node_is_not_collected_even_if_it_was_terminating():
    cluster = QuietCluster()
    cluster.create(PODS, "solo", **SPEC)
    cluster.start_log()
    cluster.send_as("pod-garbage-collector", delete_by_name(PODS.path(NAMESPACE, "solo")))
    cluster.events[-1]["requestObject"] = {"gracePeriodSeconds": 0}
    assert check(*cluster.finish()).properties["only_stranded_pods_are_collected"] == "violated"


@pytest.mark.parametrize(("capacity", "verdict"), [("2", "holds"), ("1", "violated")])
def test_a_binding_is_checked_without_the_earlier_status_of_its_pod(capacity, verdict):
    cluster = QuietCluster()
    cluster.audit(merge(NODES.path("", "node") + "/status", {"status": {"allocatable": {"pods": capacity}}}))
    spec = SPEC | {"tolerations": [{"operator": "Exists"}]}
    cluster.create(PODS, "first", **spec)
    cluster.create(PODS, "solo", **spec | {"nodeName": ""})
    cluster.start_log()
    cluster.bind("solo")
    assert check(*cluster.finish()).properties["writes_are_explained"] == verdict


def test_a_rule_relies_on_an_unchanged_node_although_no_request_is_about_nodes():
    cluster = QuietCluster()
    cluster.start_log()
    cluster.create(PODS, "solo", **SPEC | {"nodeName": "", "nodeSelector": {"disk": "ssd"}})
    cluster.bind("solo")
    events, snapshot = cluster.finish()
    events = [event for event in events if event["verb"] != "list"]
    assert check(events, snapshot).properties["nodes_are_selected"] == "violated"


def test_renewals_date_a_log_in_which_no_response_has_a_version():
    cluster = QuietCluster()
    cluster.create(PODS, "solo", **SPEC | {"nodeName": "", "nodeSelector": {"disk": "ssd"}})
    cluster.start_log()
    cluster.events.clear()
    for _ in range(10):
        cluster.renew()
    cluster.bind("solo")
    cluster.events[-1]["user"] = {"username": "system:node:node"}
    for _ in range(10):
        cluster.renew()
    events, snapshot = cluster.finish()
    assert check(CLOUDS["EKS"](events), snapshot).verdict == "violated"


@pytest.mark.parametrize(("disk", "verdict"), [("ssd", "holds"), ("tape", "violated")])
def test_a_pause_of_a_leader_in_a_cloud_excuses_only_what_an_older_cache_justifies(disk, verdict):
    cluster = QuietCluster()
    cluster.start_log()
    cluster.audit(merge(NODES.path("", "node"), {"metadata": {"labels": {"disk": disk}}}))
    cluster.run_for(70)
    cluster.create(PODS, "solo", **SPEC | {"nodeName": "", "nodeSelector": {"disk": "ssd"}})
    for _ in range(5):
        cluster.renew()
    cluster.audit(merge(NODES.path("", "node"), {"metadata": {"labels": {"disk": "hdd"}}}))
    cluster.run_for(20)
    cluster.bind("solo")
    cluster.renew()
    events, snapshot = cluster.finish()
    assert check(CLOUDS["EKS"](events), snapshot).properties["nodes_are_selected"] == verdict


@pytest.mark.parametrize("cloud", ["EKS", "AKS"])
def test_an_update_of_endpoints_that_a_cloud_omits_is_not_missed(cloud):
    cluster = QuietCluster()
    cluster.roll_out("dns")
    cluster.change(DEPLOYMENTS, "dns", replicas=3)
    cluster.run_for(100)
    cluster.audit(create(LEASES.path(NAMESPACE), {"metadata": {"name": "last"}}))
    cluster.audit(merge(NODES.path("", "node"), {"metadata": {"labels": {"a": "b"}}}))
    events = json.loads(json.dumps(cluster.events).replace(NAMESPACE, "kube-system"))
    result = check(CLOUDS[cloud](events))
    assert result.verdict == "holds", describe(result)
