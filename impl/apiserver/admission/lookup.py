"""Objects that a plugin needs for its decision."""

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.names import SUBDOMAIN
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object


def looked_up(caches: WatchCaches, folder: str, name: str) -> Operation[Object]:
    """The object as the server has seen it. One that it has not seen may be new: it is read from the store. Empty if missing."""
    if SUBDOMAIN.problem(name):  # names in a new object are not validated yet
        return {}
    return caches.get(f"{folder}/{name}") or (yield from storage.get(f"{folder}/{name}", ignore_not_found=True))
