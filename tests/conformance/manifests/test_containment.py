"""Each state of a run of the whole reference, as an invariant can see it, is a state of the search that this invariant gets.

A seed draws a workload with its Service, budget and volumes, an event, and some fields. The reference runs the event under
several random schedules (`reference_runs.py`). The search is that of an invariant which reads just these fields.
"""

import json
from collections.abc import Iterator, Sequence
from random import Random
from typing import Any, NamedTuple

import pytest

from kubeproof.conformance.manifests.model.detail import add_controller_reads, find_detail
from kubeproof.conformance.manifests.model.state import State
from kubeproof.conformance.manifests.model.world import world as world_module
from kubeproof.conformance.manifests.model.world.world import Cluster, Scope, World
from kubeproof.conformance.manifests.planning.effort import Effort
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.blind_spots import find_blind_spot
from kubeproof.conformance.manifests.search.observation import Observation
from kubeproof.conformance.manifests.search.search import Search
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.objects.references import Json
from kubeproof.impl.release import Release
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.reference_runs import ReferenceRun, Snapshot
from tests.sampling import sample

KINDS = ("Deployment", "StatefulSet", "DaemonSet", "Job")
EVENTS = {
    "Deployment": ("rollout", "rollout", "scale", "drain", "node_loss", "rollout+drain", "rollout+failover"),
    "StatefulSet": ("rollout", "scale", "drain", "node_loss", "rollout+drain", "rollout+failover"),
    "DaemonSet": ("rollout", "node_loss", "rollout+node_loss", "rollout+failover"),
    "Job": ("drain", "node_loss", "drain+failover"),
}
CONDITIONS = "status.conditions[type,status,reason]"
OF_PODS = (
    *("status.phase", "metadata.deletionTimestamp?", "spec.nodeName?", "spec.containers[image]", "metadata.finalizers"),
    *(
        CONDITIONS,
        "status.containerStatuses[ready,started]",
        "status.podIP?",
        "status.startTime?",
        "metadata.generation",
        "metadata.deletionGracePeriodSeconds",
    ),
)
OF_SETS = ("metadata.generation", "spec.replicas", "status.observedGeneration", "status.replicas", "status.readyReplicas")
FIELDS = {
    "pods": OF_PODS,
    "nodes": ("spec.unschedulable", "spec.taints[key,effect]", CONDITIONS),
    "deployments": (
        *(*OF_SETS, CONDITIONS, "metadata.annotations", "status.availableReplicas", "status.updatedReplicas"),
        *("status.unavailableReplicas", "status.terminatingReplicas"),
    ),
    "replicasets": (*OF_SETS, "metadata.annotations", "status.availableReplicas", "status.terminatingReplicas"),
    "statefulsets": (*OF_SETS, "status.availableReplicas", "status.currentReplicas", "status.updatedReplicas"),
    "daemonsets": (
        *("metadata.generation", "status.observedGeneration", "status.numberReady"),
        *("status.numberAvailable", "status.numberUnavailable", "status.currentNumberScheduled"),
        *("status.desiredNumberScheduled", "status.updatedNumberScheduled", "status.numberMisscheduled"),
    ),
    "jobs": (
        *("status.active", "status.ready", "status.terminating", "status.succeeded", "status.failed", CONDITIONS),
        *("status.uncountedTerminatedPods.succeeded?", "status.uncountedTerminatedPods.failed?", "status.completionTime?"),
    ),
    "poddisruptionbudgets": (
        *("status.disruptionsAllowed", "status.currentHealthy", "status.desiredHealthy", "status.expectedPods"),
        *("status.disruptedPods?", CONDITIONS),
    ),
}
"""A field with `?` is only tested for presence. Of a list, only the parts in brackets are read."""
RUNS = 3
STATES_MAX = 10_000


class Case(NamedTuple):
    objects: list[Json]
    event: str
    release: Release
    fields: list[tuple[str, str]]


class TooLarge(Exception):
    pass


def draw_workload(random: Random, kind: str) -> list[Json]:
    expiring = {"key": "node.kubernetes.io/unreachable", "operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 5}
    container: Json = {"name": "main", "image": "done:1" if kind == "Job" else "example:1"}
    if random.random() < 0.3:
        container["readinessProbe"] = {"tcpSocket": {"port": 80}, "initialDelaySeconds": 1}
    pod = {"containers": [container], "tolerations": [] if kind == "DaemonSet" else [expiring]}
    if kind == "Job":
        spec = {"parallelism": random.choice([1, 2]), "completions": random.choice([1, 2])}
        spec |= random.choice([{}, {"completionMode": "Indexed"}, {"podReplacementPolicy": "Failed"}, {"backoffLimit": 0}])
        template = {"metadata": {"labels": {"app": "web"}}, "spec": pod | {"restartPolicy": "Never"}}
        return [b.namespaced("Job", "web", template=template, **spec)]
    specs: dict[str, list[Json]] = {
        "Deployment": [{"strategy": each} for each in (b.rolling(1, 0), b.rolling(0, 1), b.rolling(1, 1), {"type": "Recreate"})],
        "StatefulSet": [{}, {"podManagementPolicy": "Parallel"}, {"volumeClaimTemplates": [b.claim_template("shared")]}],
        "DaemonSet": [{}, {"updateStrategy": b.rolling(1, 0)}],
    }
    spec = random.choice(specs[kind]) | random.choice([{}, {}, {"minReadySeconds": 1}])
    pod |= random.choice([{}, {}, b.apart("web")]) if kind != "DaemonSet" else {}
    service = b.namespaced("Service", "web", selector={"app": "web"}, ports=[{"port": 80}])
    budgets = random.choice([[], [b.budget("web", minAvailable=1)], [b.budget("web", maxUnavailable=1)]])
    volumes = list_volumes() if "volumeClaimTemplates" in spec else []
    return [
        *volumes,
        b.workload("web", random.choice([1, 2, 2]), kind, pod=pod, **spec),
        service,
        *budgets * (kind != "DaemonSet"),
    ]


def list_volumes() -> list[Json]:
    class_ = {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
    spec = {"capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"], "storageClassName": "shared"}
    spec["nfs"] = {"server": "files", "path": "/"}
    return [
        {"apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "metadata": {"name": "shared"}} | class_,
        *[{"apiVersion": "v1", "kind": "PersistentVolume", "metadata": {"name": f"v{each}"}, "spec": spec} for each in range(3)],
    ]


def draw_case(seed: int) -> Case:
    random = Random(seed)
    kind = KINDS[seed % len(KINDS)]
    event = random.choice(EVENTS[kind])
    objects = [*b.nodes(2, 2), *draw_workload(random, kind)]
    if event == "scale":
        objects.append(b.autoscaler("web", 1, 3))
        objects[-1]["spec"]["scaleTargetRef"]["kind"] = kind
    others = ["pods", "pods", f"{kind.lower()}s", *["replicasets"] * 2 * (kind == "Deployment")]
    others += ["nodes"] * ("drain" in event or "node_loss" in event)
    others += ["poddisruptionbudgets"] * 2 * any(value["kind"] == "PodDisruptionBudget" for value in objects)
    resources = [f"{kind.lower()}s", "pods", *random.choices(others, k=2)]
    fields = [*dict.fromkeys([(resource, random.choice(FIELDS[resource])) for resource in resources])]
    return Case(objects, event, Release(random.choice(["1.34", "1.36"])), random.sample(fields, len(fields)))


def write_invariant(fields: Sequence[tuple[str, str]]) -> Invariant:
    clauses = []
    for resource, field in fields:
        path, _, parts = field.rstrip("?]").partition("[")
        access = "o.?" + path.replace(".", ".?")
        if parts:
            test = f"{access}.orValue([]).all(e, [{', '.join(f'e.?{part}' for part in parts.split(','))}] != [])"
        else:
            test = f"{access}.hasValue()" if field.endswith("?") else f"[{access}] != []"
        # With `all`, a test that some pods pass by its form would let the search omit these pods.
        clauses.append(f'objects("{resource}").map(o, {test}).size() >= 0')
    return Invariant("reader", " || ".join(clauses)).resolve()


def read_field(value: Any, field: str) -> Any:
    path, _, parts = field.rstrip("?]").partition("[")
    for name in path.split("."):
        value = None if value is None else value.get(name)
    if parts:
        return sorted([[str(item.get(part)) for part in parts.split(",")] for item in value or ()])
    return value is not None if field.endswith("?") else value


def observe(list_objects, fields: Sequence[tuple[str, str]]) -> str:
    """Return the values of some fields for all objects, whose order and names are left out."""
    seen: dict[str, list[str]] = {}
    for resource in sorted({resource for resource, _ in fields}):
        own = [field for other, field in fields if other == resource]
        values = [{field: read_field(value, field) for field in own} for value in list_objects(resource)]
        seen[resource] = sorted([json.dumps(value, sort_keys=True) for value in values])
    return repr(seen)


def generate_states(search: Search) -> Iterator[State]:
    """Yield all states of the event, which start where the installation has converged."""
    firsts = [search.first]
    for stage, moves in enumerate(search.moves):
        states = [search.judge.start_stage(state, search.stages[stage]) for state in firsts] if stage else firsts
        known = {*states}
        firsts = []
        while states:
            state = states.pop()
            if stage:
                yield state
            successors = dict.fromkeys([search.world.topology.canonicalize(move.state) for move in moves.list_necessary(state)])
            firsts += [] if successors else [state]
            states += [successor for successor in successors if successor not in known]
            known.update(successors)
            if len(known) > STATES_MAX:
                raise TooLarge


def find_missing(case: Case, snapshots: Sequence[Snapshot]) -> list[str]:
    """Return what the reference has shown and the search lacks. If that is too large, it gets fewer fields."""
    invariant = write_invariant(case.fields)
    cluster = Cluster(Problem(tuple(case.objects), invariants=(invariant,), scores="any", release=case.release))
    workloads = cluster.inventory.workloads
    scope = Scope(cluster, workloads, case.event, [invariant], add_controller_reads(find_detail([invariant]), workloads))
    assert find_blind_spot(scope, invariant) is None
    search = Search(World(scope, Effort(Limits()), depth=10))
    missing = dict.fromkeys([observe(snapshot.get, case.fields) for snapshot in snapshots])
    try:
        for state in generate_states(search):
            observation = Observation(search.world, search.reconciling, state)
            missing.pop(observe(observation.list_objects, case.fields), None)
            if not missing:
                break
    except TooLarge:
        assert len(case.fields) > 1, f"a state of the reference is not among the first {STATES_MAX} of the search"
        return find_missing(case._replace(fields=case.fields[:-1]), snapshots)
    return [*missing]


def record(case: Case, seed: int) -> list[Snapshot]:
    runs = [ReferenceRun(case.objects, case.release, Random(f"{seed} {number}")) for number in range(RUNS)]
    snapshots = [snapshot for run in runs for snapshot in run.run(case.event)]
    assert len(snapshots) > RUNS
    return snapshots


SEEDS = [seed for seed in range(130) if seed != 84]
"""Seed 84 is undecided: even with one field, its search is too large to finish."""


@pytest.mark.parametrize("seed", sample(SEEDS, (*range(1, 5), 58, 87)))
def test_each_state_of_the_reference_is_a_state_of_the_search(seed: int) -> None:
    case = draw_case(seed)
    assert find_missing(case, record(case, seed)) == [], (case.event, case.fields)


@pytest.mark.parametrize(
    ("omitted", "kind", "fields"),
    [
        ("has_phases", "Deployment", [("pods", "status.phase")]),
        ("has_readiness", "StatefulSet", [("pods", "metadata.deletionTimestamp?"), ("pods", CONDITIONS)]),
        ("is_stepwise", "Deployment", [("pods", "status.phase"), ("deployments", "status.updatedReplicas")]),
    ],
)
def test_a_planted_omission_is_found(monkeypatch, omitted: str, kind: str, fields: list[tuple[str, str]]) -> None:
    workload = b.workload("web", 2, kind, pod={"containers": [{"name": "main", "image": "example:1"}]})
    case = Case([*b.nodes(2, 2), workload], "rollout", Release("1.34"), fields)
    snapshots = record(case, 0)
    assert find_missing(case, snapshots) == []
    find_course = world_module.find_course
    monkeypatch.setattr(
        world_module, "find_course", lambda *given, **named: find_course(*given, **named)._replace(**{omitted: False})
    )
    assert find_missing(case, snapshots)
