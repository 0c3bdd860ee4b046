"""Decides whether `--terminated-pod-gc-threshold` can explain the deletion of a terminated pod.

How many pods are collected depends on that flag and on the pods of all namespaces, which no trace has. Their order does not:
evicted pods go first, and then the oldest (pkg/controller/podgc/gc_controller.go, gcTerminated). One pass deletes its pods
concurrently, so an earlier one only has to be deleted by the next rest.
"""

from math import inf

from kubeproof.conformance.conform.cluster.trace.trace import Trace
from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, has_ended, is_deleted, name, uid
from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules.rule import Check, Mismatch


def compare_surplus(victim: Object, history: History, trace: Trace) -> Check:
    """Return a mismatch if a pod that has just been deleted is a surplus under no threshold, and otherwise None."""
    deletions = {
        uid(change.old): change.time
        for change in reversed(trace.changes)
        if change.kind == "pods" and change.old and (change.new is None or is_deleted(change.new))
    }
    until = min((rest.time for rest in trace.rests if rest.time >= deletions.get(uid(victim), inf)), default=None)
    if until is None:
        return None
    # Every cache has the pods that had terminated at the last rest.
    for pod in history.get_state(history.observed).all("pods"):
        if has_ended(pod) and not is_deleted(pod) and _precedes(pod, victim) and deletions.get(uid(pod), inf) > until:
            expected = f"that the older terminated pod {name(pod)} goes first, as with any --terminated-pod-gc-threshold"
            return Mismatch(expected, f"the deletion of {name(victim)}", code="victim")
    return None


def _precedes(pod: Object, victim: Object) -> bool:
    is_older: bool = pod["metadata"]["creationTimestamp"] < victim["metadata"]["creationTimestamp"]
    return is_older and (_is_evicted(pod) or not _is_evicted(victim))


def _is_evicted(pod: Object) -> bool:
    return bool(at(pod, "status", "reason") == "Evicted")
