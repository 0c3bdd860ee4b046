"""The data types of a client history of etcd: requests, responses, and operations, which pair the two with their times.

All checkers of this package work on these types. They mirror the JSON of etcd's robustness tests, so that reports are decoded
directly into them. Fields whose JSON name is in lower case are not part of that format; only operations converted from etcd's
API have them (exchanges.py).
"""

from collections.abc import Callable, Iterator, Sequence

from msgspec import Struct, field

from kubeproof.conformance.systems.etcd.stored_objects import is_stored_object

RANGE, PUT, DELETE = "range-operation", "put-operation", "delete-operation"
"""Types of operations in a transaction, and of events."""
OTHERS = "others"
"""The type of a synthetic request that stands for writes of unrecorded clients, up to the revision in `compact`."""
NEVER = 2**63 - 1
"""The end of an operation whose outcome the client never learnt."""
COMPACTED = "mvcc: required revision has been compacted"
FUTURE = "mvcc: required revision is a future revision"
"""Definite errors of compactions."""
ALL = "\0"
"""The end of a range that has all keys from its first one on."""


class Value(Struct, frozen=True, gc=False, rename="pascal"):
    """A value. Those of 20 bytes and more are recorded as their hash (FNV-1a, 32 bits), but not everywhere."""

    value: str = ""
    hash: int = 0

    def is_same(self, other: Value) -> bool:
        """Return whether the two may be the same value."""
        return self == other or (bool(self.hash) != bool(other.hash) and self._compute_hash() == other._compute_hash())

    def _compute_hash(self) -> int:
        if self.hash:
            return self.hash
        digest = 0x811C9DC5
        for byte in self.value.encode():
            digest = (digest ^ byte) * 0x01000193 & 0xFFFFFFFF
        return digest

    def __str__(self) -> str:
        return f"#{self._compute_hash()}" if self.hash or is_stored_object(self.value) else repr(self.value)


NO_VALUE = Value()


NO_VERSION = -1
"""The version of the pairs that a store without versions, such as kine, has returned, or that an old report has."""
OMITTED_LEASE = 2**63
"""The lease of a pair that a known bug has returned without one. No real lease has this id."""
NO_COUNT = -1
"""The count of a read that was not recorded."""


class Pair(Struct, frozen=True, gc=False, rename="pascal"):
    """A key with its value. The robustness tests record neither the revision of its creation nor its lease."""

    key: str = ""
    value: Value = NO_VALUE
    mod_revision: int = 0
    version: int = 0
    created: int = field(name="created", default=0)
    lease: int = field(name="lease", default=0)

    def has_origin_of(self, stored: Pair) -> bool:
        """Return whether this pair of a response has the creation revision and the lease of another."""
        return self.created == stored.created and self.lease in (stored.lease, OMITTED_LEASE)


# ---- requests


class Range(Struct, gc=False, rename="pascal"):
    """A read of one key, or of all from `start` to before `end`, at a revision; 0 is the latest."""

    start: str = ""
    end: str = ""
    limit: int = 0
    keys_only: bool = False
    revision: int = 0
    serializable: bool = False
    count_only: bool = field(name="count_only", default=False)
    arranged: Callable[[list[Pair], Sequence[Pair]], list[Pair]] | None = field(name="arranged", default=None)
    """Filters and sorts the pairs, before the limit. It also gets those of the response, which decide ties."""


class Put(Struct, gc=False, rename="pascal"):
    """A write of a key."""

    key: str = ""
    value: Value = NO_VALUE
    lease_id: int = field(name="LeaseID", default=0)


class Delete(Struct, gc=False, rename="pascal"):
    """A deletion of a key, or of all from there to before `end`."""

    key: str = ""
    end: str = field(name="end", default="")


class Condition(Struct, gc=False, rename="pascal"):
    """Compares the version of a key if one is expected, and else the revision of its last change."""

    key: str = ""
    expected_revision: int = 0
    expected_version: int = 0

    def holds(self, pair: Pair | None) -> bool:
        """Return whether the key is as expected. None stands for an absent key."""
        if self.expected_version > 0:
            return pair is not None and pair.version == self.expected_version
        return (0 if pair is None else pair.mod_revision) == self.expected_revision


class Step(Struct, gc=False, rename="pascal"):
    """An operation of a transaction. `type` says which of the other fields applies."""

    type: str
    range: Range | None = None
    put: Put | None = None
    delete: Delete | None = None
    txn: Txn | None = field(name="txn", default=None)


class Txn(Struct, gc=False, rename="pascal"):
    """A transaction. Single puts and deletes are transactions, too."""

    conditions: list[Condition] | None = None
    operations_on_success: list[Step] | None = None
    operations_on_failure: list[Step] | None = None

    def iter_steps(self) -> Iterator[Step]:
        """Yield the operations of both branches, including those of nested transactions."""
        for step in (*(self.operations_on_success or ()), *(self.operations_on_failure or ())):
            if step.txn is None:
                yield step
            else:
                yield from step.txn.iter_steps()

    def iter_executed(self, response: TxnAnswer) -> Iterator[tuple[Step, Result]]:
        """Yield the operations of the branch that was taken with their results, including those of nested transactions."""
        steps = self.operations_on_failure if response.failure else self.operations_on_success
        for step, result in zip(steps or (), response.results or (), strict=False):
            if step.txn and result.txn:
                yield from step.txn.iter_executed(result.txn)
            else:
                yield step, result


class Lease(Struct, gc=False, rename="pascal"):
    """A lease that is granted or revoked. `ttl` is in nanoseconds."""

    lease_id: int = field(name="LeaseID", default=0)
    ttl: int = field(name="ttl", default=0)


class Compact(Struct, gc=False, rename="pascal"):
    """A compaction."""

    revision: int = 0


class Request(Struct, gc=False, rename="camel"):
    """A request. `type` says which of the other fields applies."""

    type: str = field(name="Type")
    range: Range | None = field(name="Range", default=None)
    txn: Txn | None = field(name="Txn", default=None)
    lease_grant: Lease | None = field(name="LeaseGrant", default=None)
    lease_revoke: Lease | None = field(name="LeaseRevoke", default=None)
    compact: Compact | None = field(name="Compact", default=None)


# ---- responses


class Result(Struct, gc=False, rename={"pairs": "KVs", "count": "Count", "deleted": "Deleted"}):
    """The result of a read, or of an operation of a transaction. `previous` has the pairs from before a change."""

    pairs: list[Pair] | None = None
    count: int = 0
    deleted: int = 0
    previous: list[Pair] | None = None
    txn: TxnAnswer | None = None


class Page(Result):
    """The result of a read in etcd's API, which says whether the limit has cut it."""

    more: bool = False


class TxnAnswer(Struct, gc=False, rename="pascal"):
    """The response to a transaction."""

    failure: bool = False
    results: list[Result] | None = None


class Answer(Struct, gc=False, rename="pascal"):
    """The response to a request. After an `error` the outcome is unknown, while a `client_error` is a definite rejection."""

    txn: TxnAnswer | None = None
    range: Result | None = None
    revision: int = 0
    client_error: str = ""
    error: str = ""


class Operation(
    Struct, gc=False, rename={"client": "ClientId", "request": "Input", "call": "Call", "answer": "Output", "end": "Return"}
):
    """A request of a client with its response, and the times of both in nanoseconds."""

    request: Request
    call: int
    answer: Answer
    end: int
    client: int = 0

    def iter_reads(self) -> Iterator[tuple[Range, Result]]:
        """Yield the reads with their results, including those within a transaction."""
        request = self.request
        response = self.answer
        if request.range is not None and response.range is not None:
            yield request.range, response.range
        elif request.txn is not None and response.txn is not None:
            for step, result in request.txn.iter_executed(response.txn):
                if step.range and step.type == RANGE:
                    yield step.range, result
