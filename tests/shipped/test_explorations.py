"""The explorations of the quick scenarios, with their pinned counts and their refinements."""

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.commands.verify.guards import read_sought_guards
from kubeproof.conformance.run.limits import Limits
from tests.shipped.cases import list_cases, list_failures

pytestmark = pytest.mark.long


@pytest.mark.parametrize("check", list_cases(checks.list_explorations(guards=read_sought_guards())))
def test_a_scenario_has_its_expected_outcome(check):
    assert list_failures([check(Limits())]) == []
