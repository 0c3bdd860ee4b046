"""Unusual states in which kube-controller-manager 1.34 rightly stays idle, each beside one in which it must act."""

import pytest

from kubeproof.conformance.systems.kubernetes.rules import identities, jobs, readiness, replicas, statuses, volumes
from kubeproof.conformance.systems.kubernetes.rules.checker import is_violated
from tests.conformance.systems.kubernetes.rules.clusters import Cluster, make, timestamp

GLOBAL = {"namespace": ""}
WEB = {"app": "web"}
READY = {"conditions": [{"type": "Ready", "status": "True"}]}
NODE = make("Node", "a", GLOBAL, spec={}, status=READY)
TERMINATING = make("Namespace", "shop", GLOBAL | {"deletionTimestamp": timestamp()})


def make_history(*values):
    cluster = Cluster(volumes)
    for value in values:
        cluster.put(value, kind="endpoints" if value["kind"] == "Endpoints" else None)
    return cluster.history


def violates(rule, *values):
    return is_violated(rule.holds(None, make_history(*values)))


def find_unsettled(rule, *values):
    history = make_history(*values)
    rule.holds(None, history)
    return history.unsettled


@pytest.mark.parametrize(
    ("kind", "rule"),
    [
        ("ReplicaSet", replicas.replicas_are_reached),
        ("Deployment", replicas.rollouts_complete),
        ("Deployment", statuses.deployments_report_their_pods),
        ("StatefulSet", identities.ordinals_are_complete),
        ("DaemonSet", identities.suited_nodes_have_daemons),
        ("Job", jobs.jobs_make_progress),
    ],
)
def test_a_workload_gets_no_pod_in_a_terminating_namespace(kind, rule):
    template = {"metadata": {"labels": WEB}, "spec": {"containers": [], "restartPolicy": "Never"}}
    workload = make(kind, "web", {"generation": 1}, spec={"replicas": 1, "template": template}, status={})
    assert violates(rule, NODE, workload, make("Namespace", "shop", GLOBAL))
    assert not violates(rule, NODE, workload, TERMINATING)


def test_an_attachment_stays_if_its_volume_is_bound_by_a_user():
    rule = volumes.unused_volumes_are_detached
    attachment = make("VolumeAttachment", "csi-1", GLOBAL, spec={"nodeName": "a", "source": {"persistentVolumeName": "disk"}})
    volume = make("PersistentVolume", "disk", GLOBAL, spec={})
    claim = make("PersistentVolumeClaim", "data", spec={"volumeName": "disk"}, status={"phase": "Bound"})
    pod = make("Pod", "db", spec={"nodeName": "a", "volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]})
    assert violates(rule, NODE, volume, claim, attachment)
    assert not violates(rule, NODE, volume, claim, attachment, pod)


@pytest.mark.parametrize("ended_at", [None, timestamp(-100)])
def test_a_job_expires_only_if_its_end_has_a_time(ended_at):
    status = {"conditions": [{"type": "Failed", "status": "True", "lastTransitionTime": ended_at}]}
    job = make("Job", "work", spec={"ttlSecondsAfterFinished": 0}, status=status)
    assert violates(jobs.expired_jobs_are_deleted, job) == bool(ended_at)


@pytest.mark.parametrize("publishes", [False, True])
def test_slices_omit_the_pod_of_a_deleted_node_or_namespace(publishes):
    values = [
        make("Service", "web", spec={"selector": WEB, "publishNotReadyAddresses": publishes}),
        make("Pod", "web", {"labels": WEB}, spec={"nodeName": "a"}, status=READY | {"podIPs": [{"ip": "10.0.0.1"}]}),
        make("Endpoints", "web", subsets=[{"addresses": [{"ip": "10.0.0.1"}]}]),
    ]
    for rule in readiness.endpoints_are_ready_pods, readiness.slices_describe_their_pods:
        assert violates(rule, *values, NODE)
        assert not violates(rule, *values, NODE, TERMINATING)
        assert "namespace is being deleted" in find_unsettled(rule, *values, NODE, TERMINATING)
        assert rule.holds(None, make_history(values[0], NODE, TERMINATING)) is True
    assert violates(readiness.endpoints_are_ready_pods, *values) == publishes
