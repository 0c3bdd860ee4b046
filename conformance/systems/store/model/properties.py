"""The invariants of the explored store of etcd, and the situations that an exploration must reach.

In every state, all that can be read from a member (revisions, past contents, watch history and leases) must equal what a simple
oracle (history.py) computes from the entries that the member has applied. Each function is also called with the state of the
log's component, which it ignores.

The *witnesses* at the end guard against a vacuous pass: for example, some crash must be able to interrupt a compaction.
"""

from collections import Counter
from dataclasses import dataclass

from kubeproof.conformance.explore.system import Local, Property
from kubeproof.conformance.systems.store.model.history import History, compute_history
from kubeproof.conformance.systems.store.model.member import ALL_KEYS, NOW_MS, Member, is_compacting
from kubeproof.impl.store import Options, Server, StoreError, StorePanic, hash_kv


@dataclass(frozen=True, slots=True)
class Comparison:
    """Compares everything that can be read from a member with the history. Panics are a separate property."""

    options: Options

    def has_not_panicked(self, state: Local) -> bool:
        """The member has not panicked."""
        return not isinstance(state, Member) or not state.panic

    def has_one_change_per_key(self, state: Local) -> bool:
        """No two records of a key have the same main revision."""
        if not isinstance(state, Member):
            return True
        changes = Counter((main, record.key) for (main, _), record in state.server.written.key)
        return all(count == 1 for count in changes.values())

    def has_revision(self, state: Local) -> bool:
        """The current and the compacted revision are those of the log."""
        if not isinstance(state, Member):
            return True
        expected = _compute_expected_history(state)
        return (state.server.revision, state.server.compact_revision) == (expected.revision, expected.compact_revision)

    def has_correct_reads(self, state: Local) -> bool:
        """A read returns the contents of its revision, past ones included. Reads before the compacted revision are rejected."""
        if not isinstance(state, Member) or state.panic:
            return True
        server = self._restore_server(state)
        expected = _compute_expected_history(state)
        return all(_read(server, revision) == _predict_read(expected, revision) for revision in range(1, expected.revision + 2))

    def has_history(self, state: Local) -> bool:
        """Every change from the compacted revision on can be sent to a watcher."""
        if not isinstance(state, Member) or state.panic:
            return True
        since = max(1, state.server.compact_revision)
        try:
            return tuple(self._restore_server(state).store.records_since(since)) == _compute_expected_history(state).since(since)
        except KeyError:
            return False

    def has_leases(self, state: Local) -> bool:
        """The leases are those granted by the log, with the remaining time of its checkpoints."""
        if not isinstance(state, Member):
            return True
        return (
            tuple((lease.id, lease.ttl, lease.remaining_ttl) for lease in state.server.leases)
            == _compute_expected_history(state).leases
        )

    def agree(self, one: Local, other: Local) -> bool:
        """Members that have applied the same entries have the same revision and hash."""
        if not isinstance(one, Member) or not isinstance(other, Member) or one.applied != other.applied:
            return True
        if one.server.revision != other.server.revision:
            return False
        return hash_kv(self._restore_server(one).store) == hash_kv(self._restore_server(other).store)

    def _restore_server(self, state: Member) -> Server:
        return Server.restore(self.options, state.server, NOW_MS)


def _compute_expected_history(state: Member) -> History:
    return compute_history(state.log[: state.applied])


def _read(server: Server, revision: int) -> object:
    try:
        return server.store.range(ALL_KEYS, b"", revision).kvs
    except StoreError as error:
        return type(error).__name__
    except StorePanic as panic:
        return panic


def _predict_read(expected: History, revision: int) -> object:
    if revision > expected.revision:
        return "ErrFutureRev"
    return "ErrCompacted" if revision < expected.compact_revision else list(expected.at(revision).values())


def is_compaction_interruptible(state: Local) -> bool:
    """The member would restart in the middle of a compaction after a crash, with records already removed."""
    if not isinstance(state, Member) or not is_compacting(state.server.committed):
        return False
    return len(state.server.committed.key) < len(_compute_expected_history(state).changes) and state.is_replayed


def has_entries_to_replay(state: Local) -> bool:
    """A member has entries to replay."""
    return isinstance(state, Member) and not state.is_replayed


def has_past(state: Local) -> bool:
    """A key has an older record that can be read."""
    return isinstance(state, Member) and state.server.revision > max(2, state.server.compact_revision)


def are_compacted_differently(one: Local, other: Local) -> bool:
    """One member has removed the compacted records, another has not yet."""
    if not isinstance(one, Member) or not isinstance(other, Member) or one.applied != other.applied:
        return False
    return one.server.compact_revision > 0 and len(one.server.written.key) != len(other.server.written.key)


def make_invariants(options: Options) -> dict[str, Property]:
    """Return all invariants by id."""
    comparison = Comparison(options)
    properties = (
        Property("no_panic", "No request of a client stops a member.", comparison.has_not_panicked),
        Property("one_change_of_a_key", "A revision changes a key at most once.", comparison.has_one_change_per_key),
        Property("members_agree", "Members with the same applied index have the same revision and hash.", comparison.agree, 2),
        Property("revision_is_of_log", "The revision is that of the applied entries.", comparison.has_revision),
        Property(
            "reads_what_was_written", "A read at a revision returns the contents of that revision.", comparison.has_correct_reads
        ),
        Property("history_is_kept", "Every change from the compacted revision on is recorded.", comparison.has_history),
        Property("leases_are_of_log", "Leases are those that result from the applied entries.", comparison.has_leases),
    )
    return {invariant.id: invariant for invariant in properties}


AN_INTERRUPTED_COMPACTION = Property(
    "an_interrupted_compaction", "A crash would interrupt a compaction.", is_compaction_interruptible
)
A_REPLAY = Property("a_replay", "A restarted member has entries to replay.", has_entries_to_replay)
A_PAST = Property("a_past_revision", "A revision before the current one can be read.", has_past)
MEMBERS_APART = Property(
    "members_apart", "One member has removed records that another has yet to remove.", are_compacted_differently, 2
)
