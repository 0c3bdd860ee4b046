"""Runs the recipe for each bug, and prints the score."""

import argparse
import shutil
from collections import Counter
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

from benchmarks import replicated_bugs
from benchmarks.exiting import run_and_exit
from benchmarks.failover_recipe import MANUAL
from benchmarks.provenance import print_provenance
from benchmarks.replicated_bugs.runs import Outcome, adapt_recipe, find_ports, run_recipe
from benchmarks.replicated_bugs.switches import NO_BUG, SWITCHES
from kubeproof.conformance.run.results.verdict import EXIT_CODES, Verdict


def score_outcome(bug: str, outcome: Outcome) -> str:
    """An alarm counts only if the bug was triggered in that run."""
    if outcome.code == EXIT_CODES[Verdict.VIOLATED]:
        return "found" if outcome.triggers else "false alarm"
    if outcome.code == EXIT_CODES[Verdict.HOLDS]:
        return "clean" if bug == NO_BUG else "missed"
    return "unknown" if outcome.code == EXIT_CODES[Verdict.UNKNOWN] else "failed"


def main() -> None:
    """Print a line for each run, and then their sum."""
    parser = argparse.ArgumentParser(description=replicated_bugs.__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("names", nargs="*", default=[NO_BUG, *SWITCHES], help=f"run only these bugs, or {NO_BUG}")
    parser.add_argument("--etcd", required=True, help="the executable of the members")
    parser.add_argument(
        "--loses-power", action="store_true", help="let each kill be a loss of power, which the recipe cannot cause"
    )
    parser.add_argument("--jobs", type=int, default=1, help="how many clusters run at once")
    parser.add_argument("--show", action="store_true", help="also print the output of each run")
    arguments = parser.parse_args()
    if absent := set(arguments.names).difference(SWITCHES):
        parser.error(f"expected names of bugs, got {', '.join(sorted(absent))}")
    if (etcd := shutil.which(arguments.etcd)) is None:
        parser.error(f"expected an executable as --etcd, got {arguments.etcd}")
    print_provenance(None)
    recipes = [
        adapt_recipe(MANUAL.read_text(), bug, str(Path(etcd).absolute()), ports, loses_power=arguments.loses_power)
        for bug, ports in zip(arguments.names, find_ports(), strict=False)
    ]
    scores: Counter[str] = Counter()
    with ThreadPoolExecutor(arguments.jobs) as pool:
        for bug, outcome in zip(arguments.names, pool.map(run_recipe, recipes), strict=True):
            score = score_outcome(bug, outcome)
            scores[score] += 1
            print(f"{score:11} {bug:28} triggers: {outcome.triggers}, changed responses: {outcome.changes}", flush=True)
            if arguments.show:
                print(outcome.output, flush=True)
    print(", ".join(f"{count} {score}" for score, count in scores.most_common()))


if __name__ == "__main__":
    run_and_exit(main)
