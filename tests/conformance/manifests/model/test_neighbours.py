"""Built-in properties and invariants agree on what a Job, or a pod with a higher priority, does to another workload."""

from itertools import product

import pytest
import yaml

from kubeproof.conformance.manifests.model.world.traits import ALL, Traits
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.examination import FIRST_EFFORT
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from tests.commands import run
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.test_alarms import make_job
from tests.conformance.manifests.test_simplifications import MAIN, decide
from tests.sampling import sample

pytestmark = pytest.mark.long
HIGH = {"priorityClassName": "high"}
LARGE = {"containers": [MAIN | {"resources": {"requests": {"cpu": "16"}}}]}


def make_other_job(pod=()):
    job = make_job(pod)
    job["spec"]["template"]["metadata"]["labels"] = {"app": "batch"}
    return job


def ask_twice(objects, event, **options):
    """Return the outcome of an event, in which `available` and the invariant `rule` say the same of `web`."""
    rule = Invariant("rule", "readyPods.size() >= 1", resources=("deployments", "statefulsets")).resolve()
    objects = (*objects, b.service("web"), b.priority_class("high", 10))
    return decide(Problem(objects, invariants=(rule,), single_replicas=True, **options), event)


@pytest.mark.parametrize(("required", "verdict"), [(1, "violated"), (2, "holds")])
def test_a_running_job_counts_in_a_shared_budget(required, verdict):
    budget = b.namespaced("PodDisruptionBudget", "all", selector={}, minAvailable=required)
    found = ask_twice([*b.nodes(2, 2), b.workload("web", 2), make_other_job(), budget], "drain", scores="any").properties
    assert found["available"] == found["rule"] == verdict


@pytest.mark.parametrize(("priority", "verdict"), [(HIGH, "violated"), ({}, "holds")])
def test_a_job_may_preempt_the_last_pod(priority, verdict):
    found = ask_twice([*b.nodes(1), b.workload("web", 1, cpu=1), make_other_job(LARGE | priority)], "rollout").properties
    assert found["available"] == found["rule"] == verdict


@pytest.mark.parametrize(("pod", "verdict"), [(b.apart("web"), "violated"), ({}, "holds")])
def test_a_finished_job_may_have_kept_all_pods_off_its_node(pod, verdict):
    found = ask_twice([*b.nodes(2, 2), b.workload("web", 2), make_other_job(pod)], "node_loss").properties
    assert found["available"] == found["rule"] == verdict


def test_a_preemption_may_read_a_budget_that_has_yet_to_count_a_deleted_pod(monkeypatch):
    # The new pod of `db` must preempt one pod. It takes that of `cache`, unless the budget of `web` allows a disruption.
    db = b.workload("db", 0, "DaemonSet", cpu=1, pod=HIGH, updateStrategy=b.rolling(1, 0))
    cache = b.workload("cache", 1, "ReplicaSet", cpu=1, pod={"priorityClassName": "medium"})
    web = b.workload("web", 2, "StatefulSet", cpu=1)
    medium = b.priority_class("medium", 5) | {"preemptionPolicy": "Never"}
    objects = [*b.nodes(1, cpu=4), medium, db, cache, web, b.budget("web", minAvailable=1)]
    examples = ask_twice(objects, "rollout").counterexamples
    ordinary = {example.violation.property for example in examples if not example.overtakings}
    assert ordinary == {"available", "budget_kept", "rule"}
    monkeypatch.setattr(Traits, "has_preemption_races", False)
    assert not ask_twice(objects, "rollout").counterexamples


@pytest.mark.parametrize("has_only_invariants", [False, True])
@pytest.mark.parametrize(("pod", "verdict"), [({"nodeSelector": {b.HOST: "n0"}}, "violated"), ({}, "holds")])
def test_a_workload_that_a_rule_does_not_read_may_preempt_its_pods(pod, verdict, has_only_invariants):
    # There is always a free node for `db`, so its own search has no reason to include `api`.
    api = b.workload("api", 1, cpu=1, pod=HIGH | pod)
    db = b.workload("db", 1, "StatefulSet", cpu=1, updateStrategy={"type": "OnDelete"})
    rule = Invariant("rule", "readyPods.size() >= 1", resources=("statefulsets",)).resolve()
    objects = (*b.nodes(3, cpu=2), b.priority_class("high", 10), api, db)
    outcome = decide(Problem(objects, invariants=(rule,), has_only_invariants=has_only_invariants), "rollout")
    assert outcome.properties["rule"] == verdict
    assert (outcome.checked == ("rule",)) == has_only_invariants


@pytest.mark.parametrize(("annotations", "code"), [({}, 1), ({"helm.sh/hook": "pre-install,pre-upgrade"}, 0)])
def test_an_outage_names_the_running_job_and_a_hook_causes_none(annotations, code, tmp_path):
    job = make_job()
    job["metadata"] |= {"name": "migrate", "annotations": annotations}
    (tmp_path / "app.yaml").write_text(yaml.safe_dump_all([b.workload("web", 2), job, b.budget("web", minAvailable=1)]))
    result = run(["manifests", "app.yaml", "--event", "upgrade", "--no-suggestions", "--jobs", "1"], tmp_path)
    assert result.returncode == code
    assert ("Job migrate runs during the event" in result.stdout) == bool(code)


def test_a_running_job_leaves_the_drain_of_many_pods_decided():
    problem = Problem((*b.nodes(6, 3), b.workload("web", 60), make_job(), b.budget("web", minAvailable=30)))
    assert explore(problem, ["drain"], effort=FIRST_EFFORT).outcomes[0].properties["budget_kept"] == "holds"


LIMITS = {"one stays": {"minAvailable": 1}, "two stay": {"minAvailable": 2}, "one goes": {"maxUnavailable": 1}}
QUICK = [("Deployment", "even", "one stays"), ("Deployment", "any", "one goes"), ("StatefulSet", "even", "two stay")]


@pytest.mark.parametrize("case", sample(product(["Deployment", "StatefulSet"], ["even", "any"], LIMITS), QUICK), ids="-".join)
def test_counting_agrees_with_the_search_of_a_running_job(case):
    kind, scores, limit = case
    objects = (*b.nodes(2, 2), b.workload("web", 3, kind), make_job(), b.service("web"), b.budget("web", **LIMITS[limit]))
    problem = Problem(objects, scores=scores)
    counted, searched = [explore(problem, ["drain"], reductions=each).outcomes[0] for each in (ALL, ALL._replace(sharing=False))]
    assert counted.properties == searched.properties
