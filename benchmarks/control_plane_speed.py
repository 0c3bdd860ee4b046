"""Measures `kubeproof failover` with all single failures as processor time of the whole command: only bounds, and the default.

`small` has three control-plane nodes and six workers in three zones, a Deployment and a StatefulSet. `large` has five
control-plane nodes, 500 workers and 50 workloads of 3 to 12 replicas with requests. A fifth of them are StatefulSets, and a fifth
keep their pods on different nodes. Both include the search for fixes.
"""

from __future__ import annotations

import json
import resource
import subprocess
import sys
import tempfile
from collections import Counter
from pathlib import Path

CASES = {"small": ((1, 1, 1), (2, 2, 2), 2), "large": ((2, 2, 1), (167, 167, 166), 50)}


def make_workload(number: int) -> object:
    """Return one of the workloads."""
    labels = {"app": f"app-{number}"}
    requests = {"cpu": f"{100 + 10 * number}m", "memory": "256Mi"}
    pod: dict[str, object] = {"containers": [{"name": "app", "image": "app", "resources": {"requests": requests}}]}
    if number % 5 == 2:
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": labels}}
        pod["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    template = {"metadata": {"labels": labels}, "spec": pod}
    spec = {"replicas": 3 + number % 10, "selector": {"matchLabels": labels}, "template": template}
    kind = "StatefulSet" if number % 5 == 1 else "Deployment"
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": labels["app"]}, "spec": spec}


def write_case(name: str, folder: Path) -> Path:
    """Write the files of a case, and return its description."""
    servers, workers, workloads = CASES[name]
    zones = {zone: {"control-plane": servers[number], "workers": workers[number]} for number, zone in enumerate("abc")}
    (folder / "workloads.json").write_text(json.dumps([make_workload(number) for number in range(workloads)]))
    (folder / "cluster.json").write_text(json.dumps({"zones": zones, "endpoint": "balancer", "workloads": ["workloads.json"]}))
    return folder / "cluster.json"


def measure(name: str, *options: str) -> str:
    """Return the verdicts and the processor time of a case."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    with tempfile.TemporaryDirectory() as folder:
        command = [sys.executable, "-m", "kubeproof", "failover", "--json", *options, str(write_case(name, Path(folder)))]
        output = subprocess.run(command, stdout=subprocess.PIPE, check=False).stdout
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    results = [json.loads(line) for line in output.splitlines()]
    verdicts = Counter(result["verdict"] for result in results)
    unbounded = sum(bool(times["doubt"]) for result in results for times in result["times"].values())
    seconds = after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime
    return f"{' '.join([name, *options])}: {dict(verdicts)}, {unbounded} times without a bound, {seconds:.1f} s of processor time"


if __name__ == "__main__":
    for case in sys.argv[1:] or CASES:
        print(measure(case, "--seeds", "0"), flush=True)
        print(measure(case), flush=True)
