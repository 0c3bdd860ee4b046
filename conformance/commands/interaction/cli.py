"""`kubeproof interaction`: runs the test files of etcd-io/raft on the reference implementation of Raft.

Such a "datadriven" file is a script of directives, such as `campaign 1`, each with its expected output. Equal output shows that
the reference behaves like etcd's library. The runner is in systems/raft/interaction/.
"""

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.options import add_engine_options, fill_options
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.interaction.job import make_jobs
from kubeproof.conformance.commands.interaction.options import InteractionOptions


@click.command(cls=Command, manual="exploring-nodes.md")
@click.argument("files", metavar="PATH...", nargs=-1, required=True)
@click.option("--rewrite", is_flag=True, help="Replace the expected output in the files by the actual output.")
@add_engine_options
def interaction(report: Report, **values: Any) -> int:
    """Run the datadriven test files of etcd-io/raft on kubeproof's Raft.

    kubeproof recognises interaction, confchange and quorum files by their content, and shows a failing directive as a diff.

    With --rewrite, it replaces the output after each `----`. So you can write a file of directives, each followed by a line
    `----`, to learn what they do.

    \b
    Examples:
      kubeproof interaction campaign.txt
      kubeproof interaction --rewrite what-if.txt
    """
    return report.run_all(*make_jobs(fill_options(InteractionOptions, values), report.make_execution()))
