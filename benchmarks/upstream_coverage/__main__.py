"""The command line of the benchmark."""

import re
import sys
from collections.abc import Sequence
from fnmatch import fnmatchcase
from itertools import chain, groupby
from pathlib import Path
from tempfile import TemporaryDirectory

import click

from benchmarks.exiting import run_and_exit
from benchmarks.provenance import print_provenance
from benchmarks.upstream_coverage import decisions, plans
from benchmarks.upstream_coverage.cloud import recording
from benchmarks.upstream_coverage.counters import Case, Results
from benchmarks.upstream_coverage.programs import use_programs
from benchmarks.upstream_coverage.statements import PACKAGES, Block, list_compared_blocks, locate_package
from kubeproof.conformance.conform.real_replay.waiting import Inconclusive
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.workers.processes import make_local_executor
from kubeproof.impl.release import Release

FOLDER = click.Path(exists=True, file_okay=False, path_type=Path)
JOBS = click.option(
    "--jobs", type=click.IntRange(1), default=4, show_default=True, help="Run this many cases at a time. They mostly wait."
)
FAILED = "failed"
NOT_MODELLED = (
    "plan/autoscaler+errors",
    "plan/device*",
    "probe/attachments/in-tree",
    "probe/nodes/dual-stack-ranges",
    "probe/statefulset/twin-ordinals",
)
"""The cases that use what the docstrings of impl/controllers and impl/cloud list as differences."""


def list_cases() -> list[Case]:
    """Return the cases of all programs."""
    return [*plans.generate_cases(), *decisions.generate_cases(), *recording.generate_cases()]


@click.group()
def main() -> None:
    """Measure the statements of Kubernetes that have been compared with the reference."""


@main.command()
@click.argument("programs", type=FOLDER)
@click.argument("sources", type=FOLDER)
@JOBS
def measure(programs: Path, sources: Path, jobs: int) -> None:
    """Run all cases anew, and print the coverage. A case that fails adds nothing to it."""
    with use_programs(programs) as version, TemporaryDirectory() as folder:
        packages = _locate_packages(version, sources, ())
        results = Results(Path(folder))
        _run_cases(list_cases(), version, results, jobs)
        _print_coverage(packages, results, has_source=False)


@main.command()
@click.argument("programs", type=FOLDER)
@click.argument("folder", type=Path)
@click.argument("patterns", nargs=-1)
@JOBS
def run(programs: Path, folder: Path, patterns: Sequence[str], jobs: int) -> None:
    """Run the cases that have not been explained yet. Exit with 1 if one differs in what is modelled."""
    cases = [case for case in list_cases() if _is_selected(case.name, patterns)]
    if not cases:
        raise click.UsageError("no case matches")
    with use_programs(programs) as version:
        if failed := _run_cases(cases, version, Results(folder), jobs):
            sys.exit(f"failed: {', '.join(failed)}")


@main.command()
@click.argument("sources", type=FOLDER)
@click.argument("folder", type=FOLDER)
@click.argument("patterns", nargs=-1)
@click.option("--source", is_flag=True, help="Print the statements that have not run.")
def report(sources: Path, folder: Path, patterns: Sequence[str], *, source: bool) -> None:
    """Print the coverage of each package."""
    results = Results(folder)
    _print_coverage(_locate_packages(results.read_version(), sources, patterns), results, has_source=source)


def _run_cases(cases: Sequence[Case], version: str, results: Results, jobs: int) -> list[str]:
    """Print the outcome of each case that has not been explained yet, and return the names of those that fail."""
    try:
        release = Release.parse(version)
    except ValueError as problem:
        raise InvalidInput("the version of the programs", None, str(problem)) from None
    results.keep_version(version)
    print_provenance(version)
    # A case with errors takes them from the run without, so one process runs both.
    pending = (case for case in cases if not results.has(case))
    groups = [[*group] for _, group in groupby(pending, lambda case: case.name.removesuffix(plans.WITH_ERRORS))]

    def run_group(index: int) -> list[tuple[str, Sequence[str]]]:
        return [(case.name, _measure_case(case, release, results)) for case in groups[index]]

    finished = make_local_executor(jobs).map_unordered(run_group, range(len(groups)), lambda: None)
    failed = []
    for name, differences in chain.from_iterable(finished):
        outcome = _name_outcome(name, differences)
        print(f"{name}: {outcome}", *differences, sep="\n    ", flush=True)
        if outcome == FAILED:
            failed.append(name)
    return failed


def _measure_case(case: Case, release: Release, results: Results) -> Sequence[str]:
    """A case that cannot be completed fails, so that it does not end the hours of the others."""
    try:
        return results.measure(case, release)
    except (InvalidInput, Inconclusive) as problem:
        return [str(problem)]


def _name_outcome(name: str, differences: Sequence[str]) -> str:
    if not differences:
        return "explained"
    if _is_selected(name, NOT_MODELLED):
        return "not modelled"
    if name.startswith("generated/") and differences == [plans.NO_WRITE]:
        return "idle"  # Random steps may give a controller nothing to do.
    return FAILED


def _locate_packages(version: str, sources: Path, patterns: Sequence[str]) -> dict[str, Path]:
    selected = [package for package in PACKAGES.read_text().split() if _is_selected(package, patterns)]
    return {package: locate_package(package, version, sources) for package in selected}


def _print_coverage(packages: dict[str, Path], results: Results, *, has_source: bool) -> None:
    """Print the table that packages.tsv keeps. A package of unknown size would leave the sum unnoticed, so it prevents one."""
    cases = list_cases()
    profiles = {
        uncompared: results.read_blocks(case for case in cases if case.uncompared == uncompared)
        for uncompared in {case.uncompared for case in cases}
    }
    print(f"{sum(map(results.has, cases))} of {len(cases)} cases count\n\npackage\tstatements\trun\tshare")
    found = {package: list_compared_blocks(package, profiles, folder) for package, folder in packages.items()}
    for package, blocks in found.items():
        if blocks:
            _print_row(package, blocks)
        if has_source:
            _print_source([block for block in blocks if not block.has_run])
    if missing := [package for package, blocks in found.items() if not blocks]:
        sys.exit(f"There is no sum, because no case that counts has counters for {', '.join(missing)}")
    _print_row("all", [block for blocks in found.values() for block in blocks])


def _is_selected(name: str, patterns: Sequence[str]) -> bool:
    return not patterns or any(fnmatchcase(name, pattern) for pattern in patterns)


def _print_row(name: str, blocks: Sequence[Block]) -> None:
    whole = sum(block.statements for block in blocks)
    part = sum(block.statements for block in blocks if block.has_run)
    print(name, f"{whole:,}", f"{part:,}", _format_share(part, whole), sep="\t")


def _format_share(part: int, whole: int) -> str:
    """Round down, so that no share seems to reach a target that it misses."""
    return f"{1000 * part // whole / 10} %" if whole else "-"


def _print_source(blocks: Sequence[Block]) -> None:
    for heading, group in groupby(blocks, lambda block: (block.file, block.function)):
        print(*heading)
        for block in group:
            print(f" {block.line}", " ".join(re.sub(r"//.*", "", block.text).split())[:120])


if __name__ == "__main__":
    run_and_exit(main)
