"""Runs published Raft libraries with their recorders under faults, and checks each trace.

    python -m benchmarks.fault_runs --library hashicorp-raft --seeds 1 1000

A run has five nodes in simulated time, with crashes, partitions, lost messages, snapshots and membership changes. It needs Go
or cargo. The exit code is 1 if a trace does not hold, or a library panics.

A seed fixes the faults and the timeouts. Go and tokio still choose at random among ready channels, so only the runs of tikv's
raft always repeat exactly. Its seed 1661 finds the bug of findings/tikv-raft-sole-voter.md. `--bug NAME` injects one of these:

- `vote_forgotten` (for all): A restart loses the vote.
- `entries_lost` (for all): A restart loses the last entries.
- `replayed_into_kept_state` (for `hashicorp-raft`, `tikv-raft`): A state machine that has kept its state gets the log again.
- `commit_beyond_append`, `membership_forgotten`, `old_snapshot_installed` (for `hashicorp-raft`): The runs omit their usual
  workaround for a bug of the library.
"""

import argparse
import os
import re
import shutil
import subprocess
import sys
import tempfile
from collections import Counter, defaultdict
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import kubeproof
from kubeproof.conformance.library.outcomes import Checked
from kubeproof.conformance.raft_instrumentation import RECORDERS
from kubeproof.conformance.run.disk.cache import locate_cache_folder

COMPILERS = {"hashicorp-raft": "go", "tikv-raft": "cargo", "openraft": "cargo"}
NODE = re.compile(r'"node":"?(\w+)')
MERGED_VERSION_LINE = '{"kubeproof":"raft-facts","version":1,"clock_skew":0.01}\n'


class FaultRun(NamedTuple):
    """The checked trace of one seed. `panic` is the message with which the library ended the run early."""

    seed: int
    checked: Checked
    panic: str | None


def build(library: str, folder: Path) -> list[str]:
    """Build the program that writes the traces of a library, with the versions in its lock file. Return its command."""
    sources = RECORDERS[library].folder
    if library == "hashicorp-raft":
        subprocess.run(["go", "test", "-mod=readonly", "-vet=off", "-c", "-o", folder / "faults"], cwd=sources, check=True)
        return [str(folder / "faults"), "-test.run=TestFaultRuns"]
    target = Path(os.environ.get("CARGO_TARGET_DIR") or locate_cache_folder() / "fault_runs").absolute()
    example = f"{sources.name}_faults"
    options = ["--quiet", "--locked", "--config", "profile.dev.debug=false", "--target-dir", str(target)]
    if library == "openraft":
        # A debug assertion would end one run in a hundred, when a leader that is no voter proposes a membership change.
        options += ["--config", "profile.dev.package.openraft.debug-assertions=false"]
    subprocess.run(["cargo", "build", *options, "--example", example], cwd=sources, check=True)
    return [str(target / "debug" / "examples" / example)]


def fault_runs(program: list[str], folder: Path, seeds: range, bug: str = "") -> Iterator[FaultRun]:
    """Write a trace for each seed into a new folder, and check it. After a panic, the program starts again at the next seed."""
    folder.mkdir(parents=True)
    while seeds:
        command = [*program, str(folder), str(seeds[0]), str(seeds[-1]), bug]
        done = subprocess.run(command, capture_output=True, text=True, timeout=120 + 2 * len(seeds))
        begun = [seed for seed in seeds if (folder / f"{seed}.ndjson").exists()]
        panic = re.search(r"^panic: .*|panicked at .*\n.*", done.stderr, re.MULTILINE)
        if not begun or (done.returncode and not panic):
            raise RuntimeError(f"{program[0]} exited with code {done.returncode}: {done.stdout}{done.stderr}")
        for seed in begun:
            message = " ".join(panic[0].split()) if panic and seed == begun[-1] else None
            yield FaultRun(seed, check_both_ways(folder / f"{seed}.ndjson"), message)
        seeds = seeds[len(begun) :]


def check_both_ways(trace: Path) -> Checked:
    """Check a trace in the order in which it happened, and then as a file for each node. Return the first that does not hold."""
    if not (checked := kubeproof.check(trace)).holds:
        return checked
    files = defaultdict(list)
    for line in trace.read_text().splitlines(keepends=True):
        if node := NODE.search(line):
            files[trace.with_suffix(f".{node[1]}.log")].append(line)
    for path, lines in files.items():
        path.write_text("".join([MERGED_VERSION_LINE, *lines]))
    return checked if (merged := kubeproof.check(*files)).holds else merged


def report(library: str, runs: Iterator[FaultRun]) -> bool:
    """Print each run that needs a look, and the totals. Return whether all runs were complete, and hold."""
    verdicts: Counter[str] = Counter()
    events = panics = 0
    for seed, checked, panic in runs:
        verdicts[checked.verdict] += 1
        events += checked.events
        if not checked.holds:
            print(f"{library}, seed {seed}: {checked.verdict} {checked.property or ''} at line {checked.line}: {checked.message}")
        if panic:
            panics += 1
            print(f"{library}, seed {seed}: {panic}")
    totals = ", ".join(f"{count} {verdict}" for verdict, count in verdicts.most_common())
    print(f"{library}: {verdicts.total()} runs, {events:,} facts: {totals}; {panics} ended early by a panic")
    return set(verdicts) == {"holds"} and not panics


def main() -> int:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--library", action="append", choices=COMPILERS, help="by default, all")
    parser.add_argument("--seeds", nargs=2, type=int, default=(1, 1000), metavar=("FIRST", "LAST"))
    parser.add_argument("--bug", default="", help="inject a bug of the application or the library")
    parser.add_argument("--keep", type=Path, metavar="FOLDER", help="keep the traces in this new folder")
    options = parser.parse_args()
    seeds = range(options.seeds[0], options.seeds[1] + 1)
    all_hold = True
    with tempfile.TemporaryDirectory() as scratch:
        for library in options.library or COMPILERS:
            if shutil.which(COMPILERS[library]) is None:
                print(f"{library}: skipped, because {COMPILERS[library]} is not installed")
                all_hold &= not options.library
                continue
            traces = (options.keep or Path(scratch)) / library
            all_hold &= report(library, fault_runs(build(library, Path(scratch)), traces, seeds, options.bug))
    return 0 if all_hold else 1


if __name__ == "__main__":
    sys.exit(main())
