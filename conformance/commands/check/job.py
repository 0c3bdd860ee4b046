"""The jobs of `kubeproof check`.

This is the one place that chooses how files are checked: one by one, as the logs of one cluster, against a specification, or by a
replay. check/ detects each format and runs its checker.
"""

from __future__ import annotations

import shlex
from collections.abc import Callable, Sequence
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING

from msgspec import structs

from kubeproof.conformance.catalogue import FORMAT_NAMES
from kubeproof.conformance.commands.accepted import add_acceptance
from kubeproof.conformance.commands.check.demands import add_shared_demands, compare_with_candidates
from kubeproof.conformance.commands.check.history_model import open_history_model
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.check.presenter import CheckPresenter
from kubeproof.conformance.commands.check.story import make_story_job
from kubeproof.conformance.commands.check.whole import check_whole_cluster, is_whole_cluster
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job, hash_inputs
from kubeproof.conformance.commands.options import list_assignments
from kubeproof.conformance.commands.table import prefer
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.run import peek_header
from kubeproof.conformance.run.settings.names import require_known
from kubeproof.conformance.run.settings.releases import check_release, choose_release

if TYPE_CHECKING:
    from kubeproof.conformance.check.grouping import Group
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant


def make_jobs(
    options: CheckOptions,
    execution: Execution,
    *,
    has_replay: bool = False,
    announces: bool = False,
    custom_controllers: Sequence[str] = (),
) -> list[Job]:
    """Return a job for each trace. Raises InvalidInput.

    With `has_replay`, a result names the command that repeats it. A job that `announces` tells the violations in a long log
    early. `custom_controllers` are those of a whole configuration, which need not occur in these files.
    """
    options.require_valid(has_cluster=execution.cluster is not None)
    # A mistake in one of these is reported once, not for each file.
    if options.format is not None:
        require_known("--format", [options.format], FORMAT_NAMES)
    if options.object is not None:
        return [make_story_job(options)]
    invariants = [invariant.name for invariant in _parse_invariants(options)]
    has_own_model = _names_python(options.model) and _has_paths_to_replay(options)
    if not has_own_model:  # Otherwise the file has their model, and none of a client history.
        with open_history_model(options.model):
            pass
    processors = 1 if execution.cluster else execution.processors
    tell = execution.tell if announces and not execution.cluster else None
    own = partial(
        CheckPresenter,
        all_violations=options.all,
        has_custom_spec=_names_python(options.spec),
        invariants=invariants,
        limits=execution.limits(),
    )
    present = prefer(own, CheckDetails)

    violated: set[str] = set()

    def check(trace: CheckOptions, group: Group, _subject: str, limits: Limits) -> Result:
        if has_own_model or _has_paths_to_replay(trace):
            result = _check_or_replay(trace, processors, limits)
        else:
            result = _check_trace(trace, processors, limits, tell)
            if result.verdict is Verdict.VIOLATED:  # It would violate that property together with any other file.
                violated.update(trace.files)
            group = group._replace(candidates=[path for path in group.candidates if path not in violated])
            result = compare_with_candidates(
                result, group, lambda files: _check_trace(structs.replace(trace, files=files), processors, limits)
            )
        if has_replay:
            command = shlex.join(["kubeproof", "check", *trace.files, *trace.list_flags()])
            result = replace(result, details=result.details | CheckDetails(replay=command))
        return result

    jobs = []
    for group in _group_files(options, execution.limits()):
        trace = structs.replace(options, files=group.paths, custom_controllers=[*custom_controllers, *options.custom_controllers])
        fingerprint = partial(_hash_trace, trace, group.candidates)
        jobs.append(Job(trace.kind, " ".join(group.paths), partial(check, trace, group), present, fingerprint=fingerprint))
    jobs = add_acceptance(jobs, options.accepted, updates=options.update_accepted)
    return add_shared_demands(execution.distribute(jobs, execution.cluster), options)


def _has_paths_to_replay(options: CheckOptions) -> bool:
    """Return whether a file is a path through a model, and no option asks for something that a replay would ignore."""
    flags = {word.partition("=")[0] for word in options.list_flags() if word != "--format=run"}
    if not flags <= {"--model", "--all", "--rules", "--accepted"}:
        return False
    return any(header and header.is_counterexample for header in map(peek_header, options.files))


def _names_python(name: str | None) -> bool:
    return name is not None and ".py" in name


def _group_files(options: CheckOptions, limits: Limits) -> list[Group]:
    """Return the files of each trace."""
    from kubeproof.conformance.check.grouping import Group, group_paths

    if options.merge or options.whole_cluster:
        return [Group(options.files)]
    if all(value is None for value in (options.rules, options.release, options.model, options.initial_value)):
        return group_paths(options.files, limits)
    return [Group([path]) for path in options.files]  # These options are for formats whose files stand alone.


def _check_trace(options: CheckOptions, processors: int, limits: Limits, tell: Callable[[str], object] | None = None) -> Result:
    """Check all files of the options as one trace."""
    from kubeproof.conformance.check import check_file, check_merged

    if is_whole_cluster(options):
        return check_whole_cluster(options, limits)
    if options.spec is not None:
        from kubeproof.conformance.check.specification import check_against

        return check_against(
            options.spec,
            options.files,
            options.format,
            limits,
            forbidden=options.forbid,
            cache_lag_s=options.cache_lag,
            jobs=processors,
        )
    if options.merge or len(options.files) > 1:
        return check_merged(
            options.files,
            options.format,
            limits,
            _parse_invariants(options),
            clock_skew=options.clock_skew,
            cache_lag_s=options.cache_lag,
            scheduler_profiles=options.scheduler_profiles,
            custom_controllers=options.custom_controllers,
            jobs=processors,
            tell=tell,
        )
    with open_history_model(options.model) as model:
        result = check_file(
            options.files[0],
            options.format,
            limits,
            all_violations=options.all,
            model=model,
            initial_value=None if options.initial_value is None else str(options.initial_value),
            invariants=_parse_invariants(options),
            rules=options.rules,
            release=check_release(options.release),
            cache_lag_s=options.cache_lag,
            scheduler_profiles=options.scheduler_profiles,
            custom_controllers=options.custom_controllers,
            jobs=processors,
            tell=tell,
        )
    return choose_release(options.release).mark(result)


def _parse_invariants(options: CheckOptions) -> tuple[Invariant, ...]:
    if not (options.always or options.eventually):
        return ()
    from kubeproof.conformance.systems.kubernetes.invariants import parse_invariant_options

    return parse_invariant_options(list_assignments(options.always), list_assignments(options.eventually))


def _hash_trace(options: CheckOptions, candidates: Sequence[str]) -> str | None:
    if options.spec or options.model:  # They may depend on any file.
        return None
    return hash_inputs(options, [*options.files, *candidates])


def _check_or_replay(options: CheckOptions, processors: int, limits: Limits) -> Result:
    """Check a trace, or replay a path through a model."""
    from kubeproof.conformance.scenarios.counterexamples import check_counterexample, needs_model

    path = options.files[0]
    model = options.model
    header = peek_header(path)
    if _names_python(model):
        if not (header and needs_model(header)):
            raise InvalidInput(path, None, "expected only counterexamples of a custom model with this --model")
        options = structs.replace(options, model=None)
    if header is None or not header.is_counterexample:
        return _check_trace(options, processors, limits)
    if header.system != "raft" and (options.rules or options.model):
        flag = "--rules" if options.rules else f"--model {options.model}"
        raise InvalidInput(path, None, f"expected no {flag} with steps of the model {header.system!r}")
    # Raft's counterexamples are also traces, but no trace shows a violation of liveness.
    if header.system == "raft" and (checked := _check_trace(options, processors, limits)).verdict is not Verdict.HOLDS:
        return checked
    return check_counterexample(path, header, limits, model)
