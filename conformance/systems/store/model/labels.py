"""The coverage labels of the explored model of etcd's store.

member.py attaches them to each step to say what has happened in it. `kubeproof explore` counts them, and lists those that the
model expects but no step has reached. The groups at the end are what model.py expects, depending on its budgets.
"""

APPLIED = "applied"
REFUSED = "refused"
COMMITTED = "committed"
READ = "read"
READ_PAST = "read of a past revision"
TOLD = "revision told"
SCHEDULED = "compaction scheduled"
REMOVED = "batch removed"
CRASHED = "crashed"
REPLAYED = "replayed"
CRASHED_WITHIN_COMPACTION = "crashed within a compaction"
READ_REFUSED = "read refused"
PANICKED = "panicked"

ALWAYS = (APPLIED, COMMITTED, READ, READ_PAST, TOLD)
OF_COMPACTIONS = (SCHEDULED, REMOVED)
OF_CRASHES = (CRASHED, REPLAYED)
