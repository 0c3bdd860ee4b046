"""Reads the files of plans/."""

from __future__ import annotations

import json
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple
from urllib.parse import parse_qsl

import yaml

from kubeproof.conformance import conform
from kubeproof.conformance.conform.real.client import JSON
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import parse_plan
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import Object

FOLDER = Path(__file__).with_name("plans")
PLANS_OF_CONFORM = Path(conform.__file__).with_name("plans")


class Scenario(NamedTuple):
    """What is done to the cluster, and which events are kept."""

    name: str
    nodes: int
    steps: Sequence[Step | Request]
    logged: Sequence[str]
    has_reads: bool


def list_names() -> list[str]:
    """Return the names of all scenarios."""
    return sorted(path.stem for path in FOLDER.glob("*.yaml"))


def load_scenario(name: str) -> Scenario:
    """Return the scenario of this name. Raises InvalidInput."""
    given = yaml.safe_load((FOLDER / f"{name}.yaml").read_text())
    if "plan" in given:
        given = yaml.safe_load((PLANS_OF_CONFORM / f"{given['plan']}.yaml").read_text()) | given
    entries = [*({"apply": value} for value in given.get("setup", ())), *given["steps"]]
    steps = [_read_step(name, entry) for entry in entries]
    return Scenario(name, given.get("nodes", 0), steps, given["logged"], given.get("reads", False))


def _read_step(name: str, entry: Object) -> Step | Request:
    if request := entry.get("request"):
        path, _, query = request["path"].partition("?")
        body = json.dumps(request["body"]).encode() if "body" in request else b""
        return Request(request["method"], path, dict(parse_qsl(query)), {"content-type": request.get("content_type", JSON)}, body)
    [step] = parse_plan({"steps": [entry]}, name).steps
    return step
