"""Workloads that differ only in their names are searched once, with the results of separate searches."""

from dataclasses import replace
from random import Random

import pytest

from kubeproof.conformance.manifests.model.world.traits import ALL
from kubeproof.conformance.manifests.planning import tasks, twins
from kubeproof.conformance.manifests.planning.exploration import Memory, explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.counterexamples import walk
from kubeproof.conformance.systems.kubernetes.objects.references import Ref
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.search.test_reductions import random_workload
from tests.sampling import sample

APART = ALL._replace(twins=False)
RECREATE = {"type": "Recreate"}


@pytest.fixture
def searched(monkeypatch):
    """The names of the workloads of each search."""
    names = []
    examine = tasks.examine

    def record(scope, *arguments):
        names.extend(workload.ref.name for workload in scope.group.workloads)
        return examine(scope, *arguments)

    monkeypatch.setattr(tasks, "examine", record)
    return names


def make_problem(*objects, cpu=16, **options):
    return Problem((*b.nodes(2, 2, cpu), b.priority_class("high", 9), *objects), **options)


def find(problem, event, reductions=ALL, **options):
    [outcome] = explore(problem, [event], reductions=reductions, effort=100_000, **options).outcomes
    return replace(outcome, seconds=0)


def summarize(outcome):
    violations = {(each.identity, each.workloads, each.needs_delay) for each in outcome.counterexamples}
    return outcome.properties, violations, {*outcome.outages}, {*outcome.losses}


def make_application(name, image="example", **spec):
    workload = b.workload(name, 2, **spec)
    workload["spec"]["template"]["spec"]["containers"][0] |= {"name": name, "image": f"{name}/{image}"}
    return [workload, b.service(name)]


@pytest.mark.parametrize(
    ("event", "spec"),
    [
        ("rollout", {"strategy": RECREATE, "pod": b.spread("web")}),
        ("drain", {"kind": "StatefulSet", "volumeClaimTemplates": [b.claim_template("fast")]}),
    ],
)
def test_each_twin_gets_its_own_counterexamples_from_one_search(event, spec, searched):
    objects = []
    for name in ("web", "a", "zebra"):
        own = spec | {"pod": b.spread(name)} if "pod" in spec else spec
        objects += [*make_application(name, **own), b.budget(name, minAvailable=2)]
    problem = make_problem(*objects)
    found = find(problem, event)
    assert searched == ["web"]
    assert {example.workloads[0].name for example in found.counterexamples} == {"web", "a", "zebra"}
    assert found == find(problem, event, APART)
    last = found.counterexamples[-1]
    keys = [step.key for step in last.steps]
    assert walk(problem, event, last.group, keys, last.violation.property, last.subject, detail=last.detail) == last


def select_first_pod(name):
    service = b.namespaced("Service", name, selector={"statefulset.kubernetes.io/pod-name": f"{name}-0"})
    return [b.workload(name, 2, "StatefulSet"), service]


def select_all_pods(name):
    return [b.workload(name, 2, "StatefulSet"), b.service(name)]


def single(name):
    return [b.workload(name, 1), b.service(name)]


UNEQUAL = {
    "an image that never gets ready": (make_problem(*make_application("a"), *make_application("b", "unready")), "rollout"),
    "an affinity to its own label": (
        make_problem(*make_application("a", pod=b.apart("absent")), *make_application("b", pod=b.apart("b"))),
        "rollout",
    ),
    "a name that is too long for a label": (make_problem(*select_all_pods("a"), *select_all_pods("b" * 60)), "install"),
    "a selector of one pod": (make_problem(*select_all_pods("a"), *select_first_pod("b")), "rollout"),
    "a Service that must survive": (
        make_problem(*single("a"), *single("b"), guarded=(("drain", Ref("Service", "default", "b")),)),
        "drain",
    ),
}


@pytest.mark.parametrize("difference", UNEQUAL)
def test_a_name_with_an_effect_is_a_difference(difference, monkeypatch):
    problem, event = UNEQUAL[difference]
    expected = summarize(find(problem, event, APART))
    assert summarize(find(problem, event)) == expected
    monkeypatch.setattr(twins, "describe_shape", lambda *_: "equal")
    assert (summarize(find(problem, event)) == expected) == bool(problem.guarded)


def test_another_problem_shares_a_search_only_if_the_capacity_is_the_same(searched):
    memory = Memory()
    only = [Ref("Deployment", "default", "a")]
    for other, cpu, searches in (
        (b.workload("b", 1, cpu=1), 16, 1),
        (b.workload("c", 1, cpu=1), 16, 1),
        (b.workload("b", 1, cpu=2), 16, 2),
        (b.workload("b", 1, cpu=1), 8, 3),
    ):
        find(make_problem(b.workload("a", 1, cpu=1), other, cpu=cpu), "install", only=only, memory=memory)
        assert len(searched) == searches


@pytest.mark.parametrize("seed", sample(range(60), range(3)))
def test_random_twins_have_the_results_of_their_own_searches(seed):
    random = Random(seed)
    replicas = random.choice([1, 2])
    objects = [value for name in "ba" for value in random_workload(Random(seed), name, replicas)]
    problem = make_problem(*objects, cpu=64, tells_causes=bool(seed % 2))
    event = random.choice(["rollout", "drain", "upgrade", "node_loss", "zone_loss"])
    assert summarize(find(problem, event)) == summarize(find(problem, event, APART))
