"""`conform store` refuses an option that it would ignore, before it connects to anything."""

from contextlib import ExitStack

import pytest

from kubeproof.conformance.commands.conform.store.job import make_jobs
from kubeproof.conformance.commands.conform.store.options import StoreOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput


@pytest.mark.parametrize(
    ("given", "message"),
    [
        ({"rounds": 2}, "--rounds: expected --custom-fault, too: only faults are repeated"),
        ({"stress": True}, "--stress: expected --custom-fault, too: only faults are aimed"),
    ],
    ids=["rounds", "stress"],
)
def test_an_option_for_faults_needs_a_fault(given, message):
    execution = Execution(Limits, ExitStack())
    with pytest.raises(InvalidInput) as raised:
        make_jobs(StoreOptions(endpoint="", **given), execution)
    assert str(raised.value) == message
    assert len(make_jobs(StoreOptions(endpoint="", custom_faults={"kill": "true"}, **given), execution)) == 1
