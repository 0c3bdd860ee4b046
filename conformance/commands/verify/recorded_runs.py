"""Checks the simulated Runs of Raft in traces/, which show that `kubeproof check` accepts good ones and rejects bad ones."""

import time
from collections.abc import Callable, Iterator
from dataclasses import replace
from hashlib import sha256
from pathlib import Path

import msgspec

from kubeproof.conformance.check import check_file
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.decision import Account, decide
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.findings import Finding
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.run.settings.properties import AS_EXPECTED


class RecordedRun(msgspec.Struct, forbid_unknown_fields=True):
    """The row of a recorded Run in traces/manifest.json."""

    file: str
    source: str
    sha256: str
    events: int
    verdict: Verdict
    property: str | None
    line: int | None


def check_recorded_runs(folder: Path, limits: Callable[[], Limits]) -> Iterator[Result]:
    """Check each Run of the folder against its row in manifest.json: digest, number of events, verdict, property and line."""
    manifest = msgspec.json.decode((folder / "manifest.json").read_bytes(), type=list[RecordedRun])
    if not manifest:
        yield Result("traces", "check", Verdict.INVALID, message="no recorded runs were found")
    listed = {row.file for row in manifest}
    present = {item.name for item in folder.iterdir() if ".ndjson" in item.name}
    for name in sorted(listed ^ present):
        yield Result(f"traces/{name}", "check", Verdict.INVALID, message="manifest.json and the folder disagree about this file")
    for row in manifest:
        if row.file in present:
            yield _check_recorded_run(row, folder / row.file, limits())


def _check_recorded_run(row: RecordedRun, path: Path, limits: Limits) -> Result:
    started = time.perf_counter()
    result = check_file(str(path), None, limits)
    details = result.get_details(CheckDetails)
    facts: dict[str, tuple[object, object]] = {
        "sha256": (row.sha256, sha256(path.read_bytes()).hexdigest()),
        "events": (row.events, details.events),
        "verdict": (row.verdict, result.verdict),
        "property": (row.property, result.property),
        "line": (row.line, details.line),
    }
    if result.verdict is Verdict.UNKNOWN:
        return replace(result, subject=f"traces/{row.file}")
    wrong = [f"{name}: expected {expected}, got {got}" for name, (expected, got) in facts.items() if expected != got]
    decision = decide(Account([AS_EXPECTED], [Finding(AS_EXPECTED, difference) for difference in wrong]))
    message = "; ".join(wrong) or f"{row.verdict} as recorded" + (f" ({row.property}, line {row.line})" if row.property else "")
    seconds = time.perf_counter() - started
    summary = CheckDetails(events=details.events, properties=details.properties, not_judged=details.not_judged)
    return decision.make_summary(f"traces/{row.file}", "check", summary, message=message, seconds=seconds)
