"""Each state of a random run of the unreduced reference, as an invariant sees it, is a state of the failover search.

Nobody chooses the fields: a seed draws a workload, what happens to it and a fault, and then some of the fields that change in its
runs. An invariant that reads these gets its search as on the command line. A difference must be repaired, or be declared in
`simplifications`, so that such an invariant is `unknown`.
"""

import json
from contextlib import suppress
from dataclasses import replace
from functools import cache, lru_cache, partial
from random import Random
from typing import NamedTuple

import pytest

from benchmarks.real_states.measures import find_measures
from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.failover_search.result import STATES_MAX, Expectations, read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import list_stated, load
from kubeproof.conformance.systems.kubernetes.failover_model.checks import conditions
from kubeproof.conformance.systems.kubernetes.failover_model.checks.observer import Observer, update_template
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import make_claim_template
from kubeproof.conformance.systems.kubernetes.failover_model.simplifications import (
    choose_fidelity,
    explain_omission,
    explain_undecidable,
)
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, parse_invariant_options
from kubeproof.conformance.systems.kubernetes.model.objects import DEFAULT
from kubeproof.conformance.systems.kubernetes.model.users import send
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.pods import is_active
from kubeproof.impl.release import Release
from tests.conformance.failover_search.files import write_objects
from tests.conformance.systems.kubernetes.failover_model.unreduced_cluster import RESOURCES, Cluster
from tests.sampling import sample

NAME = "shop"
LABELS = {"tier": NAME}
ACTIVITIES = (
    ("Deployment", "rollout"),
    ("StatefulSet", "rollout"),
    ("DaemonSet", "rollout"),
    ("Job", "run"),
    ("Deployment", "eviction"),
)
FAULTS = ("none", "crash", "pause", "partition", "etcd-leader")
MEASURES = 4


class Case(NamedTuple):
    objects: list
    activity: str
    release: Release
    settings: dict


def make_object(api_version, kind, spec):
    return {"apiVersion": api_version, "kind": kind, "metadata": {"name": NAME}, "spec": spec}


def draw_workload(random, kind, replicas):
    template = {"metadata": {"labels": LABELS}, "spec": {"containers": [{"name": "main", "image": "shop:1"}]}}
    if kind == "Job":
        template["spec"]["restartPolicy"] = "Never"
        spec = {"parallelism": replicas, "completions": 2, "completionMode": random.choice(("Indexed", "NonIndexed"))}
        return make_object("batch/v1", kind, spec | {"template": template})
    spec = {"selector": {"matchLabels": LABELS}, "template": template}
    limits = {"rollingUpdate": random.choice(({"maxSurge": 1, "maxUnavailable": 0}, {"maxSurge": 0, "maxUnavailable": 1}))}
    if kind == "Deployment":
        spec |= {"replicas": replicas, "strategy": random.choice((limits, {"type": "Recreate"}))}
    elif kind == "StatefulSet":
        spec |= {"replicas": replicas, "serviceName": NAME, "podManagementPolicy": random.choice(("OrderedReady", "Parallel"))}
        spec |= random.choice(({}, {"volumeClaimTemplates": [make_claim_template("data")]}))
    else:
        spec["updateStrategy"] = limits
    return make_object("apps/v1", kind, spec)


def draw_case(seed):
    """Consecutive seeds take the activities in turn. No case has all events and delays, which keeps its search small."""
    random = Random(seed)
    kind, activity = ACTIVITIES[seed % len(ACTIVITIES)]
    settings = {"fault": random.choice(FAULTS), "delays": 1, "replicas": 1, "deletions": 0, "scalings": 0}
    extras = [{"replicas": 2}, {"deletions": 1}, *[{"scalings": 1}] * (kind in ("Deployment", "StatefulSet"))]
    if activity == "eviction":
        settings |= {"replicas": 2, "deletions": 1} | random.choice(({"fault": "none"}, {"delays": 0}))
    elif kind != "Deployment":
        settings |= random.choice(extras)
    elif random.random() < 0.5:
        settings |= random.choice(extras) | {"delays": 0}
    objects = [draw_workload(random, kind, settings["replicas"])]
    if activity == "eviction":
        objects.append(
            make_object("policy/v1", "PodDisruptionBudget", {"maxUnavailable": 1, "selector": {"matchLabels": LABELS}})
        )
    if random.random() < 0.5:
        objects.append(make_object("v1", "Service", {"selector": LABELS, "ports": [{"port": 80}]}))
    return Case(objects, activity, random.choice((Release.V1_34, Release.V1_36)), settings)


def remove_pod(cluster, random, *, evicts):
    pods = [pod for pod in cluster.list_objects(PODS).values() if is_active(pod)]
    if not pods:
        return False
    name = random.choice(pods)["metadata"]["name"]
    eviction = {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": name}}
    path = PODS.path(DEFAULT, name)
    return cluster.send((send("POST", f"{path}/eviction", eviction) if evicts else send("DELETE", path)).to_request()).code < 300


def record_run(case, random):
    """Return the stored objects after each write."""
    workload = case.objects[0]
    cluster = Cluster(case.release, case.settings["replicas"] if workload["kind"] == "DaemonSet" else 2, random)
    for value in reversed(case.objects):
        cluster.create(value)
    if case.activity != "run":
        cluster.run()

    def patch(spec):
        return cluster.send(send("PATCH", RESOURCES[workload["kind"]].path(DEFAULT, NAME), {"spec": spec}).to_request())

    operations = [partial(remove_pod, cluster, random, evicts=case.activity == "eviction")] * case.settings["deletions"]
    operations += [partial(patch, {"replicas": case.settings["replicas"] + random.choice((-1, 1))})] * case.settings["scalings"]
    if case.activity == "rollout":
        operations.append(partial(patch, {"template": update_template(workload["spec"]["template"])}))
    if case.settings["fault"] == "node":
        operations.append(lambda: random.random() < 0.4 and cluster.lose_node())
    random.shuffle(operations)
    cluster.states = [cluster.take_snapshot()]
    cluster.fault = None if case.settings["fault"] in ("none", "node") else case.settings["fault"]
    cluster.delays = case.settings["delays"]
    cluster.run(operations)
    return cluster.states


def make_invariant(measures):
    """Return a true invariant that reads the fields of some measures."""
    (invariant,) = parse_invariant_options([f"mined={' + '.join(measure.expression for measure in measures)} >= 0"], ())
    return invariant.resolve(READABLE)


class AllFound(Exception):
    pass


def search(case, measures, wanted, folder):
    """Return the `wanted` values of some measures that no state has in the search which an invariant about them gets."""
    settings = [f"{name}={value}" for name, value in case.settings.items()]
    settings += [f"workload={case.activity}", f"release={case.release.value}"]
    scenario = load("failover", settings, files=[write_objects(folder / "app.yaml", *case.objects)])
    expected = Expectations([make_invariant(measures)])
    _, plan = read_plan("failover", scenario, list_stated("failover", settings), expected, Limits())
    assert not plan.account.gaps
    model = plan.searches[0].scenarios[-1].model()
    observer = Observer(model.system.settings.workload.given, model.system.settings.fidelity)
    kinds = make_invariant(measures).kinds
    collections = {kind.plural for kind in kinds}
    missing = set(wanted)

    @cache
    def visit(items):
        view = observer.observe(items)
        missing.discard(measure_state(measures, [value for kind in {*kinds} for value in view.objects(kind)]))

    def visit_state(state):
        visit(tuple(item for item in state.items if item.collection in collections))
        if not missing:
            raise AllFound
        return True

    with suppress(AllFound):
        WholeExploration(replace(model, always=(Property("visit", "", visit_state),)), Limits(), require_small).run()
    return missing


def require_small(exploration):
    assert exploration.statistics.distinct <= STATES_MAX, "the search has not found all states of the reference within its limit"


def can_hold(measure):
    invariant = make_invariant([measure])
    return not explain_undecidable(invariant) and not explain_omission(invariant)


def measure_state(measures, objects):
    return tuple(measure.compute(objects) for measure in measures)


@lru_cache(maxsize=1)
def record_case(seed, runs, **settings):
    """Return a case, the states of some of its runs, and their measures in a random order."""
    case = draw_case(seed)
    case.settings.update(settings)
    random = Random(seed)
    states = [state for _ in range(runs) for state in record_run(case, random)]
    measures = find_measures(states, json.dumps([case.objects, "shop:2"]))
    random.shuffle(measures)
    return case, states, measures


def find_missing(seed, folder, fields=(), runs=6, **settings):
    """Return some measures, and their values in the states of the reference that the search lacks."""
    case, states, measures = record_case(seed, runs, **settings)
    # These have a generated name as a key, which no invariant can know.
    measures = [measure for measure in measures if ".disruptedPods." not in measure.field]
    # The search shows further healthy nodes, so only what a failure adds can be compared.
    measures = [measure for measure in measures if not (measure.field.startswith("nodes") and measure.compute(states[0]))]
    if fields:
        chosen = [measure for measure in measures if measure.field in fields]
    else:
        # Most fields are those of pods. Half of the measures are about other kinds, so that their statuses get their turn.
        decidable = [*filter(can_hold, measures)]
        of_pods = [measure for measure in decidable if measure.field.startswith("pods")]
        chosen = of_pods[: MEASURES // 2] + [measure for measure in decidable if measure not in of_pods][: MEASURES // 2]
    observed = {measure_state(chosen, state) for state in states}
    assert len(observed) > 1
    return [measure.expression for measure in chosen], search(case, chosen, observed, folder)


@pytest.mark.parametrize(
    ("seed", "runs"), [*[(seed, 3) for seed in range(5)], *[pytest.param(seed, 6, marks=pytest.mark.slow) for seed in range(25)]]
)
def test_each_state_of_the_reference_is_a_state_of_the_search(seed, runs, tmp_path):
    expressions, missing = find_missing(seed, tmp_path, runs=runs)
    assert not missing, f"{draw_case(seed).settings}: {expressions}"


def test_so_is_each_state_after_a_binding_without_a_response(tmp_path):
    fields = ("pods", "pods.spec.nodeName", "pods.status.phase", "pods.status.conditions.PodScheduled.status")
    expressions, missing = find_missing(1, tmp_path, fields, fault="apiserver", scalings=0)
    assert not missing, expressions


@pytest.mark.long
@pytest.mark.parametrize("seed", sample(range(4), [1]))
def test_so_is_each_state_after_the_loss_of_a_node(seed, tmp_path):
    fields = (
        "pods",
        "pods.metadata.deletionTimestamp",
        "pods.status.conditions.Ready.status",
        "nodes.status.conditions.Ready.status",
    )
    expressions, missing = find_missing(seed, tmp_path, fields, fault="node", delays=0, deletions=0, scalings=0)
    assert any("nodes" in expression for expression in expressions)
    assert not missing, expressions


@pytest.mark.parametrize(
    ("omission", "fields"),
    [
        ({"fields": frozenset()}, ("daemonsets.status.updatedNumberScheduled", "pods")),
        ({"has_phases": False, "has_pod_details": False}, ("pods.status.phase", "pods.status.conditions.Ready.status")),
    ],
    ids=["statuses", "phases"],
)
def test_a_planted_omission_is_found(omission, fields, tmp_path, monkeypatch):
    assert not find_missing(2, tmp_path, fields)[1]
    monkeypatch.setattr(conditions, "choose_fidelity", lambda invariants: choose_fidelity(invariants)._replace(**omission))
    assert find_missing(2, tmp_path, fields)[1]
