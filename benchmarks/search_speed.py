"""The processor time of `kubeproof failover --search`, with empty caches and without a search for fixes.

The exit code is 1 if a search gets no verdict.
"""

import argparse
import json
import os
import subprocess
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from benchmarks.against_baseline import ROOT, wait_for_usage

VERDICTS = {0: "holds", 1: "violated"}
FAULTS = "fault=crash,pause,partition,apiserver,etcd-leader"
ROLLOUT = ("three.json", "--set", "workload=rollout", "replicas=3", FAULTS)
STATUS = 'bounded=objects("deployments").all(d, d.status.availableReplicas <= 9)'
"""It holds, so its search visits all states."""
CASES = {
    "budget": ("two.json",),
    "evictions": ("three.json", "--set", "workload=eviction", "replicas=3"),
    "example": (str(ROOT / "conformance/cli/examples/chart.yaml"),),
    "rollout": ROLLOUT,
    "status": (*ROLLOUT, "--always", STATUS),
}


def make_application(replicas: int) -> object:
    """Return a Deployment with a budget that allows one eviction."""
    labels = {"app": "web"}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": "web", "image": "web:1"}]}}
    spec = {"replicas": replicas, "selector": {"matchLabels": labels}, "template": template}
    budget = {"minAvailable": replicas - 1, "selector": {"matchLabels": labels}}
    items = [
        {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec},
        {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": "web"}, "spec": budget},
    ]
    return {"apiVersion": "v1", "kind": "List", "items": items}


def measure(case: str) -> None:
    """Print the verdict and the cost of a case."""
    with TemporaryDirectory() as folder:
        Path(folder, "two.json").write_text(json.dumps(make_application(2)))
        Path(folder, "three.json").write_text(json.dumps(make_application(3)))
        command = [sys.executable, "-m", "kubeproof", "failover", "--search", *CASES[case], "--no-suggestions", "--jobs", "1"]
        environment = os.environ | {"XDG_CACHE_HOME": folder, "TMPDIR": folder}
        usage = wait_for_usage(subprocess.Popen(command, stdout=subprocess.DEVNULL, cwd=folder, env=environment))
    if usage.code not in VERDICTS:
        sys.exit(f"{case}: expected a verdict, got the exit code {usage.code}")
    print(f"{case} ({VERDICTS[usage.code]}): {usage.seconds:.1f} s, {usage.megabytes:.0f} MB", flush=True)


def main() -> None:
    """Measure one case, or all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("case", nargs="?", choices=CASES)
    chosen = parser.parse_args().case
    for case in [chosen] if chosen else CASES:
        measure(case)


if __name__ == "__main__":
    main()
