"""Measures `kubeproof explore failover`, each case in a process of its own.

`python benchmarks/failover_speed.py` takes the small cases, and the argument `table` measures `--all`. With arguments such as
`job,pause`, it explores these workloads and faults with 3 control-plane nodes, 3 nodes and 3 replicas, which takes up to minutes
each; `all` stands for each fault of the four plain workloads.
"""

from __future__ import annotations

import json
import os
import resource
import subprocess
import sys
import time
from itertools import product

from kubeproof.conformance.systems.kubernetes.model.failover.faults import NAMES

LARGE = ("replicaset", "deployment", "statefulset", "job")
SMALL = ("", "replicas=2 fault=pause", "workload=job replicas=2 fault=pause", "workload=deployment replicas=2 fault=pause")


def measure(settings: str) -> str:
    """Return the verdict, the states, the processor time and the memory of one exploration."""
    options = [part for each in settings.split() for part in ("--set", each)]
    command = [sys.executable, "-m", "kubeproof", "explore", "failover", "--json", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, _, used = os.wait4(process.pid, 0)
    result = json.loads(output)
    hazards = ", ".join(each["id"] for each in result.get("observable", ()) if each["steps"]) or "no hazard"
    cost = f"{used.ru_utime + used.ru_stime:6.1f} s of processor time {used.ru_maxrss >> 10:6,} MB"
    return f"{settings or 'default':60} {result['verdict']:8} {result['distinct']:9,} states {cost}  {hazards}"


def measure_table() -> str:
    """Return the number of cells and of their states, and the time that `--all` takes on two processors."""
    command = [sys.executable, "-m", "kubeproof", "explore", "failover", "--all", "--json", "--threads", "2"]
    start = time.perf_counter()
    output = subprocess.run(command, stdout=subprocess.PIPE, check=True).stdout
    seconds = time.perf_counter() - start
    used = resource.getrusage(resource.RUSAGE_CHILDREN)
    states = [json.loads(line)["distinct"] for line in output.splitlines()]
    cost = f"{used.ru_utime + used.ru_stime:.0f} s of processor time, {seconds:.0f} s in all"
    return f"--all: {len(states)} cells, {sum(states):,} states, {cost}"


def main(arguments: list[str]) -> None:
    """Print the measurements that the arguments select."""
    if arguments == ["table"]:
        print(measure_table())
        return
    pairs = product(LARGE, NAMES) if arguments == ["all"] else [each.split(",") for each in arguments]
    large = [f"workload={workload} fault={fault} nodes=3 replicas=3" for workload, fault in pairs]
    for case in large or SMALL:
        print(measure(case), flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
