"""Documented bugs are found in simulated clusters, and the manual lists all of them."""

from pathlib import Path
from typing import Any

import pytest

from kubeproof.conformance.report.history import read_history
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.track_record import check_bug, load_bugs
from kubeproof.conformance.systems.kubernetes.simulation import simulate
from kubeproof.conformance.systems.kubernetes.simulation.bugs import FINALIZER_RACES, FOUND, BugReproduction
from kubeproof.conformance.systems.kubernetes.simulation.simulate import FAULTS_S
from kubeproof.impl.control_plane.bugs import NAMES
from kubeproof.impl.etcd.bugs import KNOWN_BUGS as ETCD_BUGS
from kubeproof.impl.store import KNOWN_BUGS as STORE_BUGS
from tests.conformance.systems.kubernetes.simulation.seeds import run
from tests.sampling import sample, sample_first

EARLY = next(row for row in FOUND if row.bug == "renewals_not_observed")
"""It shows as soon as the first Lease seems to have expired."""
EXPLORED = {
    "daemons_ignore_taints": "controller-ignored-taint",
    "ended_pods_published": "controller-ended-endpoint",
    "evicted_pods_healthy": "controller-allowance-restored",
    "evictions_abandoned": "node-abandoned-eviction",
    "old_pods_not_awaited": "controller-early-recreation",
    "unavailable_rounded_up": "controller-only-pod-deleted",
    "unhealthy_pods_kept": "controller-blocked-rollback",
    "unseen_claims_missing": "controller-unseen-claim",
    "unseen_pods_missing": "controller-unseen-pod",
}
"""The bugs for which no seed of a simulation is known, each with the scenario that finds it."""


@pytest.mark.parametrize(("row", "faults_s"), sample_first([(EARLY, 10), *[(row, FAULTS_S) for row in FOUND]]))
def test_a_bug_is_found(row: BugReproduction, faults_s: int) -> None:
    """With the bug a property is violated, and without it everything holds."""
    found = run(row, faults_s=faults_s)
    assert found.property == row.property
    at: Any = found.details["at"]
    assert at["actor"]
    assert 0 < at["time_ms"] <= 1000 * found.details["simulated_s"] + 1000  # type: ignore[operator]
    assert at["line"] == found.details["line"] > 1
    assert run(row, has_bug=False, faults_s=faults_s).verdict is Verdict.HOLDS


def test_a_violation_names_the_request_that_has_caused_it(tmp_path: Path) -> None:
    """This deletion takes effect before its request is logged."""
    out = str(tmp_path / "run.ndjson")
    result = simulate("cluster", nodes=8, faults=["node_failure"], bug=["evicted_pods_forgotten"], out=out)
    at: Any = result.details["at"]
    history = read_history(out)
    event = history.events[history.lines.index(at["line"])]
    assert at["actor"].startswith("kube-controller-manager")
    pod = result.message.partition("/")[2].partition(":")[0]
    assert history.sentence(event) == f"{at['actor']} deletes pod {pod}"
    assert at["time_ms"] == event.time_ms
    assert all(map(history.sentence, history.events))


@pytest.mark.parametrize("bug", sample(EXPLORED, quick=["ended_pods_published"]))
def test_a_bug_without_a_seed_is_found_by_exploration(bug: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = check_bug(EXPLORED[bug], Limits())
    assert result.verdict is Verdict.HOLDS, result.message
    assert [result.details[key] for key in ("fault", "on", "off")] == [bug, "violated", "holds"]


def test_each_race_of_finalizers_has_a_scenario() -> None:
    """tests/test_documented_bugs.py explores each of these with its bug, and without it."""
    assert FINALIZER_RACES.items() <= {(*scenario.bugs, scenario.property) for scenario in load_bugs().values()}


def test_every_bug_is_found() -> None:
    """Those of etcd and its store may be found in simulated clusters of etcd instead."""
    found = [each.bug for each in FOUND]
    assert len({*found}) == len(found)
    assert {*found, *EXPLORED, *FINALIZER_RACES, *ETCD_BUGS, *STORE_BUGS} == {*NAMES}
