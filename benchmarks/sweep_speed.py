"""Measures the processor time of a sweep for each branch, and how its memory grows with the number of branches.

    python -m benchmarks.sweep_speed [SETTING...]

It sweeps the creation of a pod twice, with one process: first with one kind of fault, and then with all, or with the settings.
The time includes the start of the command, and the memory is the peak of its largest process.
"""

import argparse
import json
import subprocess
import sys
from collections.abc import Sequence
from tempfile import TemporaryDirectory, TemporaryFile

from benchmarks.against_baseline import Usage, wait_for_usage
from benchmarks.provenance import print_provenance
from kubeproof.impl.release import DEFAULT_RELEASE

SMALL = ("fault=cold_start",)


def measure(settings: Sequence[str]) -> tuple[int, Usage]:
    """Run a sweep, print its cost, and return its number of branches and its usage."""
    with TemporaryDirectory() as folder, TemporaryFile() as output:
        arguments = ["explore", "sweep", "--jobs", "1", "--json", "--out", folder, *(f"--set={each}" for each in settings)]
        usage = wait_for_usage(subprocess.Popen([sys.executable, "-m", "kubeproof", *arguments], stdout=output))
        if usage.code:
            raise SystemExit(f"`kubeproof {' '.join(arguments)}` has exited with code {usage.code}")
        output.seek(0)
        branches: int = json.loads(output.readline())["sweep"]["tried"]
    cost = f"{usage.seconds:.1f} s, {usage.seconds / branches:.3f} s for each, {usage.megabytes:.0f} MB"
    print(f"{' '.join(settings) or 'all faults'}: {branches:,} branches, {cost}", flush=True)
    return branches, usage


def main() -> None:
    """Print the cost of both sweeps, and their ratios."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.sweep_speed", description=__doc__)
    parser.add_argument("settings", nargs="*", metavar="SETTING", help="KEY=VALUE, for the larger sweep")
    options = parser.parse_args()
    print_provenance(DEFAULT_RELEASE)
    few, small = measure(SMALL)
    many, large = measure(options.settings)
    print(f"{many / few:.1f} times the branches take {large.megabytes / small.megabytes:.2f} times the memory")


if __name__ == "__main__":
    main()
