"""A run of the whole cluster follows the specifications, and one with a planted mistake does not."""

import re
from functools import partial

import pytest

from benchmarks.mutants.mutations import Mutation, apply
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.sweep.branch import Ending
from kubeproof.conformance.sweep.outcomes import Outcome
from kubeproof.conformance.sweep.search import Tally
from kubeproof.conformance.systems.kubernetes.simulation.checks import CheckedCluster
from kubeproof.conformance.systems.kubernetes.simulation.rivals import WORKLOADS
from kubeproof.impl.client.requests import DEPLOYMENTS, LEASES, PODS, REPLICA_SETS, create, delete_all, patch_by_name
from kubeproof.impl.cloud import USER_AGENT as CLOUD_MANAGER
from kubeproof.impl.control_plane.cluster import SHORT, Flags, Options
from kubeproof.impl.control_plane.manifests import pod_spec, replicated
from kubeproof.impl.control_plane.messages import Call, StoreAnswer, StoreCall
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER
from kubeproof.impl.control_plane.operations import restore_etcd, turn_off, turn_on
from kubeproof.impl.control_plane.workloads.rivals import Clients, send
from kubeproof.impl.sim.world import World
from kubeproof.impl.store.requests import DeleteRangeRequest, TxnRequest
from tests.conformance.systems.kubernetes.simulation.faults import delay_creation, find_leader
from tests.sampling import sample

FLAGS = Flags(elections=dict.fromkeys((CONTROLLER_MANAGER, SCHEDULER), (3, 2, 1)), heartbeat_ms=200, election_timeout_ms=800)
OPTIONS = Options(3, 2, without=(CLOUD_MANAGER,), times=SHORT, flags=FLAGS, applies_apart=True)
FAILOVER_MS = 7000


@pytest.fixture
def plant():
    replaced = []
    yield lambda path, old, new: replaced.extend(apply(Mutation.of(f"impl/{path}", old, new)))
    for function, code in reversed(replaced):
        function.__code__ = code


def run(fault, plant_mistake=lambda: None):
    """Return the account of all checks. The fault is given the cluster, and returns for how many milliseconds it lasts."""
    checked = CheckedCluster(World(1), OPTIONS, {})
    world = checked.world
    world.run(4000)
    work = WORKLOADS["creation"](checked.cluster)
    world.run(5000)
    plant_mistake()
    lasts_ms = fault(checked.cluster)
    work.start()
    world.run(world.now_ms + lasts_ms + 1500)
    return checked.judge(Limits())


# ---- faults


def do_nothing(_cluster):
    return 0


def lose_leaders(cluster):
    """The machine of etcd's leader fails, and comes back so late that it needs a snapshot. The controller manager crashes."""
    machine = next(member for member in cluster.etcd if member.is_leader).machine
    find_leader(cluster).crash()
    turn_off(cluster, machine)
    cluster.world.after(FAILOVER_MS, turn_on, cluster, machine)
    return FAILOVER_MS + 1000


def lose_outcome(cluster, *, creates):
    """Break the connection of an API server to etcd when etcd responds to the first creation or change of a pod."""
    awaited = []

    def is_lost(message):
        return isinstance(message, StoreAnswer) and (message.sender, message.number) == awaited[0]

    def take(sender, receiver, message):
        if not awaited and isinstance(message, StoreCall) and isinstance(message.request, TxnRequest):
            [compare] = message.request.compare
            if compare.key.startswith(b"/registry/pods/") and creates == (compare.mod_revision == 0):
                awaited.append((receiver, message.number))
                cluster.network.swallow = is_lost
        elif awaited and is_lost(message):
            cluster.connections.reset(sender, receiver)

    cluster.connections.taps.append(take)
    return 2000


def create_after_failover(cluster):
    delay_creation(cluster, FAILOVER_MS)
    return FAILOVER_MS


def pause_manager(cluster):
    manager = find_leader(cluster)
    manager.pause()
    cluster.world.after(FAILOVER_MS, manager.resume)
    return FAILOVER_MS


def lose_renewals(cluster):
    manager = find_leader(cluster)
    cluster.network.swallow = lambda sent: (
        isinstance(sent, Call) and sent.sender == manager.name and "/leases/" in sent.request.path
    )
    return FAILOVER_MS


def delay_applying(cluster):
    for member in cluster.etcd[1:]:
        member.apply_ms = 30
    return 1000


def lose_scheduler(cluster):
    """The scheduler takes over half of each node and crashes. Its successor gets a pod that fits on neither."""
    user = Clients(cluster)
    user.run("user", 0, send(create(REPLICA_SETS.path("default"), replicated("large", 2, pod_spec("2100m")))))
    cluster.world.after(1000, find_leader(cluster, SCHEDULER).crash)
    last = create(PODS.path("default"), {"metadata": {"name": "last"}, "spec": pod_spec("2100m")})
    cluster.world.after(FAILOVER_MS, user.run, "user", 0, send(last))
    return FAILOVER_MS


def restore(cluster):
    assert restore_etcd(cluster)
    return FAILOVER_MS


FAULTS = {
    "none": do_nothing,
    "leaders are lost": lose_leaders,
    "a creation has an unknown outcome": partial(lose_outcome, creates=True),
    "a binding has an unknown outcome": partial(lose_outcome, creates=False),
    "a former leader creates a pod": create_after_failover,
    "a leader is paused": pause_manager,
    "renewals are lost": lose_renewals,
    "members apply late": delay_applying,
    "the scheduler is lost": lose_scheduler,
    "etcd is restored": restore,
}


@pytest.mark.parametrize(
    "fault", sample(FAULTS, ["leaders are lost", "a former leader creates a pod", "a leader is paused", "the scheduler is lost"])
)
def test_the_reference_follows_the_specifications(fault):
    account = run(FAULTS[fault])
    assert [finding for finding in account.findings if not finding.excuse] == account.gaps == []
    assert {"end_to_end", "election", "replica_set", "kubelets"} <= {*account.checked}
    assert account.outside["job"] == "this run lacks a Job with `completions`"
    assert account.unfollowed == []
    if fault == "the scheduler is lost":  # Otherwise the rival may bind the only pod.
        assert {"scheduling", "filters"} <= {*account.checked}


# ---- mistakes

WRITES = "apiserver/storage/writes.py"
CREATES = "done = yield from _if_unchanged(name, 0, PutRequest(name, encoded(new)))"
BINDING = "apiserver/actions/binding.py"
ONLY_FOUND_HERE = {
    "a GET is served from the cache": (
        ("none", "end_to_end", "serve_read.confirmed"),
        ("apiserver/storage/cached_reads.py", "if not resource_version:", "if not resource_version and found is None:"),
    ),
    "an unknown outcome is taken for a success": (
        ("a binding has an unknown outcome", "end_to_end", "acknowledge.was_applied"),
        (BINDING, "            continue", "            continue\n        except Exception:\n            pass"),
    ),
    "a standby takes the Lease a second early": (
        ("leaders are lost", "election", "elector_try.free_or_own_or_expired"),
        ("election/attempt.py", "else state.observed_record.lease_duration", "else state.observed_record.lease_duration - 4"),
    ),
    "a leader ignores its renew deadline for a while": (
        ("renewals are lost", "election", "time_passes.ends_in_time"),
        ("election/elector.py", "deadline_left=self.options.renew_deadline), Phase.RENEW", "deadline_left=14), Phase.RENEW"),
    ),
}
MISTAKES = ONLY_FOUND_HERE | {
    "a creation is sent again": (
        ("a creation has an unknown outcome", "end_to_end", "send_creation.unique_uids"),
        (WRITES, CREATES, f"try:\n        {CREATES}\n    except Exception:\n        {CREATES}"),
    ),
    "a binding is checked only once": (
        ("none", "end_to_end", "acknowledge.was_applied"),
        (
            BINDING,
            "storage.replace(target.key, _bound(pod, binding, context), pod)",
            "storage.update(target.key, lambda latest: _bound(latest, binding, context))",
        ),
    ),
    "a read does not wait for the entries before it": (
        ("members apply late", "end_to_end", "confirm_read.read_index"),
        ("etcd/server.py", "self.reads.served(self.applied_index", "self.reads.served(self.committed_index + 9"),
    ),
    "the store ignores a comparison": (
        ("none", "end_to_end", "apply.compare_succeeds"),
        ("store/transactions.py", "return order == 0", "return order >= 0"),
    ),
    "a snapshot is not installed": (
        ("leaders are lost", "end_to_end", "mod_revision"),
        (
            "etcd/server.py",
            "self._use(Server.start(self.options.store, Backend(limit, decode(content))))",
            "self.applied_index = Server.start(self.options.store, Backend(limit, decode(content))).consistent_index",
        ),
    ),
    "a binding compares no resourceVersion": (
        ("none", "end_to_end", "send_update.compares_what_was_read"),
        (
            WRITES,
            "TxnRequest((unchanged,), (write,)",
            'TxnRequest(() if revision and b"/pods/" in name else (unchanged,), (write,)',
        ),
    ),
    "a new scheduler counts no pod of its predecessor": (
        ("the scheduler is lost", "scheduling", "assume.fits"),
        ("scheduler/scheduler.py", "self._cache.put_pod(pod)", "old and self._cache.put_pod(pod)"),
    ),
    "a new leader creates a pod too many": (
        ("leaders are lost", "replica_set", "create.too_few_pods"),
        (
            "controllers/replica_set.py",
            'replicas - replica_set["spec"]["replicas"]',
            'replicas - replica_set["spec"]["replicas"] - 1',
        ),
    ),
}


@pytest.mark.parametrize(
    "mistake",
    sample(
        MISTAKES,
        [
            *ONLY_FOUND_HERE,
            "a snapshot is not installed",
            "a binding compares no resourceVersion",
            "a new scheduler counts no pod of its predecessor",
            "a new leader creates a pod too many",
        ],
    ),
)
def test_a_planted_mistake_breaks_a_guard(mistake, plant):
    (fault, specification, code), mutation = MISTAKES[mistake]
    account = run(FAULTS[fault], partial(plant, *mutation))
    found = {finding.property: finding for finding in account.findings if not finding.excuse}
    assert found[specification].code == code
    assert re.fullmatch(
        rf"at second [\d.]+, .*, which the specification {specification} forbids: .*", found[specification].message
    )
    assert specification not in account.checked
    if mistake in ONLY_FOUND_HERE:
        assert [*found] == [specification]


# ---- what the specifications do not describe


def delete_leases(cluster):
    Clients(cluster).run("user", 0, send(delete_all(LEASES.path("kube-system"))))
    return 0


def hide_own_replica_set(cluster):
    """The Deployment controller gets a second template before its watch has the ReplicaSet that it has created for the first."""
    manager = find_leader(cluster)
    manager.connection.late_until["replicasets"] = manager.machine.now + 1
    user = Clients(cluster)
    user.run("user", 0, send(create(DEPLOYMENTS.path("default"), replicated("shop", 4, pod_spec()))))
    change = patch_by_name(
        DEPLOYMENTS.path("default", "shop"), {"spec": {"template": {"metadata": {"labels": {"edition": "2"}}}}}
    )
    cluster.world.after(400, user.run, "editor", 0, send(change))
    return 0


def delete_in_etcd(cluster):
    cluster.store_ports[0].ask(DeleteRangeRequest(b"/registry/nodes/node-2"), lambda _: None)
    return 0


def restore_old_store(cluster):
    """All members have crashed before they have saved a write, and the backup is made before they apply it again."""

    def take(_sender, _receiver, message):
        if isinstance(message, StoreAnswer) and getattr(message.answer, "succeeded", False):
            cluster.connections.taps.remove(take)
            cluster.world.after(0, fail)

    def fail():
        for member in cluster.etcd:
            member.crash()
            member.start()
        assert restore_etcd(cluster)

    cluster.connections.taps.append(take)
    return 0


@pytest.mark.parametrize(
    ("fault", "specification", "reason"),
    [
        (delete_leases, "election", "changes Lease kube-"),
        (hide_own_replica_set, "surge", "(own_sizes_observed)"),
        (delete_in_etcd, "end_to_end", "changes nodes/node-2 without a compare-and-swap of an API server"),
        (restore_old_store, "end_to_end", "etcd is restored from a backup that lacks applied writes"),
        pytest.param(restore_old_store, "election", "etcd is restored from a backup", marks=pytest.mark.slow),
    ],
)
def test_what_a_mapping_cannot_follow_is_named_and_does_not_hold(fault, specification, reason):
    account = run(fault)
    assert reason in account.outside[specification]
    assert specification not in [*account.checked, *(finding.property for finding in account.findings)]

    # Nor does it hold in a sweep, whatever the other branches show.
    sweep = Tally(())
    for each in (Account([specification]), account, Account([specification])):
        sweep.add(None, Ending(each, Outcome((), 0, has_unacknowledged_write=False), (0, 0)))
    decision = decide(sweep.make_account())
    assert specification not in decision.properties
    assert reason in decision.not_judged[specification]
