"""The fixture for tests that also run on a real kube-apiserver, which is their oracle."""

from collections.abc import Iterator
from contextlib import ExitStack
from functools import partial

import pytest

from tests.impl.apiserver.client import Client, Send


@pytest.fixture(scope="module", params=["reference", pytest.param("real", marks=pytest.mark.slow)])
def send(request: pytest.FixtureRequest, tmp_path_factory: pytest.TempPathFactory) -> Iterator[Send]:
    if request.param == "reference":
        yield Client().send
        return
    from tests.conformance.serve import real_components, server, test_etcd, test_real_components

    real_components.find(real_components.API_SERVER)
    with ExitStack() as stack:
        url, _ = stack.enter_context(test_etcd.served())
        cluster = server.Cluster(stack.enter_context(real_components.api_server(tmp_path_factory.mktemp("real"), url)))
        client = stack.enter_context(cluster.client())
        test_real_components.until_ready(cluster, client)
        yield partial(cluster.send, client)
