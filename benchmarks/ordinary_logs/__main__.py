"""Records ordinary applications on the real Kubernetes, and prints how well `kubeproof check` does on their audit log.

The exit code is 1 unless the whole log holds.
"""

import argparse
import os
from pathlib import Path

from benchmarks.exiting import run_and_exit
from benchmarks.ordinary_logs.applications import load_applications
from benchmarks.provenance import print_provenance
from benchmarks.real_logs.alarms import count_writes
from benchmarks.real_logs.recording import SNAPSHOTS, find_version, record_once
from benchmarks.wrong_writes.cases import Trial
from benchmarks.wrong_writes.scoring import print_scores
from kubeproof.conformance.check import check_file
from kubeproof.conformance.conform.real_replay.client import API_SERVER
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import InvalidInput, Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.impl.control_plane.names import CONTROLLER_MANAGER, SCHEDULER

WRONG_FOR_EACH_UNEDITED = 5


def main() -> int:
    """Return the exit code."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("folder", type=Path, help="where recordings are kept")
    parser.add_argument("--kubernetes", type=Path, help="a folder with Kubernetes' binaries, to use instead of those on the PATH")
    parser.add_argument("--seed", type=int, default=1, help="of the recording and of its pieces")
    parser.add_argument("--steps", type=int, default=60, help="steps of each application, one in 10 s")
    parser.add_argument("--wrong", type=int, default=0, help="rotated pieces with one wrong write each")
    arguments = parser.parse_args()
    if arguments.kubernetes:
        put_on_path(arguments.kubernetes)
    folder = arguments.folder / f"ordinary-{arguments.seed}"
    print_provenance(find_version(folder))
    applications = load_applications()
    record_once(folder, applications, arguments.seed, sum(family.weight for family in applications), arguments.steps)
    log = folder / "audit.log"
    result = check_file(str(log), None, Limits())
    print(describe_writes(result), flush=True)
    if arguments.wrong:
        trial = Trial([log], [folder / name for name in SNAPSHOTS])
        print_scores(trial, trial.draw_cases(arguments.seed, arguments.wrong // WRONG_FOR_EACH_UNEDITED, arguments.wrong))
    return 0 if result else 1


def put_on_path(binaries: Path) -> None:
    """Prefer the programs of a folder. It must have all three components, or the cluster could mix two releases."""
    for name in API_SERVER, CONTROLLER_MANAGER, SCHEDULER:
        if not (binaries / name).is_file():
            raise InvalidInput(str(binaries), None, f"expected a folder that contains {name}")
    os.environ["PATH"] = f"{binaries.resolve()}{os.pathsep}{os.environ['PATH']}"


def describe_writes(result: Result) -> str:
    """Return the verdict, the writes that the reference does not reproduce, and the figure."""
    lines = [f"The verdict of the whole log is `{result.verdict}`."]
    if result.verdict is not Verdict.HOLDS:
        lines.append(result.message)
    for write in result.get_details(CheckDetails).unexplained_writes or ():
        lines.append(f"{write.file}:{write.line}: {write.status}: {write.what}")
    writes = count_writes(result)
    compared = writes["explained"] + writes["unexplained"] + writes["undecided"]
    lines.append(f"The reference reproduces {writes['explained']:,} of {compared:,} writes.")
    lines.append(f"Another {writes['exempt']:,} are exempt, and it expects {writes['missing']:,} that the log lacks.")
    return "\n".join(lines)


if __name__ == "__main__":
    run_and_exit(main)
