"""Draws what happens in a run, and names the search that must cover it."""

from random import Random
from typing import NamedTuple

from kubeproof.impl.client.requests import Object

NAME = "web"
ZONES = {"node-1": "a", "node-2": "b"}
CONTROL_PLANE = {
    "zones": {"a": {"control-plane": 1, "workers": 1}, "b": {"control-plane": 1, "workers": 1}, "c": {"control-plane": 1}},
    "endpoint": {"kind": "balancer"},
}
"""The description of a cluster with the same workers, for the search of failovers."""
NO_FAULT = "none"


class Case(NamedTuple):
    """A kind of workload, and what happens to it."""

    command: str
    kind: str
    activity: str
    """`rollout`, `drain`, `run` for a Job, or `nothing` if only the fault happens."""
    fault: str = NO_FAULT


CASES = (
    Case("manifests", "Deployment", "rollout"),
    Case("manifests", "Deployment", "nothing", "node_loss"),
    Case("failover", "Deployment", "rollout"),
    Case("failover", "Deployment", "rollout", "crash"),
    Case("manifests", "StatefulSet", "rollout"),
    Case("manifests", "StatefulSet", "nothing", "node_loss"),
    Case("failover", "Job", "run"),
    Case("failover", "Job", "run", "crash"),
    Case("manifests", "DaemonSet", "rollout"),
    Case("manifests", "Deployment", "rollout", "crash"),
    Case("failover", "StatefulSet", "rollout"),
    Case("failover", "StatefulSet", "rollout", "pause"),
    Case("manifests", "Deployment", "drain"),
    Case("manifests", "DaemonSet", "nothing", "node_loss"),
    Case("failover", "DaemonSet", "rollout"),
    Case("failover", "Deployment", "rollout", "pause"),
    Case("manifests", "StatefulSet", "drain"),
    Case("manifests", "StatefulSet", "rollout", "crash"),
    Case("manifests", "Deployment", "rollout"),
    Case("failover", "DaemonSet", "rollout", "crash"),
)
"""Consecutive seeds take these in turn, so every second run has a fault."""


class Plan(NamedTuple):
    """A case, with the `objects` that a user would write for it. The workload comes first."""

    case: Case
    objects: list[Object]
    replicas: int
    writes_before_fault: int
    """How many changes of objects pass between the start of the activity and the loss of the leader."""

    def list_arguments(self, objects_file: str, control_plane_file: str) -> list[str]:
        """Return the arguments of the command whose search must reach each state of this plan."""
        command, _, activity, fault = self.case
        if command == "manifests":
            event = "+".join(name for name in (activity, fault) if name not in ("nothing", NO_FAULT))
            return [command, objects_file, "--event", event, "--nodes", str(len(ZONES)), "--zones", str(len(ZONES))]
        settings = [f"fault={fault}", f"workload={activity}", f"replicas={self.replicas}", "deletions=0"]
        return [command, control_plane_file, objects_file, "--search", "--set", *settings]


def draw_plan(seed: int) -> Plan:
    """Return the plan of a seed."""
    random = Random(seed)
    case = CASES[(seed - 1) % len(CASES)]
    replicas = random.choice((2, 3) if case.command == "manifests" else (1, 2))
    if case.kind == "DaemonSet":
        replicas = len(ZONES)
    labels = {"app": NAME}
    template = {"metadata": {"labels": labels}, "spec": {"containers": [{"name": NAME, "image": f"{NAME}:1"}]}}
    objects = [_draw_workload(random, case.kind, replicas, template)]
    if case.activity == "drain" or (case.command == "manifests" and case.kind != "DaemonSet" and random.random() < 0.5):
        objects.append(
            _make_object("policy/v1", "PodDisruptionBudget", {"maxUnavailable": 1, "selector": {"matchLabels": labels}})
        )
    return Plan(case, objects, replicas, random.randint(2, 8))


def _draw_workload(random: Random, kind: str, replicas: int, template: Object) -> Object:
    if kind == "Job":
        template = template | {"spec": template["spec"] | {"restartPolicy": "Never"}}
        spec: Object = {
            "parallelism": replicas,
            "completions": replicas,
            "completionMode": random.choice(("Indexed", "NonIndexed")),
        }
        return _make_object("batch/v1", kind, spec | {"template": template})
    spec = {"selector": {"matchLabels": template["metadata"]["labels"]}, "template": template}
    limits = random.choice(({"maxSurge": 1, "maxUnavailable": 0}, {"maxSurge": 0, "maxUnavailable": 1}))
    if kind == "Deployment":
        spec |= {"replicas": replicas, "strategy": random.choice(({"rollingUpdate": limits}, {}, {"type": "Recreate"}))}
    elif kind == "StatefulSet":
        spec |= {"replicas": replicas, "serviceName": NAME, "podManagementPolicy": random.choice(("OrderedReady", "Parallel"))}
    else:
        spec |= {"updateStrategy": {"rollingUpdate": limits}}
    return _make_object("apps/v1", kind, spec)


def _make_object(api_version: str, kind: str, spec: Object) -> Object:
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": NAME}, "spec": spec}
