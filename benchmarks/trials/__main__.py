"""Runs the cases of a trial, and prints the score of each group."""

import argparse
import os
from collections import Counter, defaultdict

from benchmarks import trials
from benchmarks.provenance import print_provenance
from benchmarks.trials.cases import TRIALS, Score, read_cases, run_case, score_result


def main() -> None:
    """Print a line for each case, and then one for each group."""
    parser = argparse.ArgumentParser(description=trials.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("trial", choices=TRIALS)
    parser.add_argument("cases", nargs="*", default=[], help="run only these cases")
    parser.add_argument("--show", action="store_true", help="also print the output of each case")
    arguments = parser.parse_args()
    trial = TRIALS[arguments.trial]
    cases = read_cases(trial)
    if absent := set(arguments.cases) - {case.case for case in cases}:
        parser.error(f"expected cases of {trial / 'cases.tsv'}, got {', '.join(sorted(absent))}")
    print_provenance(None)
    groups: dict[str, Counter[Score]] = defaultdict(Counter)
    for case in cases:
        if arguments.cases and case.case not in arguments.cases:
            continue
        before = sum(os.times()[2:4])
        done = run_case(trial, case)
        seconds = sum(os.times()[2:4]) - before
        score = score_result(case, done.returncode, done.stdout)
        groups[case.group][score] += 1
        print(f"{score:9} {case.case}: exit code {done.returncode} after {seconds:.1f} s", flush=True)
        if arguments.show:
            print(done.stdout)
    for group, scores in groups.items():
        print(f"{group}: {scores['right']} of {scores.total()} right, {scores['wrong']} wrong, {scores['undecided']} undecided")


if __name__ == "__main__":
    main()
