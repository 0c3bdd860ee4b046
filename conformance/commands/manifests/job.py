"""The jobs for manifests. All events are explored before any is printed, since their results share causes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.internal_errors import explain_crash
from kubeproof.conformance.run.results.decision import report_gap
from kubeproof.conformance.run.results.machine import reject_long_names
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.text.progress import is_progress_shown, show_progress

if TYPE_CHECKING:
    from kubeproof.conformance.manifests.planning.searches import Prepared
    from kubeproof.conformance.manifests.pull_requests.base import Base
    from kubeproof.conformance.manifests.reading.accepted import Acceptance
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant

PROGRESS_PERIOD_S = 15


def check_manifests(
    options: ManifestsOptions,
    execution: Execution,
    invariants: Sequence[Invariant],
    accepted: Sequence[Acceptance],
    limits: Limits,
    *,
    configured: Path | None = None,
) -> list[Result]:
    """Return a result for each event. The invariants of the options are added to `invariants`. Raises InvalidInput.

    If the invariants, kinds and acceptances come from a `configured` folder, they may be meant for other files of that.
    """
    from kubeproof.conformance.commands.manifests.completeness import has_all_manifests
    from kubeproof.conformance.commands.manifests.inner_configurations import list_inner_configurations
    from kubeproof.conformance.manifests.applications.ledger import open_ledger
    from kubeproof.conformance.manifests.checking import check_applications
    from kubeproof.conformance.manifests.reading.accepted import track_usage
    from kubeproof.conformance.manifests.results.demands import (
        list_change_demands,
        list_invariant_demands,
        list_kind_demands,
        list_setting_demands,
        report_demands,
    )
    from kubeproof.conformance.manifests.results.unneeded import warn_of_unneeded

    typed = parse_invariants(options)
    with track_usage() as usage, open_ledger() as ledger:
        results = check_applications(options, limits, (*invariants, *typed), accepted, **_describe_execution(options, execution))
    if not options.deployed:
        entries = usage.select_named(accepted) if configured else accepted
        warn_of_unneeded(results, [*entries, *usage.annotated], usage, has_all_events=not options.events)
    demands = [*list_setting_demands(options, results), *list_change_demands(options)]
    demands += list_invariant_demands(typed, ledger, results, allows_guards=False)
    if configured:
        demands += list_inner_configurations(options.files, ledger.applications, configured)
    has_all_events = not (configured and options.events)
    # Whoever chooses the events of one run means to omit the other events of an invariant.
    resolved = [replace(each.resolve(), events=() if options.events else each.events) for each in invariants]
    shared = [*list_invariant_demands(resolved, ledger, results, has_all_events=has_all_events)]
    shared += list_kind_demands(options.kinds)
    if not ledger.used.issuperset(shared) and (not configured or has_all_manifests(options, configured, limits)):
        demands += shared
    return [*results, *report_demands(demands, ledger, results)]


def prepare_entry(
    options: ManifestsOptions,
    execution: Execution,
    invariants: Sequence[Invariant],
    accepted: Sequence[Acceptance],
    limits: Limits,
    *,
    base: Base | None,
    downloads: Downloads,
    entries: Sequence[ManifestsOptions],
) -> list[Prepared]:
    """Read the applications of one of the configuration's `entries`, and return their searches. Raises InvalidInput."""
    from kubeproof.conformance.manifests.checking import prepare_applications

    own = (*invariants, *parse_invariants(options))
    how = _describe_execution(options, execution)
    others = [entry.subject for entry in entries if (entry.files, entry.command) != (options.files, options.command)]
    return prepare_applications(
        options, limits, own, accepted, base=base, downloads=downloads, is_configured=True, other_entries=others, **how
    )


def _describe_execution(options: ManifestsOptions, execution: Execution) -> dict[str, Any]:
    return {
        "out": str(execution.out) if execution.out else None,
        "executor": execution.make_executor(),
        "progress": _make_counter(execution),
        "tell": execution.tell,
        "suggest": not options.no_suggestions,
    }


def parse_invariants(options: ManifestsOptions) -> tuple[Invariant, ...]:
    """Return the invariants among the options. Raises InvalidInput."""
    from kubeproof.conformance.systems.kubernetes.invariants import parse_invariant_options

    parsed = parse_invariant_options(list_assignments(options.always), list_assignments(options.eventually))
    return tuple(invariant.resolve() for invariant in parsed)


def collect_results[T](subject: str, check: Callable[[Limits], Sequence[T]], limits: Limits) -> Sequence[T | Result]:
    """Return what a check gives, or a result for its exception."""
    started = time.perf_counter()
    try:
        with reject_long_names():
            return check(limits)
    except InvalidInput as error:
        return [error.make_result(subject, "manifests", seconds=time.perf_counter() - started)]
    except Exception as error:
        return [report_gap(subject, "manifests", explain_crash(error))]


def generate_event_jobs(results: Sequence[Result]) -> Iterator[Job]:
    """Yield a job that presents each result."""
    for result in results:
        yield Job(result.kind, result.subject, partial(lambda known, *_: known, result))


def _make_counter(execution: Execution) -> Callable[[int, int], None]:
    """Return a function that shows how many searches have finished: on a terminal all the time, and in a log now and then."""
    due = time.monotonic() + PROGRESS_PERIOD_S
    finished = 0

    def count(done: int, total: int) -> None:
        nonlocal due, finished
        finished += 1  # Each exploration counts only its own.
        text = f"{finished:,} of {finished + total - done:,} searches have finished"
        if is_progress_shown():
            show_progress(text)
        elif time.monotonic() > due:
            execution.tell(text)
            due = time.monotonic() + PROGRESS_PERIOD_S

    return count
