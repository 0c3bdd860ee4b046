"""Measures `kubeproof explore failover`, each case in a process of its own.

`python benchmarks/failover_speed.py` takes the small cases. With arguments such as `job,pause`, it explores these workloads and
faults with 3 control-plane nodes, 3 nodes and 3 replicas, which takes up to minutes each; `all` stands for every combination.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from itertools import product

from kubeproof.conformance.systems.kubernetes.model.failover.faults import NAMES
from kubeproof.conformance.systems.kubernetes.model.failover.workloads import WORKLOADS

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


if __name__ == "__main__":
    pairs = product(WORKLOADS, NAMES) if sys.argv[1:] == ["all"] else [each.split(",") for each in sys.argv[1:]]
    large = [f"workload={workload} fault={fault} nodes=3 replicas=3" for workload, fault in pairs]
    for case in large or SMALL:
        print(measure(case), flush=True)
