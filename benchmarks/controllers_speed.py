"""How long a cluster takes until it is at rest: Deployments of 20 pods, with all controllers and kubelets in one process.

Pods are bound in turn: how long the scheduler takes depends on the number of nodes (`--scheduler` measures it, too).
"""

from __future__ import annotations

import gc
import sys
import time
from collections import deque
from functools import partial
from itertools import cycle
from random import Random

from kubeproof.conformance.serve.components import assemble_control_plane
from kubeproof.conformance.serve.process import GARBAGE_THRESHOLDS
from kubeproof.conformance.systems.kubernetes.host.cluster import Cluster
from kubeproof.impl.client.controller import Controller, Watched, Work
from kubeproof.impl.client.manager import ControllerManager
from kubeproof.impl.client.requests import DEPLOYMENTS, NODES, PODS, create, get
from kubeproof.impl.client.view import Key, View
from kubeproof.impl.scheduler import SchedulerProcess

REPLICAS = 20
PODS_PER_NODE = 100


def deployment(number: int) -> dict[str, object]:
    labels = {"app": f"web-{number}"}
    container = {"name": "main", "image": "app:1", "resources": {"requests": {"cpu": "1m"}}}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [container]}}
    spec = {"replicas": REPLICAS, "selector": {"matchLabels": labels}, "template": template}
    return {"metadata": {"name": f"web-{number}"}, "spec": spec}


def binder(nodes: int) -> Controller:
    """Binds each pod to the next node."""
    turns = cycle(range(1, nodes + 1))

    def bind(view: View, _memory: None, key: Key, _now: float) -> Work:
        pod = view.get(PODS, key)
        if pod and not pod["spec"].get("nodeName"):
            binding = {"metadata": {"name": key.name}, "target": {"kind": "Node", "name": f"node-{next(turns)}"}}
            yield create(f"{PODS.path(*key)}/binding", binding)

    return Controller("binder", (Watched(PODS),), bind)


def measure(deployments: int, *, with_scheduler: bool = False) -> float:
    """The processor time until all pods run, in seconds."""
    cluster, nodes = Cluster(), deployments * REPLICAS // PODS_PER_NODE + 1
    cluster.writes = deque(maxlen=0)
    for number, start in enumerate(assemble_control_plane(nodes, Random(0))):
        if with_scheduler or getattr(start, "func", None) is not SchedulerProcess:
            cluster.start(str(number), start)
    if not with_scheduler:
        cluster.start("binder", partial(ControllerManager, (binder(nodes),)))
    cluster.run_until_quiet(0, 30)
    assert cluster.send(get(NODES.everywhere)).body["items"]
    begin = time.process_time()
    for number in range(deployments):
        assert cluster.send(create(DEPLOYMENTS.path("default"), deployment(number))).code == 201
    cluster.run_until_quiet(0, 60)
    seconds = time.process_time() - begin
    pods = cluster.send(get(PODS.everywhere)).body["items"]
    running = sum(each["status"]["phase"] == "Running" for each in pods)
    assert running == len(pods) == deployments * REPLICAS, f"{running} of {len(pods)} pods run"
    return seconds


def main() -> None:
    gc.set_threshold(*GARBAGE_THRESHOLDS)
    with_scheduler = "--scheduler" in sys.argv
    sizes = [int(each) for each in sys.argv[1:] if each.isdecimal()] or [50, 500]
    for deployments in sizes:
        seconds = measure(deployments, with_scheduler=with_scheduler)
        print(f"{deployments} Deployments with {deployments * REPLICAS} pods: {seconds:.1f} s", flush=True)


if __name__ == "__main__":
    main()
