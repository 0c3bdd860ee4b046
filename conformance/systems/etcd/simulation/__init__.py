"""Simulated clusters of etcd: clients and faults, then a calm in which all members have to agree.

The members are used for 60 seconds. On average a fault starts every 4 seconds, and lasts up to 8 (`leader_pause`: 5 to 11).
These are the clients:

- 4 clients: reads of the latest state and of the past, writes, transactions, some of which have to fail, compactions, often at
  the revision of a deletion, and leases, which they renew.
- 10 holders of leases: renew them as late as they can; one never does, and asks how long its lease lives.
- a watcher for each member: watches all keys, and others from past or future revisions on; at times it reads nothing for a
  while, or goes to another member.
- an administrator: defragments members, moves the leadership, and adds learners, corrects their URLs and removes them; if the
  alarm NOSPACE is raised, frees space and disarms it.

Some bugs need another one, as they did in etcd. `read_index_id_reused` is half of a bug whose other half is Raft's. Only
`open_range_not_seen` accepts the transactions that `previous_looked_up_before_txn` and `second_change_compacted` are about:
they delete a key and put it again. Only `tombstone_compacted` removes the last record, without which
`scheduled_compaction_forgotten` forgets the revision.
"""

from kubeproof.conformance.systems.etcd.simulation.simulate import remake, simulate

__all__ = ["remake", "simulate"]
