"""Reads the committed requests from the write-ahead logs (WAL) in a report of etcd's robustness tests.

The log tells what the cluster has really applied, including the requests whose clients got no response. report.py uses it as
the ground truth for the states of the store. Where the logs of members differ, the entry that most of them have wins, then that
of the highest term.

A WAL file is a sequence of frames: eight bytes with the length of a record and its padding, and the record in protobuf
(server/storage/wal).
"""

from collections import Counter
from collections.abc import Iterable, Iterator, Mapping
from pathlib import Path
from typing import Any, NamedTuple

import msgspec

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.reading.folders import find_paths
from kubeproof.conformance.run.reading.ndjson import read_text
from kubeproof.conformance.run.results.result import InvalidInput
from kubeproof.conformance.systems.etcd.histories.exchanges import convert_request
from kubeproof.conformance.systems.etcd.histories.operations import Request
from kubeproof.conformance.systems.store.recorded_responses import recorded
from kubeproof.conformance.systems.store.recorded_responses.writing import serialize_message
from kubeproof.impl.etcd.protobuf import decode
from kubeproof.impl.protobuf import as_data, as_integer, read_fields
from kubeproof.impl.store import requests as store

ENTRY, STATE = 2, 3
"""The types of records: an entry of the Raft log, and a member's hard state with its commit index."""
NORMAL = 0
"""The type of entries with requests."""
HEADER = 100
REQUESTS: Mapping[int, tuple[str, Any]] = {
    4: ("Put", store.PutRequest),
    5: ("DeleteRange", store.DeleteRangeRequest),
    6: ("Txn", store.TxnRequest),
    8: ("LeaseGrant", store.LeaseGrantRequest),
    9: ("LeaseRevoke", store.LeaseRevokeRequest),
}
"""The requests that change keys or leases, by their fields in InternalRaftRequest."""


class _Entry(NamedTuple):
    term: int
    kind: int
    data: bytes


def read_committed_requests(folder: Path, limits: Limits) -> list[Request] | None:
    """Return the requests in the members' logs, or None if these do not reach back to the first entry. Raises InvalidInput."""
    members = [_read_member_log(find_paths(wal, "[!.]*.wal*"), limits) for wal in find_paths(folder, "server-*/member/wal")]
    logs = [entries for entries, _ in members if entries]
    committed = max((commit for _, commit in members), default=0)
    found: list[Request] = []
    for index in range(1, committed + 1):
        votes = Counter(log[index] for log in logs if index in log)
        if not votes:
            return None  # The files with this entry were deleted.
        entry = max(votes, key=lambda candidate: (votes[candidate], candidate.term))
        if entry.kind == NORMAL and entry.data:
            found += _decode_requests(entry.data)
    return found or None


def _read_member_log(files: Iterable[Path], limits: Limits) -> tuple[dict[int, _Entry], int]:
    """Return a member's entries by index, and its commit index. A later entry replaces those from its index on."""
    entries: dict[int, _Entry] = {}
    commit = 0
    for path in files:
        try:
            for type_, data in _read_records(read_text(str(path), limits)):
                fields = dict(read_fields(data))
                if type_ == STATE:
                    commit = as_integer(fields.get(3, 0))
                elif type_ == ENTRY:
                    index = as_integer(fields.get(3, 0))
                    for replaced in range(index, max(entries, default=0) + 1):
                        entries.pop(replaced, None)
                    entries[index] = _Entry(
                        term=as_integer(fields.get(2, 0)), kind=as_integer(fields.get(1, 0)), data=as_data(fields.get(4, b""))
                    )
        except ValueError as error:
            raise InvalidInput(str(path), None, f"expected a write-ahead log of etcd: {error}") from error
    return entries, commit


def _read_records(data: bytes) -> Iterator[tuple[int, bytes]]:
    """Yield the type and data of each record, up to the zeros that fill the file, or a record that a crash has cut short."""
    offset = 0
    while offset + 8 <= len(data):
        frame = int.from_bytes(data[offset : offset + 8], "little")
        length = frame & (1 << 56) - 1
        padding = (frame >> 56) & 7
        offset += 8
        if not length or offset + length > len(data):
            return
        fields = dict(read_fields(data[offset : offset + length]))
        yield as_integer(fields.get(1, 0)), as_data(fields.get(3, b""))
        offset += length + padding


def _decode_requests(data: bytes) -> Iterator[Request]:
    """Yield the request of an entry, if it changes keys or leases."""
    fields = dict(read_fields(data))
    if HEADER not in fields:
        return  # This is a request of etcd's old API.
    for number in fields.keys() & REQUESTS.keys():
        op, type_ = REQUESTS[number]
        req = serialize_message(decode(type_, as_data(fields[number])))
        yield convert_request(msgspec.convert({"op": op, "req": req}, recorded.Exchange))
