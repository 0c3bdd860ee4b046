"""Log shippers drop fields. What they have dropped is unknown, so a real log that holds is not violated without it."""

import pytest

from tests.conformance.systems.kubernetes.logs.mutated_writes import BODIES, check_log
from tests.conformance.systems.kubernetes.logs.test_cuts import load_released


@pytest.mark.parametrize("name", ["evicted-again", pytest.param("1.34", marks=pytest.mark.slow)])
@pytest.mark.parametrize("bodies", [BODIES, BODIES[:1], BODIES[1:]], ids="+".join)
@pytest.mark.parametrize("parts", [("spec", "status"), ("spec",), ("status",)], ids="+".join)
def test_bodies_without_spec_or_status_raise_no_alarm(name, bodies, parts):
    events = load_released(name)
    for body in [event[side] for event in events for side in bodies if isinstance(event.get(side), dict)]:
        for part in parts:
            body.pop(part, None)
    result = check_log(events, is_eks=False, snapshot=None)
    assert result.verdict in ("holds", "unknown"), result.message
