"""Checks a recording in the forms that users have: whole, rotated, with a snapshot, and cut at random places."""

import tempfile
from collections import Counter
from collections.abc import Iterator
from pathlib import Path
from random import Random

import msgspec

from benchmarks.real_logs.cuts import POLICIES, draw_cut
from benchmarks.real_logs.recording import SNAPSHOTS
from kubeproof.conformance.check import check_file, check_merged
from kubeproof.conformance.check.specification import check_against
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict
from kubeproof.conformance.validation.several import ALL


def check_recording(folder: Path, seed: int, cuts: int) -> Counter[Verdict]:
    """Print the results of each form, without and with `--spec all`, and count the verdicts."""
    verdicts: Counter[Verdict] = Counter()
    for form, paths in _list_forms(folder, Random(seed), cuts):
        names = [*map(str, paths)]
        plain = check_merged(names, None, Limits()) if len(names) > 1 else check_file(names[0], None, Limits())
        for option, result in ("", plain), (" --spec all", check_against(ALL, names, None, Limits())):
            verdicts[result.verdict] += 1
            print(f"{result.verdict:9} {folder}: {form}{option}: {_describe(result)}", flush=True)
    return verdicts


def _list_forms(folder: Path, random: Random, cuts: int) -> Iterator[tuple[str, list[Path]]]:
    for names in (["audit.log"], ["running.log"], ["running.log", random.choice(SNAPSHOTS)]):
        yield " ".join(names), [folder / name for name in names]
    events = msgspec.json.Decoder().decode_lines((folder / "audit.log").read_bytes())
    with tempfile.TemporaryDirectory() as temporary:
        path = Path(temporary, "cut.log")
        for number in range(cuts):
            start, end = draw_cut(events, random)
            start, end = ((start, end), (0, end), (start, len(events)))[number % 3]
            policy = [*POLICIES][number % len(POLICIES)]
            path.write_bytes(msgspec.json.Encoder().encode_lines(POLICIES[policy](events[start:end])))
            yield f"lines {start + 1} to {end} of audit.log, {policy}", [path]


def count_writes(result: Result) -> Counter[str]:
    """Return how many writes of all controllers, or of all specifications, have each status."""
    writes: Counter[str] = Counter()
    details = result.get_details(CheckDetails)
    for counts in (details.writes or details.specifications or {}).values():
        writes.update(msgspec.structs.asdict(counts))
    return writes


def _describe(result: Result) -> str:
    if result.verdict is Verdict.INVALID:
        return result.message
    summary = "writes: " + ", ".join(f"{count} {status}" for status, count in count_writes(result).items() if count)
    return summary if result else f"{summary}\n  {result.message}"
