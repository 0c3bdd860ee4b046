"""`kubeproof check` checks traces and logs."""
