"""Coverage labels for the steps of the model of etcd's backup and restore.

`system` attaches these to the branches that it takes, and the explorer reports those that never occurred. For example, a search
in which no restore loses a write says little. `ALWAYS` has the labels that every scenario should reach.
"""

WROTE = "wrote"
COMPACTED = "compacted"
SAVED = "saved"
RESTORED = "restored"
WRITES_LOST = "writes lost"
LISTED = "listed"
WATCHES = "watches"
RESUMES = "watches from the past"
DISCONNECTED = "disconnected"
RECEIVED = "received"
TOLD_COMPACTED = "told that it is compacted"

ALWAYS = (WROTE, SAVED, RESTORED, WRITES_LOST, LISTED, WATCHES, RESUMES, RECEIVED, TOLD_COMPACTED)
