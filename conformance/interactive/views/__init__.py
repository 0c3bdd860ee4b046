"""Views of a state as data: `parts` has their types, and the other modules make them for a failover, Raft or any model."""
