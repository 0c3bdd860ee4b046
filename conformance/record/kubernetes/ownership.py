"""Tells the objects of a run from those that add-ons put into its namespaces.

An object belongs to a run if the run has created it, or if the controllers of Kubernetes have made it for one that does. Nothing
here reads `managedFields`, which a server may lack and any client may erase.
"""

from collections.abc import Callable

from kubeproof.conformance.systems.kubernetes.objects.fields import Object, at, items

FURNITURE = {("serviceaccounts", "default"), ("configmaps", "kube-root-ca.crt")}
"""Each namespace gets these."""
DERIVED = ("jobs", "replicasets", "controllerrevisions", "pods", "persistentvolumeclaims", "endpoints", "endpointslices")
"""The resources whose objects controllers make for other objects, the owners first."""
SERVICE_NAME = "kubernetes.io/service-name"


class Ownership:
    """Remembers the objects of one run. Threads can share it.

    `is_marked` recognises an object of the run by its content, given the plural of its resource.
    """

    def __init__(self, is_marked: Callable[[str, Object], bool] = lambda _plural, _value: False) -> None:
        self._is_marked = is_marked
        self._names: set[tuple[str, str, str]] = set()
        self._uids: set[str] = set()

    def note(self, plural: str, namespace: str, name: str, uid: object = None) -> bool:
        """Note an object that the run has created, or is about to. Return whether its name is new."""
        is_new = (plural, namespace, name) not in self._names
        self._names.add((plural, namespace, name))
        if uid and isinstance(uid, str):
            self._uids.add(uid)
        return is_new

    def forget(self, plural: str, namespace: str, name: str) -> None:
        """Take back the note of an object whose creation the server has refused. Others may have one of that name."""
        self._names.discard((plural, namespace, name))

    def claims(self, plural: str, value: Object) -> bool:
        """Return whether an object in the run's namespaces, or with its prefix, belongs to it. Owners must be passed first."""
        namespace, name = (str(at(value, "metadata", field) or "") for field in ("namespace", "name"))
        if plural == "events" or (plural, name) in FURNITURE:
            return True
        is_own = (plural, namespace, name) in self._names or self._is_marked(plural, value) or self._is_derived(plural, value)
        if is_own:
            self.note(plural, namespace, name, at(value, "metadata", "uid"))
        return is_own

    def _is_derived(self, plural: str, value: Object) -> bool:
        if plural in ("endpoints", "endpointslices"):
            service = at(value, "metadata", "labels", SERVICE_NAME) or at(value, "metadata", "name")
            if ("services", str(at(value, "metadata", "namespace")), str(service)) in self._names:
                return True
        owners = items(value, "metadata", "ownerReferences")
        return plural in DERIVED and any(str(at(owner, "uid")) in self._uids for owner in owners)
