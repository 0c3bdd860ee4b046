"""Prints the verdicts of each case, and then their counts."""

from __future__ import annotations

import argparse
import gc
import tempfile
from collections import Counter, defaultdict
from contextlib import nullcontext
from itertools import islice
from pathlib import Path
from random import Random

from benchmarks.mutated_writes import explain_only
from benchmarks.wrong_writes.cases import UNEDITED, Trial
from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.details.check import CheckDetails
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.verdict import Verdict


def check_case(paths: list[Path], wrong: tuple[str, int] | None) -> str:
    """Return the verdict. A violation that does not cite the wrong write is counted apart."""
    result = check_merged([*map(str, paths)], None, Limits())
    if wrong is None or result.verdict is not Verdict.VIOLATED:
        return str(result.verdict)
    details = result.get_details(CheckDetails)
    cited = [(line.file, line.line) for violation in details.violations or () for line in violation.evidence]
    cited += [(write.file, write.line) for write in details.unexplained_writes or () if not write.doubt]
    return "violated" if wrong in cited else "violated elsewhere"


def main() -> None:
    """Check the unedited cases, and then the wrong ones."""
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.ArgumentDefaultsHelpFormatter)
    parser.add_argument("logs", type=Path, nargs="+")
    parser.add_argument("--snapshots", type=Path, nargs="+", required=True, help="with Leases, and not in YAML")
    parser.add_argument("--unedited", type=int, default=100, help="cases without a mistake")
    parser.add_argument("--wrong", type=int, default=200, help="cases with one")
    parser.add_argument("--seconds", type=float, default=40, help="the mean duration of a piece")
    parser.add_argument("--seed", type=int, default=1)
    parser.add_argument("--narrow", action="store_true", help="explain only the controller and namespace of a wrong write")
    parser.add_argument("--keep", type=Path, help="a folder for the files of each case")
    arguments = parser.parse_args()
    trial = Trial(arguments.logs, arguments.snapshots, arguments.seconds)
    cases = [*islice(trial.draw_unedited(Random(arguments.seed)), arguments.unedited)]
    cases += islice(trial.draw_wrong(Random(arguments.seed)), arguments.wrong)
    gc.freeze()  # Each check would otherwise pay for a pass of the collector over the recording.
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for number, case in enumerate(cases):
        with tempfile.TemporaryDirectory() as temporary:
            folder = Path(arguments.keep or temporary, str(number))
            folder.mkdir(parents=True)
            wrong = trial.save(case, folder)
            logs = sorted(folder.glob("*.log"))
            snapshot = "snapshot within" if trial.has_snapshot_within(case) else "snapshot outside"
            with explain_only([case.mutant.event]) if wrong and arguments.narrow else nullcontext():
                verdicts = {"no snapshot": check_case(logs, wrong), snapshot: check_case([*logs, folder / "snapshot"], wrong)}
        for form, verdict in verdicts.items():
            totals[f"{'wrong' if wrong else UNEDITED}, {form}"][verdict] += 1
        print(number, case.kind, *map(": ".join, verdicts.items()), *wrong or (), sep="\t", flush=True)
    for row, counts in sorted(totals.items()):
        print(f"{row}: {', '.join(f'{count} {verdict}' for verdict, count in counts.most_common())}")


if __name__ == "__main__":
    main()
