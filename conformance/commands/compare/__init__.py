"""`kubeproof compare` compares a Raft library with the reference."""
