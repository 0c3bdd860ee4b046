"""Reads the holder and the duration from the lock of a leader election.

A lock is a Lease, or for older clients a ConfigMap or Endpoints with the same fields in an annotation.
"""

from __future__ import annotations

import json
import re
from contextlib import suppress
from typing import Any

from kubeproof.conformance.operators.harness.record import Lock
from kubeproof.conformance.operators.harness.server import LEADER, derive_object_key
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.strategy import Object

ISO_DURATION = re.compile(r"PT(?:(\d+)H)?(?:(\d+)M)?(?:([\d.]+)S)?")


def read_election_record(value: Object) -> Object:
    """Return the fields of client-go's LeaderElectionRecord in a lock. A malformed annotation counts as empty."""
    if value["kind"] == "Lease":
        return value.get("spec") or {}
    record = None
    with suppress(ValueError, RecursionError):
        record = json.loads(at(value, "metadata", "annotations", LEADER) or "")
    return record if isinstance(record, dict) else {}


def read_seconds(content: Any) -> int:
    """Return the duration in a record. Annotations also have it as a string, and fabric8's as `leaseDuration` in ISO 8601."""
    if isinstance(content, str) and (parts := ISO_DURATION.fullmatch(content)):
        hours, minutes, rest = (float(part or 0) for part in parts.groups())
        return int(3600 * hours + 60 * minutes + rest)
    return int(float(content))


def read_lock(write: Write, step: int) -> Lock | None:
    """Return the lock that a write acquires or renews, or None if it leaves no holder."""
    record = read_election_record(write.new) if write.new else {}
    if not (holder := record.get("holderIdentity")):
        return None
    duration_s = 0
    with suppress(ValueError, TypeError, OverflowError):
        duration_s = max(read_seconds(record.get("leaseDurationSeconds", record.get("leaseDuration"))), 0)
    return Lock(derive_object_key(write), write.value["kind"], str(holder), duration_s, step)
