"""Registers Kubernetes logs as input formats of `kubeproof check`: single files, folders, and Runs of kubernetes.

Each row of FORMATS says how to recognize such an input, and hands it to check.py. A folder, such as the output of must-gather,
is searched recursively and checked as one history. Recognition also runs for the inputs of other systems, so the readers are
imported only inside the functions that need them.
"""

from __future__ import annotations

import re
from collections.abc import Iterable, Iterator
from contextlib import suppress
from itertools import chain, dropwhile
from pathlib import Path
from typing import Any

from kubeproof.conformance.run.format import CheckedTrace, FolderFormat, Recording, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.log_lines import list_unwrappings
from kubeproof.conformance.run.ndjson import align_to_lines, read_chunks
from kubeproof.conformance.run.verdict import InvalidInput
from kubeproof.conformance.systems.kubernetes.logs.snapshots.detection import is_snapshot

NAME = "kubernetes"
PRETTY_PRINTED_STARTS = (b'    "apiVersion": "', b'    "type": "ADDED"')
"""How the second line of a pretty-printed object or first watch event starts."""
BINARY = re.compile(rb"[\x01-\x06\x0e-\x1a]")
"""Control codes that text does not have. Zeros prove nothing: a loss of power or a rotation leaves them in a log."""
CONTAINS = "logs of a Kubernetes control plane: audit events, watches, etcd's events, clients' requests or ordinary logs"


def _recognises(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.sources import detect_reader

    return line.startswith(PRETTY_PRINTED_STARTS) or any(detect_reader(text) for text, _ in list_unwrappings(line))


def _is_export(start: bytes) -> bool:
    if b"auditID" not in start and b"protoPayload" not in start:  # other formats need not wait for the import
        return False
    from kubeproof.conformance.systems.kubernetes.logs.readers.exports import is_export

    return is_export(start)


def _is_component_log(block: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.components.reader import has_entries

    return has_entries(block)


def _accepts(block: bytes) -> bool:
    """Whether a block has component logs or any audit event. Events in an unknown form are accepted to get a specific error."""
    from kubeproof.conformance.systems.kubernetes.logs.readers.sources import find_audit_event

    return _is_component_log(block) or find_audit_event(block) >= 0


def _check(recordings: Iterable[Recording], limits: Limits, **options: Any) -> CheckedTrace:
    from kubeproof.conformance.systems.kubernetes.logs.check import check_recordings

    return check_recordings(recordings, limits, **options)


def _check_file(path: str, blocks: Iterator[bytes], limits: Limits, **options: Any) -> CheckedTrace:
    return _check([Recording(path, blocks)], limits, **options)


def _check_folder(folder: Path, limits: Limits, **options: Any) -> CheckedTrace:
    return _check(
        (recording for path in _list_files(folder) if (recording := _open_log(path, folder, limits))), limits, **options
    )


def _open_log(path: Path, folder: Path, limits: Limits) -> Recording | None:
    """Open a file of a folder. Return None for the archives and databases that folders like those of must-gather also have."""
    chunks = dropwhile(lambda chunk: not chunk.strip(b"\0"), read_chunks(str(path), limits))
    try:
        start = next(chunks, b"")
    except InvalidInput:
        if path.parent == folder or "audit" in path.name:
            raise
        return None
    if b"\0" in start and BINARY.search(start) and b"auditID" not in start and not _is_component_log(start):
        return None
    return Recording(str(path), chain((start,), chunks))


def _recognises_folder(folder: Path, limits: Limits) -> bool:
    for path in _list_files(folder):
        with suppress(InvalidInput):
            if (recording := _open_log(path, folder, limits)) and _has_logs(recording, limits):
                return True
    return False


def _has_logs(recording: Recording, limits: Limits) -> bool:
    path, chunks = recording
    start = next(chunks, b"")
    if _is_export(start) or any(map(_recognises, start.split(b"\n", 10)[:10])):
        return True
    return any(map(_is_component_log, align_to_lines(chain((start,), chunks), path, limits)))


def _list_files(folder: Path) -> list[Path]:
    """Return the files of a folder and of its subfolders that are not hidden."""
    files = [path for path in folder.rglob("*") if path.is_file()]
    return sorted([path for path in files if not any(part.startswith(".") for part in path.relative_to(folder).parent.parts)])


def _is_run(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.readers.runs import is_header

    return is_header(line)


FORMATS = (
    WholeFormat(
        "run", _is_run, _check_file, '"kubeproof":"run" (the header of a Run of kubernetes)', merge=_check, takes_invariants=True
    ),
    WholeFormat(
        NAME,
        _recognises,
        _check_file,
        CONTAINS,
        merge=_check,
        recognises_start=lambda start: _is_export(start) or is_snapshot(start),
        accepts=_accepts,
        takes_invariants=True,
        is_supplement=is_snapshot,
    ),
    FolderFormat(NAME, _recognises_folder, _check_folder, CONTAINS, takes_invariants=True),
)
