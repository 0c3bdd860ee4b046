"""Accounts for the forbidden hazards and the invariants of a search of files, and for what its omissions hide."""

from collections.abc import Collection, Sequence

from kubeproof.conformance.failover_search.hazards import OF_ANY_CLUSTER, demand_hazard, list_capacity_gaps, list_hazards
from kubeproof.conformance.failover_search.planning import SearchPlan
from kubeproof.conformance.failover_search.reading import ClusterFiles
from kubeproof.conformance.failover_search.running import SearchResult
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.scenarios.idle_settings import list_built_in_objects
from kubeproof.conformance.systems.coordinated_election.properties import HAZARDS as ELECTION_HAZARDS
from kubeproof.conformance.systems.coordinated_election.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.failover_model.checks.properties import HAZARDS
from kubeproof.conformance.systems.kubernetes.failover_model.transitions.faults import OUTAGE
from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds, demand_invariant, has_subject
from kubeproof.conformance.systems.kubernetes.workload_reduction.omissions import PINNED_POD
from kubeproof.conformance.systems.kubernetes.workload_reduction.owners import KINDS


def account_for_hazards(
    forbidden: Collection[str], cluster: ClusterFiles, plan: SearchPlan, done: Sequence[SearchResult], stated: Collection[str]
) -> Account:
    """Return what keeps each forbidden hazard from passing: an omission that hides it, or that no search has looked for it."""
    account = Account()
    if omitted := plan.hiding.get(ONE_LEADER.id):
        account.outside[ONE_LEADER.id] = f"the model lacks {omitted[0]}"
    if not forbidden:
        return account
    looked_for = {hazard.id for searched in done for hazard in searched.details.observable or ()}
    looked_for.update(hazard for searched in done for hazard in searched.scenario.forbid)
    possible = _list_possible(cluster, plan, done, stated)
    account.gaps += list_capacity_gaps(forbidden, cluster)
    for hazard in forbidden:
        for text in plan.hiding.get(hazard, ()):
            reason = f"not modelled: {text}; so no search of these files can rule out the forbidden hazard {hazard}"
            account.gaps.append(Gap(GapKind.UNREAD, reason, (hazard,)))
        if hazard in looked_for:
            continue
        account.outside[hazard] = "no search has looked for it" if hazard in possible else "none of these workloads has it"
        if hazard in possible:
            account.demands.append(demand_hazard(hazard, plan.owners))
    return account


def _list_possible(cluster: ClusterFiles, plan: SearchPlan, done: Sequence[SearchResult], stated: Collection[str]) -> set[str]:
    """Return the hazards that the user's cluster may have."""
    possible = {*OF_ANY_CLUSTER, *[hazard for owner in plan.owners for hazard in list_hazards(owner)]}
    has_workload = any(searched.scenario.system == "failover" for searched in done)
    if not (cluster.objects and has_workload):  # A built-in workload or an election says nothing about the user's workloads.
        possible.update(HAZARDS, [PINNED_POD])
    if cluster.plane and cluster.plane.coordinated:
        possible.update(ELECTION_HAZARDS)
    if has_workload and "fault" not in stated:  # The default has the loss of a machine whenever that stops the cluster.
        possible.remove(OUTAGE)
    return possible


def account_for_invariants(cluster: ClusterFiles, plan: SearchPlan, done: Sequence[SearchResult]) -> Account:
    """Return the demands of the invariants that are named for this check. Each needs a search that has what it reads."""
    account = Account(demands=[*map(demand_invariant, cluster.named)])
    unsearched = [value for value in cluster.objects if value["kind"] not in KINDS]
    for invariant in cluster.named:
        searches = [searched for searched in done if invariant.name in searched.search.scenarios[0].invariants]
        objects = [*unsearched]
        for search, scenario, *_ in searches:
            objects += [search.owner.value] if search.owner else list_built_in_objects(scenario)
        if invariant.name in plan.account.checked or (searches and has_subject(invariant, collect_kinds(objects))):
            account.used.add(demand_invariant(invariant))
        elif searches:
            account.outside[invariant.name] = "no searched workload has an object that it reads"
    return account
