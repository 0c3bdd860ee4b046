"""Random walks of go.etcd.io/raft, with a digest of a member's whole state and its messages after each step."""

import pytest

from kubeproof.conformance.nodes.recorded_steps import replay_steps
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.impl.real import for_each_trace


@pytest.mark.essential
@for_each_trace("raft")
def test_the_steps_are_those_of_etcd_raft(path):
    result = replay_steps(path, Limits())
    assert result.verdict is Verdict.HOLDS, result.message
