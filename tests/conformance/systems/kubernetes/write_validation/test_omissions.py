"""A write that a released controller sends late is not missing before its time."""

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.periodic import CRON_JOB
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import CRON_JOBS, DAEMON_SETS, JOBS, PODS, SERVICES, STATEFUL_SETS, get, patch_by_name
from kubeproof.impl.client.times import timestamp
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.logs.audited import NAMESPACE, AuditedCluster, build_template
from tests.conformance.systems.kubernetes.write_validation.test_dependence import check


def list_unexplained(cluster, running_s, *, is_stopped):
    """Let some time pass. If the controllers are to have stopped, their writes of that time are taken from the log."""
    count = len(cluster.events)
    cluster.run_for(running_s)
    if is_stopped:
        del cluster.events[count:]
    cluster.create(SERVICES, "last", ports=[{"port": 80}])
    return [(write.controller, write.status) for write in check(cluster.events).details.unexplained_writes or ()]


@pytest.mark.parametrize(("running_s", "is_stopped"), [(150, False), (400, True)])
def test_a_new_schedule_owes_no_job_before_its_next_time(running_s, is_stopped):
    cluster = AuditedCluster()
    cluster.start("cron", lambda _, notify: ControllerManager([CRON_JOB], cluster.audit, notify, release=Release.V1_36))
    template = build_template("work", "app:1")
    template["spec"]["restartPolicy"] = "Never"
    cluster.create(JOBS, "work", template=template)
    cluster.create(CRON_JOBS, "tick", schedule="0 0 29 2 *", jobTemplate={"spec": {"template": template}})
    cluster.run_for(310)
    cluster.change(CRON_JOBS, "tick", schedule="*/5 * * * *")
    assert list_unexplained(cluster, running_s, is_stopped=is_stopped) == [(CRON_JOB.name, "missing")] * is_stopped


@pytest.mark.parametrize(("running_s", "is_stopped"), [(200, False), (400, True)])
@pytest.mark.parametrize(("resource", "sender"), [(STATEFUL_SETS, "statefulset"), (DAEMON_SETS, "daemon-set")])
def test_an_available_pod_is_not_owed_before_the_next_poll(monkeypatch, resource, sender, running_s, is_stopped):
    cluster = AuditedCluster(Release.V1_34)
    monkeypatch.setattr(Store, "has_start", lambda *_: True)  # Otherwise a DaemonSet may have unknown nodes.
    template = build_template("web", "app:1")
    template["spec"]["tolerations"] = [{"operator": "Exists"}]
    cluster.create(resource, "web", selector={"matchLabels": {"app": "web"}}, template=template, minReadySeconds=300)
    cluster.run_for(20)
    [pod] = cluster.send(get(PODS.path(NAMESPACE))).body["items"]
    ready_anew = {"status": {"conditions": [{"type": "Ready", "lastTransitionTime": timestamp(cluster.now)}]}}
    cluster.audit(patch_by_name(f"{PODS.path(NAMESPACE, pod['metadata']['name'])}/status", ready_anew))
    cluster.run_for(290)  # The first poll has come too early.
    assert list_unexplained(cluster, running_s, is_stopped=is_stopped) == [(f"{sender}-controller", "missing")] * is_stopped
