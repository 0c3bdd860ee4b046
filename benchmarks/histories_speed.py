"""How fast client histories are judged: those of Jepsen and porcupine without reading them, those of etcd from file to verdict.

The generated history of etcd has 10^6 operations, 1 % of the writes without a response, and a watch on all keys.

Arguments are folders with histories, such as test_data/jepsen and test_data/kv of porcupine, and reports. `--porcupine` names a
program that prints the seconds of porcupine for each file of a folder, to compare with. `--mistakes` plants each mistake of
etcd_report.py near the beginning, in the middle and near the end.
"""

from __future__ import annotations

import argparse
import resource
import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from pathlib import Path

from benchmarks.etcd_report import MISTAKES, write_report
from kubeproof.conformance.check import check_file
from kubeproof.conformance.histories.frontier import OutOfSteps, search
from kubeproof.conformance.histories.history import History, partition_history
from kubeproof.conformance.histories.judge import FIRST_STEPS
from kubeproof.conformance.histories.model import Model
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.long import check_long_report
from kubeproof.conformance.systems.jepsen.entries import choose_model, pair_operations, read_edn_entries, read_log_entries

ROUNDS = 3
SIZES = (10_000, 100_000, 1_000_000)


# ---- histories of registers and logs


def histories(folder: Path) -> Iterator[tuple[str, History, Model]]:
    """The histories of a folder, read."""
    for path in sorted(folder.glob("*.log")) + sorted(folder.glob("*.txt")):
        text = path.read_text()
        read = read_log_entries if path.suffix == ".log" else read_edn_entries
        if text:
            entries = list(read(str(path), text))
            history = pair_operations(str(path), entries)
            yield path.name, history, choose_model(str(path), history, entries)


def judge(model: Model, history: History) -> None:
    """Search all parts, until one has no legal order."""
    steps = FIRST_STEPS
    parts = partition_history(history, model.partition)
    while parts:
        waiting = []
        for part in parts:
            try:
                if search(model, part, Limits(), steps).stuck is not None:
                    return
            except OutOfSteps:
                waiting.append(part)
        parts, steps = waiting, steps * 8


def seconds(model: Model, history: History) -> float:
    """Processor seconds of the fastest of several rounds."""
    best = float("inf")
    for _ in range(ROUNDS):
        begun = time.process_time()
        judge(model, history)
        best = min(best, time.process_time() - begun)
    return best


# ---- etcd


def from_file(path: Path) -> float:
    """Processor seconds from file to verdict."""
    begun = time.process_time()
    result = check_file(str(path), None, Limits())
    if result.verdict not in ("holds", "violated"):
        raise SystemExit(f"{path}: {result.verdict}: {result.message}")
    return time.process_time() - begun


def measure(count: int, mistake: str = "", at: int = 0) -> None:
    """Print how long a made-up report takes, and the most memory until then."""
    with tempfile.TemporaryDirectory() as folder:
        write_report(Path(folder), count, mistake=mistake, at=at)
        spent = min(from_file(Path(folder)) for _ in range(2))  # the first time may include compilation
    peak = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / (2**30 if sys.platform == "darwin" else 2**20)
    planted = f", {mistake} from {at:,} on" if mistake else ""
    print(f"etcd, {count:,} operations{planted}: {spent:.2f} s from file to verdict, {peak:.2f} GiB at most", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("folder", type=Path, nargs="*")
    parser.add_argument("--porcupine", type=Path)
    parser.add_argument("--mistakes", action="store_true")
    parser.add_argument("--operations", type=int, nargs="*", default=SIZES)
    arguments = parser.parse_args()
    for folder in arguments.folder:
        if any(folder.glob("client-*")):
            print(f"{folder.name}: {from_file(folder):.2f} s from file to verdict", flush=True)
            continue
        times = {name: seconds(model, history) for name, history, model in histories(folder)}
        slowest = max(times, key=lambda name: times[name])
        print(
            f"{folder}: {len(times)} histories in {sum(times.values()):.3f} s, at most {times[slowest]:.4f} s ({slowest})",
            flush=True,
        )
        if arguments.porcupine:
            subprocess.run([arguments.porcupine, folder], check=True)
    with tempfile.TemporaryDirectory() as report:
        write_report(Path(report), 100)
        check_long_report(Path(report), Limits(), least=0)  # compiles
    for count in arguments.operations:
        measure(count)
        for mistake in MISTAKES if arguments.mistakes else ():
            for at in (count // 100, count // 2, count - count // 100):
                measure(count, mistake, at)


if __name__ == "__main__":
    main()
