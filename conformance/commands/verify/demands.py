"""Reports the invariants, kinds and settings of a configuration that have applied to nothing in a run of `verify`."""

from collections.abc import Callable, Iterator, Sequence
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.commands.configuration import HERE, read_project
from kubeproof.conformance.commands.expectations import read_expectations
from kubeproof.conformance.commands.manifests.completeness import has_all_manifests
from kubeproof.conformance.commands.manifests.inner_configurations import list_inner_configurations
from kubeproof.conformance.commands.manifests.job import parse_invariants
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.manifests.applications.ledger import Ledger
from kubeproof.conformance.manifests.results.demands import (
    list_invariant_demands,
    list_kind_demands,
    list_setting_demands,
    report_demands,
)
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account
from kubeproof.conformance.run.results.demands import Demand
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.settings.properties import list_checked, list_property_ids
from kubeproof.conformance.systems.kubernetes.invariants import Invariant
from kubeproof.conformance.systems.kubernetes.invariants.demands import make_demand
from kubeproof.conformance.systems.kubernetes.invariants.static import list_changed


class CheckedEntry(NamedTuple):
    """An entry of `manifests`, what its reading has recorded, its results, and with a base its own invariants there."""

    options: ManifestsOptions
    ledger: Ledger
    results: Sequence[Result]
    former: Sequence[Invariant] | None


def report_own_demands(project: Project, entries: Sequence[CheckedEntry]) -> Iterator[Result]:
    """Yield a result for each demand of an entry of `manifests` that its run has left."""
    for options, ledger, results, former in entries:
        demands = [*_list_new_demands(parse_invariants(options), former, ledger, results)]
        demands += list_inner_configurations(options.files, ledger.applications, HERE)
        if former is None:  # A pull request reads only what has changed.
            # A configuration outlives its applications, so a wildcard may be meant for future ones. It hides nothing until then.
            literal = [pattern for pattern in options.exclude if "*" not in pattern]
            demands += list_setting_demands(structs.replace(options, exclude=literal), results)
            demands += list_kind_demands(each for each in options.kinds if each not in project.kinds)
        yield from report_demands(demands, ledger, results)


def report_shared_demands(
    project: Project,
    entries: Sequence[CheckedEntry],
    invariants: Sequence[Invariant],
    former: Sequence[Invariant] | None,
    run_others: Callable[[], Sequence[Result]],
    limits: Limits,
) -> list[Result]:
    """Return a result for each demand that all entries have left. With a base, the `former` invariants are those of that."""
    total = Account()
    for entry in entries:
        total.extend(entry.ledger)
    results = [result for entry in entries for result in entry.results]
    if (project.failover or project.explore) and any(_list_new_demands(invariants, former, total, results)):
        searched = {name for result in run_others() for name in list_checked(result)}  # They read the invariants, too.
        invariants = [invariant for invariant in invariants if invariant.name not in searched]
    demands = [*_list_new_demands(invariants, former, total, results)]
    if former is None:
        demands += list_kind_demands(project.kinds)
    if total.used.issuperset(demands) or not _is_complete(project, entries[0].options, limits):
        return []
    return report_demands(demands, total, results)


def _list_new_demands(
    invariants: Sequence[Invariant], former: Sequence[Invariant] | None, ledger: Account, results: Sequence[Result]
) -> Iterator[Demand]:
    """Yield the demands that are left. A pull request checks only its new and changed invariants in all applications."""
    new = invariants if former is None else list_changed(invariants, former)
    known = {pattern for invariant in former or () for pattern in invariant.applications}
    yield from list_invariant_demands(new, ledger, results, known_patterns=known)
    for invariant in invariants:
        if invariant not in new:
            added = [make_demand(invariant, f"application {each}") for each in invariant.applications if each not in known]
            yield from (demand for demand in ledger.demands if demand in added)


def _is_complete(project: Project, first: ManifestsOptions, limits: Limits) -> bool:
    """Whether the run has all manifests of the configuration. `verify FILE` may have only some."""
    whole = read_project(HERE) or project
    return whole.manifests == project.manifests or has_all_manifests(first, HERE, limits)


def report_unread_invariants(results: Sequence[Result]) -> list[Result]:
    """Return a result for each invariant that a configuration without `manifests` has not used. Raises InvalidInput."""
    known = {name for result in results for name in list_property_ids(result)}
    checked = {name for result in results for name in list_checked(result)}
    demands = []
    for invariant in read_expectations(HERE)[0]:
        is_aimed = invariant.namespaces or invariant.selector or invariant.applications  # Any other may be a guard.
        if invariant.name not in (checked if is_aimed else known):
            problem = f"no entry of the configuration has checked the invariant {invariant.name}"
            demands.append(make_demand(invariant, "", problem, "list the files that it is about under `manifests`"))
    return report_demands(demands, Account(), results)
