"""A fork with a bug is violated in a plan that ships, and the release holds in the same test."""

import shutil
import sys
from functools import cache
from pathlib import Path

import pytest

from kubeproof.conformance.conform.campaign import ComponentUnderTest
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.result import check_component
from kubeproof.conformance.operators import campaign
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.acceptance import accept_keys
from kubeproof.conformance.systems.kubernetes.rules.monitor import Monitor
from tests.sampling import sample

pytestmark = [pytest.mark.long, pytest.mark.xdist_group("processes")]


FORK = Path(__file__).with_name("fork.py")
LATE_DELETION = "controller-manager", "garbage-collection", "pause 3 delete pods default/db-0 #1"
ROLLOUT = "controller-manager", "deployment", "no fault"
BUGS = {
    "DeletionByName": (LATE_DELETION, {"namesake_is_kept", "owned_objects_stay"}),
    "LostFinalizer": (LATE_DELETION, {"finalizer_is_kept", "foreign_finalizers_stay"}),
    "ExceededSurge": (ROLLOUT, {"sizes_stay_within_surge", "surge_is_kept", "surge"}),
    "IgnoredBudget": (("scheduler", "preemption", "no fault"), {"protected_pod_is_kept"}),
    "ResetVictim": (("scheduler", "preemption", "no fault"), {"writes_are_explained"}),
    "UncountedPods": (("scheduler", "binding", "no fault"), {"node_is_not_overcommitted", "capacity_is_kept"}),
}


@pytest.fixture(autouse=True)
def one_run_without_faults(monkeypatch):
    """Further ones would only confirm the points of faults that these tests do not select."""
    monkeypatch.setattr(campaign, "FAULT_FREE_RUNS", 1)


def check_fork(bug, name, plan, test):
    component = COMPONENTS[name]
    if not shutil.which(component.executable):
        pytest.skip(f"no {component.executable}: install kubernetes-server from conda-forge")
    command = sys.executable, "-IS", str(FORK), bug, component.executable
    return check_component(plan, ComponentUnderTest(component, command), Options(replay=test, jobs=1), Limits())


@cache
def find_bug(bug):
    """Return the result of the test that shows a bug, and the keys that would accept it."""
    with accept_keys(()) as acceptance:
        return check_fork(bug, *BUGS[bug][0]), acceptance.found


@pytest.mark.parametrize("bug", sample(BUGS, ["ExceededSurge", "ResetVictim"]))
def test_a_fork_with_a_bug_is_violated(bug):
    _, properties = BUGS[bug]
    result, _ = find_bug(bug)
    assert result.verdict is Verdict.VIOLATED, result.message
    assert properties <= {name for name, verdict in result.details["properties"].items() if verdict == Verdict.VIOLATED}


def test_an_exception_in_a_rule_is_an_internal_error(monkeypatch):
    def fail(*_):
        raise KeyError("spec")

    monkeypatch.setattr(Monitor, "note", lambda _self, findings, _: fail() if "bound_once" in findings else None)
    with pytest.raises(KeyError, match="spec"):
        check_fork("Release", "scheduler", "binding", "no fault")


@pytest.mark.parametrize(
    "test", sample(sorted({test for test, _ in BUGS.values()}), [ROLLOUT, BUGS["ResetVictim"][0]]), ids=lambda test: test[1]
)
def test_the_release_holds_behind_the_same_proxy(test):
    result = check_fork("Release", *test)
    assert result.verdict is Verdict.HOLDS, result.message


def test_an_accepted_bug_neither_fails_nor_holds():
    unaccepted, found = find_bug("ExceededSurge")
    assert unaccepted.verdict is Verdict.VIOLATED
    with accept_keys(found):
        result = check_fork("ExceededSurge", *ROLLOUT)
    assert result.verdict is Verdict.HOLDS, (result.message, found)
    assert "surge_is_kept" in result.details.not_judged
