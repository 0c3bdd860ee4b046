"""The command line of the benchmark."""

from __future__ import annotations

import re
import sys
from collections import Counter
from collections.abc import Sequence
from fnmatch import fnmatchcase
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from benchmarks.provenance import print_provenance
from benchmarks.upstream_coverage import decisions, plans
from benchmarks.upstream_coverage.cloud import recording
from benchmarks.upstream_coverage.counters import Case, Results
from benchmarks.upstream_coverage.statements import VERSION, Block, list_compared_blocks
from benchmarks.upstream_coverage.tables import (
    RUN,
    Reason,
    Row,
    count_statements,
    find_row,
    find_tables,
    format_table,
    read_table,
)
from kubeproof.conformance.run.verdict import InvalidInput

FOLDER = click.Path(exists=True, file_okay=False, path_type=Path)
COLUMNS = ("package", "statements", "run, of all", "can change a write", "not modelled", "not reached", "run", "share")
NOT_MODELLED = (
    "plan/autoscaler+errors",
    "plan/device*",
    "probe/attachments/in-tree",
    "probe/nodes/dual-stack-ranges",
    "probe/statefulset/twin-ordinals",
)
"""The cases that use what docs/differences.md lists."""


def list_cases() -> list[Case]:
    """Return the cases of all programs."""
    return [*plans.generate_cases(), *decisions.generate_cases(), *recording.generate_cases()]


@click.group()
def main() -> None:
    """Measure the statements of Kubernetes that have been compared with the reference."""


@main.command()
@click.argument("programs", type=FOLDER)
@click.argument("sources", type=FOLDER)
@click.pass_context
def measure(context: click.Context, programs: Path, sources: Path) -> None:
    """Run all cases anew, and print the coverage. A case that fails adds nothing to it."""
    print_provenance(f"1.{VERSION}")
    with TemporaryDirectory() as folder:
        _run_cases(list_cases(), programs, Results(Path(folder)))
        context.invoke(report, sources=sources, folder=Path(folder), patterns=(), source=False, update=False)


@main.command()
@click.argument("programs", type=FOLDER)
@click.argument("folder", type=Path)
@click.argument("patterns", nargs=-1)
def run(programs: Path, folder: Path, patterns: Sequence[str]) -> None:
    """Run the cases that have not been explained yet. Exit with 1 if one differs in what is modelled."""
    cases = [case for case in list_cases() if _is_selected(case.name, patterns)]
    if not cases:
        raise click.UsageError("no case matches")
    if failed := _run_cases(cases, programs, Results(folder)):
        sys.exit(f"failed: {', '.join(failed)}")


def _run_cases(cases: Sequence[Case], programs: Path, results: Results) -> list[str]:
    """Print the outcome of each case that has not been explained yet, and return the names of those that fail."""
    failed = []
    for case in cases:
        if not results.has(case):
            try:
                differences = results.measure(case, programs)
            except InvalidInput as problem:
                differences = [str(problem)]
            if not differences:
                outcome = "explained"
            elif _is_selected(case.name, NOT_MODELLED):
                outcome = "not modelled"
            elif case.name.startswith("generated/") and differences == [plans.NO_WRITE]:
                outcome = "idle"  # Random steps may give a controller nothing to do.
            else:
                outcome = "failed"
                failed.append(case.name)
            print(f"{case.name}: {outcome}", *differences, sep="\n    ", flush=True)
    return failed


@main.command()
@click.argument("sources", type=FOLDER)
@click.argument("folder", type=FOLDER)
@click.argument("patterns", nargs=-1)
@click.option("--source", is_flag=True, help="Print the statements that are not reached.")
@click.option("--update", is_flag=True, help="Rewrite the tables of reasons.")
def report(sources: Path, folder: Path, patterns: Sequence[str], *, source: bool, update: bool) -> None:
    """Print the coverage of each package."""
    results = Results(folder)
    cases = list_cases()
    profiles = {
        uncompared: results.read_blocks(case for case in cases if case.uncompared == uncompared)
        for uncompared in {case.uncompared for case in cases}
    }
    print(f"{sum(map(results.has, cases))} of {len(cases)} cases count\n\n| {' | '.join(COLUMNS)} |\n{'|---' * len(COLUMNS)}|")
    total = Counter[str]()
    all_blocks = []
    for package, table in find_tables().items():
        if not _is_selected(package, patterns):
            continue
        blocks = list_compared_blocks(package, profiles, sources)
        rows = read_table(table)
        counts = count_statements(blocks, rows)
        _print_row(package.removeprefix("kubernetes/pkg/"), blocks, counts)
        total += counts
        all_blocks += blocks
        if source:
            _print_unreached(blocks, rows)
        if update and blocks:
            table.write_text(format_table(blocks, rows))
    _print_row("all", all_blocks, total)


def _is_selected(name: str, patterns: Sequence[str]) -> bool:
    return not patterns or any(fnmatchcase(name, pattern) for pattern in patterns)


def _print_row(name: str, blocks: Sequence[Block], counts: Counter[str]) -> None:
    raw = _format_share(sum(block.statements for block in blocks if block.has_run), counts.total())
    parts = [counts[Reason.NOT_MODELLED], counts[Reason.NOT_REACHED], counts[RUN]]
    numbers = " | ".join(f"{number:,}" for number in (sum(parts), *parts))
    print(f"| {name} | {counts.total():,} | {raw} | {numbers} | {_format_share(counts[RUN], sum(parts))} |")


def _format_share(part: int, whole: int) -> str:
    """Round down, so that no share seems to reach a target that it misses."""
    return f"{1000 * part // whole / 10} %" if whole else "-"


def _print_unreached(blocks: Sequence[Block], rows: Sequence[Row]) -> None:
    heading = None
    for block in blocks:
        if block.effective and not block.has_run and find_row(block, rows).reason is Reason.NOT_REACHED:
            if heading != (block.file, block.function):
                heading = block.file, block.function
                print(*heading)
            print(f" {block.line}", " ".join(re.sub(r"//.*", "", block.text).split())[:120])


if __name__ == "__main__":
    main()
