"""Turns each entry of kubeproof.toml, such as a chart, a control plane or a trace, into the job that its own command would run.

All jobs share one time limit. After an interruption, unchanged traces and scenarios that have passed are not checked again.
"""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial
from itertools import chain, groupby, starmap
from pathlib import Path

from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.configuration import (
    HERE,
    locate_error,
    name_configuration,
)
from kubeproof.conformance.commands.execution import Execution, connect_to_ray
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.manifests.job import generate_event_jobs
from kubeproof.conformance.commands.options import InvalidOptions, reject_option
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.commands.verify.entries import Entry, list_entries, make_entry_jobs, takes_release
from kubeproof.conformance.commands.verify.manifests import check_entries, list_skippable_properties, load_engine
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.outputs import require_safe_outputs
from kubeproof.conformance.commands.verify.parts import select_parts
from kubeproof.conformance.commands.verify.project import Project
from kubeproof.conformance.commands.verify.project_errors import attribute_result, point_at_key
from kubeproof.conformance.commands.verify.turns import Turns
from kubeproof.conformance.run.disk.replacing import Output
from kubeproof.conformance.run.disk.unfinished import UnfinishedResults
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InputError, InvalidInput, Result
from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict
from kubeproof.conformance.run.settings.configuration import reject_key

PORTABLE = CheckOptions, ReplayOptions, ExploreOptions
"""With a ray cluster, each job of these entries runs on one worker."""


def check_shipped(options: VerifyOptions, execution: Execution) -> Iterator[tuple[str, Iterable[Result]]]:
    """Yield the name and the results of each group of what ships with kubeproof."""
    parts = select_parts(options.part)  # A slip is reported before the reference is imported.
    execution.keep_runs()
    from kubeproof.conformance.reuse.batches import forget_user_files

    forget_user_files()
    from kubeproof.conformance.commands.verify.shipped import make_plan, run_groups

    plan = make_plan(parts, is_quick=options.quick)
    for line in plan.skipped:
        execution.tell(line)
    limits = Limits(options.time_limit, options.memory_limit, is_for_all=True)
    return run_groups(plan, limits.restart, execution.cluster, jobs=execution.jobs)


class Verification:
    """One run of `kubeproof verify` in a repository. Raises InvalidInput if the configuration names nothing."""

    def __init__(self, project: Project, options: VerifyOptions, execution: Execution, outputs: Sequence[Output] = ()) -> None:
        require_safe_outputs(project, outputs)
        if project.manifests:
            load_engine()
        self.time_limit = project.time_limit if options.time_limit is None else options.time_limit
        self.memory_limit = options.memory_limit or project.memory_limit
        self.limits = Limits(self.time_limit, self.memory_limit, is_for_all=True).restart
        self._project = project
        self._options = options
        self._execution = execution._replace(
            limits=self.limits,
            jobs=execution.jobs or project.jobs,
            cluster=execution.cluster or connect_to_ray(project.ray),
            out=execution.out or (Path(project.out) if project.out else None),
        )
        self._execution.keep_runs()
        for position, node in enumerate(project.nodes):
            if not node.scenarios:
                problem = 'expected a scenario in which to check it, such as "raft-elections"'
                raise locate_error(HERE, reject_key(("nodes", position, "scenarios"), problem))
        self._planned = [(entry, self._plan(entry)) for entry in list_entries(project)]
        if not (self._planned or project.manifests):
            raise InvalidInput(
                name_configuration(HERE), None, 'names nothing to check; add, for example, manifests = ["deploy/"]'
            )
        if options.release and not (project.manifests or any(takes_release(entry) for entry, _ in self._planned)):
            raise reject_option("--release", "--release applies to no entry: traces and real components have their own release")
        self._unfinished = UnfinishedResults("verify")

    def make_requirements(self, properties: Iterable[str] = ()) -> Requirements:
        """Return the requirements of the configuration, with further properties."""
        required = (*self._project.require, *properties)
        if self._project.manifests:
            return Requirements(required, skipped=list_skippable_properties(self._project) if self._options.base else ())
        (_, jobs), *others = self._planned
        return Requirements(required, is_single=not others and isinstance(jobs, list) and len(jobs) == 1)

    def generate_jobs(self) -> Iterator[Job]:
        """Yield all jobs. Each must have run before the next is requested."""
        has_unread_invariants = self._project.invariants and not self._project.manifests
        if not (has_unread_invariants or self._project.custom_controllers):
            yield from self._generate_entry_jobs()
            return
        from kubeproof.conformance.commands.check.demands import report_unknown_controllers
        from kubeproof.conformance.commands.verify.demands import report_unread_invariants

        results: list[Result] = []

        def run(job: Job, _subject: str, limits: Limits) -> Result:
            results.append(job.run(limits))
            return results[-1]

        yield from (job._replace(judge=partial(run, job)) for job in self._generate_entry_jobs())
        if has_unread_invariants:
            yield from generate_event_jobs(report_unread_invariants(results))
        if self._project.custom_controllers:
            yield from generate_event_jobs(report_unknown_controllers(self._project.custom_controllers, results))

    def _generate_entry_jobs(self) -> Iterator[Job]:
        others = self._generate_other_jobs()
        turns = Turns(self.limits())
        finished: list[Job] = []

        def run_others() -> list[Result]:
            finished.extend(turns.run_first(others))
            return [job.run(self.limits()) for job in finished]

        if self._project.manifests:
            yield from generate_event_jobs(check_entries(self._project, self._options, self._execution, run_others))
        yield from finished
        yield from others if self.time_limit is None else turns.run_first(others)
        yield from turns.run_second()

    def _generate_other_jobs(self) -> Iterator[Job]:
        execution = self._execution
        for is_remote, planned in groupby(self._planned, lambda pair: self._is_remote(pair[0])):
            jobs = chain.from_iterable(starmap(_attribute_jobs, planned))
            if is_remote:
                yield from execution.distribute([*jobs], execution.cluster)
            else:
                yield from map(self._make_resumable, jobs)

    def end(self, code: int) -> None:
        """Forget the results, unless the exit code says that a limit may have stopped some job."""
        if code != EXIT_CODES[Verdict.UNKNOWN]:
            self._unfinished.end()

    def _is_remote(self, entry: Entry) -> bool:
        if isinstance(entry.options, ExploreOptions) and (entry.options.all or entry.options.has_only_node()):
            return False  # These distribute their work themselves.
        return self._execution.cluster is not None and isinstance(entry.options, PORTABLE)

    def _plan(self, entry: Entry) -> Iterable[Job]:
        execution = self._execution
        if self._is_remote(entry):
            execution = execution._replace(jobs=1, cluster=None)
        try:
            jobs = make_entry_jobs(entry, self._project, self._options, execution)
            if jobs == []:
                raise locate_error(HERE, reject_key(entry.keys, "names nothing to check"))
        except InvalidOptions as error:
            located = point_at_key(InputError(*error.args), HERE, entry.keys)
            return [_make_invalid_job(entry, located or locate_error(HERE, reject_key(entry.keys, str(error))))]
        except InvalidInput as error:
            return [_make_invalid_job(entry, error)]
        return jobs

    def _make_resumable(self, job: Job) -> Job:
        """Let a job reuse the result of an interrupted run."""
        name = job.fingerprint()
        if name is None:
            return job
        return job._replace(judge=lambda _, limits: self._unfinished.recall_or_check(name, partial(job.run, limits)))


def _attribute_jobs(entry: Entry, jobs: Iterable[Job]) -> Iterator[Job]:
    """Yield the jobs of an entry, whose messages about invalid input name its keys."""

    def attribute(job: Job) -> Job:
        return job._replace(judge=lambda _, limits: attribute_result(job.run(limits), entry.keys))

    try:
        yield from map(attribute, jobs)
    except InvalidInput as error:
        yield attribute(_make_invalid_job(entry, error))


def _make_invalid_job(entry: Entry, error: InvalidInput) -> Job:
    """Return the one job of an invalid entry, which thus hides no other."""
    invalid = error.make_result(name_configuration(HERE), entry.options.kind)
    return Job(invalid.kind, invalid.subject, lambda *_: invalid, is_local=True)
