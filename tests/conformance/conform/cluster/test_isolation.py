"""The plans of `conform cluster` stay in their sandboxes."""

import pytest

from kubeproof.conformance.conform.cluster.api import get_path
from kubeproof.conformance.conform.cluster.generating import choose_plans, draw_case, list_families
from kubeproof.conformance.conform.cluster.isolation import Isolation, find_obstacle, list_fields
from kubeproof.conformance.conform.cluster.plans import load_shipped
from kubeproof.conformance.conform.cluster.survey import load_probes
from kubeproof.conformance.conform.components import PLANS, list_chosen
from kubeproof.conformance.operators.harness.inputs import Step
from kubeproof.impl.release import DEFAULT_RELEASE


def test_the_shipped_plans_test_each_feature_within_their_sandboxes():
    cases = load_shipped()
    chosen = {*list_chosen()}
    assert {case.name for case in cases} >= {path.stem for path in PLANS.glob("cluster/*.yaml")} | chosen
    assert {path.stem for path in PLANS.glob("generated/*.yaml")} < chosen
    assert {feature for case in cases if case.name in chosen for feature in case.features} == load_probes().keys()
    for given in [step.value for case in cases for step in case.steps if step.verb == "create"]:
        value = Isolation("box").confine(given, is_whole=True)
        assert "/box" in get_path(value)
        for spec in [child for key, child in list_fields(value) if key == "spec"]:
            if "containers" in spec:
                assert spec["nodeSelector"]["kubeproof.io/sandbox"] == "box"
                assert spec.get("nodeName", "box").startswith("box")
            if "accessModes" in spec:
                assert spec["storageClassName"].startswith("box")


@pytest.mark.parametrize(
    "value",
    [
        {"kind": "ClusterRole"},
        {"kind": "Service", "spec": {"type": "LoadBalancer"}},
        {"kind": "Service", "spec": {"externalIPs": ["192.0.2.1"]}},
        {"kind": "PersistentVolume", "spec": {"persistentVolumeReclaimPolicy": "Recycle"}},
        {"kind": "PersistentVolume", "spec": {"persistentVolumeReclaimPolicy": "Delete", "hostPath": {"path": "/tmp/data"}}},
        {"kind": "PriorityClass", "globalDefault": True},
        {"kind": "StorageClass", "provisioner": "disks.example.com"},
        {"kind": "Node", "metadata": {"name": "worker"}},
        {"kind": "Pod", "metadata": {"name": "../../kube-system/pods/etcd"}},
    ],
)
def test_a_step_that_would_affect_others_is_refused(value):
    assert find_obstacle(Step("apply", value))


def test_a_seed_gives_the_same_supported_steps():
    [empty] = choose_plans([list_families()["replica-set"]], 1, seed=3)
    first, second = [draw_case(empty, DEFAULT_RELEASE, lambda step: step.verb != "patch").plan.steps for _ in range(2)]
    assert first == second
    assert len(first) == 8
    assert "patch" not in {step.verb for step in first}


@pytest.mark.long
def test_generated_plans_lose_nodes_and_use_runtime_classes():
    families = [family for family in list_families().values() if "lose-node" in family.moves]
    cases = [draw_case(empty, DEFAULT_RELEASE, lambda _: True) for empty in choose_plans(families, 2 * len(families), seed=1)]
    losing = [case for case in cases if "lose-node" in {step.verb for step in case.plan.steps}]
    assert losing
    assert all(case.may_lose_nodes for case in losing)
    assert "RuntimeClass" in {step.value.get("kind") for case in cases for step in case.steps}
