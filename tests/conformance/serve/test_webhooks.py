"""`kubeproof serve` with webhooks on loopback, and the Run that it records."""

import json
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.timing import TIMEOUT_S

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.serve.mock_webhook import mock_webhook
from tests.conformance.serve.server import served
from tests.impl.apiserver.admission.hooks import ALLOWED, REGISTRATION, add, convert, rule, timer, timers, webhook
from tests.impl.apiserver.client import MAPS, in_default

POD = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "a", "image": "a"}]}}
REPLICAS = {"metadata": {"name": "a"}, "spec": {"selector": {"matchLabels": {"a": "b"}}, "template": POD}}


def send(server, method, path, body=None):
    with server.client() as client:
        return server.send(client, method, path, body)


def first_event(server, path, cause):
    """The object of the first event of a watch, after a request."""
    with server.client() as client:
        client.request("GET", f"{path}?watch=1", headers=server.headers)
        events = client.getresponse()
        assert send(server, "POST", *cause)[0] == 201
        return json.loads(events.readline())["object"]


@pytest.fixture(scope="module")
def story(tmp_path_factory):
    """What clients have seen, and the Run."""
    folder, seen = tmp_path_factory.mktemp("webhooks"), {}
    with mock_webhook(folder) as mock:
        options = "--nodes=1", f"--service=system/hooks=https://127.0.0.1:{mock.port}", f"--out={folder / 'run.ndjson'}"
        with served(folder, *options) as server, ThreadPoolExecutor(1) as pool:
            is_called, is_released = threading.Event(), threading.Event()
            mock.responses["label"] = lambda _: add("/metadata/labels/code", str(send(server, "GET", MAPS)[0]))
            mock.responses["hang"] = lambda _: is_called.set() or (is_released.wait(TIMEOUT_S) and ALLOWED)
            mock.responses["convert"] = convert
            service = {"service": {"namespace": "system", "name": "hooks", "path": "/label"}}
            webhooks = [
                webhook("label", clientConfig=service, rules=[rule("pods", "CREATE")], timeoutSeconds=30),
                webhook("hang", clientConfig=mock.config("hang"), rules=[rule("secrets")], timeoutSeconds=2),
            ]
            send(
                server, "POST", f"{REGISTRATION}/mutatingwebhookconfigurations", {"metadata": {"name": "a"}, "webhooks": webhooks}
            )
            send(server, "POST", "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", timers(mock.config("convert")))
            hanging = pool.submit(send, server, "POST", in_default("secrets"), {"metadata": {"name": "a"}})
            is_called.wait(TIMEOUT_S)
            seen["pod"] = first_event(server, in_default("pods"), ("/apis/apps/v1/namespaces/default/replicasets", REPLICAS))
            seen["timer"] = first_event(
                server, "/apis/example.com/v2/timers", ("/apis/example.com/v1/timers", timer("v1", "a", s=3))
            )
            seen["hanging"] = hanging.result()
            is_released.set()
    return seen, folder / "run.ndjson"


def test_the_pod_of_a_controller_passes_a_webhook_that_calls_the_server_back(story):
    assert story[0]["pod"]["metadata"]["labels"] == {"a": "b", "code": "200"}


def test_a_watch_shows_converted_objects(story):
    assert story[0]["timer"]["spec"] == {"ms": 3000}


def test_a_webhook_that_hangs_fails_its_request(story):
    code, status = story[0]["hanging"]
    assert (code, status["reason"]) == (500, "InternalError")
    assert status["message"].endswith('/hang?timeout=2s": context deadline exceeded')


def test_the_run_holds_without_the_webhooks(story):
    assert check_file(str(story[1]), None, Limits()).verdict is Verdict.HOLDS


@pytest.mark.parametrize(
    "edited",
    [
        lambda line: "" if '"action":"webhook-' in line else line,
        lambda line: line.replace('"operation":"CREATE"', '"operation":"UPDATE"'),
        lambda line: line.replace('"outcome":"failed"', '"outcome":"skipped"'),
        lambda line: line.replace('\\"ms\\": 3000', '\\"ms\\": 4000'),
    ],
    ids=["no calls", "another review", "another outcome", "another response"],
)
def test_an_edited_run_is_violated(story, edited, tmp_path):
    (file := tmp_path / "run.ndjson").write_text("".join(map(edited, story[1].read_text().splitlines(keepends=True))))
    assert check_file(str(file), None, Limits()).verdict is Verdict.VIOLATED
