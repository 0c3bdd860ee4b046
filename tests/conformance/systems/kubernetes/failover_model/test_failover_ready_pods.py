"""The failover search drops the pods that a rule about `readyPods` cannot see, and loses no number of ready pods by that."""

from dataclasses import replace
from random import Random

import pytest
from msgspec import structs

from kubeproof.conformance.explore.system import Property
from kubeproof.conformance.explore.whole import WholeExploration
from kubeproof.conformance.failover_search.result import Expectations, read_plan
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import list_stated, load
from kubeproof.conformance.systems.kubernetes.failover_model.checks import conditions
from kubeproof.conformance.systems.kubernetes.invariants import READABLE, Invariant
from kubeproof.conformance.systems.kubernetes.objects.fields import is_healthy
from tests.conformance.failover_search.files import write_objects
from tests.conformance.systems.kubernetes.failover_model.test_failover_states import FAULTS, draw_workload, require_small
from tests.sampling import sample

RULE = Invariant("rule", "readyPods.size() >= 0", resources=("deployments",))


def count_ready(scenario):
    counts = set()

    def visit(state):
        counts.add(sum(item.collection == "pods" and is_healthy(item.value) for item in state.items))
        return True

    exploration = WholeExploration(replace(scenario.model(), always=(Property("visit", "", visit),)), Limits(), require_small)
    exploration.run()
    return counts, exploration.statistics.distinct


@pytest.mark.long
@pytest.mark.parametrize("seed", sample(range(10), range(1, 2)))
def test_the_numbers_of_ready_pods_are_those_of_the_search_with_ended_pods(seed, tmp_path, monkeypatch):
    workload = draw_workload(Random(seed), "Deployment", 2)
    settings = [f"fault={FAULTS[seed % len(FAULTS)]}", "workload=rollout"]
    given = load("failover", settings, files=[write_objects(tmp_path / "app.yaml", workload)])
    _, plan = read_plan("failover", given, list_stated("failover", settings), Expectations([RULE.resolve(READABLE)]), Limits())
    scenario = plan.searches[0].scenarios[-1]
    counts, states = count_ready(scenario)
    choose = conditions.choose_fidelity
    monkeypatch.setattr(conditions, "choose_fidelity", lambda rules: choose(rules)._replace(keeps_ended_pods=True))
    expected, all_states = count_ready(structs.replace(scenario, given=scenario.given | {"is_reduced": False}))
    assert counts == expected
    assert states < all_states or workload["spec"]["strategy"] == {"type": "Recreate"}
