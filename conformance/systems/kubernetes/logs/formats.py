"""Registers Kubernetes logs as input formats of `kubeproof check`: single files, folders, and Runs of kubernetes.

Each row of FORMATS says how to recognize such an input, and hands it to check.py. A bundle, such as the output of must-gather,
is split by bundles/ and checked as one history. Recognition also runs for the inputs of other systems, so the readers are
imported only inside the functions that need them.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from contextlib import suppress
from functools import partial
from itertools import chain
from pathlib import Path
from typing import TYPE_CHECKING, cast

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.format import CheckedTrace, FolderFormat, Link, LogOptions, Recording, WholeFormat
from kubeproof.conformance.run.reading.ndjson import align_to_lines
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.bundles.sections import has_sections
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import is_snapshot

if TYPE_CHECKING:
    from kubeproof.conformance.systems.kubernetes.invariants import Invariant

NAME = "kubernetes"
DEFAULT_OPTIONS = LogOptions()
PRETTY_PRINTED_STARTS = (b'    "apiVersion": "', b'    "type": "ADDED"')
"""How the second line of a pretty-printed object or first watch event starts."""
CONTAINS = "logs of a Kubernetes control plane (audit events, watches, etcd's events, clients' requests or ordinary logs)"


def _recognises(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.sources import find_reader

    return line.startswith(PRETTY_PRINTED_STARTS) or find_reader(line) is not None


def _is_export(start: bytes) -> bool:
    if b"auditID" not in start and b"protoPayload" not in start:  # other formats need not wait for the import
        return False
    from kubeproof.conformance.systems.kubernetes.logs.readers.exports import is_export
    from kubeproof.conformance.systems.kubernetes.logs.readers.yaml_events import has_yaml_events

    return is_export(start) or has_yaml_events(start)


def _is_component_log(block: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import has_entries

    return has_entries(block)


def _is_failed_start(path: str, text: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import is_failed_start

    return is_failed_start(path, text)


def _accepts(block: bytes) -> bool:
    """Whether a block has component logs or any audit event. Events in an unknown form are accepted to get a specific error."""
    from kubeproof.conformance.systems.kubernetes.logs.readers.sources import find_audit_event

    return _is_component_log(block) or find_audit_event(block) >= 0


def _check(recordings: Iterable[Recording], limits: Limits, options: LogOptions = DEFAULT_OPTIONS) -> CheckedTrace:
    from kubeproof.conformance.systems.kubernetes.logs.bundles.check import check_inputs
    from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings

    invariants = cast("Sequence[Invariant]", options.invariants)
    check = partial(
        check_recordings,
        limits=limits,
        invariants=invariants,
        cache_lag_s=options.cache_lag_s,
        scheduler_profiles=options.scheduler_profiles,
        custom_controllers=options.custom_controllers,
        jobs=options.jobs,
    )
    names = [invariant.name for invariant in invariants]
    return check_inputs(recordings, partial(check, announce=options.announce), names, limits, probe=check)


def _check_file(path: str, blocks: Iterator[bytes], limits: Limits) -> CheckedTrace:
    return _check([Recording(path, blocks)], limits)


def _check_folder(folder: Path, limits: Limits) -> CheckedTrace:
    return _check_file(str(folder), iter(()), limits)


def _recognises_folder(folder: Path, limits: Limits) -> bool:
    """Whether a folder has logs or objects, or a part that cannot be read, whose error says more than that it has none."""
    from kubeproof.conformance.systems.kubernetes.logs.bundles.parts import Splitter

    for part in Splitter(limits).split_folder(folder):
        with suppress(InvalidInput):
            if part.sections or _has_logs(Recording(part.path, part.read()), limits) or part.error:
                return True
    return False


def _has_logs(recording: Recording, limits: Limits) -> bool:
    path, chunks = recording
    start = next(chunks, b"")
    if _is_export(start) or is_snapshot(start) or any(map(_recognises, start.split(b"\n", 10)[:10])):
        return True
    return any(map(_accepts, align_to_lines(chain((start,), chunks), path, limits))) or _is_failed_start(path, start)


def _select_parts(starts: Sequence[bytes | None]) -> list[int]:
    """Return the positions of one cluster's inputs, if these have snapshots and may have an audit log."""
    snapshots = {position for position, start in enumerate(starts) if start is not None and is_snapshot(start)}
    if not snapshots:
        return []
    files = {position: start for position, start in enumerate(starts) if start is not None and position not in snapshots}
    audited = {position for position, start in files.items() if b"auditID" in start or _is_export(start)}
    logs = {position for position, start in files.items() if _recognises(start.partition(b"\n")[0]) or _accepts(start)}
    audited |= {position for position, start in enumerate(starts) if start is None}
    return sorted(snapshots | audited | logs) if audited else []


def _relate(recordings: Sequence[Recording], limits: Limits) -> Iterator[Link]:
    from kubeproof.conformance.systems.kubernetes.logs.kinship import relate_logs

    return relate_logs(recordings, limits)


def _is_run(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.runs import is_header

    return is_header(line)


FORMATS = (
    WholeFormat(
        "run", _is_run, _check_file, '"kubeproof":"run" (the header of a Run of kubernetes)', merge=_check, merge_logs=_check
    ),
    WholeFormat(
        NAME,
        _recognises,
        _check_file,
        CONTAINS,
        merge=_check,
        recognises_start=lambda start: _is_export(start) or has_sections(start) or is_snapshot(start),
        accepts=_accepts,
        accepts_file=_is_failed_start,
        merges_folders=True,
        merge_logs=_check,
        select_parts=_select_parts,
        relate=_relate,
    ),
    FolderFormat(NAME, _recognises_folder, _check_folder, CONTAINS, merge_logs=_check, takes_damage=True),
)
