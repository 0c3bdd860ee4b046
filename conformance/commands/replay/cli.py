"""`kubeproof replay`: runs a stored counterexample or simulation again.

By default it runs on the code that produced it (scenarios/replay.py), and `holds` means that every event recurs. With `--real`,
a counterexample of a failover is forced on real etcd and Kubernetes (conform/real_replay/), to learn whether the finding is true
of those or only of the reference.
"""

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
@click.option("--node", metavar="NODE", help="The implementation of Raft that made the trace, if it is a custom one.")
@click.option("--model", metavar="FILE.py[:NAME]", help="The custom model or specification, if the trace was made with one.")
@click.option("--real", is_flag=True, help="Replay a trace of `failover --search` on the etcd and Kubernetes from the PATH.")
@click.option("--lasting", metavar="DURATION", help="With --real: let the fault last this long, with the timers of the trace.")
@interactive_option
@add_engine_options
def replay(interactive: bool, report: Report, **values: Any) -> int:
    """Repeat a counterexample that kubeproof has saved, on its model or on real Kubernetes components.

    RUN is a saved trace, which may be compressed, or - for standard input. kubeproof repeats its steps and compares each
    event with the file. If the violation occurs again, the result starts with REPRODUCED and the exit code is 0. A recording
    of live clients cannot be repeated, so it gets the verdict of `check`.

    With --real, the verdict is about Kubernetes. It is violated if the real components confirm the counterexample, holds if
    they refute it, and unknown if one of them has not taken its step in time.

    \b
    Example:
      kubeproof replay *.ndjson
      kubeproof replay failover-more_pods.ndjson --real
      kubeproof replay failover-more_pods.ndjson --interactive
    """
    options = fill_options(ReplayOptions, values)
    if interactive:
        reject_other_options("--node", "--model")
        options.require_valid()
        return serve_run(options.files, options.node, options.model)
    return report.run_all(*make_jobs(options, report.make_execution()))
