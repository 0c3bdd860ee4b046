"""Measures `kubeproof explore failover`, each case in a process of its own.

`python benchmarks/failover_speed.py` takes the small cases. Its arguments select others:

- `table [PYTHON]` measures `--all`. With the interpreter of another installation, that one runs at the same time, on the same
  busy machine, and the tables and times are compared.
- `integers` measures the largest search as it runs, on integers, and then in Python alone.
- `job,pause` and the like explore these workloads and faults with 3 control-plane nodes, 3 nodes and 3 replicas, which takes up
  to minutes each; `all` stands for each fault of the four plain workloads.
"""

from __future__ import annotations

import json
import os
import resource
import subprocess
import sys
import tempfile
import time
from itertools import product
from math import inf
from multiprocessing import get_context
from pathlib import Path

from kubeproof.conformance.explore import whole
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import load
from kubeproof.conformance.systems.kubernetes.model.failover.faults import NAMES

LARGE = ("replicaset", "deployment", "statefulset", "job")
LARGEST = "workload=deployment fault=node nodes=3 replicas=3"
SMALL = ("", "replicas=2 fault=pause", "workload=job replicas=2 fault=pause", "workload=deployment replicas=2 fault=pause")


def measure(settings: str) -> str:
    """Return the verdict, the states, the processor time and the memory of one exploration."""
    options = [part for each in settings.split() for part in ("--set", each)]
    command = [sys.executable, "-m", "kubeproof", "explore", "failover", "--json", "--release", "mixed", *options]
    with subprocess.Popen(command, stdout=subprocess.PIPE) as process:
        assert process.stdout is not None
        output = process.stdout.read()
        _, _, used = os.wait4(process.pid, 0)
    result = json.loads(output)
    hazards = ", ".join(each["id"] for each in result.get("observable", ()) if each["steps"]) or "no hazard"
    cost = f"{used.ru_utime + used.ru_stime:6.1f} s of processor time {used.ru_maxrss >> 10:6,} MB"
    return f"{settings or 'default':60} {result['verdict']:8} {result['distinct']:9,} states {cost}  {hazards}"


class TableRun:
    """A run of `--all` on two processors, with an empty cache."""

    def __init__(self, python: str, folder: Path) -> None:
        folder.mkdir()
        self._output = folder / "results"
        command = [python, "-m", "kubeproof", "explore", "failover", "--all", "--json", "--threads", "2", "--release", "mixed"]
        environment = os.environ | {"XDG_CACHE_HOME": str(folder), "TMPDIR": str(folder)}
        with self._output.open("wb") as output:
            self._process = subprocess.Popen(command, stdout=output, cwd=folder, env=environment)

    def finish(self) -> tuple[float, dict[str, object]]:
        """Print the cost. Return the processor time, and the verdict of each cell with the steps to each of its hazards."""
        _, status, used = os.wait4(self._process.pid, 0)
        assert status == 0, status
        results = [json.loads(line) for line in self._output.read_text().splitlines()]
        seconds = used.ru_utime + used.ru_stime
        states = sum(result["distinct"] for result in results)
        print(f"--all: {len(results)} cells, {states:,} states, {seconds:.1f} s of processor time, {used.ru_maxrss >> 10:,} MB")
        return seconds, {result["subject"]: (result["verdict"], result["witnessed"]) for result in results}


def measure_table(baselines: list[str]) -> None:
    """Print the cost of `--all`, and its ratio to that of other installations."""
    with tempfile.TemporaryDirectory() as folder:
        own, *others = [TableRun(python, Path(folder, str(number))) for number, python in enumerate([sys.executable, *baselines])]
        seconds, table = own.finish()
        for other in others:
            baseline_s, baseline_table = other.finish()
            print(f"ratio {seconds / baseline_s:.2f}, {'the same' if table == baseline_table else 'ANOTHER'} table")


def measure_integers() -> None:
    """Print the cost of the largest search with and without integers. Each search starts without memos."""
    for name, columns_from in (("on integers", whole.COLUMNS_FROM), ("in Python", inf)):
        child = get_context("fork").Process(target=_search, args=(name, columns_from))
        child.start()
        child.join()


def _search(name: str, columns_from: int) -> None:
    whole.COLUMNS_FROM = columns_from
    exploration = whole.WholeExploration(load("failover", LARGEST.split()).model(), Limits())
    start = time.process_time()
    exploration.run()
    cost = (
        f"{time.process_time() - start:.1f} s of processor time, {resource.getrusage(resource.RUSAGE_SELF).ru_maxrss >> 10:,} MB"
    )
    print(
        f"{name}: {exploration.statistics.distinct:,} states, {exploration.statistics.generated:,} transitions, {cost}",
        flush=True,
    )


def main(arguments: list[str]) -> None:
    """Print the measurements that the arguments select."""
    if arguments[:1] == ["table"]:
        measure_table(arguments[1:])
        return
    if arguments == ["integers"]:
        measure_integers()
        return
    pairs = product(LARGE, NAMES) if arguments == ["all"] else [each.split(",") for each in arguments]
    large = [f"workload={workload} fault={fault} nodes=3 replicas=3" for workload, fault in pairs]
    for case in large or SMALL:
        print(measure(case), flush=True)


if __name__ == "__main__":
    main(sys.argv[1:])
