"""The Run of `kubeproof serve --out` has no confidential values, and is still checked."""

import asyncio
import json
import sys
from base64 import b64encode
from io import BytesIO
from random import Random

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.check import check_file
from kubeproof.conformance.cli.serve import serve
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.replay import replay
from kubeproof.conformance.serve.components import Components, assemble_control_plane
from kubeproof.conformance.serve.concealing.lines import ConcealedHistory, ConcealedRun
from kubeproof.conformance.serve.handler import Clock, Handler
from kubeproof.conformance.serve.recording import Recording
from kubeproof.conformance.systems.etcd import recording as etcd
from kubeproof.conformance.systems.kubernetes.in_process.libraries import LIBRARIES
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.run_events import Options
from kubeproof.conformance.systems.kubernetes.simulation.live import ELECTED_MS, LiveCluster, LiveOptions
from kubeproof.conformance.systems.kubernetes.simulation.plan import make_cluster_plan
from kubeproof.impl.apiserver.alone import Alone
from kubeproof.impl.apiserver.bodies import JSON, PROTOBUF
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.patches import JSON_PATCH, MERGE_PATCH, STRATEGIC_MERGE_PATCH
from kubeproof.impl.apiserver.patches.go_json import go_json
from kubeproof.impl.apiserver.patches.server_side_apply import LAST_APPLIED
from kubeproof.impl.apiserver.webhook_calls import Result
from kubeproof.impl.apiserver.write_options import APPLY_PATCH
from kubeproof.impl.client.times import seconds
from kubeproof.impl.store import Server
from kubeproof.impl.store.requests import PutRequest, RangeRequest
from tests.conformance.serve.server import Cluster

NOW = "2026-01-01T00:00:00Z"
PODS, SECRETS = "/api/v1/namespaces/default/pods", "/api/v1/namespaces/default/secrets"
APPS, ADMISSION = "/apis/apps/v1/namespaces/default", "/apis/admissionregistration.k8s.io/v1"
DEFINITIONS, WIDGETS = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions", "/apis/example.com/v1/widgets"
TABLE = "application/json;as=Table;v=v1;g=meta.k8s.io"
PIN = 987654321
TRACES = [b"CANARY", b"Q0FOQVJZ", b"NBTkFSW", b"DQU5BUl", str(PIN).encode()]
"""The planted word, and its base64 at each offset."""
TEXT = {"type": "string"}


def encode(text):
    return b64encode(text.encode()).decode()


def pod_spec(value="CANARY"):
    return {"containers": [{"name": "c", "image": "i", "args": [f"--key={value}<&"], "env": [{"name": "A", "value": value}]}]}


def workload(kind="Deployment", value="CANARY"):
    template = {"metadata": {"labels": {"app": kind}}, "spec": pod_spec(value)}
    spec = {"selector": {"matchLabels": {"app": kind}}, "template": template}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": kind.lower()}, "spec": spec}


def secret_in_protobuf():
    def field(number, content):
        return bytes([number << 3 | 2, len(content)]) + content

    secret = field(1, field(1, b"proto")) + field(2, field(1, b"key") + field(2, b"CANARY\xff"))
    return b"k8s\0" + field(1, field(1, b"v1") + field(2, b"Secret")) + field(2, secret)


def definition(fields, **version):
    schema = {"type": "object", "properties": {"spec": {"type": "object", "properties": fields}}}
    versions = [{"name": "v1", "served": True, "storage": True, "schema": {"openAPIV3Schema": schema}, **version}]
    spec = {"group": "example.com", "scope": "Cluster", "names": {"kind": "Widget", "plural": "widgets"}, "versions": versions}
    return {"metadata": {"name": "widgets.example.com"}, "spec": spec}


def widget(name="w", **spec):
    return {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": name}, "spec": spec}


def check(path, content):
    path.write_bytes(content)
    return check_file(str(path), None, Limits())


def find_traces(content):
    return [each for each in TRACES if each in content]


class Recorded:
    """An API server whose Run is concealed."""

    def __init__(self, path):
        self._path, self._file = path, BytesIO()
        self.run, clock = ConcealedRun(self._file), Clock(lambda: NOW)
        server = Alone(clock, Random(1), libraries=LIBRARIES)
        self.handler = Handler(
            server,
            clock,
            lambda: None,
            Recording(self.run, Options(seed=1, time=NOW, exact_definitions=True, exact_grace_periods=True)),
        )

    def send(self, code, method, path, body=None, media_type=JSON, accept=JSON):
        data = body if isinstance(body, bytes) else json.dumps(body).encode() if body else b""
        request = Request.to(method, path, {"content-type": media_type, "accept": accept}, data)
        _, response = asyncio.run(self.handler.respond(request))
        assert response.code == code, response.body
        return response.body

    def settle(self):
        starts = assemble_control_plane(1, Random(1), hashed=self.run.values.conceal)
        Components(starts, self.handler, lambda: seconds(NOW)).converge(syncs=True)

    def check(self, old=b"", new=b""):
        """Check the Run, with its last `old` replaced. It must have no trace of a planted value."""
        content = self._file.getvalue()
        assert not find_traces(content)
        assert old in content
        return check(self._path, new.join(content.rsplit(old, 1)) if old else content)


@pytest.fixture
def server(tmp_path):
    return Recorded(tmp_path / "run")


def test_secrets_are_hidden_in_each_encoding(server):
    number, watch = server.handler.handle(Request.to("GET", f"{SECRETS}?watch=1"))
    server.send(201, "POST", SECRETS, {"metadata": {"name": "s"}, "stringData": {"a": "CANARY"}, "data": {"b": ""}})
    server.send(201, "POST", SECRETS, secret_in_protobuf(), PROTOBUF)
    unchanged = server.send(200, "PATCH", f"{SECRETS}/s", {"data": {"a": encode("CANARY")}}, MERGE_PATCH)
    assert unchanged["data"]["a"] == encode("CANARY")
    server.send(200, "PATCH", f"{SECRETS}/s", {"data": {"$patch": "replace", "7": [*b"CANARY"]}}, STRATEGIC_MERGE_PATCH)
    operations = [{"op": "test", "path": "/data/7", "value": encode("CANARY")}]
    operations.append({"op": "add", "path": "/stringData", "value": {"c": "CANARY2"}})
    server.send(200, "PATCH", f"{SECRETS}/s", operations, JSON_PATCH)
    for code, content in ((422, "CANARY"), (201, '{"auths":"CANARY"}')):
        pull = {"type": "kubernetes.io/dockerconfigjson", "stringData": {".dockerconfigjson": content}}
        server.send(code, "POST", SECRETS, {"metadata": {"name": "pull"}, **pull})
    for accept in (JSON, TABLE):
        server.send(200, "GET", f"{SECRETS}?includeObject=Object", accept=accept)
    assert len(server.handler.take_events(number, watch.body)) == 5
    assert server.check().verdict == "holds"


def test_rejected_requests_and_their_messages_are_hidden(server):
    server.send(201, "POST", SECRETS, {"metadata": {"name": "empty"}})
    server.send(400, "POST", SECRETS, b'{"stringData": CANARY')
    for method, media_type in (("DELETE", JSON), ("PATCH", JSON_PATCH), ("PATCH", MERGE_PATCH), ("PATCH", APPLY_PATCH)):
        server.send(400, method, f"{SECRETS}/empty?fieldManager=a", b'{"stringData": CANARY', media_type)
    server.send(400, "POST", SECRETS, secret_in_protobuf()[:-1], PROTOBUF)
    server.send(400, "POST", SECRETS, {"metadata": {"name": "s"}, "data": {"a": "CANARY!"}})
    server.send(400, "POST", SECRETS, {"metadata": {"name": "s"}, "stringData": {"a": PIN}})
    for wrong in (PIN, "CANARY", {"a": {"b": "CANARY"}}):
        server.send(422, "PATCH", f"{SECRETS}/empty", {"stringData": wrong}, MERGE_PATCH)
    repeated = b'{"metadata":{"name":"s"},"stringData":{"a":"CANARY"},"stringData":{}}'
    server.send(400, "POST", f"{SECRETS}?fieldValidation=Strict", repeated)
    assert str(PIN) in server.send(400, "POST", PODS, {"metadata": {"name": "p"}, "spec": pod_spec(PIN)})["message"]
    server.send(201, "POST", f"{APPS}/deployments", workload())
    patch = {"spec": {"replicas": "x"}}
    assert "CANARY" in server.send(422, "PATCH", f"{APPS}/deployments/deployment", patch, MERGE_PATCH)["message"]
    server.send(404, "POST", f"{PODS}/p/exec?command=mysql&command=-pCANARY")
    assert server.check().verdict == "holds"
    assert server.check(b"not found", b"is gone").verdict == "violated", "other messages are still compared"


def test_a_server_side_apply_still_reads_the_last_applied_configuration(server):
    first, path = workload(), f"{APPS}/deployments/deployment?fieldManager=kubectl"
    metadata = first["metadata"] | {"annotations": {LAST_APPLIED: f"{go_json(first)}\n", "kapp.k14s.io/original": "CANARY"}}
    server.send(201, "POST", f"{APPS}/deployments?fieldManager=old", first | {"metadata": metadata})
    applied = server.send(200, "PATCH", path, workload(value="CANARY2"), APPLY_PATCH)
    assert "CANARY2" in applied["metadata"]["annotations"][LAST_APPLIED]
    containers = [{"name": "c", "$setElementOrder/env": [{"name": "B"}], "env": [{"name": "B", "value": "CANARY3"}]}]
    containers[0]["env"].append({"name": "A", "$patch": "delete"})
    server.send(200, "PATCH", path, {"spec": {"template": {"spec": {"containers": containers}}}}, STRATEGIC_MERGE_PATCH)
    test = [{"op": "test", "path": "/spec/template/spec/containers/0/env/0/value", "value": "CANARY3"}]
    server.send(200, "PATCH", path, test, JSON_PATCH)
    assert server.check().verdict == "holds"


def test_workloads_keep_their_rules_and_their_names_tell_no_value(tmp_path):
    names = []
    for value in ("CANARY", "CANARY2"):
        server = Recorded(tmp_path / "run")
        for kind in ("Deployment", "StatefulSet", "DaemonSet"):
            server.send(201, "POST", f"{APPS}/{kind.lower()}s", workload(kind, value))
        server.settle()
        revisions = [
            each for name in ("replicasets", "controllerrevisions") for each in server.send(200, "GET", f"{APPS}/{name}")["items"]
        ]
        names.append([each["metadata"]["name"] for each in revisions])
    assert len(names[0]) == 3
    assert names[0] == names[1]
    assert server.check().verdict == "holds"
    assert server.check(b'"value":"<hidden 2>"', b'"value":"<hidden 1>"').property == "same_answers"
    assert server.check(b'"code":201', b'"code":200').property == "same_answers"

    changed = workload(value="CANARY3")["spec"] | {"paused": True}
    server.send(200, "PATCH", f"{APPS}/deployments/deployment", {"spec": changed}, MERGE_PATCH)
    metadata = {"name": "early", "ownerReferences": revisions[0]["metadata"]["ownerReferences"]}
    early = json.dumps({"metadata": metadata, "spec": changed | {"replicas": 0}}).encode()
    agent = {"user-agent": "kube-controller-manager/deployment-controller"}
    server.handler.handle(Request.to("POST", f"{APPS}/replicasets", agent, early))
    assert server.check().property == "paused_rollouts_rest", "the templates differ only in hidden values"


def test_custom_kinds_keep_defaults_enums_sets_and_selectors(server):
    fields = {
        "command": {"type": "string", "enum": ["start", "CANARY"], "default": "start"},
        "args": {"type": "array", "items": TEXT, "x-kubernetes-list-type": "set"},
    }
    columns = [{"name": "First", "type": "string", "jsonPath": ".spec.args[0]"}]
    selectable = [{"jsonPath": ".spec.command"}]
    server.send(201, "POST", DEFINITIONS, definition(fields, additionalPrinterColumns=columns, selectableFields=selectable))
    created = server.send(201, "POST", WIDGETS, widget(args=["-p", "CANARY"]))
    assert 'v:"CANARY"' in created["metadata"]["managedFields"][0]["fieldsV1"]["f:spec"]["f:args"]
    server.send(200, "PUT", f"{WIDGETS}/w", created | {"spec": created["spec"] | {"command": "CANARY"}})
    server.send(422, "POST", WIDGETS, widget("other", command="CANARY2"))
    assert server.send(200, "GET", f"{WIDGETS}?fieldSelector=spec.command%3DCANARY", accept=TABLE)["rows"][0]["cells"][1] == "-p"
    assert "CANARY" in json.dumps(server.send(200, "GET", "/openapi/v3/apis/example.com/v1"))
    assert server.check().verdict == "holds"


def test_a_custom_kind_may_be_called_table(server):
    table = definition({}, schema={"openAPIV3Schema": {"type": "object", "x-kubernetes-preserve-unknown-fields": True}})
    table["spec"]["names"]["kind"] = "Table"
    server.send(201, "POST", DEFINITIONS, table)
    server.send(201, "POST", WIDGETS, widget(args=["CANARY"]) | {"kind": "Table", "rows": [1]})
    assert server.check().verdict == "holds"


def test_webhooks_and_events_tell_no_value(server):
    class Webhook:
        async def call_all(self, calls, _end):
            request = calls[0].review["request"]
            patch = json.dumps([{"op": "add", "path": "/data/b", "value": encode("CANARY2")}])
            response = {"uid": request["uid"], "allowed": request["name"] == "good", "status": {"message": "CANARY is weak"}}
            response |= {"patch": encode(patch), "patchType": "JSONPatch", "warnings": ["CANARY is short"]}
            review = {"apiVersion": "admission.k8s.io/v1", "kind": "AdmissionReview", "response": response}
            return [Result("responded", json.dumps(review), 500 if request["name"] == "crash" else 200)]

    server.handler.webhooks = Webhook()
    rule = {"apiGroups": [""], "apiVersions": ["v1"], "resources": ["secrets"], "operations": ["CREATE"]}
    hook = {"name": "a.example.com", "rules": [rule], "sideEffects": "None", "admissionReviewVersions": ["v1"]}
    hooks = {"metadata": {"name": "h"}, "webhooks": [hook | {"clientConfig": {"url": "https://127.0.0.1:1"}}]}
    server.send(201, "POST", f"{ADMISSION}/mutatingwebhookconfigurations", hooks)
    for code, name in ((201, "good"), (400, "bad"), (500, "crash")):
        server.send(code, "POST", SECRETS, {"metadata": {"name": name}, "stringData": {"a": "CANARY"}})
    events = "/api/v1/namespaces/default/events"
    for name, message in (("a", "denied: 'CANARY' is weak"), ("b", "a later value")):
        server.send(
            201, "POST", events, {"metadata": {"name": name}, "involvedObject": {"namespace": "default"}, "message": message}
        )
    server.send(201, "POST", f"{APPS}/deployments", workload(value="later"))
    for accept in (JSON, TABLE):
        server.send(200, "GET", events, accept=accept)
    assert server.check().verdict == "holds"


@pytest.mark.parametrize(("code", "schema"), [(201, {"pattern": "^[A-Z]+$"}), (422, {"pattern": "[a-z]"})])
def test_a_schema_that_reads_a_value_makes_the_verdict_unknown(server, code, schema):
    server.send(201, "POST", DEFINITIONS, definition({"command": TEXT | schema}))
    server.send(code, "POST", WIDGETS, widget(command="CANARY"))
    result = server.check()
    assert result.verdict == "unknown"
    assert result.message.startswith(f"line 5: request 1: POST {WIDGETS}: the response may depend on a hidden value")
    assert result.details["properties"] == {"same_answers": "unknown"}


def test_a_policy_that_reads_a_value_makes_the_verdict_unknown(server):
    rule = {"apiGroups": ["apps"], "apiVersions": ["v1"], "resources": ["deployments"], "operations": ["CREATE"]}
    validation = {"expression": "size(object.spec.template.spec.containers[0].env[0].value) > 8", "reason": "Forbidden"}
    policy = {"matchConstraints": {"resourceRules": [rule]}, "validations": [validation]}
    binding = {"policyName": "p", "validationActions": ["Deny"]}
    for resource, spec in (("validatingadmissionpolicies", policy), ("validatingadmissionpolicybindings", binding)):
        server.send(201, "POST", f"{ADMISSION}/{resource}", {"metadata": {"name": "p"}, "spec": spec})
    server.send(403, "POST", f"{APPS}/deployments", workload())
    assert server.check().verdict == "unknown"


def test_the_size_of_a_secret_makes_the_verdict_unknown(server):
    server.send(422, "POST", SECRETS, {"metadata": {"name": "s"}, "stringData": {"a": "CANARY" * 200_000}})
    assert server.check().verdict == "unknown"


@pytest.mark.parametrize("keeps_values", [False, True])
def test_the_verdict_on_a_command_does_not_depend_on_hidden_values(tmp_path, keeps_values):
    pytest.importorskip("uvicorn")
    run, manifest = tmp_path / "run", tmp_path / "widget.json"
    crd = {"apiVersion": "apiextensions.k8s.io/v1", "kind": "CustomResourceDefinition"}
    items = [crd | definition({"command": TEXT | {"pattern": "^[A-Z]+$"}}), widget(command="CANARY")]
    manifest.write_text(json.dumps({"apiVersion": "v1", "kind": "List", "items": items}))
    options = ["--api-only", "--apply", str(manifest), "--out", str(run), *["--keep-values"] * keeps_values]
    result = CliRunner().invoke(serve, [*options, "--", sys.executable, "-c", ""], standalone_mode=False)
    assert (result.return_value, "HOLDS" in result.output) == (0, True)
    assert ("without which it cannot be checked later; --keep-values" in result.output) != keeps_values
    assert bool(find_traces(run.read_bytes())) == keeps_values
    assert check_file(str(run), None, Limits()).verdict == ("holds" if keeps_values else "unknown")


def test_the_library_hides_values_too(tmp_path):
    pytest.importorskip("uvicorn")
    with kubeproof.serve(nodes=0, out=tmp_path / "run") as cluster:
        server = Cluster(cluster.kubeconfig)
        with server.client() as client:
            for path, body in (
                (DEFINITIONS, definition({"command": TEXT | {"maxLength": 6}})),
                (WIDGETS, widget(command="CANARY")),
            ):
                assert server.send(client, "POST", path, body)[0] == 201
    assert not find_traces(cluster.run.read_bytes())


def test_the_run_of_several_masters_is_checked_and_replayed(tmp_path):
    file, codes = BytesIO(), []
    run = ConcealedRun(file)
    cluster = LiveCluster(make_cluster_plan(1, 1), LiveOptions(seconds(NOW)), run, hashed=run.values.conceal)
    cluster.world.run(ELECTED_MS)
    for request in (
        Request("POST", f"{APPS}/deployments", body=json.dumps(workload()).encode()),
        Request("POST", SECRETS, headers={"content-type": PROTOBUF}, body=secret_in_protobuf()),
        Request("POST", SECRETS, body=b'{"data":{"a":"CANARY!"}}'),
        Request("GET", SECRETS),
    ):
        cluster.send(0, request, lambda response: codes.append(response.code))
        cluster.world.run(cluster.world.now_ms + 1000)
    cluster.stop()
    content, path = file.getvalue(), tmp_path / "run"
    assert (codes, find_traces(content)) == ([201, 201, 400, 200], [])
    assert check(path, content).verdict == "holds"
    assert replay(str(path), Limits()).verdict == "holds"
    for replace, verdict in (
        (lambda old, new: content.replace(old, new, 1), "violated"),
        (lambda old, new: new.join(content.rsplit(old, 1)), "unknown"),
    ):
        path.write_bytes(replace(b'"code":201', b'"code":200'))
        assert replay(str(path), Limits()).verdict == verdict


def test_the_run_of_a_store_hides_only_objects_of_kubernetes(tmp_path):
    file, store, clock = BytesIO(), Server.alone(), iter(range(100))
    recording = etcd.Recording(ConcealedHistory(file), "test", {}, lambda: next(clock))
    for value in (b"plain", secret_in_protobuf(), json.dumps(widget(command="CANARY")).encode()):
        for request in (PutRequest(b"key", value), RangeRequest(b"key")):
            recording.write_return(request, recording.invoke("m1", request), store.do(request, 0).answer)
    content = file.getvalue()
    assert (find_traces(content), content.count(b"plain")) == ([], 2)
    assert check(tmp_path / "run", content).verdict == "holds"
    assert check(tmp_path / "run", b"<hidden 1>".join(content.rsplit(b"<hidden 2>", 1))).verdict == "violated"
