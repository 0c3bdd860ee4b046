"""`kubeproof failover --lease` evaluates the timers of a leader election."""
