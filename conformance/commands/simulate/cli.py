"""`kubeproof simulate`: deterministic simulation testing of Raft, etcd or a whole cluster under random faults.

It reaches sizes that are too large to explore exhaustively, and a seed reproduces each run.
With `--spec`, the steps are those of a specification instead.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import click
from click.shell_completion import CompletionItem

from kubeproof.conformance.catalogue import SIMULATIONS
from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command, Option
from kubeproof.conformance.cli.completion import make_id_completer, select_settings
from kubeproof.conformance.cli.options import (
    add_engine_options,
    cluster_option,
    fill_options,
    jobs_option,
    make_list_option,
    release_option,
)
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.configured_folder import read_configured_release
from kubeproof.conformance.commands.simulate.job import make_jobs
from kubeproof.conformance.commands.simulate.options import DEFAULTS, SimulateOptions
from kubeproof.conformance.run.disk.output_kinds import SIMULATION

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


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
@click.option("--masters", type=int, metavar="N", help="The number of control-plane nodes of `cluster`. Default: 3.")
@click.option("--nodes", type=int, metavar="N", help="The number of members (default: 3), or of workers in `cluster` (10).")
@click.option("--topology", metavar="NAME", help="Whether the etcd of `cluster` is `stacked` (the default) or `external`.")
@click.option(
    "--seed", type=int, default=DEFAULTS.seed, show_default=True, metavar="S", help="Seed of all random choices, 64 bits."
)
@click.option(
    "--seeds",
    type=click.IntRange(1, 1_000_000),
    default=DEFAULTS.seeds,
    metavar="N",
    help="Simulate N clusters: this seed and the next.",
)
@click.option("--events", type=int, metavar="N", help="Run at least N events of `raft` (10000), or N steps of --spec (100).")
@make_list_option(
    "--faults",
    "Inject these faults, such as crash, partition or node_loss. For cluster and etcd, you can also write `all`.",
    make_id_completer("fault", manual.SIMULATIONS),
)
@make_list_option(
    "--workload",
    "What the users of `cluster` do besides running applications.",
    make_id_completer("workload", manual.SIMULATIONS),
)
@click.option(
    "--bug",
    "bugs",
    multiple=True,
    shell_complete=make_id_completer("bug", manual.BUGS),
    metavar="NAME",
    help="Inject a documented bug. Repeatable.",
)
@click.option(
    "--set",
    "settings",
    multiple=True,
    metavar="KEY[=VALUE]",
    shell_complete=_complete_setting,
    help="Change a setting of the members of `raft`, or a sort or constant of --spec. Repeatable.",
)
@click.option("--liveness", is_flag=True, help="Finally stop all faults and check that `raft` recovers. The others always do.")
@click.option(
    "--out",
    cls=Option,
    writes=SIMULATION,
    type=click.Path(dir_okay=False),
    metavar="FILE",
    help="Write the trace to FILE. With --spec, {seed} stands for the seed, and a name that ends in .itf.json selects ITF.",
)
@click.option(
    "--fenced/--no-fenced",
    default=None,
    help="Keep former leaders of `cluster` from writing, unlike in Kubernetes, and shorten its timeouts."
    " Default: only with --bug and without --release.",
)
@release_option
@jobs_option
@cluster_option
@add_engine_options
def simulate(jobs: int | None, cluster: Cluster | None, report: Report, **values: Any) -> int:
    """Run a built-in cluster, etcd or Raft under random faults, and check what it does.

    `cluster` is a whole control plane with its nodes and users, `etcd` is etcd with its clients, and `raft` is a group of
    Raft members. To simulate your own cluster, run `kubeproof failover FILE` instead.

    The same arguments always give the same trace, so a seed reproduces a violation. The trace of a violation is saved at
    --out, or else in a temporary folder. `kubeproof help generated/failures.md` lists the faults.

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
    options = fill_options(SimulateOptions, values)
    if options.takes_default_release:
        options.release = read_configured_release()
    return report.run_all(*make_jobs(options, report.make_execution(jobs, cluster)))
