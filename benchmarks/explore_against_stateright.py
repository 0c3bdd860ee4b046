"""Compares the speed of our explorer with Stateright's, on the same model of Raft and one thread.

    python -m benchmarks.explore_against_stateright

ongardie_raft.py has the model for kubeproof, and stateright_raft/ has it in Rust. The latter needs cargo, which downloads the
crate `stateright` and builds it in kubeproof's cache folder. Both tools must count the same number of states.

Times are processor seconds, and the best of three rounds. Stateright's is that of its whole process, and ours that of the
exploration alone. Neither includes compilation: ours is printed separately, together with the start of Python.
"""

import argparse
import json
import resource
import shutil
import subprocess
import sys
from pathlib import Path
from typing import NamedTuple

from benchmarks.provenance import print_provenance
from kubeproof.conformance.run.disk.cache import locate_cache_folder

ROUNDS = 3
TERM_MAX = 2
OURS = Path(__file__).with_name("ongardie_raft.py")
THEIRS = Path(__file__).with_name("stateright_raft")


class Measured(NamedTuple):
    """One exploration. `start` are the processor seconds that are not counted, for start and compilation."""

    distinct: int
    seconds: float
    start: float = 0.0

    @property
    def rate(self) -> float:
        return self.distinct / self.seconds


def ours(log_max: int, *options: str) -> Measured:
    """Explore with kubeproof."""
    output, _ = _run([sys.executable, str(OURS), f"--term-max={TERM_MAX}", f"--log-max={log_max}", *options])
    figures = json.loads(output)
    return Measured(figures["distinct"], figures["seconds"], figures["start_seconds"])


def stateright(program: Path, search: str, log_max: int) -> Measured:
    """Explore with Stateright."""
    output, seconds = _run([str(program), search, str(TERM_MAX), str(log_max)])
    return Measured(int(output), seconds)


def _run(command: list[str]) -> tuple[str, float]:
    """What a process prints, and its processor seconds."""
    before = resource.getrusage(resource.RUSAGE_CHILDREN)
    done = subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True)
    after = resource.getrusage(resource.RUSAGE_CHILDREN)
    return done.stdout, after.ru_utime + after.ru_stime - before.ru_utime - before.ru_stime


def build_stateright() -> Path:
    """Build the model in Rust with the versions in its lock file, and return the program."""
    target = locate_cache_folder("stateright_raft")
    subprocess.run(["cargo", "build", "--release", "--locked", "--quiet", "--target-dir", target], cwd=THEIRS, check=True)
    return target / "release" / "stateright-raft"


def compare(program: Path, log_max: int) -> bool:
    """Print what each takes, and how many times as fast ours is; whether all counts are equal."""
    best: dict[str, Measured] = {}
    for _ in range(ROUNDS):
        for name, measured in (
            ("ours", ours(log_max)),
            ("ours, symmetry", ours(log_max, "--symmetry")),
            ("Stateright BFS", stateright(program, "bfs", log_max)),
            ("Stateright DFS", stateright(program, "dfs", log_max)),
            ("Stateright DFS, symmetry", stateright(program, "dfs-symmetry", log_max)),
        ):
            best[name] = min(best.get(name, measured), measured, key=lambda each: each.seconds)
    for name, each in best.items():
        start = f" (and {each.start:.2f} s of start and compilation)" if each.start else ""
        print(f"{name}: {each.distinct:,} distinct, {each.seconds:.2f} s{start}, {each.rate:,.0f} distinct a second")
    for name in ("Stateright BFS", "Stateright DFS"):
        print(f"ours / {name}: {best['ours'].rate / best[name].rate:.2f}")
    reduced = best["ours, symmetry"], best["Stateright DFS, symmetry"]
    print(f"ours, symmetry / Stateright DFS, symmetry: {reduced[0].rate / reduced[1].rate:.2f}")
    whole = {best[name].distinct for name in ("ours", "Stateright BFS", "Stateright DFS")}
    return len(whole) == 1 and reduced[0].distinct == reduced[1].distinct


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--log-max", type=int, choices=range(4), default=2, help="the most entries of a log (default: 2)")
    arguments = parser.parse_args()
    if shutil.which("cargo") is None:
        sys.exit("Stateright needs cargo, which is not on the PATH")
    print_provenance(None)
    if not compare(build_stateright(), arguments.log_max):
        sys.exit("the counts differ")


if __name__ == "__main__":
    main()
