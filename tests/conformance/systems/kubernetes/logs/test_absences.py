"""A controller that stops while the log goes on is found, even if the log has none of its writes."""

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation import engine
from kubeproof.impl.client.requests import DEPLOYMENTS, LEASES, REPLICA_SETS, REPLICATION_CONTROLLERS, SERVICES, create, merge
from kubeproof.impl.client.times import micro_timestamp
from tests.conformance.systems.kubernetes.logs.audited import AuditedCluster, build_template
from tests.conformance.systems.kubernetes.logs.test_webhooks import check

MANAGER = "kube-controller-manager"


def renew(cluster, name, holder, transitions=0):
    spec = {"holderIdentity": holder, "leaseDurationSeconds": 15, "leaseTransitions": transitions}
    lease = {"metadata": {"name": name}, "spec": spec | {"renewTime": micro_timestamp(cluster.now)}}
    cluster.audit(merge(LEASES.path("kube-system", name), lease) if transitions else create(LEASES.path("kube-system"), lease))


def stop_manager():
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.stop("manager")
    return cluster


def list_missing(result):
    return [write.controller for write in result.details.unexplained_writes if write.status == "missing"]


@pytest.mark.parametrize("returns", [False, True])
@pytest.mark.parametrize(("down_s", "has_work", "is_found"), [(120, True, True), (30, True, False), (120, False, False)])
def test_a_manager_without_a_leader_is_found_by_its_lease(down_s, has_work, is_found, returns):
    cluster = stop_manager()
    cluster.events.clear()
    renew(cluster, MANAGER, "first")
    cluster.run_for(10)
    if has_work:
        cluster.change(DEPLOYMENTS, "web", replicas=3)
    cluster.run_for(down_s)
    if returns:
        renew(cluster, MANAGER, "second", transitions=1)
    renew(cluster, "other", "other")
    assert [gap.place for gap in check(cluster.events).gaps] == ([("audit.log", 1)] if is_found else [])


def test_a_log_goes_on_if_it_has_only_leases():
    cluster = stop_manager()
    cluster.change(DEPLOYMENTS, "web", replicas=3)
    cluster.run_for(100)
    renew(cluster, "other", "other")
    assert list_missing(check(cluster.events)) == ["deployment-controller"]


def test_a_new_leader_does_not_excuse_the_time_before_it():
    cluster = stop_manager()
    renew(cluster, MANAGER, "first")
    cluster.change(DEPLOYMENTS, "web", replicas=3)
    cluster.run_for(100)
    cluster.create(SERVICES, "other", ports=[{"port": 80}])
    cluster.run_for(20)
    renew(cluster, MANAGER, "second", transitions=1)
    renew(cluster, "other", "other")
    assert list_missing(check(cluster.events)) == ["deployment-controller"]


def test_a_controller_without_any_write_owes_one_in_a_later_segment(monkeypatch):
    cluster = AuditedCluster()
    cluster.roll_out("web")
    cluster.stop("manager")
    monkeypatch.setattr(engine, "SEGMENT_CALLS", len(cluster.events))
    for number in range(20):
        cluster.run_for(100)
        if number == 15:
            cluster.create(REPLICA_SETS, "db", selector={"matchLabels": {"app": "db"}}, template=build_template("db", "db:1"))
            cluster.create(REPLICATION_CONTROLLERS, "old", template=build_template("old", "old:1"))
        cluster.create(SERVICES, f"other-{number}", ports=[{"port": 80}])
    assert list_missing(check(cluster.events)) == ["replicaset-controller", "replication-controller"]
