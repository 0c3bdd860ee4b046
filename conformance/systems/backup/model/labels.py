"""Coverage labels of steps."""

from __future__ import annotations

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
