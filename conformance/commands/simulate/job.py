"""The jobs of `kubeproof simulate`, one for each seed.

The systems take different options. So only those that the user has given are passed to the system's `simulate` function (see
catalogue.py), and one that it lacks is an error.
"""

from collections.abc import Callable, Container
from functools import partial
from inspect import signature

from kubeproof.conformance.catalogue import load_simulation
from kubeproof.conformance.commands.execution import Execution
from kubeproof.conformance.commands.job import Job
from kubeproof.conformance.commands.options import list_assignments, reject_option
from kubeproof.conformance.commands.shared_demands import share_demands
from kubeproof.conformance.commands.simulate.demands import list_demands, note_injected
from kubeproof.conformance.commands.simulate.options import SimulateOptions
from kubeproof.conformance.commands.simulate.presenter import SimulationPresenter
from kubeproof.conformance.commands.table import prefer
from kubeproof.conformance.run.disk.replacing import list_mentioned, require_replaceable
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.simulation import SimulationDetails
from kubeproof.conformance.run.results.result import Result

SimulateSeed = Callable[[int, Limits], Result]


def make_jobs(options: SimulateOptions, execution: Execution) -> list[Job]:
    """Return the jobs, which run in parallel. Raises InvalidInput."""
    options.require_valid(has_cluster=execution.cluster is not None)
    for output in options.list_outputs():
        require_replaceable([output], list_mentioned(options.spec or "", "--spec"))
    name = options.system or options.spec or ""
    simulate = _prepare_system(name, options) if options.system else _prepare_specification(name, options)
    seeds = {f"{name} seed {seed}": seed for seed in range(options.seed, options.seed + options.seeds)}

    def simulate_subject(subject: str, limits: Limits) -> Result:
        return note_injected(simulate(seeds[subject], limits))

    presenter = partial(SimulationPresenter, requested_events=options.events)
    present = prefer(presenter, SimulationDetails)
    jobs = [Job(options.kind, subject, simulate_subject, present) for subject in seeds]
    executor = execution._replace(jobs=min(len(jobs), execution.processors)).make_executor() if jobs[1:] else execution.cluster
    return share_demands(execution.distribute(jobs, executor), list_demands(options))


def _select_arguments(options: SimulateOptions, known: Container[str], what: str) -> dict[str, object]:
    """Return what the user has given, by the parameters of the systems. Raises InvalidInput for one that is not `known`."""
    arguments: dict[str, object] = {
        "masters": options.masters,
        "nodes": options.nodes,
        "topology": options.topology,
        "events": options.events,
        "faults": options.faults or None,
        "workload": options.workload or None,
        "bug": options.bugs or None,
        "options": options.settings or None,
        "liveness": options.liveness or None,
        "out": options.out,
        "release": options.release,
        "fenced": options.fenced,
    }
    given = {name: value for name, value in arguments.items() if value is not None}
    for name in given:
        if name not in known:
            flag = "--set" if name == "options" else f"--{name}"
            raise reject_option(flag, f"{flag} has no meaning for {what}")
    return given


def _prepare_specification(name: str, options: SimulateOptions) -> SimulateSeed:
    from kubeproof.conformance.check.specification import open_specification
    from kubeproof.conformance.validation.instances import make_header, read_settings
    from kubeproof.conformance.validation.simulation import STEPS, simulate_specification

    _select_arguments(options, ("events", "options", "out"), "--spec")
    settings = read_settings(options.settings) if isinstance(options.settings, list) else options.settings
    # A mistake in the file or the settings is reported once, not for each seed.
    with open_specification(name) as spec:
        header = make_header(spec, settings, "--set")
    steps_max = STEPS if options.events is None else options.events

    def simulate(seed: int, limits: Limits) -> Result:
        with open_specification(name) as spec:
            return simulate_specification(name, spec, header, seed=seed, steps_max=steps_max, out=options.out, limits=limits)

    return simulate


def _prepare_system(system: str, options: SimulateOptions) -> SimulateSeed:
    arguments = _select_arguments(options, signature(load_simulation(system).simulate).parameters, system)
    if options.bugs:
        from kubeproof.conformance.scenarios.scenario import resolve_switches

        arguments["bug"] = tuple(resolve_switches(options.bugs))
    if options.settings:
        from kubeproof.conformance.systems.raft.simulation.options import read_options

        arguments["options"] = read_options(list_assignments(options.settings))

    def simulate(seed: int, limits: Limits) -> Result:
        result: Result = load_simulation(system).simulate(system, seed=seed, limits=limits, **arguments)
        return result

    return simulate
