"""The fast path of `kubeproof check` for very large reports of etcd's robustness tests.

Compiled code (compiled/) confirms the ordinary, correct part of a history in a tenth of the time that the Python checker
(judge.py) takes. What it cannot confirm is cut out as a small excerpt (excerpt/), on which the Python checker gives the same
result as on the whole. If the report is short or unusual, or no excerpt is known to suffice, the caller checks all of it in
Python. The one difference is that the compiled code trusts the revisions in headers, so a wrong one violates `linearizable`.
"""

from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import measure_file
from kubeproof.conformance.run.reading.format import CheckedTrace
from kubeproof.conformance.run.reading.ndjson import read_chunks
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.settings.acceptance import is_accepting
from kubeproof.conformance.systems.etcd.histories.judge import check_guarantees
from kubeproof.conformance.systems.etcd.histories.operations import Operation
from kubeproof.conformance.systems.etcd.histories.report import (
    find_absent_fields,
    find_client_files,
    has_log,
    has_unique_revisions,
    lacks_is_create,
    scan_first_keys,
)
from kubeproof.conformance.systems.etcd.histories.subjects import Coverage
from kubeproof.conformance.systems.etcd.histories.watching import Watch

LEAST_BYTES = 1 << 24
"""A shorter report is checked in about the time that it takes to load numba."""
UNCACHED_FACTOR = 8
"""Without cached machine code, a report must be this many times longer to be worth the wait for the compiler."""
COMPRESSION_RATIO = 10
"""The approximate ratio of the length of a text to that of its compressed file."""


def check_long_report(folder: Path, limits: Limits, least: int = LEAST_BYTES) -> CheckedTrace | None:
    """Check a long report. Returns None if the fast path does not apply."""
    files = [find_client_files(folder, name) for name in ("operations.json", "serializable.json", "watch.json")]
    length = sum(measure_file(path) * (COMPRESSION_RATIO if path.suffix == ".gz" else 1) for paths in files for path in paths)
    if length < least or has_log(folder):
        return None
    if length < least * UNCACHED_FACTOR and not _is_cached():
        return None
    # The compiled parser skips unknown keys, and a second pass over all text would cost more than it saves.
    for paths, type_ in zip(files, (Operation, Operation, Watch), strict=True):
        for path in paths:
            scan_first_keys(path, type_, limits)
    if get_unread_keys().list_suspects():
        return None
    from kubeproof.conformance.systems.etcd.histories.compiled.confirm import examine
    from kubeproof.conformance.systems.etcd.histories.excerpt.excerpt import build_excerpt

    operations, stale_reads, watches = ([read_chunks(str(path), limits) for path in paths] for paths in files)
    unique = has_unique_revisions(folder, limits)
    found = examine(operations, stale_reads, watches, length, limits, unique)
    if found is None:
        return None
    # The compiled code reads an absent field as 0, which it then doubts.
    has_doubts = not found.is_linearizable or found.low or found.doubts.reads[0]
    if lacks_is_create(folder, limits) or (has_doubts and any(find_absent_fields(folder, limits))):
        return None
    if has_doubts and is_accepting():  # An excerpt need not have each kind of violation, so an accepted one could hide another.
        return None
    counts = found.counts
    coverage = Coverage(
        answers=counts.answered > 1,
        succession=counts.first_end < counts.last_call,
        events=counts.events > 0,
        selected=counts.selected > 0,
        followed=counts.followed > 0,
        repeated=counts.repeated > 0,
        resumed=counts.resumed > 0,
        previous=counts.previous > 0,
        progress=counts.progress > 0,
        headers=counts.headers > 0,
        sightings=counts.events + counts.progress + counts.stale_reads > 0,
        past_reads=counts.past_reads > 0,
        stale_reads=counts.stale_reads > 0,
    )
    excerpt = build_excerpt(found, [str(path) for paths in files for path in paths], unique, limits)
    if excerpt is None:
        return None
    get_unread_keys().partly_screened.add(str(folder))
    return check_guarantees(*excerpt, coverage, limits)._replace(events=counts.operations + counts.stale_reads + counts.responses)


def _is_cached() -> bool:
    from kubeproof.conformance.systems.etcd.histories.compiled.records import compiler  # It imports numpy.

    return compiler.has_cached("replay", "replay")
