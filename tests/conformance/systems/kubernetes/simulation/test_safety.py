"""The rules get each write of a simulated cluster with its actor, and `check` finds in the Run what they find."""

import pytest

import kubeproof
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.rules.guarantees import find_ids
from kubeproof.conformance.systems.kubernetes.simulation import simulate
from kubeproof.conformance.systems.kubernetes.simulation.bugs import FOUND, NODES
from kubeproof.conformance.systems.kubernetes.simulation.safety import Safety
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.control_plane.api_server import Unobserved
from kubeproof.impl.control_plane.cluster import Cluster, Options
from kubeproof.impl.control_plane.messages import StoreCall
from kubeproof.impl.control_plane.operations import restore_etcd
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import TxnRequest
from tests.sampling import sample_first

SLOW = "own_writes_awaited_briefly", "evicted_pods_forgotten", "ranges_of_unseen_nodes_free", "unseen_owners_missing"


@pytest.mark.parametrize("bug", ["own_writes_not_awaited", *[pytest.param(bug, marks=pytest.mark.slow) for bug in SLOW]])
def test_simulate_and_check_find_a_bug_by_the_same_rule(bug, tmp_path):
    row, out = next(row for row in FOUND if row.bug == bug), str(tmp_path / "run.ndjson")
    faults, workload = row.faults.split(","), row.workload.split()
    simulated = simulate("cluster", nodes=NODES, seed=row.seed, faults=faults, workload=workload, bug=[bug], out=out)
    checked = kubeproof.check(out)
    assert simulated.property == row.property
    assert checked.property in find_ids(row.property)
    assert simulated.message in checked.message  # its line may be that of a watch, where the simulation names the request


@pytest.mark.parametrize(("seed", "workload"), sample_first([(1, ["agents"]), (2, []), (25, [])]))
def test_check_accepts_a_correct_cluster_under_faults(seed, workload, tmp_path):
    """The agents have a second scheduler profile. With seed 25, an owner is deleted while a restore has broken its watch."""
    out = str(tmp_path / "run.ndjson")
    assert simulate("cluster", seed=seed, faults=["all"], workload=workload, fenced=True, out=out).verdict is Verdict.HOLDS
    assert kubeproof.check(out).verdict is Verdict.HOLDS


class Observed:
    """A cluster that has started."""

    def __init__(self):
        observer = Unobserved()
        self.cluster = Cluster(World(1), Options(masters=1, nodes=0), observer)
        self.safety = Safety(self.cluster)
        observer.proposed = self.safety.take_proposal
        self.wait()

    def wait(self):
        self.cluster.world.run(self.cluster.world.now_ms + 8000)

    def create(self, name):
        body = b'{"metadata": {"name": "%s"}}' % name.encode()
        headers = {"user-agent": "alice", "content-type": "application/json"}
        request = Request.to("POST", "/api/v1/namespaces/default/secrets", headers, body)
        self.cluster.ports[0].ask(request, lambda _: None)
        self.wait()
        return request

    def writes(self):
        return [(write.actor, write.is_acknowledged) for write in self.safety.history.list_recent_writes("secrets")]


def test_a_write_is_unacknowledged_once_its_sender_times_out():
    observed = Observed()
    request = observed.create("first")
    observed.create("second")
    observed.cluster.connections.unanswered(request)
    assert observed.writes() == [("alice", False), ("alice", True)]


def test_a_creation_that_is_applied_again_after_a_deletion_belongs_to_its_request():
    """Otherwise `write_applied_once` would miss it."""
    observed = Observed()
    sent = []
    observed.cluster.connections.taps.append(lambda _sender, _receiver, message: sent.append(message))
    request = observed.create("twice")
    [creation] = [
        each
        for each in sent
        if isinstance(each, StoreCall) and isinstance(each.request, TxnRequest) and each.request.compare[0].key.endswith(b"twice")
    ]
    observed.cluster.ports[0].ask(Request("DELETE", f"{request.path}/twice"), lambda _: None)
    observed.wait()
    [server] = observed.cluster.servers
    server.send(server.store, creation)
    observed.wait()
    writes = observed.safety.history.list_recent_writes("secrets")
    assert [write.request is request for write in writes] == [True, False, True]


def test_the_history_continues_after_a_restore():
    observed = Observed()
    observed.create("before")
    assert restore_etcd(observed.cluster)
    observed.wait()
    observed.create("after")
    assert observed.writes() == [("alice", True)] * 2
    assert observed.safety.violations == {}
