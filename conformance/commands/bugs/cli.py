"""`kubeproof bugs`: shows that kubeproof finds the documented bugs of Raft, etcd and Kubernetes.

Each bug can be injected, and has a scenario that is explored twice: it must be violated with the bug, and hold without it. That
tests the checker itself. scenarios/track_record.py does the work; this module selects the bugs and prints them.
"""

from __future__ import annotations

import sys
from functools import partial
from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli import manual
from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_id_completer
from kubeproof.conformance.cli.options import add_common_options, cluster_option, jobs_option, print_listing
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.cli.table import print_text
from kubeproof.conformance.commands.explore.presenter import format_bug

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


@click.command(cls=Command, manual="reference/bugs.md")
@click.argument("ids", metavar="ID...", nargs=-1, shell_complete=make_id_completer("bug", manual.SCENARIOS))
@click.option("--list", "list_", is_flag=True, help="List the bugs: reference, cause, and the violated property.")
@jobs_option
@cluster_option
@add_common_options
def bugs(ids: tuple[str, ...], list_: bool, jobs: int | None, cluster: Cluster | None, report: Report) -> int:
    """Check that each documented bug is found.

    With the bug its property must be violated; without it all properties must hold. Without ID, all bugs are checked.
    -v prints the steps of each counterexample.

    \b
    Examples:
      kubeproof bugs --list
      kubeproof bugs raft-vote-granted-twice
    """
    from kubeproof.conformance.scenarios.ahead import make_warm_executor
    from kubeproof.conformance.scenarios.track_record import (
        check_bug,
        describe_cause,
        find_skip_reason,
        get_bug_reference,
        load_bugs,
    )

    scenarios = load_bugs()
    if list_:
        listing = [
            {"bug": id_, "reference": get_bug_reference(bug), "cause": describe_cause(bug), "property": str(bug.property)}
            for id_, bug in scenarios.items()
        ]
        print_listing(listing, as_json=report.as_json)
        return 0
    chosen = list(ids)
    if not ids:
        for id_, scenario in scenarios.items():
            if (why := find_skip_reason(scenario)) is None:
                chosen.append(id_)
            else:
                print_text([f"skipped: {id_}: {why}"], sys.stderr)
    return report.check_all(
        "bug", chosen, check_bug, partial(format_bug, is_named=bool(ids)), cluster or make_warm_executor(len(chosen), jobs)
    )
