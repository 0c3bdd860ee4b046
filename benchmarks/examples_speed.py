"""The processor time of the README's three examples, against another installation: `examples_speed.py PYTHON`.

They mostly import modules and render a page. The method is that of against_baseline.py, so the caches are filled.
"""

from __future__ import annotations

import os
import sys
from statistics import median

from benchmarks.against_baseline import measure_both

ROUNDS = 3
FOLDER = "{root}/conformance/cli/examples"
EXAMPLES = (
    f"manifests {FOLDER}/chart.yaml --nodes 3 --event rollout --report rollout.html",
    f"check {FOLDER}/failover --report incident.html",
    f"failover {FOLDER}/cluster.yaml --seeds 1 --report outages.html",
)


def main(baseline: str) -> None:
    """Print the times of each example, and their sums."""
    rows = {}
    for example in EXAMPLES:
        _, *rounds = (measure_both(baseline, example) for _ in range(1 + ROUNDS))
        rows[example.split()[0]] = [*map(median, zip(*rounds, strict=True))]
    rows["sum"] = [*map(sum, zip(*rows.values(), strict=True))]
    for name, (ours, theirs) in rows.items():
        print(f"{name}: {ours:.2f} s against {theirs:.2f} s, {ours / theirs:.2f}")


if __name__ == "__main__":
    if sys.argv[1:]:
        main(os.path.abspath(sys.argv[1]))
    else:
        print("skipped: name the Python of another installation")
