"""The adapter for the unmodified go.etcd.io/raft, the Raft library of etcd (`--node etcd-raft`, docs/exploring-nodes.md).

The Go program in this folder wraps the library's RawNode, and speaks the node protocol. It reports its state in the same format
as impl/raft, so that `kubeproof compare` can check step by step that the reference behaves like the original. The Python
modules only find and build that program.
"""

from kubeproof.conformance.nodes.etcd_raft_go.program import PROGRAM, build, built, is_built, why_not_built

__all__ = ["PROGRAM", "build", "built", "is_built", "why_not_built"]
