"""The job and the presenter of `kubeproof check --object`, which tells the story of one object instead of checking the logs."""

import os
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, replace
from functools import partial
from itertools import groupby

from msgspec import structs

from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.table import prefer
from kubeproof.conformance.report.diagnosis import Diagnosis, Fix, Note, Problem, Table, make_table
from kubeproof.conformance.report.headings import Heading
from kubeproof.conformance.report.presenter import Presenter
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.details.evidence import Place
from kubeproof.conformance.run.results.details.story import ObjectStory, StoryStep
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.names import join_names

FORMAT = "kubernetes"
STORIES_SHOWN = 3
CHANGES_SHOWN = 10
MORE_LOGS = Fix(
    "add the audit logs of all API servers, with their rotated files; "
    "`kubeproof check --audit-policy` prints a policy that logs all writes"
)


def make_story_job(options: CheckOptions) -> Job:
    """Return one job for all files, since any API server may have received a request."""
    return Job(options.kind, " ".join(options.files), partial(_tell, options), prefer(StoryPresenter, CheckDetails))


def _tell(options: CheckOptions, subject: str, limits: Limits) -> Result:
    from kubeproof.conformance.check.check import check_input

    result = check_input(subject, FORMAT, lambda: (FORMAT, partial(_read_story, options, limits)), limits)
    if result.verdict is not Verdict.HOLDS:
        return result
    stories = result.get_details(CheckDetails).stories or []
    return replace(result, message="; ".join(story.summary for story in stories[-STORIES_SHOWN:]))


def _read_story(options: CheckOptions, limits: Limits) -> CheckedTrace:
    from kubeproof.conformance.check.translated import recognise_inputs
    from kubeproof.conformance.systems.kubernetes.logs.bundles.check import check_inputs
    from kubeproof.conformance.systems.kubernetes.logs.story.names import parse_object
    from kubeproof.conformance.systems.kubernetes.logs.story.telling import NO_AUDIT_LOG, tell_story

    wanted = parse_object(options.object or "", options.namespace or "")
    inputs = recognise_inputs([(path, None) for path in options.files], options.format, limits)
    if not inputs.are_cluster_logs:
        raise InvalidInput("--object", None, NO_AUDIT_LOG)
    trace = check_inputs(inputs.recordings, partial(tell_story, wanted, limits), (), limits)
    files = join_names([os.path.basename(file) for file in trace.files])
    if trace.files != options.files:
        return trace._replace(remarks=[*trace.remarks, f"only the audit logs were read: {files}"])
    return trace


@dataclass
class StoryPresenter(Presenter[CheckDetails]):
    """The objects that have had one name."""

    hidden_figures = ("assumptions",)

    @property
    def stories(self) -> Sequence[ObjectStory]:
        return self.details.stories or ()

    @property
    def heading(self) -> Heading:
        return Heading.FOUND if self.has_passed else super().heading

    def diagnose(self) -> Diagnosis:
        return structs.replace(super().diagnose(), heading=Heading.FOUND)

    def list_problems(self) -> Iterator[Problem]:
        if self.result.verdict is not Verdict.UNKNOWN:
            yield from super().list_problems()
            return
        for gap in self.result.gaps:
            fixes = (MORE_LOGS,) if gap.kind is GapKind.UNSETTLED else self.list_gap_fixes()
            yield Problem(Heading.UNKNOWN, gap.reason, places=(Place("", *gap.place),) if gap.place else (), fixes=fixes)

    def list_passed(self) -> Iterable[str]:
        return [story.summary for story in self.stories[-STORIES_SHOWN:] if story.is_answered]

    def list_tables(self) -> Iterator[Table]:
        for title, story in self._name_stories()[-STORIES_SHOWN:]:
            yield make_table(_list_rows(_select_steps(story)), title, heads=0)

    def list_scope(self) -> Iterator[str]:
        shown = self.stories[-STORIES_SHOWN:]
        if any(step.leads for story in shown for step in story.steps):
            yield "a lead is a related write at about that time; the log does not show that it is the cause"
        yield from dict.fromkeys(text for story in shown for text in story.not_shown)
        yield from self.details.remarks or ()
        if shown:
            yield "to check whether Kubernetes allows what happened, omit --object"

    def list_notes(self) -> Iterator[Note]:
        for title, story in self._name_stories():
            rows = [(_format_time(step), step.what, _describe_client(step), _cite(step)) for step in story.steps]
            yield Note("all requests with their clients", table=make_table(rows, title, heads=0))

    def list_counts(self) -> Iterator[str]:
        if self.result.verdict is not Verdict.INVALID:
            yield from self.list_work(has_statistics=False)
        total = sum(len(story.steps) for story in self.stories)
        shown = sum(len(_select_steps(story)) for story in self.stories[-STORIES_SHOWN:])
        if shown < total:
            yield f"{shown:,} of {total:,} requests shown"

    def _name_stories(self) -> list[tuple[str, ObjectStory]]:
        named = []
        for number, story in enumerate(self.stories, 1):
            position = f", object {number} of {len(self.stories)} with this name" if len(self.stories) > 1 else ""
            named.append((f"{story.object}{position} (UTC)", story))
        return named


def _select_steps(story: ObjectStory) -> list[StoryStep]:
    """Return the milestones of a story, and the latest of its other steps. Of equal steps in a row, the first is kept."""
    notable = [step for step in story.steps if not step.is_routine] or story.steps
    steps = [next(equal) for _, equal in groupby(notable, lambda step: step.what)]
    minor = [at for at, step in enumerate(steps) if step.outcome != "done" or step.action in ("change", "scale", "report")]
    omitted = set(minor[:-CHANGES_SHOWN])
    return [step for at, step in enumerate(steps) if at not in omitted]


def _list_rows(steps: Sequence[StoryStep]) -> Iterator[tuple[str, str, str]]:
    """Yield each step with its causes below it. The date and the folder are omitted if all rows have the same."""
    rows = []
    for step in steps:
        rows.append(("", step))
        rows += [("  because ", cause) for cause in step.causes]
        rows += [("  lead: ", lead) for lead in step.leads]
    days = {_format_time(step).split()[0] for _, step in rows}
    folders = {os.path.dirname(step.file) for _, step in rows}
    for label, step in rows:
        time = _format_time(step) if len(days) > 1 else _format_time(step).split()[1]
        place = _cite(step) if len(folders) > 1 else os.path.basename(_cite(step))
        yield time, label + step.what, place


def _format_time(step: StoryStep) -> str:
    return step.time.partition(".")[0].replace("T", " ")


def _cite(step: StoryStep) -> str:
    return f"line {step.line}" if step.file == "-" else f"{step.file}:{step.line}"


def _describe_client(step: StoryStep) -> str:
    return " at ".join(filter(None, (step.user_agent.partition(" ")[0], step.address)))
