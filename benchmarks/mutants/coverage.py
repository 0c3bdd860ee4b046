"""Measures the processor time of each check, and the statements of impl/ that it executes."""

import argparse
import json
import time
from collections.abc import Callable, Mapping
from importlib import import_module
from typing import NamedTuple

from benchmarks.mutants.statements import ROOT, Lines, Recorder
from kubeproof.conformance.run.process.collector import throttle_collector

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
    from benchmarks.mutants.checks import list_checks

    return list_checks()


def preload_checks() -> Mapping[str, Callable[[], str]]:
    """Return the checks, and also load the machine code of the search, which each fork would load anew."""
    checks = load_checks()
    from kubeproof.conformance.commands.verify.checks import explore_smallest
    from kubeproof.conformance.explore.compiled.compiling import force_machine_code
    from kubeproof.conformance.run.limits import Limits

    with force_machine_code():
        explore_smallest("two-phase-commit", Limits())  # It executes nothing of impl/.
    return checks


def measure(checks: Mapping[str, Callable[[], str]], recorder: Recorder) -> tuple[dict[str, Covered], list[str]]:
    """Run some checks. Return the measurements of those that pass, and a sentence about each of the others."""
    measured = {IMPORTS: Covered(0, recorder.take())}
    failures = []
    for name, check in checks.items():
        begun = time.process_time()
        with throttle_collector():  # as `verify` does
            found = check()
        covered = Covered(time.process_time() - begun, recorder.take())
        if found:
            failures.append(f"{name} finds {found} without any mutation")
        else:
            measured[name] = covered
    return measured, failures


def main() -> None:
    """Run the checks, which must find nothing, and write FILE. Mutants are tried only against those that pass."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.mutants.coverage", description=__doc__)
    parser.add_argument("prefix", nargs="?", default="", help="only the checks whose name starts so, such as explore/scripted")
    parser.add_argument("--quick", action="store_true", help="only the checks of `make verify`")
    options = parser.parse_args()
    recorder = Recorder()
    checks = load_checks()
    names = [name for name in checks if name.startswith(options.prefix)]
    if options.quick:
        from kubeproof.conformance.commands.verify.selection import read_selection  # It imports impl/.

        names = sorted(read_selection().intersection(names))
    measured, failures = measure({name: checks[name] for name in names}, recorder)
    FILE.parent.mkdir(parents=True, exist_ok=True)
    FILE.write_text(json.dumps(measured))
    if failures:
        raise SystemExit("\n".join(failures))


if __name__ == "__main__":
    main()
