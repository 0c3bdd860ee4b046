"""Speed of `kubeproof verify --base` for a pull request that changes one of 300 applications.

Each application has a Deployment, a Service and a budget. The change makes one budget block drains, so all default events and
the search for a fix run. The figure is the processor time of kubeproof in one process; that of git and Helm is printed beside
it. Arguments select the layouts: `plain` (one folder, and so one application with 300 workloads), `argo` (an ApplicationSet over
plain folders) and `helm` (the same over charts). In `invariant`, the change instead adds a static invariant to `argo`.
"""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections import Counter
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli

COUNT = 300
MANIFESTS = """\
apiVersion: apps/v1
kind: Deployment
metadata: {name: NAME}
spec:
  replicas: 3
  selector: {matchLabels: {app: NAME}}
  template:
    metadata: {labels: {app: NAME}}
    spec:
      containers:
      - {name: main, image: NAME, ports: [{containerPort: 80}], readinessProbe: {tcpSocket: {port: 80}}}
---
apiVersion: v1
kind: Service
metadata: {name: NAME}
spec: {selector: {app: NAME}, ports: [{port: 80}]}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: NAME}
spec:
  selector: {matchLabels: {app: NAME}}
  maxUnavailable: 1
"""
APPLICATION_SET = """\
apiVersion: argoproj.io/v1alpha1
kind: ApplicationSet
metadata: {name: all}
spec:
  generators: [{git: {repoURL: team/deploy, directories: [{path: "apps/*"}]}}]
  template:
    metadata: {name: "{{path.basename}}"}
    spec: {source: {repoURL: team/deploy, path: "{{path}}"}, destination: {namespace: shop}}
"""
CONFIGURATION = 'manifests = "."\n'
INVARIANT = """\
[invariants.budgeted]
resources = "deployments"
expression = 'object.spec.replicas < 2 || objects("pdb").exists(b, b.spec.selector == object.spec.selector)'
"""


def create_pull_request(layout: str) -> None:
    """Commit the applications in the working directory, and change the last one or the configuration."""
    if layout != "plain":
        Path("all.yaml").write_text(APPLICATION_SET)
    for number in range(COUNT):
        name = f"{layout}-{number}"
        file = Path("apps", name, "templates/all.yaml" if layout == "helm" else "all.yaml")
        file.parent.mkdir(parents=True)
        file.write_text(MANIFESTS.replace("NAME", name))
        if layout == "helm":
            Path("apps", name, "Chart.yaml").write_text(f"{{apiVersion: v2, name: {name}, version: 1.0.0}}")
    Path("kubeproof.toml").write_text(CONFIGURATION)
    for command in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit -qm Deploy":
        subprocess.run(["git", *command.split()], check=True, capture_output=True)
    if layout == "invariant":
        Path("kubeproof.toml").write_text(CONFIGURATION + INVARIANT)
    else:
        file.write_text(file.read_text().replace("maxUnavailable: 1", "maxUnavailable: 0"))


def main() -> None:
    """Measure each layout."""
    for layout in sys.argv[1:] or ["plain", "argo", "helm", "invariant"]:
        with (
            TemporaryDirectory() as folder,
            chdir(folder),
            patch("kubeproof.conformance.commands.execution.available_processors", lambda: 1),
        ):
            create_pull_request(layout)
            before = os.times()
            done = CliRunner().invoke(cli, ["verify", "--base", "HEAD", "--json"], catch_exceptions=False)
            spent = [end - start for start, end in zip(before, os.times(), strict=True)]
        verdicts = dict(Counter(json.loads(line)["verdict"] for line in done.stdout.splitlines()))
        print(f"{layout}: {sum(spent[:2]):.1f} s, and {sum(spent[2:4]):.1f} s in other programs; {verdicts}", flush=True)


if __name__ == "__main__":
    main()
