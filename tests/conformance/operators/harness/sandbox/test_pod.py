"""An operator finds what it would in a pod, and reaches only what the user has named."""

import errno
import json
import os
import shlex
import socket
import sys
import threading
from contextlib import suppress
from pathlib import Path

import pytest

import kubeproof
from kubeproof.conformance.operators.harness import runner
from kubeproof.conformance.operators.harness.inputs import Fault
from kubeproof.conformance.operators.harness.sandbox.pod import Runtime
from kubeproof.conformance.operators.harness.surroundings import Surroundings
from kubeproof.conformance.run.results.result import InvalidInput
from tests.conformance.operators.harness import widgets
from tests.conformance.operators.harness.widgets import Counts, operator, run

DATABASE_OPERATOR = (sys.executable, "-S", str(Path(__file__).parents[1] / "database_operator.py"))
DATABASE = f"5432={shlex.join(DATABASE_OPERATOR)} database"
PRELUDE = """
import os, socket, ssl, sys
ACCOUNT = "/var/run/secrets/kubernetes.io/serviceaccount"
def dial(host, port):
    try:
        with socket.create_connection((host, port)) as connection:
            return connection.recv(100).decode()
    except OSError as error:
        return type(error).__name__
"""
GREETS = (
    f'{sys.executable} -S -c \'import os, socket; s = socket.create_server(("", {{port}}))\n'
    'while True: s.accept()[0].sendall(os.environ["POD_NAME"].encode())\''
)


def has_namespaces() -> bool:
    try:
        Runtime(has_host_network=False).close()
    except OSError:
        return False
    return True


needs_namespaces = pytest.mark.skipif(not has_namespaces(), reason="this system gives no namespaces")


def printed(script, *arguments, network="loopback", stubs=(), **fields):
    """The lines that a script prints in the place of an operator."""
    command = (sys.executable, "-S", "-c", PRELUDE + script, *arguments)
    record = run(operator(command=command, surroundings=Surroundings.parse(network, stubs), **fields))
    return [each.text for each in record.timeline if each.kind == "log"]


def pod(name, **spec):
    metadata = {"name": name, "labels": {"app": "db"}}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": metadata,
        "spec": {"containers": [{"name": "a", "image": "a"}], **spec},
    }


def service(name, **spec):
    ports = [{"port": 80, "targetPort": 5432}]
    return {
        "apiVersion": "v1",
        "kind": "Service",
        "metadata": {"name": name},
        "spec": {"selector": {"app": "db"}, "ports": ports, **spec},
    }


@pytest.fixture
def fake():
    """The port of a server on this machine's loopback."""

    def serve():
        with suppress(OSError):
            while True:
                with listener.accept()[0] as connection:
                    connection.sendall(b"fake")

    with socket.create_server(("127.0.0.1", 0)) as listener:
        threading.Thread(target=serve, daemon=True).start()
        yield listener.getsockname()[1]
        listener.shutdown(socket.SHUT_RDWR)


@pytest.mark.long
@needs_namespaces
def test_it_has_the_files_and_names_of_a_pod():
    account = {"apiVersion": "v1", "kind": "ServiceAccount", "metadata": {"name": "a", "namespace": "kube-system"}}
    script = """
print(open(f"{ACCOUNT}/namespace").read(), socket.gethostname(), socket.gethostbyname(socket.gethostname()), os.getuid())
tls = ssl.create_default_context(cafile=f"{ACCOUNT}/ca.crt")
tls.wrap_socket(socket.create_connection(("kubernetes.default.svc", 443)), server_hostname="kubernetes.default.svc")
print(socket.if_nameindex()[0][1], os.getcwd())
"""
    before = os.path.exists("/var/run/secrets")
    lines = printed(script, setup=[account], service_account="kube-system/a")
    assert lines == [f"kube-system operator-1 127.0.0.1 {os.getuid()}", f"lo {os.getcwd()}"]
    assert os.path.exists("/var/run/secrets") == before


@pytest.mark.long
@needs_namespaces
def test_a_server_on_this_machine_is_reached_only_if_it_is_named(fake):
    script = f"print(dial('127.0.0.1', {fake}))"
    assert printed(script) == ["ConnectionRefusedError"]
    assert printed(script, f"--cloud=http://localhost:{fake}/") == ["fake"]
    assert printed(script, environment={"CLOUD": f"127.0.0.1:{fake}"}) == ["fake"]
    assert printed(script, stubs=[f"localhost:{fake}=127.0.0.1:{fake}"]) == ["fake"]
    assert printed(script, network="host") == ["fake"]


@pytest.mark.long
@needs_namespaces
def test_a_proxy_of_the_caller_is_no_way_out(fake, monkeypatch):
    monkeypatch.setenv("https_proxy", f"http://127.0.0.1:{fake}")
    assert printed(f"print(dial('127.0.0.1', {fake}), os.environ.get('https_proxy'))") == ["ConnectionRefusedError None"]


@pytest.mark.long
@needs_namespaces
def test_names_of_pods_and_services_lead_to_their_stubs(fake):
    setup = [pod("db-0", hostname="db-0", subdomain="all"), pod("db-1", hostname="db-1", subdomain="all")]
    setup += [service("all", clusterIP="None"), service("any"), service("cache")]
    stubs = [f"db-*:5432={GREETS}", f"cache.default.svc:80={GREETS}", f"cloud.example:443=127.0.0.1:{fake}"]
    script = """
print(dial("db-1.all", 5432), dial("db-0.all.default.svc.cluster.local", 5432), len(socket.gethostbyname_ex("all")[2]))
print(dial(socket.gethostbyname("db-1.all").replace(".", "-") + ".default.pod", 5432))
print(dial("any.default", 80), dial("cache", 80), dial("cloud.example", 443))
print(dial("any", 81), dial("db-2.all", 5432))
"""
    lines = printed(script, setup=setup, stubs=stubs)
    assert lines == ["db-1 db-0 2", "db-1", "db-0 cache fake", "ConnectionRefusedError gaierror"]


@pytest.mark.long
@needs_namespaces
def test_a_stub_that_exits_is_reported():
    with pytest.raises(InvalidInput, match="for db exited with code 3; its last output: no licence"):
        printed("dial('db', 80)", setup=[service("db")], stubs=["db:80=sh -c 'echo no licence; exit 3'"])


@pytest.mark.long
@needs_namespaces
def test_two_replicas_listen_on_the_same_port():
    tested = operator("elect", "port=8081", surroundings=Surroundings())
    record = run(tested, Fault("freeze", 1), judge=Counts([2]), startup=widgets.STARTUP | {"(leads)"})
    assert record.ending.reason == "completed"
    assert "replica 1, which is no longer leader, resumes" in [each.text for each in record.timeline]


@pytest.mark.long
@needs_namespaces
@pytest.mark.parametrize(("arguments", "verdict"), [((), "holds"), (("adds-again",), "violated")])
@pytest.mark.usefixtures("one_order")
def test_an_operator_that_dials_its_pods(arguments, verdict, tmp_path):
    plan = tmp_path / "plan.yaml"
    invariants = {"reported": {"eventually": 'objects("widgets").all(w, has(w.status) && w.status.pod == "a")'}}
    plan.write_text(
        json.dumps({"setup": [widgets.DEFINITION], "steps": [{"create": widgets.CREATE.value}], "invariants": invariants})
    )
    result = kubeproof.operator(
        plan, [*DATABASE_OPERATOR, *arguments], stubs=[DATABASE], only="^kill-before.*widgets.*1$", patience_s=1
    )
    assert result.verdict == verdict, result.message
    assert verdict == "holds" or "users" in result.message
    assert not any("stub of a" in line for group in result.groups for line in group.log + group.writes)


def test_without_namespaces_it_runs_as_a_plain_process_and_says_what_is_lost(monkeypatch):
    def refuse(**_):
        raise OSError(errno.EPERM, "unshare: Operation not permitted")

    monkeypatch.setattr(runner, "Runtime", refuse)
    record = run(operator(surroundings=Surroundings()), judge=Counts([2]))
    assert record.ending.reason == "completed"
    assert "(unshare: Operation not permitted): it has no service account files" in record.warnings[0]
    assert "runs without a pod" in run(operator(command=DATABASE_OPERATOR, surroundings=Surroundings())).ending.message
    with pytest.raises(InvalidInput, match="needs namespaces"):
        run(operator(surroundings=Surroundings.parse("loopback", [DATABASE])))


@pytest.mark.parametrize("text", ["redis", "6379=", "0=redis", "70000=redis", "a b:1=redis", "1=localhost:0", "1='redis"])
def test_a_malformed_stub_is_invalid(text):
    with pytest.raises(InvalidInput, match=r"expected \[NAME:\]PORT=COMMAND"):
        Surroundings.parse("loopback", [text])
