"""Reproduces the two findings about load balancers on the cloud-controller-manager of the PATH, each with a control.

python -m benchmarks.upstream_coverage.cloud.findings
"""

import time
from contextlib import ExitStack
from queue import Queue
from threading import Event
from typing import Any

from benchmarks.exiting import run_and_exit
from benchmarks.upstream_coverage.cloud.cluster import CloudCluster
from kubeproof.impl.cloud.calls import EnsureLoadBalancer
from kubeproof.impl.cloud.cloud import Refusal
from tools.real_cluster.cloud_server import Call

RESYNCS_S = 125
"""The manager resyncs Services every 30 s, and nodes every 100 s."""
PATIENCE_S = 60


def main() -> None:
    """Print what the cloud has after both resyncs, and after a repair."""
    with ExitStack() as stack:
        cluster = CloudCluster(stack, {})
        for name in ("control-kept", "control-deleted"):
            _create_service(cluster, name)
        cluster.perform({"do": "delete", "kind": "Service", "name": "control-deleted"})
        _delete_service_before_late_call(cluster)
        _add_node_during_slow_call(cluster)
        time.sleep(RESYNCS_S)
        _print_state(cluster, f"after {RESYNCS_S} s")
        patch = {"metadata": {"annotations": {"example.com/touched": "1"}}}
        cluster.perform({"do": "patch", "kind": "Service", "name": "slow", "patch": patch})
        _print_state(cluster, "after a new annotation")


def _delete_service_before_late_call(cluster: CloudCluster) -> None:
    server = cluster.server
    late = Queue[Call]()

    def time_out(call: Call) -> Any:
        if not isinstance(call, EnsureLoadBalancer):
            return server.apply(call)
        server.receive = server.apply
        late.put(call)
        return Refusal("timed out")

    server.receive = time_out
    _create_service(cluster, "late")
    call = late.get(timeout=PATIENCE_S)
    cluster.perform({"do": "delete", "kind": "Service", "name": "late"})
    cluster.converge()
    server.apply(call)


def _add_node_during_slow_call(cluster: CloudCluster) -> None:
    has_joined = Event()

    def delay(call: Call) -> Any:
        if isinstance(call, EnsureLoadBalancer):
            has_joined.wait(PATIENCE_S)
        return cluster.server.apply(call)

    cluster.server.receive = delay
    _create_service(cluster, "slow")
    cluster.perform({"do": "node", "name": "node-4", "registers": True})
    cluster.converge()
    has_joined.set()


def _create_service(cluster: CloudCluster, name: str) -> None:
    spec = {"type": "LoadBalancer", "ports": [{"port": 80}]}
    cluster.perform({"do": "create", "object": {"kind": "Service", "metadata": {"name": name}, "spec": spec}})
    cluster.converge()


def _print_state(cluster: CloudCluster, moment: str) -> None:
    print(f"{moment}:", ", ".join(f"{item.kind} {item.name}" for item in cluster.converge()))
    for balancer in cluster.server.cloud.state.resources.balancers:
        print(f"  the load balancer of {balancer.service} has", *balancer.nodes)


if __name__ == "__main__":
    run_and_exit(main)
