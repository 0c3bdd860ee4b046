"""The processor time of `kubeproof check --spec all`, compared with that of a plain `check`, and for a longer log.

The logs are those of log_growth.py. Arguments name real logs or folders to measure instead.
"""

from __future__ import annotations

import sys
import tempfile
import time
from statistics import mean

import kubeproof
from benchmarks.log_growth import write_logs


def measure(path: str, spec: str | None) -> float:
    """Return the processor time of one check in this process."""
    start = time.process_time()
    kubeproof.check(path, spec=spec, jobs=1)
    return time.process_time() - start


def compare(name: str, path: str) -> float:
    """Print the times of both checks of a log, and return that with the specifications."""
    plain_s = measure(path, None)
    all_s = measure(path, "all")
    print(f"{name}: check {plain_s:.2f} s, with --spec all {all_s:.2f} s, {all_s / plain_s:.2f} times as long", flush=True)
    return all_s


def load_modules(path: str) -> None:
    """Run both checks once, so that later ones import nothing."""
    measure(path, None)
    measure(path, "all")


def main() -> None:
    """Measure the shorter log before and after the longer one, since the speed of a machine drifts."""
    if paths := sys.argv[1:]:
        load_modules(paths[0])
        for path in paths:
            compare(path, path)
        return
    with tempfile.TemporaryDirectory() as folder:
        short, long, events = write_logs(folder)
        load_modules(str(short))
        before_s = compare(f"{events:,} events", str(short))
        long_s = measure(str(long), "all")
        after_s = measure(str(short), "all")
    print(f"{10 * events:,} events: with --spec all {long_s:.2f} s, {long_s / mean([before_s, after_s]):.1f} times as long")


if __name__ == "__main__":
    main()
