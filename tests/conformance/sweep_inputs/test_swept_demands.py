"""What a user names for a sweep is checked, or the sweep does not pass."""

import pytest

from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.explore import How
from tests.conformance.sweep_inputs.sweeping import SMALL, make_workload

STOP = [{"crash": "etcd on control-plane", "for": "5s"}]
NO_JOBS = 'few=objects("jobs").size() < 9'


@pytest.mark.parametrize(("limit", "verdict"), [("1s", "unknown"), ("5m", "holds")])
def test_a_limit_is_compared_with_the_bounds_and_with_the_writes_of_a_story(sweeper, limit, verdict):
    result = sweeper.play(STOP, failures=[], require={"api-writes": limit}, **SMALL)
    assert result.verdict == verdict
    assert ("a write takes" in result.message, "table of outages" in result.message) == (verdict == "unknown",) * 2


def test_a_workload_that_is_not_selected_meets_no_demand(sweeper):
    objects = [make_workload("ReplicaSet", replicas=1), make_workload("Job", name="task")]
    result = sweeper.sweep(objects, SMALL, ["workload=web", "fault=crash"], always=[NO_JOBS], forbid=["repeated_work"])
    assert (result.verdict, {demand.name for demand in result.unmet}) == ("unknown", {"few", "repeated_work"})


@pytest.mark.parametrize(
    ("objects", "description", "verdict"),
    [([], None, "unknown"), ([], SMALL, "unknown"), ([make_workload("ReplicaSet", replicas=1)], None, "holds")],
)
def test_only_the_users_own_workloads_rule_out_a_hazard_of_jobs(sweeper, objects, description, verdict):
    sweeper.choose = lambda found: found[:1]
    result = sweeper.sweep(objects, description, ["fault=crash"], forbid=["repeated_work"])
    assert (result.verdict, "give the manifests" in result.message) == (verdict, verdict == "unknown")


@pytest.mark.parametrize(("workload", "verdict"), [("rollout", "holds"), ("creation", "unknown")])
def test_a_built_in_workload_needs_an_anti_affinity_for_its_hazard(sweeper, workload, verdict):
    sweeper.choose = lambda found: found[:1]
    settings = ["fault=crash", "masters=1", f"workload={workload}"]
    assert sweeper.sweep(settings=settings, forbid=["broken_anti_affinity"]).verdict == verdict


def test_each_kind_of_fault_needs_a_branch(sweeper):
    sweeper.choose = lambda found: [fault for fault in found if fault.kind == "crash"][:1]
    result = sweeper.sweep(settings=["fault=crash,pause", "moments=binding", "masters=1"])
    assert (result.verdict, [demand.name for demand in result.unmet]) == ("unknown", ["pause"])


def test_an_invariant_about_a_kind_that_the_built_in_workload_lacks_is_refused():
    with pytest.raises(InvalidInput, match="the invariant few applies to no object"):
        explore_input("sweep", [], UserInputs(always=[NO_JOBS]), Limits(), How())
