"""Failover with informers: the search agrees with a plain one over whole states, and sees what a pause permits."""

from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.coverage import count_dropped_steps
from kubeproof.conformance.systems.kubernetes.failover_model import informers
from kubeproof.conformance.systems.kubernetes.model.api import Stored
from tests.conformance.explore.random_systems import naive


def model(**settings: Any) -> Model:
    sizes = {"masters": 3, "nodes": 2, "replicas": 1, "faults": 1, "deletions": 0, "scalings": 0}
    lag = settings.get("replicas", 1) + settings.get("scalings", 0) + 1
    return informers.model(
        **sizes | {"lag": lag, "fault": "crash", "symmetry": True, "every_order": False, "bugs": ()} | settings
    )


def explored(**settings: object) -> Exploration:
    exploration = Exploration(model(**settings), Limits())
    exploration.run()
    return exploration


def objects(exploration: Exploration) -> set[object]:
    """All states of the stored objects."""
    return {step.state for _, _, _, step in exploration.taken_steps() if isinstance(step.state, Stored)}


def test_a_plain_search_visits_the_same_states() -> None:
    found = explored(masters=2, nodes=1, symmetry=False).statistics
    plain = naive(model(masters=2, nodes=1, symmetry=False))
    assert (found.levels, found.generated, found.ends) == (plain.levels, plain.generated, plain.ends)
    assert explored(masters=2, nodes=1).statistics.depth == found.depth


BUG = "own_writes_not_awaited"
SMALL = (
    ({"fault": "crash", "nodes": 1, "bugs": [BUG]}, {"more_pods"}),
    ({"fault": "partition", "nodes": 1, "lag": 1}, set()),
)
LARGER = (
    ({"fault": "pause"}, {"two_leaders", "more_pods"}),
    ({"fault": "crash", "replicas": 2}, set()),
    ({"fault": "crash", "deletions": 1}, set()),
    ({"fault": "crash", "scalings": 1}, set()),
)


@pytest.mark.parametrize(("settings", "expected"), [*SMALL, *[pytest.param(*each, marks=pytest.mark.slow) for each in LARGER]])
def test_the_moment_at_which_changes_are_seen_makes_no_difference(settings: dict[str, object], expected: set[str]) -> None:
    found, every = explored(masters=2, **settings), explored(masters=2, **settings, every_order=True)
    assert found.witnessed.keys() == every.witnessed.keys() == expected
    assert objects(found) == objects(every)
    assert found.statistics.distinct < every.statistics.distinct


@pytest.mark.slow
def test_default_bounds_let_two_schedulers_overcommit_a_node() -> None:
    settings = {"masters": 2, "replicas": 2, "fault": "pause"}
    assert explored(**settings).witnessed["overcommitted_node"] == 8
    narrow = explored(**settings, lag=2)
    assert "overcommitted_node" not in narrow.witnessed
    assert count_dropped_steps(narrow)["lag"]


@pytest.mark.parametrize("every_order", [False, True])
def test_the_lag_is_reported_until_it_restricts_nothing(every_order: bool) -> None:
    settings = {"masters": 1, "nodes": 1, "fault": "none", "every_order": every_order}
    assert count_dropped_steps(explored(**settings, lag=1))["lag"]
    assert not count_dropped_steps(explored(**settings, lag=4))["lag"]


def test_after_a_pause_two_lead() -> None:
    assert explored(masters=2, lag=1, fault="pause").witnessed == {"two_leaders": 3}
    assert explored(masters=2, lag=1, fault="crash").witnessed == {}
