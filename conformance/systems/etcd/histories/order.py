"""Finds a legal order of etcd's operations by their revisions.

The answer to each request has the store's revision, so the order is known: a write made its revision, a read came after it.
Revisions that no answered write made belong to requests without an answer. Watches, the log and reads show what they did; where
nothing does, one request after the other is tried.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cached_property
from itertools import accumulate, chain, count
from typing import NamedTuple

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.systems.etcd.histories.operations import (
    DELETE,
    NEVER,
    NO_VALUE,
    OTHERS,
    PUT,
    Answer,
    Compact,
    Lease,
    Operation,
    Request,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, Wrong

OPERATIONS_BETWEEN_LIMITS = 1024
MOST_CHOICES = 200
"""Choices that are kept to return to. Those that led astray are recent."""
MOST_RETURNS = 2_000

Evidence = Mapping[int, Mapping[str, Value | None]]
"""What is known of revisions: the value that each key got, or None where it was deleted."""

SERVER = -1
"""The client that ends leases whose time is over."""
MANY_REVISIONS = 1_000
"""So many revisions that nothing is known of are taken at once in a store that others use."""


class Begin(NamedTuple):
    """The store when a recording begins, without any of the recorded keys. Where it `is_shared`, others write other keys.

    `expiring` are the leases that may end by themselves.
    """

    revision: int = 1
    is_shared: bool = False
    expiring: frozenset[int] = frozenset()


class Taken(NamedTuple):
    """An operation in the order, with what it changed. `place` is twice its revision, and one more if that is nothing."""

    place: int
    call: int
    operation: Operation
    changes: Changes


class Conflict(Exception):
    """An answer that is wrong at its place. An operation or the change at a revision excludes it, if one alone does.

    `core` and `prefix` explain it, as far as that is known already.
    """

    def __init__(
        self,
        reason: str,
        operation: Operation,
        other: Operation | None = None,
        revision: int = 0,
        core: Sequence[Operation] = (),
        prefix: Sequence[Operation] = (),
    ) -> None:
        super().__init__(reason)
        self.operation = operation
        self.other = other
        self.revision = revision
        self.core = core
        self.prefix = prefix


class Undecided(Exception):
    """The search ended early; the message says why."""


def order_of(
    operations: Sequence[Operation], unknown: Sequence[Operation], evidence: Evidence, begin: Begin, limits: Limits
) -> list[Taken]:
    """Order the answered operations, with those of unknown outcome that have made a revision.

    Raises Conflict if the answers, together with the evidence, allow no order; Undecided, and LimitReached.
    """
    store = Store(begin.revision, leases=[each.request.lease_grant.lease_id for each in unknown if each.request.lease_grant])
    search = _Search(store.copy(), operations, unknown, evidence, begin=begin)
    first: Conflict | None = None
    for number in count():
        if search.at == len(operations):
            break
        try:
            search.take()
        except Conflict as conflict:
            first = first or conflict
            search.go_back(first)
        if number % OPERATIONS_BETWEEN_LIMITS == 0:
            limits.check()
    taken = sorted(search.taken, key=lambda each: each[:2])  # leases without keys are among the reads
    confirm(taken, store)
    return taken


def confirm(taken: Iterable[Taken], store: Store) -> None:
    """Repeat an order from the beginning. Raises Conflict if it is wrong."""
    for each in taken:
        operation = each.operation
        answer = None if operation.end == NEVER else operation.answer
        try:
            store.commit(operation.request, store.changes(operation.request, answer))
        except Wrong as wrong:
            raise Conflict(str(wrong), operation, revision=wrong.revision) from None
        if answer is not None and answer.revision != store.revision:
            raise Conflict(f"it returns revision {answer.revision}, but the store is at {store.revision}", operation)
    check_time([each.operation for each in taken])


class _Choice(NamedTuple):
    """The state before a revision that several requests may have made: the other ones, and all that is undone with it."""

    at: int
    taken: int
    store: Store
    others: Iterator[tuple[Operation, Changes]]


class _Search:
    """The store after the operations before `at`."""

    def __init__(
        self,
        store: Store,
        operations: Sequence[Operation],
        unknown: Sequence[Operation],
        evidence: Evidence,
        *,
        begin: Begin,
    ) -> None:
        self.at = 0
        self._begin = begin
        self.taken: list[Taken] = []
        self._store = store
        places = sorted((each.answer.revision, rank(each), each.call, at) for at, each in enumerate(operations))
        self._ordered = [operations[at] for *_, at in places]
        self._ranks = [kind for _, kind, _, _ in places]
        self._latest_calls = [*accumulate((each.end for each in reversed(self._ordered)), min)][::-1]
        """Until when a request without an answer was called that precedes an operation: before all later ones had ended."""
        self._evidence = evidence
        self._unknown = unknown
        self._by_key: defaultdict[str, list[Operation]] = defaultdict(list)
        self._of_any_key = [each for each in unknown if each.request.lease_revoke or _deletes_range(each.request.txn)]
        """Those that may change keys which they do not name."""
        for operation in unknown:
            for key in () if _deletes_range(operation.request.txn) else changed_keys(operation):
                self._by_key[key].append(operation)
        self._used: set[int] = set()
        self._choices: list[_Choice] = []
        self._has_forgotten = False
        self._returns = 0

    def take(self) -> None:
        """Take the next operation, or one without an answer that has made a revision before. Raises Conflict."""
        operation = self._ordered[self.at]
        revision = operation.answer.revision
        kind = self._ranks[self.at]
        if self._store.revision < revision - (kind != READS):
            self._choose(self._candidates())
            return
        try:
            changes = self._store.changes(operation.request, operation.answer)
        except Wrong as wrong:
            raise Conflict(str(wrong), operation, revision=wrong.revision) from None
        if kind == MAY_WRITE and self._store.revision < revision:
            self._choose(chain(self._ended_leases(revision), self._candidates()))
            return
        if self._store.revision + bool(changes) != revision:
            raise Conflict(f"it has made revision {revision}, which another request has made", operation)
        if self._choices and changes and not _has(changes, self._evidence.get(revision, {})):
            raise Conflict("watches deliver other changes", operation, revision=revision)  # an earlier guess was wrong
        self._commit(operation, changes)

    def go_back(self, first: Conflict) -> None:
        """Return to the last choice, and choose otherwise. Raises `first` if there is none, and Undecided."""
        self._returns += 1
        if not self._choices and not self._has_forgotten:
            raise first
        if not self._choices or self._returns > MOST_RETURNS:
            raise Undecided(f"too many requests without a response may have made some revisions; {first}")
        self.at, taken, self._store, others = self._choices.pop()
        self._used.difference_update(id(each.operation) for each in self.taken[taken:])
        del self.taken[taken:]
        self._choose(others)

    def _choose(self, candidates: Iterator[tuple[Operation, Changes]]) -> None:
        chosen = next(candidates, None)
        other = next(candidates, None)
        if chosen is None:
            revision = self._store.revision + 1
            raise Conflict(f"no request can have made revision {revision}, which precedes it", self._ordered[self.at])
        if other is not None:
            self._choices.append(_Choice(self.at, len(self.taken), self._store.copy(), chain((other,), candidates)))
            if len(self._choices) > MOST_CHOICES:
                del self._choices[0]
                self._has_forgotten = True
        self._commit(*chosen)

    def _ended_leases(self, revision: int) -> Iterator[tuple[Operation, Changes]]:
        """The ends of leases that show a revision and may have made it."""
        for at in range(self.at, len(self._ordered)):
            operation = self._ordered[at]
            if self._ranks[at] != MAY_WRITE or operation.answer.revision != revision:
                return
            changes = self._store.changes(operation.request, operation.answer)
            if changes and _has(changes, self._wanted(revision)) and operation.call <= self._latest_calls[self.at]:
                self._ordered[at] = self._ordered[self.at]
                self._ordered[self.at] = operation
                yield operation, changes

    def _candidates(self) -> Iterator[tuple[Operation, Changes]]:
        """The requests without an answer that can have made the next revision, with what they changed."""
        revision = self._store.revision + 1
        wanted = self._wanted(revision)
        latest_call = self._latest_calls[self.at]
        if self._begin.is_shared and not wanted:
            yield self._writes_of_others(), {}
        for lease in self._begin.expiring if not any(wanted.values()) else ():
            end = Operation(Request("leaseRevoke", lease_revoke=Lease(lease)), 0, Answer(), NEVER, SERVER)
            if (changes := self._store.changes(end.request, None)) and changes.keys() >= wanted.keys():
                yield end, changes
        for operation in self._unknown if not wanted else chain(self._by_key[next(iter(wanted))], self._of_any_key):
            if id(operation) not in self._used and operation.call <= latest_call:
                try:
                    changes = self._store.changes(operation.request, None)
                except Wrong:
                    continue
                if changes and _has(changes, wanted):
                    yield operation, changes

    def _wanted(self, revision: int) -> Mapping[str, Value | None]:
        """What is known of a revision: its request has changed these keys, and maybe others."""
        return self._evidence.get(revision) or self._shown.get(revision, {})

    def _writes_of_others(self) -> Operation:
        """Writes of other keys, of which the recording shows nothing: one, or all until something is known if these are many."""
        first = self._store.revision + 1
        last = self._ordered[self.at].answer.revision - 1
        if last - first > MANY_REVISIONS:
            last = min((each - 1 for each in chain(self._evidence, self._shown) if first < each <= last), default=last)
        else:
            last = first
        return Operation(Request(OTHERS, compact=Compact(last)), 0, Answer(), NEVER)

    @cached_property
    def _shown(self) -> Evidence:
        return shown_by_reads(self._ordered)

    def _commit(self, operation: Operation, changes: Changes) -> None:
        self._store.commit(operation.request, changes)
        self.taken.append(Taken(2 * self._store.revision + (not changes), operation.call, operation, changes))
        if operation is self._ordered[self.at]:
            self.at += 1
        else:
            self._used.add(id(operation))


def shown_by_reads(operations: Iterable[Operation]) -> Evidence:
    """What reads of the newest state show of revisions. Those of the past are judged by themselves."""
    found: defaultdict[int, dict[str, Value | None]] = defaultdict(dict)
    for operation in operations:
        for wanted, result in operation.reads():
            for pair in () if wanted.revision else result.pairs or ():
                if pair.value != NO_VALUE:  # else only keys may have been read
                    found[pair.mod_revision][pair.key] = pair.value
    return found


def _has(changes: Changes, wanted: Mapping[str, Value | None]) -> bool:
    """Whether what is known is among the changes."""
    for key, value in wanted.items():
        pair = changes.get(key)
        if key not in changes or (pair is None) != (value is None) or (pair and value and not pair.value.is_same(value)):
            return False
    return True


def check_time(ordered: Iterable[Operation]) -> None:
    """Raise Conflict if an operation had returned before one that precedes it was called."""
    latest: Operation | None = None
    for operation in ordered:
        if latest is not None and operation.end < latest.call:
            shown = operation.answer.revision
            reason = f"it returns revision {latest.answer.revision}, although an earlier operation had returned {shown}"
            raise Conflict(reason, latest, operation)
        if latest is None or operation.call > latest.call:
            latest = operation


def changed_keys(operation: Operation) -> Iterator[str]:
    """The keys that a transaction may change."""
    for step in operation.request.txn.steps() if operation.request.txn else ():
        if step.put is not None and step.type == PUT:
            yield step.put.key
        elif step.delete is not None and step.type == DELETE:
            yield step.delete.key


def _deletes_range(txn: Txn | None) -> bool:
    return txn is not None and any(step.delete is not None and step.delete.end != "" for step in txn.steps())


def by_revision(operations: Iterable[Operation]) -> list[Operation]:
    """Answered operations in the order of their revisions. Those that wrote come before those that only show a revision."""
    return sorted(operations, key=lambda each: (each.answer.revision, rank(each), each.call))


WRITES, MAY_WRITE, READS = range(3)


def rank(operation: Operation) -> int:
    """The place of an answered operation among those with its revision. Only the store can tell whether a lease had keys."""
    if operation.request.txn is None or operation.answer.txn is None:
        return READS if operation.request.lease_revoke is None else MAY_WRITE
    return WRITES if _has_written(operation.request.txn, operation.answer.txn) else READS


def _has_written(txn: Txn, answer: TxnAnswer) -> bool:
    steps = txn.operations_on_failure if answer.failure else txn.operations_on_success
    for step, result in zip(steps or (), answer.results or (), strict=False):
        if step.type == PUT or result.deleted or (step.txn and result.txn and _has_written(step.txn, result.txn)):
            return True
    return False
