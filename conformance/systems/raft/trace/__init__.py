"""Trace validation for etcd's Raft: checks that a recorded run is safe, and behaves as etcd-io/raft must.

`kubeproof check` and `kubeproof simulate` use it. It rebuilds every node's state from the events, and never calls an
implementation.

- Input: `raft_events` defines the events. `etcd_raft` reads etcd's own trace format, with `merge` and `times` for its order.
- `checker` is the entry point. It dispatches to the rules in `starts`, `elections`, `replication`, `membership`, `messages` and
  `application`, and `shown_state` compares the result with the state that each event reports.
- State: `cluster`, `node`, `stable_storage`, `sent_messages`, and `log_trie` for all logs.
- Results: `properties`, `violation`, `guards` (links to the specifications), and `lacking` (what could not be checked).
- `certain` is a second checker, for the violations that stand although a line was not read.

`ledger` and `safety` are independent of etcd, and are shared with the checkers in ../paper and ../facts.
"""

from kubeproof.conformance.systems.raft.trace.checker import RaftChecker
from kubeproof.conformance.systems.raft.trace.properties import PROPERTIES
from kubeproof.conformance.systems.raft.trace.violation import CannotBeJudged, Evidence, WrongEvent

__all__ = ["PROPERTIES", "CannotBeJudged", "Evidence", "RaftChecker", "WrongEvent"]
