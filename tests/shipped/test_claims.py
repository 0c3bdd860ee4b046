"""The real traces of each specification, and their edits."""

import pytest

from kubeproof.conformance.commands.verify import checks
from kubeproof.conformance.run.limits import Limits
from tests.shipped.cases import list_cases, list_failures

pytestmark = pytest.mark.long


@pytest.mark.parametrize("check", list_cases(checks.list_validations(is_quick=False)))
def test_the_traces_of_a_specification_have_their_expected_verdicts(check):
    assert list_failures([check(Limits())]) == []
