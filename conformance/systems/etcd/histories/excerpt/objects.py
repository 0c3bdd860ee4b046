"""Converts selected parts of a long history of etcd from arrays back into Python objects, on demand.

For speed, such a history is parsed into integer *records* (../records) instead of objects. The few operations and watch
responses that belong to a suspected violation are needed as objects, for the Python checker and the report. This module creates
them, and finds the file and line that each came from.
"""

from bisect import bisect_left
from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.compiled.records import WATCH
from kubeproof.conformance.systems.etcd.histories.compiled.selection import find_index_in_file
from kubeproof.conformance.systems.etcd.histories.compiled.store import KEY, REVISION, VALUE_AT, VERSION
from kubeproof.conformance.systems.etcd.histories.compiled.watches import find_responses_in_range
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation, Pair, Value
from kubeproof.conformance.systems.etcd.histories.records.objects import load_object
from kubeproof.conformance.systems.etcd.histories.report import find_object_line
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch, WatchRequest


class ObjectLoader:
    """Creates objects from the records of one history. An operation is created only once, as checkers compare by identity."""

    def __init__(self, found: Examined, paths: Sequence[str]) -> None:
        self._found = found
        self._paths = paths
        self._operations: dict[int, Operation] = {}
        self._records: dict[int, int] = {}
        """By `id()`, the record of each operation, and for each watch response the record of its watch."""

    def load_operations(self, records: Any) -> list[Operation]:
        """Return the operations of some records. Those without a response end at NEVER."""
        return [self._load_operation(int(record)) for record in records]

    def _load_operation(self, record: int) -> Operation:
        if record not in self._operations:
            operation = load_object(self._found.records, Operation, record)
            if operation.answer.error:
                operation.end = NEVER
            self._records[id(operation)] = record
            self._operations[record] = operation
        return self._operations[record]

    def get_record(self, operation: Operation) -> int:
        """Return the record from which an operation was created."""
        return self._records[id(operation)]

    def is_stale(self, operation: Operation) -> bool:
        """Return whether an operation is a serializable read. These are stored after all other operations."""
        return 0 < self._found.stale_reads <= self.get_record(operation)

    def load_watch(self, record: int, low: int, high: int) -> Watch:
        """Return a watch with only its responses for the revisions from `low` to `high`, starting with the events before."""
        slots = self._found.records.slots
        request = load_object(self._found.records, WatchRequest, int(slots[record + WATCH.request]))
        response, count = map(int, find_responses_in_range(slots, record, low, high))
        is_from_start = response == slots[record + WATCH.responses]
        responses = []
        for _ in range(count):
            responses.append(load_object(self._found.records, Response, response))
            self._records[id(responses[-1])] = record
            response = int(slots[response])
        if responses and responses[0].events and not is_from_start:
            # The omitted responses are correct. Moving the start keeps their events from being reported as missing.
            request.revision = responses[0].events[0].revision
        return Watch(request, responses)

    def load_pair(self, change: int) -> Pair | None:
        """Return the pair that a change of the store has written, or None if it was a deletion."""
        key, revision, version, value = self._found.store.changes[change, [KEY, REVISION, VERSION, VALUE_AT]].tolist()
        if not version:
            return None
        return Pair(self.load_string(key), load_object(self._found.records, Value, value), revision, version)

    def load_string(self, number: int) -> str:
        """Return the interned string with this number."""
        return self._found.records.texts.get_bytes(number).decode()

    def locate(self, item: Operation | Response | Watch) -> tuple[str, int | None]:
        """Return the file and the line of an operation, or of the watch that a response belongs to."""
        record = self._records[id(item)]
        file = bisect_left(self._found.records.begins, record) - 1
        list_heads = self._found.operations, self._found.stale_reads, self._found.watches
        first = max(head for head in list_heads if head <= record)
        number = find_index_in_file(self._found.records.slots, first, record, self._found.records.begins[file])
        return self._paths[file], find_object_line(self._paths[file], int(number))
