"""Checks cases with and without their snapshots, and prints the outcome of each and then their counts."""

import gc
import tempfile
from collections import Counter, defaultdict
from collections.abc import Sequence
from contextlib import nullcontext
from pathlib import Path

from benchmarks.wrong_writes.cases import UNEDITED, Case, Trial
from kubeproof.conformance.check import check_merged
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.verdict import Verdict
from tests.conformance.systems.kubernetes.logs.mutated_writes import explain_only

ALONE = "without a snapshot"
WITH_SNAPSHOT = "with a snapshot"


def check_case(paths: list[Path], wrong: tuple[str, int] | None) -> str:
    """Return the verdict. A violation that does not cite the wrong write is counted apart."""
    result = check_merged([*map(str, paths)], None, Limits())
    if wrong is None or result.verdict is not Verdict.VIOLATED:
        return str(result.verdict)
    details = result.get_details(CheckDetails)
    cited = [(line.file, line.line) for violation in details.violations or () for line in violation.evidence]
    cited += [(write.file, write.line) for write in details.unexplained_writes or () if not write.doubt]
    return "violated" if wrong in cited else "violated elsewhere"


def print_scores(trial: Trial, cases: Sequence[Case], is_narrow: bool = False, kept: Path | None = None) -> None:
    """Check all cases. If `is_narrow`, only the controller and namespace of a wrong write are compared with the reference."""
    gc.freeze()  # Each check would otherwise pay for a pass of the collector over the recording.
    totals: dict[str, Counter[str]] = defaultdict(Counter)
    for number, case in enumerate(cases):
        with tempfile.TemporaryDirectory() as temporary:
            folder = Path(kept or temporary, str(number))
            folder.mkdir(parents=True)
            wrong = trial.save(case, folder)
            logs = sorted(folder.glob("*.log"))
            with explain_only([case.mutant.event]) if wrong and is_narrow else nullcontext():
                verdicts = {ALONE: check_case(logs, wrong), WITH_SNAPSHOT: check_case([*logs, folder / "snapshot"], wrong)}
        print(number, case.kind, *map(": ".join, verdicts.items()), *wrong or (), sep="\t", flush=True)
        if trial.has_snapshot_within(case):
            verdicts[f"{WITH_SNAPSHOT} from within the piece"] = verdicts[WITH_SNAPSHOT]
        for form, verdict in verdicts.items():
            totals[f"{'wrong' if wrong else UNEDITED} pieces {form}"][verdict] += 1
    for row, counts in sorted(totals.items()):
        print(f"{row}: {', '.join(f'{count} of {counts.total()} {verdict}' for verdict, count in counts.most_common())}")
