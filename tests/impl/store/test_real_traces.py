"""Random requests and watches, with the responses of etcd."""

import pytest

from tests.impl.real import check_trace, for_each_trace


@pytest.mark.essential
@for_each_trace("etcd")
def test_the_responses_are_those_of_etcd(path):
    check_trace(path)
