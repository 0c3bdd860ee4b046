"""Measures the processor time of each check, and the statements of impl/ that it executes."""

from __future__ import annotations

import argparse
import json
import time
from collections.abc import Callable, Mapping
from importlib import import_module
from typing import NamedTuple

from benchmarks.mutants.statements import ROOT, Lines, Recorder

FILE = ROOT / "build/mutants/coverage.json"
EXPLORE = "explore"
"""The beginning of the names of explorations."""
IMPORTS = "imports"
"""The name under which the statements are recorded that run before any check."""


class Covered(NamedTuple):
    """What a check costs, and what it executes."""

    seconds: float
    lines: Lines


def read() -> dict[str, Covered]:
    """Return the measurement of each check, by its name."""
    return {name: Covered(*measured) for name, measured in json.loads(FILE.read_text()).items()}


def load_checks() -> Mapping[str, Callable[[], str]]:
    """Import impl/ and the scripts, so that this is no part of the time of a check. Returns the checks by name."""
    import_module("kubeproof.conformance.systems.kubernetes.scripted.model")
    from benchmarks.mutants.checks import checks

    return checks()


def main() -> None:
    """Run the checks, which must find nothing, and write FILE. Mutants are tried only against these."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.coverage", description=__doc__)
    parser.add_argument("prefix", nargs="?", default="", help="only the checks whose name starts so, such as explore/scripted")
    prefix = parser.parse_args().prefix
    recorder = Recorder()
    checks = load_checks()
    measured = {IMPORTS: Covered(0, recorder.take())}
    for name in [name for name in checks if name.startswith(prefix)]:
        begun = time.process_time()
        if found := checks[name]():
            raise SystemExit(f"{name} finds {found} without any mutation")
        measured[name] = Covered(time.process_time() - begun, recorder.take())
    FILE.parent.mkdir(parents=True, exist_ok=True)
    FILE.write_text(json.dumps(measured))


if __name__ == "__main__":
    main()
