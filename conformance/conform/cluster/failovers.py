"""Runs a user's command that kills, pauses or restarts a part of the cluster, and measures the outage.

A *canary* in a sandbox of its own scales a ReplicaSet, a StatefulSet and a Job up and down meanwhile, behind a Service. The
outage of a part is the longest time for which the canary has waited for it. The cluster has recovered when a whole round succeeds
after the command has exited. Each patch adds an annotation, so that a later patch cannot hide the loss of an earlier one.

The command starts alternately just after the request of a step and just before one.

Because a former leader may keep writing, a failover is also treated as a fault of the next plan, and one that lasts over 30 s
is treated as a second fault when it ends. Plans with a failover are neither repeated nor shrunk.
"""

import subprocess
import time
from collections.abc import Callable, Collection
from typing import NamedTuple

from kubeproof.conformance.conform.cluster.api import KINDS, get_resource
from kubeproof.conformance.conform.cluster.comparison.reference import collect_ports
from kubeproof.conformance.conform.cluster.sandbox import Sandbox
from kubeproof.conformance.conform.cluster.steps import furnish, make_object, take_step
from kubeproof.conformance.operators.harness.inputs import Step, Verb
from kubeproof.conformance.run.process.fault_commands import STALL_S, run_fault_command
from kubeproof.conformance.run.results.details.cluster import MeasuredOutage
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, is_active, is_healthy, labels, node_of
from kubeproof.impl.client.requests import get

RECOVERY_PATIENCES = 6
"""A cluster may take so many times the patience to recover."""
PAUSE_S = 0.5
API, CONTROLLERS, SCHEDULER = "API server", "controllers", "scheduler"
NAME = "canary"
LABELS = {"app": NAME}
PUBLISHERS = {"EndpointSlice": "endpointslice-controller", "Endpoints": "endpoints-controller"}
"""Only the first that is present counts: the controller of Endpoints does not undo what a former leader has written."""


class Workload(NamedTuple):
    """A workload of the canary, with its controller, the field of its spec that counts its pods, and its other fields."""

    kind: str
    controller: str
    size: str
    spec: Object

    def make_step(self, verb: Verb, size: int, **metadata: object) -> Step:
        """Return the step that creates it with a size, or that only sets the size."""
        spec = {self.size: size} | (self.spec if verb == "create" else {})
        value = {"apiVersion": KINDS[self.kind].api_version, "kind": self.kind, "metadata": {"name": NAME, **metadata}}
        return Step(verb, value | {"spec": spec})


def _make_template(pod_labels: Object, **fields: object) -> Object:
    spec = {"containers": [{"name": "app", "image": "pause"}], "terminationGracePeriodSeconds": 0, **fields}
    return {"template": {"metadata": {"labels": pod_labels}, "spec": spec}}


def _make_selected(kind: str) -> Object:
    pod_labels = LABELS | {"kind": kind}
    return {"selector": {"matchLabels": pod_labels}} | _make_template(pod_labels)


REPLICA_SET = Workload("ReplicaSet", "replicaset-controller", "replicas", _make_selected("ReplicaSet"))
FURTHER_WORKLOADS = (
    Workload("StatefulSet", "statefulset-controller", "replicas", _make_selected("StatefulSet") | {"serviceName": NAME}),
    # A former leader may count a deleted pod as failed, which must not end the Job.
    Workload("Job", "job-controller", "parallelism", _make_template(LABELS, restartPolicy="Never") | {"backoffLimit": 10**6}),
)


class Failover(NamedTuple):
    """A shell command, which runs before the step with an index, or while the cluster reacts to that."""

    name: str
    command: str
    step: int
    is_during: bool
    previous: str = ""
    """The name of the failover that has ended just before its plan."""


class Canary:
    """Measures one failover, with the workloads whose controllers are `present`. `has_exited` says whether its command has."""

    def __init__(self, sandbox: Sandbox, failover: Failover, present: Collection[str]) -> None:
        self.has_exited = False
        self.has_noticed = False
        """Whether a patch has failed, a watch has ended, or a part was slower than it is afterwards."""
        self._sandbox = sandbox
        self._failover = failover
        self._limit_s = RECOVERY_PATIENCES * sandbox.bed.patience_s
        self._waits_s: dict[str, float] = {}
        self._acknowledged: dict[str, str] = {}
        """The annotation of each acknowledged patch, with the kind of its workload."""
        if sandbox.bed.image:  # The others wait for kubelets, and the time that real ones take is no outage.
            present = ()
        self._workloads = [REPLICA_SET, *(workload for workload in FURTHER_WORKLOADS if workload.controller in present)]
        self._published = next((kind for kind, publisher in PUBLISHERS.items() if publisher in present), "")
        furnish(sandbox, 1, creates_account=True)
        steps = [workload.make_step("create", 0) for workload in self._workloads]
        if self._published:
            steps.append(Step("create", make_object("Service", NAME, spec={"selector": LABELS, "ports": [{"port": 80}]})))
        for step in steps:
            take_step(sandbox, step, self._limit_s)

    def measure(self, plan: str) -> MeasuredOutage:
        """Run the command, and wait for the recovery. Raises InvalidInput if the command fails."""
        failover = self._failover
        closings = self._sandbox.bed.watches.closings
        with run_fault_command(failover.name, failover.command, self._limit_s, "--failover") as shell:
            while shell.poll() is None:
                self._run_round(shell)
                self._sandbox.wait(PAUSE_S)
        stuck = self._run_round(shell)
        lost = self._count_lost_writes()
        if lost is None:
            stuck = API
        seconds = {part: round(wait_s, 1) for part, wait_s in self._waits_s.items()}
        has_failed = self.has_noticed or bool(stuck) or self._sandbox.bed.watches.closings > closings
        self.has_noticed = has_failed or self._is_faster_now(shell)
        return MeasuredOutage(failover.name, plan, failover.step + 1, failover.is_during, seconds, stuck, lost)

    def _is_faster_now(self, shell: subprocess.Popen[bytes]) -> bool:
        """Compare the waits so far with those of another round, since a healthy controller may wait, too."""
        earlier_s, self._waits_s = self._waits_s, {}
        self._run_round(shell)
        return any(earlier_s[part] >= wait_s + STALL_S for part, wait_s in self._waits_s.items())

    def _count_lost_writes(self) -> int | None:
        """Return how many acknowledged patches the workloads lack, or None if one cannot be read."""
        lost = 0
        for workload in self._workloads:
            kept = self._read_annotations(workload.kind)
            if kept is None:
                return None
            lost += sum(kind == workload.kind and mark not in kept for mark, kind in self._acknowledged.items())
        return lost

    def _read_annotations(self, kind: str) -> Collection[str] | None:
        deadline = time.monotonic() + self._sandbox.bed.patience_s
        while time.monotonic() < deadline:
            response = self._sandbox.bed.api.send(get(get_resource(kind).path(self._sandbox.name, NAME)))
            if response.code in (200, 404):
                return at(response.body, "metadata", "annotations") or ()
            self._sandbox.wait(PAUSE_S)
        return None

    def _run_round(self, shell: subprocess.Popen[bytes]) -> str | None:
        """Scale up and down. Return the part that has not reacted in time, if any."""
        stages: list[tuple[str, Callable[[], object]]] = [
            (API, lambda: all(self._scale(workload, 1) for workload in self._workloads)),
            (CONTROLLERS, lambda: len({labels(pod).get("kind") for pod in self._list_pods()}) >= len(self._workloads)),
            (SCHEDULER, lambda: all(map(node_of, self._list_pods()))),
            (API, lambda: not self._published or all(map(is_healthy, self._list_pods()))),  # The kubelets need only that.
            (CONTROLLERS, self._are_pods_published),
            (API, lambda: all(self._scale(workload, 0) for workload in self._workloads)),
            (CONTROLLERS, lambda: not self._list_pods() and self._are_pods_published()),
        ]
        for part, is_done in stages:
            started = since = time.monotonic()
            while not is_done():
                self.has_exited = shell.poll() is not None
                if not self.has_exited:
                    since = time.monotonic()
                if time.monotonic() > since + self._limit_s:
                    return part
                self._sandbox.poll()
            self._waits_s[part] = max(self._waits_s.get(part, 0), time.monotonic() - started)
        return None

    def _scale(self, workload: Workload, size: int) -> bool:
        mark = f"kubeproof.io/write-{len(self._acknowledged)}"
        taken = take_step(self._sandbox, workload.make_step("patch", size, annotations={mark: "sent"}), 0)
        if taken is None or taken.rejection:
            self.has_noticed = True
            return False
        self._acknowledged[mark] = workload.kind
        return True

    def _are_pods_published(self) -> bool:
        """Whether the Service has the addresses of the active pods, and no others."""
        wanted = {at(pod, "status", "podIP") for pod in self._list_pods()}
        return not self._published or collect_ports(self._sandbox.list_own(self._published)).keys() == wanted

    def _list_pods(self) -> list[Object]:
        return [*filter(is_active, self._sandbox.list_own("Pod"))]
