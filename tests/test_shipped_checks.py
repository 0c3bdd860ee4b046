"""The checks of `make verify-full` as single cases, so that `make test-changed` runs those that an edit reaches.

CI runs that target itself, so pytest collects this file only if it is named (conftest.py).
"""

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.proofs import prove_specifications
from kubeproof.conformance.commands.verify.recorded_runs import check_recorded_runs
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.unfinished import PACKAGE
from kubeproof.conformance.workers.executor import InProcess

pytestmark = pytest.mark.long

CHECKS = checks.list_all() | checks.list_validations(is_quick=False)


def list_failures(results):
    assert results
    return [f"{result.subject}: {result.message}" for result in results if not result]


def list_cases():
    """Each family of checks may have its own worker. A run without faults is only a part of another check."""
    for name in CHECKS:
        family = name.rpartition("/")[0]
        if family != checks.FAULTLESS:
            yield pytest.param(name, marks=pytest.mark.xdist_group(family))


@pytest.mark.parametrize("name", [*list_cases()])
def test_a_check_has_its_expected_outcome(name):
    assert list_failures([CHECKS[name](Limits())]) == []


def test_the_traces_of_raft_have_their_expected_verdicts():
    assert list_failures([*check_recorded_runs(PACKAGE / "traces", Limits)]) == []


def test_the_specifications_are_proven(tmp_path, monkeypatch):
    """They are one case, since they share their links."""
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path))  # The job would resume a run that the user has interrupted.
    assert list_failures([*prove_specifications(Limits, InProcess(), is_quick=False)]) == []
