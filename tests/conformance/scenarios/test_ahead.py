"""Subjects that are judged by workers: the order, exceptions and killed workers are those of one process."""

import os
import signal
import time

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.ahead import Ahead
from kubeproof.conformance.workers.processes import make_local_executor

NAMES = ["slow", "wrong", "killed", "quick", "last", "quick"]


def judge(name: str, _limits: Limits) -> Result:
    if name == "slow":
        time.sleep(0.1)
    if name == "wrong":
        raise ValueError(name)
    if name == "killed":
        os.kill(os.getpid(), signal.SIGKILL)
    return Result(name, "planted", Verdict.HOLDS, message=str(os.getpid()))


def test_each_subject_has_its_own_result() -> None:
    judged = Ahead("planted", judge, NAMES, Limits, make_local_executor(2))
    first = judged("slow")
    assert (first.subject, first.verdict) == ("slow", Verdict.HOLDS)
    assert first.message != str(os.getpid())
    with pytest.raises(ValueError, match="wrong"):
        judged("wrong")
    lost = judged("killed")
    assert (lost.subject, lost.kind, lost.verdict) == ("killed", "planted", Verdict.UNKNOWN)
    assert "SIGKILL" in lost.message
    assert [judged(name).subject for name in ("quick", "last", "quick")] == ["quick", "last", "quick"]


def test_one_processor_needs_no_workers() -> None:
    assert Ahead("planted", judge, ["quick", "last"], Limits, make_local_executor(1))("quick").message == str(os.getpid())
