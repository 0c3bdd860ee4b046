"""`kubeproof bugs`: shows that kubeproof finds the documented bugs of Raft, etcd and Kubernetes.

Each bug can be injected, and has a scenario that is explored twice: it must be violated with the bug, and hold without it. That
tests the checker itself. scenarios/track_record.py does the work; this module selects the bugs and prints their table.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import click

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import make_completer
from kubeproof.conformance.cli.options import add_common_options, cluster_option, jobs_option, print_listing
from kubeproof.conformance.cli.output import Report, format_row
from kubeproof.conformance.report.results import INDENT, format_result, format_verdict, make_printable
from kubeproof.conformance.run.details.exploration import BugDetails
from kubeproof.conformance.run.verdict import Result

if TYPE_CHECKING:
    from kubeproof.conformance.workers.cluster import Cluster


def _list_bug_names() -> list[str]:
    from kubeproof.conformance.scenarios.scenario import BUGS, list_shipped

    return [path.stem for path in list_shipped(BUGS)]


@click.command(cls=Command, manual="reference/bugs.md")
@click.argument("ids", metavar="ID...", nargs=-1, shell_complete=make_completer(_list_bug_names))
@click.option("--list", "list_", is_flag=True, help="List the bugs: reference, cause, and the violated property.")
@jobs_option
@cluster_option
@add_common_options
def bugs(ids: tuple[str, ...], list_: bool, jobs: int | None, cluster: Cluster | None, report: Report) -> int:
    """Check that each documented bug is found.

    With the bug its property must be violated; without it all properties must hold. With ID, the counterexample is
    printed; without, all bugs are checked.

    \b
    Examples:
      kubeproof bugs --list
      kubeproof bugs raft-vote-granted-twice
    """
    from kubeproof.conformance.scenarios.ahead import make_warm_executor
    from kubeproof.conformance.scenarios.scenario import resolve_bug_name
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
    shown = {id_: scenarios[bug] for id_ in ids if (bug := resolve_bug_name(id_)) in scenarios} if ids else scenarios
    rows = [
        ("bug", "reference", "property"),
        *[(id_, get_bug_reference(each), str(each.property)) for id_, each in shown.items()],
    ]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    widths += [5, 11, 0]
    heads = (*rows[0], "steps", "     states", "seconds")
    header = iter(
        [INDENT + format_row(*zip(heads, widths, strict=True))]
    )  # An iterator, so that only the first result prints it.

    def format_bug(result: Result) -> list[str]:
        details = result.details
        if not isinstance(details, BugDetails):
            return format_result(result)
        values = result.subject, details.reference, str(result.property), details.steps, details.states, f"{result.seconds:.1f} s"
        cells = format_row(*zip(values, widths, strict=True))
        below = [result.message]
        if ids:
            below += _format_counterexample(details)
        return [*header, f"{format_verdict(result.verdict)}  {cells}", *[INDENT + make_printable(line) for line in below if line]]

    chosen = list(ids)
    if not ids:
        for id_, scenario in scenarios.items():
            if (why := find_skip_reason(scenario)) is None:
                chosen.append(id_)
            else:
                click.echo(f"skipped: {id_}: {why}", err=True)
    return report.check_all("bug", chosen, check_bug, format_bug, cluster or make_warm_executor(len(chosen), jobs))


def _format_counterexample(details: BugDetails) -> list[str]:
    """Return the violation that the bug causes, the steps that lead to it, and the command that replays them."""
    if details.replay is None:
        return []
    return [f"with the bug: {details.violation}", *details.story, f"replay: {details.replay}"]
