"""Speed of `kubeproof verify --base` where workloads share a budget, and where applications render equal objects.

Each figure is the processor time of kubeproof in one process, without git and Helm. The ratio is that of the same check without
the reduction, at a size at which that finishes.
"""

from __future__ import annotations

import json
import subprocess
from collections import Counter
from collections.abc import Mapping
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from time import process_time
from unittest.mock import patch

from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli
from kubeproof.conformance.manifests.exploration import explore
from kubeproof.conformance.manifests.explorer import Explorer
from kubeproof.conformance.manifests.search import examination

WORKLOAD = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  replicas: 1
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME, part-of: shop}}
    spec:
      containers:
      - {name: NAME, image: "NAME:old", readinessProbe: {tcpSocket: {port: 80}}}
---
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
---
"""
BUDGET = """\
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: shop}
spec: {selector: {matchLabels: {part-of: shop}}, minAvailable: 1}
"""
APPLICATION = """\
apiVersion: argoproj.io/v1alpha1
kind: Application
metadata: {name: NAME}
spec:
  source: {repoURL: team/deploy, path: chart}
  destination: {name: NAME, namespace: shop}
---
"""


def repeat(template: str, count: int) -> str:
    """Return copies of a template with different names."""
    return "".join(template.replace("NAME", f"shop-{number}") for number in range(count))


def share_budget(count: int) -> dict[str, str]:
    """Return the files of so many Deployments under one budget."""
    return {"shop.yaml": repeat(WORKLOAD, count) + BUDGET}


def share_chart(count: int) -> dict[str, str]:
    """Return the files of a chart that is deployed to so many clusters."""
    return {
        "chart/Chart.yaml": "{apiVersion: v2, name: shop, version: 1.0.0}",
        "chart/templates/shop.yaml": repeat(WORKLOAD, 1).replace("replicas: 1", "replicas: 3"),
        "applications.yaml": repeat(APPLICATION, count),
    }


def measure(files: Mapping[str, str]) -> tuple[float, Counter[str]]:
    """Return the time and the verdicts for a new tag of all images."""
    with TemporaryDirectory() as folder, chdir(folder):
        for name, text in files.items():
            Path(name).parent.mkdir(parents=True, exist_ok=True)
            Path(name).write_text(text)
        for command in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit -qm Deploy":
            subprocess.run(["git", *command.split()], check=True, capture_output=True)
        for name, text in files.items():
            Path(name).write_text(text.replace(":old", ":new"))
        started = process_time()
        done = CliRunner().invoke(cli, ["verify", "--base", "HEAD", "--json", "--jobs", "1"], catch_exceptions=False)
        return process_time() - started, Counter(json.loads(line)["verdict"] for line in done.stdout.splitlines())


def main() -> None:
    """Measure each reduction."""
    measure(share_budget(1))  # The first check imports the engine.
    for name, build, sizes, plain in (
        ("Deployments", share_budget, (4, 5, 20), patch.object(examination, "find_sharing", return_value=None)),
        ("applications", share_chart, (10, 180), patch.object(Explorer, "explore", staticmethod(explore))),
    ):
        for size in sizes:
            seconds, verdicts = measure(build(size))
            print(f"{size} {name}: {seconds:.1f} s; {dict(verdicts)}", flush=True)
            if size == sizes[0]:
                with plain:
                    longer, verdicts = measure(build(size))
                print(f"  without the reduction: {longer / seconds:.1f} times as long; {dict(verdicts)}", flush=True)


if __name__ == "__main__":
    main()
