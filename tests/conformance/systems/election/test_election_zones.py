"""Symbolic time reaches exactly what counting every tick reaches, and judges the timings that people run with."""

from itertools import product
from typing import Any

import pytest

from kubeproof.conformance.explore.plain import GlobalState, generate_successors, make_initial_state
from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.election import model as election
from kubeproof.conformance.systems.election.model.zones import Zone, Zones, replace_elapsed
from tests.sampling import sample, sample_first


def states_by_ticks(model: Model) -> set[GlobalState]:
    reached = {make_initial_state(model)}
    waiting = list(reached)
    while waiting:
        for _, state in generate_successors(model, waiting.pop()):
            if state not in reached:
                reached.add(state)
                waiting.append(state)
    return reached


def states_in(zones: Zones, zone: Zone) -> set[GlobalState]:
    """Every reading of the clocks that the bounds allow, as a state that counts ticks."""
    clocks, bounds = zones.list_clocks(zone.state), zone.bounds
    every = range(len(bounds))
    spans = [range(-bounds[0][clock], bounds[clock][0] + 1) for clock in every]
    return {
        replace_elapsed(zone.state, ((each.candidate, each.timer, ticks) for each, ticks in zip(clocks, read[1:], strict=True)))
        for read in product(*spans)
        if all(read[i] - read[j] <= bounds[i][j] for i in every for j in every)
    }


@pytest.mark.parametrize(
    "timing", sample([(4, 2, 1), (7, 5, 3), (8, 5, 3)], [(4, 2, 1)]), ids=lambda timing: "-".join(map(str, timing))
)
@pytest.mark.parametrize(
    "settings",
    [
        {},
        {"candidates": 1},
        {"cancels": 1},
        {"last_lease_duration": 11, "last_renew_deadline": 8},
        {"bugs": ["deadline_waits_for_answer"]},
        {"bugs": ["own_lease_duration_used"], "last_lease_duration": 10},
    ],
    ids=str,
)
def test_zones_hold_the_states_that_are_reached_by_ticks(timing: tuple[int, int, int], settings: dict[str, Any]) -> None:
    _compare(dict(zip(("lease_duration", "renew_deadline", "retry_period"), timing, strict=True)) | settings)


@pytest.mark.parametrize(
    "settings",
    sample_first(
        [
            {"candidates": 1, "crashes": 2, "restart": True},
            {"request_timeout": 2, "failures": 1},
            {"pauses": 1},
            {"drain": 2, "drain_before_release": True, "release_on_cancel": True, "release_only_own": True, "cancels": 1},
            {"resource": True, "writes": 4},
            {"candidates": 1, "latency": True, "request_timeout": 2, "failures": 1},
        ]
    ),
    ids=str,
)
def test_zones_hold_the_states_of_other_settings(settings: dict[str, Any]) -> None:
    _compare(settings)


def _compare(settings: dict[str, Any]) -> None:
    model = election.model(**settings)
    assert isinstance(model.system, election.Election)
    zones = Zones(model, model.system.timers)
    (first,) = zones.initial()
    assert list(zones.events(0, first))
    assert set().union(*(states_in(zones, zone) for zone in zones.steps)) == states_by_ticks(model)


@pytest.mark.parametrize(
    ("renew_deadline", "retry_period"),
    sample_first([(43, 27), (40, 10), (107, 26), (240, 60), (3000, 600)]),
)
def test_the_bound_of_timings_as_people_write_them(renew_deadline: int, retry_period: int) -> None:
    """A leader works for up to a retry period and a renew deadline after its last renewal, so the lease must be longer."""
    settings = [f"renew_deadline={renew_deadline}", f"retry_period={retry_period}"]
    longest = renew_deadline + retry_period
    safe = explore("election-timing-operators", [f"lease_duration={longest + 1}", *settings], Limits())
    assert (safe.verdict, safe.property) == (Verdict.HOLDS, None)
    unsafe = explore("election-timing-operators", [f"lease_duration={longest}", *settings], Limits())
    assert (unsafe.verdict, unsafe.property) == (Verdict.VIOLATED, "one_guarded_leader")


def test_a_counterexample_with_symbolic_time_can_be_replayed() -> None:
    """Time is symbolic beyond 64 ticks."""
    result = explore(
        "election-timing-just-below-operators", ["lease_duration=70", "renew_deadline=43", "retry_period=27"], Limits()
    )
    evidence = result.details["evidence"]
    assert isinstance(evidence, list)
    lines = [item["what"] for item in evidence]
    assert any("a becomes leader" in line for line in lines)
    assert not any("a stops leading" in line for line in lines)
    assert any("time passes: a has no time left to renew; b has seen no renewal" in line for line in lines)
    assert lines[-1].endswith("the Lease goes to b; b becomes leader")
    assert replay(str(result.details["counterexample"]), Limits()).verdict is Verdict.HOLDS


def test_sizes_that_are_no_durations_keep_their_limit() -> None:
    assert load("election-timing-safe", ["lease_duration=86400"]).size["lease_duration"] == 86_400
    with pytest.raises(InvalidInput, match=r"size\.lease_duration: expected 1 to 86400"):
        load("election-timing-safe", ["lease_duration=86401"])
    with pytest.raises(InvalidInput, match=r"size\.failures: expected 0 to 64"):
        load("election-timing-safe", ["failures=65"])


def test_every_tick_is_counted_where_zones_cannot_speak() -> None:
    for settings in ({"slow_clocks": 3}, {"recovery": True}, {"progress": True}):
        assert isinstance(election.model(lease_duration=100, **settings).system, election.Election)
    assert isinstance(election.model(lease_duration=100).system, Zones)
