"""The search on integers finds the same states, edges and results as the one that takes the moves of each state in Python."""

import signal
from collections import Counter
from math import inf
from random import Random

import pytest

from kubeproof.conformance.explore import column_expansion, rows, whole
from kubeproof.conformance.explore.column_expansion import ColumnExpansion
from kubeproof.conformance.explore.expansion import SOURCE_SHIFT
from kubeproof.conformance.explore.judge import Broken
from kubeproof.conformance.explore.liveness import NotReached
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run import limits
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import OVERVIEW
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import column_steps, faults
from kubeproof.impl.release import Release
from tests.sampling import sample, sample_first

STATES_MAX = 2500
"""A larger search is compared up to the level that exceeds this."""


def search(settings, columns_from, *, skips_covered=False, states_max=STATES_MAX):
    """Return how a search ends, and all that it has found."""

    def stop(exploration):
        if exploration.statistics.distinct > states_max:
            raise LimitReached("enough")

    exploration = WholeExploration(model(**settings), Limits(), stop, skips_covered=skips_covered)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(whole, "COLUMNS_FROM", columns_from)
        patch.setattr(column_expansion, "BATCH", 200)
        try:
            exploration.run()
            verdict, way = "holds", None
        except Broken as broken:
            verdict, way = broken.property.id, exploration.find_path_to(broken.state)
        except NotReached as broken:
            verdict, way = broken.property.id, broken.lasso.way
        except LimitReached:
            verdict, way = "unknown", None
    found = exploration._found
    return isinstance(found, ColumnExpansion), {
        "verdict": verdict,
        "counterexample": way,
        "statistics": exploration.statistics,
        "hazards": {hazard: exploration.find_path_to_witness(hazard) for hazard in exploration.witnessed},
        "applies": exploration.applies,
        "states": [*found.states],
        "parents": found.parents,
        "edges": dict(found.edges),
    }


def compare(settings, columns_from=1, sharing=None, **options):
    """Require that both searches find the same, and return that."""
    with (sharing or Sharing()).activate():
        has_columns, found = search(settings, columns_from, **options)
        _, expected = search(settings, inf, **options)
    assert has_columns
    assert [name for name in expected if found[name] != expected[name]] == []
    return found


@pytest.fixture(scope="module")
def sharing():
    return Sharing()


def test_a_search_changes_over_at_any_level():
    found = compare({"workload": "replicaset", "fault": "pause,apiserver", "deletions": 1}, columns_from=20)
    assert found["verdict"] == "holds"
    assert found["hazards"].keys() == {"two_leaders", "more_pods"}


@pytest.mark.parametrize(
    "settings",
    [
        {"workload": "replicaset", "nodes": 1},
        pytest.param({"workload": "replicaset", "replicas": 2, "delays": 2}, marks=pytest.mark.slow),
        pytest.param({"workload": "deployment", "nodes": 1}, marks=pytest.mark.slow),
        pytest.param({"workload": "job", "nodes": 1, "delays": 2}, marks=pytest.mark.slow),
    ],
)
def test_caches_have_the_same_backlogs(settings):
    found = compare(settings | {"fault": "pause", "deletions": 1, "release": Release.V1_34})
    assert any(pods is not None for state in found["states"] for delay in state.delays for pods in delay.backlog)


def test_states_with_the_same_hash_stay_apart(monkeypatch):
    def list_transitions(found):
        states = found["states"]
        pairs = [(event, *divmod(edge, 1 << SOURCE_SHIFT)) for event, edges in found["edges"].items() for edge in edges]
        return Counter([(event, states[source], states[target]) for event, source, target in pairs])

    full_hash = rows._hash
    monkeypatch.setattr(rows, "_hash", lambda columns: full_hash(columns) >> 60 << 60)
    settings = {"workload": "replicaset", "fault": "pause", "nodes": 1}
    with Sharing().activate():
        has_columns, found = search(settings, 10)
        _, expected = search(settings, inf)
    assert has_columns
    assert found["statistics"] == expected["statistics"]
    assert list_transitions(found) == list_transitions(expected)


def test_a_path_with_a_move_that_the_model_lacks_does_not_replay(monkeypatch):
    monkeypatch.setattr(column_steps, "_is_blocked", lambda *_: False)
    with pytest.raises(AssertionError, match="the system does not take the step"):
        compare({"workload": "replicaset", "fault": "none", "nodes": 1})


@pytest.mark.parametrize("fault", sample(faults.NAMES, quick=[faults.NONE]))
@pytest.mark.parametrize("workload", sample(OVERVIEW, quick=["replicaset"]))
def test_each_workload_and_fault(workload, fault, sharing):
    compare({"workload": workload, "fault": fault}, sharing=sharing)


def test_a_service():
    compare({"workload": "service", "fault": "pause,apiserver", "nodes": 1, "deletions": 0})


@pytest.mark.parametrize("seed", sample(range(16), quick=[0]))
def test_random_settings(seed):
    random = Random(seed)
    workload = random.choice(OVERVIEW)
    settings = {
        "workload": workload,
        "fault": ",".join(random.sample(faults.NAMES, random.randint(1, 3))),
        "masters": random.randint(1, 3),
        "etcd": random.choice(faults.TOPOLOGIES),
        "nodes": random.randint(2, 3),
        "replicas": 1,
        "faults": random.randint(1, 2),
        "delays": random.randint(0, 2),
        "deletions": random.randint(0, 1),
        "scalings": random.randint(0, 1) if workload in ("replicaset", "deployment", "statefulset") else 0,
        "outages": random.randint(0, 1),
        "lag": random.randint(0, 1),
        "symmetry": random.random() < 0.8,
        "fixes": random.choice(["", "", "fencing", "resolves_timeouts", "awaits_own_writes"]),
        "bugs": random.choice([[], [], ["any_state_at_the_start"], ["own_writes_not_awaited"]]),
        "release": random.choice([*Release]),
    }
    has_priorities = (workload, settings["fault"]) == ("disruption-budget", faults.NODE)
    compare(settings, skips_covered=random.random() < 0.3 and not has_priorities)


@pytest.mark.parametrize(
    ("guarantee", "bug", "settings"),
    [
        ("bound_once", "bound_pods_bound_again", {"workload": "replicaset", "fault": "pause"}),
        pytest.param(
            "no_lost_write",
            "uid_of_deletion_ignored",
            {"workload": "statefulset", "fault": "pause", "deletions": 1, "fixes": "deletes_with_uid"},
            marks=pytest.mark.slow,
        ),
        pytest.param(
            "one_pod_per_ordinal", "evicted_pods_forgotten", {"workload": "statefulset", "fault": "node"}, marks=pytest.mark.slow
        ),
        ("no_lost_pod", "containers_forgotten", {"workload": "statefulset", "fault": "restore"}),
    ],
)
def test_each_documented_bug_has_the_same_counterexample(guarantee, bug, settings):
    found = compare(settings | {"bugs": [bug]}, states_max=inf)
    assert found["verdict"] == guarantee
    assert found["counterexample"]


@pytest.mark.parametrize(
    ("hazard", "settings"),
    sample_first(
        [
            ("more_pods", {"workload": "replicaset", "fault": "crash", "bugs": ["own_writes_not_awaited"]}),
            ("more_pods", {"workload": "replicaset", "fault": "crash", "bugs": ["any_state_at_the_start"]}),
            ("overcommitted_node", {"workload": "replicaset", "fault": "crash", "replicas": 2, "release": Release.V1_34}),
            ("exceeded_budget", {"workload": "disruption-budget", "fault": "pause"}),
            ("deleted_orphan", {"workload": "orphan-deletion", "fault": "none"}),
            ("unexpected_job", {"workload": "cronjob", "fault": "crash"}),
            ("two_leaders", {"given": {"kind": "DaemonSet"}, "fault": "pause"}),
        ]
    ),
)
def test_a_hazard_has_the_same_path(hazard, settings, sharing):
    assert hazard in compare(settings, sharing=sharing, states_max=4 * STATES_MAX)["hazards"]


def test_an_invariant_has_the_same_counterexample():
    invariants = {"one_pod": {"always": "size(objects('pods')) <= 1"}}
    assert compare({"workload": "replicaset", "fault": "pause", "invariants": invariants})["verdict"] == "one_pod"


def test_a_mistake_in_the_columns_is_noticed(monkeypatch):
    monkeypatch.setattr(column_steps, "_may_delay", lambda _: False)
    with pytest.raises(AssertionError, match="statistics"):
        compare({"workload": "replicaset", "fault": "none", "nodes": 1})


def test_the_same_covered_states_are_skipped():
    settings = {"workload": "replicaset", "fault": "crash,etcd-leader", "faults": 2, "nodes": 1}
    assert len(compare(settings, columns_from=5, skips_covered=True)["states"]) < len(compare(settings)["states"])


def test_a_work_queue_misses_the_same_events():
    found = compare({"workload": "statefulset-claims", "fault": "none", "delays": 0})
    assert "missing_pod" in found["hazards"]


def test_lost_machines_and_a_restore_have_the_same_moves():
    found = compare({"workload": "replicaset", "fault": "machine", "faults": 2, "nodes": 1})
    assert "lost_write" in found["hazards"]


def test_priorities_stay_in_python():
    has_columns, _ = search({"workload": "disruption-budget", "fault": "node"}, 1, skips_covered=True, states_max=5)
    assert not has_columns


@pytest.mark.parametrize(
    ("cause", "error", "message"),
    [("time", LimitReached, "time limit"), ("memory", LimitReached, "memory limit"), ("signal", KeyboardInterrupt, None)],
)
def test_a_search_stops_within_a_batch_and_keeps_its_hazards(cause, error, message, monkeypatch):
    used = {"time": 0, "memory": 0}
    rename = column_steps._rename

    def exhaust(*arguments):
        if exploration.witnessed:
            used[cause] = 2
            if cause == "signal":
                signal.raise_signal(signal.SIGINT)
        return rename(*arguments)

    monkeypatch.setattr(whole, "COLUMNS_FROM", 1)
    monkeypatch.setattr(column_steps, "_rename", exhaust)
    monkeypatch.setattr(limits, "resident_mb", lambda: used["memory"])
    exploration = WholeExploration(model(workload="replicaset", fault="pause"), Limits(1, 1, clock=lambda: used["time"]))
    with pytest.raises(error, match=message) as stop:
        exploration.run()
    assert "take_moves" in [entry.name for entry in stop.traceback]
    assert len(exploration.find_path_to_witness("two_leaders")) == 1
