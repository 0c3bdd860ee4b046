"""Makes objects of the few records that people get to see, and finds where they were recorded."""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.etcd.histories.compiled.confirm import Examined
from kubeproof.conformance.systems.etcd.histories.compiled.records import WATCH
from kubeproof.conformance.systems.etcd.histories.compiled.selection import number_after
from kubeproof.conformance.systems.etcd.histories.compiled.store import KEY, REVISION, VALUE_AT, VERSION
from kubeproof.conformance.systems.etcd.histories.compiled.watches import responses_about
from kubeproof.conformance.systems.etcd.histories.operations import NEVER, Operation, Pair, Value
from kubeproof.conformance.systems.etcd.histories.records.objects import object_of
from kubeproof.conformance.systems.etcd.histories.report import line_of
from kubeproof.conformance.systems.etcd.histories.watching import Response, Watch, WatchRequest


class Objects:
    """The objects of a history. Each operation is the same object every time."""

    def __init__(self, found: Examined, paths: Sequence[str]) -> None:
        self._found = found
        self._paths = paths
        self._operations: dict[int, Operation] = {}
        self._records: dict[int, int] = {}
        """Of each operation, by its id, and the watch of each response."""

    def operations(self, records: Any) -> list[Operation]:
        """The operations of some records. Those without an answer end at NEVER."""
        return [self._operation(int(each)) for each in records]

    def _operation(self, record: int) -> Operation:
        if record not in self._operations:
            made = object_of(self._found.records, Operation, record)
            if made.answer.error:
                made.end = NEVER
            self._records[id(made)] = record
            self._operations[record] = made
        return self._operations[record]

    def record(self, operation: Operation) -> int:
        """The record of an operation."""
        return self._records[id(operation)]

    def is_stale(self, operation: Operation) -> bool:
        """Whether any member may have answered from an old state."""
        return 0 < self._found.stale_reads <= self.record(operation)

    def watch(self, record: int, low: int, high: int) -> Watch:
        """A watch with its responses about some revisions, and those from the last events before them on."""
        slots = self._found.records.slots
        request = object_of(self._found.records, WatchRequest, int(slots[record + WATCH.request]))
        response, count = (int(each) for each in responses_about(slots, record, low, high))
        is_begin = response == slots[record + WATCH.responses]
        responses = []
        for _ in range(count):
            responses.append(object_of(self._found.records, Response, response))
            self._records[id(responses[-1])] = record
            response = int(slots[response])
        if responses and responses[0].events and not is_begin:
            request.revision = responses[0].events[0].revision  # there are others before, which are right
        return Watch(request, responses)

    def pair(self, change: int) -> Pair | None:
        """The pair that a change of the store has made; None if it was a deletion."""
        key, revision, version, value = self._found.store.changes[change, [KEY, REVISION, VERSION, VALUE_AT]].tolist()
        if not version:
            return None
        return Pair(self.text(key), object_of(self._found.records, Value, value), revision, version)

    def text(self, number: int) -> str:
        """The text with a number."""
        return self._found.records.texts.bytes_of(number).decode()

    def place(self, item: Operation | Response | Watch) -> tuple[str, int | None]:
        """The file and the line of an operation, or of the watch with a response."""
        record = self._records[id(item)]
        file = bisect_left(self._found.records.begins, record) - 1
        firsts = self._found.operations, self._found.stale_reads, self._found.watches
        first = max(each for each in firsts if each <= record)
        number = number_after(self._found.records.slots, first, record, self._found.records.begins[file])
        return self._paths[file], line_of(self._paths[file], int(number))
