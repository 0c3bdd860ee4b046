"""A cluster for a command or a test: manifests, exit codes, signals, logs and exec."""

import json
import os
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubeproof
from kubeproof.conformance.cli.serve import serve
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.serve.background import Cluster
from kubeproof.conformance.serve.manifests import read_manifests
from tests.conformance.serve import server
from tests.timing import TIMEOUT_S

DEFINITION = """
apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: toys.example.com}
spec:
  group: example.com
  scope: Namespaced
  names: {kind: Toy, plural: toys}
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object}}}]
"""
TOY = """
---
{apiVersion: example.com/v1, kind: Toy, metadata: {name: ball, namespace: shop}}
---
---
{apiVersion: v1, kind: List, items: [{apiVersion: v1, kind: Namespace, metadata: {name: shop}}]}
"""
PODS = """
apiVersion: v1
kind: Pod
metadata:
  name: web
  annotations: {kubeproof.io/logs.a: "one\\ntwo", kubeproof.io/exec-output.a: PONG, kubeproof.io/exec-exit-code.a: "7"}
spec: {containers: [{name: a, image: web}, {name: b, image: web}, {name: c, image: missing}]}
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicy
metadata: {name: no-rm}
spec:
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [CONNECT], resources: [pods/exec]}]}
  validations: [{expression: "object.command != ['rm', 'a']", message: nothing is removed}]
---
apiVersion: admissionregistration.k8s.io/v1
kind: ValidatingAdmissionPolicyBinding
metadata: {name: no-rm}
spec: {policyName: no-rm, validationActions: [Deny]}
"""
CONFIG_MAP = "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, %s}"


def test_a_command_gets_a_cluster_with_its_manifests(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(TOY)
    (tmp_path / "b.yml").write_text(DEFINITION)
    (tmp_path / "notes.txt").write_text("no manifest")
    program = """
import os, pathlib, sys
from tests.conformance.serve.server import Cluster
cluster = Cluster(pathlib.Path(os.environ["KUBECONFIG"]))
with cluster.client() as client:
    codes = [cluster.send(client, "GET", "/apis/example.com/v1/namespaces/shop/toys/ball")[0]]
    cluster.headers["Impersonate-User"] = "stranger"
    codes.append(cluster.send(client, "GET", "/api/v1/pods")[0])
print(*codes, os.environ["USE_EXISTING_CLUSTER"], "KUBERNETES_SERVICE_HOST" in os.environ, *sys.argv[1:])
sys.exit(42)
"""
    command = [server.PROGRAM, "serve", "--apply", tmp_path, "--", sys.executable, "-c", program, "--nodes"]
    environment = os.environ | {"KUBERNETES_SERVICE_HOST": "127.0.0.1"}
    done = subprocess.run(command, capture_output=True, text=True, check=False, env=environment)
    assert (done.returncode, done.stdout) == (42, "200 403 true False --nodes\n"), done.stderr
    assert done.stderr == "kubeproof serve: the command has failed with exit code 42\n"


def test_a_run_that_is_violated_fails_a_command_that_has_succeeded(tmp_path: Path) -> None:
    run = tmp_path / "run"
    falsify = f"f = open({str(run)!r}, 'r+b'); f.seek(f.read().index(b'\"code\":201')); f.write(b'\"code\":200'); f.close()"
    result = CliRunner().invoke(serve, ["--out", str(run), "--", sys.executable, "-c", falsify], standalone_mode=False)
    assert result.return_value == 1
    assert "VIOLATED" in result.output
    assert "the command has succeeded; the verdict below is about the cluster's responses" in result.output
    assert result.output.splitlines()[-1].startswith("FAILED: ")
    assert "-v:" not in result.output


def test_a_command_that_sends_no_request_keeps_its_exit_code() -> None:
    result = CliRunner().invoke(serve, ["--api-only", "--", "true"], standalone_mode=False)
    assert (result.return_value, "nothing to check" in result.output) == (0, True)


def test_large_libraries_are_not_loaded_for_the_start() -> None:
    command = [sys.executable, "-X", "importtime", server.PROGRAM, "serve", "--", "sh", "-c", "echo started >&2; kill -INT $$"]
    imports, started, _ = subprocess.run(command, capture_output=True, text=True, check=False).stderr.partition("started\n")
    assert started
    assert not {"numpy", "re2", "grpc", "z3"} & {line.split()[-1] for line in imports.splitlines()}


def test_a_signal_stops_the_command_its_children_and_the_cluster() -> None:
    script = '(trap "" TERM; echo $KUBECONFIG; exec sleep 600) & wait'
    command = [server.PROGRAM, "serve", "--api-only", "--", "sh", "-c", script]
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True, start_new_session=True) as process:
        assert process.stdout
        kubeconfig = Path(process.stdout.readline().strip())
        assert kubeconfig.exists()
        process.terminate()
        process.communicate(timeout=TIMEOUT_S)  # the pipe stays open as long as a child lives
    assert process.returncode == 128 + signal.SIGTERM
    assert not kubeconfig.exists()


@pytest.mark.parametrize(
    ("arguments", "message"),
    [
        ("--api-only -- no-such-program", "cannot run the command: No such file"),
        ("--apply a.yaml b.yaml -- true", "unexpected extra argument (b.yaml)"),
        ("--masters 3 -- true", "a command has no meaning with --masters"),
        ("--etcd --apply a", "--apply has no meaning with --etcd"),
        ("--data a -- true", "--data has no meaning with a command"),
        ("--out /dev/null -- true", "--out must be a regular file"),
        ("--image web=fail", "behavior: expected one of runs, "),
        ("--image web=fails --api-only", "--image has no meaning"),
    ],
)
def test_wrong_arguments(arguments: str, message: str) -> None:
    assert message in str(CliRunner().invoke(serve, arguments.split(), standalone_mode=False).exception)


@pytest.mark.parametrize(
    ("name", "text", "message"),
    [
        ("a.yaml", "", "got an empty file"),
        ("a.yaml", "a: 1\nb: [", "a.yaml:3: expected JSON or YAML"),
        ("a.yaml", "[1]", "a.yaml:1: expected Kubernetes objects, got 1"),
        ("a.yaml", "{apiVersion: v1, kind: Pod}", "Pod: metadata.name: expected a name, got nothing"),
        ("a.yaml", "{apiVersion: v1, kind: Pod, metadata: {name: a/status}}", "metadata.name: expected a name"),
        ("a.txt", "", "expected a folder with files"),
        ("kustomization.yaml", "", "kustomize build"),
    ],
)
def test_files_that_are_no_manifests(tmp_path: Path, name: str, text: str, message: str) -> None:
    (tmp_path / name).write_text(text)
    with pytest.raises(InvalidInput, match=message):
        read_manifests([str(tmp_path)])


@pytest.mark.parametrize(
    ("text", "message"),
    [(TOY, "Toy ball: the server has no kind Toy in example.com/v1"), (CONFIG_MAP % "date: {}", "ConfigMap a: .*date")],
)
def test_objects_that_the_server_rejects(tmp_path: Path, text: str, message: str) -> None:
    (tmp_path / "a.yaml").write_text(text)
    with pytest.raises(InvalidInput, match=rf"a.yaml:\d: {message}"), kubeproof.serve(tmp_path, nodes=0):
        pass


def test_the_fixture(tmp_path: Path) -> None:
    (tmp_path / "a.yaml").write_text(CONFIG_MAP % "data: {b: c}")
    (tmp_path / "test_mine.py").write_text("""
import os, pathlib, threading, pytest
from tests.conformance.serve.server import Cluster

@pytest.mark.kubeproof_cluster("a.yaml", nodes=1)
def test_with(kubeproof_cluster):
    cluster = Cluster(pathlib.Path(os.environ["KUBECONFIG"]))
    with cluster.client() as client:
        assert cluster.send(client, "GET", "/api/v1/namespaces/default/configmaps/a")[1]["data"] == {"b": "c"}
        assert len(cluster.send(client, "GET", "/api/v1/nodes")[1]["items"]) == 1

def test_afterwards():
    assert "USE_EXISTING_CLUSTER" not in os.environ and threading.active_count() == 1
""")
    variables = os.environ | {"PYTHONPATH": str(Path(__file__).parents[3])}
    done = subprocess.run(
        [sys.executable, "-m", "pytest", "-q"], cwd=tmp_path, env=variables, capture_output=True, text=True, check=False
    )
    assert (done.returncode, "2 passed" in done.stdout) == (0, True), done.stdout


@pytest.fixture(scope="module")
def cluster(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Cluster]:
    file = tmp_path_factory.mktemp("pods") / "pods.yaml"
    file.write_text(PODS)
    with kubeproof.serve(file, images=["missing=unpullable"]) as running:
        yield running


@pytest.mark.parametrize(
    ("path", "code", "text"),
    [
        ("log?container=a", 200, "one\ntwo\n"),
        ("log?container=a&tailLines=1&limitBytes=2", 200, "tw"),
        ("log?container=a&tailLines=0", 200, ""),
        ("log?container=a&tailLines=-1", 400, "tailLines: expected a number that is not negative, got '-1'"),
        ("log?container=a&previous=true", 400, 'previous terminated container "a" in pod "web" not found'),
        ("log?container=c", 400, 'container "c" in pod "web" is waiting to start: trying and failing to pull image'),
        ("exec?container=a&command=ls", 400, "Upgrade request required"),
        ("exec?container=c&command=ls", 500, 'unable to upgrade connection: container not found ("c")'),
    ],
)
def test_logs_and_rejected_commands(cluster: Cluster, path: str, code: int, text: str) -> None:
    admin = server.Cluster(cluster.kubeconfig)
    with admin.client() as client:
        client.request("GET", f"/api/v1/namespaces/default/pods/web/{path}", headers=admin.headers)
        response = client.getresponse()
        body = response.read().decode()
    assert (response.status, body if code == 200 else json.loads(body)["message"]) == (code, text)


@pytest.mark.long
@pytest.mark.skipif(not shutil.which("kubectl"), reason="needs kubectl")
@pytest.mark.parametrize("websockets", ["true", "false"])
@pytest.mark.parametrize(
    ("arguments", "code", "output", "errors"),
    [
        ("-c a -- redis-cli ping", 7, "PONG\n", "exit code 7"),
        (f"-c b -i -- echo {'a' * 200} b", 0, f"{'a' * 200} b\n", ""),
        ("-c b -- ls", 0, "", "no container runs"),
        ("-c a --as stranger -- ls", 1, "", "forbidden"),
        ("-c a -- rm a", 1, "", "nothing is removed"),
    ],
    ids=["configured", "echo", "default", "forbidden", "denied"],
)
def test_exec(cluster: Cluster, tmp_path: Path, websockets: str, arguments: str, code: int, output: str, errors: str) -> None:
    environment = os.environ | cluster.environment | {"KUBECTL_REMOTE_COMMAND_WEBSOCKETS": websockets, "HOME": str(tmp_path)}
    command = ["kubectl", "exec", "web", *arguments.split()]
    done = subprocess.run(command, input="input", env=environment, capture_output=True, text=True, check=False, timeout=TIMEOUT_S)
    assert (done.returncode, done.stdout) == (code, output), done.stderr
    assert errors in done.stderr
