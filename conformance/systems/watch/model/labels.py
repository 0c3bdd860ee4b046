"""Coverage labels for the steps of the model of etcd's watches. Those of the store underneath are in systems/store/model.

Members and clients attach these to the branches that they take, and the explorer reports those that never occurred, since a
search that misses a branch says nothing about it. The tuples group the labels by the option that makes them possible.
"""

OPENED = "stream opened"
CREATED = "watch created"
SENT = "response sent"
GOT = "events received"
READ = "history read"
RETRIED = "victims retried"
CANCELED = "watch canceled"
BROKEN = "stream broken"
ENDED = "stream ended"
REQUESTED = "progress requested"
NOTIFIED = "progress notified"
PROGRESSED = "progress received"
SNAPSHOT_TAKEN = "snapshot taken"
SNAPSHOT_RESTORED = "snapshot restored"

ALWAYS = (OPENED, CREATED, SENT, GOT, READ)
OF_SNAPSHOTS = (SNAPSHOT_TAKEN, SNAPSHOT_RESTORED)
OF_PROGRESS = (REQUESTED, PROGRESSED)
