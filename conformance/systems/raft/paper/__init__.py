"""Raft as the paper and the thesis define it, without the habits of any library."""

from kubeproof.conformance.systems.raft.paper.runs import RunChecker

__all__ = ["RunChecker"]
