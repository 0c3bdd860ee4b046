"""`kubeproof compare`: a differential test of a Raft library against the reference implementation.

Both get the same event in the same state, for every state that a scenario reaches or along random walks, and must send the same
messages and reach the same state. scenarios/compare.py does that. This module chooses the mode, and prints the differences,
grouped by the fields that differ.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any

import click
import msgspec

from kubeproof.conformance.cli.command import Command
from kubeproof.conformance.cli.completion import (
    complete_scenario,
)
from kubeproof.conformance.cli.options import add_engine_options, make_jobs_option, require_distinct_settings, set_option
from kubeproof.conformance.cli.output import Report
from kubeproof.conformance.report.lines import detail, indent
from kubeproof.conformance.report.results import format_result
from kubeproof.conformance.run.details.raft import ComparisonDetails, DifferenceGroup
from kubeproof.conformance.run.limits import Limits, available_processors
from kubeproof.conformance.run.verdict import Result

CAUSES_SHOWN = 10
TEXT_MAX = 400


@click.command(cls=Command, manual="comparing.md")
@click.argument("scenarios", metavar="SCENARIO...", nargs=-1, shell_complete=complete_scenario, required=True)
@click.option("--node", required=True, metavar="NODE", help="The implementation to compare: a name or a command.")
@click.option("--observable", is_flag=True, help="Compare only messages and public state, which any node has.")
@set_option
@make_jobs_option(aliases=["--threads"])
@click.option("--steps", type=click.IntRange(min=1), metavar="N", help="Compare N steps of random walks instead, without bounds.")
@click.option("--seed", type=click.IntRange(min=0), default=1, help="Seed of the random walks.")
@add_engine_options
def compare(
    scenarios: tuple[str, ...],
    node: str,
    observable: bool,
    settings: tuple[str, ...],
    jobs: int | None,
    steps: int | None,
    seed: int,
    report: Report,
) -> int:
    """Compare a Raft implementation with the reference.

    Both take the same steps in every local state that a scenario reaches.

    SCENARIO is one of the system raft. Without --observable, the implementation must report its state in the reference's terms.

    \b
    Examples:
      kubeproof compare raft-elections raft-crash --node etcd-raft
      kubeproof compare raft-elections --node tikv-raft --observable
      kubeproof compare raft-membership --node etcd-raft --steps 1000000
    """
    from kubeproof.conformance.explore.progress import progress_line
    from kubeproof.conformance.scenarios.compare import compare as compare_all
    from kubeproof.conformance.scenarios.compare import compare_at_random, compare_observable

    require_distinct_settings(settings)
    if observable and steps:
        raise click.UsageError("expected no --steps with --observable: random walks compare the whole state")

    def compare_scenario(name: str, limits: Limits) -> Result:
        if steps:
            return compare_at_random(name, settings, node, steps, seed, limits)
        with progress_line() as show:
            if observable:
                return compare_observable(name, settings, node, limits, show)
            return compare_all(name, settings, node, limits, jobs or available_processors(), show)

    return report.check_all("comparison", scenarios, compare_scenario, format_comparison)


def format_comparison(result: Result) -> list[str]:
    """Return the result, and for each group of differences its fields, its first step, and both values of each field."""
    lines = format_result(result)
    if not isinstance(result.details, ComparisonDetails):
        return lines
    for number, cause in enumerate(result.details.differences):
        group = indent(_format_group(cause))
        lines += group if number < CAUSES_SHOWN else detail(group, "more difference", 1)
    return lines


def _format_group(cause: DifferenceGroup) -> Iterator[str]:
    first = cause.first
    yield f"{cause.count:,} times: {', '.join(cause.fields)}"
    for step, event in enumerate(first.history or (), 1):
        yield f"  {step}. member {first.member}: {_format_value(event)}"
    yield f"  member {first.member}: {_format_value(first.event)}"
    for field in cause.fields:
        ours = _format_value(_get_path(first.ours, field))
        theirs = _format_value(_get_path(first.theirs, field))
        yield f"    {field}: ours {ours}, theirs {theirs}"


def _get_path(value: Any, field: str) -> Any:
    """Return the value at a dotted path. Where the path crosses a list, return the values of all its items."""
    for name in field.split("."):
        value = _get_field(value, name)
    return value


def _get_field(value: Any, name: str) -> Any:
    if isinstance(value, list):
        return [_get_field(each, name) for each in value if isinstance(each, list | dict)]
    return value.get(name) if isinstance(value, dict) else None


def _format_value(value: Any) -> str:
    text = msgspec.json.encode(value, order="deterministic").decode()
    return text if len(text) <= TEXT_MAX else f"{text[:TEXT_MAX]}..."
