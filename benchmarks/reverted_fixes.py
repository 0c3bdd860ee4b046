"""Scores `kubeproof verify --base` on real fixes of availability, each of which is reverted as a pull request could.

    python -m benchmarks.reverted_fixes CLONES

reverted_fixes.tsv lists the commits. CLONES keeps their repositories as OWNER/NAME, and a missing one is cloned from GitHub.
Helm and kustomize must be on the PATH. The configuration names the whole repository, and allows no downloads.

A model chose the commits before any was checked, among those whose subjects mention a rollout, a budget, an affinity, a quota, a
probe or a port. It left out changes to the values of remote charts. It kept the faults that depend on what a container does,
although no check of manifests can know that.
"""

import argparse
import csv
import resource
import shutil
import subprocess
import sys
from collections import Counter
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.provenance import print_provenance
from kubeproof.impl.release import DEFAULT_RELEASE

TABLE = Path(__file__).with_suffix(".tsv")
RENDERERS = ("helm", "kustomize")
PROCESSOR_S_MAX = 30
"""A check of a pull request should end within this time, so a slower one counts as a miss."""
BLOCKED = "blocked"
OUTCOMES = {0: "passed", 1: BLOCKED, 2: "unknown", 3: "invalid"}
"""The outcome for each exit code. With any other, kubeproof has crashed, unless a signal has stopped it."""


class Fix(NamedTuple):
    """A commit of a public repository, and the fault that it has removed."""

    repository: str
    commit: str
    fault: str


def read_fixes() -> list[Fix]:
    """Return the rows of the table."""
    _, *rows = csv.reader(TABLE.read_text("utf-8").splitlines(), delimiter="\t")
    return [Fix(*row) for row in rows]


def check_revert(repository: Path, commit: str) -> tuple[str, str]:
    """Revert a commit in a temporary checkout of it. Returns the outcome of the check, and the output."""
    with TemporaryDirectory() as folder:
        _run_git("clone", "--quiet", "--shared", "--no-checkout", str(repository), folder)
        _run_git("-C", folder, "checkout", "--quiet", "--detach", commit)
        _run_git("-C", folder, "remote", "remove", "origin")  # Flux and Argo CD would take the local path for another source.
        _run_git("-C", folder, "revert", "--no-commit", commit)
        Path(folder, "kubeproof.toml").write_text('manifests = ["."]\n')
        done = subprocess.run(
            [sys.executable, "-m", "kubeproof", "verify", "--base", commit, "--jobs", "1"],
            cwd=folder,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            preexec_fn=_limit_processor_time,
            check=False,
        )
    return OUTCOMES.get(done.returncode, "stopped" if done.returncode < 0 else "crashed"), done.stdout


def _limit_processor_time() -> None:
    resource.setrlimit(resource.RLIMIT_CPU, (PROCESSOR_S_MAX, PROCESSOR_S_MAX))


def _run_git(*arguments: str) -> None:
    subprocess.run(["git", *arguments], check=True)


def main() -> None:
    """Print the result of each revert, and the score."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.reverted_fixes", description=__doc__)
    parser.add_argument("clones", type=Path, help="the folder that keeps the repositories")
    clones = parser.parse_args().clones
    for program in RENDERERS:
        if not shutil.which(program):
            parser.error(f"expected {program} on the PATH")
    print_provenance(DEFAULT_RELEASE)
    outcomes = Counter[str]()
    for fix in read_fixes():
        repository = clones / fix.repository
        if not repository.exists():
            _run_git("clone", "--quiet", "--bare", f"https://github.com/{fix.repository}", str(repository))
        outcome, output = check_revert(repository, fix.commit)
        outcomes[outcome] += 1
        print(f"== {outcome}: {fix.repository} {fix.commit[:9]}, without which {fix.fault}\n{output}", flush=True)
    print(", ".join(f"{count} {outcome}" for outcome, count in outcomes.most_common()))
    print(f"{outcomes[BLOCKED]} of {outcomes.total()} reverts are blocked")


if __name__ == "__main__":
    main()
