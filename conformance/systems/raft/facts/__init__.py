"""Facts: the changes of state that the hooks of any Raft library print (docs/reference/traces.md)."""
