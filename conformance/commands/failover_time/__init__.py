"""`kubeproof failover-time` evaluates the timers of a leader election."""
