"""Reads the holder and the duration from the lock of a leader election.

A lock is a Lease, or for older clients a ConfigMap or Endpoints with the same fields in an annotation.

A *lock for life*, as operator-lib's `leader.Become` takes it, has no such fields. It is an empty ConfigMap or a Lease without a
duration that the leader's Pod owns, so the garbage collector frees it when that Pod is deleted.

With `deploy`, a replica that requests its own Pod finds one. It is owned by the Deployment, has no labels and stays `Pending`,
so that it changes neither Services nor the placement of other pods, and it is not part of the compared states. Without
`deploy`, put the Pods into `setup`.

After a crash the container restarts in its pod, which keeps the lock. In `handover` and `upgrade`, the old Pod and its lock are
deleted, and the standby takes over. `pause`, `freeze` and the `lease-` tests do not apply. The typical bug is to serve the
probes only after `Become` has returned: the new pod is then never ready, and a rolling update never ends.

A kubelet that evicts a pod does not delete it. So in `handover N, evicted` the Pod stays with the phase Failed and keeps the
lock, until a candidate deletes one of them.
"""

import json
import re
from collections.abc import Container
from contextlib import suppress
from typing import Any

from kubeproof.conformance.operators.harness.control_plane.server import LEADER, LEASES, derive_object_key
from kubeproof.conformance.operators.harness.record import Key, Lock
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


def read_lock_for_life(key: Key, value: Object, pods: Container[str], step: int = 0) -> Lock | None:
    """Return the lock that an object is, if one of these pods holds it for life."""
    owners = at(value, "metadata", "ownerReferences") or []
    if key.resource not in ("configmaps", LEASES) or len(owners) != 1:
        return None
    pod = owners[0]["name"]
    if owners[0]["kind"] != "Pod" or pod not in pods or pod in key.name:
        return None
    record = read_election_record(value)
    if value.get("data") or value.get("binaryData") or record.get("leaseDurationSeconds") or record.get("leaseDuration"):
        return None
    return Lock(key, value["kind"], pod, 0, step, is_for_life=True)


def read_lock(write: Write, step: int) -> Lock | None:
    """Return the lock that a write acquires or renews, or None if it leaves no holder."""
    record = read_election_record(write.new) if write.new else {}
    if not (holder := record.get("holderIdentity")):
        return None
    duration_s = 0
    with suppress(ValueError, TypeError, OverflowError):
        duration_s = max(read_seconds(record.get("leaseDurationSeconds", record.get("leaseDuration"))), 0)
    return Lock(derive_object_key(write), write.value["kind"], str(holder), duration_s, step)
