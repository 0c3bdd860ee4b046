"""Turns the entries of kubeproof.toml into the options that their commands would get, and these into jobs."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress
from functools import partial
from importlib import import_module
from itertools import chain, groupby
from pathlib import Path
from typing import NamedTuple

from msgspec import structs

from kubeproof.conformance.commands.bugs.options import BugOptions
from kubeproof.conformance.commands.check.options import CheckOptions
from kubeproof.conformance.commands.configuration import HERE, expand_patterns
from kubeproof.conformance.commands.conform.component.options import ComponentOptions
from kubeproof.conformance.commands.designs.options import DesignOptions
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.explore.options import ExploreOptions
from kubeproof.conformance.commands.failover.options import FailoverOptions
from kubeproof.conformance.commands.interaction.options import InteractionOptions
from kubeproof.conformance.commands.job import Job, choose_subfolder
from kubeproof.conformance.commands.operator.options import CampaignOptions, OperatorOptions
from kubeproof.conformance.commands.options import Options, list_assignments
from kubeproof.conformance.commands.prove.options import ProveOptions
from kubeproof.conformance.commands.replay.options import ReplayOptions
from kubeproof.conformance.commands.schedule.options import ScheduleOptions
from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.commands.verify.options import VerifyOptions
from kubeproof.conformance.commands.verify.project import ConformTable, Node, Project, Refining
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.settings.configuration import Keys
from kubeproof.conformance.run.settings.releases import GivenRelease

FIRST_KEYS = ("failover", "operators", "conform", "prove", "designs", "check", "replay", "explore", "models", "nodes")
"""The order of the results. Any other key whose entries are options follows these."""
FROM_TEXTS: Mapping[str, Callable[[list[str]], Options]] = {
    "failover": FailoverOptions,
    "prove": ProveOptions,
    "designs": DesignOptions,
    "replay": ReplayOptions,
    "explore": ExploreOptions,
    "models": lambda names: ExploreOptions(models=names),
    "interaction": InteractionOptions,
    "bugs": BugOptions,
}
"""The options for which a text stands."""


class Entry(NamedTuple):
    """The options of a command, and where the configuration has them."""

    keys: Keys
    options: Options


def list_entries(project: Project) -> Iterator[Entry]:
    """Yield all entries but those of `manifests`, with the files of their patterns. Raises InvalidInput."""
    for key in dict.fromkeys([*FIRST_KEYS, *Project.__struct_fields__]):
        for keys, options in _read_entries((key,), getattr(project, key)):
            files = {name: [*expand_patterns(getattr(options, name), HERE)] for name in options.patterns}
            yield Entry(keys, structs.replace(options, **files))


def _read_entries(keys: tuple[str, ...], value: object) -> Iterator[Entry]:
    if isinstance(value, ConformTable):
        for field in structs.fields(value):
            yield from _read_entries((*keys, field.encode_name), getattr(value, field.name))
    if not isinstance(value, list):
        return
    key = keys[0]
    if key == "check" and (texts := [item for item in value if isinstance(item, str)]):
        yield Entry(keys, CheckOptions(texts))  # As on one command line, a log and its snapshot are one cluster.
    for position, item in enumerate(value):
        match item:
            case Options():
                yield Entry((*keys, position), item)
            case Refining():
                yield Entry((*keys, position), ExploreOptions(models=[item.model], refines=item.refines))
            case Node():
                yield Entry((*keys, position), ExploreOptions(item.scenarios, node=item.command))
            case str() if key in FROM_TEXTS:
                yield Entry((*keys, position), FROM_TEXTS[key]([item]))


def takes_release(entry: Entry) -> bool:
    """Return whether the release of the command line can apply to an entry."""
    if isinstance(entry.options, SimulateOptions):
        return entry.options.system == "cluster"
    takers = FailoverOptions, CampaignOptions, ProveOptions, DesignOptions, ScheduleOptions, ExploreOptions
    return isinstance(entry.options, takers)


def make_entry_jobs(entry: Entry, project: Project, given: VerifyOptions, execution: Execution) -> Iterable[Job]:
    """Return the jobs of an entry's command, with what the configuration and `verify` add to it. Raises InvalidInput."""
    options = entry.options
    package = type(options).__module__.rpartition(".")[0]
    make_jobs: Callable[..., Iterable[Job]] = import_module(f"{package}.job").make_jobs
    if given.release and isinstance(options, FailoverOptions | CampaignOptions):
        options = structs.replace(options, release=given.release)
    if isinstance(options, ProveOptions):  # The release of all entries need not change each proof.
        make_jobs = partial(make_jobs, default_release=given.release or project.release)
        options = structs.replace(options, release=None if given.release else options.release)
    if isinstance(options, ScheduleOptions | DesignOptions):
        options = structs.replace(options, release=given.release or options.release or project.release)
    match options:
        case FailoverOptions():
            return make_jobs(options, execution, project.release)
        case SimulateOptions(system="cluster") if given.release:
            return make_jobs(structs.replace(options, release=given.release), execution)
        case SimulateOptions(takes_default_release=True):
            return make_jobs(structs.replace(options, release=project.release), execution)
        case CheckOptions():
            custom = project.custom_controllers if options.spec is None else ()
            return make_jobs(options, execution, has_replay=True, custom_controllers=custom)
        case OperatorOptions():
            folder = choose_subfolder(execution.out, options.plan)
            return make_jobs(options, execution._replace(out=Path(folder) if folder else None), project.release)
        case ComponentOptions():
            return make_jobs(options, execution, entry.keys[1])
        case ProveOptions() if options.specs:
            local = execution._replace(cluster=None)  # Workers cannot prove a file.
            return chain(*[make_jobs(structs.replace(options, specs=names), local) for names in _split_proofs(options)])
        case ExploreOptions():
            return [job for search in _split_searches(options, project, given, execution) for job in make_jobs(search, execution)]
    return make_jobs(options, execution)


def _split_proofs(options: ProveOptions) -> Iterator[list[str]]:
    """Yield the names that get the remaining time together. A property is looked up in all shipped ones, as by the command."""
    from kubeproof.conformance.proofs.custom_file import is_file_name

    if options.release:  # One proof that depends on it is enough.
        yield options.specs
        return
    for are_files, names in groupby(options.specs, is_file_name):
        if options.property and not are_files:
            yield [*names]
        else:
            yield from ([name] for name in names)


def _split_searches(
    options: ExploreOptions, project: Project, given: VerifyOptions, execution: Execution
) -> Iterator[ExploreOptions]:
    """Yield the options for each scenario, since only those of Kubernetes have a release, and then those for the models."""
    from kubeproof.conformance.commands.explore.job import resolve_options
    from kubeproof.conformance.scenarios.own_model import is_design

    options = resolve_options(options, execution)
    options.keep_steps |= given.keep_steps or project.keep_steps
    if options.has_only_node():
        yield options
    settings = list_assignments(options.settings)
    for name in options.scenarios:
        search = structs.replace(options, scenarios=[name], models=[])
        if release := _name_release(name, options, given.release, project.release, execution):
            search.settings = [setting for setting in settings if not setting.startswith("release=")]
            search.release = release
        yield search
    release = given.release or (None if any(each.startswith("release=") for each in settings) else project.release)
    designs = [*filter(is_design, options.models)] if release else []
    if designs:
        others = [setting for setting in settings if not setting.startswith("release=")]
        yield structs.replace(options, scenarios=[], models=designs, settings=others, release=release)
    if models := [name for name in options.models if name not in designs]:
        yield structs.replace(options, scenarios=[], models=models)


def _name_release(
    name: str, options: ExploreOptions, selected: str | None, default: GivenRelease, execution: Execution
) -> GivenRelease:
    """Return the release of the command line for a scenario of Kubernetes, or the repository's unless it has its own."""
    if not (selected or default):
        return None
    from kubeproof.conformance.failover_search.reading import has_own_release
    from kubeproof.conformance.scenarios.scenario import load, names_release

    settings = list_assignments(options.settings)
    with suppress(InvalidInput):  # Its exploration reports that.
        scenario = load(name, settings, options.node, options.files)
        if scenario.find_release():
            has_own = names_release(name, settings) or has_own_release(scenario.files, execution.limits())
            return selected if has_own else selected or default
    return None
