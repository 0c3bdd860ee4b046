"""The Job controller obeys its specification under each fault, reaches its bound, and fails with a planted bug."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model.lagging_managers import count_pods
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

OLD, NEW = Release.V1_34, Release.V1_36
CONTROLLER = import_module("kubeproof.impl.controllers.job")
SCALING = import_module("kubeproof.impl.controllers.job_scaling")


def search(**settings):
    return explore_unchecked(model(**{"workload": "job", "fault": "pause", "nodes": 1} | settings))


def count_most_pods(exploration):
    return max(count_pods(step.state.items) for *_, step in exploration.taken_steps())


@pytest.mark.parametrize(
    ("settings", "leaders", "lapses"),
    [
        ({"fault": "partition"}, 2, 0),
        ({"fault": "apiserver", "deletions": 1}, 1, 1),
        pytest.param({"release": OLD, "deletions": 1, "lag": 4}, 2, 1, marks=pytest.mark.slow),
        pytest.param({"release": NEW, "deletions": 1, "lag": 4}, 2, 0, marks=pytest.mark.slow),
    ],
)
def test_the_search_refines_the_specification_and_reaches_its_bound(settings, leaders, lapses):
    exploration = search(**settings)
    assert not find_rejections("job", exploration)
    assert count_most_pods(exploration) == leaders + lapses


@pytest.mark.parametrize("release", sample([OLD, NEW], quick=[NEW]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            *[{"fault": fault} for fault in faults.KINDS],
            {"fault": ",".join(faults.OF_CONTROL_PLANE), "faults": 2},
            {"fault": "none", "deletions": 2},
            {"delays": 2},
            {"fault": "partition", "nodes": 2, "replicas": 2},
        ]
    ),
)
def test_each_fault_refines_the_specification(settings, release):
    assert not find_rejections("job", search(**settings, release=release))


def test_a_deleted_pod_that_counts_as_a_success_is_rejected(monkeypatch):
    count = CONTROLLER._with_uncounted

    def count_as_successes(progress, status, leaving, verdict):
        return count(progress, status, [pod | {"status": {"phase": "Succeeded"}} for pod in leaving], verdict)

    monkeypatch.setattr(CONTROLLER, "_with_uncounted", count_as_successes)
    assert "list_success.has_succeeded" in find_rejections("job", search(fault="none", delays=0, deletions=1))


def test_a_success_that_is_never_listed_is_rejected(monkeypatch):
    monkeypatch.setattr(CONTROLLER, "_with_uncounted", lambda _progress, status, *_: status)
    assert "untrack.is_listed" in find_rejections("job", search(fault="none", delays=0))


def test_a_leader_that_exceeds_the_bound_is_rejected(monkeypatch):
    wanted = SCALING._wanted
    monkeypatch.setattr(SCALING, "_wanted", lambda progress: 2 * wanted(progress))
    exploration = search(fault="none", delays=0)
    assert count_most_pods(exploration) == 2
    assert "create.below_parallelism" in find_rejections("job", exploration)


def test_a_job_that_replaces_no_pod_does_not_recover(monkeypatch):
    wanted = SCALING._wanted
    monkeypatch.setattr(SCALING, "_wanted", lambda progress: 0 if progress.failed else wanted(progress))
    exploration = search(fault="none", delays=0, deletions=1)
    outcomes = check_theorems([find_refinement_map("job", exploration.model)], exploration, Limits())
    assert outcomes["job.job_recovers"].lasso
