"""Decisions are those of kube-scheduler's own code, and so are the changes after which it tries a pod again."""

import shutil
from random import Random
from subprocess import CalledProcessError

import pytest

from kubeproof.impl.release import Release
from tests.impl.scheduler.original.cases import case
from tests.impl.scheduler.original.comparison import list_differences
from tests.impl.scheduler.original.program import answers, build

CASES = 600


@pytest.mark.slow
@pytest.mark.skipif(shutil.which("go") is None, reason="Go is not installed")
def test_same_decisions(tmp_path):
    try:
        program = build(tmp_path)
    except CalledProcessError as error:
        pytest.skip(f"kube-scheduler cannot be built: {error.stderr[-200:]}")
    r = Random(1)
    cases = [case(r) for _ in range(CASES)]
    for given, wanted in zip(cases, answers(program, cases), strict=True):
        assert list_differences(given, wanted, Release.V1_36) == []
