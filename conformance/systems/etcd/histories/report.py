"""Reads report folders of etcd's robustness tests: what each client did, and the requests in the order of the log.

A file is a stream of JSON objects, each on one line or on many.
"""

from __future__ import annotations

import json
import re
from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache
from itertools import chain, islice, pairwise
from pathlib import Path
from typing import Any, TypeVar

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.ndjson import explained, read_text
from kubeproof.conformance.run.verdict import InvalidInput, shortened
from kubeproof.conformance.systems.etcd.histories.operations import DELETE, NEVER, PUT, Operation, Request
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.timeline import logged
from kubeproof.conformance.systems.etcd.histories.wal import logged_requests
from kubeproof.conformance.systems.etcd.histories.watches import events_of
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch

Item = TypeVar("Item")


class _Traffic(msgspec.Struct):
    """Whether every request changed at most one key."""

    expect_unique_revision: bool = msgspec.field(name="expectuniquerevision", default=False)


def files_of(folder: Path, name: str) -> list[Path]:
    """The files with this name of all clients."""
    paths = (client / each for client in folder.glob("client-*") for each in (name, f"{name}.gz"))
    return sorted(path for path in paths if path.is_file())


def report_files(folder: Path) -> list[Path]:
    """Return the files that `read_report` knows, whether or not they all exist."""
    clients = [path for name in ("operations.json", "serializable.json", "watch.json") for path in files_of(folder, name)]
    return [*clients, *_log_files(folder), folder / "traffic.json"]


def read_report(folder: Path, limits: Limits) -> Recording:
    """Read a folder. Raises InvalidInput."""
    places = _Places()

    def of_clients(name: str, type_: type[Item]) -> list[Item]:
        found: list[Item] = []
        for path in files_of(folder, name):
            objects = read_objects(str(path), type_, limits)
            places.files[str(path)] = objects
            found += objects
        return found

    saved = _saved_log(folder)
    log = logged_requests(folder, limits) if saved is None else read_objects(str(saved), Request, limits)
    operations, stale_reads = (of_clients(name, Operation) for name in ("operations.json", "serializable.json"))
    watches = of_clients("watch.json", Watch)
    for watch in watches:
        for response, event in events_of(watch):
            if event.type not in (PUT, DELETE):
                raise InvalidInput(*places(response), f"Events.Type: expected {PUT} or {DELETE}, got {shortened(event.type)!r}")
    return Recording(
        _judged(operations, places),
        _judged(stale_reads, places),
        watches,
        None if log is None else logged(log),
        has_unique_revisions(folder, limits),
        places,
    )


def has_log(folder: Path) -> bool:
    """Whether a report has the requests in the order of the log."""
    return bool(_log_files(folder))


def _log_files(folder: Path) -> list[Path]:
    saved = _saved_log(folder)
    return [saved] if saved else [*folder.glob("server-*/member/wal/*.wal*")]


def _saved_log(folder: Path) -> Path | None:
    return next((path for path in (folder / "persisted.json", folder / "persisted.json.gz") if path.is_file()), None)


def has_unique_revisions(folder: Path, limits: Limits) -> bool:
    """Whether every request of the traffic changed at most one key."""
    traffic = folder / "traffic.json"
    return traffic.is_file() and any(each.expect_unique_revision for each in read_objects(str(traffic), _Traffic, limits))


def _judged(operations: list[Operation], places: _Places) -> list[Operation]:
    """The operations that say something: not failed reads, nor defragmentations. Others without an answer never end."""
    found = []
    for each in operations:
        if each.answer.error:
            each.end = NEVER
        if each.request.type != "defragment" and not (each.answer.error and each.request.range):
            if not each.answer.error and (problem := _incomplete(each)):
                raise InvalidInput(*places(each), problem)
            found.append(each)
    return found


def _incomplete(operation: Operation) -> str:
    """What an answered operation lacks that every recorder writes; empty if nothing."""
    request = operation.request
    answer = operation.answer
    if operation.end < operation.call:
        return f"Return: expected a time from the call at {operation.call} on, got {operation.end}"
    if request.compact is not None or (request.range is not None and answer.client_error):
        return ""
    if request.type == "txn" or request.txn is not None:
        if request.txn is None or answer.txn is None:
            return "expected Txn in both Input and Output, or an Error"
        for step in (request.txn.operations_on_failure if answer.txn.failure else request.txn.operations_on_success) or ():
            if not (step.put or step.delete or step.range or step.txn):
                return f"Input.Txn: expected the request of each operation, got {shortened(step.type)!r} without"
    elif (request.type == "range" or request.range is not None) and (request.range is None or answer.range is None):
        return "expected Range in both Input and Output, or an Error"
    return "" if answer.revision > 0 else f"Output.Revision: expected at least 1, got {answer.revision}"


class _Places:
    """Where the objects of a report are: the file, and the line on which the object with an item begins."""

    def __init__(self) -> None:
        self.files: dict[str, Sequence[Any]] = {}

    def __call__(self, item: Operation | Response | Watch) -> tuple[str, int | None]:
        path, number = self._numbers[id(item)]
        return path, self._lines(path)[number]

    @cached_property
    def _numbers(self) -> dict[int, tuple[str, int]]:
        found = {}
        for path, objects in self.files.items():
            for number, each in enumerate(objects):
                for item in (each.responses or ()) if isinstance(each, Watch) else (each,):
                    found[id(item)] = path, number
        return found

    @lru_cache  # noqa: B019
    def _lines(self, path: str) -> list[int]:
        return [line for line, _ in _begins(read_text(path).decode())]


def read_objects(path: str, type_: type[Item], limits: Limits) -> list[Item]:
    """The objects of a file."""
    text = read_text(path, limits)
    try:
        return msgspec.json.Decoder(type_).decode_lines(text) if text.strip() else []
    except (ValueError, RecursionError) as error:
        raise _located(path, text, type_, error) from error


def _located(path: str, text: bytes, type_: type, error: Exception) -> InvalidInput:
    """Find the object that cannot be decoded."""
    try:
        for line, raw in numbered(text.decode()):
            try:
                msgspec.json.decode(raw, type=type_)
            except msgspec.ValidationError as problem:
                return InvalidInput(path, line, explained(str(problem), type_))
    except json.JSONDecodeError as problem:
        return InvalidInput(path, problem.lineno, f"expected JSON objects: {problem.msg}")
    except (ValueError, RecursionError) as problem:
        return InvalidInput(path, None, f"expected JSON objects in UTF-8: {problem}")
    return InvalidInput(path, None, f"expected JSON objects: {error}")


def numbered(text: str) -> Iterator[tuple[int, str]]:
    """Each object of a stream, with its first line."""
    for (line, begin), (_, end) in pairwise(chain(_begins(text), [(0, len(text))])):
        yield line, text[begin:end]


def line_of(path: str, number: int) -> int:
    """The first line of an object of a file. The first object has the number 0."""
    return next(islice(_begins(read_text(path).decode()), number, None))[0]


def _begins(text: str) -> Iterator[tuple[int, int]]:
    """The line and the place at which each object of a stream begins."""
    decode = json.JSONDecoder().raw_decode
    at = 0
    line = 1
    while begin := _OBJECT.search(text, at):
        line += text.count("\n", at, begin.start())
        yield line, begin.start()
        _, at = decode(text, begin.start())
        line += text.count("\n", begin.start(), at)


_OBJECT = re.compile(r"\S")
