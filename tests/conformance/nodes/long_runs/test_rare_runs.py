"""Runs of the shipped libraries that take thousands of seeds to draw. Each has its features, so a new option leaves it alone."""

import pytest

from kubeproof.conformance.nodes.long_runs.features import FIXED, Features
from kubeproof.conformance.nodes.long_runs.hazards import find_hazard
from kubeproof.conformance.nodes.long_runs.libraries import open_library
from kubeproof.conformance.nodes.long_runs.run import draw_run
from kubeproof.conformance.nodes.programs import TIKV


def list_hazards(program, seed, members, switches, sweeps, trials, **numbers):
    """Take a run, and return the hazard of each failure, or else its key."""
    if reason := program.explain_not_built():
        pytest.skip(reason)
    with open_library(program.name) as library:
        options = {**FIXED, **dict.fromkeys(switches.split(), True), **numbers}
        supported = {name: value for name, value in options.items() if name in library.options}
        run = draw_run(library, Features(seed, members, supported, sweeps, tuple(trials.split())))
    return [getattr(find_hazard(program.name, failure), "id", key) for key, (failure, _) in run.failures.items()]


def test_a_requested_snapshot_blocks_the_commits_of_tikv():
    switches = "pre_vote check_quorum forward_proposals replace batch_append explicit request_snapshots"
    numbers = {"page_bytes": 30, "uncommitted_bytes": 12, "trailing_logs": 2, "slow_applies": 1, "spares": 1}
    assert list_hazards(TIKV, 1045, 3, switches, 3, "transfer", **numbers) == ["requested_snapshot_blocks_commits"]


def test_a_sole_voter_of_tikv_panics_during_a_write():
    numbers = {"window": 2, "uncommitted_bytes": 12, "trailing_logs": 2, "slow_writes": 1, "slow_applies": 3, "learners": 1}
    hazards = list_hazards(TIKV, 2282, 3, "check_quorum as_v2", 3, "idle rejoin restart", **numbers)
    assert hazards == ["sole_voter_panics_during_write"]


def test_a_sole_voter_may_lose_entries_that_it_has_never_sent():
    numbers = {"window": 2, "slow_writes": 2, "slow_applies": 2, "spares": 1}
    switches = "forward_proposals as_v2 report_unreachable"
    assert list_hazards(TIKV, 2864, 2, switches, 1, "rejoin read restart transfer", **numbers) == []
