"""The sequential specification of etcd against which linearizability is checked.

It is a single in-memory store with revisions, transactions, ranges and leases. order.py replays the operations of a history on
it, one at a time. Instead of producing a response, the store compares the recorded one with its state, and raises
`WrongResponse` with a reason for the user. It shares no code with the reference in impl/store.
"""

from bisect import bisect_left, insort
from collections import defaultdict
from collections.abc import Iterable, Iterator, Sequence

from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    DELETE,
    NO_COUNT,
    NO_VALUE,
    NO_VERSION,
    OMITTED_LEASE,
    OTHERS,
    PUT,
    Answer,
    Delete,
    Page,
    Pair,
    Put,
    Range,
    Request,
    Result,
    Txn,
    TxnAnswer,
    Value,
)

Changes = dict[str, Pair | None]
"""What a request changes: the new pair of each key, or None where it is deleted."""

OTHER_STATE = "other_state"
"""The kind of a response with other keys, or with other changes of them. Any other kind names one wrong field."""
WRONG_COUNT = "wrong count"
WRONG_MORE = "wrong more"


class WrongResponse(Exception):
    """No correct store gives this response in this state. `revision` is that of the change that excludes it, if one does."""

    def __init__(self, reason: str, revision: int = 0, kind: str = OTHER_STATE) -> None:
        super().__init__(reason)
        self.revision = revision
        self.kind = kind


class Store:
    """The state after some requests. `changes` computes what a request does, `commit` does it."""

    def __init__(self, revision: int = 1, pairs: Iterable[Pair] = (), leases: Iterable[int] = ()) -> None:
        self.revision = revision
        self.pairs = {pair.key: pair for pair in pairs}
        self.leases = set(leases)
        self._ended: set[int] = set()
        self._leased: defaultdict[int, set[str]] = defaultdict(set)
        for pair in self.pairs.values():
            if pair.lease:
                self._leased[pair.lease].add(pair.key)
        self._known = {*self.pairs}
        self._keys = sorted(self.pairs)
        """All keys that there ever were, in order."""

    def copy(self) -> Store:
        """Return an independent store with the same keys and leases."""
        return Store(self.revision, self.pairs.values(), self.leases)

    def compute_changes(self, request: Request, response: Answer | None) -> Changes:
        """Return what a request would change, and check its response unless that is None. Raises WrongResponse."""
        if request.txn is not None:
            changes: Changes = {}
            self._run(request.txn, None if response is None else response.txn, changes)
            return changes
        if request.lease_revoke is not None:
            return dict.fromkeys(self._leased.get(request.lease_revoke.lease_id, ()))
        if request.range is not None and response is not None and response.range is not None and not request.range.revision:
            self._check_read(request.range, response.range, {})
        return {}

    def commit(self, request: Request, changes: Changes) -> None:
        """Apply a request with the changes that were computed for it."""
        if request.lease_grant is not None:
            self._move(request.lease_grant.lease_id, self.leases, self._ended)
        elif request.lease_revoke is not None:
            self._move(request.lease_revoke.lease_id, self._ended, self.leases)
        if request.type == OTHERS and request.compact is not None:
            self.revision = request.compact.revision
        elif changes:
            self.revision += 1
        for key, pair in changes.items():
            before = self.pairs.get(key)
            if before is not None and before.lease:
                self._leased[before.lease].discard(key)
            if pair is None:
                self.pairs.pop(key, None)
                continue
            if before is None and key not in self._known:
                self._known.add(key)
                insort(self._keys, key)
            self.pairs[key] = pair
            if pair.lease:
                self._leased[pair.lease].add(key)

    @staticmethod
    def _move(lease: int, to: set[int], other: set[int]) -> None:
        """Grant or revoke a lease. Both may return the same revision, so the revocation may come first and cancel the grant."""
        if lease in other:
            other.remove(lease)
        else:
            to.add(lease)

    # ---- transactions

    def _run(self, txn: Txn, response: TxnAnswer | None, changes: Changes) -> None:
        """Add the changes of a transaction to those that an outer one has made."""
        failed = None
        for condition in txn.conditions or ():
            if not condition.holds(self.pairs.get(condition.key)):  # also in a nested transaction: the state before the outer one
                failed = condition
                break
        if response is not None and response.failure != (failed is not None):
            raise WrongResponse(
                f"the condition on {failed.key} does not hold" if failed else "all conditions of the transaction hold"
            )
        steps = (txn.operations_on_success if failed is None else txn.operations_on_failure) or ()
        results: Sequence[Result | None] = [None] * len(steps)
        if response is not None:
            results = response.results or ()
            if len(results) != len(steps):
                raise WrongResponse(f"the transaction has {len(steps)} operations, the response {len(results)}")
        for step, result in zip(steps, results, strict=True):
            if step.put is not None and step.type == PUT:
                self._put(step.put, result, changes)
            elif step.delete is not None and step.type == DELETE:
                self._delete(step.delete, result, changes)
            elif step.txn is not None:
                self._run(step.txn, None if result is None else result.txn, changes)
            elif step.range is not None and result is not None and not step.range.revision:
                self._check_read(step.range, result, changes)

    def _put(self, put: Put, result: Result | None, changes: Changes) -> None:
        if put.lease_id and put.lease_id not in self.leases:
            raise WrongResponse(f"the lease {put.lease_id} of {put.key} does not exist")
        before = self._get_pair(put.key, changes)
        changes[put.key] = make_next_pair(before, put.key, put.value, self.revision + 1, put.lease_id)
        if result is not None and result.previous is not None:
            _compare([before] if before else [], result.previous)

    def _delete(self, delete: Delete, result: Result | None, changes: Changes) -> None:
        before = self._get_range(delete.key, delete.end, changes)
        if result is not None:
            if result.deleted != len(before):
                raise WrongResponse(f"{result.deleted} keys are deleted, but {_join_keys(before) or 'none'} existed")
            if result.previous is not None:
                _compare(before, result.previous)
        changes.update(dict.fromkeys(pair.key for pair in before))

    # ---- reads

    def _get_pair(self, key: str, changes: Changes) -> Pair | None:
        return changes[key] if key in changes else self.pairs.get(key)

    def _get_range(self, start: str, end: str, changes: Changes) -> list[Pair]:
        if not end:
            found = [self._get_pair(start, changes)]
        else:
            last = len(self._keys) if end == ALL else bisect_left(self._keys, end)
            keys = self._keys[bisect_left(self._keys, start) : last]
            if changes:
                new = {key for key in changes if start <= key and (key < end or end == ALL)}
                keys = sorted(new.union(keys))
            found = [self._get_pair(key, changes) for key in keys]
        return [pair for pair in found if pair is not None]

    def _check_read(self, wanted: Range, result: Result, changes: Changes) -> None:
        returned = result.pairs or ()
        # This is a fast path for by far the most frequent response, that with one existing key.
        if not wanted.end and len(returned) == result.count == 1 and wanted.arranged is None:
            pair = self._get_pair(wanted.start, changes)
            if (
                pair is not None
                and pair.key == returned[0].key
                and not compare_pairs(pair, returned[0], keys_only=wanted.keys_only)
            ):
                return
        compare_read(wanted, self._get_range(wanted.start, wanted.end, changes), result)


def make_next_pair(before: Pair | None, key: str, value: Value | None, revision: int, lease: int = 0) -> Pair | None:
    """Return the pair of a key after a write. A value of None deletes the key."""
    if value is None:
        return None
    if before is None:
        return Pair(key, value, revision, 1, revision, lease)
    return Pair(key, value, revision, before.version + 1, before.created, lease)


def compare_read(wanted: Range, pairs: list[Pair], result: Result) -> None:
    """Compare the response to a read with the pairs in its range. Raises WrongResponse."""
    for wrong in find_read_differences(wanted, pairs, result):
        raise wrong


def find_read_differences(wanted: Range, pairs: list[Pair], result: Result) -> Iterator[WrongResponse]:
    """Yield all that is wrong with the response to a read, given the pairs in its range."""
    if result.count not in (len(pairs), NO_COUNT):
        yield WrongResponse(f"{result.count} keys are counted, but {_join_keys(pairs) or 'none'} existed", kind=WRONG_COUNT)
    if wanted.arranged is not None:
        pairs = wanted.arranged(pairs, result.pairs or ())
    if isinstance(result, Page) and result.more != (0 < wanted.limit < len(pairs) and not wanted.count_only):
        reason = f"`more` is {str(result.more).lower()}, but {len(pairs)} keys matched, and the limit is {wanted.limit}"
        yield WrongResponse(reason, kind=WRONG_MORE)
    if wanted.limit > 0:
        pairs = pairs[: wanted.limit]
    yield from _find_differences([] if wanted.count_only else pairs, result.pairs or (), keys_only=wanted.keys_only)


def _compare(expected: Sequence[Pair], got: Sequence[Pair]) -> None:
    for wrong in _find_differences(expected, got):
        raise wrong


def _find_differences(expected: Sequence[Pair], got: Sequence[Pair], *, keys_only: bool = False) -> Iterator[WrongResponse]:
    if len(expected) != len(got) or any(pair.key != returned.key for pair, returned in zip(expected, got, strict=True)):
        yield WrongResponse(f"{_join_keys(got) or 'no key'} is returned, but {_join_keys(expected) or 'none'} existed")
        by_key = {pair.key: pair for pair in got}
        expected = [pair for pair in expected if pair.key in by_key]
        got = [by_key[pair.key] for pair in expected]
    for pair, returned in zip(expected, got, strict=True):
        if reasons := compare_pairs(pair, returned, keys_only=keys_only):
            yield from (WrongResponse(reason, pair.mod_revision, kind) for kind, reason in reasons.items())


def describe_difference(pair: Pair | None, shown: Pair | None, *, keys_only: bool = False) -> str:
    """Return why a response cannot contain `shown` if the store has `pair`, or "" if it can. None is an absent key."""
    return next(iter(compare_pairs(pair, shown, keys_only=keys_only).values()), "")


def compare_pairs(pair: Pair | None, shown: Pair | None, *, keys_only: bool = False) -> dict[str, str]:
    """Return each reason why a response cannot contain `shown` if the store has `pair`, by its kind."""
    if pair is None:
        return {} if shown is None else {OTHER_STATE: f"{shown.key} is returned, but it does not exist"}
    if shown is None:
        return {OTHER_STATE: f"{pair.key} is not returned, but it exists"}
    value = NO_VALUE if keys_only else pair.value
    # Some formats record neither the creation revision nor the lease.
    has_origin = shown.created and pair.created
    if (
        shown.mod_revision == pair.mod_revision
        and shown.version in (pair.version, NO_VERSION)
        and (shown.value == value or shown.value.is_same(value))
        and not (has_origin and not shown.has_origin_of(pair))
    ):
        return {}
    last = f"the last change of {pair.key} was at revision {pair.mod_revision}"
    if shown.mod_revision != pair.mod_revision:
        return {OTHER_STATE: f"{pair.key} is returned as changed at revision {shown.mod_revision}, but {last}"}
    reasons = {}
    if shown.version not in (pair.version, NO_VERSION):
        reasons["wrong version"] = (
            f"{pair.key} is returned in version {shown.version}, but {last}, which made version {pair.version}"
        )
    if not shown.value.is_same(value):
        reasons["wrong value"] = f"{pair.key} is returned with the value {shown.value}, but {last}, which wrote {pair.value}"
    if has_origin and shown.created != pair.created:
        reasons["wrong create_revision"] = _describe_origin(pair, shown)
    if has_origin and shown.lease not in (pair.lease, OMITTED_LEASE):
        reasons["wrong lease"] = _describe_origin(pair, shown)
    return reasons


def _describe_origin(pair: Pair, shown: Pair) -> str:
    if shown.lease == OMITTED_LEASE:
        return f"{pair.key} has creation revision {shown.created}, not {pair.created}"
    return f"{pair.key} has creation revision {shown.created} and lease {shown.lease}, not {pair.created} and {pair.lease}"


def _join_keys(pairs: Iterable[Pair]) -> str:
    return ", ".join(pair.key for pair in pairs)
