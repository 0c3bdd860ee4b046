"""Objects are created in namespaces that exist and are not being deleted (plugin NamespaceLifecycle).

A server looks at the namespaces that it has seen. So another server than the one that has deleted a namespace may accept objects
in it for a moment. The real namespace controller waits before it empties a namespace, so that it finds them, too.
"""

from kubeproof.impl.apiserver import storage
from kubeproof.impl.apiserver.admission.rejection import forbidden
from kubeproof.impl.apiserver.context import Admission, Context, Write
from kubeproof.impl.apiserver.errors import ApiError, Cause
from kubeproof.impl.apiserver.metadata import later
from kubeproof.impl.apiserver.storage import Operation, WatchCaches
from kubeproof.impl.apiserver.strategy import Object

IMMORTAL = ("default", "kube-system", "kube-public")
DOUBT_S = 30
"""The time after the deletion of a namespace in which a server that has carried it out reads the namespace from the store."""
REVIEWS = ("localsubjectaccessreviews.authorization.k8s.io",)
"""Their answers do not show which namespaces there are."""


class NamespaceLifecycle(Admission):
    """Rejects creations in a namespace that is missing or being deleted, and the deletion of the first namespaces."""

    def __init__(self, caches: WatchCaches) -> None:
        self._caches = caches
        self._doubts: dict[str, str] = {}
        """The namespaces that this server has deleted, and until when it reads them from the store."""

    def admit(self, write: Write, context: Context) -> Operation[None]:
        target, name = write.target, write.target.namespace
        if not name or target.kind.resource in REVIEWS:
            return
        namespace = yield from self._namespace(name, context)
        if not namespace:
            raise ApiError(404, "NotFound", f'namespaces "{name}" not found', kind="namespaces", name=name)
        if write.old is None and namespace["metadata"].get("deletionTimestamp"):
            message = f"unable to create new content in namespace {name} because it is being terminated"
            cause = Cause("metadata.namespace", "NamespaceTerminating", f"namespace {name} is being terminated")
            raise forbidden(write, message, cause)

    def validate(self, write: Write, context: Context) -> Operation[None]:
        target = write.target
        if write.value is None and target.kind.resource == "namespaces":
            if target.name in IMMORTAL:
                raise forbidden(write, "this namespace may not be deleted")
            self._doubts = {name: end for name, end in self._doubts.items() if end > context.now}
            self._doubts[target.name] = later(context.now, DOUBT_S)
        return
        yield

    def _namespace(self, name: str, context: Context) -> Operation[Object]:
        """The namespace as the server has seen it. One that it has not seen may be new: the store decides."""
        key, bugs = f"/namespaces/{name}", context.bugs
        seen = self._caches.get(key)
        if bugs.deleted_namespace_remembered and seen is not None:
            return seen | {"metadata": seen["metadata"] | {"deletionTimestamp": None}}
        if seen is None and bugs.unseen_namespace_missing:
            return {}
        if seen is not None and self._doubts.get(name, "") <= context.now:
            return seen
        return (yield from storage.get(key, ignore_not_found=True))
