"""The real controllers do what the search of failovers says of a StatefulSet, a quota and a deadline."""

import pytest

from kubeproof.conformance.systems.kubernetes.objects.fields import at, has
from kubeproof.impl.client.requests import CRON_JOBS, JOBS, REPLICA_SETS, RESOURCE_QUOTAS, STATEFUL_SETS
from tests.models.unfenced.user import POD_SPEC
from tests.timing import wait_until

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


def delay_creation(cluster, controllers, resource, **spec):
    """Return the creation of a pod by a leader that has died, once its successor has created that pod too."""
    former = cluster.elect(controllers)
    creation = former.hold_request("POST", "/pods$")
    cluster.create_workload(resource, replicas=1, **spec)
    creation.wait()
    former.kill()
    cluster.elect(controllers)
    cluster.wait_for_pods(1)
    return creation


def test_a_stateful_set_gets_no_surplus_pod(cluster):
    assert delay_creation(cluster, "statefulset", STATEFUL_SETS, podManagementPolicy="Parallel").apply().code == 409


@pytest.mark.parametrize(("pods", "code"), [("1", 403), pytest.param("2", 201, marks=pytest.mark.slow)])
def test_a_quota_with_room_for_a_rollout_admits_a_surplus_pod(cluster, pods, code):
    cluster.create(RESOURCE_QUOTAS, "limit", spec={"hard": {"pods": pods}})
    cluster.patch(RESOURCE_QUOTAS, "limit/status", status={"hard": {"pods": pods}, "used": {"pods": "0"}})
    assert delay_creation(cluster, "replicaset", REPLICA_SETS).apply().code == code


@pytest.mark.slow
@pytest.mark.parametrize(("settings", "most"), [({}, 2), ({"activeDeadlineSeconds": 5}, 1)])
def test_a_deadline_ends_a_forgotten_job_before_the_next(cluster, settings, most):
    former = cluster.elect("cronjob,job")
    listing = former.hold_request("PUT", "/cronjobs/report/status$")
    unfinished = cluster.track(JOBS, lambda jobs: sum(not has(job, "Failed") for job in jobs))
    job = {"spec": {"template": {"spec": POD_SPEC | {"restartPolicy": "Never"}}, **settings}}
    cluster.create(CRON_JOBS, "report", spec={"schedule": "* * * * *", "concurrencyPolicy": "Forbid", "jobTemplate": job})
    try:
        listing.wait()
        former.kill()
        cluster.elect("cronjob,job")
        assert not at(cluster.get(CRON_JOBS, "report"), "status", "active")
        wait_until(lambda: len(cluster.list_objects(JOBS)) == 2, every_s=0.5)
        assert max(unfinished.read()) == most
    finally:
        cluster.remove(CRON_JOBS, "report")
