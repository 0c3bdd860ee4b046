"""Checks of etcd as a whole: a cluster of members, each with Raft, the key-value store and a disk.

- histories/ checks what the clients of any etcd have observed: linearizability, and the guarantees of watches and leases.
- members.py compares the members of a real cluster by the output of `etcdctl endpoint`.
- model/ explores small clusters of the reference (impl/etcd) exhaustively, and simulation/ runs larger ones at random.
- formats.py has the input formats of `kubeproof check`, and recording.py writes the traffic of clients as a Run.
"""
