"""`kubeproof manifests` explores what events can do to workloads."""
