"""Tries a seeded sample of the mutants of each package, or those of a table. Prints their fates, the scores, and the coverage."""

import argparse
import subprocess
import sys
from collections import Counter
from collections.abc import Iterator, Mapping
from pathlib import Path

from benchmarks.mutants import coverage
from benchmarks.mutants.mutations import PACKAGES, Mutation, listed, sample
from benchmarks.mutants.own_tests import try_own_tests
from benchmarks.mutants.statements import Lines, all_statements
from benchmarks.mutants.trial import FINDINGS, Effort, Fate, Outcome, try_all
from benchmarks.provenance import print_provenance
from kubeproof.impl.release import DEFAULT_RELEASE


def executed(package: str, statements: Lines, measured: Mapping[str, coverage.Covered], prefix: str = "") -> float:
    """Return the share of a package's statements that the checks with a prefix execute."""
    own = {(path, line) for path, lines in statements.items() if path.startswith(f"impl/{package}/") for line in lines}
    files = [covered.lines for name, covered in measured.items() if name.startswith(prefix)]
    return len(own & {(path, line) for lines in files for path, numbers in lines.items() for line in numbers}) / len(own)


def main() -> None:
    """Run the trials."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants", description=__doc__)
    parser.add_argument("--package", action="append", choices=PACKAGES, help="only this package; repeatable")
    parser.add_argument("--count", type=int, default=20, help="mutants of each package")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--table", type=Path, help="try the mutants of this file instead, such as benchmarks/mutants/unsafe.tsv")
    parser.add_argument("--seconds", type=float, default=60, help="processor time after which no check of a mutant starts")
    parser.add_argument("--own-tests", action="store_true", help="run the default tests of the mutant's package, not the checks")
    parser.add_argument("--cover", action="store_true", help="first measure anew which statements each check executes")
    options = parser.parse_args()
    print_provenance(DEFAULT_RELEASE)
    if options.cover:
        # That rewrites the modules of impl/, so it needs a process of its own.
        code = subprocess.call([sys.executable, "-m", coverage.__name__])
        if code:
            sys.exit(code)
    elif not coverage.FILE.exists():
        parser.error(f"{coverage.FILE} is missing: add --cover")
    statements, measured = all_statements(), coverage.read()
    fates = {package: Counter[Fate]() for package in options.package or PACKAGES}
    if options.table:
        mutations = [mutation for mutation in listed(options.table) if mutation.package in fates]
    else:
        mutations = [mutation for package in fates for mutation in sample(package, statements, options.count, options.seed)]
    outcomes: Iterator[tuple[Mutation, Outcome]]
    if options.own_tests:
        outcomes = ((mutation, try_own_tests(mutation)) for mutation in mutations)
    else:
        outcomes = try_all(mutations, coverage.load_checks, coverage.preload_checks, measured, Effort(options.seconds))
    for mutation, outcome in outcomes:
        fates[mutation.package][outcome.fate] += 1
        print(f"{outcome}: {mutation}", flush=True)
    print(_row("package", *Fate, "score", "explored", "executed"))
    for package, counts in fates.items():
        score = sum(counts[fate] for fate in FINDINGS) / max(1, counts.total())
        shares = score, executed(package, statements, measured, coverage.EXPLORE), executed(package, statements, measured)
        print(_row(package, *(counts[fate] for fate in Fate), *(f"{share:.0%}" for share in shares)))
    total = sum(fates.values(), Counter[Fate]())
    print(_row("all", *(total[fate] for fate in Fate)))
    print(f"{sum(total[fate] for fate in FINDINGS)} of {total.total()} mistakes are found")


def _row(first: str, *others: object) -> str:
    return f"{first:<14}" + "".join(f"{other!s:>14}" for other in others)


if __name__ == "__main__":
    main()
