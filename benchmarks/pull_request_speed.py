"""Speed of `kubeproof verify --base` for a pull request that changes one of 300 applications.

Each application has a Deployment, a Service and a budget. The change makes one budget block drains, so all default events and
the search for a fix run. The figure is the processor time of kubeproof in one process; that of git and Helm is printed beside
it. Arguments select the layouts: `plain` (one folder, and so one application with 300 workloads), `argo` (an ApplicationSet over
plain folders) and `helm` (the same over charts). In `invariant`, the change instead adds a static invariant to `argo`.
`charts` and `overlays` have no owners. In `flux`, each application has a Kustomization, and every second one a HelmRelease.

`--alone` instead compares with a repository that has only the changed application, including all programs, with a warm cache.
"""

import json
import os
import subprocess
import sys
from argparse import ArgumentParser
from collections import Counter
from contextlib import chdir
from pathlib import Path
from tempfile import TemporaryDirectory
from unittest.mock import patch

from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli

COUNT = 300
LAYOUTS = ("plain", "argo", "helm", "invariant", "charts", "overlays", "flux")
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
KUSTOMIZATION = """\
apiVersion: kustomize.toolkit.fluxcd.io/v1
kind: Kustomization
metadata: {name: NAME, namespace: flux-system}
spec: {interval: 1h, prune: true, path: apps/NAME, targetNamespace: shop, sourceRef: {kind: GitRepository, name: flux-system}}
"""
RELEASE = """\
apiVersion: helm.toolkit.fluxcd.io/v2
kind: HelmRelease
metadata: {name: NAME}
spec: {interval: 1h, chart: {spec: {chart: charts/NAME, sourceRef: {kind: GitRepository, name: flux-system}}}}
"""
CONFIGURATION = 'manifests = "."\n'
INVARIANT = """\
[invariants.budgeted]
resources = "deployments"
expression = 'object.spec.replicas < 2 || objects("pdb").exists(b, b.spec.selector == object.spec.selector)'
"""


def create_pull_request(layout: str, count: int) -> None:
    """Commit the applications in the working directory, and change the last one or the configuration."""
    if layout in ("argo", "helm", "invariant"):
        Path("all.yaml").write_text(APPLICATION_SET)
    for number in range(count):
        name = f"{layout}-{number}"
        file = Path("apps", name, "templates/all.yaml" if layout in ("helm", "charts") else "all.yaml")
        file.parent.mkdir(parents=True)
        file.write_text(MANIFESTS.replace("NAME", name))
        if layout == "flux":
            _add_flux(name, file, has_release=(count - number) % 2 == 0)
        if layout in ("overlays", "flux"):
            file.with_name("kustomization.yaml").write_text("resources: [all.yaml]")
        elif layout in ("helm", "charts"):
            Path("apps", name, "Chart.yaml").write_text(f"{{apiVersion: v2, name: {name}, version: 1.0.0}}")
    Path("kubeproof.toml").write_text(CONFIGURATION)
    for command in "init -q", "add .", "-c user.name=Test -c user.email=test@example.invalid commit -qm Deploy":
        subprocess.run(["git", *command.split()], check=True, capture_output=True)
    if layout == "invariant":
        Path("kubeproof.toml").write_text(CONFIGURATION + INVARIANT)
    else:
        file.write_text(file.read_text().replace("maxUnavailable: 1", "maxUnavailable: 0"))


def _add_flux(name: str, file: Path, *, has_release: bool) -> None:
    """Deploy the manifests of a file with a Kustomization, or move them into a chart that this deploys."""
    Path("clusters/prod").mkdir(parents=True, exist_ok=True)
    Path("clusters/prod", f"{name}.yaml").write_text(KUSTOMIZATION.replace("NAME", name))
    if has_release:
        Path("charts", name, "templates").mkdir(parents=True)
        Path("charts", name, "Chart.yaml").write_text(f"{{apiVersion: v2, name: {name}, version: 1.0.0}}")
        file.rename(Path("charts", name, "templates", file.name))
        file.write_text(RELEASE.replace("NAME", name))


def measure_warm(layout: str, count: int) -> float:
    """Return the processor seconds of a pull request and its programs, after a run for another change has filled the cache."""
    with TemporaryDirectory() as folder, chdir(folder), TemporaryDirectory() as cache:
        create_pull_request(layout, count)
        command = [sys.executable, "-m", "kubeproof", "verify", "--base", "HEAD", "--jobs", "1"]
        environment = os.environ | {"XDG_CACHE_HOME": cache, "KUBEPROOF_NO_CACHE": "0"}
        subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=False)
        for file in Path("apps", f"{layout}-{count - 1}").glob("**/all.yaml"):
            file.write_text(file.read_text().replace("replicas: 3", "replicas: 2"))
        before = os.times()
        done = subprocess.run(command, env=environment, stdout=subprocess.DEVNULL, check=False)
        if done.returncode not in (0, 1):
            sys.exit(f"{layout}: expected a verdict, got the exit code {done.returncode}")
        return sum(os.times()[2:4]) - sum(before[2:4])


def measure_alone(layout: str) -> None:
    """Print the time and the verdicts of the pull request in the working directory."""
    with patch("kubeproof.conformance.commands.execution.available_processors", lambda: 1):
        before = os.times()
        done = CliRunner().invoke(cli, ["verify", "--base", "HEAD", "--json"], catch_exceptions=False)
        spent = [end - start for start, end in zip(before, os.times(), strict=True)]
    verdicts = dict(Counter(json.loads(line)["verdict"] for line in done.stdout.splitlines()))
    print(f"{layout}: {sum(spent[:2]):.1f} s, and {sum(spent[2:4]):.1f} s in other programs; {verdicts}", flush=True)


def main() -> None:
    """Measure each layout."""
    parser = ArgumentParser(description=__doc__)
    parser.add_argument("layouts", nargs="*", default=LAYOUTS)
    parser.add_argument("--alone", action="store_true")
    parser.add_argument("--count", type=int, default=COUNT)
    arguments = parser.parse_args()
    for layout in arguments.layouts:
        if arguments.alone:
            whole, alone = (measure_warm(layout, count) for count in (arguments.count, 1))
            print(f"{layout}, warm cache: {whole:.1f} s against {alone:.1f} s alone, {whole / alone:.2f}", flush=True)
            continue
        with TemporaryDirectory() as folder, chdir(folder):
            create_pull_request(layout, arguments.count)
            measure_alone(layout)


if __name__ == "__main__":
    main()
