"""A real control plane on loopback, and a small client for it."""

import json
import secrets
import signal
import ssl
import subprocess
import threading
import time
import urllib.error
import urllib.request
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from pathlib import Path
from typing import Any
from urllib.parse import urlsplit

from kubeproof.conformance.run.process.interruption import defer_signals

Json = dict[str, Any]

SERVER = "https://127.0.0.1:6443"
CONTROLLERS = (
    "replicaset,deployment,job,disruption,garbagecollector,endpointslice,persistentvolume-binder,nodelifecycle,"
    "taint-eviction-controller"
)


@dataclass(frozen=True)
class Outcome:
    """Whether an experiment has made today's guarantee false, and what it has observed."""

    broken: bool
    observed: str
    broken_as_drawn: bool = False
    """Whether it was false for values that its assumptions have excluded only since the draw."""


def require(evidence: object, otherwise: str) -> None:
    """Ends an experiment without a result, unless there is evidence that it has taken place."""
    if not evidence:
        raise RuntimeError(otherwise)


def is_any_accepted(codes: Collection[int], *refusals: int) -> bool:
    """Whether one of some requests has succeeded. Otherwise each must have got a refusal that the guarantee explains."""
    accepted = min(codes) < 300
    require(accepted or {*codes} <= {*refusals}, f"expected the statuses {refusals}, got {[*codes]}")
    return accepted


def eventually(condition: Callable[[], object], seconds: float = 40) -> bool:
    """Whether the condition becomes true in time."""
    deadline = time.monotonic() + seconds
    while not condition():
        if time.monotonic() > deadline:
            return False
        time.sleep(0.7)
    return True


def wait(condition: Callable[[], object], seconds: float = 60) -> None:
    """Waits for a precondition of an experiment, without which that has no result."""
    require(eventually(condition, seconds), f"a precondition was not reached in {seconds} seconds")


class Cluster:
    """Starts the programs, each of which has a user of its own in the audit log."""

    def __init__(self, folder: Path) -> None:
        self.folder = folder
        self.server = SERVER
        self.processes: dict[str, subprocess.Popen[bytes]] = {}
        self._lock = threading.RLock()
        self._is_closed = False
        users = ("admin", "manager", "second", "scheduler", "candidate-a", "candidate-b")
        self.tokens = {user: secrets.token_hex(8) for user in users}
        tls = ssl.create_default_context()
        tls.check_hostname, tls.verify_mode = False, ssl.CERT_NONE
        self.opener = urllib.request.build_opener(urllib.request.ProxyHandler({}), urllib.request.HTTPSHandler(context=tls))

    def start(self) -> None:
        self.start_store()
        self.start_server("api", "http://127.0.0.1:2379", f"--audit-log-path={self.folder}/audit")
        self.start_manager()
        self.start_scheduler()

    def start_store(self) -> None:
        """Starts etcd, and writes the files that all API servers share."""
        folder = self.folder
        subprocess.run(["openssl", "genrsa", "-out", folder / "key"], check=True, capture_output=True)
        (folder / "tokens").write_text("".join(f"{t},{u},{u},system:masters\n" for u, t in self.tokens.items()))
        rule = {"level": "Metadata", "verbs": ["create", "update", "delete"], "omitStages": ["RequestReceived"]}
        (folder / "policy").write_text(json.dumps({"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "rules": [rule]}))
        self.spawn("etcd", "etcd", f"--data-dir={folder}/data")

    def start_server(self, name: str, store: str, *options: str) -> None:
        """Starts the API server to which this client sends its requests."""
        folder = self.folder
        self.spawn(
            name,
            "kube-apiserver",
            f"--etcd-servers={store}",
            f"--secure-port={urlsplit(self.server).port}",
            "--bind-address=127.0.0.1",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            f"--cert-dir={folder}",
            f"--token-auth-file={folder}/tokens",
            "--service-account-issuer=test",
            f"--service-account-key-file={folder}/key",
            f"--service-account-signing-key-file={folder}/key",
            "--service-cluster-ip-range=10.0.0.0/24",
            "--disable-admission-plugins=ServiceAccount",
            f"--audit-policy-file={folder}/policy",
            *options,
        )
        wait(self.is_ready, 300)

    def is_ready(self) -> bool:
        self.require_running()
        with suppress(OSError), self.open("GET", "/readyz"):
            return True
        return False

    def spawn(self, name: str, *words: str) -> None:
        with self._lock:
            require(not self._is_closed, "the cluster was stopped")
            self.stop(name)
            self.processes[name] = subprocess.Popen(words, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

    def require_running(self) -> None:
        with self._lock:
            exited = [name for name, process in self.processes.items() if process.poll() is not None]
        require(not exited, f"these programs have exited: {exited}")

    def component(self, user: str, program: str, *options: str, server: str = SERVER) -> None:
        """Starts a client of the API server. One whose `server` is a proxy that authenticates for it needs no known user."""
        config = {
            "current-context": "a",
            "contexts": [{"name": "a", "context": {"cluster": "a", "user": "a"}}],
            "clusters": [{"name": "a", "cluster": {"server": server, "insecure-skip-tls-verify": True}}],
            "users": [{"name": "a", "user": {"token": self.tokens.get(user, "")}}],
        }
        (self.folder / user).write_text(json.dumps({"apiVersion": "v1", "kind": "Config", **config}))
        self.spawn(user, program, f"--kubeconfig={self.folder / user}", "--secure-port=0", *options)

    def start_manager(self, user: str = "manager", controllers: str = CONTROLLERS) -> None:
        options = ("--leader-elect=false", "--node-monitor-grace-period=1h", f"--controllers={controllers}")
        self.component(user, "kube-controller-manager", *options)

    def start_scheduler(self) -> None:
        self.component("scheduler", "kube-scheduler", "--leader-elect=false")

    def stop(self, *names: str) -> None:
        with self._lock:
            for name in names:
                if process := self.processes.pop(name, None):
                    process.kill()
                    process.wait()

    def close(self) -> None:
        """Stops all programs. An experiment that is still running can start no further one."""
        with defer_signals(), self._lock:
            self._is_closed = True
            self.stop(*self.processes)

    @contextmanager
    def paused(self, name: str) -> Iterator[None]:
        self.require_running()
        self.processes[name].send_signal(signal.SIGSTOP)
        try:
            yield
        finally:
            self.processes[name].send_signal(signal.SIGCONT)

    def open(self, method: str, path: str, body: Json | None = None) -> Any:
        headers = {
            "Authorization": f"Bearer {self.tokens['admin']}",
            "Content-Type": "application/merge-patch+json" if method == "PATCH" else "application/json",
        }
        data = None if body is None else json.dumps(body).encode()
        return self.opener.open(urllib.request.Request(self.server + path, data, headers, method=method), timeout=60)

    def call(self, method: str, path: str, body: Json | None = None) -> Json:
        """The response to a request that has to succeed."""
        try:
            with self.open(method, path, body) as response:
                result: Json = json.load(response)
        except urllib.error.HTTPError as error:
            raise RuntimeError(f"{method} {path}: {error.read().decode()}") from error
        return result

    def code(self, method: str, path: str, body: Json | None = None) -> int:
        """The HTTP status of a request that may fail."""
        try:
            with self.open(method, path, body) as response:
                return int(response.status)
        except urllib.error.HTTPError as error:
            return error.code

    def get(self, path: str) -> Json:
        return self.call("GET", path)

    def items(self, path: str) -> list[Json]:
        return list(self.get(path)["items"])

    def create(self, path: str, name: str, metadata: Json | None = None, **fields: Any) -> Json:
        return self.call("POST", path, {"metadata": {"name": name, **(metadata or {})}, **fields})

    def patch(self, path: str, **fields: Any) -> Json:
        return self.call("PATCH", path, fields)

    def events(self, path: str, version: str) -> list[Json]:
        """What a watch from this version delivers in three seconds."""
        with self.open("GET", f"{path}?watch=true&timeoutSeconds=3&resourceVersion={version}") as response:
            return [json.loads(line) for line in response]

    def history(self, path: str, version: str) -> list[Json]:
        """All events of a collection, each of whose objects was written after this version."""
        latest = {each["metadata"]["resourceVersion"] for each in self.items(path)}
        events = self.events(path, version)
        delivered = {event["object"]["metadata"].get("resourceVersion") for event in events}
        require(latest and latest <= delivered, f"the watch of {path} has not reached the stored objects")
        return events

    def namespace(self, name: str) -> str:
        """Creates a namespace, and returns the prefix of its core resources."""
        self.create("/api/v1/namespaces", name)
        return f"/api/v1/namespaces/{name}"

    def audited(self, user: str, verb: str, path: str) -> list[int]:
        """The HTTP statuses of this user's requests below a path."""
        entries = map(json.loads, (self.folder / "audit").read_text().split("\n")[:-1])
        return [
            entry["responseStatus"]["code"]
            for entry in entries
            if (entry["user"].get("username"), entry["verb"]) == (user, verb) and entry["requestURI"].startswith(path)
        ]

    def node(self, name: str, taints: list[Json] | None = None, **allocatable: str) -> str:
        """Creates a ready node in a zone of its own, and returns its path."""
        path, resources = f"/api/v1/nodes/{name}", {"pods": "100", **allocatable}
        labels = {"name": name, "topology.kubernetes.io/zone": name}
        status = {"capacity": resources, "allocatable": resources, "conditions": [{"type": "Ready", "status": "True"}]}
        self.create("/api/v1/nodes", name, {"labels": labels}, spec={"taints": taints}, status=status)
        wait(lambda: len(self.get(path)["spec"].get("taints", [])) == len(taints or []), 120)
        return path

    def set_ready(self, path: str, ready: str = "True", **status: Any) -> None:
        """Writes the status of a pod or a node, as its kubelet would."""
        self.patch(f"{path}/status", status={"conditions": [{"type": "Ready", "status": ready}], **status})

    def active(self, pods: str) -> list[str]:
        """The paths of the pods that have not ended and are not terminating."""
        return [
            f"{pods}/{pod['metadata']['name']}"
            for pod in self.items(pods)
            if pod["status"]["phase"] not in ("Succeeded", "Failed") and "deletionTimestamp" not in pod["metadata"]
        ]


def pod_spec(requests: Json | None = None, **fields: Any) -> Json:
    return {"containers": [{"name": "main", "image": "none", "resources": {"requests": requests}}], **fields}


def template(**fields: Any) -> Json:
    """A template whose pods stay unbound, so that their deletion needs no kubelet."""
    return {"metadata": {"labels": {"app": "a"}}, "spec": pod_spec(nodeSelector={"name": "none"}, **fields)}
