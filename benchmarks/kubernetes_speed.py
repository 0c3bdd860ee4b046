"""How fast audit logs of Kubernetes are checked, and how much memory that takes, by the length of the log.

The log is that of a cluster with a constant number of objects, written with the policy of docs/checking-kubernetes.md. Arguments
are other logs to measure. Only the rate with workers is by the clock, and needs an idle machine.

It takes its rates on generated logs, without explaining writes or tracking the completeness of each object. With both, a log of
40,000 events takes 1.16 times as long.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from datetime import UTC, datetime, timedelta
from pathlib import Path
from typing import Any

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.format import Recording
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.ndjson import read_chunks
from kubeproof.conformance.run.verdict import Verdict
from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings

LENGTHS = (100_000, 1_000_000)
ROUNDS = 3
NODES, PODS = 100, 1000
BEGIN = datetime(2026, 1, 1, tzinfo=UTC)
CONTAINER = {
    "name": "web",
    "image": "registry.example/web:1",
    "resources": {"requests": {"cpu": "100m", "memory": "64Mi"}},
    "terminationMessagePath": "/dev/termination-log",
    "terminationMessagePolicy": "File",
    "imagePullPolicy": "IfNotPresent",
}
NODE = {"status": {"allocatable": {"cpu": "8", "memory": "32Gi", "pods": "110"}}}
CONDITIONS = [
    {"type": type_, "status": "True", "lastProbeTime": None, "lastTransitionTime": "2026-01-01T00:00:00Z"}
    for type_ in ("Initialized", "Ready", "ContainersReady", "PodScheduled")
]


class Log:
    """Writes the events of a cluster: nodes renew their Leases, pods are replaced, and everybody reads and watches."""

    def __init__(self) -> None:
        self._version = self._events = 0
        self._versions: dict[tuple[str, str], int] = {}

    def lines(self, count: int) -> Iterator[bytes]:
        """So many events."""
        for number in range(NODES):
            yield self._write("create", "nodes", "", f"node-{number}", NODE, "kubelet")
        turn = -1
        while self._events < count:
            turn += 1
            node = f"node-{turn % NODES}"
            yield self._lease(node)
            yield self._event("get", "nodes", "", node, {"metadata": self._metadata("nodes", "", node), **NODE}, "")
            for verb in ("watch", "list", "create"):
                yield self._event(verb, "events", "shop", "", None, "")
            yield from self._pod(f"web-{turn}", f"web-{turn - PODS}", node)

    def _lease(self, node: str) -> bytes:
        spec = {"holderIdentity": node, "leaseDurationSeconds": 40, "renewTime": self._time(0)}
        return self._write("update", "leases", "kube-node-lease", node, {"spec": spec}, f"system:node:{node}")

    def _pod(self, name: str, old: str, node: str) -> Iterator[bytes]:
        """A pod is created, bound and started, and an old one is deleted."""
        body = {"spec": {"containers": [CONTAINER]}, "status": {"phase": "Pending"}}
        yield self._write("create", "pods", "shop", name, body, "replicaset-controller")
        self._version += 1
        yield self._event("create", "pods", "shop", name, {"status": "Success"}, "kube-scheduler", target=node)
        body = {"spec": {"containers": [CONTAINER], "nodeName": node}, "status": {"phase": "Running", "conditions": CONDITIONS}}
        yield self._write("patch", "pods", "shop", name, body, f"system:node:{node}")
        if ("pods", old) in self._versions:
            yield self._write("delete", "pods", "shop", old, body, f"system:node:{node}")
            del self._versions["pods", old]

    def _write(self, verb: str, resource: str, namespace: str, name: str, body: dict[str, Any], user: str) -> bytes:
        sent = self._versions.get((resource, name), 0) if verb == "update" else 0
        self._version += 1
        self._versions[resource, name] = self._version
        answer = {"metadata": self._metadata(resource, namespace, name), **body}
        return self._event(verb, resource, namespace, name, answer, user, sent=sent, request=body)

    def _metadata(self, resource: str, namespace: str, name: str) -> dict[str, str]:
        version = str(self._versions[resource, name])
        return {"name": name, "namespace": namespace, "uid": f"{resource}-{name}", "resourceVersion": version}

    def _event(
        self,
        verb: str,
        resource: str,
        namespace: str,
        name: str,
        answer: Any,
        user: str,
        *,
        sent: int = 0,
        request: Any = None,
        target: str = "",
    ) -> bytes:
        self._events += 1
        reference = {"resource": resource, "namespace": namespace, "name": name, "uid": f"{resource}-{name}", "apiVersion": "v1"}
        event = {
            "kind": "Event",
            "apiVersion": "audit.k8s.io/v1",
            "level": "RequestResponse" if answer else "Metadata",
            "auditID": f"{self._events:032x}",
            "stage": "ResponseComplete",
            "requestURI": f"/api/v1/namespaces/{namespace}/{resource}/{name}",
            "verb": verb,
            "user": {"username": user, "groups": ["system:authenticated"]},
            "sourceIPs": ["192.0.2.1"],
            "userAgent": "benchmark/1.0",
            "objectRef": reference
            | ({"resourceVersion": str(sent)} if sent else {})
            | ({"subresource": "binding"} if target else {}),
            "responseStatus": {"metadata": {}, "code": 200},
            **({"requestObject": {"target": {"name": target}} if target else request} if target or request else {}),
            **({"responseObject": answer} if answer else {}),
            "requestReceivedTimestamp": self._time(0),
            "stageTimestamp": self._time(1),
            "annotations": {"authorization.k8s.io/decision": "allow", "authorization.k8s.io/reason": ""},
        }
        return json.dumps(event, separators=(",", ":")).encode() + b"\n"

    def _time(self, later_ms: int) -> str:
        return (BEGIN + timedelta(milliseconds=5 * self._events + later_ms)).strftime("%Y-%m-%dT%H:%M:%S.%fZ")


def events_a_second(path: Path) -> float:
    """Of processor time in one process, in the fastest of several checks."""
    best, events = float("inf"), 0
    for _ in range(ROUNDS):
        begun = time.process_time()
        result = check_file(str(path), None, Limits())
        best = min(best, time.process_time() - begun)
        if result.verdict is not Verdict.HOLDS:
            raise SystemExit(f"{path}: {result.verdict}: {result.message}")
        events = result.get_details(CheckDetails).events or 0
    return events / best


def describe_workers(path: Path) -> str:
    """Return the rate with a worker for each processor, and their share of the work, in the fastest of several checks."""
    jobs = available_processors()
    rounds = []
    for _ in range(ROUNDS):
        before = os.times()
        result = check_file(str(path), None, Limits(), jobs=jobs)
        user, system, workers_user, workers_system, _ = [now - then for now, then in zip(os.times(), before, strict=True)]
        workers = workers_user + workers_system
        rounds.append(((result.get_details(CheckDetails).events or 0) / result.seconds, workers / (workers + user + system)))
    speed, share = max(rounds)
    return f"{speed:,.0f} events a second with {jobs} workers, which take {share:.0%} of the processor time"


def measure_cost_of_rules(path: Path) -> float:
    """Return the ratio of the processor time with the rules about controllers to that without, in alternating checks."""
    best = {True: float("inf"), False: float("inf")}
    for has_rules in (True, False) * ROUNDS:
        begun = time.process_time()
        check_recordings([Recording(str(path), read_chunks(str(path), Limits()))], Limits(), rules=None if has_rules else [])
        best[has_rules] = min(best[has_rules], time.process_time() - begun)
    return best[True] / best[False]


def peak_memory_mb(path: Path) -> float:
    """Peak resident size of a process of its own that checks the file."""
    program = (
        "import atexit, resource; from kubeproof.conformance.cli import main; "
        "atexit.register(lambda: print(resource.getrusage(resource.RUSAGE_SELF).ru_maxrss)); main()"
    )
    done = subprocess.run([sys.executable, "-c", program, "check", str(path)], check=True, capture_output=True, text=True)
    return int(done.stdout.split()[-1]) / 1024


def main() -> None:
    """Measure generated logs of several lengths, or the given ones."""
    with tempfile.TemporaryDirectory() as folder:
        paths = [Path(path) for path in sys.argv[1:]]
        for length in () if paths else LENGTHS:
            paths.append(Path(folder) / f"{length}-events.log")
            with paths[-1].open("wb") as file:
                file.writelines(Log().lines(length))
        # A child inherits the peak of its parent (getrusage(2)), so memory is measured before this process checks a log.
        for path, memory in [(path, peak_memory_mb(path)) for path in paths]:
            size, speed = path.stat().st_size / 1e6, events_a_second(path)
            print(f"{path.name}: {size:,.0f} MB, {speed:,.0f} events a second in one process, {memory:.0f} MB of memory")
            print(f"{path.name}: {describe_workers(path)}")
        print(f"{paths[0].name}: the rules about controllers multiply the time by {measure_cost_of_rules(paths[0]):.2f}")


if __name__ == "__main__":
    main()
