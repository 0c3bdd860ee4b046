"""Logs of Kubernetes control planes: folders, and single files."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from pathlib import Path

from kubeproof.conformance.run.format import FolderFormat, Judged, Recording, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.log_lines import views
from kubeproof.conformance.run.ndjson import read_blocks
from kubeproof.conformance.run.verdict import InvalidInput

NAME = "kubernetes"
PRINTED = (b'    "apiVersion": "', b'    "type": "ADDED"')
"""The second line of an object or of a first event that is printed on many lines."""
CONTAINS = "logs of a Kubernetes control plane: audit events, watches, etcd's events or clients' requests"


def _recognises(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.sources import reader_of

    return line.startswith(PRINTED) or any(reader_of(text) for text, _ in views(line))


def _judge(recordings: Iterable[Recording], limits: Limits) -> Judged:
    from kubeproof.conformance.systems.kubernetes.logs.check import judge
    from kubeproof.conformance.systems.kubernetes.logs.sources import source

    return judge([found for path, blocks in recordings if (found := source(path, blocks))], limits)


def _judge_file(path: str, blocks: Iterator[bytes], limits: Limits) -> Judged:
    return _judge([Recording(path, blocks)], limits)


def _judge_folder(folder: Path, limits: Limits) -> Judged:
    return _judge([Recording(str(path), read_blocks(str(path), limits)) for path in _files(folder)], limits)


def _recognises_folder(folder: Path) -> bool:
    return any(_recognises(line) for path in _files(folder) for line in _first_lines(path))


def _files(folder: Path) -> list[Path]:
    return sorted([path for path in folder.iterdir() if path.is_file()])


def _first_lines(path: Path) -> list[bytes]:
    try:
        return next(read_blocks(str(path)), b"").split(b"\n")[:10]
    except InvalidInput:
        return []


def _is_run(line: bytes) -> bool:
    from kubeproof.conformance.systems.kubernetes.logs.runs import is_header

    return is_header(line)


FORMATS = (
    WholeFormat("run", _is_run, _judge_file, '"kubeproof":"run" (the header of a Run of kubernetes)', merge=_judge),
    WholeFormat(NAME, _recognises, _judge_file, CONTAINS, merge=_judge),
    FolderFormat(NAME, _recognises_folder, _judge_folder, CONTAINS),
)
