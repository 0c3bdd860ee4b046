"""`kubeproof replay` reproduces a Run."""
