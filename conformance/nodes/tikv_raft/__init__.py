"""tikv's raft, unmodified: a Rust program around its RawNode that speaks the node protocol (docs/exploring-nodes.md)."""
