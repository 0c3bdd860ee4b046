"""Keeps the results of searches of failovers in the cache (run/disk/kept.py), with the Runs that they refer to.

Runs lie in temporary folders, or below `--out`. So an entry has their text, and each hit writes them into new folders.
"""

import shlex
from collections.abc import Mapping
from dataclasses import replace
from pathlib import Path

import msgspec
from msgspec import structs

from kubeproof.conformance.run.disk.files import write_atomically
from kubeproof.conformance.run.disk.kept import Kept
from kubeproof.conformance.run.disk.outputs import make_evidence_folder
from kubeproof.conformance.run.results.details.base import Details
from kubeproof.conformance.run.results.details.exploration import ExplorationDetails
from kubeproof.conformance.run.results.gaps import GapKind
from kubeproof.conformance.run.results.result import Result
from kubeproof.conformance.run.results.verdict import Verdict


class PackedResult(msgspec.Struct):
    """A result that needs no file. Its details stand apart, since `Result` does not declare their type."""

    result: Result
    details: ExplorationDetails
    runs: dict[str, bytes]
    """The contents of its Runs, by their paths."""


def is_final(result: Result) -> bool:
    """Return whether a search has finished, so that no other limit would change its result."""
    return result.verdict in (Verdict.HOLDS, Verdict.VIOLATED) and all(gap.kind is GapKind.STOPPED for gap in result.gaps)


def pack_result(result: Result) -> PackedResult:
    """Return a result with the contents of its Runs."""
    details = result.get_details(ExplorationDetails)
    paths = [details.counterexample, *[hazard.run for hazard in details.observable or ()]]
    runs = {path: Path(path).read_bytes() for path in paths if path}
    return PackedResult(replace(result, details=Details()), details, runs)


def unpack_result(kept: Kept[PackedResult]) -> Result:
    """Write the Runs of a kept result anew, and return it with their paths and the time at which it was kept."""
    packed = kept.value
    moved = {path: _write_run(Path(path).name, content) for path, content in packed.runs.items()}
    details = packed.details
    details.kept = kept.time
    if details.counterexample:
        details.counterexample = moved[details.counterexample]
    if details.replay:
        details.replay = _rename_in_command(details.replay, moved)
    if details.evidence:
        details.evidence = [structs.replace(item, file=moved.get(item.file or "", item.file)) for item in details.evidence]
    for hazard in details.observable or ():
        if hazard.run and hazard.replay:
            hazard.run = moved[hazard.run]
            hazard.replay = _rename_in_command(hazard.replay, moved)
    return replace(packed.result, details=details, seconds=0.0)


def _write_run(name: str, content: bytes) -> str:
    path = str(make_evidence_folder() / name)
    with write_atomically(path) as file:
        file.write(content)
    return path


def _rename_in_command(command: str, moved: Mapping[str, str]) -> str:
    return shlex.join([moved.get(word, word) for word in shlex.split(command)])
