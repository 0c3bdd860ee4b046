"""`kubeproof replay`: runs a stored counterexample or simulation again.

By default it runs on the code that produced it (scenarios/replay.py), and `holds` means that every event recurs. With `--real`,
a counterexample of a failover is forced on real etcd and Kubernetes (conform/real/), to learn whether the finding is true of
those or only of the reference.
"""

from __future__ import annotations

from contextlib import closing

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.interactive import interactive_option, reject_other_options, serve_run
from kubeproof.conformance.cli.options import add_engine_options
from kubeproof.conformance.cli.output import Report


@click.command(cls=Command, manual="command-line.md")
@click.argument("runs", metavar="RUN...", nargs=-1, required=True)
@click.option("--node", metavar="NODE", help="The implementation of the Run. Required for a custom one.")
@click.option("--model", metavar="FILE.py[:NAME]", help="The custom model or specification, if the Run was made with one.")
@click.option("--real", is_flag=True, help="Replay a Run of `explore failover` on the etcd and Kubernetes from the PATH.")
@interactive_option
@add_engine_options
def replay(runs: tuple[str, ...], node: str | None, model: str | None, real: bool, interactive: bool, report: Report) -> int:
    """Reproduce a recorded Run, and compare it.

    Runs of the simulator and of the explorer are compared event by event. RUN is a file (compressed, too)
    or - for standard input. The verdict is about the reproduction: a counterexample that occurs again holds.
    A recording of live clients cannot be repeated, and gets the verdict of `check`.

    With --real the verdict is about Kubernetes: violated if the counterexample is confirmed, holds if it is
    refuted, and unknown if a component has not done a step in time.

    \b
    Example:
      kubeproof replay *.ndjson
      kubeproof replay failover-more_pods.ndjson --real
      kubeproof replay failover-more_pods.ndjson --interactive
    """
    if interactive:
        reject_other_options("--node", "--model")
        return serve_run(runs, node, model)
    if real:
        if node or model:
            raise click.UsageError("--real replays Runs of `explore failover`, which have no --node or --model")
        return _replay_on_real_components(runs, report)
    from kubeproof.conformance.scenarios.replay import replay as replay_run

    return report.check_all("replay", runs, lambda run, limits: replay_run(run, limits, node, model))


def _replay_on_real_components(runs: tuple[str, ...], report: Report) -> int:
    from kubeproof.conformance.conform.real.replay import RealCluster
    from kubeproof.conformance.record.interruption import interrupt_on_signals

    with interrupt_on_signals(), closing(RealCluster()) as cluster:
        return report.check_all("replay", runs, cluster.replay)
