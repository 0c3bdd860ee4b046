"""Refuses a setting or an invariant of a failover that can change nothing in the searches at hand.

The result would claim it all the same, as in "at most 1 change of replicas". The model itself takes such settings, since stored
Runs have them. A size of the cluster is never refused: what holds for any size is true of the one that the user has named.
"""

from collections.abc import Collection, Iterator, Mapping, Sequence
from typing import Any

from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.scenarios.scenario import Scenario
from kubeproof.conformance.systems.kubernetes.failover_model.setup.gates import CONSISTENCY, name_consistency_gate
from kubeproof.conformance.systems.kubernetes.failover_model.setup.workloads import RETAIN, WORKLOADS
from kubeproof.conformance.systems.kubernetes.failover_model.transitions import faults
from kubeproof.conformance.systems.kubernetes.objects.references import Json

FAILOVER = "failover"
OF_WORKLOADS = ("nodes", "replicas", "deletions", "scalings", "outages", "delays", "lag")
UNSCALED = ("jobs", "cronjobs", "daemonsets")
FIXED_COLLECTIONS = {"retries_stale_claims": "statefulsets", "adopts_existing_jobs": "cronjobs"}
"""The fixes of a single controller."""
KINDS = {f"{kind.lower()}s": kind for kind in ("ReplicaSet", "Deployment", "StatefulSet", "Job", "CronJob")}
SWEPT_KINDS = {"rollout": "Deployment", "scaling": "Deployment", "creation": "ReplicaSet", "binding": "Pod"}


def reject_idle_settings(scenario: Scenario, stated: Collection[str], searched: Sequence[Scenario]) -> None:
    """Raise InvalidInput for a `stated` setting of a scenario that none of the scenarios which are `searched` for it can use."""
    for setting, reason in _list_idle(scenario, searched) if searched else ():
        if setting.partition("=")[0] in stated:
            raise InvalidInput("--set", None, f"{setting} would change nothing, as {reason}: remove it")


def _list_idle(scenario: Scenario, searched: Sequence[Scenario]) -> Iterator[tuple[str, str]]:
    size = scenario.size
    options = scenario.options
    models = [each for each in searched if each.system == FAILOVER]
    collections = {*map(_get_collection, models)}
    if not models:
        yield from ((f"{name}={size[name]}", "only an election is searched") for name in OF_WORKLOADS if size[name])
    if size["scalings"] and collections.issubset(UNSCALED):
        yield f"scalings={size['scalings']}", "the search scales no Job, CronJob or DaemonSet"
    if size["lag"] and not size["delays"]:
        yield f"lag={size['lag']}", "no cache is stale with delays=0"
    if size["delays"] != 1 and options.get("every_order"):
        yield f"delays={size['delays']}", "every_order has any number of delays"
    if scenario.files and options.get("when_scaled") == RETAIN:
        yield f"when_scaled={RETAIN}", "your workloads have their own `whenScaled`"
    if models:
        yield from _list_idle_faults(models[0], faults.read_faults(str(options.get("fault", faults.CRASH))))
    for fix in filter(None, str(options.get("fixes", "")).split(",")):
        # Few searches have a fix, and the others do not load the model of elections.
        from kubeproof.conformance.systems.coordinated_election.model import FIXES as ELECTION_FIXES
        from kubeproof.conformance.systems.coordinated_election.model import SYSTEM as ELECTION

        if fix in FIXED_COLLECTIONS and FIXED_COLLECTIONS[fix] not in collections:
            yield f"fixes={fix}", f"the search has no {FIXED_COLLECTIONS[fix]}"
        if fix in ELECTION_FIXES and all(each.system != ELECTION for each in searched):
            yield f"fixes={fix}", "no coordinated election is searched"
    for entry in str(options.get("feature_gates", "")).split(","):
        gate = entry.partition("=")[0]
        if gate in CONSISTENCY and gate not in map(name_consistency_gate, collections):
            yield f"feature_gates={entry}", "no searched workload has that controller"


def _list_idle_faults(model: Scenario, kinds: Sequence[str]) -> Iterator[tuple[str, str]]:
    count = model.size["faults"]
    if count > 1 and not kinds:
        yield f"faults={count}", "no fault happens with fault=none"
    if [*kinds] == [faults.PAUSE] and model.size["masters"] == 1:
        yield f"fault={faults.PAUSE}", "a single control-plane node has no standby that could take over"


def _get_collection(model: Scenario) -> str:
    if model.given:
        return f"{model.given['kind'].lower()}s"
    return WORKLOADS[str(model.options.get("workload") or "replicaset")].resource.plural


def reject_idle_invariants(scenario: Scenario, table: Mapping[str, Any]) -> None:
    """Raise InvalidInput for an invariant that reads no object of the built-in workload of a search or a sweep."""
    # CEL takes a while to import, and most searches have no invariants.
    from kubeproof.conformance.systems.kubernetes.invariants import READABLE, read_invariants
    from kubeproof.conformance.systems.kubernetes.invariants.presence import collect_kinds, demand_invariant, has_subject

    kinds = collect_kinds(list_built_in_objects(scenario))
    for written in read_invariants(table, "invariants", field="", has_tables=True):
        if not (scenario.given or has_subject(invariant := written.resolve(READABLE), kinds)):
            raise InvalidInput("--set workload", None, demand_invariant(invariant).make_gap().reason)


def list_built_in_objects(scenario: Scenario) -> list[Json]:
    """Return the objects of the built-in workload of a search or a sweep, as far as they tell which kinds it has."""
    if scenario.system != FAILOVER:
        return [{"kind": SWEPT_KINDS[str(scenario.options.get("workload", "creation"))]}]
    workload = WORKLOADS[str(scenario.options.get("workload") or "replicaset")]
    others = {"PodDisruptionBudget": workload.has_budget, "Service": workload is WORKLOADS["service"]}
    own = {"kind": KINDS[workload.resource.plural], "spec": workload.make_spec(1)}
    return [own, *[{"kind": kind} for kind, is_present in others.items() if is_present]]
