"""The loop that all checking commands share: check each input, print its result, and return one exit code.

A Report holds the user's choices of output and limits. It prints each result as text or JSON as soon as it is ready, applies
`--require`, and finally writes the files for CI. The functions at the top choose the file and line at which CI shows a result.
"""

from __future__ import annotations

import json
import os
import re
from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO, NamedTuple, TypeVar

from kubeproof.conformance.cli.command import note_rejection
from kubeproof.conformance.cli.repository import relate_to_root
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.job import CheckInput, Job
from kubeproof.conformance.commands.requirements import Requirements, decide_ci_verdict
from kubeproof.conformance.report.fields import get_counterexample, get_evidence, get_line, get_run
from kubeproof.conformance.report.lines import format_omitted, select_brief
from kubeproof.conformance.report.results import ResultFormatter, format_result
from kubeproof.conformance.run.details.campaign import CampaignDetails, PlanViolation
from kubeproof.conformance.run.details.exploration import BugDetails, ExplorationDetails
from kubeproof.conformance.run.details.manifests import ManifestsDetails, ManifestViolation, Place
from kubeproof.conformance.run.gaps import GapKind
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.progress import show_position
from kubeproof.conformance.run.properties import list_checked
from kubeproof.conformance.run.verdict import Result, Verdict, exit_code

if TYPE_CHECKING:
    from kubeproof.conformance.workers.executor import Executor

INTERNAL_ERROR = 4
Input = TypeVar("Input")


def locate_finding(result: Result, place: Place | None = None) -> tuple[str, int]:
    """Return the file and line at which CI shows a result, or its finding at `place`. Line 1 stands for the whole file.

    A scenario or a model is shown at its own file, which is in the repository, and not at its counterexample.
    """
    if result.kind == "manifests":
        from kubeproof.conformance.commands.manifests.places import locate_result

        return locate_result(result, place)
    path, line = (place.file, place.line or 1) if place else _read_place(result)
    is_kept_outside = path == get_counterexample(result) and os.path.isabs(relate_to_root(path))
    if is_kept_outside or not os.path.isfile(path):  # Code hosts show nothing there, nor at a pattern, a folder or a name.
        from kubeproof.conformance.commands.verify.project import find_configuration

        if configuration := find_configuration(Path()):
            return str(configuration), 1
    return path, line


def _read_place(result: Result) -> tuple[str, int]:
    details = result.details
    evidence = get_evidence(result)
    line = get_line(result) or next((item.line for item in evidence if item.line), None)
    input_file = re.sub(r"\.py:\w+$", ".py", result.subject)  # a model may be FILE.py:NAME
    if line is None and os.path.isfile(input_file):
        return input_file, 1
    if line is None and isinstance(details, ExplorationDetails) and details.at and details.counterexample:
        return details.counterexample, details.at.line
    file = next((item.file for item in evidence if item.line == line and item.file), None)
    return file or get_run(result) or result.subject, line or 1


class Annotation(NamedTuple):
    """What CI shows at one place: a whole result, or one of its violations."""

    result: Result
    """The result, with the property and the message of this violation."""
    place: Place | None = None
    """Where the violation is written; None for a whole result."""
    story: Sequence[str] = ()
    """The lines that follow the message."""
    events: Sequence[str] = ()
    """The events of `kubeproof manifests` that show it."""


def merge_annotations(results: Sequence[Result]) -> list[Annotation]:
    """Return the annotations of the results that do not hold. For manifests, there is one for each cause."""
    failed = [result for result in results if decide_ci_verdict(result) is not Verdict.HOLDS]
    annotations = [annotation for result in failed if result.kind != "manifests" for annotation in list_annotations(result)]
    if manifests := [result for result in failed if result.kind == "manifests"]:
        annotations += _list_causes(manifests)
    return annotations


def _list_causes(results: Sequence[Result]) -> Iterator[Annotation]:
    from kubeproof.conformance.commands.manifests.causes import find_causes, find_obstacles
    from kubeproof.conformance.commands.manifests.text import list_other_workloads

    for cause in find_causes(results):
        annotation = _annotate(*cause.first)
        story = [*[f"{other.property}: {other.message}" for other in cause.violations[1:]], *annotation.story]
        story += [f"events: {', '.join(cause.events)}", *[f"likewise: {other}" for other in list_other_workloads(cause)]]
        yield annotation._replace(story=story, events=cause.events)
    for obstacle in find_obstacles(results):
        yield Annotation(obstacle.summary, events=obstacle.events)


def list_annotations(result: Result) -> list[Annotation]:
    """Return an annotation for each violation, if each has a file of its own. Otherwise the result has only one."""
    details = result.details
    if isinstance(details, BugDetails):
        return [Annotation(result, story=details.story)]
    if result.verdict is Verdict.VIOLATED and isinstance(details, ManifestsDetails | CampaignDetails):
        violations: Sequence[ManifestViolation | PlanViolation] = details.violations
        if violations and all(violation.file for violation in violations):
            return [_annotate(result, violation) for violation in violations]
    return [Annotation(result)]


def _annotate(result: Result, violation: ManifestViolation | PlanViolation) -> Annotation:
    story = [item.what for item in violation.evidence if item.line is None]
    if isinstance(violation, ManifestViolation):
        place = violation.change or next(iter(violation.places), None)
        story += [f"fix: {suggestion.what}" for suggestion in violation.suggestions or ()]
    else:
        place = Place(violation.property, violation.file, violation.line)
    return Annotation(replace(result, property=violation.property, message=violation.message), place, story)


def count_inputs(subjects: Sequence[Input]) -> Iterator[Input]:
    """Yield some inputs, and show in the progress line which of them is being checked."""
    for number, subject in enumerate(subjects, 1):
        if len(subjects) > 1:
            show_position(f"input {number:,} of {len(subjects):,}")
        yield subject


def _may_be_wrong_file(result: Result) -> bool:
    """Return whether an input was rejected, or has had nothing to check."""
    if result.verdict is Verdict.UNKNOWN and not list_checked(result):
        return all(gap.kind in (GapKind.UNREAD, GapKind.UNCHECKED, GapKind.UNSETTLED) for gap in result.gaps)
    return result.verdict is Verdict.INVALID


ResultFile = tuple[Callable[[BinaryIO, Sequence[Result]], None], BinaryIO]
"""The function that writes results in a format such as JUnit, and the open file."""


@dataclass(frozen=True, slots=True)
class Report:
    """The requested output of results (text or JSON, and files for other tools) and the limits for each input.

    `annotate` is called with each result immediately, but with all those of manifests at the end, since they share causes.
    """

    as_json: bool
    files: tuple[ResultFile, ...] = ()
    annotate: Callable[..., None] = lambda *_: None
    time_limit: float | None = None
    memory_limit: float | None = None
    required: Requirements = field(default_factory=Requirements)
    complete: Callable[[Result], Result] = lambda result: result
    """Adds to each result what only this command shows."""
    verbose: bool = False
    omitted: Counter[str] = field(default_factory=Counter)
    """What the text has lacked so far without `verbose`. Copies of a report share it."""

    def check_all(
        self,
        kind: str,
        subjects: Sequence[str],
        judge: CheckInput,
        lines: ResultFormatter = format_result,
        executor: Executor | None = None,
    ) -> int:
        """Check inputs of one kind, in parallel if there is an executor, and return the exit code.

        An executor may send the checking function to other machines, so that must not refer to this report, which has open
        files.
        """
        if executor is not None:
            from kubeproof.conformance.scenarios.ahead import Ahead

            judged = Ahead(kind, judge, subjects, lambda: Limits(self.time_limit, self.memory_limit), executor)
            return self.run_all(*[Job(kind, subject, lambda each, _: judged(each), lines) for subject in subjects])
        return self.run_all(*[Job(kind, subject, judge, lines) for subject in subjects])

    def run_all(self, *jobs: Job) -> int:
        """Run all jobs of a command, and return the exit code."""
        report = replace(self, required=self.required._replace(is_single=len(jobs) == 1))
        return report.run_jobs(count_inputs(jobs))

    def run_jobs(self, jobs: Iterable[Job], limits: Callable[[], Limits] | None = None) -> int:
        """Run one job after the other, print each result immediately, and return the exit code of them all.

        Without `limits`, those of the command line apply to each job.
        """
        limits = limits or (lambda: Limits(self.time_limit, self.memory_limit))
        return self.end([self.print(job.run(limits()), job.lines) for job in jobs])

    def print(self, result: Result, lines: ResultFormatter = format_result) -> Result:
        """Print a result, and return it as printed."""
        result = self.complete(self.required.apply(result))
        if self.as_json:
            print(json.dumps(result.as_json()), flush=True)
        else:
            self.print_lines(lines(result))
        if result.kind != "manifests":
            self.annotate(result)
        return result

    def print_lines(self, lines: Iterable[str]) -> None:
        """Print text for people: all of it if `verbose`, and nothing with JSON."""
        if not self.as_json:
            print_text(lines if self.verbose else select_brief(lines, self.omitted))

    def end(self, results: Sequence[Result], appendix: Iterable[str] = ()) -> int:
        """Finish the output after all results, and return the exit code. The `appendix` is code to copy, so it comes last."""
        results = [*results, *map(self.print, self.required.report_unmatched(results))]
        self.print_lines([*self._advise_on_limits(results), *format_omitted(self.omitted), *appendix])
        show_position("writing the results")
        self.annotate(*[result for result in results if result.kind == "manifests"])
        if any(map(_may_be_wrong_file, results)):
            note_rejection()
        for write, file in self.files:
            write(file, results)
        has_internal_error = any(gap.kind is GapKind.INTERNAL_ERROR for result in results for gap in result.gaps)
        return INTERNAL_ERROR if has_internal_error else exit_code(map(decide_ci_verdict, results))

    def _advise_on_limits(self, results: Sequence[Result]) -> Iterator[str]:
        limits = {"--time-limit": self.time_limit, "--memory-limit": self.memory_limit}
        given = [option for option, limit in limits.items() if limit is not None]
        if given and any(gap.kind is GapKind.LIMIT for result in results for gap in result.gaps):
            yield f"next: the check is incomplete; run it again with a higher {' or '.join(given)}"
