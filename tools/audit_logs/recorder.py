"""Runs scenarios in a real cluster, one after the other, and cuts their events out of its audit log."""

import gzip
import json
import re
import subprocess
import time
from base64 import b64encode
from functools import partial
from pathlib import Path
from typing import BinaryIO

from kubeproof.conformance.conform.real_replay.client import SYSTEM_NAMESPACE
from kubeproof.conformance.conform.real_replay.heartbeats import NAMESPACE as NODE_LEASES
from kubeproof.conformance.operators.harness.control_plane.replacement import NODE_LIFECYCLE
from kubeproof.conformance.operators.harness.control_plane.steps import (
    NotPossible,
    describe_step,
    explain_rejection,
    list_requests,
)
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.systems.kubernetes.objects.fields import name
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import NAMESPACES, PERSISTENT_VOLUMES, delete_by_name, get
from tools.audit_logs.cloud import ManagedCloud
from tools.audit_logs.race import run_delay, run_race
from tools.audit_logs.scenario import CloudChange, Delay, Race, Scenario, Silence
from tools.real_cluster.cluster import NODE_NAMES, TURN_S, RealCluster
from tools.real_cluster.plans import ObjectCache, PlanNamespace

REST_S = 2.5
"""The Job controller collects events for a second, and a container that ends works for another."""
REST_MAX_S = 30
NAMESPACE_DELAY_S = 6
"""The namespace controller begins five seconds after a deletion."""
WATCH_S = 3
SIGNED_TOKEN = re.compile(rb"ZXlK[A-Za-z0-9+/=]{100,}")
"""A JSON Web Token in base64."""


class Recorder:
    """Follows the `log` of a cluster."""

    def __init__(self, cluster: RealCluster, cloud: ManagedCloud, log: BinaryIO) -> None:
        self._cloud = cloud
        self._cluster = cluster
        self._log = log
        self._objects = ObjectCache(cluster)
        self._unfinished = b""
        self._beginning = [line for line in self._read_lines() if begins_cluster(line)]
        """It tells `check` that no object is older than the log. Those of earlier scenarios are removed."""

    def record(self, scenario: Scenario, path: Path) -> None:
        """Run a scenario, write its events, and remove its objects."""
        self._read_lines()
        namespace = PlanNamespace(self._cluster, self._objects, scenario.name, [NODE_LIFECYCLE])
        namespace.create()
        for node in NODE_NAMES[: scenario.nodes]:
            self._cluster.add_machine(node, {})
        lines = self._beginning + self._wait_for_rest(scenario)
        for step in scenario.steps:
            if isinstance(step, Silence):
                self._cluster.machines[NODE_NAMES.index(step.node)].is_cut_off = True
                continue
            if isinstance(step, CloudChange):
                self._cloud.change(step.given)
                continue
            if isinstance(step, Race):
                run_race(step, namespace)
                continue
            if isinstance(step, Delay):
                run_delay(step, namespace, partial(self._take, namespace=namespace))
            else:
                self._take(step, namespace)
            if not isinstance(step, Step) or step.rests:
                lines += self._wait_for_rest(scenario)
        lines += self._wait_for_rest(scenario)
        path.write_bytes(gzip.compress(conceal_tokens(b"".join(lines)), mtime=0))
        print(f"recorded  {path.name}: {len(lines)} events of Kubernetes {self._cluster.version}", flush=True)
        if scenario.watched:
            path.with_name(f"{scenario.name}-watch.ndjson.gz").write_bytes(gzip.compress(self._watch(scenario), mtime=0))
        self._clear(namespace, scenario)

    def _watch(self, scenario: Scenario) -> bytes:
        """Return the events of a watch that starts at the creation of the scenario's namespace."""
        start = self._cluster.admin.handle(get(NAMESPACES.path("", scenario.name))).body["metadata"]["resourceVersion"]
        url = f"/api/v1/namespaces/{scenario.name}/{scenario.watched}?watch=1&resourceVersion={start}&timeoutSeconds={WATCH_S}"
        events = subprocess.check_output(["kubectl", "--kubeconfig", self._cluster.kubeconfig, "get", "--raw", url])
        return _describe_watch(scenario, start, events)

    def _take(self, step: Step | Request, namespace: PlanNamespace) -> None:
        """Take a step. A scenario may mean it to be rejected, so that is only printed."""
        if isinstance(step, Step) and step.verb == "wait":
            self._cluster.run_for(step.value["seconds"])
            return
        try:
            requests = list_requests(step, namespace.observe()) if isinstance(step, Step) else [_fill_in(step, namespace)]
        except NotPossible as error:
            assert isinstance(step, Step)
            print(f"skipped   {describe_step(step)}: {error}")
            return
        for request in requests:
            response = namespace.send(request)
            if response.code >= 300:
                print(f"rejected  {request.method} {request.path}: {explain_rejection(response)}")

    def _wait_for_rest(self, scenario: Scenario) -> list[bytes]:
        """Return the scenario's new events, once there have been none for a while."""
        lines: list[bytes] = []
        start = latest = time.monotonic()
        while time.monotonic() < min(latest + REST_S, start + REST_MAX_S):
            self._cluster.run_for(TURN_S)
            if new := [line for line in self._read_lines() if _is_kept(line, scenario)]:
                lines += new
                if not all(b'"resource":"leases"' in line for line in new):
                    latest = time.monotonic()
        return lines

    def _read_lines(self) -> list[bytes]:
        *lines, self._unfinished = (self._unfinished + self._log.read()).split(b"\n")
        return [line + b"\n" for line in lines]

    def _clear(self, namespace: PlanNamespace, scenario: Scenario) -> None:
        """Remove what the next scenario could meet. The kubelets have to confirm the deletions of their pods first."""
        namespace.delete()
        for volume in self._cluster.admin.handle(get(PERSISTENT_VOLUMES.everywhere)).body["items"]:
            self._cluster.admin.handle(delete_by_name(PERSISTENT_VOLUMES.path("", volume["metadata"]["name"])))
        if self._cluster.machines:
            self._cluster.run_for(NAMESPACE_DELAY_S)
        self._wait_for_rest(scenario)
        self._cluster.remove_machines()
        self._wait_for_rest(scenario)


def conceal_tokens(log: bytes) -> bytes:
    """Replace the signed tokens in Secrets, so that no credential ships. Equal ones stay equal."""
    for number, token in enumerate(dict.fromkeys(SIGNED_TOKEN.findall(log)), 1):
        log = log.replace(token, b64encode(f"token-{number}".encode()))
    return log


def _describe_watch(scenario: Scenario, start: str, events: bytes) -> bytes:
    """Return raw events in the format of `kubeproof record kubernetes`, which says that the watch has no selector."""
    stream = {"stream": f"real/{scenario.watched}", "namespace": scenario.name, "t": None}  # Raw events have no times.
    lines = [{"kind": "WATCH", **stream, "resourceVersion": start}]
    lines += [{"kind": "EVENT", **stream, **json.loads(event)} for event in events.splitlines()]
    return "".join(json.dumps(line, separators=(",", ":")) + "\n" for line in lines).encode()


def _fill_in(request: Request, namespace: PlanNamespace) -> Request:
    """Replace each `$(PATH FIELD)` in the body by that field of the object's metadata."""

    def read_field(match: re.Match[str]) -> str:
        return str(namespace.send(get(match[1])).body["metadata"][match[2]])

    return request._replace(body=re.sub(r"\$\((/\S+) (\w+)\)", read_field, request.body.decode()).encode())


def begins_cluster(line: bytes) -> bool:
    """Whether an event is the creation of the namespace kube-system."""
    event = json.loads(line)
    created = event.get("responseObject") or {}
    return event["verb"] == "create" and created.get("kind") == "Namespace" and name(created) == SYSTEM_NAMESPACE


def _is_kept(line: bytes, scenario: Scenario) -> bool:
    event = json.loads(line)
    target = event.get("objectRef") or {}
    if target.get("resource") == "namespaces":
        return target.get("name") == scenario.name and event["verb"] not in ("get", "list", "watch")
    if event["verb"] == "watch" or (event["verb"] in ("get", "list") and not scenario.has_reads):
        return False
    return target.get("resource") in scenario.logged and target.get("namespace", "") in ("", scenario.name, NODE_LEASES)
