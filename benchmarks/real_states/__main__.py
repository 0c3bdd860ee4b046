"""Records runs with consecutive seeds in FOLDER/SEED, and asks the searches about invariants that these runs refute.

A recording that exists is only checked. The exit code is 1 if such an invariant holds, or if a search fails.
"""

import argparse
import json
import subprocess
import sys
from collections import Counter
from collections.abc import Sequence
from contextlib import ExitStack
from pathlib import Path
from random import Random

import msgspec
import yaml

from benchmarks.exiting import run_and_exit
from benchmarks.real_states.measures import find_measures
from benchmarks.real_states.mining import Refuted, draw_refuted, list_states
from benchmarks.real_states.plans import CONTROL_PLANE, Plan, draw_plan
from benchmarks.real_states.recording import Recorder, Recording
from kubeproof.conformance.conform.real_replay.control_plane import require_executables

RECORDING = "recording.json"
RELEASE = "release.txt"
PLAN = "plan.json"
TIME_LIMIT = "150s"
"""The search of failovers has no limit of its own once the replicas are set. What it has not decided by then is `unknown`."""


def record(folder: Path, seeds: Sequence[int]) -> None:
    """Run the plans of some seeds on one cluster."""
    require_executables()
    folder.mkdir(parents=True, exist_ok=True)
    with ExitStack() as stack:
        recorder = Recorder(stack, folder)
        for seed in seeds:
            plan = draw_plan(seed)
            recording = recorder.record(plan, f"seed-{seed}")
            (folder / str(seed)).mkdir(exist_ok=True)
            (folder / str(seed) / PLAN).write_bytes(msgspec.json.encode(plan))
            (folder / str(seed) / RELEASE).write_text(recorder.version.removeprefix("v").rpartition(".")[0])
            (folder / str(seed) / RECORDING).write_bytes(msgspec.json.encode(recording))


def decide(folder: Path, plan: Plan, invariants: Sequence[Refuted]) -> list[str]:
    """Return the verdict of the plan's search for each invariant."""
    (folder / "objects.yaml").write_text(yaml.safe_dump_all(plan.objects))
    (folder / "cluster.yaml").write_text(yaml.safe_dump(CONTROL_PLANE))
    command = [sys.executable, "-m", "kubeproof", *plan.list_arguments("objects.yaml", "cluster.yaml")]
    command += ["--release", (folder / RELEASE).read_text(), "--no-suggestions", "--jobs", "1", "--json"]
    command += ["--time-limit", TIME_LIMIT]
    for number, invariant in enumerate(invariants):
        command += ["--always", f"mined{number}={invariant.expression}"]
    done = subprocess.run(command, cwd=folder, capture_output=True, text=True, stdin=subprocess.DEVNULL, check=False)
    (folder / "result.json").write_text(done.stdout)
    if done.returncode not in (0, 1, 2):
        print(f"{folder}: the search has ended with exit code {done.returncode}: {(done.stderr or done.stdout)[:300]}")
        return ["failed"] * len(invariants)
    verdicts = json.loads(done.stdout.splitlines()[0])["properties"]
    return [verdicts.get(f"mined{number}", "unknown") for number in range(len(invariants))]


def check(folder: Path, seed: int, count: int) -> Counter[str]:
    """Print how the search decides the invariants that a recorded run refutes. All verdicts go to verdicts.tsv."""
    plan = msgspec.json.decode((folder / PLAN).read_bytes(), type=Plan)
    states = [*list_states(msgspec.json.decode((folder / RECORDING).read_bytes(), type=Recording))]
    invariants = draw_refuted(states, find_measures(states, json.dumps(plan.objects)), count, Random(seed))
    verdicts = decide(folder, plan, invariants)
    print(f"seed {seed}: {' '.join(plan.case)}, {len(states)} states: {_describe(Counter(verdicts))}", flush=True)
    with (folder / "verdicts.tsv").open("w") as table:
        for verdict, invariant in zip(verdicts, invariants, strict=True):
            print(verdict, invariant.state, " ".join(invariant.fields), invariant.expression, sep="\t", file=table)
            if verdict == "holds":
                print(f"  holds, but is false in state {invariant.state}: {invariant.expression}", flush=True)
    return Counter(verdicts)


def _describe(verdicts: Counter[str]) -> str:
    return ", ".join(f"{number} {verdict}" for verdict, number in verdicts.most_common())


def main() -> int:
    """Return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("folder", type=Path)
    parser.add_argument("--seed", type=int, default=1, help="the first seed")
    parser.add_argument("--runs", type=int, default=20, help="the number of seeds")
    parser.add_argument("--invariants", type=int, default=50, help="invariants for each run")
    parser.add_argument("--record-only", action="store_true", help="check nothing")
    arguments = parser.parse_args()
    folder = arguments.folder.resolve()
    seeds = range(arguments.seed, arguments.seed + arguments.runs)
    if missing := [seed for seed in seeds if not (folder / str(seed) / RECORDING).exists()]:
        record(folder, missing)
    if arguments.record_only:
        return 0
    verdicts = sum((check(folder / str(seed), seed, arguments.invariants) for seed in seeds), Counter[str]())
    print(f"seeds {seeds[0]} to {seeds[-1]}: {_describe(verdicts)}")
    return 1 if verdicts["holds"] or verdicts["failed"] else 0


if __name__ == "__main__":
    run_and_exit(main)
