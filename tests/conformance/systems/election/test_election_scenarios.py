"""Scenarios of leader election: what is asked for where, what is never seen, and what makes no sense together."""

from collections import Counter
from typing import Any

import pytest

from kubeproof.conformance.explore.explorer import Exploration
from kubeproof.conformance.explore.plain import generate_successors, make_initial_state
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.scenario import BUGS, FULL, QUICK, list_shipped, load
from kubeproof.conformance.systems.election import model as election
from kubeproof.impl.election import KNOWN_BUGS

NAMES = {group: [path.stem for path in list_shipped(group) if path.stem.startswith("election-")] for group in (QUICK, FULL, BUGS)}


def test_every_bug_has_a_scenario() -> None:
    assert {bug for name in NAMES[BUGS] for bug in load(name).bugs} == set(KNOWN_BUGS)


@pytest.mark.parametrize("name", NAMES[FULL])
def test_big_scenarios_can_be_made(name: str) -> None:
    scenario = load(name)
    assert scenario.get_pinned_count()
    model = scenario.model()
    assert list(generate_successors(model, make_initial_state(model)))


def test_every_label_is_borne_somewhere_and_told() -> None:
    borne: Counter[str] = Counter()
    runs: tuple[dict[str, Any], ...] = (
        {"latency": True, "request_timeout": 1, "failures": 1, "lease_duration": 5, "crashes": 1},
        {
            "release_on_cancel": True,
            "cancels": 1,
            "drain": 1,
            "drain_before_release": True,
            "release_only_own": True,
            "lease_duration": 5,
        },
        {"resource": True, "writes": 5, "pauses": 1, "fencing": True},
    )
    for settings in runs:
        exploration = Exploration(election.model(**settings), Limits())
        exploration.run()
        labels = exploration.coverage()[1]
        assert labels.keys() == set(exploration.model.labels)
        borne += labels
    assert set(borne) == {
        *("started", "cancelled", "retried", "deadline exceeded", "request failed", "work returned", "crashed"),
        *("acquired", "renewed", "lost", "conflict", "left to its holder", "fell back from the fast path", "drains", "released"),
        *("lease read", "lease created", "lease renewed", "lease taken over", "request refused"),
        *("lease emptied", "free lease taken", "resource written", "fenced off"),
    }


@pytest.mark.parametrize(
    ("settings", "ids"),
    [
        ({}, {"one_guarded_leader", "release_only_own", "release_is_tried", "transitions_counted"}),
        ({"pauses": 1}, {"release_only_own", "release_is_tried", "transitions_counted"}),
        (
            {"drain": 1, "any_release": True},
            {"one_guarded_leader", "one_working_leader", "release_is_tried", "transitions_counted"},
        ),
    ],
)
def test_what_is_asked_for(settings: dict[str, Any], ids: set[str]) -> None:
    assert {each.id for each in election.model(**settings).always} == ids


@pytest.mark.parametrize(
    ("settings", "problem"),
    [
        ({"candidates": 9}, "candidates: expected 1 to 8, got 9"),
        ({"slow_clocks": 1}, "slow_clocks: expected 0 or at least 2"),
        ({"bugs": ["expiry_by_renew_time"]}, "ticks: expected a number"),
        ({"bugs": ["flood"]}, "expected one of .*, got 'flood'"),
        ({"resource": True}, "writes: expected a number"),
        ({"symmetry": True, "last_lease_duration": 5}, "symmetry: expected candidates that are alike"),
        ({"validated_timing": True, "latency": True}, "request_timeout: expected a number"),
        ({"lease_duration": 2}, "lease duration must be greater than renew deadline"),
        ({"retry_period": 2}, "renew deadline must be greater than retry period"),
    ],
)
def test_what_makes_no_sense_is_refused(settings: dict[str, Any], problem: str) -> None:
    with pytest.raises(InvalidInput, match=problem):
        election.model(**settings)


def test_a_counterexample_is_readable() -> None:
    result = explore("election-no-fencing", (), Limits())
    assert result.verdict is Verdict.VIOLATED
    evidence = result.details["evidence"]
    assert isinstance(evidence, list)
    lines = [each["what"] for each in evidence]
    assert "1. candidate a starts: a sends a get of the Lease" in lines
    assert any(line.endswith("candidate a is paused") for line in lines)
    assert any("b has seen no renewal for a whole lease duration" in line for line in lines)
    assert any("the Lease goes to b; b becomes leader" in line for line in lines)
    assert "the work of candidate a writes to the resource" in lines[-1]
    assert "it is accepted, although a later leader has written already" in lines[-1]


def test_states_are_described_in_short_lines() -> None:
    texts = set()
    runs: tuple[dict[str, Any], ...] = (
        {"latency": True, "request_timeout": 1, "failures": 1, "drain": 1, "cancels": 1, "lease_duration": 6},
        {"resource": True, "writes": 3},
    )
    for settings in runs:
        exploration = Exploration(election.model(**settings), Limits())
        exploration.run()
        steps = exploration.steps
        texts |= {exploration.model.describe(state) for _, state in steps.ids.locals}
        texts |= {exploration.model.describe(each.message.body) for each in steps.ids.messages}
    assert max(map(len, texts)) < 130
    assert texts >= {
        "not started",
        "no lease",
        "lease of a",
        "lease v1 of a",
        "written with token 1",
        "write with token 1",
        "the lease was written",
        "get by a",
        "ok to a",
        "stopped",
        "is still active (for 0), stopped",
        "is leader, has renewed (has waited 0), remembers lease of a, age 0",
        "is leader, renews (deadline in 2), get in flight, remembers lease of b, age 0, abandoned: update to b by b",
        "waits for the lease (has waited 1), remembers old lease of a, age 1",
    }
