"""The paths of objects, and the requests that spare a successor with the same name."""

import pytest

from kubeproof.impl.client import requests
from kubeproof.impl.client.requests import JOBS, NAMESPACES, NODES, PODS, collection_of
from tests.impl.apiserver.client import MAPS, Client

pytestmark = pytest.mark.fast


@pytest.mark.parametrize(
    ("resource", "namespace", "name", "path"),
    [
        (PODS, "shop", "", "/api/v1/namespaces/shop/pods"),
        (JOBS, "shop", "a/status", "/apis/batch/v1/namespaces/shop/jobs/a/status"),
        (NODES, "", "a/proxy", "/api/v1/nodes/a/proxy"),
        (NAMESPACES, "", "shop", "/api/v1/namespaces/shop"),
        (NAMESPACES, "", "shop/finalize", "/api/v1/namespaces/shop/finalize"),
    ],
)
def test_paths(resource, namespace, name, path):
    assert resource.path(namespace, name) == path
    assert collection_of(path) == (resource, namespace)


def test_only_a_request_by_name_reaches_a_successor():
    client, path = Client(), f"{MAPS}/a"
    client.create("a")
    sent = [requests.patch(path, "old", {}), requests.delete(path, "old"), requests.patch_by_name(path, {})]
    sent += [requests.delete_by_name(path), requests.delete_all(MAPS)]
    assert [client.server.handle(request).code == 200 for request in sent] == [False, False, True, True, True]
