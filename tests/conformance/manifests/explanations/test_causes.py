"""A violation is old only for the same cause, so that an old fault hides no new one."""

from random import Random

import pytest

from kubeproof.conformance.manifests.model.causes import Cause, Reason, decode_cause
from kubeproof.conformance.manifests.planning.exploration import explore
from kubeproof.conformance.manifests.problem import Problem
from kubeproof.conformance.manifests.search.diagnosis import Diagnosis
from tests.conformance.manifests import builders as b
from tests.conformance.manifests.explanations.shops import explored, saved
from tests.sampling import sample


def add_volume(name, pod):
    pod["volumes"] = [{"name": "data", "persistentVolumeClaim": {"claimName": name}}]
    return [b.namespaced("PersistentVolumeClaim", name, accessModes=["ReadWriteOnce"], resources={"requests": {"storage": "1"}})]


def add_quota(name, pod):
    resource = f"example.com/{name}"
    pod["containers"][0]["resources"]["limits"] = {resource: "1"}
    return [b.namespaced("ResourceQuota", name, hard={f"requests.{resource}": "2"})]


def add_probe(_name, pod):
    pod["containers"][0]["readinessProbe"] = {"tcpSocket": {"port": "absent"}}


def add_host_port(name, pod):
    pod["containers"][0]["ports"] = [{"containerPort": 80, "hostPort": 8000 + len(name)}]


def add_two_budgets(name, _pod):
    return [b.namespaced("PodDisruptionBudget", name + end, selector=b.selector(name), maxUnavailable=1) for end in "12"]


FAULTS = {
    "volume": ("rollout", add_volume),
    "quota": ("rollout", add_quota),
    "probe": ("rollout", add_probe),
    "host port": ("rollout", add_host_port),
    "anti-affinity": ("rollout", lambda name, pod: pod.update(b.apart(name))),
    "spread": ("drain", lambda name, pod: pod.update(b.spread(name, b.HOST))),
    "strict budget": ("drain", lambda name, _: [b.budget(name, maxUnavailable=0)]),
    "two budgets": ("drain", add_two_budgets),
}
"""What breaks two replicas on two nodes, and in which event."""
PREVENTED = {
    "volume": {"quota", "host port", "anti-affinity"},
    "probe": {"quota"},
    "host port": {"quota"},
    "anti-affinity": {"quota"},
    "spread": {"strict budget", "two budgets", "probe", "volume"},
}
"""The faults of the same workload that are related to each: they stop the event before it gets there."""


def build(name, faults, image="shop:1", replicas=2):
    workload = b.workload(name, replicas)
    pod = workload["spec"]["template"]["spec"]
    pod["containers"][0]["image"] = image
    return [workload, *[value for fault in faults for value in FAULTS[fault][1](name, pod) or ()]]


@pytest.fixture
def compare(tmp_path):
    def compare(old, new, event, nodes=2):
        options = "--only-new", "--no-suggestions", "--nodes", nodes, "--zones", 1, "--event", event
        [result] = explored(tmp_path, new, "--from", saved(tmp_path, old, "old.yaml"), *options)
        assert result["verdict"] in ("holds", "violated"), result["message"]
        return {violation["object"] for violation in result["violations"]}

    return compare


@pytest.mark.parametrize("seed", sample(range(80), range(4)))
def test_a_blocked_change_stays_blocked_with_any_unrelated_old_fault(compare, seed):
    random = Random(seed)
    fault = random.choice([*FAULTS])
    event = FAULTS[fault][0].replace("rollout", "next_rollout")
    own = random.sample(sorted(FAULTS.keys() - {fault, *PREVENTED.get(fault, ())}), 1)
    neighbour = build("neighbour", [random.choice([*FAULTS])], replicas=1) if random.random() < 0.5 else []
    base = build("web", own) + neighbour
    assert "Deployment web" in compare(build("web", []), build("web", [fault], "shop:2"), event)
    assert "Deployment web" in compare(base, build("web", [*own, fault], "shop:2") + neighbour, event), (fault, own)
    assert not compare(base, build("web", own, "shop:2") + neighbour, event)


def test_without_causes_an_old_fault_would_hide_a_new_one(compare, monkeypatch):
    change = build("web", ["volume"]), build("web", ["volume", "quota"]), "next_rollout"
    assert compare(*change)
    for method in "diagnose_creation", "diagnose_placement":
        monkeypatch.setattr(Diagnosis, method, lambda *_: ())
    assert not compare(*change)


@pytest.mark.parametrize("faults", [("host port", "anti-affinity"), ("two budgets", "strict budget")], ids="+".join)
def test_repairing_the_first_of_two_causes_does_not_make_the_other_new(compare, faults):
    assert not compare(build("web", faults), build("web", faults[1:]), FAULTS[faults[0]][0])


def test_a_renamed_budget_and_more_replicas_are_the_same_cause(compare):
    new = build("web", ["strict budget"], replicas=3)
    new[1]["metadata"]["name"] = "renamed"
    assert not compare(build("web", ["strict budget"]), new, "drain")


@pytest.mark.parametrize("added", [[], ["host port"]], ids=len)
def test_causes_are_told_apart_where_counting_replaces_the_search(compare, added):
    old = build("web", ["anti-affinity"], replicas=12)
    assert bool(compare(old, build("web", ["anti-affinity", *added], "shop:2", 12), "drain", nodes=12)) == bool(added)


def test_a_rule_that_changes_nothing_is_no_cause():
    pod = b.apart("web", b.ZONE) | {"nodeSelector": {"pool": "web"}}
    nodes = b.nodes(3, 1)
    for node in nodes[1:]:
        node["metadata"]["labels"]["pool"] = "web"
    [outcome] = explore(Problem((*nodes, b.workload("web", 2, pod=pod)), tells_causes=True), ["install"]).outcomes
    causes = [decode_cause(example.violation.code) for example in outcome.counterexamples]
    assert causes == [Cause(Reason.UNSCHEDULABLE, ("InterPodAffinity",))]


def test_each_resource_of_a_limit_range_is_a_cause(compare):
    def limit(**most):
        [web] = build("web", [])
        web["spec"]["template"]["spec"]["containers"][0]["resources"] = {"limits": {"cpu": "2", "memory": "2Gi"}}
        return [web, b.namespaced("LimitRange", "most", limits=[{"type": "Container", "max": most}]) | {"apiVersion": "v1"}]

    assert compare(limit(cpu="1"), limit(cpu="1", memory="1Gi"), "install")
    assert not compare(limit(cpu="1", memory="1Gi"), limit(memory="1Gi"), "install")


def test_a_loosened_rule_that_is_still_too_strict_is_no_new_cause(compare):
    old, new = [[b.workload("web", 2, pod=b.apart("web", key) | {"nodeSelector": {b.HOST: "a"}})] for key in (b.ZONE, b.HOST)]
    assert not compare(old, new, "install")


def test_a_removed_field_is_blamed_before_that_of_another_workload(tmp_path):
    old, new = [build("web", ["volume"], replicas=1) + build("pod", [], replicas=count) for count in (1, 2)]
    old[0]["spec"]["strategy"] = {"type": "Recreate"}
    [result] = explored(tmp_path, new, "--from", saved(tmp_path, old, "old.yaml"), "--event", "next_rollout", "--zones", 1)
    assert result["violations"][0]["change"]["what"].startswith("spec.strategy")
