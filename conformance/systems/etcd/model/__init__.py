"""A model for `kubeproof explore` of a small etcd cluster that runs the reference code (impl/etcd), with crashes at any point.

It checks that Raft, the write-ahead log and the store work together: acknowledged writes survive, each entry is applied once,
and reads are linearizable. model.py assembles the model from member.py, client.py, prepare.py and properties.py.

Components are `member 1`, `member 2`, ..., and the `client`. A member's state is that of Member.export (impl/etcd/state.py):
node, log, server and pending work. Initially member 1 is the leader of term 2, and all applied entries are committed to the
backends. A *sync point* is a moment at which data becomes durable.

These are the events:

- `write`, `read`: a client puts a key at a leader, or reads everything, linearizably, at any member. They take from the budgets
  `proposals` and `reads`.
- `receive`: a message of Raft arrives, in any order.
- `step`: a member that is `stepwise` performs its next operation: writes the log, syncs it, sends, applies an entry, truncates
  the log. Other members perform all of them immediately.
- `backend_commit`: a sync point of the backend.
- `crash`: all unsynced writes are lost, and the member restarts immediately (budget `crashes`). It serves clients after it has
  published itself.
- `campaign`, `heartbeat`, `read_index_again`, `snapshot_failed`: events caused by timeouts or by the network.
- `defragment`: a member defragments its backend (budget `defragments`).

In the same step, the client receives each entry that a member applies, and each response. The expected result of these entries
is defined a second time (conformance/systems/store/model/history.py), without index, log or backend.

`acknowledged_writes_are_durable` is about a cluster of one.

Witnesses: a write that only the log has, a restart with entries to apply again, a leader that has not learned that it is
deposed, a snapshot in flight, a truncated log.

Notes on the scenarios of bugs:

- `etcd-read-index-id-reused` needs both bugs, the server's and Raft's; a test shows that each alone is harmless.
- `etcd-served-before-ready` sets an option instead of a bug. A restarted cluster of one does not know its former commit index,
  and Raft answers a read index of a single voter immediately, without waiting for the first entry of the term (still so in
  etcd-io/raft). etcd serves clients only after it has published its name through consensus, and so does the control. An
  application that embeds Raft without such a barrier reads stale values after a restart.

The model makes these abstractions:

- Crashes. A step has at most one sync point (a test compares), so a crash before and after each step is a crash at every sync
  point and between them.
- No time passes: timeouts are events, and no request times out.
- Pauses. A paused member receives no message: that is among the interleavings.
- One key, always with the same value; revisions distinguish the writes.
"""

from kubeproof.conformance.systems.etcd.model.model import model

__all__ = ["model"]
