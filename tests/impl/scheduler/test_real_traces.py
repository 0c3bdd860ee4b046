"""Clusters with a pending pod, and the result of each filter and score of kube-scheduler."""

import pytest

from tests.impl.real import check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("scheduler")
def test_the_decisions_are_those_of_kube_scheduler(path):
    check_trace(path)
