"""Logs of pods, and commands in their containers: the reference has none."""

import pytest

from tests.impl.apiserver.client import Client

PODS = "/api/v1/namespaces/default/pods"


@pytest.mark.parametrize(
    ("path", "code", "message"),
    [
        ("free/log?container=a", 204, None),
        ("free/log", 400, "a container name must be specified for pod free, choose one of: [a b]"),
        ("free/log?container=c", 400, "container c is not valid for pod free"),
        ("free/exec?container=a", 400, "pod free does not have a host assigned"),
        ("free/portforward", 400, "pod free does not have a host assigned"),
        ("bound/log?container=b", 200, None),
        ("bound/attach?container=b", 501, "the containers of this cluster do not run"),
        ("none/log", 404, 'pods "none" not found'),
    ],
)
def test_streams(path: str, code: int, message: str | None) -> None:
    client = Client()
    containers = [{"name": name, "image": "i"} for name in "ab"]
    client.create("default", "/api/v1/namespaces/default/serviceaccounts")
    client.create("free", PODS, spec={"containers": containers})
    client.create("bound", PODS, spec={"containers": containers, "nodeName": "n"})
    status, answer = client.send("GET", f"{PODS}/{path}")
    assert (status, answer["message"] if answer else None) == (code, message)
