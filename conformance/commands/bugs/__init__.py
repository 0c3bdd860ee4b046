"""`kubeproof bugs` checks that each documented bug is found."""
