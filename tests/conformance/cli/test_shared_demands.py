"""A demand for several inputs needs only one of them, in whatever order and however often they are checked."""

import pytest

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.gaps import Gap, GapKind

DEMAND = Demand(DemandKind.VALUE, "--node")
IDLE = Account(["safe"])
USING = Account(["safe"], used={DEMAND})
STOPPED = Account(gaps=[Gap(GapKind.STOPPED, "the time is up")])


@pytest.mark.parametrize(
    ("turns", "verdicts"),
    [
        ([(0, USING), (1, IDLE)], ["holds", "holds"]),
        ([(1, IDLE), (0, USING)], ["holds", "holds"]),
        ([(0, IDLE), (1, IDLE)], ["holds", "unknown"]),
        ([(0, STOPPED), (1, IDLE)], ["unknown", "holds"]),
        ([(0, STOPPED), (1, IDLE), (0, IDLE)], ["unknown", "holds", "unknown"]),  # `verify` gives a second turn.
    ],
)
def test_the_last_input_to_hold_names_an_unused_demand(turns, verdicts):
    accounts = (account for _, account in turns)
    job = Job("check", "input", lambda subject, _: decide(next(accounts)).make_result(subject, "check"))
    jobs = share_demands([job, job], [DEMAND])
    assert [jobs[number].run(Limits()).verdict for number, _ in turns] == verdicts
