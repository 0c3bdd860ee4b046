"""Checks traces of any Raft library against the rules of the Raft paper and thesis alone.

The checker in `trace/` predicts exactly what etcd-io/raft does, so it would reject correct libraries that behave differently.
This one demands only what safety needs.

`runs` is the entry point for files in the Run format, and `run_steps` infers logs and commits from their messages. The other
modules are shared with the checker in `facts/`: `cluster` and `durable` hold the state, `rules` and `messages` check it, and
`sentences` describes events.
"""

from kubeproof.conformance.systems.raft.paper.runs import RunChecker

__all__ = ["RunChecker"]
