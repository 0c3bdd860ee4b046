"""`kubeproof compare`: a differential test of a Raft library against the reference implementation.

Both get the same event in the same state, for every state that a scenario reaches or along random walks, and must send the same
messages and reach the same state. scenarios/compare.py does that.
"""

from typing import Any

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import complete_scenario
from kubeproof.conformance.cli.options import add_engine_options, fill_options, jobs_option, set_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.commands.compare.job import make_jobs
from kubeproof.conformance.commands.compare.options import CompareOptions


@click.command(cls=Command, manual="exploring-nodes.md")
@click.argument("scenarios", metavar="SCENARIO...", nargs=-1, shell_complete=complete_scenario, required=True)
@click.option("--node", required=True, metavar="NODE", help="The implementation to compare: a name or a command.")
@click.option("--observable", is_flag=True, help="Compare only messages and public state, which any node has.")
@set_option
@jobs_option
@click.option("--steps", type=click.IntRange(min=1), metavar="N", help="Compare N steps of random walks instead, without bounds.")
@click.option("--seed", type=click.IntRange(min=0), help="Seed of the random walks.")
@add_engine_options
def compare(jobs: int | None, report: Report, **values: Any) -> int:
    """Compare your implementation of Raft step by step with kubeproof's, which follows etcd's.

    Both implementations get the same input in every state that a member reaches in a scenario, and must react alike. SCENARIO
    is one of the scenarios of Raft. Without --observable, your implementation must report its state in the same terms as
    kubeproof's.

    \b
    Examples:
      kubeproof compare raft-elections raft-crash --node etcd-raft
      kubeproof compare raft-elections --node tikv-raft --observable
      kubeproof compare raft-membership --node etcd-raft --steps 1000000
    """
    return report.run_all(*make_jobs(fill_options(CompareOptions, values), report.make_execution(jobs)))
