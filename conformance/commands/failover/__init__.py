"""`kubeproof failover` says what each failure does to a control plane."""
