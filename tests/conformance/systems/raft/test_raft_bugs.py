"""Documented bugs of Raft as scenarios. tests/test_documented_bugs.py finds each of them, with a silent control."""

import pytest

from kubeproof.conformance.explore.system import Model
from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped, load
from kubeproof.conformance.systems.raft.model.setup import EXPLORED_APPLICATION_BUGS
from kubeproof.impl.raft.bugs import KNOWN_BUGS
from kubeproof.models import catalogue

RAFT = [path.stem for path in list_shipped(BUGS) if "system: raft\n" in path.read_text()]


@pytest.mark.parametrize("id_", RAFT)
def test_a_scenario_is_named_after_its_bug_and_builds(id_: str) -> None:
    scenario = load(id_)
    for bug in scenario.bugs:
        assert id_ == f"raft-{bug.replace('_', '-')}"
        assert bug in KNOWN_BUGS or bug in EXPLORED_APPLICATION_BUGS
    assert scenario.get_pinned_count()
    model = scenario.model()
    assert scenario.property in properties(model) | {
        f"{spec}.{name}" for spec in scenario.refines for name in catalogue.load(spec).theorems
    }
    assert properties(scenario.control().model()) == properties(model)


def properties(model: Model) -> set[str]:
    return {each.id for each in model.always} | {each.id for each in model.recoverable}
