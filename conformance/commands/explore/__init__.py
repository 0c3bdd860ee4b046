"""`kubeproof explore` visits every state of a small system."""
