"""The simulations of Raft and of whole systems, with their pinned Runs."""

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.run.limits import Limits
from tests.shipped.cases import list_cases, list_failures

pytestmark = pytest.mark.long


@pytest.mark.parametrize("check", list_cases(checks.list_raft_simulations() | checks.list_system_simulations()))
def test_a_simulation_holds_and_writes_its_pinned_run(check):
    assert list_failures([check(Limits())]) == []
