"""Coverage labels of steps. Steps for a member's event also have the event's name."""

from __future__ import annotations

RECEIVED = "received"
ASKED = "asked"
APPLIED = "applied"
ANSWERED = "answered"
CRASHED = "crashed"
PANICKED = "panicked"
