"""The EndpointSlice controller obeys its specification under each fault, reaches its bound, and fails with a planted bug."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.goals import check_theorems
from kubeproof.conformance.scenarios.refine import find_refinement_map
from kubeproof.conformance.systems.kubernetes.failover_model import model
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.impl.release import Release
from tests.conformance.systems.kubernetes.failover_model.searches import explore_unchecked, find_rejections
from tests.sampling import sample, sample_first

CONTROLLER = import_module("kubeproof.impl.controllers.endpoint_slice")


def search(**settings):
    return explore_unchecked(model(**{"workload": "service", "fault": "pause", "nodes": 1, "deletions": 0} | settings))


def count_copies(exploration):
    """Return the most endpoints in any state. The one node runs one pod."""
    states = {step.state.items for *_, step in exploration.taken_steps()}
    return max(sum(len(item.value.get("endpoints") or ()) for item in items) for items in states)


@pytest.mark.parametrize(
    ("settings", "leaders", "lapses"),
    [
        ({"fault": "none"}, 1, 0),
        ({"fault": "pause"}, 2, 0),
        ({"fault": "apiserver"}, 1, 1),
        pytest.param({"fault": "pause,apiserver", "faults": 2, "delays": 2}, 2, 1, marks=pytest.mark.slow),
    ],
)
def test_the_search_refines_the_specification_and_reaches_its_bound(settings, leaders, lapses):
    exploration = search(**settings)
    assert not find_rejections("endpoints", exploration)
    assert count_copies(exploration) == leaders + lapses


@pytest.mark.parametrize("release", sample([Release.V1_34, Release.V1_36], quick=[Release.V1_36]))
@pytest.mark.parametrize(
    "settings",
    sample_first(
        [*[{"fault": fault} for fault in faults.KINDS], {"deletions": 1}, {"fault": "pause,crash,machine", "faults": 2}]
    ),
)
def test_each_fault_refines_the_specification(settings, release):
    assert not find_rejections("endpoints", search(**settings, release=release))


def test_an_address_that_the_pod_has_never_had_is_rejected(monkeypatch):
    monkeypatch.setattr(CONTROLLER.services, "addresses", lambda *_: ["10.0.0.2"])
    assert find_rejections("endpoints", search(fault="none", delays=0)) == {"publish.is_selected"}


def test_a_leader_that_exceeds_the_bound_is_rejected(monkeypatch):
    write = CONTROLLER.written
    monkeypatch.setattr(
        CONTROLLER, "written", lambda plan, *rest, **named: write(plan._replace(new=2 * plan.new), *rest, **named)
    )
    exploration = search(fault="none", delays=0)
    assert count_copies(exploration) == 2
    assert find_rejections("endpoints", exploration) == {"publish.is_no_duplicate"}


def test_a_leader_that_keeps_the_duplicate_of_a_former_one_does_not_recover(monkeypatch):
    find = CONTROLLER._list_slices
    monkeypatch.setattr(CONTROLLER, "_list_slices", lambda *given: find(*given)[:1])
    exploration = search(fault="partition")
    outcomes = check_theorems([find_refinement_map("endpoints", exploration.model)], exploration, Limits())
    assert outcomes["endpoints.slices_recover"].lasso
