"""Counts the nodes or zones that a workload needs because its pods exclude each other.

The invented cluster has spare nodes, so a rollout may finish there that never does in the user's.
"""

from collections.abc import Iterator, Mapping, Sequence
from typing import NamedTuple

from kubeproof.conformance.manifests.model.cluster.inventory import find_autoscaler_limits
from kubeproof.conformance.manifests.outcomes import Exploration
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.reading.left_out import list_event_names
from kubeproof.conformance.systems.kubernetes.inputs.applying.nodes import collect_host_ports
from kubeproof.conformance.systems.kubernetes.inputs.decoding.fields import get_field
from kubeproof.conformance.systems.kubernetes.objects.fields import HOSTNAME, REQUIRED, ZONE
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref, make_ref
from kubeproof.impl.controllers.rollout import Rollout
from kubeproof.impl.scheduler.framework import PodInfo
from kubeproof.impl.scheduler.plugins.affinity_terms import affinity_of

UNITS = {HOSTNAME: "node", ZONE: "zone"}


class Demand(NamedTuple):
    """The fewest nodes or zones with which the pods of a workload can run, or be rolled out."""

    workload: Ref
    number: int
    unit: str
    rule: str
    """The field by which the pods exclude each other."""
    has_surge: bool

    def state(self, *, is_configured: bool) -> str:
        """Return the demand in a few words, with the setting that checks a smaller cluster."""
        subject = f"the rollout of {self.workload.name}" if self.has_surge else self.workload.name
        setting = f"`{self.unit}s` in kubeproof.toml" if is_configured else f"--{self.unit}s"
        return f"{subject} needs {self.number} {self.unit}s ({setting})"

    def explain(self) -> str:
        """Return the demand with its reason."""
        text = f"{self.workload} has at least {self.number} {self.unit}s: its {self.rule} allows one pod per {self.unit}"
        return f"{text}, and its rollout starts a new pod before it stops an old one" if self.has_surge else text


def list_met_demands(problem: Problem, exploration: Exploration) -> list[Demand]:
    """Return the demands that the nodes of a problem meet, the largest first. The others are violations."""
    explored = {ref for group in exploration.groups for ref in group}
    rolls_out = any("rollout" in list_event_names(outcome.event) for outcome in exploration.outcomes)
    labels = [value["metadata"]["labels"] for value in problem.objects if value["kind"] == "Node"]
    present = {unit: len({each.get(key) for each in labels}) for key, unit in UNITS.items()}
    deployed = problem.objects if problem.old is None else problem.old
    replaced = {make_ref(value): value for value in deployed} if rolls_out else {}
    demands = [each for each in _list_demands(problem.objects, replaced) if each.workload in explored]
    return sorted((each for each in demands if 1 < each.number <= present[each.unit]), key=lambda each: -each.number)


def _list_demands(objects: Sequence[Json], replaced: Mapping[Ref, Json]) -> Iterator[Demand]:
    """A rollout needs a further node or zone only if the new pods exclude those of the version that is `replaced`."""
    limits = find_autoscaler_limits(objects)
    for value in objects:
        if value["kind"] not in ("Deployment", "StatefulSet") or value["apiVersion"] != "apps/v1":
            continue
        ref = make_ref(value)
        replicas = value["spec"].get("replicas", 1)
        if ref in limits:
            replicas = min(max(replicas, limits[ref][0]), limits[ref][1])
        rollout = Rollout({"spec": value["spec"] | {"replicas": replicas}}, None, ())
        must_surge = ref in replaced and ref.kind == "Deployment" and not (rollout.recreates or rollout.max_unavailable)
        pod = _make_pod(ref, value)
        old_pod = _make_pod(ref, replaced[ref]) if must_surge else pod
        if ports := collect_host_ports(pod):
            has_surge = must_surge and not ports.isdisjoint(collect_host_ports(old_pod))
            yield Demand(ref, replicas + has_surge, "node", "hostPort", has_surge)
        written = get_field(pod.spec, ("affinity", "podAntiAffinity", REQUIRED)) or ()
        for term, fields in zip(affinity_of(pod).required_anti, written, strict=False):
            if term.key in UNITS and term.selects(pod) and not fields.get("mismatchLabelKeys"):
                has_surge = must_surge and term.selects(old_pod) and not fields.get("matchLabelKeys")
                yield Demand(ref, replicas + has_surge, UNITS[term.key], "podAntiAffinity", has_surge)


def _make_pod(ref: Ref, workload: Json) -> PodInfo:
    template = workload["spec"]["template"]
    return PodInfo(template | {"metadata": template["metadata"] | {"name": ref.name, "namespace": ref.namespace}})
