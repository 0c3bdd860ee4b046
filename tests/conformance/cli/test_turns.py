"""Which results `verify` reports for an input that gets a longer search."""

import pytest

from kubeproof.conformance.commands.job import split_job
from kubeproof.conformance.commands.verify.turns import Turns
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.gaps import Gap, GapKind, Limit
from kubeproof.conformance.run.results.result import Result

ACCOUNTS = {
    "holds": Account(checked=["safe"]),
    "violated": Account(findings=[Finding("safe", "it is not")]),
    "budget": Account(gaps=[Gap(GapKind.LIMIT, "too many states", limit=Limit.SIZE)]),
    "clock": Account(gaps=[Gap(GapKind.LIMIT, "no time", limit=Limit.TIME)]),
}
STOPPED = "budget; a longer search was stopped: no time"


def make_results(names):
    accounts = {name: ACCOUNTS[name] for name in names}
    return [
        Result(subject="input", kind="failover", verdict=decide(account).verdict, message=name, gaps=tuple(account.gaps))
        for name, account in accounts.items()
    ]


@pytest.mark.parametrize(
    ("first", "longer", "reported"),
    [
        (["budget"], ["holds"], ["holds"]),
        (["holds", "budget"], ["holds", "violated"], ["holds", "violated"]),
        (["holds", "budget"], ["violated", "clock"], ["violated", "clock"]),
        (["holds", "budget"], ["clock"], ["holds", STOPPED]),
        (["budget", "violated"], ["holds", "clock"], [STOPPED, "violated"]),
    ],
)
def test_a_stopped_turn_counts_only_if_it_has_decided_more(first, longer, reported):
    limits = Limits(1, clock=lambda: 0)
    turns = Turns(limits)
    jobs = split_job("failover", "input", lambda limits: make_results(longer if limits.ask_for_more() else first))
    assert not [*turns.run_first(jobs)]
    assert [job.run(limits).message for job in turns.run_second()] == reported
