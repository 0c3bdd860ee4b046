"""`kubeproof conform`, with a folder for each kind of component."""
