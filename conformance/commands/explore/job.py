"""The jobs of `kubeproof explore`.

They have four modes: the exhaustive search (scenarios/explore.py), random walks (scenarios/walk.py), the table of all
failovers (scenarios/failover_table.py), and the long runs of a Raft library (node_job.py).
"""

from __future__ import annotations

import os
from collections.abc import Callable, Iterator
from contextlib import ExitStack, suppress
from dataclasses import replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING

from msgspec import structs

from kubeproof.conformance.catalogue import SWEEP
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.explore.inputs import (
    FAILOVER,
    UserInputs,
    confirm_pass,
    explore_input,
    has_files,
    load_input,
    reject_idle_demands,
)
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.job import Job, hash_inputs
from kubeproof.conformance.commands.options import DEFAULT_SEED, list_assignments, reject_option, require_distinct_settings
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.settings.releases import GivenRelease

if TYPE_CHECKING:
    from kubeproof.conformance.scenarios.explore import How
    from kubeproof.conformance.scenarios.failover_table import Table


def make_jobs(options: ExploreOptions, execution: Execution, read_default: Callable[[], GivenRelease] | None = None) -> list[Job]:
    """Return a job for each scenario and model, or for each cell of the table. Raises InvalidInput."""
    from kubeproof.conformance.scenarios.explore import How

    options = resolve_options(options, execution)
    execution.keep_runs()
    if options.has_only_node():
        from kubeproof.conformance.commands.explore.node_job import make_node_jobs

        return make_node_jobs(options, execution.processors)
    complete = partial(add_default_release, options, read_default, execution)
    if options.all:
        return _make_cell_jobs(make_table(complete(options.scenarios[0])), execution)
    names = [*options.scenarios, *options.models]
    # All workers share a single search. Of several, each is done by one worker.
    is_single_search = len(names) == 1 and not options.walks
    executor = None if is_single_search else execution.cluster
    how = How(
        threads=(execution.jobs or 1) if executor else execution.processors,
        exact=options.exact,
        checkpoint=Path(options.checkpoint) if options.checkpoint else None,
        keeps_steps=True,
        refines=tuple(options.refines),
        node=options.node,
        cluster=execution.cluster if is_single_search else None,
        keeps_own_steps=options.keep_steps,
        forbids=tuple(options.forbid),
        keeps_result=True,
        explains=True,
        suggests=not options.no_suggestions,
    )
    jobs = []
    for name in names:
        own = complete(name)
        check = partial(_take_walks, own, execution.tell, how.threads) if options.walks else partial(_search, own, how)
        jobs.append(Job(own.kind, name, check, is_local=bool(own.checkpoint), fingerprint=partial(_hash_scenario, own, name)))
    return execution.distribute(jobs, executor)


def resolve_options(options: ExploreOptions, execution: Execution) -> ExploreOptions:
    """Return valid options in which the group has become scenarios, files of Python models, and the release a setting.

    Raises InvalidInput.
    """
    from kubeproof.conformance.scenarios.scenario import read_system, select_release

    settings = [*list_assignments(options.settings), *select_release(options.release)]
    require_distinct_settings(settings)
    in_python = [name for name in options.scenarios if is_python(name)]
    scenarios = [*(name for name in options.scenarios if name not in in_python), *_list_group(options, execution.tell)]
    models = [*in_python, *options.models]
    options = structs.replace(options, scenarios=scenarios, models=models, group=None, settings=settings, release=None)
    options.require_valid(has_cluster=execution.cluster is not None)
    is_random = options.walks or options.has_only_node()
    if options.seed is not None and not is_random and not any(read_system(name) == SWEEP for name in scenarios):
        raise reject_option("--seed", "expected --walks or a sweep with --seed: an exhaustive search draws nothing at random")
    return options


def is_python(name: str) -> bool:
    """Return whether a name is FILE.py[:NAME]."""
    return name.endswith(".py") or ".py:" in name


def add_default_release(
    options: ExploreOptions, read_default: Callable[[], GivenRelease] | None, execution: Execution, name: str
) -> ExploreOptions:
    """Return resolved options for a scenario. One of Kubernetes gets the default, unless it or its files have a release.

    Raises InvalidInput if the default cannot be read, but only for a scenario that needs it.
    """
    if read_default is None:
        return options
    with suppress(InvalidInput):
        if read_default() is None:  # Then the scenario need not be loaded twice.
            return options
    from kubeproof.conformance.scenarios.own_model import is_design
    from kubeproof.conformance.scenarios.scenario import RELEASE, load, select_release

    settings = list_assignments(options.settings)
    if name in options.models:
        if any(setting.startswith(RELEASE) for setting in settings) or not is_design(name):
            return options
        return structs.replace(options, settings=[*settings, *select_release(read_default())])
    try:
        scenario = load(name, settings, options.node, options.files)
    except InvalidInput:  # Its exploration reports that.
        return options
    default = read_default() if scenario.find_release() and scenario.release is None else None
    if default is None:
        return options
    from kubeproof.conformance.failover_search.reading import has_own_release

    if has_own_release(scenario.files, execution.limits()):
        return options
    return structs.replace(options, settings=[*settings, *select_release(default)])


def _list_group(options: ExploreOptions, tell: Callable[[str], object]) -> Iterator[str]:
    if options.group is None:
        return
    from kubeproof.conformance.scenarios.scenario import list_shipped, load
    from kubeproof.conformance.scenarios.track_record import find_skip_reason

    for path in list_shipped(options.group):
        if options.release and load(path.stem).find_release() is None:
            tell(f"skipped: {path.stem}: it has no release of Kubernetes")
        elif options.node is None and (why := find_skip_reason(load(path.stem))):
            tell(f"skipped: {path.stem}: {why}")
        else:
            yield path.stem


def collect_inputs(options: ExploreOptions) -> UserInputs:
    """Return what the user adds to the scenario `failover`."""
    return UserInputs(options.files, list_assignments(options.always), list_assignments(options.eventually))


def _search(options: ExploreOptions, how: How, name: str, limits: Limits) -> Result:
    from kubeproof.conformance.explore.progress import progress_line
    from kubeproof.conformance.scenarios.demands import demand_settings, demand_specification
    from kubeproof.conformance.scenarios.explore import explore_scenario
    from kubeproof.conformance.scenarios.own_model import OwnModel, import_model

    settings = list_assignments(options.settings)
    with progress_line() as show:
        how = replace(how, progress=show)
        if name not in options.models:
            return explore_input(name, settings, collect_inputs(options), limits, how, options.seed)
        keys = [setting.partition("=")[0] for setting in settings]
        how = replace(how, demands=(*demand_settings(keys), *map(demand_specification, how.refines)))
        with import_model(name, options.samples) as own:
            if isinstance(own, OwnModel):
                return explore_scenario(name, own.make_scenario(settings=settings), limits, how)
        from kubeproof.conformance.scenarios.designs import explore_design

        return explore_design(name, own, settings, limits, how)


def _take_walks(options: ExploreOptions, tell: Callable[[str], object], processors: int, name: str, limits: Limits) -> Result:
    from kubeproof.conformance.scenarios.own_model import OwnModel, import_model
    from kubeproof.conformance.scenarios.walk import walk

    settings = list_assignments(options.settings)
    with ExitStack() as stack:
        if name in options.models:
            own = stack.enter_context(import_model(name, options.samples))
            if not isinstance(own, OwnModel):
                raise InvalidInput("--walks", None, "expected no --walks with a design")
            scenario = own.make_scenario(settings=settings)
        else:
            scenario = load_input(name, settings, collect_inputs(options), options.node, tell)
            if scenario.node:
                from kubeproof.conformance.commands.explore.node_job import run_scenario, takes_long_runs

                if takes_long_runs(scenario):
                    return run_scenario(options, processors, name, scenario, limits)
            if scenario.system == FAILOVER and not scenario.given:
                reject_idle_demands(name, scenario, settings, UserInputs())
        seed = DEFAULT_SEED if options.seed is None else options.seed
        return walk(name, scenario, options.walks or 0, seed, limits, tuple(options.forbid))


def _hash_scenario(options: ExploreOptions, name: str) -> str | None:
    """Return None for custom code and for the folders of a user, which may depend on any file."""
    if name in options.models or options.node or options.refines or options.files or has_files(name):
        return None
    return hash_inputs(structs.replace(options, scenarios=[name]), [name] if os.path.exists(name) else [])


def make_table(options: ExploreOptions) -> Table:
    """Return the table of `--all` for resolved options. Raises InvalidInput."""
    from kubeproof.conformance.scenarios.explore import How
    from kubeproof.conformance.scenarios.failover_table import Table

    how = How(exact=options.exact, forbids=tuple(options.forbid), keeps_result=True)
    return Table(options.scenarios[0], list_assignments(options.settings), how, confirm_pass, has_pairs=options.pairs)


def _make_cell_jobs(table: Table, execution: Execution) -> list[Job]:
    from kubeproof.conformance.scenarios.ahead import Ahead

    kind = ExploreOptions.kind
    ahead = Ahead(kind, table.explore_cell, [*table.cells], execution.limits, execution.make_executor(), table.get_batch)
    return [Job(kind, subject, lambda subject, _: ahead(subject), is_local=True) for subject in table.cells]
