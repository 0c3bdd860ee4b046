"""The plans that ship, and the hazards that they declare."""

from pathlib import Path

import pytest

from kubeproof.conformance.conform.campaign import read_known_hazards
from kubeproof.conformance.conform.components import COMPONENTS
from kubeproof.conformance.conform.specifications.checking import ORACLES
from kubeproof.conformance.operators.plan import read_plan
from kubeproof.conformance.systems.kubernetes.rules.checker import load_all_rules

DOCS = Path(__file__).parents[3] / "docs"
PLANS = [
    pytest.param(component, path, id=name) for component in COMPONENTS.values() for name, path in component.find_plans().items()
]


@pytest.mark.parametrize(("component", "path"), PLANS)
def test_a_plan_has_a_title_a_goal_and_hazards_of_real_properties(component, path):
    title, following, *_ = path.read_text().splitlines()
    assert title.startswith("# ")
    assert not following.startswith("#")

    plan = read_plan(str(path))
    assert plan.replaces
    assert all(map(component.can_replace, plan.replaces))
    assert any(invariant.is_eventual for invariant in plan.invariants)

    properties = {*load_all_rules(), *(oracle.name for oracle in ORACLES), *(invariant.name for invariant in plan.invariants)}
    for name, hazard in read_known_hazards(plan).items():
        assert name in properties
        if hazard.see and not hazard.see.startswith("https://"):
            assert (DOCS / hazard.see).is_file()
