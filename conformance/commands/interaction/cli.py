"""`kubeproof interaction`: runs the test files of etcd-io/raft on the reference implementation of Raft.

Such a "datadriven" file is a script of directives, such as `campaign 1`, each with its expected output. Equal output shows that
the reference behaves like etcd's library. The runner is in systems/raft/interaction/.
"""

from __future__ import annotations

from functools import partial

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_engine_options
from kubeproof.conformance.cli.output import Report


@click.command(cls=Command, manual="systems.md")
@click.argument("paths", metavar="PATH...", nargs=-1, required=True)
@click.option("--rewrite", is_flag=True, help="Replace the expected output in the files by the reference's.")
@add_engine_options
def interaction(paths: tuple[str, ...], rewrite: bool, report: Report) -> int:
    """Run etcd-io/raft's datadriven files on the reference.

    Interaction, confchange and quorum files are recognised by content; a failing directive is shown as a diff.

    With --rewrite the output after each `----` is replaced. So a file of directives, each followed by a line `----`, shows what
    they do.

    \b
    Examples:
      kubeproof interaction campaign.txt
      kubeproof interaction --rewrite what-if.txt
    """
    from kubeproof.conformance.systems.raft.interaction import run_file

    return report.check_all("interaction", paths, partial(run_file, rewrite=rewrite))
