"""The processor time for real logs, against another installation: `real_log_speed.py PYTHON [FOLDER...]`.

It checks the audit logs of 1.34 and 1.36 that the tests have, and each FOLDER as one history. A recording of `real_logs` is
checked whole, rotated, and rotated with the snapshot from its end. The method is that of against_baseline.py, and both
installations share one processor. The exit code is 1 if a ratio exceeds the limit. log_growth.py measures longer logs.
"""

from __future__ import annotations

import os
import shlex
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path

from benchmarks.against_baseline import ROOT, measure_both, share_one_processor

LIMIT = 1.05
RELEASED = ROOT / "tests" / "conformance" / "systems" / "kubernetes" / "explain" / "released"
FORMS = {"whole": ["audit.log"], "rotated": ["running.log"], "rotated, with a snapshot": ["running.log", "end.txt"]}


def list_inputs(folders: Sequence[Path]) -> Iterator[tuple[str, list[Path]]]:
    """Yield the name and the paths of each input."""
    for release in "1.34", "1.36":
        yield release, [RELEASED / f"{release}.log.gz"]
    for folder in folders:
        if (folder / "running.log").exists():
            yield from ((f"{folder.name}, {form}", [folder / name for name in names]) for form, names in FORMS.items())
        else:
            yield folder.name, [folder]


def main(baseline: str, folders: Sequence[Path]) -> None:
    """Print the times and their ratio for each input."""
    share_one_processor()
    commands = {name: shlex.join(["check", *map(str, paths), "--jobs", "1"]) for name, paths in list_inputs(folders)}
    measure_both(baseline, commands["1.36"])  # This fills the caches of bytecode.
    slower = []
    for name, command in commands.items():
        own_s, baseline_s = measure_both(baseline, command)
        print(f"{name}: {own_s:.1f} s against {baseline_s:.1f} s, a ratio of {own_s / baseline_s:.2f}", flush=True)
        if own_s > LIMIT * baseline_s:
            slower.append(name)
    if slower:
        sys.exit(f"expected a ratio of at most {LIMIT} for {'; '.join(slower)}")


if __name__ == "__main__":
    if sys.argv[1:]:
        main(os.path.abspath(sys.argv[1]), [Path(folder).resolve() for folder in sys.argv[2:]])
    else:
        print("skipped: name the Python of another installation")
