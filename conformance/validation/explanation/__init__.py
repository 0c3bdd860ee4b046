"""Says why a trace is rejected: obstacles.py for one step in one state, and rejection.py for the furthest runs of a search."""
