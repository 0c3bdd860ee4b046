"""Reads the files of plans/."""

import json
from collections.abc import Mapping, Sequence
from pathlib import Path
from typing import NamedTuple
from urllib.parse import parse_qsl

import yaml

from kubeproof.conformance import conform
from kubeproof.conformance.conform.real_replay.client import JSON
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.conformance.operators.plan import parse_plan
from kubeproof.conformance.systems.kubernetes.logs.policy import AUDIT_POLICY
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.client.requests import Object

FOLDER = Path(__file__).with_name("plans")
PLANS_OF_CONFORM = Path(conform.__file__).with_name("plans")


class Silence(NamedTuple):
    """A step that cuts off the machine of a node."""

    node: str


class CloudChange(NamedTuple):
    """A step that sets the instances of the simulated cloud, or the calls that it refuses."""

    given: Object


class Race(NamedTuple):
    """A step that sends a deletion, and another request while the API server waits for a webhook about the first."""

    deletion: Request
    overtaking: Request


class Held(NamedTuple):
    """The requests that wait at a webhook: the end of a user name, and an operation and a resource as admission names them."""

    sender: str
    operation: str
    resource: str


class Delay(NamedTuple):
    """A step that holds the write which a controller sends `after` some steps, and takes further ones `meanwhile`."""

    held: Held
    after: Sequence[Step | Request]
    meanwhile: Sequence[Step | Request]


class Scenario(NamedTuple):
    """What is done to the cluster, and which events are kept."""

    name: str
    nodes: int
    steps: Sequence[Step | Request | Silence | CloudChange | Race | Delay]
    logged: Sequence[str]
    has_reads: bool
    bodies: Sequence[str]
    flags: Mapping[str, object]
    watched: str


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
    return Scenario(
        name,
        given.get("nodes", 0),
        steps,
        given["logged"],
        given.get("reads", False),
        given.get("bodies", ()),
        given.get("flags", {}),
        given.get("watched", ""),
    )


def make_policy(scenarios: Sequence[Scenario]) -> str:
    """Return the recommended audit policy, with the further bodies that some scenarios need."""
    policy = yaml.safe_load(AUDIT_POLICY)
    policy["rules"][:0] = [
        {"level": "RequestResponse", "namespaces": [scenario.name], "resources": [{"resources": scenario.bodies}]}
        for scenario in scenarios
        if scenario.bodies
    ]
    return json.dumps(policy)


def _read_step(name: str, entry: Object) -> Step | Request | Silence | CloudChange | Race | Delay:
    if given := entry.get("cloud"):
        return CloudChange(given)
    if node := entry.get("silence"):
        return Silence(node)
    if requests := entry.get("race"):
        return Race(*map(_read_request, requests))
    if given := entry.get("delay"):
        after, meanwhile = ([_read_plain_step(name, each) for each in given[key]] for key in ("after", "meanwhile"))
        return Delay(Held(**given["of"]), after, meanwhile)
    return _read_plain_step(name, entry)


def _read_plain_step(name: str, entry: Object) -> Step | Request:
    if request := entry.get("request"):
        return _read_request(request)
    [step] = parse_plan({"steps": [entry]}, name).steps
    return step


def _read_request(given: Object) -> Request:
    path, _, query = given["path"].partition("?")
    body = json.dumps(given["body"]).encode() if "body" in given else b""
    return Request(given["method"], path, dict(parse_qsl(query)), {"content-type": given.get("content_type", JSON)}, body)
