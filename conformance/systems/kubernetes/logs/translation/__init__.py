"""Translates the Leases in logs of Kubernetes into steps of the specification `election`, for `check --spec election`.

Nothing here decides whether a write is right: the guards of the specification do. It shares the readers and the merged history
with the rules, but none of their checks.

- `checking` is the entry point.
- `leases` collects the writes of each Lease from the history, and `steps` translates them.
- `identities` finds where two clients write one identity.
"""
