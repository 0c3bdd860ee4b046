"""Requests that kube-apiserver has received, with its responses and watch events."""

import pytest

from tests.impl.real import check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("apiserver")
def test_the_responses_are_those_of_kube_apiserver(path):
    check_trace(path)
