"""`kubeproof simulate etcd`: a deterministic random test of a cluster of the reference etcd, under faults.

The clients' history is checked like that of a real cluster (../histories). At the end all faults stop, and the members must
converge (rest.py). simulate.py is the entry point, and plan.py has its parameters.

The members are used for 60 simulated seconds. On average a fault starts every 4 seconds, and lasts up to 8 (`leader_pause`: 5
to 11). These are the clients:

- 4 clients (clients.py, requests.py) send reads of the latest state and of the past, writes, transactions, some of which have
  to fail, and compactions, often at the revision of a deletion. They also grant and renew leases.
- 10 holders of leases renew them as late as they can. One never does, and polls its time to live.
- A watcher for each member (watchers.py) watches all keys, and others from past or future revisions on. At times it stops
  reading for a while, or moves to another member.
- An administrator (operators.py) defragments members, moves the leadership, and adds learners, corrects their URLs and removes
  them. If the alarm NOSPACE is raised, it frees space and disarms the alarm.

Some injected bugs (bugs.py) need another one, as they did in etcd. `read_index_id_reused` is half of a bug whose other half is
Raft's. Only `open_range_not_seen` accepts the transactions that `previous_looked_up_before_txn` and `second_change_compacted`
are about: they delete a key and put it again. Only `tombstone_compacted` removes the last record, without which
`scheduled_compaction_forgotten` forgets the revision.
"""

from kubeproof.conformance.systems.etcd.simulation.simulate import remake, simulate

__all__ = ["remake", "simulate"]
