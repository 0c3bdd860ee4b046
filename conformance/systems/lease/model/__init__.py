"""The model with which `kubeproof explore` checks that etcd's leases never expire early, even when the leader changes.

`model` assembles it. Each `member` runs the real lease code of impl/etcd on impl/store. Raft is replaced by one ideal `log`, and
each `client` owns one lease. As in etcd, the "primary" is the leader whose lessor counts down the leases' time to live.

Components are `member 0`, ..., the `log`, `client 0`, ..., and with the option `lock` the `resource` that the lock protects. A
member's state is that of its server and its `Leases`, and the log entries that it has.

These are the events:

- `campaign`: a member that leads no term is elected in the next one, which begins with an empty entry; one of `terms`.
- `hear_of_newer_term`: a deposed leader learns of the newer term: it is no longer primary, and clients that wait there retry
  elsewhere.
- `apply`, `replay`: a member gets and applies the next entry; with the first entry of its own term a leader becomes primary,
  and counts the time.
- `lessor_tick`: the primary looks for leases that have expired or need a checkpoint.
- `read_index`: a leader is confirmed, if it leads the latest term.
- `leader_confirmed`: the leader continues the confirmed operation: it revokes expired leases, or answers when it has applied
  the entries committed at that moment.
- `lease_grant`, `lease_keep_alive`, `lease_revoke`, `lock`: a client sends a request to a member that considers itself leader.
  The second is one of `keepalives`, the third one of `revocations`.
- `tick`: time passes: one of `ticks`. Each clock advances by up to `clock_ratio` ticks, with `slow_clocks` also by none.
- `backend_commit`, `crash`: all writes so far survive a crash; a member restarts immediately, and keeps its entries; one of
  `crashes`.
- `work_write`, `work_stop`: the holder of the lock writes the resource with its fencing token, or stops.

The properties have the same names and meanings as in models/lease.py.

Some properties depend on options: the two about locks on `lock` and `fencing`, `can_answer` and `can_revoke` on `recovery`.
Times are measured by real time and `clock_ratio`.

Exploration also reaches the witnesses: an expiry, a renewal, a keepalive of a revoked lease, two primaries at the same time, a
checkpoint and one that is cleared, a replay, two clients at work.

A lock is not mutual exclusion. Nothing guarantees that a client has stopped when its lease is revoked, and it does not hold:
`two_at_work` is a witness, not a violation. The remedy is fencing tokens, which the resource checks (`lease-lock`).

Notes on the scenarios of bugs:

`any_revocation` and `any_not_found` disable the checks of `revoked_only_if_expired` and `not_found_is_honest`, to show other
consequences of such bugs.

The following was read in the source of etcd's main branch (c34dc7ee), and is reproduced in the reference only:

- Forwarding. A leader confirms its leadership, then proposes; a follower forwards proposals that it cannot append itself. A
  leader that is deposed in between revokes a lease that the new leader has just kept alive (`lease-revocation-forwarded`). And
  while its own clock ticks it needs no quorum (`isActive`, since etcd#18428).
- An early check of the checkpoint. `Renew` determines whether there is a checkpoint to clear, then waits, then renews. One that
  is proposed before the renewal and applied after it stays: the client was answered the whole time to live, and the next leader
  gives the lease only the time that remained before. If it is applied between the check and the renewal, this leader does so
  too (`lease-checkpointed-while-renewed`). LeaseCheckpoint is an alpha feature. A failure to clear a checkpoint is not noticed,
  either: `SetCheckpointer` returns nil in every case.
- No wait for committed entries if the leader knows the lease (FastLeaseKeepAlive, etcd#20589): a revoked lease is kept alive
  (`lease-fast-keep-alive`).

The model makes these abstractions:

- The log is assumed. It stands for consensus: one log, a leader for each term, and only that of the latest one appends.
  Proposals of a deposed leader are lost (or, with a bug, forwarded, and appended all the same). A leader is confirmed at the
  moment of its request: ReadIndex, in one step. A leader learns of a newer term before it has entries of it. That Raft ensures
  this is explored and proven elsewhere.
- Pauses need no event. A member that takes no step is paused, and its clock continues: between its confirmation and the
  confirmed operation, during a keepalive, or as a leader for two terms that others lead (`lease-pauses`).
- A tick is a second; with `checkpoints` it is as long as the interval between two of them. A new leader adds nothing to a lease
  (etcd: an election timeout), so that leases end as early as possible.
- Clients learn about their lease only from the responses they receive. For the properties, their state also records its grant
  or revocation, and the time since. Their clocks show real time.
- Work of a lock's owner is not part of the specification.
"""

from kubeproof.conformance.systems.lease.model.model import LeaseSystem, model

__all__ = ["LeaseSystem", "model"]
