"""`kubeproof replay`: runs a stored counterexample or simulation again.

By default it runs on the code that produced it (scenarios/replay.py), and `holds` means that every event recurs. With `--real`,
a counterexample of a failover is forced on real etcd and Kubernetes (conform/real/), to learn whether the finding is true of
those or only of the reference.
"""

from __future__ import annotations

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.interactive import interactive_option, reject_other_options, serve_run
from kubeproof.conformance.cli.options import add_engine_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.replay.job import make_jobs
from kubeproof.conformance.commands.replay.options import ReplayOptions


@click.command(cls=Command, manual="command-line.md")
@click.argument("files", metavar="RUN...", nargs=-1, required=True)
@click.option("--node", metavar="NODE", help="The implementation of the Run. Required for a custom one.")
@click.option("--model", metavar="FILE.py[:NAME]", help="The custom model or specification, if the Run was made with one.")
@click.option("--real", is_flag=True, help="Replay a Run of `failover --search` on the etcd and Kubernetes from the PATH.")
@click.option("--lasting", metavar="DURATION", help="With --real: how long the fault lasts, against the timers of the Run.")
@interactive_option
@add_engine_options
def replay(interactive: bool, report: Report, **values: Any) -> int:
    """Reproduce a counterexample, or another saved execution.

    Runs of the simulator and of the explorer are compared event by event. RUN is a file (compressed, too)
    or - for standard input. The verdict is about the reproduction: a violation that occurs again is headed
    REPRODUCED, with exit code 0.
    A recording of live clients cannot be repeated, and gets the verdict of `check`.

    With --real the verdict is about Kubernetes: violated if the counterexample is confirmed, holds if it is
    refuted, and unknown if a component has not done a step in time.

    \b
    Example:
      kubeproof replay *.ndjson
      kubeproof replay failover-more_pods.ndjson --real
      kubeproof replay failover-more_pods.ndjson --interactive
    """
    options = fill_options(ReplayOptions, values)
    if interactive:
        reject_other_options("--node", "--model")
        return serve_run(options.files, options.node, options.model)
    return report.run_all(*make_jobs(options, report.make_execution()))
