"""Each check of a simulated cluster finds a planted mistake, and passes the same run of the unchanged reference."""

from functools import partial

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.conformance.systems.kubernetes.simulation.rivals import WORKLOADS
from kubeproof.conformance.systems.kubernetes.simulation.simulate import run_into
from kubeproof.impl.client.requests import PODS, REPLICA_SETS, delete_all
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.control_plane.cluster import Flags, Options
from kubeproof.impl.control_plane.messages import Call, StoreAnswer, StoreCall
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.workloads.rivals import Clients, annotate, send
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import TxnRequest
from tests.conformance.systems.kubernetes.simulation.faults import delay_creation, find_leader
from tests.sampling import sample

FLAGS = Flags(elections=dict.fromkeys((CONTROLLER_MANAGER, SCHEDULER), (3, 2, 1)), heartbeat_ms=200, election_timeout_ms=800)
OUTLASTS_LEASE_MS = 8000


@pytest.fixture
def plant():
    replaced = []
    yield lambda path, old, new: replaced.extend(apply(Mutation.of(f"impl/{path}", old, new)))
    for function, code in reversed(replaced):
        function.__code__ = code


def run(workload, fault):
    """Return the findings of a workload. The fault is given the cluster, and returns for how many milliseconds it lasts."""
    checked = CheckedCluster(World(1), Options(3, 2, without=(CLOUD_MANAGER,), flags=FLAGS, applies_apart=True), {})
    world = checked.world
    world.run(4000)
    work = WORKLOADS[workload](checked.cluster)

    def settle():
        for _ in range(40):
            world.run(world.now_ms + 250)
            if work.is_done and not checked.find_problem():
                return []
        assert work.is_done
        return [checked.find_problem()]

    assert settle() == []
    checked.mark()
    lasts_ms = fault(checked.cluster)
    work.start()
    world.run(world.now_ms + lasts_ms)
    problems = settle()
    account = checked.judge(Limits())
    assert account.gaps == []
    return [*account.findings, *problems]


def lose_outcome(key, cluster):
    """Break the connection of an API server to etcd when etcd responds to the first transaction on a key with this prefix."""
    awaited = []

    def is_lost(message):
        return isinstance(message, StoreAnswer) and message.number == awaited[0][1] and message.sender == awaited[0][2]

    def take(sender, receiver, message):
        if not awaited and isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
            if message.request.compare[0].key.startswith(b"/registry/" + key):
                awaited.append((sender, message.number, receiver))
                cluster.network.swallow = is_lost
        elif awaited and is_lost(message):
            cluster.connections.reset(sender, receiver)

    cluster.connections.taps.append(take)
    return 0


def delay_caches(cluster):
    for server in cluster.servers:
        server.behind_s = 0.1
        cluster.world.after(1000, setattr, server, "behind_s", 0.0)
    return 1000


def delay_applying(cluster):
    cluster.etcd[2].apply_ms = 50
    cluster.world.after(1000, setattr, cluster.etcd[2], "apply_ms", 0)
    return 1000


def break_watches(cluster):
    """All informers resume, and must get what has happened meanwhile."""
    for component in cluster.components:
        cluster.connections.reset(component.name, component.connection.server)
    return 2000


def pause_server_of_creation(cluster):
    delay_creation(cluster, OUTLASTS_LEASE_MS)
    return OUTLASTS_LEASE_MS + 500


def lose_renewals(cluster):
    """The controller manager loses its Lease. Then a user deletes its pod, which it would replace."""
    manager = find_leader(cluster)

    def is_renewal(message):
        return isinstance(message, Call) and message.sender == manager.name and "/leases/" in message.request.path

    cluster.network.swallow = is_renewal
    user = WORKLOADS["binding"](cluster)
    cluster.world.after(OUTLASTS_LEASE_MS, user.run, "user", 0, send(delete_all(PODS.path("default"))))
    return OUTLASTS_LEASE_MS + 500


API_SERVER = "control_plane/api_server.py"
SERVED_AGAIN = API_SERVER, "result = Response(500, internal_error(str(result)).status())", "return self._serve(call, begun)"
TIMEOUT_REJECTS = API_SERVER, "Response(500, internal_error", "Response(409, internal_error"
IGNORES_LOSS = "if self.leads and not self.candidate.leads:\n            return\n        if False:"
CACHED_READS = "apiserver/storage/cached_reads.py"
MISTAKES = {
    "a creation is repeated, and conflicts with itself": (
        ("creation", partial(lose_outcome, b"replicasets"), "rejected_write_has_no_effect"),
        SERVED_AGAIN,
    ),
    "a creation is repeated under another name": (
        ("creation", partial(lose_outcome, b"pods"), "write_applied_once"),
        SERVED_AGAIN,
    ),
    "an unknown outcome is told as a conflict": (
        ("rollout", partial(lose_outcome, b"deployments"), "rejected_write_has_no_effect"),
        TIMEOUT_REJECTS,
    ),
    "a binding that has lost the race succeeds": (
        ("binding", lambda _: 0, "acknowledged_write_is_kept"),
        ("apiserver/actions/binding.py", "            continue", "            pass"),
    ),
    "a consistent read is served from the cache": (
        ("binding", delay_caches, "acknowledged_write_is_kept"),
        (CACHED_READS, "    if not resource_version:", "    if resource_version == 'never':"),
    ),
    "a consistent list is served from a stale cache": (
        ("creation", delay_caches, "list_consistent"),
        (CACHED_READS, "cache.catch_up() >= response.header.revision", "True"),
    ),
    "etcd reads before it has applied the read index": (
        ("binding", delay_applying, "linearizable"),
        ("etcd/reads.py", " or applied_index < self._round.index", ""),
    ),
    "a resumed watch skips what it has missed": (
        ("creation", break_watches, "watch_reliable"),
        ("apiserver/watch.py", "in self._cache.after(version)", "in self._cache.after(version)[:0]"),
    ),
    "a watch repeats its events": (
        ("binding", lambda _: 0, "watch_ordered"),
        ("apiserver/watch.py", "self._pending.append(event)", "self._pending += [event, event]"),
    ),
    "an API server does not watch etcd again": (
        ("binding", lambda cluster: cluster.connections.reset("api-3", "etcd-3") or 0, "convergence"),
        (API_SERVER, "if self.api is api:", "if self.api is None:"),
    ),
    "a leader goes on without its Lease": (
        ("creation", lose_renewals, "one_active_leader"),
        ("control_plane/program.py", "if self._is_fenced and self.leads and not self.candidate.leads:", IGNORES_LOSS),
    ),
}


QUICK = [*{property_: name for name, ((_, _, property_), _) in MISTAKES.items()}.values()]
"""One mistake for each property."""


@pytest.mark.parametrize("name", sample(MISTAKES, QUICK))
def test_a_mistake_is_found_in_a_run_that_is_right_without_it(name, plant):
    (workload, fault, property_), edit = MISTAKES[name]
    assert run(workload, fault) == []
    plant(*edit)
    assert property_ in [found.property for found in run(workload, fault) if found.excuse is None]


def test_a_transaction_that_is_lost_and_repeated_takes_effect_once(plant):
    sent = []

    def lose_first_transaction(cluster):
        def take(sender, receiver, message):
            if isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
                if message.request.compare[0].key.startswith(b"/registry/deployments"):
                    sent.append(message.request)
                    if len(sent) == 1:
                        cluster.connections.reset(sender, receiver)

        cluster.connections.taps.append(take)
        return 0

    plant(API_SERVER, "answer = error", "answer = yield asked")
    assert run("scaling", lose_first_transaction) == []
    assert sent[0] is sent[1]


def test_the_delayed_creation_of_a_former_leader_is_a_hazard_with_its_cause():
    findings = run("creation", pause_server_of_creation)
    assert all(found.excuse for found in findings)
    surplus = next(found for found in findings if found.property == "replicas_not_exceeded")
    assert surplus.excuse.id == "former_leader_is_unfenced"
    assert "holds its Lease" in surplus.cause


SURPLUS = "controllers/replica_set.py", 'replica_set["spec"]["replicas"]', 'replica_set["spec"]["replicas"] - 1'


def test_a_former_leader_excuses_no_successor_that_has_read_its_write(plant):
    def err_later(cluster):
        lasts_ms = pause_server_of_creation(cluster) + 2000
        cluster.world.after(lasts_ms, plant, *SURPLUS)
        cluster.world.after(lasts_ms, Clients(cluster).run, "user", 0, annotate(REPLICA_SETS.path("default", "web"), "key"))
        return lasts_ms + 500

    findings = [found for found in run("creation", err_later) if found.property == "replicas_not_exceeded"]
    assert {found.excuse and found.excuse.id for found in findings} == {"former_leader_is_unfenced", None}


def test_a_surplus_pod_without_a_former_leader_is_a_violation(plant):
    plant(*SURPLUS)
    assert "replicas_not_exceeded" in [found.property for found in run("creation", lambda _: 0) if found.excuse is None]


def test_a_watch_without_a_version_is_harmless_if_nothing_was_deleted(plant):
    plant("client/informer.py", 'f"resourceVersion={self._version}&allowWatchBookmarks=true"', '"allowWatchBookmarks=true"')
    assert run("creation", break_watches) == []


@pytest.mark.long
def test_a_removal_that_a_crashed_server_has_not_logged_is_in_doubt_only_without_a_sender(monkeypatch):
    judged = []
    judge = CheckedCluster.judge
    monkeypatch.setattr(CheckedCluster, "judge", lambda checked, limits: judged.append(checked) or judge(checked, limits))
    plan = make_cluster_plan(3, 2, 5, ["quick_restart"], workload=("scripts",), release="1.36")
    assert run_into(plan, Limits(), None, 20).verdict is Verdict.HOLDS
    [checked] = judged
    checked.writes[:] = [write._replace(process="") for write in checked.writes]
    assert [gap.properties for gap in judge(checked, Limits()).gaps] == [("removal_is_requested",)]
