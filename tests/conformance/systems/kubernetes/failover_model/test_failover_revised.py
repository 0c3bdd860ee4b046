"""The reductions for a user's workload, each against the search without it, and the rules by which its pods are placed."""

import re
from math import inf

import pytest

from kubeproof.conformance.systems.kubernetes.failover_model import model, system
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import scopes
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import syncs as of_syncs
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.syncs import SCHEDULER
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import select_collection
from kubeproof.conformance.systems.kubernetes.failover_model.states.items import BUDGETS
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import BACKUP
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.model.objects import LABELS
from kubeproof.conformance.systems.kubernetes.objects import fields
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model import test_failover_columns as columns
from tests.sampling import sample, sample_first

SMALL = {"pods_per_node": 10, "is_revised": True}
CREATION = {"given": SMALL | {"kind": "ReplicaSet", "activity": "creation"}}
ROLLOUT = {"given": SMALL | {"kind": "Deployment"}}
STATEFUL = {"given": SMALL | {"kind": "StatefulSet"}}
JOB = {"given": SMALL | {"kind": "Job", "activity": "run"}}
BUDGETED = SMALL | {"kind": "ReplicaSet", "activity": "eviction", "budget": {"name": "web", "min_available": 1}}
EVICTION = {"given": BUDGETED, "replicas": 2, "deletions": 2}
TERM = {"topologyKey": fields.HOSTNAME, "labelSelector": {"matchLabels": LABELS}}
APART = {"given": ROLLOUT["given"] | {"node_labels": [{}], "pod": {"affinity": {"podAntiAffinity": {fields.REQUIRED: [TERM]}}}}}
PORT = {"given": APART["given"] | {"pods_per_node": 1, "host_port": True}}
QUOTA = {"given": CREATION["given"] | {"quota": {"name": "limit", "pods": 2}}}
LEADERS = ",".join((*faults.OF_CONTROL_PLANE, faults.MACHINE))
SHARING = Sharing()


def search(settings, sharing=SHARING):
    with sharing.activate():
        return columns.search(settings, 200, states_max=inf)[1]


def search_plainly(settings, *, has_shortcuts=False):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(system, "Forgetting", lambda *_, **__: None)
        if not has_shortcuts:
            patch.setattr(system, "WITH_SHORTCUTS", ())
            patch.setattr(system, "ignores_leaving_pods", lambda _: False)
        return search(settings)


def summarize(*searches):
    """Return the verdicts, the hazards, and each combination of active pods."""
    pods = {tuple(select_collection(state.items, "pods")) for found in searches for state in found["states"]}
    active = {tuple(sorted(pod.shape for pod in each if fields.is_active(pod.value))) for each in pods}
    return {found["verdict"] for found in searches}, {hazard for found in searches for hazard in found["hazards"]}, active


CLEAN = {
    "deletion": CREATION | {"fault": LEADERS, "deletions": 1, "nodes": 1},
    "two kinds": CREATION | {"fault": "crash,restore"},
    "expectations": CREATION | {"fault": "pause", "deletions": 1, "nodes": 1, "release": Release.V1_34},
    "rollout": ROLLOUT | {"fault": LEADERS},
    "rollout, restore": ROLLOUT | {"fault": "restore"},
    "rollout, node": ROLLOUT | {"fault": "node", "delays": 0},
    "anti-affinity": APART | {"fault": "pause"},
    "anti-affinity, node": APART | {"fault": "node"},
    "eviction": EVICTION | {"fault": "pause,apiserver"},
    "eviction, restore": EVICTION | {"fault": "restore", "nodes": 1},
    "eviction, node": EVICTION | {"fault": "node", "delays": 0},
    "job, node": JOB | {"fault": "node"},
    "host port, restore": PORT | {"fault": "restore"},
    "host port, node": PORT | {"fault": "node", "delays": 0},
    "quota": QUOTA | {"fault": f"{LEADERS},restore", "nodes": 1},
    "two faults": CREATION | {"fault": f"{LEADERS},restore", "faults": 2, "deletions": 1, "nodes": 1},
    "two faults, node": CREATION | {"fault": "pause,node", "faults": 2, "delays": 0},
    "two faults, eviction": EVICTION | {"fault": "apiserver,restore", "faults": 2, "nodes": 1},
}


@pytest.mark.parametrize("case", sample([*CLEAN], ["deletion", "two kinds"]))
def test_fewer_states_have_the_same_hazards_and_pods(case):
    reduced, plain = search(CLEAN[case]), search_plainly(CLEAN[case])
    assert reduced["verdict"] == "holds"
    assert summarize(reduced) == summarize(plain)
    assert len(reduced["states"]) < len(plain["states"])


BUGS = {
    "bound_pods_bound_again": ("bound_once", CREATION | {"fault": "pause", "deletions": 1}),
    "uid_of_deletion_ignored": ("no_lost_write", STATEFUL | {"fault": LEADERS, "deletions": 1, "fixes": "deletes_with_uid"}),
    "evicted_pods_forgotten": ("one_pod_per_ordinal", STATEFUL | {"fault": "node"}),
    "containers_forgotten": ("no_lost_pod", ROLLOUT | {"fault": "restore"}),
}


@pytest.mark.parametrize("bug", sample([*BUGS], ["bound_pods_bound_again"]))
def test_a_documented_bug_is_found_in_no_more_steps(bug):
    guarantee, settings = BUGS[bug]
    reduced, plain = [run(settings | {"bugs": [bug]}) for run in (search, search_plainly)]
    assert reduced["verdict"] == plain["verdict"] == guarantee
    assert len(reduced["counterexample"]) <= len(plain["counterexample"])


def test_an_invariant_sees_the_objects_of_the_plain_search():
    original = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": {"name": "web", "namespace": "default"}}
    original["spec"] = {"template": {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "c"}]}}}
    budget = original | {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "spec": {"minAvailable": 1}}
    settings = EVICTION | {"given": BUDGETED | {"originals": [original, budget]}, "fault": "crash", "nodes": 1, "delays": 0}
    # The invariant decides which details of pods a search keeps, so the plain search needs it, too.
    settings |= {"invariants": {"few": {"always": 'objects("pods").size() < 9'}}}
    reduced, plain = search(settings), search_plainly(settings)
    assert {state.items for state in reduced["states"]} == {state.items for state in plain["states"]}


@pytest.mark.parametrize("settings", sample([STATEFUL, JOB], quick=[JOB]), ids=["stateful", "job"])
def test_evictions_from_a_node_that_is_ready_again_add_no_hazard(monkeypatch, settings):
    settings = settings | {"fault": "node"}
    without = search(settings)
    generate = of_syncs._generate_node_tasks
    monkeypatch.setattr(of_syncs, "_generate_node_tasks", lambda items, **_: generate(items, evicts_after_return=True))
    found = search(settings, Sharing())
    assert (found["verdict"], found["hazards"].keys()) == (without["verdict"], without["hazards"].keys())
    assert found["statistics"].generated > without["statistics"].generated


def test_the_groups_of_faults_together_have_what_one_search_of_all_has():
    groups = [search(CREATION | {"fault": group}) for group in (LEADERS, "restore", "node")]
    assert summarize(*groups) == summarize(search_plainly(CREATION | {"fault": ",".join(faults.KINDS)}))


def test_the_evictions_of_a_deployment_have_the_hazards_of_its_replica_set():
    def measure(kind):
        found = search(EVICTION | {"given": BUDGETED | {"kind": kind}, "fault": "pause,restore", "nodes": 1})
        return found["verdict"], {hazard: len(path) for hazard, path in found["hazards"].items()}

    assert measure("ReplicaSet") == measure("Deployment")


@pytest.mark.parametrize("settings", sample([ROLLOUT, STATEFUL, JOB], quick=[JOB]), ids=["rollout", "stateful", "job"])
def test_a_kubelet_treats_small_pods_independently(monkeypatch, settings):
    def omit_addresses(found):
        """A kubelet numbers the addresses of its pods. Its requests have them, but no stored object."""
        return {re.sub(r"\d+\.\d+\.\d+\.\d+", "", repr(state)) for state in found["states"]}

    settings = settings | {"fault": "restore", "nodes": 1}
    split = search(settings)
    monkeypatch.setattr(scopes, "split_node", lambda items: [items])
    assert omit_addresses(search(settings, Sharing())) == omit_addresses(split)


STALE_BUDGETS = {
    "no fault": EVICTION | {"fault": "none"},
    "leaders": EVICTION | {"fault": LEADERS},
    "node": EVICTION | {"fault": "node"},
    "stateful": EVICTION | {"given": BUDGETED | {"kind": "StatefulSet"}, "fault": "pause"},
    "bug": EVICTION | {"fault": "none", "bugs": ["evicted_pods_healthy"]},
}


@pytest.mark.parametrize("case", sample([*STALE_BUDGETS], ["no fault"]))
def test_the_cache_of_a_budget_needs_no_whole_pods(monkeypatch, case):
    def measure(found):
        depths = {hazard: len(path) for hazard, path in found["hazards"].items()}
        return found["verdict"], depths, {(state.items, state.left, state.marks) for state in found["states"]}

    reduced = search(STALE_BUDGETS[case])
    monkeypatch.setattr(reductions, "reduce_for_budget", lambda pod: pod)
    whole = search(STALE_BUDGETS[case], Sharing())
    assert measure(reduced) == measure(whole)
    assert len(reduced["states"]) < len(whole["states"])


def test_a_budget_stays_while_a_write_can_be_based_on_an_old_version():
    def select_endangered(found):
        late = [state for state in found["states"] if not state.left.deletions]
        return {state for state in late for delay in state.delays if any(item.key == f"{BUDGETS}/web" for item in delay.items)}

    settings = EVICTION | {"fault": "pause", "nodes": 1}
    reduced = columns.compare(settings, columns_from=40, sharing=SHARING)
    assert not all(select_collection(state.items, BUDGETS) for state in reduced["states"])
    assert select_endangered(reduced) == select_endangered(search_plainly(settings, has_shortcuts=True)) != set()


def test_no_backup_and_no_lost_machine_outlives_the_last_fault():
    found = columns.compare(CREATION | {"fault": f"{LEADERS},restore", "nodes": 1}, sharing=SHARING)
    assert {state.left.faults for state in found["states"] for delay in state.delays if delay.holder == BACKUP} == {1}
    assert not any(state.past.lost_machines for state in found["states"])


@pytest.mark.parametrize(("is_revised", "of_lost_node"), [(True, set()), (False, {(False, False), (False, True)})])
def test_a_lost_node_gets_no_pod_until_it_is_ready_again(is_revised, of_lost_node):
    settings = {"given": STATEFUL["given"] | {"activity": "creation", "is_revised": is_revised}, "fault": "node", "delays": 0}
    with SHARING.activate():
        syncs = model(**settings).system.steps.syncs
    targets = set()
    for state in search(settings)["states"]:
        names = {sync.task.node for sync in syncs.list_fresh(state.items) if sync.task.kind == SCHEDULER}
        nodes = [node.value for node in select_collection(state.items, "nodes") if node.name in names]
        targets |= {(fields.has(node, "Ready"), bool(node["spec"].get("taints"))) for node in nodes}
    assert targets - of_lost_node == {(True, False), (True, True)}
    assert bool(targets & of_lost_node) == (not is_revised)


@pytest.mark.parametrize(("is_revised", "verdict"), sample_first([(True, "bound_once"), (False, "holds")]))
def test_only_free_placement_lets_two_schedulers_disagree_in_a_rollout(is_revised, verdict):
    spec = {"strategy": {"rollingUpdate": {"maxSurge": 1, "maxUnavailable": 0}}}
    given = ROLLOUT["given"] | {"is_revised": is_revised, "spec": spec}
    assert search({"given": given, "fault": "pause", "bugs": ["bound_pods_bound_again"]})["verdict"] == verdict


def test_the_first_pods_are_spread():
    with SHARING.activate():
        (first,) = model(**EVICTION).system.initial()
    assert {pod.node for pod in select_collection(first.items, "pods")} == {"node-0", "node-1"}
