"""The long runs of the reference's Raft in `kubeproof verify --shipped`. They must hold, and must find some planted bugs."""

import time
from collections.abc import Mapping

from kubeproof.conformance.commands.verify.claims import RAFT_SEEDS
from kubeproof.conformance.nodes.long_runs.features import draw_features
from kubeproof.conformance.nodes.long_runs.hazards import HAZARDS, find_hazard
from kubeproof.conformance.nodes.long_runs.properties import Failure
from kubeproof.conformance.nodes.long_runs.reference import create_reference
from kubeproof.conformance.nodes.long_runs.run import draw_run
from kubeproof.conformance.run.limits import LimitReached, Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import AS_EXPECTED

RUNS = 150
PLANTED = {
    "learner_counted_as_voter": "commit_quorum",
    "vote_for_shorter_log": "vote_needs_current_log",
    "campaign_with_unapplied_conf_change": "campaign_awaits_changes",
    "pre_candidate_keeps_leader": "candidate_has_no_leader",
    "pre_candidate_keeps_votes": "pre_vote_quorum",
    "learner_refuses_votes": "refusal_has_reason",
    "read_served_before_applied": "reads_are_linearizable",
    "lost_append_not_repeated": "members_catch_up",
    "uncommitted_size_leak": "commands_are_committed",
}
"""Documented bugs, each with a property that it violates in one of the runs."""


def check_reference(limits: Limits) -> Result:
    """Take the runs without a bug. Only the known hazards may occur."""
    return _check({}, None, limits)


def check_planted(bug: str, limits: Limits) -> Result:
    """Take runs with a bug, until one violates its property."""
    return _check({bug: True}, PLANTED[bug], limits)


def _check(bugs: Mapping[str, bool], expected: str | None, limits: Limits) -> Result:
    started = time.perf_counter()
    account = Account([AS_EXPECTED])
    details = SimulationDetails(events=0)
    try:
        found = _find_failure(bugs, expected, details, limits)
    except LimitReached as limit:
        account.gaps.append(limit.make_gap())
    else:
        if expected and not found:
            account.findings.append(Finding(AS_EXPECTED, f"no long run with {', '.join(bugs)} violates {expected}"))
        elif found and not expected:
            seed, failure = found
            command = f"kubeproof explore --node reference --walks 1 --seed {seed}"
            account.findings.append(Finding(failure.property, f"{failure.message}; `{command}` shows the steps"))
    return decide(account).make_summary(RAFT_SEEDS, "simulation", details, seconds=time.perf_counter() - started)


def _find_failure(
    bugs: Mapping[str, bool], expected: str | None, details: SimulationDetails, limits: Limits
) -> tuple[int, Failure] | None:
    library = create_reference()
    for seed in range(RUNS):
        limits.check()
        run = draw_run(library, draw_features(seed, library.options, bugs))
        details.events = (details.events or 0) + len(run.cluster.history)
        for key, (failure, _) in run.failures.items():
            if expected in (None, failure.property) and not find_hazard(HAZARDS[library.family], failure, run.list_steps(key)):
                return seed, failure
    return None
