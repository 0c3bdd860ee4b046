"""How fast the scheduler places pods, one after the other with the default profile, and how well it fills a cluster.

It places Alibaba's openb workload. The argument is the folder with two files of the workload, from
github.com/alibaba/clusterdata (cluster-trace-gpu-v2023). The shapes on 5,000 nodes are those of kube-scheduler's own benchmark
(kubernetes, test/integration/scheduler_perf).
"""

from __future__ import annotations

import csv
import json
import sys
import time
from collections.abc import Callable, Iterable, Mapping
from pathlib import Path
from random import Random
from typing import Any, NamedTuple

import numpy as np
from numpy.typing import NDArray

from kubeproof.impl.apiserver.messages import Response
from kubeproof.impl.scheduler import Scheduler

Object = dict[str, Any]
Amounts = NDArray[np.int64]
"""Thousandths of a CPU, MiB of memory and thousandths of a GPU; a row for each node or pod."""
GPU = "example.com/gpu-milli"
NODES, PODS = "openb_node_list_all_node.csv", "openb_pod_list_default.csv"
SIZES = (2_500, 5_000)
THERE, MEASURED = 1_000, 1_000
"""Pods that are there before, and pods whose placement is measured."""
ZONE, HOSTNAME = "topology.kubernetes.io/zone", "kubernetes.io/hostname"


class Cluster:
    """A scheduler whose requests succeed at once."""

    def __init__(self, nodes: Iterable[Object]) -> None:
        self.placed: dict[str, str] = {}
        """The node of each pod."""
        self._scheduler, self._random, self._waiting = Scheduler(), Random(0), dict[str, Object]()
        for node in nodes:
            self._scheduler.observe("nodes", node, 0)

    def observe(self, resource: str, value: Object) -> None:
        """Let the scheduler see another object."""
        self._scheduler.observe(resource, value, 0)

    def place(self, pods: Iterable[Object]) -> None:
        """Let the scheduler place the pods, one after the other."""
        for pod in pods:
            self._waiting[pod["metadata"]["name"]] = pod
            self._scheduler.observe("pods", pod, 0)
            while (calls := self._scheduler.schedule(0, self._random.choice)) is not None:
                for number, request in calls:
                    self._scheduler.receive(number, Response(201), 0)
                    *_, name, subresource = request.path.split("/")
                    if subresource == "binding":
                        self._bind(self._waiting.pop(name), json.loads(request.body)["target"]["name"])

    def _bind(self, pod: Object, node: str) -> None:
        self.placed[pod["metadata"]["name"]] = node
        self._scheduler.observe("pods", {**pod, "spec": {**pod["spec"], "nodeName": node}}, 0)


def node(name: str, zone: str, cpu: str, memory: str, **others: str) -> Object:
    """A node; `others` are further resources."""
    labels = {HOSTNAME: name, ZONE: zone}
    return {
        "metadata": {"name": name, "labels": labels},
        "status": {"allocatable": {"cpu": cpu, "memory": memory, "pods": "110"} | others},
    }


def pod(name: str, requests: Mapping[str, str], **spec: object) -> Object:
    """A pod that waits for a node. All have the same label."""
    containers = [{"name": "pause", "resources": {"requests": requests}}]
    metadata = {"name": name, "namespace": "default", "uid": name, "labels": {"color": "green"}}
    return {"metadata": metadata, "spec": {"containers": containers, **spec}}


# ---- Alibaba's workload


class Workload(NamedTuple):
    """What nodes offer and pods request."""

    offered: Amounts
    wanted: Amounts


def read_workload(folder: Path) -> Workload:
    """GPUs are counted in thousandths for a whole node, as many pods share one."""

    def rows(name: str, amounts: Callable[[dict[str, str]], tuple[int, int, int]]) -> Amounts:
        with (folder / name).open() as file:
            return np.array([amounts(row) for row in csv.DictReader(file)], dtype=np.int64)

    offered = rows(NODES, lambda row: (int(row["cpu_milli"]), int(row["memory_mib"]), 1000 * int(row["gpu"])))
    wanted = rows(
        PODS, lambda row: (int(row["cpu_milli"]), int(row["memory_mib"]), int(row["num_gpu"]) * int(row["gpu_milli"] or 0))
    )
    return Workload(offered, wanted)


def by_scheduler(workload: Workload) -> tuple[list[int | None], float]:
    """The node of each pod, and the seconds that it took."""
    nodes = [
        node(str(n), "a", f"{cpu}m", f"{memory}Mi", **{GPU: str(gpu)}) for n, (cpu, memory, gpu) in enumerate(workload.offered)
    ]
    pods = [
        pod(str(number), {"cpu": f"{cpu}m", "memory": f"{memory}Mi"} | ({GPU: str(gpu)} if gpu else {}))
        for number, (cpu, memory, gpu) in enumerate(workload.wanted)
    ]
    cluster = Cluster(nodes)
    begun = time.process_time()
    cluster.place(pods)
    seconds = time.process_time() - begun
    return [int(cluster.placed[str(number)]) if str(number) in cluster.placed else None for number in range(len(pods))], seconds


def packed(workload: Workload, choose: Callable[[Amounts], int]) -> list[int | None]:
    """The node of each pod, if `choose` chooses among what would be left on those that fit; it returns a position."""
    free, places = workload.offered.copy(), list[int | None]()
    for wanted in workload.wanted:
        fitting = np.flatnonzero((free >= wanted).all(axis=1))
        places.append(int(fitting[choose(free[fitting] - wanted)]) if len(fitting) else None)
        if places[-1] is not None:
            free[places[-1]] -= wanted
    return places


def used(workload: Workload, places: Iterable[int | None]) -> str:
    """How much of the cluster the pods use. Raises AssertionError if a node has too many, or a pod waits though one has room."""
    free, placed = workload.offered.copy(), 0
    for place, wanted in zip(places, workload.wanted, strict=True):
        fits = (free >= wanted).all(axis=1)
        assert not fits.any() if place is None else fits[place]
        if place is not None:
            free[place] -= wanted
            placed += 1
    cpu, memory, gpu = 100 * (1 - free.sum(axis=0) / workload.offered.sum(axis=0))
    return f"{placed:,} of {len(workload.wanted):,} pods, {cpu:.1f} % of CPU, {memory:.1f} % of memory, {gpu:.1f} % of GPUs"


# ---- the shapes of kube-scheduler's benchmark

TERM = {"labelSelector": {"matchLabels": {"color": "green"}}, "topologyKey": HOSTNAME}
SPREAD = {"maxSkew": 5, "topologyKey": ZONE, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": TERM["labelSelector"]}
SHAPES: Mapping[str, Mapping[str, object]] = {
    "plain pods": {},
    "required anti-affinity": {"affinity": {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [TERM]}}},
    "topology spread": {"topologySpreadConstraints": [SPREAD]},
}


def pods_a_second(nodes: int, spec: Mapping[str, object]) -> float:
    """Pods placed in a second, in a cluster that has some already."""
    cluster = Cluster([node(f"node-{number}", f"zone-{number % 3}", "4", "32Gi") for number in range(nodes)])
    pods = [pod(f"pod-{number}", {"cpu": "100m", "memory": "500Mi"}, **spec) for number in range(THERE + MEASURED)]
    cluster.place(pods[:THERE])
    begun = time.process_time()
    cluster.place(pods[THERE:])
    seconds = time.process_time() - begun
    assert len(cluster.placed) == len(pods)
    return MEASURED / seconds


def main() -> None:
    """Print one line a figure."""
    if len(sys.argv) > 1:
        workload = read_workload(Path(sys.argv[1]))
        places, seconds = by_scheduler(workload)
        print(f"openb, placed by the scheduler in {seconds:.1f} s: {used(workload, places)}")
        print(f"openb, first fit: {used(workload, packed(workload, lambda _: 0))}")
        share = workload.offered.max(axis=0)
        print(f"openb, best fit: {used(workload, packed(workload, lambda left: int((left / share).sum(axis=1).argmin())))}")
    for shape, spec in SHAPES.items():
        print(f"{shape}: " + ", ".join(f"{pods_a_second(nodes, spec):,.0f} a second on {nodes:,} nodes" for nodes in SIZES))


if __name__ == "__main__":
    main()
