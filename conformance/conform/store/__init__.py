"""`kubeproof conform store`: whether a store gives Kubernetes what it needs. `result.py` is the entry point."""
