"""Reads a report folder of etcd's robustness tests as a client history, for `kubeproof check`.

Each `client-*` folder has the operations and watches of one client. The requests that the cluster has committed are optional:
they come from `persisted.json`, or from the members' write-ahead logs (wal.py).

Each file is a stream of JSON objects, on one line or on many. It is decoded in one go, and line numbers are computed only when
an error or a violation needs one.
"""

import json
import re
from collections.abc import Iterator, Sequence
from contextlib import suppress
from functools import cached_property, lru_cache
from itertools import chain, islice, pairwise
from pathlib import Path
from typing import Any, NamedTuple

import msgspec
from msgspec.structs import replace

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import find_paths
from kubeproof.conformance.run.reading.key_scanner import KeyScanner, Schema
from kubeproof.conformance.run.reading.ndjson import (
    BLOCK_BYTES,
    explain_validation_error,
    is_regular_file,
    read_chunks,
    read_text,
)
from kubeproof.conformance.run.reading.unread import get_unread_keys
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.run.text.english import shortened
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NEVER, NO_COUNT, NO_VERSION, PUT, Operation, Request
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.timeline import replay_log
from kubeproof.conformance.systems.etcd.histories.wal import read_committed_requests
from kubeproof.conformance.systems.etcd.histories.watches import iter_events
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch


class _Traffic(msgspec.Struct):
    """Whether every request changed at most one key."""

    expect_unique_revision: bool = msgspec.field(name="expectuniquerevision", default=False)


_UNUSED_KEYS = ("Metadata", "Persisted", "PersistedRevision", "Defragment", "LeaseGrant", "LeaseRevoke", "Compact")
_OF_RECORDERS = ("member-id", "Serializable")
_FIELDS_OF_RUNS = ("created", "lease", "count_only", "arranged", "end", "txn", "ttl", "previous", "omitted", "client")
_SCHEMAS: dict[type, Schema] = {
    type_: Schema(type_, others=_UNUSED_KEYS + _OF_RECORDERS, harmless=_FIELDS_OF_RUNS)
    for type_ in (Operation, Request, Watch, _Traffic)
}


def find_client_files(folder: Path, name: str) -> list[Path]:
    """Return the file with this name of each client, compressed or not."""
    paths = (client / variant for client in find_paths(folder, "client-*") for variant in (name, f"{name}.gz"))
    return sorted(path for path in paths if is_regular_file(path))


def list_report_files(folder: Path) -> list[Path]:
    """Return the files that `read_report` knows, whether or not they all exist."""
    clients = [
        path for name in ("operations.json", "serializable.json", "watch.json") for path in find_client_files(folder, name)
    ]
    return [*clients, *_find_log_files(folder), folder / "traffic.json"]


def read_report(folder: Path, limits: Limits) -> Recording:
    """Read a folder. Raises InvalidInput."""
    locations = _Locations()

    def read_client_files[Item](name: str, type_: type[Item]) -> list[Item]:
        found: list[Item] = []
        for path in find_client_files(folder, name):
            objects = read_objects(str(path), type_, limits)
            locations.files[str(path)] = objects
            found += objects
        return found

    saved = _find_saved_log(folder)
    log = read_committed_requests(folder, limits) if saved is None else read_objects(str(saved), Request, limits)
    operations = read_client_files("operations.json", Operation)
    stale_reads = read_client_files("serializable.json", Operation)
    watches = read_client_files("watch.json", Watch)
    for watch in watches:
        for response, event in iter_events(watch):
            if event.type not in (PUT, DELETE):
                raise InvalidInput(
                    *locations(response), f"Events.Type: expected {PUT} or {DELETE}, got {shortened(event.type)!r}"
                )
    absent = find_absent_fields(folder, limits)
    _require_revisions(operations, watches, locations)
    _mark_unknown([*operations, *stale_reads], watches, absent)
    return Recording(
        _select_checkable(operations, locations),
        _select_checkable(stale_reads, locations),
        watches,
        None if log is None else replay_log(log),
        has_unique_revisions(folder, limits),
        locations,
        lacking={"watch_is_create": "no IsCreate in the events of this report"} if absent.is_create else {},
        unread=get_unread_keys().list_gaps(),
    )


class AbsentFields(NamedTuple):
    """The fields that the recorder of a report did not know.

    Reports have IsCreate since February 2024, and Version since January 2025. Later ones omit a field that is 0 or false
    (`omitempty`). So a field is unknown only if it occurs nowhere.
    """

    version: bool
    counted: bool
    previous_version: bool
    is_create: bool


def find_absent_fields(folder: Path, limits: Limits) -> AbsentFields:
    """Return the fields that a report lacks, although it has objects that would have them."""
    reads = [*find_client_files(folder, "operations.json"), *find_client_files(folder, "serializable.json")]
    watches = find_client_files(folder, "watch.json")
    return AbsentFields(
        version=_lacks(reads, b'"Version"', b'"ModRevision"', limits),
        counted=_lacks(reads, b'"Count"', b'"ModRevision"', limits),
        previous_version=_lacks(watches, b'"Version"', b'"ModRevision"', limits),
        is_create=lacks_is_create(folder, limits),
    )


def lacks_is_create(folder: Path, limits: Limits) -> bool:
    """Return whether a report has events, but none that says whether it is a creation."""
    return _lacks(find_client_files(folder, "watch.json"), b'"IsCreate"', b'"Type"', limits)


def _lacks(paths: Sequence[Path], name: bytes, sibling: bytes, limits: Limits) -> bool:
    return not _has_text(paths, name, limits) and _has_text(paths, sibling, limits)


def _has_text(paths: Sequence[Path], text: bytes, limits: Limits) -> bool:
    for path in paths:
        rest = b""
        for chunk in read_chunks(str(path), limits):
            if text in rest + chunk:
                return True
            rest = chunk[-len(text) :]
    return False


def _mark_unknown(operations: Sequence[Operation], watches: Sequence[Watch], absent: AbsentFields) -> None:
    """Replace the zeros that stand for absent fields."""
    if absent.version or absent.counted:
        for _, result in chain.from_iterable(operation.iter_reads() for operation in operations):
            if absent.version and result.pairs:
                result.pairs = [replace(pair, version=NO_VERSION) for pair in result.pairs]
            if absent.counted:
                result.count = NO_COUNT
    if absent.previous_version:
        for _, event in chain.from_iterable(map(iter_events, watches)):
            if event.prev_value:
                event.prev_value.version = NO_VERSION


def has_log(folder: Path) -> bool:
    """Return whether a report has the committed requests in the order of the log."""
    return bool(_find_log_files(folder))


def _find_log_files(folder: Path) -> list[Path]:
    saved = _find_saved_log(folder)
    return [saved] if saved else find_paths(folder, "server-*/member/wal/*.wal*")


def _find_saved_log(folder: Path) -> Path | None:
    return next((path for path in (folder / "persisted.json", folder / "persisted.json.gz") if is_regular_file(path)), None)


def has_unique_revisions(folder: Path, limits: Limits) -> bool:
    """Return whether every request of the traffic changed at most one key."""
    traffic = folder / "traffic.json"
    return is_regular_file(traffic) and any(
        entry.expect_unique_revision for entry in read_objects(str(traffic), _Traffic, limits)
    )


def _require_revisions(operations: Sequence[Operation], watches: Sequence[Watch], locations: _Locations) -> None:
    """Raise InvalidInput if no returned pair, or no event, has a revision. All recorders write these."""
    of_pairs = ((op, pair.mod_revision) for op in operations for _, result in op.iter_reads() for pair in result.pairs or ())
    of_events = ((response, event.revision) for watch in watches for response, event in iter_events(watch))
    for name, revisions in (("KVs.ModRevision", of_pairs), ("Events.Revision", of_events)):
        first = next(revisions, None)
        if first is not None and not any(revision for _, revision in chain([first], revisions)):
            raise InvalidInput(*locations(first[0]), f"{name}: expected a revision, got none")


def _select_checkable(operations: list[Operation], locations: _Locations) -> list[Operation]:
    """Drop failed reads and defragmentations, which tell nothing. Any other failed operation gets the end NEVER."""
    checkable = []
    for operation in operations:
        if operation.answer.error:
            operation.end = NEVER
        if operation.request.type != "defragment" and not (operation.answer.error and operation.request.range):
            if not operation.answer.error and (problem := _find_missing_field(operation)):
                raise InvalidInput(*locations(operation), problem)
            checkable.append(operation)
    return checkable


def _find_missing_field(operation: Operation) -> str:
    """Return the error message for a completed operation that lacks what every recorder writes, or an empty string."""
    request = operation.request
    response = operation.answer
    if operation.end < operation.call:
        return f"Return: expected a time from the call at {operation.call} on, got {operation.end}"
    if request.compact is not None or (request.range is not None and response.client_error):
        return ""
    if request.type == "txn" or request.txn is not None:
        if request.txn is None or response.txn is None:
            return "expected Txn in both Input and Output, or an Error"
        executed = request.txn.operations_on_failure if response.txn.failure else request.txn.operations_on_success
        for step in executed or ():
            if not (step.put or step.delete or step.range or step.txn):
                return f"Input.Txn: expected the request of each operation, got {shortened(step.type)!r} without"
    elif (request.type == "range" or request.range is not None) and (request.range is None or response.range is None):
        return "expected Range in both Input and Output, or an Error"
    return "" if response.revision > 0 else f"Output.Revision: expected at least 1, got {response.revision}"


class _Locations:
    """Maps an item of a report to its file, and to the first line of the JSON object that contains it."""

    def __init__(self) -> None:
        self.files: dict[str, Sequence[Any]] = {}

    def __call__(self, item: Operation | Response | Watch) -> tuple[str, int | None]:
        path, number = self._numbers[id(item)]
        return path, self._find_first_lines(path)[number]

    @cached_property
    def _numbers(self) -> dict[int, tuple[str, int]]:
        found = {}
        for path, objects in self.files.items():
            for number, item in enumerate(objects):
                if isinstance(item, Watch):
                    for response in item.responses or ():
                        found[id(response)] = path, number
                else:
                    found[id(item)] = path, number
        return found

    @lru_cache  # noqa: B019
    def _find_first_lines(self, path: str) -> list[int]:
        return [line for line, _ in _find_object_starts(read_text(path).decode())]


def read_objects[Item](path: str, type_: type[Item], limits: Limits) -> list[Item]:
    """Decode all objects of a file. Raises InvalidInput."""
    text = read_text(path, limits)
    if type_ in _SCHEMAS:
        _scan_keys(path, text, KeyScanner(_SCHEMAS[type_]))
    try:
        return msgspec.json.Decoder(type_).decode_lines(text) if text.strip() else []
    except (ValueError, RecursionError) as error:
        raise _locate_error(path, text, type_, error) from error


def scan_first_keys(path: Path, type_: type, limits: Limits) -> None:
    """Note the unread keys in the first block of a file."""
    block = next(read_chunks(str(path), limits), b"")
    whole, _, last = block.rpartition(b"\n{")
    scanner = KeyScanner(_SCHEMAS[type_])
    # The last object of a full block is cut, which would have all of them examined one by one.
    _scan_keys(str(path), block if len(block) < BLOCK_BYTES else whole or last, scanner)


def _scan_keys(path: str, text: bytes, scanner: KeyScanner) -> None:
    if scanner.has_news(text):
        with suppress(ValueError, RecursionError):  # Decoding reports that.
            for line, raw in split_objects(text.decode(errors="replace")):
                if scanner.has_news(raw.encode()):
                    scanner.scan_records(path, [(line, json.loads(raw))])


def _locate_error(path: str, text: bytes, type_: type, error: Exception) -> InvalidInput:
    """Find the object that cannot be decoded."""
    try:
        for line, raw in split_objects(text.decode()):
            try:
                msgspec.json.decode(raw, type=type_)
            except msgspec.ValidationError as problem:
                return InvalidInput(path, line, explain_validation_error(str(problem), type_))
    except json.JSONDecodeError as problem:
        return InvalidInput(path, problem.lineno, f"expected JSON objects: {problem.msg}")
    except (ValueError, RecursionError) as problem:
        return InvalidInput(path, None, f"expected JSON objects in UTF-8: {problem}")
    return InvalidInput(path, None, f"expected JSON objects: {error}")


def split_objects(text: str) -> Iterator[tuple[int, str]]:
    """Yield the first line and the text of each object of a stream."""
    for (line, start), (_, end) in pairwise(chain(_find_object_starts(text), [(0, len(text))])):
        yield line, text[start:end]


def find_object_line(path: str, number: int) -> int:
    """Return the first line of an object of a file. The first object has the number 0."""
    return next(islice(_find_object_starts(read_text(path).decode()), number, None))[0]


def _find_object_starts(text: str) -> Iterator[tuple[int, int]]:
    """Yield the line and the offset at which each object of a stream starts."""
    decode = json.JSONDecoder().raw_decode
    offset = 0
    line = 1
    while found := _OBJECT.search(text, offset):
        line += text.count("\n", offset, found.start())
        yield line, found.start()
        _, offset = decode(text, found.start())
        line += text.count("\n", found.start(), offset)


_OBJECT = re.compile(r"\S")
