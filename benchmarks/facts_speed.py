"""How fast the facts of a Raft cluster are checked, from file to verdict, and the memory that it takes.

The nodes compact their logs. Every entry is written, committed and applied by a fact of its own, so no batch makes a fact
cheaper.

With the Python of another installation as argument, it prints the ratio of the processor times of both for each form of trace,
and how the time grows with ten times the input.
"""

from __future__ import annotations

import subprocess
import sys
import tempfile
import time
from collections.abc import Iterator
from itertools import islice
from operator import truediv
from pathlib import Path
from statistics import median
from typing import Any

from msgspec import json

from benchmarks.against_baseline import measure_both, share_one_processor
from benchmarks.check_speed import ROUNDS, peak_memory_mb
from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict

LENGTHS = (250_000, 1_000_000)
NODES = ["1", "2", "3"]
ENTRIES_A_TERM = 1000
ENTRIES_A_SNAPSHOT = 2000


def facts() -> Iterator[dict[str, Any]]:
    """The endless run of a cluster whose leader changes now and then."""
    yield from ({"node": node, "fact": "start", "voters": NODES} for node in NODES)
    index = term = 0
    while True:
        term += 1
        leader = NODES[term % len(NODES)]
        nodes = sorted(NODES, key=lambda node: node != leader)
        yield from ({"node": node, "fact": "vote", "term": term, "vote": leader} for node in nodes)
        yield {"node": leader, "fact": "role", "role": "leader"}
        for _ in range(ENTRIES_A_TERM):
            index += 1
            entry = {"term": term, "data": f"{index:016x}"}
            yield from ({"node": node, "fact": "append", "index": index, "entries": [entry]} for node in nodes)
            for node in nodes:
                yield {"node": node, "fact": "commit", "index": index}
                yield {"node": node, "fact": "apply", "index": index, **entry}
                if index % ENTRIES_A_SNAPSHOT == 0:
                    yield {"node": node, "fact": "snapshot", "index": index, "term": term, "restored": False}


def number_writes(plain: Iterator[dict[str, Any]]) -> Iterator[dict[str, Any]]:
    """The same run with two lines for a write. `stored` has both its forms, so that an older installation reads it too."""
    for number, fact in enumerate(plain):
        if fact["fact"] in ("vote", "append", "snapshot"):
            yield fact | {"write": number}
            yield {"node": fact["node"], "fact": "stored", "writes": [number], "write": number}
        else:
            yield fact


def write(path: Path, length: int, node: str | None = None, *, is_numbered: bool = False) -> str:
    """Write the beginning of the run, or the part of it that one node prints."""
    run = number_writes(facts()) if is_numbered else facts()
    with path.open("wb") as file:
        file.writelines(json.encode(each) + b"\n" for each in islice(run, length) if node in (None, each["node"]))
    return str(path)


def write_run(path: Path) -> str:
    """Write a simulated Run, which has every message."""
    command = [sys.executable, "-m", "kubeproof", "simulate", "raft", "--seed", "1", "--events", "20000", "--out", str(path)]
    subprocess.run(command, check=True, stdout=subprocess.DEVNULL)
    return str(path)


def rate(*paths: str) -> float:
    """Facts in a processor second, in the fastest of several checks."""
    best = 0.0
    for _ in range(ROUNDS):
        begun = time.process_time()
        result = check_file(paths[0], None, Limits()) if len(paths) == 1 else check_merged(paths, None, Limits())
        if result.verdict is not Verdict.HOLDS:
            raise SystemExit(f"{result.verdict}: {result.message}")
        best = max(best, (result.get_details(CheckDetails).events or 0) / (time.process_time() - begun))
    return best


def compare(baseline: str) -> None:
    """Print the ratios to another installation, and the growth."""
    share_one_processor()
    length = LENGTHS[0]
    with tempfile.TemporaryDirectory() as folder:
        inputs = {
            "facts": write(Path(folder, "all"), length),
            "facts with numbered writes": write(Path(folder, "numbered"), length, is_numbered=True),
            "a file for each node": " ".join(["--merge", *(write(Path(folder, node), length, node) for node in NODES)]),
            "a Run of the reference": write_run(Path(folder, "run.ndjson")),
        }
        for name, arguments in inputs.items():
            ratios = [truediv(*measure_both(baseline, f"check {arguments}")) for _ in range(ROUNDS)]
            print(f"{name}: {median(ratios):.2f} times the baseline", flush=True)
        short = write(Path(folder, "short"), length // 10, is_numbered=True)
        print(f"ten times the facts: {10 * rate(short) / rate(inputs['facts with numbered writes']):.1f} times as long")


def main() -> None:
    """Print one line a figure."""
    with tempfile.TemporaryDirectory() as folder:
        for length in LENGTHS:
            path = write(Path(folder, "all"), length)
            print(f"{length:,} facts: {rate(path):,.0f} a second, peak memory {peak_memory_mb(Path(path)):.0f} MB")
        paths = [write(Path(folder, node), LENGTHS[0], node) for node in NODES]
        print(f"{LENGTHS[0]:,} facts in a file for each node, without a clock: {rate(*paths):,.0f} a second")


if __name__ == "__main__":
    if sys.argv[1:]:
        compare(sys.argv[1])
    else:
        main()
