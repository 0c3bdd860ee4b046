"""Decides which paths of a command line are checked together.

Each path is usually a trace of its own. But a snapshot of a cluster says little alone, and belongs to the audit
logs that are given with it.
"""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from pathlib import Path

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.run.folders import find_root, is_folder
from kubeproof.conformance.run.format import FolderFormat, WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import read_chunks
from kubeproof.conformance.run.verdict import InvalidInput

ARCHIVE = re.compile(r"\.(zip|tgz|tar(\.\w+)?)$")
START_BYTES = 1 << 16


def group_paths(paths: Sequence[str]) -> list[list[str]]:
    """Return the paths of each input, in the order of their first ones."""
    groups = {position: [path] for position, path in enumerate(paths)}
    if len(paths) > 1:
        starts = [*map(_read_start, paths)]
        selections = (row.select_parts(starts) for row in load_formats() if isinstance(row, WholeFormat))
        parts = [position for position in max(selections, key=len) if not find_history_format(paths[position], Limits())]
        for position in parts[1:]:
            groups[parts[0]] += groups.pop(position)
    return [*groups.values()]


def find_history_format(path: str, limits: Limits) -> FolderFormat | None:
    """Return the format of a folder or an open archive with client histories, which a check of logs would skip."""
    if not is_folder(Path(path)):
        return None
    rows = [row for row in load_formats() if isinstance(row, FolderFormat) and not row.merge_logs]
    return next((row for row in rows if row.recognises(find_root(Path(path)), limits)), None)


def _read_start(path: str) -> bytes | None:
    # `kubectl cluster-info dump --output-directory` always writes one of these files.
    candidates = [path, os.path.join(path, "nodes.json"), os.path.join(path, "nodes.yaml")]
    file = next(filter(os.path.isfile, candidates), None)
    if file is None or ARCHIVE.search(file):  # A pipe can be read only once, and an archive would be unpacked twice.
        return None
    try:
        return next(read_chunks(file, Limits()), b"")[:START_BYTES]
    except InvalidInput:
        return b""
