"""The jobs for manifests. All events are explored before any is printed, since their results share causes."""

from __future__ import annotations

import time
from collections.abc import Callable, Iterator, Sequence
from functools import partial

from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.run.decision import report_gap
from kubeproof.conformance.run.gaps import Gap, GapKind
from kubeproof.conformance.run.internal_errors import report_internal_error
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import InvalidInput, Result

BASE_SUBJECT = "--base"
"""The subject of the result that says which applications differ from the base."""


def collect_results(subject: str, check: Callable[[Limits], list[Result]], limits: Limits) -> list[Result]:
    """Return the results of a check, or one for its exception."""
    started = time.perf_counter()
    try:
        return check(limits)
    except InvalidInput as error:
        return [error.make_result(subject, "manifests", seconds=time.perf_counter() - started)]
    except Exception as error:
        return [report_gap(subject, "manifests", Gap(GapKind.INTERNAL_ERROR, report_internal_error(error)))]


def generate_event_jobs(results: Sequence[Result], subject: str | None) -> Iterator[Job]:
    """Yield a job that prints each result. Results name their application unless it is `subject`."""
    from kubeproof.conformance.commands.manifests.causes import find_causes, find_obstacles
    from kubeproof.conformance.commands.manifests.text import format_manifests_result

    causes = find_causes(results)
    obstacles = find_obstacles(results)

    def format_event(result: Result) -> list[str]:
        return format_manifests_result(result, is_named=result.subject != subject, causes=causes, obstacles=obstacles)

    for result in results:
        yield Job("manifests", result.subject, partial(lambda known, *_: known, result), format_event)
