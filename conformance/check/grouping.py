"""Decides which paths of a command line are checked together.

Each path is usually a trace of its own. But a supplement, such as a snapshot of a cluster, says little alone, and belongs to the
logs that are given with it.
"""

from __future__ import annotations

import os
from collections.abc import Sequence

from kubeproof.conformance.catalogue import load_formats
from kubeproof.conformance.run.format import WholeFormat
from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import read_chunks
from kubeproof.conformance.run.verdict import InvalidInput


def belong_together(paths: Sequence[str]) -> bool:
    """Whether some of the paths are supplements, and others are not."""
    return len(paths) > 1 and {*map(_is_supplement, paths)} == {True, False}


def _is_supplement(path: str) -> bool:
    # `kubectl cluster-info dump --output-directory` always writes one of these files.
    candidates = [path, os.path.join(path, "nodes.json"), os.path.join(path, "nodes.yaml")]
    file = next(filter(os.path.isfile, candidates), None)
    if file is None:  # A pipe can be read only once.
        return False
    try:
        start = next(read_chunks(file, Limits()), b"")
    except InvalidInput:
        return False
    return any(row.is_supplement(start) for row in load_formats() if isinstance(row, WholeFormat))
