"""One table of troubles, for each command that writes to a user's API server. It runs on `serve`, and on the real Kubernetes."""

import json
import os
import re
import shutil
import signal
import subprocess
from contextlib import closing
from functools import partial
from typing import NamedTuple

import pytest

import kubeproof
from kubeproof.conformance.conform.apiserver import testbed
from kubeproof.conformance.record.kubernetes.cleanup import NAMESPACES
from kubeproof.conformance.record.kubernetes.kubeconfig import read_kubeconfig
from kubeproof.conformance.record.kubernetes.sender import Sender
from kubeproof.impl.client.requests import create, get, merge
from tests.blocks import read_block
from tests.commands import run
from tests.conformance.conform.cluster.like_kind import start_like_kind
from tests.conformance.conform.cluster.served import SCALING
from tests.conformance.conform.cluster.test_like_kind import PROGRAMS
from tests.conformance.serve.server import served
from tests.conformance.troubles import BROKEN, Trouble, omit_survey, prepare_command, run_front
from tests.timing import TIMEOUT_S, wait_until

pytestmark = pytest.mark.long
needs_kubectl = pytest.mark.skipif(not shutil.which("kubectl"), reason="needs kubectl")

HOLD = {"finalizers": ["example.com/hold"]}
PRIVATE = "cHJpdmF0ZQ=="
ROLE = {"apiGroup": "rbac.authorization.k8s.io", "kind": "ClusterRole", "name": "view"}
STORY = [
    ("POST", NAMESPACES, {"metadata": {"name": "guest"}}),
    ("POST", "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings", {"metadata": {"name": "guest-a"} | HOLD, "roleRef": ROLE}),
    ("POST", f"{NAMESPACES}/guest/configmaps", {"metadata": {"name": "held"} | HOLD}),
    ("POST", f"{NAMESPACES}/guest/configmaps", {"metadata": {"name": "late"}}),
    ("GET", f"{NAMESPACES}/guest/configmaps", None),
    ("GET", f"{NAMESPACES}/guest/secrets", None),
]
COMMANDS = {
    "answers": "record kubernetes-answers --story story --out answers.ndjson",
    "apiserver": "conform apiserver --context front --no-races --duration 0s --timeout 12s --out out",
    "cluster": "conform cluster scaling.yaml --allow-workloads --jobs 1 --out out",
}
PASSING = {
    "SIGINT": Trouble(signal.SIGINT),
    "SIGTERM": Trouble(signal.SIGTERM),
    "SIGHUP": Trouble(signal.SIGHUP),
    "further signals": Trouble(signal.SIGINT, is_repeated=True),
    "a lost response": Trouble(loses_response=True),
    "429 for each first deletion": Trouble(
        refuse=lambda method, attempts, _: 429 if (method, attempts) == ("DELETE", 0) else None
    ),
    "an outage": Trouble(refuse=lambda _method, _attempts, seconds: BROKEN if seconds < 4 else None),
    "403 during a restart": Trouble(refuse=lambda _method, _attempts, seconds: 403 if seconds < 2 else None),
}
LASTING = {
    "403 for deletions": Trouble(refuse=lambda method, *_: 403 if method == "DELETE" else None),
    "403 for all": Trouble(refuse=lambda *_: 403),
}
IN_CI = {
    "answers": (PASSING.keys() | LASTING.keys()) - {"SIGINT", "SIGTERM"},
    "apiserver": {"further signals", "a lost response", *LASTING},
    "cluster": {"further signals", "an outage", "403 for deletions"},
}
"""The commands share their cleanup, so only the cheapest gets all troubles. Other troubles start with the omitted signals.

`apiserver` also gets the lasting troubles: unlike `answers`, it searches for its objects, and that search can be refused.
"""


def combine(troubles):
    return [
        pytest.param(command, trouble, marks=[pytest.mark.slow] * (trouble not in IN_CI[command]))
        for command in COMMANDS
        for trouble in troubles
    ]


class Cluster(NamedTuple):
    """A client, and the times of the cleanup that differ from their defaults."""

    api: Sender
    times: dict[str, float]


REAL = [
    pytest.mark.slow,
    pytest.mark.xdist_group("processes"),
    pytest.mark.skipif(not all(map(shutil.which, PROGRAMS)), reason="needs Kubernetes and etcd"),
]


@pytest.fixture(scope="module", params=["serve", pytest.param("real", marks=REAL)])
def cluster(request, tmp_path_factory):
    folder = tmp_path_factory.mktemp("cluster")
    if request.param == "real":
        with start_like_kind(folder, "baseline") as api:
            yield Cluster(api, {})
    else:
        with served(folder) as server, closing(Sender(read_kubeconfig(str(server.kubeconfig)))) as api:
            yield Cluster(api, {"CONTROLLER_S": 0.5})
            server.process.kill()  # It has warned of the fields that it only stores.
            server.process.wait()


def has_finalizer(path, value):
    return "/namespaces/" in path and bool(value["metadata"].get("finalizers"))


def run_behind_front(cluster, folder, command, trouble, is_start=has_finalizer, options=(), times=(), patches=(), **hooks):
    """Return the front and the ended process. The front then forwards everything."""
    header = {"format": "kubernetes-answers", "version": 1, "of": "api", "namespace": "guest"}
    steps = [{"i": i, "method": method, "path": path, "body": body} for i, (method, path, body) in enumerate(STORY)]
    (folder / "story").write_text("\n".join(map(json.dumps, [header, *steps])))
    (folder / "scaling.yaml").write_text(SCALING)
    arguments = [*COMMANDS[command].split(), "--kubeconfig", "front", *options]
    with run_front(cluster.api.access, folder, trouble, is_start, **hooks) as front:
        done = run(arguments, folder, patches=[partial(prepare_command, cluster.times | dict(times)), *patches])
    return front, done


def list_left(cluster, paths):
    return [path for path in dict.fromkeys(paths) if cluster.api.send(get(path)).code != 404]


def run_kubectl(cluster, folder, script):
    """Run some commands past the front, which has ended. The tests share what kubectl has cached of the discovery."""
    variables = os.environ | {"KUBECONFIG": cluster.api.access.flags[1], "HOME": str(folder.parent / "kubectl")}
    direct = script.replace("--kubeconfig front --context front", "")
    subprocess.run(["sh", "-c", direct], env=variables, check=False, capture_output=True, timeout=TIMEOUT_S)


def list_printed_commands(done):
    return "\n".join(line for line in done.stderr.splitlines() if line.startswith("  kubectl "))


def run_manual(cluster, folder, prefix):
    script = read_block("docs/conform-cluster.md", "kubeproof.io/run=")
    run_kubectl(cluster, folder, script.replace("kubeproof-1a2b3c", prefix).replace("--timeout=30s", "--timeout=1s"))


@pytest.mark.parametrize(("command", "trouble"), combine(PASSING))
def test_a_signal_stops_the_writes_and_nothing_remains(cluster, tmp_path, command, trouble):
    front, done = run_behind_front(cluster, tmp_path, command, PASSING[trouble])
    assert (done.returncode, front.late, list_left(cluster, front.created)) == (130, [], []), done.stderr
    assert "may remain" not in done.stderr


def test_a_signal_stops_the_concurrent_clients_while_a_fault_ends(cluster, tmp_path):
    def is_start(path, _):
        return "-load" in path and (tmp_path / "started").exists()

    options = ["--custom-fault", "long=touch started; until [ -e reacted ]; do sleep 0.1; done; sleep 2"]
    front, done = run_behind_front(cluster, tmp_path, "apiserver", Trouble(), is_start, options)
    assert (done.returncode, front.late, list_left(cluster, front.created)) == (130, [], []), done.stderr


@needs_kubectl
@pytest.mark.parametrize(("command", "trouble"), combine(LASTING))
def test_what_remains_is_named_with_its_command(cluster, tmp_path, command, trouble):
    front, done = run_behind_front(cluster, tmp_path, command, LASTING[trouble], times={"REFUSAL_S": 0})
    assert list_left(cluster, front.created)
    assert (done.returncode != 0, "status 403" in done.stderr) == (True, True), done.stderr
    run_kubectl(cluster, tmp_path, list_printed_commands(done))
    wait_until(lambda: not list_left(cluster, front.created), every_s=0.5)


@needs_kubectl
@pytest.mark.parametrize("command", COMMANDS)
def test_the_commands_of_the_manual_remove_a_killed_run(cluster, tmp_path, command):
    front, done = run_behind_front(cluster, tmp_path, command, Trouble(signal.SIGKILL))
    assert (done.returncode, bool(list_left(cluster, front.created))) == (-signal.SIGKILL, True)
    prefix = re.search(r"kubeproof(-[0-9a-f]{6}|[a-z]{5})", front.created[-1])[0]
    cluster.api.send(create(NAMESPACES, {"metadata": {"name": "kubeproof-prod"}}))
    # Even a prefix that is too short spares the user's namespace.
    run_manual(cluster, tmp_path, "kubeproof" if command == "apiserver" else prefix)
    wait_until(lambda: not list_left(cluster, front.created), every_s=0.5)
    assert cluster.api.send(get(f"{NAMESPACES}/kubeproof-prod")).body["status"]["phase"] == "Active"


def test_a_namespace_of_others_with_the_name_of_the_test_stays_untouched(cluster, tmp_path, monkeypatch):
    monkeypatch.setattr(testbed, "token_hex", lambda _: "taken")
    theirs = f"{NAMESPACES}/kubeproof-taken-writes"
    assert cluster.api.send(create(NAMESPACES, {"metadata": {"name": "kubeproof-taken-writes"}})).code == 201
    with (
        run_front(cluster.api.access, tmp_path, Trouble(), lambda *_: False) as front,
        pytest.raises(kubeproof.InvalidInput, match="cannot create the namespace kubeproof-taken-writes"),
    ):
        kubeproof.conform_apiserver(contexts=["front"], kubeconfig=tmp_path / "front", out=tmp_path / "out")
    assert (front.created, cluster.api.send(get(theirs)).body["status"]["phase"]) == ([], "Active")


@pytest.mark.parametrize("command", COMMANDS)
def test_the_objects_of_an_add_on_are_neither_recorded_nor_released(cluster, tmp_path, command):
    theirs = []

    def copy(path, value):
        for plural in ("configmaps", "secrets") if value["kind"] == "Namespace" else ():
            copied = {"metadata": {"name": "copy", "annotations": {"a": PRIVATE}} | HOLD, "data": {"key": PRIVATE}}
            assert cluster.api.send(create(f"{path}/{plural}", copied)).code == 201
            assert cluster.api.send(merge(f"{path}/{plural}/copy", {"metadata": {"managedFields": [{}]}})).code == 200
            theirs.append(f"{path}/{plural}/copy")

    front, done = run_behind_front(
        cluster, tmp_path, command, Trouble(), lambda *_: False, patches=[omit_survey], on_creation=copy
    )
    # On an old etcd, kube-apiserver refuses some watches (findings/apiserver-older-releases.md).
    violations = re.findall(r"^VIOLATED  .*\[\w+\]$", done.stdout, re.MULTILINE)
    assert all("RequestWatchProgress is disabled" in line for line in violations), done.stdout
    assert done.returncode == (1 if violations else 0), done.stdout + done.stderr
    traces = [path.read_text() for path in tmp_path.rglob("*.ndjson")]
    assert (any('"copy"' in text for text in traces), any(PRIVATE in text for text in traces)) == (True, False)
    namespaces = [path.rsplit("/", 2)[0] for path in theirs[::2]]
    assert list_left(cluster, [*front.created, *theirs]) == [*namespaces, *theirs]
    assert all(f"{path}: it waits for objects of others: " in done.stderr for path in namespaces), done.stderr
    for path in theirs:
        cluster.api.send(merge(path, {"metadata": {"finalizers": None}}))
