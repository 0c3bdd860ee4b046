"""Prints the verdicts of each case, and then their counts."""

import argparse
from pathlib import Path

from benchmarks.wrong_writes.cases import PIECE_S, Trial
from benchmarks.wrong_writes.scoring import print_scores


def main() -> None:
    """Check the unedited cases, and then the wrong ones."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("logs", type=Path, nargs="+")
    parser.add_argument("--snapshots", type=Path, nargs="+", required=True, help="with Leases, and not in YAML")
    parser.add_argument("--unedited", type=int, default=100, help="cases without a mistake")
    parser.add_argument("--wrong", type=int, default=200, help="cases with one")
    parser.add_argument("--seconds", type=float, default=PIECE_S, help="the mean duration of a piece")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--narrow", action="store_true", help="explain only the controller and namespace of a wrong write")
    parser.add_argument("--keep", type=Path, help="a folder for the files of each case")
    arguments = parser.parse_args()
    trial = Trial(arguments.logs, arguments.snapshots, arguments.seconds)
    print_scores(trial, trial.draw_cases(arguments.seed, arguments.unedited, arguments.wrong), arguments.narrow, arguments.keep)


if __name__ == "__main__":
    main()
