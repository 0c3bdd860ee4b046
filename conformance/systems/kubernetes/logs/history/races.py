"""Recognises the response to a deletion of a pod that has lost a race.

A deletion without a grace period first marks its pod, and then removes it. If another request removes the pod in between, the
deletion still succeeds, and returns the marked version (k8s.io/apiserver, Store.Delete, ignoreNotFound). That response looks like
the response to a removal, so only other lines can show that it was a modification.
"""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.logs.facts.clocks import CLOCKS_DIFFER_S
from kubeproof.conformance.systems.kubernetes.logs.facts.facts import DELETED, MODIFIED, WRITE, Sighting
from kubeproof.conformance.systems.kubernetes.logs.history.history import Version


def correct_by_sighting(version: Version, sighting: Sighting) -> None:
    """Take a response for the marking if another line has the pod as existing in the same version."""
    if _may_be_marking(sighting) and not version.change & DELETED:
        sighting.change = MODIFIED
    elif _is_known_only_by_response(version) and not sighting.change & DELETED:
        version.change = version.typed.change = MODIFIED


def correct_by_removal(before: Version, removal: Version) -> None:
    """Take a response for the marking if a concurrent request has removed the same pod in the next version."""
    if not (before.write and removal.write and _is_known_only_by_response(before) and before.life.uid == removal.life.uid):
        return
    if removal.write.began <= before.write.ended + CLOCKS_DIFFER_S:
        before.change = before.typed.change = MODIFIED
        before.life.removal = None


def _is_known_only_by_response(version: Version) -> bool:
    return version.witness is None and _may_be_marking(version.typed)


def _may_be_marking(sighting: Sighting) -> bool:
    is_removal = sighting.change == DELETED and sighting.source == WRITE and sighting.resource == "pods"
    return is_removal and b'"deletionTimestamp"' in sighting.content
