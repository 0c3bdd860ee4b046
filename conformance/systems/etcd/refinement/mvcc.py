"""The refinement mapping from whole members of etcd (../model/) to the specification of the store, models/mvcc.

The mapping of the store alone takes a durable log for granted. Here Raft, the write-ahead log and the server have to supply it:
an entry is a new transaction once and a replay after each crash, and a response tells a revision only when the log is replayed.

The specification knows what a member has ever applied, which the member forgets in a crash. So each local state is paired with
each history that leads to it, and each such pair is checked.
"""

from collections import defaultdict, deque
from collections.abc import Iterable, Iterator
from functools import cache
from typing import Any, NamedTuple

from kubeproof.conformance.explore.system import Model, Step, Transition
from kubeproof.conformance.refinement.judge import Abstract, Call, Fact, Known, World
from kubeproof.conformance.refinement.maps import First, OtherSystems, Reading, RefinementMap
from kubeproof.conformance.systems.etcd.model.client import PUT, Answered, Applied
from kubeproof.conformance.systems.etcd.model.member import Running
from kubeproof.conformance.systems.etcd.model.model import NEVER, EtcdSystem
from kubeproof.conformance.systems.store.refinement import REVISION_0, Proposal, index_records, map_record
from kubeproof.impl.store import KeyValue
from kubeproof.impl.store.backend import CONSISTENT_INDEX
from kubeproof.impl.store.requests import RangeResponse
from kubeproof.models import mvcc as spec

CREATED = REVISION_0 + 1
"""The revision of the first put. All puts are the same, so a revision determines its record."""


class WithHistory(NamedTuple):
    """A member, and the indexes of all puts that it has ever applied."""

    state: Running
    puts: frozenset[int] = frozenset()

    def compute_revision(self, index: int) -> int:
        """Return the revision that the log has up to an index."""
        return REVISION_0 + sum(put <= index for put in self.puts)

    def __str__(self) -> str:
        return f"{self.state}; it has applied puts at {sorted(self.puts)}"


def list_unsupported(model: Model) -> list[str]:
    """Return the features of a model that this mapping does not cover."""
    if not isinstance(model.system, EtcdSystem):
        return [OtherSystems.than("etcd")]
    first, *others = model.system.members
    return ["snapshots that are sent to other members"] if others and first.options.snapshot_count != NEVER else []


def read(model: Model, taken: Iterable[Transition]) -> Reading:
    """Translate the steps of running members."""
    first = [WithHistory(state) for state in model.system.initial() if isinstance(state, Running)]
    steps: list[Any] = [*_add_histories(first, taken)]
    puts_max = max((len(step.state.puts) for *_, step in steps), default=0)
    revisions = range(REVISION_0, REVISION_0 + puts_max + 2)
    world = World(
        universes={spec.Key: [PUT.key], spec.Value: [PUT.value], spec.Revision: revisions, spec.Version: revisions},
        rigid={},
        values={spec.revision_0.symbol: {(): REVISION_0}, spec.version_1.symbol: {(): 1}},
    )
    known = cache(_map_member)

    def abstract(transition: Any) -> Abstract:
        _, before, _, step = transition
        proposals = _list_actions(before, step, has_crashed=step.state.state.boots > before.state.boots)
        calls = tuple(Call(name, tuple(arguments.items())) for name, arguments in proposals)
        return Abstract(known(before), frozenset(), calls, known(step.state), frozenset(_list_claims(step)))

    return Reading(world, [First(known(member), frozenset()) for member in first], steps, abstract)


def _add_histories(first: Iterable[WithHistory], taken: Iterable[Transition]) -> Iterator[Transition]:
    successors = defaultdict(list)
    for component, before, cause, step in taken:
        successors[component, before].append((cause, step))
    todo = [*enumerate(first)]
    visited = set(todo)
    for component, member in todo:
        for cause, step in successors[component, member.state]:
            if isinstance(step.state, Running):
                reached = WithHistory(step.state, member.puts.union(_list_puts(step)))
                yield component, member, cause, step._replace(state=reached)
                if (component, reached) not in visited:
                    visited.add((component, reached))
                    todo.append((component, reached))


def _list_puts(step: Step) -> Iterator[int]:
    """Yield the indexes of the puts that Raft hands to the server in a step."""
    for message in step.sends:
        if isinstance(message.body, Applied) and message.body.entry is not None and message.body.entry.request == PUT:
            yield message.body.index


def _get_stored_index(state: Running) -> int:
    index: int = dict(state.member.server.kv.committed.meta).get(CONSISTENT_INDEX, 0)
    return index


def _map_member(member: WithHistory) -> Known:
    known = Known()
    store = member.state.member.server.kv
    last = REVISION_0 + len(member.puts)
    changes = {
        (revision, PUT.key): KeyValue(
            key=PUT.key, value=PUT.value, create_revision=CREATED, mod_revision=revision, version=revision - REVISION_0
        )
        for revision in range(CREATED, last + 1)
    }
    written = index_records(store.written)
    for relation, tuples in (
        (spec.record, written),
        (spec.stored_record, index_records(store.committed)),
        (spec.changed, changes),
        (spec.writing, ()),
    ):
        known.close(relation, ())
        known.true[relation].update(tuples)
    for (revision, key), record in {**changes, **written}.items():
        map_record(known, revision, key, record)
    known.assign(spec.current_revision, (), store.revision)
    known.assign(spec.compact_revision, (), max(store.compact_revision, REVISION_0))
    known.assign(spec.applied_revision, (), member.compute_revision(member.state.applied))
    known.assign(spec.stored_revision, (), member.compute_revision(_get_stored_index(member.state)))
    known.assign(spec.last_revision, (), last)
    return known


def _list_actions(before: WithHistory, step: Step, *, has_crashed: bool) -> Iterator[Proposal]:
    """Yield the restart, the transactions and the reads of a step.

    A commit of the backend follows the last transaction that it has stored. A read precedes the first one that it lacks.
    """
    responses = deque(_list_responses(step))
    after = step.state
    assert isinstance(after, WithHistory)
    applied = _get_stored_index(before.state) if has_crashed else before.state.applied
    stored = REVISION_0 + len(after.state.member.server.kv.committed.key)
    if has_crashed:
        yield "restart", {"r": before.compute_revision(applied)}
    has_committed = before.state.member.server.kv.committed != after.state.member.server.kv.committed
    if has_committed and stored == before.compute_revision(applied):
        yield "backend_commit", {}
    for index in _list_puts(step):
        if index > applied:  # The server must skip an entry that the backend has.
            revision = after.compute_revision(index)
            if index in before.puts:
                yield "replay", {"r": revision}
            else:
                while responses and responses[0][0] < revision:
                    yield from _list_reads(*responses.popleft())
                yield from _list_transaction(revision)
            if revision == stored:
                yield "backend_commit", {}
    for revision, response in responses:
        yield from _list_reads(revision, response)


def _list_transaction(revision: int) -> Iterator[Proposal]:
    arguments = {"k": PUT.key, "v": PUT.value, "p": revision - 1, "r": revision}
    yield "txn_begin", {"r": revision}
    if revision == CREATED:
        yield "txn_put_new", arguments
    else:
        yield "txn_put", arguments | {"c": CREATED, "w": revision - REVISION_0}
    yield "txn_end", {"r": revision}


def _list_responses(step: Step) -> Iterator[tuple[int, RangeResponse]]:
    """Yield the responses to linearizable reads, each with the revision of its header."""
    for message in step.sends:
        if isinstance(message.body, Answered) and isinstance(response := message.body.answer, RangeResponse):
            assert response.header is not None
            yield response.header.revision, response


def _list_reads(revision: int, response: RangeResponse) -> Iterator[Proposal]:
    yield "tell_revision", {}
    if not response.kvs:
        yield "read_nothing", {"r": revision, "k": PUT.key, "p": REVISION_0}
    yield from (("read", {"r": revision, "k": found.key, "p": found.mod_revision}) for found in response.kvs)


def _list_claims(step: Step) -> Iterator[Fact]:
    return ((spec.told_revision, (revision,)) for revision, _ in _list_responses(step))


MVCC = RefinementMap(spec.mvcc, list_unsupported, read)
