"""hashicorp/raft, unmodified: a Go program that runs it step by step, and speaks the node protocol (docs/exploring-nodes.md)."""
