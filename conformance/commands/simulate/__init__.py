"""`kubeproof simulate` checks random runs."""
