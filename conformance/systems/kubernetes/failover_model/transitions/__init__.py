"""The transitions of the failover model.

- steps.py has those of components, users.py those of users, and faults.py those of the control plane's faults.
- effects.py applies the writes of a step, and delays.py carries the delays over to the next state.
- expectations.py has the stale caches with which a controller takes other pods for its own.
- column_steps.py takes the same transitions for many states at once, in a large search.
- For stepping by hand, unbounded.py has all moves whatever the budgets, and maintenance.py those of an administrator.
"""
