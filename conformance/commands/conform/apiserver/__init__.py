"""`kubeproof conform apiserver` tests API servers."""
