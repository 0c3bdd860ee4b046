"""Checks of etcd's multi-version key-value store as the reference implements it (impl/store), without Raft.

- recorded_responses/ compares its responses with recorded ones of real etcd servers, and formats.py offers that to
  `kubeproof check`.
- model/ explores it exhaustively, with compactions and crashes.
- refinement.py checks each explored step against the specification in models/mvcc.
"""
