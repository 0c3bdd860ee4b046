"""The recordings of real components, the interaction files, and the traces of Raft."""

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.recorded_runs import check_recorded_runs
from kubeproof.conformance.run.disk.unfinished import PACKAGE
from kubeproof.conformance.run.limits import Limits
from tests.shipped.cases import list_cases, list_failures

pytestmark = pytest.mark.long


@pytest.mark.parametrize("check", list_cases(checks.list_interactions() | checks.list_replays()))
def test_the_reference_agrees_with_a_file(check):
    assert list_failures([check(Limits())]) == []


def test_the_traces_of_raft_have_their_expected_verdicts():
    assert list_failures([*check_recorded_runs(PACKAGE / "traces", Limits)]) == []
