"""How ReplicaSets and DaemonSets write their status (updateReplicaSetStatus, storeDaemonSetStatus)."""

from collections.abc import Collection

from kubeproof.impl.client.controller import Work, sent
from kubeproof.impl.client.requests import Object, Resource, get, replace
from kubeproof.impl.client.view import key_of


def force_status(resource: Resource, cached: Object, status: Object, kept: Collection[str] = ()) -> Work:
    """Write a status. After any error, read the object and write the same status once more.

    So a conflict does not stop a status that was computed from a stale cache. The fields in `kept` stay as they were read.
    """
    path = resource.path(*key_of(cached))
    response = yield replace(f"{path}/status", cached | {"status": status})
    if response.code >= 400:
        present = yield from sent(get(path))
        status = {name: value for name, value in status.items() if name not in kept}
        status |= {name: value for name, value in present["status"].items() if name in kept}
        yield from sent(replace(f"{path}/status", present | {"status": status}))
