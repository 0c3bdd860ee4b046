"""`kubeproof conform elector` tests an implementation of leader election."""
