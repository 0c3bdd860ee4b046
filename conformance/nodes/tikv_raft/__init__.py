"""The adapter for the unmodified Raft library of TiKV (`--node tikv-raft`, docs/exploring-nodes.md).

This folder has no Python code. Its Rust program wraps the library's RawNode and speaks the node protocol, so that `kubeproof
explore` can check every interleaving of a small cluster. ../programs.py builds it.
"""
