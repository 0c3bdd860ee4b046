"""The Service controller of the reference obeys the theorems about load balancers while a former leader still acts."""

from importlib import import_module

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.explore import How, explore
from kubeproof.conformance.systems.kubernetes.scripted.execution import EXIT, PAUSE, RESUME, Execution
from kubeproof.conformance.systems.kubernetes.scripted.scripts import SCRIPTS
from kubeproof.impl.cloud.calls import EnsureLoadBalancer

BALANCERS = import_module("kubeproof.impl.cloud.balancers")
SERVICES = import_module("kubeproof.impl.cloud.services")
RECOVER = "load_balancers.balancers_recover"
OTHER_FAULTS = ("races", "delays", "breaks", "crashes", "errors", "slow_calls", "late_calls")


def refine(*settings):
    return explore("scripted-paused-balancers", settings, Limits(), How(refines=("load_balancers",)))


def list_refusals(result):
    return [*result.details["refines"]["load_balancers"]["refused_by"]]


def measure_damage():
    """Yield for each pause the calls of the former leader, and the load balancers that are wrong before the annotation."""
    script = SCRIPTS["paused-balancers"]()
    script = script._replace(actions=script.actions[:-2])
    setup = Execution(script)
    for faults in Execution(script, setup, [PAUSE]).offers.values():
        for fault in faults:
            execution = Execution(script, setup, [PAUSE], [fault])
            names = [step.name for step in execution.steps]
            late = execution.steps[names.index(RESUME) : names.index(EXIT)]
            found = {(each.service, each.nodes) for each in execution.history.cloud.state.resources.balancers}
            wrong = {service for service, _ in found ^ {("default/web", ("a", "b"))}}
            yield sum(isinstance(step.cause, EnsureLoadBalancer) for step in late), len(wrong)


def test_each_call_of_a_former_leader_leaves_one_load_balancer_wrong():
    assert sorted(measure_damage()) == [(1, 1), (2, 2)]


def test_a_controller_that_skips_cleanups_exceeds_the_bound_and_misses_the_goal(monkeypatch):
    for module in (BALANCERS, SERVICES):
        monkeypatch.setattr(module, "needs_cleanup", lambda _: False)
    assert (1, 2) in measure_damage()
    assert refine("paused_calls=false").property == "load_balancers.balancers_converge"


def test_a_load_balancer_for_an_internal_service_is_rejected(monkeypatch):
    for module in (BALANCERS, SERVICES):
        monkeypatch.setattr(module, "wants_balancer", lambda _: True)
        monkeypatch.setattr(module, "needs_cleanup", lambda service: "deletionTimestamp" in service["metadata"])
    assert "start_ensure.is_wanted" in list_refusals(refine())


def test_a_controller_that_ignores_annotations_does_not_recover(monkeypatch):
    result = refine()
    assert (result.details["properties"][RECOVER], list_refusals(result)) == ("holds", [])
    monkeypatch.setattr(BALANCERS, "encode_fields", lambda service: service["spec"]["type"])
    assert refine().property == RECOVER


@pytest.mark.slow
def test_the_reference_refines_the_specification_under_any_two_faults():
    result = refine("faults=2", *(f"{fault}=true" for fault in OTHER_FAULTS))
    assert (result.verdict.value, list_refusals(result)) == ("holds", [])
