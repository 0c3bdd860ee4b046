"""Small manifests with known faults, and the command that explores them."""

import json
from pathlib import Path
from typing import Any

import yaml
from click.testing import CliRunner

from kubeproof.conformance.cli.main import cli

Json = dict[str, Any]
HOST, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"


def selector(name: str = "web") -> Json:
    return {"matchLabels": {"app": name}}


def workload(name: str = "web", replicas: int = 2, kind: str = "Deployment", spec: Json | None = None, **pod: Any) -> Json:
    template = {"metadata": {"labels": {"app": name}}, "spec": {"containers": [{"name": "main", "image": "shop:1"}], **pod}}
    whole = {"replicas": replicas, "selector": selector(name), "template": template, **(spec or {})}
    return {"apiVersion": "apps/v1", "kind": kind, "metadata": {"name": name}, "spec": whole}


def service(name: str = "web") -> Json:
    spec = {"selector": {"app": name}, "ports": [{"port": 80}]}
    return {"apiVersion": "v1", "kind": "Service", "metadata": {"name": name}, "spec": spec}


def budget(name: str = "web", **spec: Any) -> Json:
    whole = {"selector": selector(name), **spec}
    return {"apiVersion": "policy/v1", "kind": "PodDisruptionBudget", "metadata": {"name": name}, "spec": whole}


def alone_on_node(name: str = "web") -> Json:
    term = {"topologyKey": HOST, "labelSelector": selector(name)}
    return {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}


STUCK_ROLLOUT = [service(), workload(replicas=3, affinity=alone_on_node())]
STUCK_DRAIN = [workload(replicas=1), budget(minAvailable=1)]
UNPROTECTED = [workload(), service()]


def saved(folder: Path, objects: list[Json], name: str = "shop.yaml") -> Path:
    (folder / name).write_text(yaml.safe_dump_all(objects, sort_keys=False))
    return folder / name


def kubeproof(*arguments: object, stdin: str | None = None) -> tuple[int, str]:
    done = CliRunner().invoke(cli, [*map(str, arguments)], input=stdin, catch_exceptions=False, standalone_mode=False)
    return done.return_value, done.stdout


def results(*arguments: object) -> list[Json]:
    return [json.loads(line) for line in kubeproof(*arguments, "--json")[1].splitlines()]


def explored(folder: Path, objects: list[Json], *options: object) -> list[Json]:
    """The results on three nodes in three zones, unless the options say otherwise."""
    return results("manifests", saved(folder, objects), "--jobs", 1, "--nodes", 3, *options)
