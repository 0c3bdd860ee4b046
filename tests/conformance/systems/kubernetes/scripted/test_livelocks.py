"""Work that never ends within one turn of a process is reported, and does not hang."""

from functools import partial
from itertools import count

import pytest

import kubeproof
from kubeproof.conformance.systems.kubernetes.in_process.cluster import Cluster
from kubeproof.conformance.systems.kubernetes.in_process.driver import QUIESCENT
from kubeproof.conformance.systems.kubernetes.scripted.execution import START, Execution
from kubeproof.conformance.systems.kubernetes.scripted.objects import ACCOUNT, node, pod
from kubeproof.conformance.systems.kubernetes.scripted.resyncs import add_resync_rule
from kubeproof.conformance.systems.kubernetes.scripted.script import Fail, Script
from kubeproof.impl.client.controller import Controller, Watched
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.process import Unrest
from kubeproof.impl.client.requests import NODES, get
from kubeproof.impl.cloud.calls import ListRoutes
from kubeproof.impl.cloud.steps import in_cloud
from kubeproof.impl.scheduler import Scheduler
from kubeproof.impl.scheduler.configuration import DEFAULT
from tests.conformance.systems.kubernetes.scripted.planting import plant

ABSENT = get(NODES.path("", "absent"))


def repeat(request, since=0):
    def reconcile(_view, _memory, _key, now):
        while now >= since:
            yield request

    return reconcile


def make_controller(reconcile):
    return Controller("busy", (Watched(NODES),), reconcile, starts=("all",))


def find_livelock(*actions, **processes):
    script = add_resync_rule(Script((), [ACCOUNT], actions, **processes))
    last = Execution(script, Execution(script._replace(controllers=(), cloud_controllers=None))).steps[-1]
    assert last.violated == {QUIESCENT}
    return last.sentence


def test_a_controller_that_repeats_a_request():
    assert "busy sends GET /api/v1/nodes/absent again" in find_livelock(controllers=[make_controller(repeat(ABSENT))])


def test_a_controller_whose_requests_differ_but_never_end():
    def reconcile(_view, _memory, _key, _now):
        for number in count():
            yield get(NODES.path("", f"absent-{number}"))

    assert "kube-controller-manager still sends requests" in find_livelock(controllers=[make_controller(reconcile)])


def test_a_controller_that_would_repeat_a_request_in_a_resync():
    assert "a resync still sends requests" in find_livelock(node("a"), controllers=[make_controller(repeat(ABSENT, START + 60))])


def test_a_controller_that_repeats_a_call_to_the_cloud():
    found = find_livelock(cloud_controllers=lambda cloud: [make_controller(in_cloud(cloud, repeat(ListRoutes())))])
    assert "calls the cloud's ListRoutes again and again" in found


def test_a_scheduler_that_repeats_a_binding(monkeypatch):
    monkeypatch.setattr(f"{Execution.__module__}.REQUESTS_MAX", 200)
    with plant("scheduler/queue.py", "if not self._is_backing_off(queued, now):", "if True:"):
        found = find_livelock(node("a"), Fail("POST", "pods/binding"), pod("web"), scheduler=DEFAULT)
    assert "kube-scheduler still sends requests" in found


@pytest.fixture
def _spinning_scheduler(monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr(Scheduler, "schedule", lambda scheduler, *_: [] if scheduler.count_pods() else None)


@pytest.mark.usefixtures("_spinning_scheduler")
def test_a_scheduler_that_spins_without_a_request():
    assert "the same pods again and again" in find_livelock(pod("web"), scheduler=DEFAULT)


@pytest.mark.usefixtures("_spinning_scheduler")
@pytest.mark.parametrize("scenario", ["worlds-capacity", "sweep-binding"])
def test_an_exploration_reports_it(scenario):
    assert kubeproof.explore(scenario).property == QUIESCENT


@pytest.mark.usefixtures("_spinning_scheduler")
def test_a_simulation_reports_it():
    assert kubeproof.simulate(3, system="cluster").property == QUIESCENT


@pytest.fixture
def _spinning_controllers(monkeypatch, tmp_path):
    monkeypatch.setattr("kubeproof.impl.client.workers.REPETITIONS_MAX", 20)
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    with plant("client/workers.py", "request = work.send(response)", 'request = Request.to("GET", "/api/v1/nodes/absent")'):
        yield


@pytest.mark.usefixtures("_spinning_controllers")
@pytest.mark.parametrize("scenario", ["failover-scaling", "cluster-collector"])
def test_a_search_reports_an_endless_sync(scenario):
    assert kubeproof.explore(scenario).property == QUIESCENT


@pytest.mark.usefixtures("_spinning_controllers")
def test_a_simulation_reports_an_endless_sync():
    assert kubeproof.simulate(3, system="cluster").property == QUIESCENT


def test_the_cluster_of_a_replay_stops(monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.systems.kubernetes.in_process.cluster.REQUESTS_MAX", 10)
    cluster = Cluster()
    cluster.start("manager", partial(ControllerManager, [make_controller(repeat(ABSENT))]))
    with pytest.raises(Unrest, match="manager still sends requests after 10 of them"):
        cluster.run_for(1)
