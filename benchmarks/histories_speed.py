"""How fast client histories are judged: those of Jepsen and porcupine without reading them, those of etcd from file to verdict.

The generated history of etcd has 10^6 operations, 1 % of the writes without a response, and a watch on all keys.

Arguments are folders with histories in Jepsen's formats, and reports of etcd. `--mistakes` plants each mistake of etcd_report.py
near the beginning, in the middle and near the end. histories_against_porcupine.py compares the speed with porcupine's.
"""

import argparse
import resource
import sys
import tempfile
import time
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


def read_history(path: Path) -> tuple[Model, History]:
    """Return the history in a log of Jepsen or a file of EDN, with the model that fits it."""
    read = read_log_entries if path.suffix == ".log" else read_edn_entries
    entries = list(read(str(path), path.read_text()))
    history = pair_operations(str(path), entries)
    return choose_model(str(path), history, entries), history


def is_linearizable(model: Model, history: History) -> bool:
    """Search all parts, until one has no legal order."""
    steps = FIRST_STEPS
    parts = partition_history(history, model.partition)
    while parts:
        waiting = []
        for part in parts:
            try:
                if search(model, part, Limits(), steps).stuck is not None:
                    return False
            except OutOfSteps:
                waiting.append(part)
        parts, steps = waiting, steps * 8
    return True


def seconds(model: Model, history: History) -> float:
    """Processor seconds of the fastest of several rounds."""
    best = float("inf")
    for _ in range(ROUNDS):
        begun = time.process_time()
        is_linearizable(model, history)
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
    parser.add_argument("--mistakes", action="store_true")
    parser.add_argument("--operations", type=int, nargs="*", default=SIZES)
    arguments = parser.parse_args()
    for folder in arguments.folder:
        if any(folder.glob("client-*")):
            print(f"{folder.name}: {from_file(folder):.2f} s from file to verdict", flush=True)
            continue
        paths = sorted([*folder.glob("*.log"), *folder.glob("*.txt")])
        times = {path.name: seconds(*read_history(path)) for path in paths if path.stat().st_size}
        slowest = max(times, key=lambda name: times[name])
        print(
            f"{folder}: {len(times)} histories in {sum(times.values()):.3f} s, at most {times[slowest]:.4f} s ({slowest})",
            flush=True,
        )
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
