"""Tries a seeded sample of the mutants of each package, or those of a table. Prints their fates, the scores, and the coverage."""

from __future__ import annotations

import argparse
from collections import Counter
from collections.abc import Mapping
from pathlib import Path

from benchmarks.mutants import coverage
from benchmarks.mutants.mutations import PACKAGES, listed, sample
from benchmarks.mutants.own_tests import try_own_tests
from benchmarks.mutants.statements import Lines, all_statements
from benchmarks.mutants.trial import FINDINGS, Effort, Fate, trial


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
    options = parser.parse_args()
    statements, measured = all_statements(), coverage.read()
    fates = {package: Counter[Fate]() for package in options.package or PACKAGES}
    if options.table:
        mutations = [mutation for mutation in listed(options.table) if mutation.package in fates]
    else:
        mutations = [mutation for package in fates for mutation in sample(package, statements, options.count, options.seed)]
    for mutation in mutations:
        if options.own_tests:
            outcome = try_own_tests(mutation)
        else:
            outcome = trial(mutation, coverage.load_checks, measured, Effort(options.seconds))
        fates[mutation.package][outcome.fate] += 1
        print(f"{outcome}: {mutation}", flush=True)
    print(_row("package", *Fate, "score", "explored", "executed"))
    for package, counts in fates.items():
        score = sum(counts[fate] for fate in FINDINGS) / max(1, counts.total())
        shares = score, executed(package, statements, measured, coverage.EXPLORE), executed(package, statements, measured)
        print(_row(package, *(counts[fate] for fate in Fate), *(f"{share:.0%}" for share in shares)))
    total = sum(fates.values(), Counter[Fate]())
    print(_row("all", *(total[fate] for fate in Fate)))


def _row(first: str, *others: object) -> str:
    return f"{first:<14}" + "".join(f"{other!s:>14}" for other in others)


if __name__ == "__main__":
    main()
