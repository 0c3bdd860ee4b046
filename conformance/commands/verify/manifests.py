"""Checks the entries of `manifests`. They share the configuration's invariants, and one comparison with the base."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack, suppress
from functools import partial
from importlib import import_module
from pathlib import Path
from typing import TYPE_CHECKING

import msgspec

from kubeproof.conformance.commands.configuration import HERE, expand_patterns, read_project
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.expectations import read_expectations, read_former_invariants
from kubeproof.conformance.commands.manifests.job import collect_results, parse_invariants, prepare_entry
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.verify.download_warnings import warn_of_downloads
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.commands.verify.project_errors import attribute_result
from kubeproof.conformance.commands.verify.repairs import Repairer
from kubeproof.conformance.run.process.internal_errors import explain_crash
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.machine import MachineFault, collect_faults, reject_long_names
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.configuration import Keys

if TYPE_CHECKING:
    from kubeproof.conformance.manifests.planning.searches import Prepared, Searches
    from kubeproof.conformance.manifests.pull_requests.base import Base
    from kubeproof.conformance.manifests.reading.accepted import Acceptance, Usage
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant

BASE_SUBJECT = "--base"
"""The subject of the result that says which applications differ from the base."""
RunOthers = Callable[[], Sequence[Result]]
"""Runs the entries of other commands, unless they have run, and returns their results."""


def load_engine() -> None:
    """Import the modules that check manifests. That takes seconds, which would use up a short time limit before any check."""
    for name in ("commands.verify.demands", "manifests.checking", "manifests.planning.searches"):
        import_module(f"kubeproof.conformance.{name}")


def check_entries(project: Project, given: VerifyOptions, execution: Execution, run_others: RunOthers) -> list[Result]:
    """Return a result for each event of each entry, and one for the comparison with the base.

    `run_others` is called before any search gets more than its default budget, since that may take all remaining time.
    """
    from kubeproof.conformance.systems.kubernetes.inputs.rendering.confirming import BrokenMachine

    try:
        with collect_faults() as faults, reject_long_names():
            return _check_project(project, given, execution, faults, run_others)
    except BrokenMachine as error:
        gap = error.fault.make_gap()
    except (OSError, MemoryError) as error:
        gap = explain_crash(error)
    return [report_gap(BASE_SUBJECT if given.base else "manifests", "manifests", gap)]


def _check_project(
    project: Project, given: VerifyOptions, execution: Execution, faults: Sequence[MachineFault], run_others: RunOthers
) -> list[Result]:
    from kubeproof.conformance.manifests.reading.accepted import track_usage
    from kubeproof.conformance.manifests.results.unneeded import warn_of_unneeded
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads

    entries = [*list_manifests(project, HERE, given.release)]
    expectations = read_expectations(HERE)

    def extend(searches: Searches) -> int:
        with collect_faults():  # Their faults say nothing about the manifests.
            run_others()
        return searches.extend()

    if not given.base:
        downloads = Downloads(project.download_from)
        with track_usage() as usage:
            results = [*_check_each(project, entries, [], expectations, execution, downloads, faults, run_others, extend, None)]
        warn_of_unneeded(results, _select_tested(project, expectations[1], usage), usage, has_all_events=True)
        warn_of_downloads(results, downloads, execution.tell)
        return results
    base, former = _open_base(given.base, project, given.release, execution.resources)
    check = partial(_check_each, project, entries, former, expectations, execution, base.downloads, faults, run_others)
    if given.tests_edits:
        quiet = execution._replace(out=None, tell=lambda _: None)
        trial = partial(_check_each, project, entries, former, expectations, quiet, base.downloads, faults, list)
        repairer = Repairer(base, trial, extend, execution)
        results = [*check(repairer.extend, base)]
        repairer.add_repairs(results)
    else:
        results = [*check(extend, base)]
    warn_of_downloads(results, base.downloads, execution.tell)
    return results


def _select_tested(project: Project, accepted: Sequence[Acceptance], usage: Usage) -> list[Acceptance]:
    """Return the acceptances that no other part of the configuration can need."""
    from kubeproof.conformance.manifests.reading.accepted import PSEUDO_PROPERTIES
    from kubeproof.conformance.manifests.review.risks import FACTS

    whole = read_project(HERE) or project
    entries = [*(accepted if whole.manifests == project.manifests else usage.select_named(accepted)), *usage.annotated]
    if whole.failover or whole.explore:  # Their searches of workloads read these entries, too.
        return [entry for entry in entries if not entry.if_slow and entry.property not in (*PSEUDO_PROPERTIES, *FACTS)]
    return entries


def _check_each(
    project: Project,
    entries: Sequence[ManifestsOptions],
    former: Sequence[ManifestsOptions],
    expectations: tuple[Sequence[Invariant], Sequence[Acceptance]],
    execution: Execution,
    downloads: Downloads,
    faults: Sequence[MachineFault],
    run_others: RunOthers,
    extend: Callable[[Searches], object],
    base: Base | None,
) -> Iterator[Result]:
    from kubeproof.conformance.commands.verify.demands import CheckedEntry, report_own_demands, report_shared_demands
    from kubeproof.conformance.manifests.applications.ledger import open_ledger
    from kubeproof.conformance.manifests.planning.searches import Searches, announce_errors, name_idle, select_idle

    invariants, accepted = expectations
    former_shared = read_former_invariants(base.folder, invariants) if base and invariants else ()
    prepared = []
    ledgers = []
    for options in entries:
        if base:
            base.invariants = (*former_shared, *_list_former_invariants(options, former, entries))
        prepare = partial(
            prepare_entry, options, execution, invariants, accepted, base=base, downloads=downloads, entries=entries
        )
        with open_ledger() as ledger:
            own = collect_results(options.subject, prepare, execution.limits())
        ledgers.append(ledger)
        prepared.append([_contain_errors(each, options.subject) for each in own])
    announce_errors([each for own in prepared for each in own], execution.tell)
    searches = Searches(prepared, execution.limits())
    searches.run()
    if searches.can_extend():
        extend(searches)
    results: list[Result] = []
    checked = []
    for written, options, ledger, found in zip(project.manifests, entries, ledgers, searches.conclude(), strict=True):
        checked.append(CheckedEntry(options, ledger, found, _list_former_invariants(options, former, entries) if base else None))
        if not base:
            with suppress(InvalidInput):  # Its result says so.
                found = name_idle(parse_invariants(options), found, knows_deployed=bool(options.deployed))
        results += [attribute_result(result, _find_keys(written)) if result.input_error else result for result in found]
    if base:
        base.invariants = former_shared
        results += base.report(BASE_SUBJECT, accepted, select_idle(invariants, results), faults, execution.limits())
    else:
        results = name_idle(invariants, results, knows_deployed=any(options.deployed for options in entries))
    yield from results
    if all(results) and not (base and base.is_trial):
        of_base = former_shared if base else None
        yield from report_own_demands(project, checked)
        yield from report_shared_demands(project, checked, invariants, of_base, run_others, execution.limits())


def _contain_errors(prepared: Prepared, subject: str) -> Prepared:
    """Return a search whose exception becomes its result, and does not stop the others."""
    if isinstance(prepared, Result):
        return prepared
    return prepared._replace(run=partial(collect_results, subject, prepared.run))


def _find_keys(entry: str | ManifestsOptions) -> Keys:
    """Return where the configuration has an entry. `verify FILE` checks only some entries, or one that is not written there."""
    configured = (read_project(HERE) or Project()).manifests
    return "manifests", configured.index(entry) if entry in configured else len(configured)


def _open_base(ref: str, project: Project, release: str | None, resources: ExitStack) -> tuple[Base, list[ManifestsOptions]]:
    """Return the base and its entries. Without a usable configuration it gets today's, but never today's hosts."""
    from kubeproof.conformance.manifests.pull_requests.base import Base
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
    from kubeproof.conformance.systems.kubernetes.inputs.repository.checkouts import copy_base

    copy, gaps, changed = resources.enter_context(copy_base(ref))
    former = [*list_manifests(project, copy, release)]
    hosts: list[str] = []
    with suppress(InvalidInput):
        if own := read_project(copy):
            former = [*list_manifests(own, copy, release)]
            if not gaps:  # Otherwise the change stands in for a commit that the checkout lacks.
                hosts = own.download_from
    base = Base(ref, copy, changed, former, [*list_manifests(project, HERE, release)], Downloads(hosts, is_of_base=True))
    base.gaps += gaps
    return base, former


def _list_former_invariants(
    entry: ManifestsOptions, former: Sequence[ManifestsOptions], current: Sequence[ManifestsOptions]
) -> list[Invariant]:
    """Return an entry's own invariants in the base. If it may stem from several entries, each of them must have had one."""
    from kubeproof.conformance.systems.kubernetes.invariants.static import list_changed

    origins = [entry] if entry in former else [old for old in former if old not in current]
    origins = [old for old in origins if old.subject == entry.subject] or origins
    if not origins:
        return []
    try:
        first, *others = map(parse_invariants, origins)
    except InvalidInput:
        return []
    return [invariant for invariant in first if not any(list_changed([invariant], other) for other in others)]


def list_skippable_properties(project: Project) -> tuple[str, ...]:
    """Return the properties that no result has if no manifest differs from the base."""
    from kubeproof.conformance.manifests.model.properties import PROPERTIES
    from kubeproof.conformance.manifests.review.risks import FACTS
    from kubeproof.conformance.manifests.review.traffic import HAZARDS
    from kubeproof.conformance.manifests.review.wiring import WIRING

    names = [*PROPERTIES, *WIRING, *HAZARDS, *FACTS, *project.invariants]
    for options in list_manifests(project, HERE):
        with suppress(InvalidInput):  # Its entry reports that.
            names += [invariant.name for invariant in parse_invariants(options)]
    return tuple(names)


def list_manifests(project: Project, folder: Path, release: str | None = None) -> Iterator[ManifestsOptions]:
    """Yield the settings of each configured set of manifests. The files of one pattern belong together."""
    for entry in project.manifests:
        settings = ManifestsOptions(files=[entry]) if isinstance(entry, str) else entry
        yield msgspec.structs.replace(
            settings,
            files=[*expand_patterns(settings.files, folder)],
            deployed=[*expand_patterns(settings.deployed, folder)],
            kinds=[*settings.kinds, *project.kinds],
            release=release or settings.release or project.release,
        )
