"""`kubeproof schedule` predicts where a pod is placed."""
