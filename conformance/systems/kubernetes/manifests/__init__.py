"""`kubeproof manifests`: what rollouts, drains and failures can do to the workloads of a user."""
