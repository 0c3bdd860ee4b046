"""Translates the operations of a history into steps of `mvcc`.

Each response is taken at its word. Its header says whether it has made a revision, each pair names the record that was read, and
a key that is missing is read as absent. What the specification lacks, such as the order of pairs, only becomes a gap.
"""

from collections import defaultdict
from collections.abc import Sequence
from typing import Any, NoReturn
from zlib import crc32

from kubeproof.conformance.run.limits import Limits
from kubeproof.conformance.run.results.gaps import Gap, GapKind
from kubeproof.conformance.systems.etcd.histories.operations import (
    ALL,
    FUTURE,
    NEVER,
    NO_COUNT,
    NO_VALUE,
    NO_VERSION,
    OMITTED_LEASE,
    PUT,
    Condition,
    Delete,
    Operation,
    Page,
    Pair,
    Put,
    Range,
    Result,
    Txn,
    TxnAnswer,
    Value,
)
from kubeproof.conformance.systems.etcd.histories.recording import Recording
from kubeproof.conformance.systems.etcd.histories.store import Changes, make_next_pair
from kubeproof.conformance.systems.etcd.histories.watching import Event as WatchEvent
from kubeproof.conformance.systems.etcd.histories.watching import FullEvent, Response
from kubeproof.conformance.systems.etcd.translation.answers import KeepingPut
from kubeproof.conformance.systems.etcd.translation.compares import get_expected_revision, get_range_end
from kubeproof.conformance.systems.etcd.translation.ordering import Entry, order_operations
from kubeproof.conformance.systems.etcd.translation.records import Record, Records
from kubeproof.conformance.systems.etcd.translation.unanswered import Unanswered, Undetermined
from kubeproof.conformance.validation.events import NOTHING, Event, Header, Named, Wording

OTHER_KEY = "(a key of other clients)"
UNWRITTEN_KEY = "(a key that was never written)"
VALUE_LENGTH_MAX = 40
UNRECORDED_REVISIONS_MAX = 100_000
NOT_MODELLED = "the specification does not model that: check it without --spec"
WORDING = Wording(
    values={
        "current_revision": "the store is at revision {value}",
        "compact_revision": "the oldest revision that the store keeps is {value}",
    },
    guards={
        "changes_nothing": "the transaction changes a key",
        "changes_something": "the transaction changes no key",
        "once_in_transaction": "the transaction has already changed that key",
    },
)


class _Stop(Exception):
    """The revisions that follow are not determined."""


class Transactions:
    """The steps of one history. `stop` says why they end before it does."""

    def __init__(self, recording: Recording, limits: Limits) -> None:
        self.records = Records(recording.begin.revision)
        self.current = recording.begin.revision
        self.compactions: list[Entry] = []
        self.gaps: dict[str, Gap] = {}
        """The first gap of each kind."""
        self.stop: Gap | None = None
        self.inferred = 0
        """The number of revisions that have no response."""
        self.changed_twice: dict[int, tuple[str, int | None]] = {}
        """The revisions that change a key twice, with the places of their transactions."""
        self._recording = recording
        self._may_change_twice = False
        self._steps: list[Event] = []
        self._deferred: list[Event] = []
        """Reads of what the current transaction has written, which the specification allows only after its end."""
        self._place: tuple[str, int | None] = ("", None)
        self._label = ""
        self._compacted = self._writing = self.current
        self._leased: defaultdict[int, dict[str, None]] = defaultdict(dict)
        self._unanswered = Unanswered(recording, self.records)
        self._revocations: defaultdict[int, list[Operation]] = defaultdict(list)
        for operation in recording.operations:
            if operation.request.lease_revoke and operation.end != NEVER:
                self._revocations[operation.answer.revision].append(operation)
        self._delivered: defaultdict[int, list[tuple[Response, WatchEvent]]] = defaultdict(list)
        responses = [response for watch in recording.watches for response in watch.responses or ()]
        for response in responses:
            for event in response.events or ():
                self._delivered[event.revision].append((response, event))
        try:
            for entry in order_operations(recording):
                limits.check()
                self._take(entry)
            if last := max(responses, key=lambda response: response.revision, default=None):
                self._locate(last, "watch")
                self._catch_up(last.revision, NEVER - 1)
        except _Stop:
            pass

    def make_log(self) -> list[Header | Event]:
        """Return the steps with their header, or nothing without a step."""
        if not self._steps:
            return []
        # Only named integers exist, so one that is missing would make a later one the next.
        versions = max((record.pair.version for _, record in self.records if record.pair), default=0)
        sorts = {
            "revision": range(self.records.first, self.current + 2),
            "version": range(1, versions + 2),
            "key": [repr(UNWRITTEN_KEY)],
            "value": ["''"],
        }
        initial = {"revision_0": self.records.first, "version_1": 1, "tombstone": [], "create_revision": []}
        return [Header(self._steps[0].file, None, sorts, initial, wording=WORDING), *self._steps]

    # ---- operations

    def _take(self, entry: Entry) -> None:
        operation = entry.operation
        request = operation.request
        self._locate(operation, request.type)
        self._catch_up(entry.revision - entry.creates_revision, operation.end)
        self._locate(operation, request.type)
        if operation.answer.client_error:
            self._refuse(operation)
            return
        if entry.past_read:
            self._read_range(*entry.past_read, entry.past_read[0].revision)
            return
        revision = operation.answer.revision
        if request.txn:
            self._may_change_twice = _escapes_duplicate_check(request.txn)
            self._begin(revision)
            self._run(request.txn, operation.answer.txn)
            self._end(revision)
        elif request.lease_revoke:
            self._write(revision, self._list_revoked(operation))
        elif request.compact:
            self._compact(entry, request.compact.revision)
        self._locate(operation, request.type)
        if revision > 0:
            state = {"current_revision": self._clamp(revision)}
            self._add(None if entry.is_stale else "tell_revision", f"the response has revision {revision}", state)
        if request.range and operation.answer.range and request.range.revision <= 0:
            self._read_range(request.range, operation.answer.range, self.current)

    def _catch_up(self, revision: int, time: int) -> None:
        """Make the revisions that no response claims as its own. If nothing can have, the next step is rejected."""
        place = self._place
        while self.current < revision:
            following = self.current + 1
            revocations = (op for op in self._revocations.get(following, ()) if op.call <= time)
            if revocation := next((op for op in revocations if self._list_revoked(op)), None):
                self._locate(revocation, revocation.request.type)
                self._write(following, self._list_revoked(revocation))
                continue
            self._place = place
            self._label = f"revision {following}, which has no response"
            try:
                changes = self._unanswered.find_changes(following, time)
            except Undetermined:
                self._end_early(f"no response, watch or log says what revision {following} has changed")
            if changes is None:
                return
            if revision - following > UNRECORDED_REVISIONS_MAX:
                self._end_early(f"the {revision - self.current:,} revisions before have no response")
            self.inferred += 1
            self._write(following, changes or {OTHER_KEY: Pair()})

    def _list_revoked(self, revocation: Operation) -> Changes:
        assert revocation.request.lease_revoke is not None
        return dict.fromkeys(self._leased[revocation.request.lease_revoke.lease_id])

    def _compact(self, entry: Entry, revision: int) -> None:
        says = f"the store is compacted to revision {revision}"
        if revision <= self.records.first:  # etcd accepts that until its first compaction, and removes nothing.
            self._add(None, says, {"compact_revision": self.records.first})
            return
        self._add("compact", says, r=revision)
        self._compacted = revision
        self.compactions.append(entry)

    def _refuse(self, operation: Operation) -> None:
        """Claim the nearest state in which the error is right for one of the revisions in the request."""
        request = operation.request
        ranges = [step.range for step in request.txn.iter_steps()] if request.txn else [request.range]
        revisions = [wanted.revision or self.current for wanted in ranges if wanted]
        asked = " and ".join(map(str, [request.compact.revision] if request.compact else revisions))
        says = f"the request for revision {asked} fails with {operation.answer.client_error!r}"
        if not revisions and not request.compact:
            self._add_gap("error", "a request that reads nothing fails for its revision", NOT_MODELLED)
        elif operation.answer.client_error == FUTURE:
            highest = request.compact.revision if request.compact else max(revisions)
            self._add(None, says, {"current_revision": self._clamp(min(self.current, highest - 1))})
        else:
            lowest = request.compact.revision if request.compact else min(revisions) + 1
            self._add(None, says, {"compact_revision": max(self._compacted, lowest)})

    # ---- transactions

    def _begin(self, revision: int) -> None:
        self._writing = self.current + 1 if revision == self.current else self._clamp(revision)
        self._add("txn_begin", f"the response has revision {revision}", r=self._writing)
        if self._writing != self.current + 1:
            self._end_early(f"revision {revision} does not follow {self.current}, which --spec mvcc rejects", GapKind.UNSETTLED)

    def _end(self, revision: int) -> None:
        has_written = revision != self.current
        if has_written:
            self._add("txn_end", f"the store advances to revision {revision}", r=self._writing)
        else:
            self._add("txn_end_unchanged", f"the store stays at revision {revision}", r=self._writing)
        self.current = self._writing = revision
        self._steps += self._deferred
        self._deferred.clear()
        if has_written:
            self._read_events()

    def _write(self, revision: int, changes: Changes) -> None:
        self._begin(revision)
        for key, pair in changes.items():
            if pair:
                self._put(Put(key, pair.value, pair.lease), None)
            else:
                self._delete_pair(self._find_pair(key), has_value=False)
        self._end(revision)

    def _run(self, txn: Txn, answer: TxnAnswer | None) -> None:
        succeeded = self._compare_all(txn.conditions or (), None if answer is None else not answer.failure)
        steps = (txn.operations_on_success if succeeded else txn.operations_on_failure) or ()
        results: Sequence[Result | None] = (answer and answer.results) or ()
        if len(results) != len(steps):
            self._add_gap("results", "a response lacks the results of its branch", NOT_MODELLED)
            results = [None] * len(steps)
        for step, result in zip(steps, results, strict=True):
            if step.txn:
                self._run(step.txn, result.txn if result else None)
            elif step.put and step.type == PUT:
                self._put(step.put, result)
            elif step.delete:
                self._delete(step.delete, result)
            elif step.range and result and step.range.revision <= 0:
                self._read_range(step.range, result, self._writing)

    def _compare_all(self, conditions: Sequence[Condition], succeeded: bool | None) -> bool:
        """Compare the records that give the outcome in the response, and return it."""
        compared = [(condition, key) for condition in conditions for key in self._list_compared(condition)]
        failing = [(condition, key) for condition, key in compared if not self._holds(condition, key)]
        if succeeded is None:
            succeeded = not failing
        if not succeeded and not compared:
            self._add_gap("failure", "a transaction without a condition fails", NOT_MODELLED)
        for condition, key in compared if succeeded else (failing or compared)[:1]:
            self._compare(condition, key, outcome=succeeded)
        return succeeded

    def _list_compared(self, condition: Condition) -> list[str]:
        pairs = self.records.list_pairs(condition.key, get_range_end(condition), self.current)
        if not pairs and self.records.find(condition.key, self.current).pair:  # The range ends before its start.
            return [UNWRITTEN_KEY]
        return [pair.key for pair in pairs] or [condition.key]

    def _holds(self, condition: Condition, key: str) -> bool:
        return condition.holds(self.records.find(key, self.current).pair)

    def _compare(self, condition: Condition, key: str, *, outcome: bool) -> None:
        record = self.records.find(key, self.current)
        revision = record.changed_at
        exists = record.pair is not None
        objection = ""
        if self._holds(condition, key) != outcome:  # The response needs another record than the last one.
            objection = f"it must {'fail' if outcome else 'succeed'}, since the store has {_word_pair(record.pair)}"
            exists = condition.holds(None) != outcome
            if exists:
                revision = self._clamp((outcome and get_expected_revision(condition)) or self._writing)
        says = f"a compare of key {key!r} {'succeeds' if outcome else 'fails'}"
        action = "txn_compare" if exists else "txn_compare_absent"
        self._add(action, says, NOTHING, objection, k=record.name, p=revision, r=self._writing)

    def _put(self, put: Put, result: Result | None) -> None:
        key = put.key
        before = self.records.find(key, self._writing)
        if before.revision == self._writing:
            is_recreated = self._may_change_twice and not before.pair
            before = self._rename(key) if is_recreated else self.records.find(key, self.current)
        value = put.value
        lease = put.lease_id
        shown = before.pair
        if isinstance(put, KeepingPut) and (put.keeps_value or put.keeps_lease):
            shown = before.pair or Pair(key, mod_revision=before.changed_at, version=1)
            value = shown.value if put.keeps_value else value
            lease = shown.lease if put.keeps_lease else lease
        says = f"a put sets key {key!r} to {_name_value(value, lease)} at revision {self._writing}"
        objection = ""
        if result and result.previous is not None:
            shown = next(iter(result.previous), None)
            says += f", and returns as its previous state {_word_pair(shown)}" if shown else ", and returns no previous value"
            objection = _word_difference(shown, before.pair)
        elif shown and not before.pair:
            objection = "it keeps the value or the lease of a key that does not exist"
        args: dict[str, Any] = {"k": before.name, "v": _name_value(value, lease), "r": self._writing}
        if shown is None:
            self._add("txn_put_new", says, NOTHING, objection, p=before.changed_at, **args)
        else:
            if shown.key != key:
                self._add_gap("previous", "a put returns another key", NOT_MODELLED)
            revision = self._clamp(shown.mod_revision)
            state = {"value": {revision: {before.name: self._name_shown(shown, has_value=True)}}} if before.pair else NOTHING
            version = max(shown.version + 1, 1)
            self._add("txn_put", says, state, objection, p=revision, c=self._clamp(shown.created), w=version, **args)
        pair = make_next_pair(before.pair, key, value, self._writing, lease)
        self._store(key, Record(self._writing, pair, before.name, self._writing))

    def _delete(self, delete: Delete, result: Result | None) -> None:
        existing = self.records.list_pairs(delete.key, delete.end, self._writing)
        shown = existing
        if result and result.previous is not None:
            shown = result.previous
            if len(shown) != result.deleted or not {pair.key for pair in shown} <= {
                *self.records.list_keys(delete.key, delete.end)
            }:
                self._add_gap("previous", "a deletion returns other keys than it counts", NOT_MODELLED)
        elif result:
            shown = existing[: max(result.deleted, 0)]
            if result.deleted > len(existing):
                self._delete_pair(self._find_pair(self._find_absent(delete.key, delete.end, self._writing)), has_value=False)
        deleted = {pair.key for pair in shown}
        for pair in existing:
            if pair.key not in deleted:
                self._read_absent(pair.key, self._writing)
        for pair in shown:
            self._delete_pair(pair, has_value=True)

    def _delete_pair(self, shown: Pair, *, has_value: bool) -> None:
        before = self.records.find(shown.key, self._writing)
        if before.revision == self._writing and before.pair and self._may_change_twice:
            self._store(shown.key, self._rename(shown.key))
            return
        state = self._describe(before.name, shown, has_value=True) if has_value and before.pair else NOTHING
        says = f"key {shown.key!r} is deleted at revision {self._writing}"
        if has_value:
            says += f", with {_word_pair(shown)}"
        objection = _word_difference(shown, before.pair, has_value=has_value)
        self._add("txn_delete", says, state, objection, k=before.name, p=self._clamp(shown.mod_revision), r=self._writing)
        self._store(shown.key, Record(self._writing, None, before.name, self._writing))

    def _rename(self, key: str) -> Record:
        """Return the record of a new key of the specification, which takes over from one that this revision has changed."""
        self.changed_twice[self._writing] = self._place
        return Record(self._writing, None, f"{key!r} (change {self.records.count(key) + 1})", self.records.first)

    def _store(self, key: str, record: Record) -> None:
        if before := self.records.find(key, self._writing).pair:
            self._leased[before.lease].pop(key, None)
        if record.pair and record.pair.lease:
            self._leased[record.pair.lease][key] = None
        self.records.add(key, record)

    # ---- reads

    def _read_range(self, wanted: Range, result: Result, revision: int) -> None:
        existing = self.records.list_pairs(wanted.start, wanted.end, revision)
        expected = wanted.arranged(existing, result.pairs or ()) if wanted.arranged else existing
        is_cut = 0 < wanted.limit < len(expected) and not wanted.count_only
        expected = [] if wanted.count_only else expected[: wanted.limit if is_cut else None]
        shown = result.pairs or []
        returned = {pair.key for pair in shown}
        for pair in shown:
            self._read_pair(pair, revision, has_value=not wanted.keys_only or pair.value != NO_VALUE)
        missing = [] if is_cut and len(shown) >= len(expected) else [pair.key for pair in expected if pair.key not in returned]
        if result.count != NO_COUNT and result.count < len(existing) and not missing:
            missing = [existing[-1].key]
        if result.count > len(returned.union(pair.key for pair in existing)):
            absent = self._find_absent(wanted.start, wanted.end, revision)
            self._read_pair(self._find_pair(absent, revision), revision, has_value=False)
        for key in self.records.list_keys(wanted.start, wanted.end):
            if key not in returned and (key in missing or self.records.find(key, revision).pair is None):
                self._read_absent(key, revision)
        if returned.isdisjoint(missing):
            claimed = [pair.key for pair in expected if pair.key not in missing]
            known = [pair.key for pair in shown if self.records.find(pair.key, revision).pair]
            if claimed == known and not (isinstance(result, Page) and result.more != is_cut):
                return
        self._add_gap("range", "a read does not sort, limit, filter or count its keys as requested", NOT_MODELLED)

    def _read_events(self) -> None:
        """Read what watches have delivered of the current revision, each content once."""
        seen: set[tuple[Pair | None, ...]] = set()
        for response, event in self._delivered.get(self.current, ()):
            pair, previous = _list_pairs(event)
            if (Pair(event.key), pair, previous) in seen or self.records.is_changed_twice(event.key, self.current):
                continue
            seen.add((Pair(event.key), pair, previous))
            self._locate(response, "watch event")
            if pair:
                self._read_pair(pair, self.current, has_value=True)
            else:
                self._read_absent(event.key, self.current)
            if previous:
                self._read_pair(previous, self.current - 1, has_value=True)

    def _read_pair(self, shown: Pair, revision: int, *, has_value: bool) -> None:
        record = self.records.find(shown.key, revision)
        # Without a record of that revision there is nothing to compare, and a guard rejects the step.
        is_recorded = self.records.find(shown.key, shown.mod_revision).pair and shown.mod_revision == record.changed_at
        state = self._describe(record.name, shown, has_value=has_value) if is_recorded else NOTHING
        says = f"the response has key {shown.key!r} at revision {revision}"
        if has_value:
            says += f", with {_word_pair(shown)}"
        objection = _word_difference(shown, record.pair, has_value=has_value)
        self._add_read("read", record, revision, self._clamp(shown.mod_revision), state, says=says, objection=objection)

    def _read_absent(self, key: str, revision: int) -> None:
        record = self.records.find(key, revision)
        says = f"the response lacks key {key!r} at revision {revision}"
        objection = _word_difference(None, record.pair)
        self._add_read("read_nothing", record, revision, record.changed_at, NOTHING, says=says, objection=objection)

    def _add_read(
        self, action: str, record: Record, revision: int, found: int, state: Named, *, says: str, objection: str
    ) -> None:
        steps = self._steps
        if not self._compacted <= revision <= self._writing:  # The store has no state at that revision.
            objection = ""
        if revision == self._writing > self.current:
            if record.revision == revision:
                steps = self._deferred
            else:
                revision = self.current
        args = {"r": revision, "k": record.name, "p": found}
        steps.append(Event(*self._place, action, args, state, label=self._label, says=says, objection=objection))

    # ---- values and steps

    def _find_absent(self, start: str, end: str, revision: int) -> str:
        """Return a key for a response that counts more keys in a range than exist."""
        keys = self.records.list_keys(start, end)
        return next((key for key in keys if not self.records.find(key, revision).pair), UNWRITTEN_KEY)

    def _find_pair(self, key: str, revision: int | None = None) -> Pair:
        """Return the pair for a response that says no more than that the key exists."""
        return Pair(key, mod_revision=self.records.find(key, revision or self.current).changed_at, version=NO_VERSION)

    def _describe(self, name: str, shown: Pair, *, has_value: bool) -> Named:
        """Return the contents of a record, as a response has them."""
        revision = self._clamp(shown.mod_revision)
        state: dict[str, Any] = {"value": {revision: {name: self._name_shown(shown, has_value=has_value)}}}
        if shown.version > 0:
            state["version"] = {revision: {name: shown.version}}
        elif shown.version != NO_VERSION:
            self._add_gap("version", f"a key has the version {shown.version}", NOT_MODELLED)
        if shown.created:
            state["create_revision"] = {revision: {name: {self._clamp(shown.created): True}}}
        return state

    def _name_shown(self, shown: Pair, *, has_value: bool) -> str:
        """Name the value and the lease in a response. What it omits, or has as a hash, is taken from the record."""
        written = self.records.find(shown.key, shown.mod_revision).pair or shown
        value = shown.value if has_value and not shown.value.is_same(written.value) else written.value
        return _name_value(value, shown.lease if shown.created and shown.lease != OMITTED_LEASE else written.lease)

    def _clamp(self, revision: int) -> int:
        """The specification's first revision also stands for none."""
        return max(revision, self.records.first)

    def _locate(self, item: Operation | Response, label: str) -> None:
        self._place = self._recording.place(item)
        self._label = label

    def _add(self, action: str | None, says: str, state: Named = NOTHING, objection: str = "", **args: Any) -> None:
        event = Event(*self._place, action, args, state, label=self._label, step=bool(action), says=says, objection=objection)
        self._steps.append(event)

    def _add_gap(self, topic: str, what: str, why: str) -> None:
        file, line = self._place
        self.gaps.setdefault(topic, Gap(GapKind.UNSETTLED, f"{file}:{line}: {what}, and {why}", place=self._place))

    def _end_early(self, why: str, kind: GapKind = GapKind.UNREAD) -> NoReturn:
        file, line = self._place
        self.stop = Gap(kind, f"{file}:{line}: {why}; to check the rest, omit --spec", place=self._place)
        raise _Stop


def _escapes_duplicate_check(txn: Txn) -> bool:
    """etcd overlooks that a key is put and deleted in nested transactions (etcd#16380), or in a range to the end (etcd#22445)."""
    steps = [*(txn.operations_on_success or ()), *(txn.operations_on_failure or ())]
    return any(step.txn or (step.delete and step.delete.end == ALL) for step in steps)


def _list_pairs(event: WatchEvent) -> tuple[Pair | None, Pair | None]:
    """Return the pair that an event has written, and the previous one, if it has them."""
    if isinstance(event, FullEvent):
        return event.pair if event.type == PUT else None, event.previous
    before = event.prev_value
    previous = Pair(event.key, before.value, before.mod_revision, before.version) if before else None
    return Pair(event.key, event.value, event.revision, NO_VERSION) if event.type == PUT else None, previous


def _word_pair(pair: Pair | None) -> str:
    """Return the state of a key, as far as it is known."""
    if pair is None:
        return "no such key"
    numbers = {"mod revision": pair.mod_revision, "create revision": pair.created, "version": pair.version}
    known = ", ".join(f"{name} {number}" for name, number in numbers.items() if number > 0)
    return f"the value {_name_value(pair.value, 0 if pair.lease == OMITTED_LEASE else pair.lease)} ({known})"


def _word_difference(shown: Pair | None, stored: Pair | None, *, has_value: bool = True) -> str:
    """Return what the store has, if a response has something else."""
    if shown and stored:
        is_same = shown.mod_revision == stored.mod_revision and shown.version in (NO_VERSION, stored.version)
        if shown.created:
            is_same = is_same and shown.has_origin_of(stored)
        if is_same and (not has_value or shown.value.is_same(stored.value)):
            return ""
    return f"the store has {_word_pair(stored)}" if shown or stored else ""


def _name_value(value: Value, lease: int) -> str:
    """The specification has no leases, so a key's lease counts as a part of its value."""
    name = f"#{crc32(value.value.encode())}" if len(value.value) > VALUE_LENGTH_MAX else str(value)
    return f"{name} with lease {lease}" if lease else name
