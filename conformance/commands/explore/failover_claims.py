"""Says in words what a search of a failover has established: the guarantees that hold, and the hazards that cannot happen."""

from __future__ import annotations

from collections.abc import Sequence

from kubeproof.conformance.run.details.exploration import ExploredHazard
from kubeproof.conformance.systems.kubernetes.objects.sentences import join_with_and

GUARANTEES = {
    "bound_once": "no pod is bound twice",
    "no_lost_write": "no write overwrites a newer one",
    "one_pod_per_ordinal": "no ordinal of a StatefulSet runs twice",
    "no_lost_pod": "the workload can always recover",
    "one_leader": "a coordinated election has at most one leader unless a clock is behind",
    "leader_returns": "a coordinated election can always get a leader again",
}
HAZARD_NOUNS = {
    "more_pods": "surplus pods",
    "two_leaders": "two active leaders",
    "overcommitted_node": "an overcommitted node",
    "miscounted_job": "a Job that miscounts its successes",
    "outage": "an outage that needs an administrator",
    "lost_write": "lost writes",
    "duplicate_pod": "a pod that runs twice",
    "deleted_replacement": "a deletion that hits a pod's replacement",
    "deleted_claim": "a claim deleted without a scale-down",
    "missing_pod": "a StatefulSet that stays a pod short",
    "unexpected_job": "a Job that its CronJob does not list",
    "concurrent_jobs": "concurrent Jobs despite `Forbid`",
    "exceeded_budget": "an eviction beyond the disruption budget",
    "deleted_orphan": "the deletion of an orphaned pod",
    "remaining_dependent": "a pod that outlasts a foreground deletion",
    "repeated_work": "a pod after the last completion of its Job",
    "broken_anti_affinity": "a broken anti-affinity",
    "leaderless_after_lost_write": "no leader after a lost write",
    "leaderless_with_preferred_holder": "no leader after a handover",
    "election_stalled": "a stalled election",
    "two_leaders_by_clock": "two leaders through clock skew",
    "deposed_leader": "a healthy leader that has to exit",
}


def state_guarantees(held: Sequence[str], hazards: Sequence[ExploredHazard]) -> str:
    """Return what holds within the bounds. `hazards` are all that were looked for. Users' properties have only their names."""
    reached = {hazard.id for hazard in hazards if hazard.steps is not None}
    clauses = [clause for name, clause in GUARANTEES.items() if name in held]
    for name in held:
        if name not in GUARANTEES:
            clauses.append(f"the hazard {name} cannot happen" if name in HAZARD_NOUNS else f"the property {name} holds")
    claim = join_with_and(clauses) or "no checked property is violated"
    if "lost_write" in reached:
        return f"still true within the bounds below, unless a restore of etcd loses writes: {claim}"
    if "outage" in reached:
        return f"still true within the bounds below, if an administrator repairs the outage: {claim}"
    if reached:
        return f"still true within the bounds below: {claim}"
    claim = f"in every order of events within the bounds below, {claim}"
    if nouns := dict.fromkeys(HAZARD_NOUNS.get(hazard.id, hazard.id) for hazard in hazards):
        return f"{claim}; these hazards cannot happen: {', '.join(nouns)}"
    return claim
