"""`kubeproof simulate`: deterministic simulation testing of Raft, etcd or a whole cluster under random faults.

It reaches sizes that are too large to explore exhaustively, and a seed reproduces each run. The systems take different options,
so only those that the user has given are passed to the system's `simulate` function (see catalogue.py), and one that it lacks
is an error. Several seeds run in parallel. With `--spec`, the steps are those of a specification instead.
"""

from __future__ import annotations

from collections.abc import Container, Iterable
from inspect import signature
from typing import TYPE_CHECKING, Any

import click
from click.core import ParameterSource
from click.shell_completion import CompletionItem

from kubeproof.conformance.catalogue import SIMULATIONS, load_simulation
from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.completion import make_id_completer, select_settings
from kubeproof.conformance.cli.options import (
    MIX,
    add_engine_options,
    cluster_option,
    jobs_option,
    make_list_option,
    make_release_option,
    require_distinct_settings,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.report.results import format_result
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result, Verdict

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster
    from kubeproof.conformance.workers.executor import Executor

MISSED = "          this run did not expose the injected bug; other seeds or faults may: try --seeds 100, and --faults"


def _complete_setting(_context: click.Context, _parameter: click.Parameter, incomplete: str) -> list[CompletionItem]:
    return select_settings([entry for entry in manual.read_entries(manual.SIMULATIONS) if entry.kind == "setting"], incomplete)


@click.command(cls=Command, manual="simulation.md")
@click.argument("system", type=click.Choice(list(SIMULATIONS)), required=False)
@click.option(
    "--spec",
    metavar="SPEC",
    shell_complete=make_id_completer("specification", manual.SPECIFICATIONS, or_files=True),
    help="Instead of a system, take random steps of this specification: a name, or FILE.py[:NAME].",
)
@click.option("--masters", type=int, default=3, show_default=True, metavar="N", help="cluster: control-plane nodes.")
@click.option("--nodes", type=int, metavar="N", help="raft, etcd: number of members (3). cluster: number of nodes (10).")
@click.option("--topology", metavar="NAME", help="cluster: etcd is `stacked` on the control plane (default), or `external`.")
@click.option("--seed", type=int, default=1, show_default=True, metavar="S", help="Seed of all random choices, 64 bits.")
@click.option(
    "--seeds", type=click.IntRange(1, 1_000_000), default=1, metavar="N", help="Simulate N clusters: this seed and the next."
)
@click.option("--events", type=int, metavar="N", help="raft: stop after N events (10000). --spec: after N steps (100).")
@make_list_option(
    "--faults",
    "Faults of the environment: crash, partition and others. cluster, etcd: or `all`.",
    make_id_completer("fault", manual.SIMULATIONS),
)
@make_list_option(
    "--workload", "cluster: what users do besides running applications.", make_id_completer("workload", manual.SIMULATIONS)
)
@click.option(
    "--bug",
    multiple=True,
    shell_complete=make_id_completer("bug", manual.BUGS),
    metavar="NAME",
    help="Inject a documented bug. Repeatable.",
)
@click.option(
    "--set",
    "options",
    cls=Option,
    aliases=["--option"],
    multiple=True,
    metavar="KEY[=VALUE]",
    shell_complete=_complete_setting,
    help="raft: a setting of the members. --spec: the size or the elements of a sort, or a constant. Repeatable.",
)
@click.option("--liveness", is_flag=True, help="raft: at the end, stop all faults and check for progress. Others: always.")
@click.option(
    "--out",
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the Run to FILE. --spec: as ITF if it ends in .itf.json; {seed} stands for the seed.",
)
@make_release_option(f"1.36, and with --bug {MIX}")
@jobs_option
@cluster_option
@add_engine_options
@click.pass_context
def simulate(
    context: click.Context,
    /,
    system: str | None,
    spec: str | None,
    seeds: int,
    jobs: int | None,
    cluster: Cluster | None,
    report: Report,
    **arguments: Any,
) -> int:
    """Simulate a cluster or a specification, and check its run.

    `raft` is a cluster of Raft members, `etcd` one of etcd with its clients, `cluster` a whole control plane with its nodes and
    users. The same arguments give the same Run, byte for byte. A violation is kept: at --out, or else in a temporary folder. For
    an unknown fault, bug or option the error lists the known ones.

    \b
    Examples:
      kubeproof simulate raft --nodes 5 --seed 7 --events 20000 --faults crash,partition,loss,duplicate,reorder
      kubeproof simulate raft --set pre_vote --set disk_ms=1-5 --faults membership,compaction --liveness
      kubeproof simulate raft --seed 3 --faults crash --bug raft-vote-not-stored --out violated.ndjson
      kubeproof simulate raft --seeds 100 --faults crash,partition
      kubeproof simulate etcd --seeds 20 --faults all
      kubeproof simulate cluster --masters 3 --nodes 50 --seed 7 --faults crash,partition,pause
      kubeproof simulate --spec lock.py --set node=5 --seeds 10 --out run-{seed}.itf.json
    """
    given = {
        name: value for name, value in arguments.items() if context.get_parameter_source(name) is not ParameterSource.DEFAULT
    }
    require_distinct_settings(arguments["options"])
    first = arguments["seed"]
    if spec is not None and system is None:
        return _simulate_specification(spec, range(first, first + seeds), given, _choose_executor(seeds, jobs, cluster), report)
    if spec is not None or system is None:
        raise click.UsageError(f"expected either a system ({', '.join(SIMULATIONS)}) or --spec")
    return _simulate_system(system, range(first, first + seeds), given, _choose_executor(seeds, jobs, cluster), report)


def _choose_executor(seeds: int, jobs: int | None, cluster: Cluster | None) -> Executor | None:
    if cluster is not None or seeds == 1:
        return cluster
    from kubeproof.conformance.workers.processes import make_local_executor

    return make_local_executor(min(seeds, jobs or available_processors()))


def _refuse_other_options(given: Iterable[str], known: Container[str], what: str) -> None:
    for name in given:
        if name not in known:
            flag = "set" if name == "options" else name
            raise click.UsageError(f"--{flag} has no meaning for {what}")


def _simulate_specification(name: str, seeds: range, given: dict[str, Any], executor: Executor | None, report: Report) -> int:
    from kubeproof.conformance.check.specification import open_specification
    from kubeproof.conformance.validation.instances import make_header, read_settings
    from kubeproof.conformance.validation.simulation import STEPS, simulate_specification

    _refuse_other_options(given, ("seed", "events", "options", "out"), "--spec")
    out = given.get("out")
    if len(seeds) > 1 and out is not None and "{seed}" not in out:
        raise click.UsageError("expected {seed} in the name of --out, since each seed has its own file")
    # A mistake in the file or the settings is reported once, not for each seed.
    with open_specification(name) as spec:
        header = make_header(spec, read_settings(given.get("options", ())), "--set")
    subjects = {f"{name} seed {seed}": seed for seed in seeds}
    steps_max = given.get("events", STEPS)

    def simulate_seed(subject: str, limits: Limits) -> Result:
        with open_specification(name) as spec:
            return simulate_specification(name, spec, header, seed=subjects[subject], steps_max=steps_max, out=out, limits=limits)

    return report.check_all("simulation", [*subjects], simulate_seed, format_result, executor)


def _simulate_system(system: str, seeds: range, given: dict[str, Any], executor: Executor | None, report: Report) -> int:
    from kubeproof.conformance.systems.raft.simulation.options import read_options

    _refuse_other_options(given, signature(load_simulation(system).simulate).parameters, system)
    if "bug" in given:
        from kubeproof.conformance.scenarios.scenario import resolve_switches

        given["bug"] = tuple(resolve_switches(given["bug"]))
    if "options" in given:
        given["options"] = read_options(given["options"])
    if executor is not None and "out" in given:
        raise click.UsageError("expected no --out with --seeds or --ray: only the Runs of violations are kept")
    subjects = {f"{system} seed {seed}": seed for seed in seeds}

    def simulate_seed(subject: str, limits: Limits) -> Result:
        result: Result = load_simulation(system).simulate(system, limits=limits, **given | {"seed": subjects[subject]})
        return result

    def format_simulation(result: Result) -> list[str]:
        lines = format_result(result)
        if "bug" in given and len(seeds) == 1 and result.verdict is Verdict.HOLDS:
            lines.append(MISSED)
        return lines

    return report.check_all("simulation", [*subjects], simulate_seed, format_simulation, executor)
