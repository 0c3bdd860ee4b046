"""Measures the processor time of the default exploration of each shipped design, in executions of a prototype.

    python -m benchmarks.designs_speed [--prototype FOLDER] [--quick]

The prototype replayed each execution from its start. It runs on an old commit, which is unpacked for it. The cost of an execution
is that in its default search of CronJobs. Its search for their second counterexample takes minutes, and is compared, too.

Each exploration runs in a new process. Its first figure omits the imports and Z3, as that of the prototype does. The command also
asks Z3 for counterexamples that the search should have reached, so the figure of the whole process follows in parentheses.
"""

import argparse
import json
import re
import subprocess
import sys
import time
from pathlib import Path
from statistics import median
from tempfile import TemporaryDirectory
from typing import NamedTuple

from benchmarks.against_baseline import unpack_commit, wait_for_usage
from benchmarks.provenance import print_provenance
from kubeproof.conformance.proofs.design_refutations import list_refuted
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.scenarios.designs import explore_design_file
from kubeproof.conformance.scenarios.own_design import import_design
from kubeproof.impl.release import DEFAULT_RELEASE

ROOT = Path(__file__).parents[1]
PROTOTYPE = ROOT.parent / "shared" / "prototypes" / "one_file"
PROTOTYPE_COMMIT = "8e82d3118"
SECOND = "deletes_only_finished"


class Cost(NamedTuple):
    """The processor seconds of an exploration, and those of its whole process, with the imports and Z3."""

    search: float
    whole: float

    def format(self, unit_s: float = 1.0, spec: str = ".1f") -> str:
        """Return both figures in a unit."""
        return f"{self.search / unit_s:{spec}} ({self.whole / unit_s:{spec}})"


def run_prototype(folder: Path, *options: str) -> tuple[int, float, str]:
    """Return the executions, the processor seconds and the output of the prototype for its design of CronJobs."""
    files = [str(folder / name) for name in ("explore_design.py", "designs/cron.py", "designs/cron.yaml")]
    with TemporaryDirectory() as place:
        unpack_commit(PROTOTYPE_COMMIT, Path(place))
        command = [sys.executable, *files, "--seconds", "1000", *options]
        done = subprocess.run(command, env={"PYTHONPATH": place}, capture_output=True, text=True, check=False)
    figures = re.search(r"(\d+) executions, ([\d.]+) s", done.stdout)
    if figures is None:
        raise SystemExit(f"the prototype has failed: {done.stderr}")
    return int(figures[1]), float(figures[2]), done.stdout


def compare_counterexample(folder: Path) -> None:
    """Print which share of the prototype's time the second counterexample takes."""
    executions, its_seconds, output = run_prototype(folder, "--depth", "5", "--until", SECOND)
    cost, violated = measure(folder / "designs" / "cron.py", None)
    if SECOND not in violated or f"VIOLATED [{SECOND}" not in output:
        raise SystemExit(f"one of the searches has missed {SECOND}")
    print(
        f"{SECOND} takes {cost.format(its_seconds, '.1%')} of the prototype's {its_seconds:.0f} s for {executions:,} executions"
    )


def explore(design: str) -> None:
    """Explore a design in this process, and print the figures."""
    declared = import_design(design).found.design
    claims = [name for name in declared.properties | declared.goals if name not in declared.hazards]
    refuted = list_refuted(declared, claims, Limits())
    start = time.process_time()
    details = explore_design_file(design, Limits(), refuted=refuted).details
    assert isinstance(details, ExplorationDetails)
    assert details.design
    violated = [each.property for each in details.design.violations]
    print(json.dumps([time.process_time() - start, details.distinct, details.sizes, violated]))


def measure(design: Path, execution_s: float | None) -> tuple[Cost, list[str]]:
    """Print the cost of exploring a design. Return it, and what the design violates."""
    process = subprocess.Popen([sys.executable, "-m", "benchmarks.designs_speed", "--one", str(design)], stdout=subprocess.PIPE)
    assert process.stdout is not None
    seconds, states, bounds, violated = json.loads(process.stdout.read())
    cost = Cost(seconds, wait_for_usage(process).seconds)
    settings = " ".join(f"{name}={value}" for name, value in bounds.items())
    ratio = f", {cost.format(execution_s, ',.0f')} executions" if execution_s else ""
    print(f"{design.stem}: {states:,} states with {settings}, {cost.format()} s{ratio}", flush=True)
    return cost, violated


def main() -> None:
    """Print a line for each design, and the ratios."""
    parser = argparse.ArgumentParser(prog="python -m benchmarks.designs_speed", description=__doc__)
    parser.add_argument("--prototype", type=Path, default=PROTOTYPE, help="its folder; without it, there are no ratios")
    parser.add_argument("--quick", action="store_true", help="omit the prototype's search for the counterexample")
    parser.add_argument("--one", help=argparse.SUPPRESS)
    options = parser.parse_args()
    if options.one:
        explore(options.one)
        return
    print_provenance(DEFAULT_RELEASE)
    execution_s = None
    if options.prototype.exists():
        executions, its_seconds, _ = run_prototype(options.prototype)
        execution_s = its_seconds / executions
        print(f"an execution of the prototype takes {execution_s * 1000:.1f} ms")
    costs = [measure(path, execution_s)[0] for path in sorted((ROOT / "models" / "designs").glob("[a-z]*.py"))]
    for title, choose in ("the median", median), ("the most", max):
        cost = Cost(choose([each.search for each in costs]), choose([each.whole for each in costs]))
        print(f"{title}: {cost.format(execution_s, ',.0f')} executions" if execution_s else f"{title}: {cost.format()} s")
    if execution_s and not options.quick:
        compare_counterexample(options.prototype)


if __name__ == "__main__":
    main()
