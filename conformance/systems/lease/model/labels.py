"""Coverage labels for the steps of the model of etcd's leases.

The components attach these to the branches that they take, and the explorer reports those that never occurred, since a search
that misses a branch says nothing about it. The tuples group the labels by the option that makes them possible.
"""

ELECTED = "elected"
PROMOTED = "promoted"
APPLIED = "applied"
CONFIRMED = "confirmed"
GRANTED = "granted"
EXPIRED = "revoked as expired"
ALWAYS = (ELECTED, PROMOTED, APPLIED, CONFIRMED, GRANTED, EXPIRED)

DEPOSED = "deposed"
LOST = "proposal lost"
PROMOTED_LATE = "promoted when deposed"
NOT_PRIMARY = "answered: not primary"
OF_TERMS = (DEPOSED, LOST, PROMOTED_LATE)

RENEWED = "answered: renewed"
NOT_FOUND = "answered: not found"
OF_KEEPALIVES = (RENEWED, NOT_FOUND)

GIVEN_UP = "revoked by its client"
CHECKPOINTED = "checkpointed"
CLEARED = "checkpoint cleared"
CRASHED = "crashed"
REPLAYED = "replayed"
COMMITTED = "committed"
OF_CRASHES = (CRASHED, REPLAYED, COMMITTED)
LOCKED = "locked"
