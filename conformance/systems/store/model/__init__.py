"""A model for `kubeproof explore` of etcd's key-value store (impl/store): members apply one log, and crash at any point.

It checks that crashes, commits of the backend and compactions never change what clients can read. model.py assembles it from
member.py, log.py, the requests of menu.py, and properties.py. A *sync point* is a moment at which data becomes durable.

Components are `member 0`, `member 1`, ..., and the `log`. A member's state is the export of its server (`Server.export`: data
in memory, written and committed), and the log entries that it has received.

These are the events:

- `propose`, `propose_compaction`: a client's request is appended to the log (budgets `proposals` and `compactions`).
- `apply`: a member gets the next entry, and applies it.
- `backend_commit`: a sync point: all writes so far survive a crash.
- `compact_remove_batch`: a compaction removes its next records; a full batch is a sync point.
- `crash`: a member loses everything that was not committed, and restarts immediately (budget `crashes`).
- `replay`: a member applies an entry that it had received before its crash.
- `read`, `read_sorted`: a serializable read at one of the readable revisions.
- `tell_revision`: a linearizable response: the member has applied the whole log.

The expected result of a log is defined a second time (conformance/systems/store/model/history.py), in a few lines without
index, backend or compaction, and members are compared with it in every state. A test compares it with the store itself.

So a member that has applied the whole log returns no lower revision than any client has received. A read below the compacted
revision returns ErrCompacted, and one of a future revision ErrFutureRev.

Exploration also reaches the witnesses: a past revision that can be read, a replay, a compaction that a crash would interrupt,
two members of which one has removed records that the other has kept.

Notes on the scenarios of bugs:

- If a tombstone at the compacted revision stays (etcd#18089), the record of the last revision is never removed, and
  `scheduled_compaction_forgotten` alone has no effect. So its scenario has both bugs, as etcd had.
- `any_changes` and `any_history` disable the checks of `one_change_of_a_key` and `history_is_kept`, to show later consequences
  of such bugs.

The model makes these abstractions:

- The log is assumed. It stands for consensus: proposals are appended immediately, in one order for all, and the entries that a
  member has received are never lost. That Raft ensures this is explored elsewhere. So an acknowledged write is in the log, and
  a crash can lose only a member's results of applying it.
- Crashes. A step of a member has at most one sync point (a test counts them), so a crash before and after each step is a crash
  at every sync point and between them.
- Clients wait only for the responses of member 0. Waiting clients must make no difference.
- No time passes: leases end by revocation, and their remaining time is that of checkpoints.
- The state is the whole server. Some bugs make its index, or the keys of a lease, differ from its records: then the state
  includes them too (`Memory` in state.py).
- Panics and leases are not part of the specification mvcc, which therefore does not reject their bugs.
"""

from kubeproof.conformance.systems.store.model.model import StoreSystem, model

__all__ = ["StoreSystem", "model"]
