"""Finds a linearization of etcd's operations, guided by their revisions.

Checking linearizability usually takes an exponential search. But each response of etcd has the store's revision, which fixes
the order: a write has created its revision, and a read comes after that write. So the operations are sorted, and replayed on a
sequential model (store.py).

Only the gaps need a search. A revision without an acknowledged write was created by a request without a response, by the expiry
of a lease, or by an unrecorded client. Watches, the log and reads are *evidence* of what it has changed. Where several
candidates fit, they are tried by backtracking. linearizable.py is the caller.
"""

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
from kubeproof.conformance.systems.etcd.histories.store import Changes, Store, WrongResponse

OPERATIONS_BETWEEN_LIMITS = 1024
MOST_CHOICES = 200
"""The number of choice points that are kept for backtracking. A wrong choice is usually a recent one."""
MOST_BACKTRACKS = 2_000

Evidence = Mapping[int, Mapping[str, Value | None]]
"""What is known of revisions: the value that each key got, or None where it was deleted."""

SERVER = -1
"""The client to which the expiry of a lease is attributed."""
MANY_REVISIONS = 1_000
"""In a shared store, a gap of more unknown revisions than this is skipped in one step."""


class InitialStore(NamedTuple):
    """The store at the start of a history, which has none of the recorded keys yet.

    If it `is_shared`, unrecorded clients write other keys. `expiring` are the leases that may expire.
    """

    revision: int = 1
    is_shared: bool = False
    expiring: frozenset[int] = frozenset()


class OrderedOperation(NamedTuple):
    """An operation in the linearization, with its changes.

    `place` is its sort key: twice its revision, plus 1 if it changes nothing. So `place // 2` is the revision.
    """

    place: int
    call: int
    operation: Operation
    changes: Changes


class Conflict(Exception):
    """The response of an operation is wrong at its position in the order.

    If a single cause excludes it, that is the `other` operation or the change at `revision`. `core` and `prefix` are its
    explanation (explain.py), if that is known already.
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


def find_order(
    operations: Sequence[Operation], unknown: Sequence[Operation], evidence: Evidence, begin: InitialStore, limits: Limits
) -> list[OrderedOperation]:
    """Order the operations that have a response, together with those of `unknown` outcome that have created a revision.

    Raises Conflict if the responses and the evidence allow no order, and Undecided or LimitReached if the search ends early.
    """
    store = Store(begin.revision, leases=[op.request.lease_grant.lease_id for op in unknown if op.request.lease_grant])
    search = _Search(store.copy(), operations, unknown, evidence, begin=begin)
    furthest: Conflict | None = None  # An earlier conflict was only due to a wrong choice.
    reached = -1
    for number in count():
        if search.at == len(operations):
            break
        try:
            search.advance()
        except Conflict as conflict:
            if furthest is None or search.at > reached:
                furthest, reached = conflict, search.at
            search.backtrack(furthest)
        if number % OPERATIONS_BETWEEN_LIMITS == 0:
            limits.check()
    taken = sorted(search.taken, key=lambda entry: entry[:2])  # leases without keys are among the reads
    confirm(taken, store)
    return taken


def confirm(taken: Iterable[OrderedOperation], store: Store) -> None:
    """Replay an order from the start, independently of the search. Raises Conflict if it is wrong."""
    for entry in taken:
        operation = entry.operation
        response = None if operation.end == NEVER else operation.answer
        try:
            store.commit(operation.request, store.compute_changes(operation.request, response))
        except WrongResponse as wrong:
            raise Conflict(str(wrong), operation, revision=wrong.revision) from None
        if response is not None and response.revision != store.revision:
            raise Conflict(f"it returns revision {response.revision}, but the store is at {store.revision}", operation)
    check_time([entry.operation for entry in taken])


class _Choice(NamedTuple):
    """A choice point: the state of the search before a revision, and the `others` that may have created it instead."""

    at: int
    taken: int
    store: Store
    others: Iterator[tuple[Operation, Changes]]


class _Search:
    """The backtracking search. `taken` is the order so far, and `at` the index of the next operation with a response."""

    def __init__(
        self,
        store: Store,
        operations: Sequence[Operation],
        unknown: Sequence[Operation],
        evidence: Evidence,
        *,
        begin: InitialStore,
    ) -> None:
        self.at = 0
        self._begin = begin
        self.taken: list[OrderedOperation] = []
        self._store = store
        sort_keys = sorted((op.answer.revision, rank(op), op.call, index) for index, op in enumerate(operations))
        self._ordered = [operations[index] for *_, index in sort_keys]
        self._ranks = [kind for _, kind, _, _ in sort_keys]
        self._latest_calls = [*accumulate((op.end for op in reversed(self._ordered)), min)][::-1]
        """For each operation, the latest time at which a request before it can have been called: the earliest end from there
        on.
        """
        self._evidence = evidence
        self._unknown = unknown
        self._by_key: defaultdict[str, list[Operation]] = defaultdict(list)
        self._of_any_key = [op for op in unknown if op.request.lease_revoke or _deletes_range(op.request.txn)]
        """The requests without a response that may change keys which they do not name."""
        for operation in unknown:
            if _deletes_range(operation.request.txn):
                continue
            for key in list_written_keys(operation):
                self._by_key[key].append(operation)
        self._used: set[int] = set()
        self._choices: list[_Choice] = []
        self._has_forgotten = False
        self._returns = 0

    def advance(self) -> None:
        """Append the next operation to the order, or first fill a gap in the revisions before it. Raises Conflict."""
        operation = self._ordered[self.at]
        revision = operation.answer.revision
        kind = self._ranks[self.at]
        revision_before = revision if kind == READS else revision - 1
        if self._store.revision < revision_before:
            self._choose(self._generate_candidates())
            return
        try:
            changes = self._store.compute_changes(operation.request, operation.answer)
        except WrongResponse as wrong:
            raise Conflict(str(wrong), operation, revision=wrong.revision) from None
        if kind == MAY_WRITE and self._store.revision < revision:
            self._choose(chain(self._generate_revocations(revision), self._generate_candidates()))
            return
        revision_after = self._store.revision + 1 if changes else self._store.revision
        if revision_after != revision:
            raise Conflict(f"it has made revision {revision}, which another request has made", operation)
        if self._choices and changes and not _matches_evidence(changes, self._evidence.get(revision, {})):
            raise Conflict("watches deliver other changes", operation, revision=revision)  # an earlier guess was wrong
        self._commit(operation, changes)

    def backtrack(self, furthest: Conflict) -> None:
        """Return to the last choice, and choose otherwise. Raises `furthest` if there is none, and Undecided."""
        self._returns += 1
        if not self._choices and not self._has_forgotten:
            raise furthest
        if not self._choices or self._returns > MOST_BACKTRACKS:
            raise Undecided(f"too many requests without a response may have made some revisions; {furthest}")
        self.at, taken, self._store, others = self._choices.pop()
        self._used.difference_update(id(entry.operation) for entry in self.taken[taken:])
        del self.taken[taken:]
        self._choose(others)

    def _choose(self, candidates: Iterator[tuple[Operation, Changes]]) -> None:
        """Commit the first candidate, and save a choice point if there are more."""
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

    def _generate_revocations(self, revision: int) -> Iterator[tuple[Operation, Changes]]:
        """Yield the revocations of leases that return this revision and may have created it. Each is moved to the front."""
        for at in range(self.at, len(self._ordered)):
            operation = self._ordered[at]
            if self._ranks[at] != MAY_WRITE or operation.answer.revision != revision:
                return
            changes = self._store.compute_changes(operation.request, operation.answer)
            if (
                changes
                and _matches_evidence(changes, self._get_evidence(revision))
                and operation.call <= self._latest_calls[self.at]
            ):
                self._ordered[at] = self._ordered[self.at]
                self._ordered[self.at] = operation
                yield operation, changes

    def _generate_candidates(self) -> Iterator[tuple[Operation, Changes]]:
        """Yield the requests without a response that can have created the next revision, with their changes."""
        revision = self._store.revision + 1
        wanted = self._get_evidence(revision)
        latest_call = self._latest_calls[self.at]
        if self._begin.is_shared and not wanted:
            yield self._make_unrecorded_writes(), {}
        if not any(wanted.values()):  # An expiry only deletes keys.
            for lease in self._begin.expiring:
                expiry = Operation(Request("leaseRevoke", lease_revoke=Lease(lease)), 0, Answer(), NEVER, SERVER)
                if (changes := self._store.compute_changes(expiry.request, None)) and changes.keys() >= wanted.keys():
                    yield expiry, changes
        operations: Iterable[Operation] = self._unknown
        if wanted:
            operations = chain(self._by_key[next(iter(wanted))], self._of_any_key)
        for operation in operations:
            if id(operation) not in self._used and operation.call <= latest_call:
                try:
                    changes = self._store.compute_changes(operation.request, None)
                except WrongResponse:
                    continue
                if changes and _matches_evidence(changes, wanted):
                    yield operation, changes

    def _get_evidence(self, revision: int) -> Mapping[str, Value | None]:
        """Return the known changes of a revision. It may have changed further keys."""
        return self._evidence.get(revision) or self._read_evidence.get(revision, {})

    def _make_unrecorded_writes(self) -> Operation:
        """Return a stand-in for one write of an unrecorded client or, in a long gap, for all up to the next evidence."""
        first = self._store.revision + 1
        last = self._ordered[self.at].answer.revision - 1
        if last - first > MANY_REVISIONS:
            last = min((known - 1 for known in chain(self._evidence, self._read_evidence) if first < known <= last), default=last)
        else:
            last = first
        return Operation(Request(OTHERS, compact=Compact(last)), 0, Answer(), NEVER)

    @cached_property
    def _read_evidence(self) -> Evidence:
        return collect_read_evidence(self._ordered)

    def _commit(self, operation: Operation, changes: Changes) -> None:
        self._store.commit(operation.request, changes)
        position = 2 * self._store.revision
        if not changes:
            position += 1
        self.taken.append(OrderedOperation(position, operation.call, operation, changes))
        if operation is self._ordered[self.at]:
            self.at += 1
        else:
            self._used.add(id(operation))


def collect_read_evidence(operations: Iterable[Operation]) -> Evidence:
    """Return the changes that reads of the latest state reveal. Reads of past revisions are checked separately."""
    found: defaultdict[int, dict[str, Value | None]] = defaultdict(dict)
    for operation in operations:
        for wanted, result in operation.iter_reads():
            if wanted.revision:
                continue
            for pair in result.pairs or ():
                if pair.value != NO_VALUE:  # else only keys may have been read
                    found[pair.mod_revision][pair.key] = pair.value
    return found


def _matches_evidence(changes: Changes, wanted: Mapping[str, Value | None]) -> bool:
    """Return whether the changes include all that are known to have happened."""
    for key, value in wanted.items():
        pair = changes.get(key)
        if key not in changes or (pair is None) != (value is None):
            return False
        if pair and value and not pair.value.is_same(value):
            return False
    return True


def check_time(ordered: Iterable[Operation]) -> None:
    """Raise Conflict if an operation had returned before one that precedes it was called."""
    latest: Operation | None = None
    for operation in ordered:
        if latest is not None and operation.end < latest.call:
            returned = operation.answer.revision
            verb = "has made" if latest.answer.revision == returned and rank(latest) == WRITES else "returns"
            reason = f"it {verb} revision {latest.answer.revision}, although an earlier operation had returned {returned}"
            raise Conflict(reason, latest, operation)
        if latest is None or operation.call > latest.call:
            latest = operation


def list_written_keys(operation: Operation) -> Iterator[str]:
    """Yield the keys that a transaction may change."""
    if not operation.request.txn:
        return
    for step in operation.request.txn.iter_steps():
        if step.put is not None and step.type == PUT:
            yield step.put.key
        elif step.delete is not None and step.type == DELETE:
            yield step.delete.key


def _deletes_range(txn: Txn | None) -> bool:
    return txn is not None and any(step.delete is not None and step.delete.end != "" for step in txn.iter_steps())


def sort_by_revision(operations: Iterable[Operation]) -> list[Operation]:
    """Sort operations by the revisions in their responses. At each revision, the write comes before the reads."""
    return sorted(operations, key=lambda operation: (operation.answer.revision, rank(operation), operation.call))


WRITES, MAY_WRITE, READS = range(3)


def rank(operation: Operation) -> int:
    """Return the position of an operation among those with the same revision.

    Revoking a lease is a write only if the lease had keys, which the response does not tell.
    """
    if operation.request.txn is None or operation.answer.txn is None:
        return READS if operation.request.lease_revoke is None else MAY_WRITE
    return WRITES if _has_written(operation.request.txn, operation.answer.txn) else READS


def _has_written(txn: Txn, response: TxnAnswer) -> bool:
    steps = txn.operations_on_failure if response.failure else txn.operations_on_success
    for step, result in zip(steps or (), response.results or (), strict=False):
        if step.type == PUT or result.deleted or (step.txn and result.txn and _has_written(step.txn, result.txn)):
            return True
    return False
