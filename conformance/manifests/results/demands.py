"""Finds what the user has named for some manifests, and what has applied to nothing in a run that would otherwise pass.

Reading the applications fills a `ledger`, and the results tell which invariants were checked in which events.
"""

import glob
from collections.abc import Collection, Iterable, Iterator, Sequence
from itertools import islice

from kubeproof.conformance.manifests.applications.apart import SIGHT
from kubeproof.conformance.manifests.applications.joints import select_workload_kinds
from kubeproof.conformance.manifests.applications.ledger import demand_value
from kubeproof.conformance.manifests.model.events import includes_any, parse_event
from kubeproof.conformance.manifests.planning.turns import get_event
from kubeproof.conformance.manifests.reading.accepted import EXTERNAL, ROLLOUT_OVER_BUDGET, WITHDRAWN
from kubeproof.conformance.manifests.settings import Settings
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand, DemandKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import list_property_ids
from kubeproof.conformance.run.settings.unmet import report_unmet
from kubeproof.conformance.systems.kubernetes.inputs.custom_kinds.descriptions import Description
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.demands import list_object_demands, make_demand
from kubeproof.conformance.systems.kubernetes.invariants.presence import demand_invariant


def report_demands(demands: Iterable[Demand], ledger: Account, results: Sequence[Result]) -> list[Result]:
    """Return a result for each demand that is left. A run that fails anyway may not have come to it, and gets none."""
    if any(result.verdict is not Verdict.HOLDS for result in results):
        return []
    return report_unmet([demand for demand in demands if demand not in ledger.used], results)


def list_setting_demands(settings: Settings, results: Sequence[Result]) -> Iterator[Demand]:
    """Yield the demands of the settings of some manifests that were all read."""
    for pattern in settings.exclude:
        if not glob.glob(pattern):  # The search for applications does not come to a folder without manifests.
            problem = f"the excluded {pattern} matches no path and no application"
            yield demand_value("exclude", pattern, problem, "write the whole path, as the results do, or remove it")
    if settings.namespace:
        problem = f"no object is in the namespace {settings.namespace}, which is only for objects that have none"
        yield demand_value("namespace", settings.namespace, problem)
    has_rollout = any(stage.versions for event in filter(None, map(get_event, results)) for stage in parse_event(event))
    if ROLLOUT_OVER_BUDGET in settings.forbid and settings.events and not has_rollout:
        problem = f"{ROLLOUT_OVER_BUDGET} is forbidden, but no event has a rollout"
        yield Demand(DemandKind.HAZARD, ROLLOUT_OVER_BUDGET, problem, "add the event rollout")


def list_change_demands(settings: Settings) -> Iterator[Demand]:
    """Yield the forbidden risks that only a change has. A configuration may keep them for `verify --base`."""
    for name in (EXTERNAL, WITHDRAWN):
        if name in settings.forbid and not settings.deployed:
            problem = f"{name} is forbidden, but only a change can have it"
            yield Demand(DemandKind.HAZARD, name, problem, "give the deployed version with --from")


def list_kind_demands(descriptions: Iterable[Description]) -> Iterator[Demand]:
    """Yield a demand for each described kind. If it is misspelt, the pods of its objects may go unnoticed."""
    for description in descriptions:
        for kind in description.kinds:
            yield demand_value("kinds", kind, f"`kinds` describes {kind}, but no object has that kind")


def list_invariant_demands(
    invariants: Iterable[Invariant],
    ledger: Account,
    results: Sequence[Result],
    *,
    allows_guards: bool = True,
    has_all_events: bool = True,
    known_patterns: Collection[str] = (),
) -> Iterator[Demand]:
    """Yield the first demand of each invariant that is left, since the others often follow from it.

    The `known_patterns` of `applications` are those that the base of a pull request has, too.
    """
    for invariant in invariants:
        is_guard = invariant.name not in ledger.checked
        named = [make_demand(invariant, f"application {each}") for each in invariant.applications if each not in known_patterns]
        demands = [demand for demand in ledger.demands if demand in named]
        demands += list_object_demands(invariant, is_guard=is_guard)
        has_listed_kind = any(demand_value("objects", kind.name) in ledger.used for kind in select_workload_kinds(invariant))
        if has_listed_kind or not allows_guards:
            demands += [demand for demand in ledger.demands if demand == make_demand(invariant, SIGHT)]
        if is_guard and not allows_guards:
            demands.append(demand_invariant(invariant))
        # A rule about changes waits for a pull request, and one about an omitted event for a run that has it.
        if has_all_events and not (is_guard or invariant.reads_old_object):
            demands += _list_search_demands(invariant, results)
        yield from islice((demand for demand in demands if demand not in ledger.used), 1)


def _list_search_demands(invariant: Invariant, results: Sequence[Result]) -> Iterator[Demand]:
    """Yield the events of an invariant in which no result has checked it, and the invariant itself if none has."""
    events = [get_event(result) for result in results if invariant.name in list_property_ids(result)]
    for event in invariant.events:
        if not any(includes_any(parse_event(other), [event]) for other in filter(None, events)):
            problem = f"the invariant {invariant.name} names the event {event}, but was never checked in it"
            fix = "add that event to `events` of the manifests, if it can happen there, or remove it from the invariant"
            yield make_demand(invariant, f"event {event}", problem, fix)
    if not events:
        problem = f"the invariant {invariant.name} was checked in no event"
        yield make_demand(invariant, "", problem, "add an event that changes what it reads, or remove it")
