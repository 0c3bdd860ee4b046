"""The jobs for manifests. All events are explored before any is printed, since their results share causes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from typing import TYPE_CHECKING, Any, TypeVar

from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.options import ManifestsOptions
from kubeproof.conformance.commands.manifests.presenter import ManifestsPresenter
from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.run.decision import report_gap
from kubeproof.conformance.run.internal_errors import explain_crash
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.machine import reject_long_names
from kubeproof.conformance.run.progress import is_progress_shown, show_progress
from kubeproof.conformance.run.verdict import InvalidInput, Result

if TYPE_CHECKING:
    from kubeproof.conformance.manifests.accepted import Acceptance
    from kubeproof.conformance.manifests.base import Base
    from kubeproof.conformance.manifests.searches import Prepared
    from kubeproof.conformance.systems.kubernetes.inputs.remote.downloads import Downloads
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant

PROGRESS_PERIOD_S = 15
T = TypeVar("T")


def check_manifests(
    options: ManifestsOptions,
    execution: Execution,
    invariants: Sequence[Invariant],
    accepted: Sequence[Acceptance],
    limits: Limits,
    *,
    shares_accepted: bool = False,
) -> list[Result]:
    """Return a result for each event. The invariants of the options are added to `invariants`. Raises InvalidInput.

    If it `shares_accepted` with checks of other files, only an entry that names one of its own objects can be unneeded.
    """
    from kubeproof.conformance.manifests.accepted import track_usage
    from kubeproof.conformance.manifests.checking import check_applications
    from kubeproof.conformance.manifests.unneeded import warn_of_unneeded

    own = (*invariants, *parse_invariants(options))
    with track_usage() as usage:
        results = check_applications(options, limits, own, accepted, **_describe_execution(options, execution))
    if not options.deployed:
        entries = usage.select_named(accepted) if shares_accepted else accepted
        warn_of_unneeded(results, [*entries, *usage.annotated], usage, has_all_events=not options.events)
    return results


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


def collect_results(subject: str, check: Callable[[Limits], Sequence[T]], limits: Limits) -> Sequence[T | Result]:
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
        yield Job("manifests", result.subject, partial(lambda known, *_: known, result), ManifestsPresenter)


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
