"""`kubeproof explore`: model-checks a small system by visiting every reachable state.

The input is a scenario, which names a system with its size and faults, or a user's model in Python. This module rejects options
that exclude each other, and dispatches to one of three modes: the exhaustive search (scenarios/explore.py), random walks
(scenarios/walk.py), or the table of all failovers (explore_all.py).
"""

from __future__ import annotations

import sys
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.catalogue import MAPS
from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.completion import complete_scenario, make_completer
from kubeproof.conformance.cli.interactive import interactive_option, reject_other_options, serve_model, serve_scenario
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    forbid_option,
    keep_runs_in,
    keep_steps_option,
    make_jobs_option,
    out_option,
    release_option,
    require_distinct_settings,
    set_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.scenario_help import print_scenarios, write_settings
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.explore.inputs import UserInputs, explore_input, load_input, split_arguments
from kubeproof.conformance.commands.explore.presenter import format_exploration
from kubeproof.conformance.report.lines import make_printable
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result
from kubeproof.impl.release import Release

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


def _note(text: str) -> None:
    print_text([make_printable(text)], sys.stderr)


class _Explore(Command):
    """Its help also describes the scenarios on the command line."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        ctx.meta[__name__] = [*args]  # click prints the help before it assigns any argument.
        return super().parse_args(ctx, args)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        for scenario in manual.list_scenarios():
            if scenario.ids[0] in ctx.meta.get(__name__, ()):
                write_settings(scenario, formatter)
        super().format_epilog(ctx, formatter)


@click.command(cls=_Explore, manual="exploring.md")
@click.argument("scenarios", metavar="SCENARIO...", nargs=-1, shell_complete=complete_scenario)
@click.option(
    "--list", "list_", is_flag=True, help="Describe the scenarios that ship, or those that mention each word in SCENARIO."
)
@click.option("--group", type=click.Choice(["quick", "full", "bugs"]), help="All scenarios of a group.")
@click.option("--all", "all_", is_flag=True, help="Explore a failover with each workload and fault, and print a table.")
@click.option("--pairs", is_flag=True, help="With --all: also try pairs of faults.")
@set_option
@click.option("--faults", cls=Option, stands_for="--set fault=NAME", multiple=True, metavar="NAME")
@release_option
@make_jobs_option(aliases=["--threads"])
@click.option("--exact", is_flag=True, help="Store complete states instead of fingerprints.")
@click.option(
    "--checkpoint",
    type=click.Path(file_okay=False, path_type=Path),
    metavar="DIR",
    help="Save the search in this folder, and resume it from there.",
)
@click.option(
    "--refines",
    multiple=True,
    metavar="SPEC",
    shell_complete=make_completer(lambda: MAPS, or_files=True),
    help=f"Check each step against {', '.join(MAPS)}, or with the mapping in FILE.py[:NAME]. Repeatable.",
)
@forbid_option
@click.option(
    "--always",
    multiple=True,
    metavar="NAME=CEL",
    help="""For a failover: an invariant of every state, such as 'few=objects("pods").size() <= 3'. Repeatable.""",
)
@click.option("--eventually", multiple=True, metavar="NAME=CEL", help="The same for every converged state. Repeatable.")
@click.option("--node", metavar="NODE", help="Explore this implementation: a name or a command.")
@click.option("--model", "models", multiple=True, metavar="FILE.py[:NAME]", help="Explore a custom model. Repeatable.")
@keep_steps_option
@click.option(
    "--walks", type=click.IntRange(min=1), metavar="N", help="Take N random walks instead, for systems that are too large."
)
@click.option("--seed", type=click.IntRange(min=0), default=1, help="Seed of the random walks.")
@interactive_option
@out_option
@cluster_option
@add_engine_options
def explore(
    scenarios: tuple[str, ...],
    list_: bool,
    group: str | None,
    all_: bool,
    pairs: bool,
    settings: tuple[str, ...],
    faults: tuple[str, ...],
    release: Release | None,
    jobs: int | None,
    exact: bool,
    checkpoint: Path | None,
    refines: tuple[str, ...],
    forbid: tuple[str, ...],
    always: tuple[str, ...],
    eventually: tuple[str, ...],
    node: str | None,
    models: tuple[str, ...],
    keep_steps: bool,
    walks: int | None,
    seed: int,
    interactive: bool,
    out: Path | None,
    cluster: Cluster | None,
    report: Report,
) -> int:
    """Visit every state of a small system.

    A violated property comes with a shortest counterexample.

    SCENARIO is the name of one that ships, or a YAML file with a custom one. With --model, a function in a Python file returns
    the model. After a name, --help also lists its settings. After `failover`, you can give the files of your control plane, as
    for `kubeproof failover`, and your manifests or charts; - is standard input.

    \b
    Examples:
      kubeproof explore --list statefulset
      kubeproof explore failover --help
      kubeproof explore two-phase-commit --set managers=5
      kubeproof explore failover --set workload=job fault=pause --forbid more_pods
      kubeproof explore failover cluster.yaml app.yaml --set fault=pause,etcd-leader faults=2
      kubeproof explore failover --all
      kubeproof explore failover --interactive
      kubeproof explore raft-crash --refines raft
      kubeproof explore raft-elections --node "python my_raft.py"
      kubeproof explore --model my_system.py --set clients=3
    """
    if interactive:
        reject_other_options("--set", "--faults", "--release", "--node", "--model", "--always", "--eventually")
    if list_:
        print_scenarios(scenarios, group, report)
        return 0
    from kubeproof.conformance.scenarios.scenario import list_shipped, load, select_release

    if settings:  # several may follow one --set
        settings = (*settings, *[each for each in scenarios if "=" in each])
        scenarios = tuple([each for each in scenarios if "=" not in each])
    settings += (*select_release(release), *[f"fault={fault}" for fault in faults])
    require_distinct_settings(settings)
    scenarios, files = split_arguments(scenarios)
    inputs = UserInputs(files, always, eventually)
    from kubeproof.conformance.scenarios.track_record import find_skip_reason

    if group:
        for path in list_shipped(group):
            if release and load(path.stem).find_release() is None:
                print_text([f"skipped: {path.stem}: it has no release of Kubernetes"], sys.stderr)
            elif node is None and (why := find_skip_reason(load(path.stem))):
                print_text([f"skipped: {path.stem}: {why}"], sys.stderr)
            else:
                scenarios = (*scenarios, path.stem)
    if not scenarios and not models:
        raise click.UsageError("expected a SCENARIO, --model, --group or --list")
    if any(inputs) and (len(scenarios) != 1 or models or all_ or node):
        raise click.UsageError("expected one SCENARIO, and no --all, --model or --node, with files, --always or --eventually")
    if node is not None and models:
        raise click.UsageError("expected no --node with --model: a model has no nodes")
    if walks and (exact or checkpoint or refines):
        raise click.UsageError("expected no --exact, --checkpoint or --refines with --walks, which visit few states")
    if checkpoint is not None and len(scenarios) + len(models) > 1:
        raise click.UsageError("expected one SCENARIO or --model with --checkpoint")
    if cluster is not None and (exact or checkpoint):
        raise click.UsageError("expected no --exact or --checkpoint with --ray")
    if pairs and not all_:
        raise click.UsageError("expected --all with --pairs; a single pair is --set fault=FIRST,SECOND faults=2")
    if all_ and len(scenarios) != 1:
        raise click.UsageError("expected one SCENARIO with --all: kubeproof explore failover --all")
    if all_ and (models or node or walks or checkpoint or refines):
        raise click.UsageError("expected no --model, --node, --walks, --checkpoint or --refines with --all")
    if interactive:
        if len(scenarios) + len(models) != 1:
            raise click.UsageError("expected one SCENARIO or --model with --interactive")
        if models:
            return serve_model(models[0], settings)
        return serve_scenario(load_input(scenarios[0], settings, inputs, node, _note))
    from kubeproof.conformance.explore.progress import progress_line
    from kubeproof.conformance.scenarios.explore import How, explore_scenario
    from kubeproof.conformance.scenarios.own_model import import_model
    from kubeproof.conformance.scenarios.walk import walk

    keep_runs_in(out)
    if all_:
        from kubeproof.conformance.commands.explore.overview import explore_all
        from kubeproof.conformance.scenarios.failover_table import Table
        from kubeproof.conformance.workers.processes import make_local_executor

        table = Table(scenarios[0], settings, How(exact=exact, forbids=forbid), has_pairs=pairs)
        return explore_all(table, cluster or make_local_executor(jobs or available_processors()), report)
    subjects = (*scenarios, *models)
    # All workers share a single search; of several, each is done by one worker.
    is_single_search = len(subjects) == 1 and not walks
    sharing = cluster if is_single_search else None
    executor = None if is_single_search else cluster
    threads = jobs or (1 if executor else available_processors())

    def search(name: str, limits: Limits) -> Result:
        with progress_line() as show:
            how = How(threads, exact, checkpoint, progress=show, refines=refines, node=node, keeps_steps=True, cluster=sharing)
            how = replace(how, keeps_own_steps=keep_steps, forbids=forbid)
            if name not in models:
                return explore_input(name, settings, inputs, limits, how)
            with import_model(name) as own:
                return explore_scenario(name, own.make_scenario(settings=settings), limits, how)

    def take_walks(name: str, limits: Limits) -> Result:
        if name not in models:
            return walk(name, load_input(name, settings, inputs, node, _note), walks or 0, seed, limits, forbid)
        with import_model(name) as own:
            return walk(name, own.make_scenario(settings=settings), walks or 0, seed, limits, forbid)

    return report.check_all("exploration", subjects, take_walks if walks else search, format_exploration, executor)
