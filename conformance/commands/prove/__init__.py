"""`kubeproof prove` proves specifications."""
