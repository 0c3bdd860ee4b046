"""Records clusters with consecutive seeds in FOLDER/SEED, and checks them. A recording that exists is only checked.

The exit code is 1 if a log is violated or invalid. The PATH selects the release of Kubernetes.
"""

import argparse
import time
from collections import Counter
from itertools import count
from pathlib import Path

from benchmarks.exiting import run_and_exit
from benchmarks.real_logs.alarms import check_recording
from benchmarks.real_logs.recording import record_once
from kubeproof.conformance.run.results.verdict import Verdict
from tools.real_cluster.plans import load_unusual_families


def main() -> int:
    """Return the exit code."""
    families = {family.name: family for family in load_unusual_families()}
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--minutes", type=float, default=0, help="start further recordings for so long")
    parser.add_argument("--plans", type=int, default=40, help="plans in each cluster")
    parser.add_argument("--steps", type=int, default=16, help="steps of each plan, one in 10 s")
    parser.add_argument("--family", action="append", choices=families, help="draw only plans of this family")
    parser.add_argument("--cuts", type=int, default=12, help="random cuts of each log")
    parser.add_argument("--record-only", action="store_true", help="check nothing")
    arguments = parser.parse_args()
    chosen = [families[name] for name in arguments.family or families]
    deadline = time.monotonic() + 60 * arguments.minutes
    verdicts: Counter[Verdict] = Counter()
    for seed in count(arguments.seed):
        folder = arguments.folder / str(seed)
        record_once(folder, chosen, seed, arguments.plans, arguments.steps)
        if not arguments.record_only:
            verdicts += check_recording(folder, seed, arguments.cuts)
        if time.monotonic() >= deadline:
            break
    print(f"seeds {arguments.seed} to {seed}", *(f"{number} {verdict}" for verdict, number in verdicts.items()), sep=", ")
    return 1 if verdicts[Verdict.VIOLATED] or verdicts[Verdict.INVALID] else 0


if __name__ == "__main__":
    run_and_exit(main)
