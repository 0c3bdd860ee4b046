"""The checker of `raft-facts`, a trace format that any Raft library can produce (docs/reference/traces.md).

A fact is one JSON line about a state change of one node, such as `{"node":1,"fact":"commit","index":7}`. Users print facts from
hooks in their storage and state machine. Since hooks may be missing or print late, the checker has to tell a violation of Raft
from an incomplete trace.

`judge` is the entry point. `reader` decodes the types of `lines`, and `order` passes them, in causal order, to `steps`. That
updates the state in `cluster` and applies the rules of `logs`, `quorums` and `memberships`. `damage` recognises broken traces.
`sentences` and `events` present facts in reports.
"""
