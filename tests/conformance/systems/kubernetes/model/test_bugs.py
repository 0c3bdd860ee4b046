"""Each documented bug of the control plane breaks the promise of its cluster, which holds without the bug."""

from __future__ import annotations

import pytest

from kubeproof.conformance.explore.explorer import Broken, Exploration
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.scenarios.track_record import load_bugs

BUGS = {id_: scenario for id_, scenario in load_bugs().items() if scenario.system == "control-plane"}


def broken(scenario: Scenario) -> tuple[str, int]:
    """The promise that does not hold, and the number of states."""
    exploration = Exploration(scenario.model(), Limits())
    try:
        exploration.run()
    except Broken as error:
        return error.property.id, exploration.statistics.distinct
    return "", exploration.statistics.distinct


@pytest.mark.parametrize(
    "id_", [pytest.param(each, marks=pytest.mark.slow) if number % 2 else each for number, each in enumerate(BUGS)]
)
def test_bug(id_: str) -> None:
    scenario = BUGS[id_]
    assert broken(scenario) == (scenario.property, scenario.pinned())
    assert broken(scenario.control())[0] == ""
