"""Turns each entry of kubeproof.toml, such as a chart, a control plane or a trace, into the job that its own command would run.

All jobs share one time limit. After an interruption, unchanged traces and scenarios that have passed are not checked again.
"""

from __future__ import annotations

import shlex
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import ExitStack, suppress
from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import structs

from kubeproof.conformance.commands.conform.apiserver.job import make_api_server_job
from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input, has_files
from kubeproof.conformance.commands.explore.presenter import format_exploration
from kubeproof.conformance.commands.failover.job import list_clusters
from kubeproof.conformance.commands.failover.outages import format_failure
from kubeproof.conformance.commands.job import Job, split_job
from kubeproof.conformance.commands.manifests.job import BASE_SUBJECT, collect_results, generate_event_jobs
from kubeproof.conformance.commands.operator.job import make_configured_job
from kubeproof.conformance.commands.prove.text import format_proof
from kubeproof.conformance.commands.requirements import Requirements
from kubeproof.conformance.commands.verify.project import (
    Project,
    Subject,
    expand_patterns,
    list_manifests,
    list_subjects,
    name_configuration,
    read_expectations,
    read_former_invariants,
    read_project,
)
from kubeproof.conformance.commands.verify.project_errors import point_at_key
from kubeproof.conformance.operators.options import Options
from kubeproof.conformance.report.results import format_check_result
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.properties import list_checked, list_unchecked
from kubeproof.conformance.run.unfinished import UnfinishedResults, hash_input
from kubeproof.conformance.run.verdict import EXIT_CODES, InvalidInput, Result, Verdict
from kubeproof.conformance.scenarios.entries import (
    ApiServerEntry,
    ComponentEntry,
    ConformTable,
    ElectorEntry,
    FailoverEntry,
    StoreEntry,
)
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.manifests.base import Base
    from kubeproof.conformance.workers.cluster import Cluster

HERE = Path()
"""The paths and commands of a configuration are relative to its folder, so that must be the current one."""


def share_limits(time_limit_s: float | None, memory_limit_mb: float | None) -> Callable[[], Limits]:
    """Return a function that gives each job the time that is left."""
    end = None if time_limit_s is None else time.monotonic() + time_limit_s
    return lambda: Limits(None if end is None else max(0.0, end - time.monotonic()), memory_limit_mb)


@dataclass
class Verification:
    """One run of `kubeproof verify` in a repository. Raises InvalidInput if the configuration names nothing."""

    project: Project
    limits: Callable[[], Limits]
    base: str | None = None
    out: Path | None = None
    release: Release | None = None
    jobs: int | None = None
    keep_steps: bool = False
    cluster: Cluster | None = None

    def __post_init__(self) -> None:
        project = self.project
        self._subjects = [*list_subjects(project, HERE, self.release)]
        self._has_groups = any((project.manifests, project.prove, project.failover, *structs.astuple(project.conform)))
        if not (self._subjects or project.operators or self._has_groups):
            raise InvalidInput(name_configuration(HERE), None, "names nothing to check")
        self._processors = self.jobs or available_processors()
        self._options = Options(
            out=str(self.out) if self.out else None, jobs=self.jobs, cluster=self.cluster, release=self.release
        )
        self._unfinished = UnfinishedResults("verify")

    def make_requirements(self, properties: Iterable[str] = ()) -> Requirements:
        """Return the requirements of the configuration, with further properties."""
        project = self.project
        is_single = len(self._subjects) + len(project.operators) == 1 and not self._has_groups
        skipped: tuple[str, ...] = ()
        if self.base and project.manifests:
            from kubeproof.conformance.systems.kubernetes.manifests.properties import PROPERTIES
            from kubeproof.conformance.systems.kubernetes.manifests.risks import FACTS
            from kubeproof.conformance.systems.kubernetes.manifests.traffic import HAZARDS
            from kubeproof.conformance.systems.kubernetes.manifests.wiring import WIRING

            skipped = (*PROPERTIES, *WIRING, *HAZARDS, *FACTS, *project.invariants)
        return Requirements((*project.require, *properties), is_single, skipped)

    def generate_jobs(self, resources: ExitStack) -> Iterator[Job]:
        """Yield all jobs. Each must have run before the next is requested. `resources` keeps the files of the base."""
        if self.project.manifests:
            base = self._open_base(self.base, resources) if self.base else None
            yield from generate_event_jobs([*self._check_manifests(base)], None)
        for position, plane in enumerate(self.project.failover):
            yield from _attribute(self._generate_failover_jobs(plane), "failover", position)
        for position, operator in enumerate(self.project.operators):
            yield _point_at_keys(make_configured_job(operator, self._options), "operators", position)
        for field in structs.fields(ConformTable):
            for position, entry in enumerate(getattr(self.project.conform, field.name)):
                jobs = self._generate_conform_jobs(field.encode_name, entry)
                yield from _attribute(jobs, "conform", field.encode_name, position)
        if self.project.prove:
            yield from map(_point_at_keys, self._generate_proof_jobs())
        if self.cluster is not None:
            yield from _distribute_jobs(self._subjects, self.limits, self.cluster, self.keep_steps)
            return
        for subject in self._subjects:
            job = _make_job(subject, self._processors, keep_steps=self.keep_steps)
            yield _point_at_keys(_make_resumable(job, subject, self._unfinished))

    def end(self, code: int) -> None:
        """Forget the results, unless the exit code says that a limit may have stopped some job."""
        if code != EXIT_CODES[Verdict.UNKNOWN]:
            self._unfinished.end()

    def _open_base(self, ref: str, resources: ExitStack) -> Base:
        """Return the base. Without a usable configuration it gets today's."""
        from kubeproof.conformance.systems.kubernetes.inputs.checkouts import copy_base
        from kubeproof.conformance.systems.kubernetes.manifests.base import Base

        copy, gaps = resources.enter_context(copy_base(ref))
        former = [*list_manifests(self.project, copy, self.release)]
        with suppress(InvalidInput):
            former = [*list_manifests(read_project(copy) or self.project, copy, self.release)]
        base = Base(ref, copy, former, [*list_manifests(self.project, HERE, self.release)])
        base.gaps += gaps
        return base

    def _check_manifests(self, base: Base | None) -> Iterator[Result]:
        """Yield a result for each event of each entry of `manifests`, and one for the comparison with the base."""
        from kubeproof.conformance.systems.kubernetes.invariants.static import list_changed
        from kubeproof.conformance.systems.kubernetes.manifests.checking import check_applications

        invariants, accepted = read_expectations(HERE)
        if base and invariants:
            base.invariants = read_former_invariants(base.folder, invariants)
        executor = self.cluster or make_local_executor(self._processors)
        check = partial(
            check_applications, invariants=invariants, accepted=accepted, out=self._options.out, executor=executor, base=base
        )
        entries = [*list_manifests(self.project, HERE, self.release)]
        applied: set[str] = set()
        for position, settings in enumerate(entries):
            check_entry = partial(check, settings, is_last=position == len(entries) - 1)
            for result in collect_results(settings.subject, check_entry, self.limits()):
                applied.update(list_checked(result), list_unchecked(result))
                yield _point_at_key(result, ("manifests", position))
        if base:
            idle = [invariant for invariant in list_changed(invariants, base.invariants) if invariant.name not in applied]
            base.unchecked += [f"the invariant {invariant.name}: it applies to no object and event" for invariant in idle]
            yield from base.report(BASE_SUBJECT, accepted, invariants)

    def _generate_failover_jobs(self, given: str | FailoverEntry) -> Iterator[Job]:
        entry = FailoverEntry([given]) if isinstance(given, str) else given
        entry = structs.replace(entry, files=[*expand_patterns(entry.files, HERE)], release=self.release or entry.release)
        for subject, check in list_clusters(entry):
            yield from split_job("failover", subject, check, format_failure)

    def _generate_conform_jobs(
        self, name: str, entry: ComponentEntry | ApiServerEntry | StoreEntry | ElectorEntry
    ) -> Iterator[Job]:
        from kubeproof.conformance.commands.conform.component.job import add_entry_options, list_component_jobs
        from kubeproof.conformance.commands.conform.elector.job import make_elector_job
        from kubeproof.conformance.commands.conform.store.job import make_store_job

        match entry:
            case ApiServerEntry():
                yield make_api_server_job(entry, None)
            case StoreEntry():
                yield make_store_job(entry)
            case ElectorEntry():
                yield make_elector_job(entry, None, None)
            case ComponentEntry():
                tests = structs.replace(entry, plans=[*expand_patterns(entry.plans, HERE)])
                yield from list_component_jobs(name, tests, add_entry_options(self._options, entry))

    def _generate_proof_jobs(self) -> Iterator[Job]:
        """Yield a job for each property of each entry of `prove`."""
        from kubeproof.conformance.proofs.custom import prove_all
        from kubeproof.conformance.proofs.prove import load_hints
        from kubeproof.conformance.proofs.work import ProofOptions
        from kubeproof.models.catalogue import NAMES

        how = ProofOptions(make_local_executor(self._processors), load_hints(set(self.project.prove) & set(NAMES)))

        def prove(name: str, limits: Limits) -> list[Result]:
            return [*prove_all([name], None, how, limits)]

        for name in expand_patterns(self.project.prove, HERE):
            yield from split_job("proof", name, partial(prove, name), partial(format_proof, explain=False))


def _attribute(jobs: Iterator[Job], key: str, *inner: str | int) -> Iterator[Job]:
    """Yield the jobs of an entry. An entry that is invalid gets one job that says so, and hides no other."""
    try:
        for job in jobs:
            yield _point_at_keys(job, key, *inner)
    except InvalidInput as error:
        invalid = error.make_result(name_configuration(HERE), key)
        yield _point_at_keys(Job(key, invalid.subject, lambda *_: invalid), key, *inner)


def _point_at_keys(job: Job, *entry: str | int) -> Job:
    """Let the message about invalid input name its key in the configuration. `entry` is where the job's own keys are."""
    return job._replace(judge=lambda _, limits: _point_at_key(job.run(limits), entry))


def _point_at_key(result: Result, entry: tuple[str | int, ...]) -> Result:
    if result.input_error and (error := point_at_key(result.input_error, HERE, entry)):
        return error.make_result(result.subject, result.kind, result.details, seconds=result.seconds)
    return result


def _make_resumable(job: Job, subject: Subject, unfinished: UnfinishedResults) -> Job:
    """Let a job reuse the result of an interrupted run. Custom models and nodes may depend on any file, so they always run."""
    is_shipped = subject.kind == "exploration" and not Path(subject.name).suffix
    stamp = "" if is_shipped else hash_input(Path(subject.name))
    if stamp is None or subject.kind == "model" or subject.node:
        return job
    if subject.kind == "exploration" and not is_shipped and has_files(subject.name):
        return job
    name = f"{subject.kind} {subject.name} {subject.settings} {subject.custom_controllers} {stamp}"
    return job._replace(judge=lambda path, limits: unfinished.recall_or_check(name, lambda: job.judge(path, limits)))


def _distribute_jobs(
    subjects: Sequence[Subject], limits: Callable[[], Limits], cluster: Cluster, keep_steps: bool
) -> Iterator[Job]:
    """Yield jobs whose results are computed ahead on a ray cluster. They are numbered, since names need not be unique."""
    from kubeproof.conformance.scenarios.ahead import Ahead

    by_number = {str(number): subject for number, subject in enumerate(subjects)}

    def check(number: str, its_limits: Limits) -> Result:
        subject = by_number[number]
        return _make_job(subject, threads=1, keep_steps=keep_steps).judge(subject.name, its_limits)

    ahead = Ahead("verify", check, [*by_number], limits, cluster)

    def fetch(number: str, job: Job, _subject: str, _limits: Limits) -> Result:
        return replace(ahead(number), kind=job.kind, subject=job.subject)

    for number, subject in by_number.items():
        job = _make_job(subject, 1)
        yield job._replace(judge=partial(fetch, number, job))


def _make_job(subject: Subject, threads: int, *, keep_steps: bool = False) -> Job:
    """Return the job that checks an input as the command of its kind does."""
    from kubeproof.conformance.check import check_file
    from kubeproof.conformance.scenarios.explore import How, explore_scenario
    from kubeproof.conformance.scenarios.own_model import import_model
    from kubeproof.conformance.scenarios.replay import replay

    how = How(threads, keeps_steps=True, node=subject.node, keeps_own_steps=keep_steps)

    def explore_model(name: str, limits: Limits) -> Result:
        with import_model(name) as own:
            return explore_scenario(name, own.make_scenario(), limits, replace(how, refines=subject.refines))

    def check(path: str, limits: Limits) -> Result:
        result = check_file(path, None, limits, custom_controllers=subject.custom_controllers, jobs=threads)
        options = [f"--custom-controller={name}" for name in subject.custom_controllers]
        return replace(result, details=result.details | CheckDetails(replay=shlex.join(["kubeproof", "check", path, *options])))

    match subject.kind:
        case "check":
            return Job("check", subject.name, check, format_check_result)
        case "replay":
            return Job("replay", subject.name, replay)
        case "model":
            return Job("exploration", subject.name, explore_model, format_exploration)

    def explore(name: str, limits: Limits) -> Result:
        return explore_input(name, subject.settings, UserInputs(), limits, how)

    return Job("exploration", subject.name, explore, format_exploration)
