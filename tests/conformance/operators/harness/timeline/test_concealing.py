"""The program of a workload is hidden in texts, unless the workload is named after it."""

import pytest

from kubeproof.conformance.operators.harness.inputs import Operator, OperatorTest
from kubeproof.conformance.operators.harness.record import OPERATOR, Ending, Key, Record, RecordedWrite
from kubeproof.conformance.operators.harness.timeline.concealing import note_confidential

pytestmark = pytest.mark.fast


@pytest.mark.parametrize(
    ("name", "variable", "is_hidden"), [("valkey-a", "x", False), ("cache", "x", True), ("valkey-a", "valkey", True)]
)
def test_a_program_that_a_name_tells_is_no_secret(name, variable, is_hidden):
    container = {"image": "a", "command": ["valkey", "hunter22"], "env": [{"name": "A", "value": variable}]}
    pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name}, "spec": {"containers": [container]}}
    write = RecordedWrite(1, OPERATOR, "create", Key("pods", "default", name), None, pod)
    record = note_confidential(Record(OperatorTest(), Ending("completed", 1), writes=(write,)), Operator(("manager",), (), ()))
    assert ("valkey" in record.confidential, "hunter22" in record.confidential) == (is_hidden, True)
