"""`kubeproof check` checks traces and logs, also as `kubeproof report`."""
