"""Tests each bug, and prints the score of each file of bugs."""

import argparse
import sys
from collections import Counter
from typing import Literal

from benchmarks import foreign_bugs
from benchmarks.exiting import run_and_exit
from benchmarks.foreign_bugs.planting import NO_BUG, read_bugs
from benchmarks.foreign_bugs.runs import TESTS, DefaultTest, Outcome, run_test
from benchmarks.provenance import print_provenance
from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict

Score = Literal["found", "passed", "undecided", "not reached"]


def score_outcome(bug: str, outcome: Outcome) -> Score:
    """An alarm counts only if the test has reached the bug in that run."""
    if bug not in outcome.reached:
        return "not reached"
    if outcome.code == EXIT_CODES[Verdict.VIOLATED]:
        return "found"
    return "passed" if outcome.code == EXIT_CODES[Verdict.HOLDS] else "undecided"


def score_bugs(test: DefaultTest, bugs: list[str], *, shows_output: bool) -> Counter[Score]:
    """Print a line for each bug. Exits unless the test holds without a bug."""
    clean = run_test(test, NO_BUG)
    if clean.code != EXIT_CODES[Verdict.HOLDS]:
        sys.exit(f"{clean.output}expected that the test holds without a bug, got the exit code {clean.code}")
    scores: Counter[Score] = Counter()
    for bug in bugs:
        outcome = run_test(test, bug) if bug in clean.reached else clean
        score = score_outcome(bug, outcome)
        scores[score] += 1
        print(f"{score:11} {bug}", flush=True)
        if shows_output and outcome is not clean:
            print(outcome.output, flush=True)
    return scores


def main() -> None:
    """Print a line for each bug, and one for each file."""
    parser = argparse.ArgumentParser(description=foreign_bugs.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", default=[], help=f"test only these bugs, or all of {' or '.join(TESTS)}")
    parser.add_argument("--show", action="store_true", help="also print the output of each test")
    arguments = parser.parse_args()
    parts = {part: [bug.name for bug in bugs] for part, bugs in read_bugs().items()}
    names = set(arguments.names or parts)
    if absent := names.difference(parts, *parts.values()):
        parser.error(f"expected names of bugs or of their files, got {', '.join(sorted(absent))}")
    print_provenance(None)
    for part, bugs in parts.items():
        if chosen := [bug for bug in bugs if bug in names or part in names]:
            scores = score_bugs(TESTS[part], chosen, shows_output=arguments.show)
            misses = f"{scores['passed']} passed, {scores['undecided']} undecided, {scores['not reached']} not reached"
            print(f"{part}: {scores['found']} of {len(chosen)} found, {misses}", flush=True)


if __name__ == "__main__":
    run_and_exit(main)
