"""No request makes the server crash or fill its memory. The responses are those of kube-apiserver 1.34, unless a test says so."""

import json
import resource

import pytest

from kubeproof.conformance.serve.concealing.values import Values
from kubeproof.impl.apiserver.schema.parsing import DEPTH_MAX
from tests.commands import run
from tests.conformance.serve.server import served

pytest.importorskip("uvicorn")
pytest.importorskip("cryptography")

JSON = "application/json"
JSON_PATCH = "application/json-patch+json"
MERGE_PATCH = "application/merge-patch+json"
APPLY = "application/apply-patch+yaml"
MAPS = "/api/v1/namespaces/default/configmaps"
DEFINITIONS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions"
WIDGETS = "/apis/demo.example/v1/namespaces/default/widgets"
SCHEMA = {"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}}
DEFINITION = {
    "metadata": {"name": "widgets.demo.example"},
    "spec": {
        "group": "demo.example",
        "scope": "Namespaced",
        "names": {"plural": "widgets", "kind": "Widget"},
        "versions": [{"name": "v1", "served": True, "storage": True, "schema": SCHEMA}],
    },
}
REJECTED = 422, "the server rejected our request due to an error in our request"


@pytest.fixture(scope="module")
def send(tmp_path_factory):
    """Send requests to a server with 2 GiB and a minute of processor time. Its trace must stay readable."""
    folder = tmp_path_factory.mktemp("server")
    with served(folder, "--api-only", "--out", str(folder / "run.ndjson")) as server:
        if hasattr(resource, "prlimit"):
            resource.prlimit(server.process.pid, resource.RLIMIT_DATA, (2 << 30, 2 << 30))
            resource.prlimit(server.process.pid, resource.RLIMIT_CPU, (60, 60))

        def send(*request):
            with server.client() as client:
                code, body = server.send(client, *request)
            return code, body.get("message", "")

        assert send("POST", DEFINITIONS, DEFINITION)[0] == 201
        assert send("POST", MAPS, {"metadata": {"name": "a"}})[0] == 201
        yield send
    assert run(["check", "run.ndjson", "--jobs", "1"], folder).returncode in (0, 2)  # An unreadable body is hidden.


def create(send, name, value):
    widget = {"apiVersion": "demo.example/v1", "kind": "Widget", "metadata": {"name": name}, "x": value}
    assert send("POST", WIDGETS, widget)[0] == 201
    return f"{WIDGETS}/{name}"


def nest(depth):
    return '{"a":' * depth + "1" + "}" * depth


@pytest.mark.parametrize("depth", [DEPTH_MAX + 1, 900, 100_000])  # The real limit is 10,000.
@pytest.mark.parametrize(
    ("method", "path", "media_type"),
    [
        ("POST", MAPS, JSON),
        ("POST", MAPS, "application/yaml"),
        ("POST", "/api/v1/namespaces/default/pods/a/eviction", JSON),
        ("PUT", f"{MAPS}/a", JSON),
        ("DELETE", f"{MAPS}/a", JSON),  # 1.34 responds with 500 to any unreadable options.
        ("PATCH", f"{MAPS}/a", JSON_PATCH),
        ("PATCH", f"{MAPS}/a", MERGE_PATCH),
        ("PATCH", f"{MAPS}/a", "application/strategic-merge-patch+json"),
        ("PATCH", f"{MAPS}/a?fieldManager=test", APPLY),
    ],
)
def test_a_deep_body_is_a_bad_request(send, method, path, media_type, depth):
    code, message = send(method, path, nest(depth).encode(), media_type)
    assert code == 400
    assert "depth" in message or "deeply" in message


def test_a_repeated_field_hides_no_depth(send):
    assert send("POST", MAPS, f'{{"x":{nest(700)},"x":1}}'.encode())[0] == 400


def test_the_deepest_body_is_accepted(send):
    value = json.loads(nest(DEPTH_MAX - 1))
    create(send, "deep", value)
    assert Values().conceal(value) == value


@pytest.mark.parametrize("depth", [DEPTH_MAX, 3000])  # Only kubeproof has this limit.
def test_a_deep_schema_in_protobuf_is_a_bad_request(send, depth):
    def encode_number(number):
        return bytes([number]) if number < 128 else bytes([number & 127 | 128]) + encode_number(number >> 7)

    message = b""
    for field in (*[28] * depth, 1, 4, 7, 2, 2):  # not.not..., within spec.versions.schema.openAPIV3Schema of an envelope
        message = encode_number(field << 3 | 2) + encode_number(len(message)) + message
    code, problem = send("POST", DEFINITIONS, b"k8s\0" + message, "application/vnd.kubernetes.protobuf")
    assert (code, problem.endswith("exceeded max depth")) == (400, True)


@pytest.mark.parametrize("count", [2, 20])  # The real limit is 10,000 levels.
def test_a_patch_cannot_add_depth_step_by_step(send, count):
    patch = [{"op": "add", "path": "/x" + "/a" * 150 * step, "value": json.loads(nest(150))} for step in range(count)]
    assert send("PATCH", create(send, f"steps-{count}", 1), patch, JSON_PATCH) == REJECTED


def test_a_patch_cannot_double_an_object_again_and_again(send):
    patch = [{"op": "copy", "from": "/x", "path": f"/x/{number}"} for number in range(60)]
    assert send("PATCH", create(send, "doubled", {"a": "b" * 100}), patch, JSON_PATCH) == REJECTED


@pytest.mark.parametrize(("size", "expected"), [(98_302, (200, "")), (98_303, REJECTED)])
def test_the_copies_of_a_patch_may_have_three_mebibytes_together(send, size, expected):
    patch = [{"op": "copy", "from": "/x", "path": "/y"}, {"op": "remove", "path": "/y"}] * 32
    assert send("PATCH", create(send, f"copied-{size}", "a" * size), patch, JSON_PATCH) == expected


def test_a_patch_has_at_most_ten_thousand_operations(send):
    patch = [{"op": "test", "path": "/kind", "value": "ConfigMap"}] * 10_001
    message = "Request entity too large: The allowed maximum operations in a JSON patch is 10000, got 10001"
    assert send("PATCH", f"{MAPS}/a", patch, JSON_PATCH) == (413, message)


def test_patches_cannot_grow_an_object_beyond_what_the_store_accepts(send):
    path = create(send, "grown", "a" * 1_500_000)
    assert send("PATCH", path, {"y": "a" * 200_000}, MERGE_PATCH) == (500, "etcdserver: request is too large")
    code, message = send("PATCH", path, {"y": "a" * 900_000}, MERGE_PATCH)
    assert code == 500
    assert message.startswith("rpc error: code = ResourceExhausted desc = trying to send message larger than max (2400")
