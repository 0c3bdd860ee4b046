"""The refinement mapping from the explored store (model/) to its specification, models/mvcc.

It translates each state of a member into the specification's relations, and names the actions that each step should amount to:
applying a put, for example, is `txn_begin`, `txn_put` and `txn_end`. conformance/refinement then checks that they do.

The specification describes one store, so each member is mapped to one, with its complete state: the records in memory and on
disk come from its backend, its revisions from its server, and the changes from the independent history of its log
(model/history.py). Relations that are needed only within a step are left open: compares, and the records that the index says to
keep.
"""

from collections.abc import Iterable, Iterator, Mapping
from typing import Any

from kubeproof.conformance.explore.system import Event, Message, Model, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Facts, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.refinement.once import ContentInterner
from kubeproof.conformance.systems.store.model.history import compute_contents, compute_history, holds
from kubeproof.conformance.systems.store.model.log import PROPOSALS
from kubeproof.conformance.systems.store.model.member import (
    COMMIT,
    CRASH,
    READ,
    REMOVE,
    REPLAY,
    TELL,
    Entry,
    Member,
    MemberComponent,
)
from kubeproof.conformance.systems.store.model.menu import KEYS, VALUE
from kubeproof.conformance.systems.store.model.model import StoreSystem
from kubeproof.impl.store import Committed, KeyValue, StorePanic
from kubeproof.impl.store.backend import CONSISTENT_INDEX
from kubeproof.impl.store.records import is_tombstone
from kubeproof.impl.store.requests import (
    CompactionRequest,
    DeleteRangeRequest,
    LeaseRevokeRequest,
    PutRequest,
    Request,
    TxnRequest,
)
from kubeproof.models import mvcc as spec

REVISION_0 = 1
"""The revision of the empty store. It also stands for a missing revision in etcd."""

WRITES = (PutRequest, DeleteRangeRequest, TxnRequest, LeaseRevokeRequest)

NOTHING = Abstract(Known(), frozenset(), (), Known(), frozenset())
"""A step without effect on any member."""

Proposal = tuple[str, dict[str, Any]]
"""An action with its arguments."""
Records = Mapping[tuple[int, bytes], KeyValue]
"""The last record of each key in each main revision."""


def list_unsupported(model: Model) -> list[str]:
    """Return why a model cannot be checked, or an empty list if it can."""
    return [] if isinstance(model.system, StoreSystem) else [OtherSystems.than("store")]


def build_world(model: Model) -> World:
    """Return the universes, with a revision for each possible transaction, and one that is never reached."""
    revisions = range(REVISION_0, REVISION_0 + (model.budgets[PROPOSALS] or 0) + 2)
    return World(
        universes={spec.Key: KEYS, spec.Value: [VALUE], spec.Revision: revisions, spec.Version: revisions},
        rigid={},
        values={spec.revision_0.symbol: {(): REVISION_0}, spec.version_1.symbol: {(): 1}},
    )


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of members. The log itself has no counterpart in the specification."""
    assert isinstance(model.system, StoreSystem)
    common = build_world(model)
    mapped = Map(model.system.members)
    first = [First(mapped.known(state), frozenset()) for state in model.system.initial() if isinstance(state, Member)]
    return Reading(common, first, [step for step in taken if isinstance(step[1], Member)], mapped.abstract)


class Map:
    """Maps steps. Each state is mapped once, as many steps share it."""

    def __init__(self, members: tuple[MemberComponent, ...]) -> None:
        self.members = members
        known: ContentInterner[Known] = ContentInterner()
        self.known = known.memoize(map_member)

    def abstract(self, taken: Transition) -> Abstract:
        """Return a step in the terms of the specification. An internal step of the log has no effect on members."""
        component, before, trigger, step = taken
        after = step.state
        if not isinstance(before, Member) or not isinstance(after, Member):
            return NOTHING
        cause = trigger.body if isinstance(trigger, Message) else trigger
        assert isinstance(cause, Entry | Event)
        calls = tuple(self._list_actions(self.members[component], before, cause, after))
        return Abstract(
            self.known(before),
            frozenset(),
            tuple(Call(name, tuple(arguments.items())) for name, arguments in calls),
            self.known(after),
            _collect_claims(calls, before),
        )

    # ---- steps

    def _list_actions(self, member: MemberComponent, before: Member, cause: Entry | Event, after: Member) -> Iterator[Proposal]:
        """Yield the actions that a step should refine, in order."""
        if isinstance(cause, Entry):
            yield from _list_apply_actions(before, cause.request, after)
        elif cause.name == REPLAY.name:
            revision = compute_history(before.log[: before.applied + 1]).revision
            if revision > compute_history(before.log[: before.applied]).revision:
                yield "replay", {"r": revision}
        elif cause.name == COMMIT.name:
            yield "backend_commit", {}
        elif cause.name == REMOVE.name:
            yield from _list_removal_actions(before, after)
        elif cause.name == CRASH.name:
            yield "restart", {"r": after.server.revision}
        elif cause.name == TELL.name:
            yield "tell_revision", {}
        elif cause.name == READ:
            yield from self._list_read_actions(member, before)

    def _list_read_actions(self, member: MemberComponent, state: Member) -> Iterator[Proposal]:
        """Yield all reads that succeed. The explorer has kept only the event's name, and no read changes the state."""
        store = member.restore_server(state).store
        for revision in range(max(state.server.compact_revision, REVISION_0), state.server.revision + 1):
            for key in KEYS:
                try:
                    found = store.range(key, None, revision).kvs
                except StorePanic:
                    return
                arguments = {"r": revision, "k": key}
                if found:
                    yield "read", {**arguments, "p": found[0].mod_revision}
                else:
                    yield "read_nothing", {**arguments, "p": find_latest_revision(state, key, revision)}


# ---- states


def map_member(state: Member) -> Known:
    """Return the state of the specification that a member stands for."""
    known = Known()
    server = state.server
    expected = compute_history(state.log)
    written = index_records(server.written)
    committed = index_records(server.committed)
    changes = {(revision[0], record.key): record for revision, record in expected.changes}
    for relation, tuples in (
        (spec.record, written),
        (spec.stored_record, committed),
        (spec.changed, changes),
        (spec.writing, ()),
    ):
        known.close(relation, ())
        known.true[relation].update(tuples)
    for (revision, key), record in {**changes, **written}.items():
        map_record(known, revision, key, record)
    index = dict(server.committed.meta).get(CONSISTENT_INDEX, 0)
    for symbol, value in (
        (spec.current_revision, server.revision),
        (spec.compact_revision, max(server.compact_revision, REVISION_0)),
        (spec.applied_revision, compute_history(state.log[: state.applied]).revision),
        (spec.stored_revision, compute_history(state.log[:index]).revision),
        (spec.last_revision, expected.revision),
    ):
        known.assign(symbol, (), value)
    return known


def map_record(known: Known, revision: int, key: bytes, record: KeyValue) -> None:
    """Add the contents of a record to what is known."""
    known.set(spec.tombstone, (revision, key), is_tombstone(record))
    if not is_tombstone(record):
        known.assign(spec.value, (revision, key), record.value)
        known.assign(spec.version, (revision, key), record.version)
        known.close(spec.create_revision, (revision, key), record.create_revision)


def index_records(backend: Committed) -> Records:
    """Return the records by main revision and key."""
    return {(main, record.key): record for (main, _), record in backend.key}


def find_latest_revision(state: Member, key: bytes, revision: int) -> int:
    """Return the revision of a key's latest record up to `revision`, or REVISION_0 if there is none."""
    return max(
        (main for main, stored in index_records(state.server.written) if stored == key and main <= revision), default=REVISION_0
    )


def _list_apply_actions(before: Member, request: Request, after: Member) -> Iterator[Proposal]:
    """Yield the actions of an entry that is applied for the first time."""
    if after.panic:
        return
    if isinstance(request, CompactionRequest):
        if before.server.compact_revision < request.revision <= before.server.revision:
            yield "compact", {"r": request.revision}
    elif isinstance(request, WRITES):
        yield from _list_txn_actions(before, request, after)


def _list_txn_actions(before: Member, request: Request, after: Member) -> Iterator[Proposal]:
    """Yield the actions of a transaction, derived from the records that it has written."""
    revision = before.server.revision + 1
    yield "txn_begin", {"r": revision}
    yield from _list_compare_actions(before, request, revision)
    written = [record for (main, _), record in after.server.written.key if main == revision]
    existing = compute_contents(compute_history(before.log).changes)
    for record in written:
        arguments = {"k": record.key, "p": find_latest_revision(before, record.key, revision), "r": revision}
        if is_tombstone(record):
            yield "txn_delete", arguments
        elif record.key in existing:
            previous = existing[record.key]
            yield "txn_put", {**arguments, "v": record.value, "c": previous.create_revision, "w": previous.version + 1}
        else:
            yield "txn_put_new", {**arguments, "v": record.value}
    yield "txn_end" if written else "txn_end_unchanged", {"r": revision}


def _list_compare_actions(before: Member, request: Request, revision: int) -> Iterator[Proposal]:
    """Yield the compares of a transaction, if all of them succeed."""
    if not isinstance(request, TxnRequest) or not holds(compute_history(before.log), request):
        return
    for compare in request.compare:
        arguments = {"k": compare.key, "p": find_latest_revision(before, compare.key, revision), "r": revision}
        yield "txn_compare" if compare.mod_revision else "txn_compare_absent", arguments


def _list_removal_actions(before: Member, after: Member) -> Iterator[Proposal]:
    """Yield the actions that remove compacted records, each with the record that is kept. A full batch is committed."""
    remaining = dict(after.server.written.key)
    for revision, record in before.server.written.key:
        if revision not in remaining:
            kept_revision = find_latest_revision(before, record.key, before.server.compact_revision)
            yield "compact_index", {"k": record.key, "p": kept_revision}
            if revision[0] == kept_revision:
                yield "compact_remove_tombstone", {"k": record.key, "p": kept_revision}
            else:
                yield "compact_remove", {"r": revision[0], "k": record.key, "p": kept_revision}
    if before.server.committed != after.server.committed:
        yield "backend_commit", {}


def _collect_claims(calls: Iterable[Proposal], state: Member) -> Facts:
    """Return the facts that readers learn from these actions."""
    found = {(spec.read_found, (args["r"], args["k"], args["p"])) for name, args in calls if name == "read"}
    revision = {(spec.told_revision, (state.server.revision,)) for name, _ in calls if name == "tell_revision"}
    return frozenset(found | revision)


MVCC = RefinementMap(spec.mvcc, list_unsupported, read)
