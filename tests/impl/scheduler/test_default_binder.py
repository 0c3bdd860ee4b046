"""Like client-go, the binder takes every status of success. Logs of GKE have 200 where the API server has sent 201."""

import pytest

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.default_binder import DefaultBinder


@pytest.mark.parametrize(("code", "body", "is_bound"), [(200, {}, True), (201, {}, True), (409, {"message": "taken"}, False)])
def test_the_status_decides(code, body, is_bound):
    pod = PodInfo({"metadata": {"namespace": "shop", "name": "web", "uid": "1"}, "spec": {"containers": []}})
    binding = DefaultBinder().bind(pod, "node-1")
    next(binding)
    with pytest.raises(StopIteration) as end:
        binding.send(Response(code, body))
    assert (end.value.value is None) == is_bound
