"""Translates traces of etcd-io/raft into steps of the specification `raft`, for `kubeproof check --spec raft`.

Nothing here decides whether an event is right. The translation only chooses the action and its arguments, and the guards of the
specification accept or reject the step. So it shares only the readers with the rules in ../trace.

- `reading` is the entry point, and reads the files into `lines`.
- `stretches` cuts the trace into the parts that the specification covers, and `origins` finds where each one can start.
- `voters` finds the fixed members, and where the nodes disagree about them.
- `steps` translates the events of one stretch. It keeps the nodes in `members`, and their messages in `traffic`.
- `crashes` finds the steps that a crash has undone.
"""
