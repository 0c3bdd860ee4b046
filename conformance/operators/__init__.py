"""`kubeproof operator`: tests an unmodified operator with crashes, stale caches and changes of leader."""
