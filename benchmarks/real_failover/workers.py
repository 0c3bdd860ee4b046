"""Scripted kubelets, and the workloads of the stories.

A worker renews its Lease every 10 s, and reports a new pod as ready within a second. Each workload has one pod, on worker-1.
"""

import random
import time
from collections.abc import Mapping, Sequence
from contextlib import suppress
from threading import Event

from kubeproof.conformance.conform.real_replay.client import MERGE_PATCH, Client
from kubeproof.conformance.conform.real_replay.heartbeats import APPLY_PATCH, NAMESPACE
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive, wait_for
from kubeproof.conformance.run.limits import Limits
from kubeproof.impl.client.requests import LEASES, Object
from kubeproof.impl.client.times import micro_timestamp, timestamp
from kubeproof.impl.controllers.zones import ZONE

RENEWAL_S = 10
NODES = "/api/v1/nodes"
PODS = "/api/v1/namespaces/default/pods"
APPS = "/apis/apps/v1/namespaces/default"
FIRST = "worker-1"


class Workers:
    """Replaces the nodes and workloads of a cluster whose controllers do not run. `zones` has the zone of each worker."""

    def __init__(self, client: Client, zones: Sequence[str]) -> None:
        self._client = client
        self.lost: set[str] = set()
        self.ready_at: dict[str, float] = {}
        """When the latest pod of each workload has become ready."""
        self._due: dict[str, float] = {}
        for path in (f"{APPS}/deployments", f"{APPS}/replicasets", f"{APPS}/statefulsets", PODS, NODES):
            client.require("DELETE", path, {"gracePeriodSeconds": 0})
        for number, zone in enumerate(zones, 1):
            name = f"worker-{number}"
            ready = {"type": "Ready", "status": "True", "lastHeartbeatTime": timestamp(time.time())}
            node = {
                "metadata": {"name": name, "labels": {ZONE: zone}},
                "spec": {"unschedulable": name != FIRST},
                "status": {"capacity": {"cpu": "4", "memory": "8Gi", "pods": "110"}, "conditions": [ready]},
            }
            client.require("POST", NODES, node)
            self._due[name] = time.monotonic() + random.uniform(0, RENEWAL_S)

    def deploy(self, workloads: Mapping[str, Object]) -> None:
        """Run the workloads on the first worker, and then uncordon the others."""
        for name, workload in workloads.items():
            pod = {"containers": [{"name": name, "image": name}], **workload.get("pod", {})}
            spec = {"selector": {"matchLabels": {"app": name}}, "template": {"metadata": {"labels": {"app": name}}, "spec": pod}}
            self._client.require("POST", f"{APPS}/{workload['kind'].lower()}s", {"metadata": {"name": name}, "spec": spec})
        wait_for(lambda: self.ready_at.keys() == workloads.keys(), "the first pods", Limits())
        self.ready_at.clear()
        for name in self._due:
            self._client.require("PATCH", f"{NODES}/{name}", {"spec": {"unschedulable": False}}, MERGE_PATCH)

    def list_tainted(self) -> list[str]:
        """Return the workers from which pods are evicted."""
        return [
            node["metadata"]["name"]
            for node in self._client.require("GET", NODES)["items"]
            if any(taint["effect"] == "NoExecute" for taint in node["spec"].get("taints", ()))
        ]

    def run(self, is_over: Event) -> None:
        """Do the work of the kubelets."""
        while not is_over.wait(0.5):
            with suppress(Inconclusive):
                self._renew_leases()
                self._start_pods()

    def _renew_leases(self) -> None:
        for name, due in self._due.items():
            if name not in self.lost and time.monotonic() >= due:
                lease: Object = {"apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": {"name": name}}
                lease["spec"] = {"renewTime": micro_timestamp(time.time())}
                self._client.require("PATCH", f"{LEASES.path(NAMESPACE, name)}?fieldManager=kubelet", lease, APPLY_PATCH)
                self._due[name] = time.monotonic() + RENEWAL_S

    def _start_pods(self) -> None:
        running = {"status": {"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]}}
        for pod in self._client.require("GET", f"{PODS}?fieldSelector=status.phase=Pending,spec.nodeName!=")["items"]:
            if pod["spec"]["nodeName"] not in self.lost:
                self._client.require("PATCH", f"{PODS}/{pod['metadata']['name']}/status", running, MERGE_PATCH)
                self.ready_at[pod["metadata"]["labels"]["app"]] = time.monotonic()
