"""Slow and late calls to the cloud leave the wrong states that they leave with the real cloud-controller-manager."""

import re

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.scenarios.explore import explore
from kubeproof.conformance.systems.kubernetes.rules.cloud import FINALIZER
from kubeproof.conformance.systems.kubernetes.scripted.cloud_calls import describe_call
from kubeproof.conformance.systems.kubernetes.scripted.execution import CRASH, ERROR, LATE_CALL, SLOW_CALL, Execution
from kubeproof.conformance.systems.kubernetes.scripted.objects import node
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, Wait, create, delete, patch
from kubeproof.conformance.systems.kubernetes.scripted.watches import DELAY
from kubeproof.impl.client.requests import NODES, SERVICES
from kubeproof.impl.cloud import calls, services
from kubeproof.impl.release import Release

CREATE = create(SERVICES, "web", spec={"type": "LoadBalancer", "ports": [{"port": 80}]})
STEPS = {
    "delete": delete(SERVICES, "web"),
    "annotate": patch(SERVICES, "web", metadata={"annotations": {"example.com/idle": "60"}}),
    "join": node("b"),
    "leave": delete(NODES, "a"),
    **{type_: patch(SERVICES, "web", spec={"type": type_}) for type_ in ("NodePort", "LoadBalancer")},
}


def describe_harm(history):
    service = history.objects.get("services", "web")
    balancers = history.cloud.state.resources.balancers
    if not service or service["spec"]["type"] != "LoadBalancer":
        return "leaked" if balancers else ""
    if not balancers:
        return "missing"
    if {*balancers[0].nodes} != {each["metadata"]["name"] for each in history.objects.all("nodes")}:
        return "backends"
    return "" if FINALIZER in service["metadata"].get("finalizers", ()) else "finalizer"


def find_harms(plan, *kinds, release=Release.V1_34):
    """Inject faults of these kinds in their order, at all points. Return each harm with the call that has the first fault."""
    actions = CREATE, *map(STEPS.get, plan.split()), Wait(6), Converge(125)
    script = Script((), [node("a")], actions, cloud_controllers=services.controllers, release=release)
    setup = Execution(script)
    executions = {(): Execution(script, setup, kinds)}
    for kind in kinds:
        offered = [(*faults, fault) for faults, run in executions.items() for some in run.offers.values() for fault in some]
        executions = {faults: Execution(script, setup, kinds, faults) for faults in offered if faults[-1].name == kind}
    assert executions
    return {
        (re.search(r"calls (\w+)", next(step.what for step in run.steps if step.name == kinds[0]))[1], harm)
        for run in executions.values()
        if (harm := describe_harm(run.history))
    }


@pytest.mark.parametrize(
    ("plan", "kind", "harms"),
    [
        ("join", SLOW_CALL, {("EnsureLoadBalancer", "backends")}),
        ("delete", SLOW_CALL, set()),
        ("delete", LATE_CALL, {("EnsureLoadBalancer", "leaked")}),
        ("NodePort", LATE_CALL, {("EnsureLoadBalancer", "leaked")}),
        ("NodePort LoadBalancer", LATE_CALL, {("EnsureLoadBalancerDeleted", "missing")}),
        ("join leave", LATE_CALL, {("EnsureLoadBalancer", "backends"), ("UpdateLoadBalancer", "backends")}),
        *[(plan, kind, set()) for plan in ("delete", "join leave", "NodePort LoadBalancer") for kind in (CRASH, ERROR, DELAY)],
    ],
)
def test_one_fault_does_the_harm_that_the_findings_list(plan, kind, harms):
    assert find_harms(plan, kind) == harms


def test_a_slow_deletion_loses_the_finalizer_only_with_a_stale_cache():
    assert find_harms("NodePort LoadBalancer", SLOW_CALL) == set()
    assert ("EnsureLoadBalancerDeleted", "finalizer") in find_harms("NodePort LoadBalancer", SLOW_CALL, DELAY)


def test_a_slow_call_outlives_a_crash():
    assert ("EnsureLoadBalancer", "backends") in find_harms("annotate join", SLOW_CALL, CRASH)


@pytest.mark.parametrize(("kind", "hazard"), [("slow", "services_have_their_balancer"), ("late", "balancers_have_a_service")])
def test_the_hazard_needs_its_fault(kind, hazard, tmp_path, monkeypatch):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    for is_injected in (True, False):
        result = explore(f"scripted-{kind}-balancers", [] if is_injected else [f"{kind}_calls=false"], Limits())
        assert result.verdict is Verdict.HOLDS
        assert any(found.steps for found in result.details.observable if found.id == hazard) == is_injected


def test_the_two_workers_refine_the_specification_under_the_other_faults():
    result = explore("scripted-balancers", ["release=1.36"], Limits())
    assert result.verdict is Verdict.HOLDS
    assert "cloud" in result.details["refines"]


@pytest.mark.parametrize(
    ("call", "expected"),
    [
        (calls.ListRoutes(), "ListRoutes"),
        (calls.InstanceExists("a", "cloud://a"), "InstanceExists for Node a"),
        (calls.DeleteRoute("a", "10.0.1.0/24"), "DeleteRoute for 10.0.1.0/24 to Node a"),
        (calls.AttachDisk("a", "data"), "AttachDisk for volume data and Node a"),
        (calls.GetLoadBalancer("shop/web"), "GetLoadBalancer for Service shop/web"),
        (calls.UpdateLoadBalancer("shop/web", ()), "UpdateLoadBalancer for Service shop/web with no Node"),
    ],
)
def test_a_call_is_told_in_words(call, expected):
    assert describe_call(call) == expected
