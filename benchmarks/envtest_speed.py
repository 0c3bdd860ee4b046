"""Processor time of envtest suites on `kubeproof envtest`, and on etcd and kube-apiserver if they are on the PATH.

Each argument is a test binary in the folder of its package, where `go test -c` writes it. The times include the tests
themselves.
"""

import argparse
import os
import resource
import shutil
import subprocess
from collections.abc import Mapping
from pathlib import Path
from statistics import median
from typing import NamedTuple

from benchmarks.exiting import run_and_exit
from kubeproof.conformance.envtest.assets import write_assets

SLOW_START = {"KUBEBUILDER_CONTROLPLANE_START_TIMEOUT": "3m"}
EXECUTABLES = {"TEST_ASSET_ETCD": "etcd", "TEST_ASSET_KUBE_APISERVER": "kube-apiserver"}


class Cost(NamedTuple):
    """The processor seconds of a suite and its servers, and whether it has passed."""

    seconds: float
    has_passed: bool

    def __str__(self) -> str:
        return f"{self.seconds:.1f} s" if self.has_passed else f"{self.seconds:.1f} s (failed)"


def read_seconds_of_children() -> float:
    usage = resource.getrusage(resource.RUSAGE_CHILDREN)
    return usage.ru_utime + usage.ru_stime


def measure(suite: Path, variables: Mapping[str, str]) -> Cost:
    environment = {**os.environ, **SLOW_START, **variables}
    before = read_seconds_of_children()
    done = subprocess.run([suite.absolute()], cwd=suite.parent, env=environment, capture_output=True, check=False)
    return Cost(read_seconds_of_children() - before, done.returncode == 0)


def main() -> None:
    """Print a line for each suite, and one for all."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("suites", type=Path, nargs="+", metavar="SUITE")
    suites = parser.parse_args().suites
    assets = {"KUBEBUILDER_ASSETS": str(write_assets())}
    real = {variable: shutil.which(name) or "" for variable, name in EXECUTABLES.items()}
    shares = []
    for suite in suites:
        ours = measure(suite, assets)
        line = f"{suite.name}: kubeproof envtest {ours}"
        if all(real.values()):
            theirs = measure(suite, assets | real)
            shares.append(ours.seconds / theirs.seconds)
            line += f"; etcd and kube-apiserver {theirs}; {shares[-1]:.0%}"
        print(line, flush=True)
    if shares:
        print(f"median {median(shares):.0%}, highest {max(shares):.0%}")


if __name__ == "__main__":
    run_and_exit(main)
