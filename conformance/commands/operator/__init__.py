"""`kubeproof operator` tests an unmodified operator under faults."""
