"""How ReplicaSets and DaemonSets write their status (updateReplicaSetStatus, storeDaemonSetStatus)."""

from __future__ import annotations

from kubeproof.impl.client.controller import Work, sent
from kubeproof.impl.client.requests import Object, Resource, get, replace
from kubeproof.impl.client.view import key_of


def force_status(resource: Resource, cached: Object, status: Object) -> Work:
    """Write a status that has changed. After any error, read the object and write the same status once more.

    So a conflict does not stop a status that was computed from a stale cache.
    """
    # Each write of the status triggers another reconcile, so an unchanged status is not written.
    if status == cached["status"]:
        return
    path = resource.path(*key_of(cached))
    response = yield replace(f"{path}/status", cached | {"status": status})
    if response.code >= 400:
        present = yield from sent(get(path))
        yield from sent(replace(f"{path}/status", present | {"status": status}))
