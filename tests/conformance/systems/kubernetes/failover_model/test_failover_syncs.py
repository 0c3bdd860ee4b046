"""The failover model runs few syncs, and has the same graph as if each sync got whole objects in their order."""

from collections import Counter
from typing import Any

import pytest

from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.reductions import reductions
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls import components, syncs
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.aliases import Aliases
from kubeproof.conformance.systems.kubernetes.failover_model.reference_calls.sharing import Sharing
from kubeproof.impl.client.view import View
from kubeproof.impl.release import Release


@pytest.fixture
def runs(monkeypatch: pytest.MonkeyPatch) -> Counter[str]:
    """Count how often the code of each kind of task runs."""
    counts = Counter[str]()
    make = syncs.Syncs._make_sync_function

    def make_counting(self: syncs.Syncs, task: syncs.Task) -> Any:
        function = make(self, task)

        def run(ask: Any) -> Any:
            counts[task.kind] += 1
            return function(ask)

        return run

    monkeypatch.setattr(syncs.Syncs, "_make_sync_function", make_counting)
    return counts


def list_transitions(**settings: Any) -> list[object]:
    exploration = WholeExploration(model(**{"release": Release.V1_36} | settings), Limits())
    exploration.run()
    return [(before, event, step.state) for _, before, event, step in exploration.taken_steps()]


@pytest.mark.parametrize(
    ("settings", "expected"),
    [
        (
            {"workload": "deployment", "replicas": 2, "fault": "none", "delays": 0},
            {"replicasets": (25, 40), "scheduler": (6, 10)},
        ),
        (
            {"workload": "replicaset", "nodes": 3, "replicas": 2, "scalings": 1, "deletions": 1, "fault": "none", "delays": 0},
            {"replicasets": (27, 129), "scheduler": (6, 21)},
        ),
        ({"workload": "orphan-deletion", "fault": "pause"}, {"replicasets": (41, 54), "scheduler": (6, 12)}),
        (
            {"workload": "job", "replicas": 2, "deletions": 1, "fault": "none", "delays": 0},
            {"jobs": (73, 87), "scheduler": (7, 10)},
        ),
        ({"workload": "statefulset", "fault": "pause"}, {"statefulsets": (56, 74), "scheduler": (2, 4)}),
        (
            {"workload": "disruption-budget", "fault": "none", "delays": 0},
            {"poddisruptionbudgets": (13, 23), "replicasets": (5, 12), "scheduler": (4, 8)},
        ),
    ],
)
def test_narrow_responses_save_syncs_and_change_no_transition(
    settings: dict[str, Any], expected: dict[str, tuple[int, int]], runs: Counter[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    transitions = list_transitions(**settings)
    few = runs.copy()
    runs.clear()
    monkeypatch.setattr(components._Session, "derive", View.derive)
    monkeypatch.setattr(components._Session, "project", View.project)
    monkeypatch.setattr(reductions, "drop_terminating_count", lambda release: release)
    monkeypatch.setattr(syncs, "Aliases", lambda **_: Aliases(keeps_order=True))
    assert list_transitions(**settings) == transitions
    assert {kind: (few[kind], runs[kind]) for kind in runs if few[kind] != runs[kind]} == expected


def test_searches_that_share_their_memos_repeat_no_sync(runs: Counter[str]) -> None:
    with Sharing().activate():
        list_transitions(workload="replicaset", fault="crash", deletions=1)
        assert runs["replicasets"]
        runs.clear()
        list_transitions(workload="replicaset", fault="none", deletions=0)
    assert not runs
