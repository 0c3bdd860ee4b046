"""Measures the processor time of each check, and the statements of impl/ that it executes."""

from __future__ import annotations

import json
import time
from typing import NamedTuple

from benchmarks.mutants.statements import ROOT, Lines, Recorder

FILE = ROOT / "build/mutants/coverage.json"


class Covered(NamedTuple):
    """What a check costs, and what it executes."""

    seconds: float
    lines: Lines


def read() -> dict[str, Covered]:
    """Return the measurement of each check, by its name."""
    return {name: Covered(*measured) for name, measured in json.loads(FILE.read_text()).items()}


def main() -> None:
    """Run all checks, which must find nothing, and write FILE."""
    recorder = Recorder()
    from benchmarks.mutants.checks import checks, warm_up  # it imports impl/

    warm_up()
    measured = {}
    for name, check in checks().items():
        recorder.take()
        begun = time.process_time()
        if found := check():
            raise SystemExit(f"{name} finds {found} without any mutation")
        measured[name] = Covered(time.process_time() - begun, recorder.take())
    FILE.parent.mkdir(parents=True, exist_ok=True)
    FILE.write_text(json.dumps(measured))


if __name__ == "__main__":
    main()
