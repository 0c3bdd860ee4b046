"""Checks the parts of bundles as one history, so that one odd part ends nothing.

The readers raise InvalidInput in the middle of their work, which leaves their state unusable. So the part is cut before its
invalid line, and the check starts again. What is cut off is named, and is a gap if it could change a verdict.
"""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import partial
from itertools import chain
from pathlib import Path

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import is_folder
from kubeproof.conformance.run.reading.format import CheckedTrace, Recording
from kubeproof.conformance.run.reading.ndjson import is_regular_file, read_chunks
from kubeproof.conformance.run.results.details.check import CheckDetails
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.kubernetes.logs.bundles.parts import Content, Part, Splitter
from kubeproof.conformance.systems.kubernetes.logs.bundles.sections import has_sections
from kubeproof.conformance.systems.kubernetes.logs.bundles.unrelated import add_unrelated
from kubeproof.conformance.systems.kubernetes.logs.facts.properties import ONE_LEADER
from kubeproof.conformance.systems.kubernetes.logs.readers.components.outcomes import OF_RAFT, RECOVERS

Check = Callable[[Iterable[Recording]], CheckedTrace]

MAX_RESTARTS = 3
"""After this many, each part is tried alone. Otherwise many odd parts would take quadratic time."""
MAX_REMARKS = 3
NO_LOGS = "no property was checked: the bundle has no audit log, no watch, and no log with an election"


def check_inputs(
    inputs: Iterable[Recording], check: Check, invariants: Sequence[str], limits: Limits, probe: Check | None = None
) -> CheckedTrace:
    """Check files, folders and archives as one history. `invariants` are the names of the user's properties.

    `probe` replaces `check` where parts are tried alone: to find their invalid lines, or since they are unrelated to the rest.
    """
    splitter = Splitter(limits)
    parts: list[Part] = []
    has_bundle = False
    for path, chunks in inputs:
        start = next(chunks, b"")
        if is_folder(Path(path)):
            parts += splitter.split_folder(Path(path))
            has_bundle = True
        elif has_sections(start):
            parts += splitter.split_text(path, chain((start,), chunks))
            has_bundle = True
        else:
            parts.append(_choose_file(path, chain((start,), chunks), limits))
    result = _check_valid_lines(parts, check, probe or check)
    if probe:
        result = add_unrelated(result, parts, partial(_check_valid_lines, check=probe, probe=probe), invariants)
    # The user has named a bundle, and not each of its parts.
    bundled = {part.path for part in parts if not part.is_chosen}
    result.account.demands = [demand for demand in result.account.demands if demand.name not in bundled]
    if has_bundle:
        return _account_for_parts(result, parts, splitter, invariants)
    if parts[0].is_snapshot and not result.files:
        raise InvalidInput(parts[0].path, None, "expected an audit log with this snapshot, found none")
    return result


def _choose_file(path: str, chunks: Iterator[bytes], limits: Limits) -> Part:
    unused = [chunks]

    def open_() -> Iterator[bytes]:
        if unused:
            return unused.pop()
        if not is_regular_file(path):
            raise InvalidInput(path, None, "expected a file: with a bundle that has an invalid part, it is read twice")
        return read_chunks(path, limits)

    return Part(path, open_, is_chosen=True)


def _check_valid_lines(parts: Sequence[Part], check: Check, probe: Check) -> CheckedTrace:
    restarts = 0
    while True:
        readable = [part for part in parts if part.end_line != 1]
        try:
            return check(Recording(part.path, part.read()) for part in readable)
        except InvalidInput as error:
            odd = next((part for part in readable if part.has_error(error)), None)
            if odd is None or odd.is_chosen:
                raise
            odd.reject(error)
        restarts += 1
        if restarts == MAX_RESTARTS:
            for part in readable:
                _check_valid_lines([part], probe, probe)


def _account_for_parts(
    result: CheckedTrace, parts: Sequence[Part], splitter: Splitter, invariants: Sequence[str]
) -> CheckedTrace:
    """Add what was not read to a result. Raises InvalidInput if an error has left nothing to check."""
    account = result.account
    harmless = []
    for part in parts:
        if part.error is None:
            continue
        reason = f"not read: {shortened(str(part.error))}"
        place = (part.path, part.error.line)
        if not part.unread and part.is_snapshot and invariants:
            account.gaps.append(Gap(GapKind.UNREAD, reason, tuple(invariants), place))
        elif not part.unread:
            harmless.append(reason)
        elif not (account.checked or account.findings or {*result.files} - {part.path}):
            raise part.error
        else:
            concerned = tuple(id_ for id_ in account.checked if _list_sources(id_) & part.unread)
            account.gaps.append(Gap(GapKind.UNREAD, reason, concerned, place))
    if not result.events and not account.gaps:
        account.gaps.append(Gap(GapKind.UNCHECKED, NO_LOGS))
    if len(harmless) > MAX_REMARKS:
        harmless[MAX_REMARKS:] = [f"{len(harmless) - MAX_REMARKS:,} more parts without logs were not read"]
    files = {*result.files}
    files |= {copy for copy, original in splitter.copies.items() if original in files}
    details = result.details | CheckDetails(skipped_files=splitter.skipped_sections)
    return result._replace(remarks=[*result.remarks, *harmless], details=details, files=sorted(files))


def _list_sources(property_id: str) -> Content:
    """Return the kinds of content that can change the verdict of a property."""
    if property_id in (ONE_LEADER, RECOVERS):
        return Content.EVENTS | Content.MESSAGES
    return Content.MESSAGES if property_id in OF_RAFT else Content.EVENTS
