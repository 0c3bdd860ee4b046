"""The loop that all checking commands share: check each input, print its result, and return one exit code.

A Report holds the user's choices of output and limits. It applies `--require`, and prints JSON as soon as a result is ready.
The text waits for the last one, since several may have one cause and the worst comes first. Then follow the files for CI.
"""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack
from dataclasses import dataclass, field, replace
from pathlib import Path
from typing import TYPE_CHECKING, BinaryIO

import click
from msgspec import structs

from kubeproof.conformance.cli.command import print_hints, print_other_checks, take_misfit
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.commands.table import present
from kubeproof.conformance.report.diagnosis import Diagnosis, Note, Problem, merge
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.report.presenter import AnyPresenter, Present, Presenter
from kubeproof.conformance.report.problems import make_fixes
from kubeproof.conformance.report.screen import format_screen
from kubeproof.conformance.report.together import describe_as_json, diagnose_all, format_time
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.process.interruption import Interrupted
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.gaps import GapKind, Limit
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict, exit_code
from kubeproof.conformance.run.settings.properties import list_checked
from kubeproof.conformance.run.text.progress import show_position

if TYPE_CHECKING:
    from kubeproof.conformance.cli.wrong_files import Misfit
    from kubeproof.conformance.workers.cluster import Cluster

INTERNAL_ERROR = 4
Diagnose = Callable[[Sequence[AnyPresenter]], Diagnosis]
_INTERRUPTED = Diagnosis((Problem(Heading.UNKNOWN, "the command was interrupted before its last check"),))


def print_note(text: str) -> None:
    """Tell the user something that is no result."""
    print_text([make_printable(text)], sys.stderr)


def count_inputs[Input](subjects: Sequence[Input]) -> Iterator[Input]:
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


@dataclass
class _WrongFile(Presenter[Details]):
    """A file of a kind that the command does not read. If another one does, it matters little where this one has stumbled."""

    misfit: Misfit
    present_usually: Present

    def diagnose(self) -> Diagnosis:
        sentence = self.misfit.explain()
        fixes = make_fixes(*self.misfit.list_advice())
        if self.misfit.is_foreign and self.misfit.path == self.result.subject:
            error = Note("why reading failed", (self.result.message,))
            return Diagnosis((Problem(self.heading, f"{self.result.subject}: {sentence}", fixes=fixes),), notes=(error,))
        usual = diagnose_all([self.present_usually(self.result)])
        worst, *others = usual.problems
        worst = structs.replace(worst, why=(*worst.why, sentence), fixes=(*worst.fixes, *fixes))
        return structs.replace(usual, problems=(worst, *others))


def _choose_presenter(result: Result, present: Present) -> AnyPresenter:
    error = result.input_error
    path = error.where if error and error.where != "--model" else result.subject
    if _may_be_wrong_file(result) and (misfit := take_misfit(path)):
        return _WrongFile(result, misfit, present)
    return present(result)


ResultFile = tuple[Callable[[BinaryIO, Sequence[AnyPresenter]], None], BinaryIO]
"""The function that writes results in a format such as JUnit, and the open file."""


@dataclass(frozen=True, slots=True)
class Report:
    """The requested output of results (text or JSON, and files for other tools) and the limits for each input."""

    as_json: bool
    files: tuple[ResultFile, ...] = ()
    annotate: Callable[..., None] = lambda *_: None
    time_limit: float | None = None
    memory_limit: float | None = None
    required: Requirements = field(default_factory=Requirements)
    verbose: bool = False
    started: float = field(default_factory=time.perf_counter)

    def make_limits(self) -> Limits:
        """Return the limits of the command line, which start now."""
        return Limits(self.time_limit, self.memory_limit)

    def make_execution(self, jobs: int | None = None, cluster: Cluster | None = None, out: Path | None = None) -> Execution:
        """Return how the jobs of the running command are executed."""
        resources = click.get_current_context().with_resource(ExitStack())
        return Execution(self.make_limits, resources, jobs, cluster, out, print_note)

    def run_all(self, *jobs: Job) -> int:
        """Run one job after the other, print their results, and return the exit code of them all."""
        report = replace(self, required=self.required._replace(is_single=len(jobs) == 1))
        return report.end(report._take_each(jobs))

    def _take_each(self, jobs: Sequence[Job]) -> Iterator[AnyPresenter]:
        for job in count_inputs(jobs):
            try:
                yield self.take(job.run(self.make_limits()), job.present)
            except Interrupted as interruption:
                yield self.take(interruption.result, job.present)
                raise

    def take(self, result: Result, present: Present = present) -> AnyPresenter:
        """Return the presenter of a result to which the requirements are applied. JSON is printed immediately."""
        result = self.required.apply(result)
        presenter = _choose_presenter(result, present)
        limits = {Limit.TIME: self.time_limit, Limit.MEMORY: self.memory_limit}
        presenter.given_limits = [limit for limit, value in limits.items() if value is not None]
        if self.as_json:
            print(json.dumps(describe_as_json(presenter)), flush=True)
        return presenter

    def end(self, taken: Iterable[AnyPresenter], diagnose: Diagnose = diagnose_all) -> int:
        """Wait for all results, print their diagnosis, write the files, and return the exit code."""
        presenters: list[AnyPresenter] = []
        try:
            presenters.extend(taken)
        except BaseException:
            if presenters and not self.as_json:  # Neither Ctrl-C nor a later error loses what was found.
                self._print(merge([diagnose(presenters), _INTERRUPTED]), presenters, has_failed=True)
            raise
        presenters += map(self.take, self.required.report_unmatched([presenter.result for presenter in presenters]))
        results = [presenter.result for presenter in presenters]
        has_internal_error = any(gap.kind is GapKind.INTERNAL_ERROR for result in results for gap in result.gaps)
        code = INTERNAL_ERROR if has_internal_error else exit_code(presenter.ci_verdict for presenter in presenters)
        if any(map(_may_be_wrong_file, results)):
            print_hints()
        if any(result.verdict is Verdict.UNKNOWN for result in results):
            print_other_checks(self.required.properties, results)
        if not self.as_json:
            self._print(diagnose(presenters), presenters, has_failed=code != 0)
        show_position("writing the results")
        self.annotate(*presenters)
        for write, file in self.files:
            write(file, presenters)
        return code

    def _print(self, diagnosis: Diagnosis, presenters: Sequence[AnyPresenter], *, has_failed: bool) -> None:
        spent = format_time(presenters, time.perf_counter() - self.started)
        print_text(format_screen(diagnosis, has_failed=has_failed, time=spent, is_verbose=self.verbose))
