"""What a real controller decides by the order of a map or of its cache is no difference."""

import pytest

from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.comparison import compare_write
from kubeproof.impl.client.requests import ENDPOINT_SLICES, RESOURCE_QUOTAS
from kubeproof.impl.client.view import Key


def differs(resource, subresource, logged, wanted):
    call = Call(0, "", "PUT", resource, Key("default", "web"), subresource, logged, 200, None, 0, 0)
    return any(compare_write(call, wanted, None, frozenset()))


@pytest.mark.parametrize(("logged", "is_wrong"), [("1173576Ki", False), ("1173577Ki", True), ("much", True), (None, True)])
def test_the_usage_of_a_quota_is_compared_by_value(logged, is_wrong):
    statuses = [{"status": {"used": {"memory": memory}}} for memory in (logged, str(2**30 + 128_000_000))]
    assert differs(RESOURCE_QUOTAS, "status", *statuses) == is_wrong


def test_endpoints_of_one_target_have_no_order():
    first, second = ({"addresses": [ip], "targetRef": {"name": "a"}} for ip in ("192.0.2.1", "192.0.2.2"))
    assert not differs(ENDPOINT_SLICES, "", {"endpoints": [first, second]}, {"endpoints": [second, first]})
    assert differs(ENDPOINT_SLICES, "", {"endpoints": [first, first]}, {"endpoints": [second, first]})
