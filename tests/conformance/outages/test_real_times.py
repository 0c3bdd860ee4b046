"""The printed times against those of a real control plane, which benchmarks/real_failover has recorded."""

from itertools import groupby
from statistics import mean

import pytest

from benchmarks.real_failover.bounds import (
    STORIES,
    TIMES,
    UNTIMED_START_S,
    find_excesses,
    measure_outage,
    predict,
    print_comparison,
    read_runs,
)
from kubeproof.conformance.outages.inputs.records import ELECTED
from kubeproof.conformance.outages.result import SEEDS
from kubeproof.conformance.outages.simulation.simulation import compute_read_chance
from tests.sampling import sample

RUNS = read_runs(TIMES)
RUNS_OF_1_36 = read_runs(TIMES.with_name("times-1.36.ndjson"))
RESOLUTION_S = 2
"""Times of a few seconds depend on the phase of one retry."""


def list_real(runs, measure, times):
    """Return the lengths of the real outages, without those that an overloaded machine has prolonged."""
    ends = [run["times"][measure] for run in runs if measure in run["times"] and measure not in run.get("overloaded", ())]
    return [measure_outage(end, times) for end in ends]


@pytest.mark.parametrize("name", STORIES)
def test_each_real_time_is_within_the_bound(name):
    for run in [run for run in (*RUNS, *RUNS_OF_1_36) if run["story"] == name]:
        assert [*find_excesses(run)] == run.get("overloaded", [])
        for measure, times in predict(name, run["release"], run.get("last-ready", UNTIMED_START_S)).items():
            if times.worst is not None or measure not in run["times"]:
                continue
            if name == "most-workers-lost":  # The pod was on a node that got its taint before the zone stopped.
                assert len(run["tainted"]) < 3
            else:
                assert run["times"][measure] is None, measure


def test_a_run_whose_takeover_is_too_late_or_never_happens_does_not_count(capsys):
    runs = [RUNS[0] | {"times": {"kube-controller-manager": end_s}} for end_s in (16, 60, None)]
    print_comparison(runs)
    late, never, score = capsys.readouterr().out.splitlines()
    assert late.startswith("line 2, manager-crashes: kube-controller-manager took 60.0 s")
    assert never.startswith("line 3")
    assert score == "1 of 3 runs behind the scripted balancer are within the bounds"


def test_a_run_without_any_bound_is_named_and_is_not_part_of_the_score(capsys):
    permanent = next(run for run in RUNS if run["story"] == "majority-lost")
    print_comparison([RUNS[0], permanent])
    assert capsys.readouterr().out.splitlines() == [
        "line 2, majority-lost: none of its times has a bound, so this run does not count",
        "1 of 1 runs behind the scripted balancer are within the bounds",
    ]


@pytest.mark.parametrize("name", sample(STORIES, {*STORIES} - {"everything-restarts", "leader-dies-meanwhile"}))
def test_the_typical_time_is_within_a_fifth_of_the_real_one(name):
    own = [run for run in RUNS if run["story"] == name]
    for start_s, group in groupby(own, lambda run: run.get("first-ready", UNTIMED_START_S)):
        runs = [*group]
        for measure, times in predict(name, runs[0]["release"], start_s, SEEDS).items():
            if times.worst is not None and (real := list_real(runs, measure, times)):
                assert times.typical == pytest.approx(mean(real), rel=0.2, abs=RESOLUTION_S), (measure, start_s)


def test_about_half_of_the_real_takeovers_after_a_dead_connection_take_a_lease_longer():
    between = {"silent-balancer": 53, "silent-balancer-closes": 24}
    are_short = [run["times"][name] < between[run["story"]] for run in RUNS if run["story"] in between for name in ELECTED]
    assert mean(are_short) == pytest.approx(compute_read_chance(2), abs=len(are_short) ** -0.5)  # That is two standard errors.
