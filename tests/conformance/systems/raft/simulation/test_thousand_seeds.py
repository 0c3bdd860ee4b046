"""No alarm without a fault: a thousand clusters of every size, option and environment, each checked, each recovering.

The known holes of the original are kept out as `draw_plan` and `draw_settings` say.
"""

import pytest

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.systems.raft.simulation import simulate_varied
from kubeproof.conformance.systems.raft.simulation.plan import draw_plan
from kubeproof.impl.cluster.environment import ENVIRONMENT_FAULTS

SEEDS = 1000
BATCHES = 10


@pytest.mark.slow  # `kubeproof verify` simulates 200
@pytest.mark.parametrize("batch", range(BATCHES))
def test_no_alarm(batch: int) -> None:
    for seed in range(1 + batch, 1 + SEEDS, BATCHES):
        result = simulate_varied(seed, Limits())
        assert result.verdict is Verdict.HOLDS, f"seed {seed}: {result.property}: {result.message} ({result.details['run']})"


def test_the_seeds_vary() -> None:
    plans = [draw_plan(seed, 1) for seed in range(1, 1 + SEEDS)]
    assert {plan.nodes for plan in plans} == {1, 2, 3, 4, 5, 7}
    assert all(any(name in plan.faults for plan in plans) for name in ENVIRONMENT_FAULTS)
    for switch in ("pre_vote", "check_quorum", "async_storage_writes", "step_down_on_removal", "apply_while_writing"):
        assert {getattr(plan.settings, switch) for plan in plans} == {True, False}
    assert not any(plan.settings.lease_based_reads for plan in plans)
    assert all(plan.settings.vote_request_after_write for plan in plans if plan.settings.async_storage_writes)
