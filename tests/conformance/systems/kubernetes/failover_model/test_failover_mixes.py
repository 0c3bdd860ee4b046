"""Mixed kinds of fault: a mix has the behaviour of each of its kinds, and that of their sequences."""

from itertools import combinations

import pytest

from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.states.state import CURRENT, REPLICA
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.node import kubelet

KINDS = faults.read_faults(",".join(faults.NAMES))
QUICK_PAIRS = [("pause", "etcd-leader"), ("crash", "node")]
SLOW_PAIRS = [pytest.param(*pair, marks=pytest.mark.slow) for pair in combinations(KINDS, 2) if pair not in QUICK_PAIRS]


def explore(**settings):
    exploration = WholeExploration(model(**{"workload": "replicaset"} | settings), Limits())
    exploration.run()
    return exploration


def list_moves(exploration):
    cluster = exploration.model.system
    return [(state, cluster.get_move(state, event)) for _, state, event, _ in exploration.taken_steps()]


def test_the_order_of_the_kinds_does_not_matter():
    assert faults.read_faults("etcd-leader,pause,none,pause") == ("pause", "etcd-leader")
    with pytest.raises(InvalidInput, match="etcd-leader"):
        model(fault="pause,etcd-laeder")


@pytest.mark.parametrize(("one", "other"), [*QUICK_PAIRS, *SLOW_PAIRS])
def test_a_mix_with_one_fault_is_the_union_of_its_kinds(one, other, monkeypatch):
    monkeypatch.setattr("kubeproof.conformance.systems.kubernetes.failover_model.system.WITH_SHORTCUTS", ())

    def observe(fault):
        exploration = explore(fault=fault, lag=9)
        return {move.after.items for _, move in list_moves(exploration)} | {*exploration.witnessed}

    assert observe(f"{one},{other}") == observe(one) | observe(other)


def test_all_kinds_share_one_budget_and_each_fault_names_its_kind():
    moves = list_moves(explore(fault=",".join(KINDS), faults=2, nodes=1, delays=0))
    assert all(state.left.faults - move.after.left.faults == (move.fault is not None) for state, move in moves)
    for left in (1, 2):
        assert {move.fault for state, move in moves if state.left.faults == left} == {None, *KINDS}
    assert {move.name for _, move in moves if move.fault == "machine"} == {"machine", "apiserver", "restore"}


def test_only_the_kind_after_which_a_client_accepts_a_stale_list_gives_it_one():
    moves = list_moves(explore(fault="crash,apiserver", nodes=1, bugs=["any_state_at_the_start"]))
    lagging = [move for state, move in moves if move.fault and any(delay.holder == REPLICA for delay in state.delays)]
    assert {move.fault for move in lagging} == {"crash", "apiserver"}
    assert {move.fault for move in lagging if any(delay.holder == CURRENT for delay in move.after.delays)} == {"crash"}


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "replicaset", "fault": "pause,machine", "masters": 5, "faults": 2, "nodes": 1, "deletions": 1},
        pytest.param({"workload": "replicaset", "fault": "etcd-leader,node", "faults": 2}, marks=pytest.mark.slow),
        pytest.param(
            {"workload": "job", "fault": "partition,restore", "faults": 2, "nodes": 1, "deletions": 1}, marks=pytest.mark.slow
        ),
        pytest.param({"workload": "statefulset-claims", "fault": "pause", "deletions": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "orphan-deletion", "fault": "node", "delays": 0, "deletions": 1}, marks=pytest.mark.slow),
    ],
)
def test_skipping_covered_states_loses_no_situation_and_no_shortest_path(settings):
    def search(skips_covered):
        exploration = WholeExploration(model(**settings), Limits(), skips_covered=skips_covered)
        exploration.run()
        situations = {
            (state.items, state.delays, state.past._replace(lost_machines=0), state.marks) for state in exploration._found.states
        }
        return exploration.statistics.distinct, situations, exploration.witnessed, exploration.applies

    with Sharing().activate():
        few, *reduced = search(skips_covered=True)
        many, *plain = search(skips_covered=False)
    assert reduced == plain
    assert few < many


@pytest.mark.parametrize(
    ("guarantee", "bug", "settings"),
    [
        ("bound_once", "bound_pods_bound_again", {"workload": "replicaset", "fault": "crash,pause"}),
        ("no_lost_pod", "containers_forgotten", {"workload": "statefulset", "fault": "crash,restore"}),
    ],
)
def test_a_bug_is_found_although_covered_states_are_skipped(guarantee, bug, settings):
    with pytest.raises(Broken, match=guarantee):
        WholeExploration(model(**settings, bugs=[bug]), Limits(), skips_covered=True).run()


def test_models_that_share_their_memos_have_their_own_states():
    cases = [{"fault": "pause"}, {"fault": "restore"}, {"fault": "pause", "lag": 1, "bugs": ["own_writes_not_awaited"]}]
    alone = [explore(**settings, nodes=1) for settings in cases]
    with Sharing().activate():
        shared = [explore(**settings, nodes=1) for settings in cases]
    assert [search._found.states for search in shared] == [search._found.states for search in alone]
    assert shared[0].model.system.steps.syncs is shared[1].model.system.steps.syncs is not alone[0].model.system.steps.syncs


@pytest.mark.parametrize("delays", [0, pytest.param(1, marks=pytest.mark.slow)])
def test_priorities_lose_no_hazard_and_no_objects_without_a_terminating_pod(delays):
    def search(skips_covered):
        made = model(workload="disruption-budget", fault="node", delays=delays)
        exploration = WholeExploration(made, Limits(), skips_covered=skips_covered)
        exploration.run()
        situations = {(state.items, state.marks) for state in exploration._found.states}
        calm = {situation for situation in situations if not any(is_deleted(item.value) for item in situation[0])}
        return len(situations), calm, exploration.witnessed, exploration.applies

    with Sharing().activate():
        few, *reduced = search(skips_covered=True)
        many, *plain = search(skips_covered=False)
    assert reduced == plain
    assert few < many


def test_a_kubelet_that_stops_no_pod_is_found_with_priorities(monkeypatch):
    monkeypatch.setattr(kubelet, "stop", lambda known, *_: known)
    with pytest.raises(Broken, match="no_lost_pod"):
        WholeExploration(model(workload="disruption-budget", fault="node", delays=0), Limits(), skips_covered=True).run()
