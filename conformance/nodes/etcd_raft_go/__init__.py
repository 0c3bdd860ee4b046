"""The adapter for the unmodified go.etcd.io/raft, the Raft library of etcd (`--node etcd-raft`, docs/exploring-nodes.md).

The Go program in this folder wraps the library's RawNode, and speaks the node protocol. It reports its state in the same format
as impl/raft, so that `kubeproof compare` can check step by step that the reference behaves like the original. This folder
has no Python code, and ../programs.py builds the program.
"""
