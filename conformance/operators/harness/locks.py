"""Reads the holder and the duration from the lock of a leader election.

A lock is a Lease, or for older clients a ConfigMap or Endpoints with the same fields in an annotation.
"""

from __future__ import annotations

import json
import re

from kubeproof.conformance.operators.harness.record import Lock
from kubeproof.conformance.operators.harness.server import LEADER, derive_object_key
from kubeproof.conformance.systems.kubernetes.objects.writes import Write
from kubeproof.impl.apiserver.strategy import Object


def read_election_record(value: Object) -> Object:
    """Return the fields of client-go's LeaderElectionRecord in a lock. A malformed annotation counts as empty."""
    if value["kind"] == "Lease":
        return value.get("spec") or {}
    try:
        record = json.loads(value["metadata"]["annotations"][LEADER])
    except ValueError:
        return {}
    return record if isinstance(record, dict) else {}


def read_lock(write: Write, step: int) -> Lock | None:
    """Return the lock that a write acquires or renews, or None if it leaves no holder."""
    record = read_election_record(write.new) if write.new else {}
    if not (holder := record.get("holderIdentity")):
        return None
    seconds = str(record.get("leaseDurationSeconds"))  # The Python client writes a string into the annotation.
    duration_s = float(seconds) if re.fullmatch(r"[0-9]{1,10}(\.[0-9]+)?", seconds) else 0.0
    return Lock(derive_object_key(write), write.value["kind"], str(holder), duration_s, step)
