"""Refinement mappings from the Raft implementation to the specifications in models/ that `kubeproof prove` proves.

A mapping translates a state of impl/raft into the specification's variables, and each step into its actions. `kubeproof
explore` checks that the specification allows every step that it finds, so the proofs apply to the code within the explored
bounds. Each module is named after its specification: `raft` (elections and replication), `membership`, `reads` and
`lease_reads`.
"""
