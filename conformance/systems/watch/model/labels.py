"""Coverage labels of steps. Those of the store are in systems/store/model."""

from __future__ import annotations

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
