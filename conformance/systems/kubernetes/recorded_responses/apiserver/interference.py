"""Tells which differences the controllers of a whole cluster may have caused. The reference replays a script without any.

A controller hides only what it could have written: certain fields of the objects that give it a reason to act, the objects that
it creates, and the responses that depend on those. A pod that no scheduler and no kubelet is responsible for is compared in full,
and so is each field of a status that the request itself has just set.
"""

import re
from collections.abc import Collection
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.causes import name_field
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.collection import list_items, name_page, replace_items
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.comparison import MISSING, Difference, name_item
from kubeproof.conformance.systems.kubernetes.recorded_responses.apiserver.operations import Operation
from kubeproof.impl.apiserver.messages import Request

_STATUS = r"status\b|rows\[\]\.cells"
_ANNOTATIONS = r"metadata\.annotations($|\..*kubernetes\.io/)"
_VOLUME = rf"{_STATUS}|{_ANNOTATIONS}|metadata\.finalizers|spec\.(volumeName|claimRef|storageClassName)"
_ALWAYS = dict.fromkeys((
    "certificatesigningrequests", "cronjobs", "daemonsets", "horizontalpodautoscalers", "jobs", "poddisruptionbudgets",
    "replicasets", "replicationcontrollers", "resourcequotas", "statefulsets", "validatingadmissionpolicies",
), _STATUS) | {
    "deployments": rf"{_STATUS}|{_ANNOTATIONS}|metadata\.generation",  # It also counts the changes of annotations.
    "nodes": rf"status\.conditions|rows\[\]\.cells|{_ANNOTATIONS}|spec\.(taints|podCIDR)",
    "persistentvolumeclaims": _VOLUME,
    "persistentvolumes": _VOLUME,
}  # fmt: skip
"""By resource, the fields that a controller writes in each object."""
_COLLECTED = r"metadata\.(finalizers|ownerReferences|deletion|generation)"
_RUNNING = rf"{_STATUS}|{_ANNOTATIONS}|{_COLLECTED}|spec\.nodeName|metadata\.labels\.topology\."
_MADE = {
    "deployments": ("replicasets", "pods"),
    "replicasets": ("pods",),
    "replicationcontrollers": ("pods",),
    "statefulsets": ("pods", "controllerrevisions", "persistentvolumeclaims"),
    "daemonsets": ("pods", "controllerrevisions"),
    "jobs": ("pods",),
    "cronjobs": ("jobs", "pods"),
    "services": ("endpoints", "endpointslices"),
    "endpoints": ("endpointslices",),
}
"""By the resource of an owner, those of the objects that controllers create, adopt or delete for it."""
ROOT_CA = "kube-root-ca.crt"
_IN_EACH_NAMESPACE = {"configmaps": ROOT_CA, "serviceaccounts": "default"}
_AGGREGATED_ROLES = ("admin", "edit", "view")
_PROTECTIONS = {"kubernetes.io/pv-protection", "kubernetes.io/pvc-protection"}
_TAKE_NOTHING = ("get", "list", "table", "watch", "delete", "deletecollection")
_CONFLICT = 409
_FORBIDDEN = 403
_NOT_FOUND = 404


class Interference:
    """Follows a script, to know which objects the controllers have a reason to touch. `is_active` says that some run."""

    def __init__(self, *, is_active: bool) -> None:
        self.is_active = is_active
        self._request = Request("GET", "/")
        self._sent: Any = None
        self._created: set[tuple[str, str]] = set()
        self._made = {"events"}
        self._fields: dict[tuple[str, str], set[str]] = {("clusterroles", name): {"rules"} for name in _AGGREGATED_ROLES}
        """By resource and name, the further fields that a controller has a reason to write."""
        self._doomed: set[tuple[str, str]] = set()
        """The objects that a controller may delete."""
        self._has_deleted_namespace = False
        self._has_aggregated_rights = False
        self._paged: set[str] = set()
        self._complete_since: dict[str, int] = {}
        """By the path of some ConfigMaps, the version since which the reference has the root CA among them, too."""

    def note_request(self, request: Request, body: Any) -> None:
        """Take the request whose response is compared next."""
        self._request = request
        self._sent = body

    def starts_pages_with_root_ca(self, operation: Operation, recorded: Any) -> bool:
        """Return whether the request is the script's first for a page of some ConfigMaps, and that page has the root CA."""
        path, query = self._request.path, self._request.query
        if (operation.verb, operation.plural) != ("list", "configmaps") or "limit" not in query or path in self._paged:
            return False
        self._paged.add(path)
        return self.is_active and ROOT_CA in map(name_item, list_items(recorded))

    def note_root_ca(self, version: int) -> None:
        """Record that the reference has got the root CA, so that its pages are no longer shifted."""
        self._complete_since[self._request.path] = version

    def note_amended_namespace(self, name: str) -> None:
        """Record that another writer has changed the metadata of a namespace, and so its version."""
        self.is_active = True
        self._expose(("namespaces", name), r"metadata\.resourceVersion")

    def may_shift_page(self, foreign: Collection[str]) -> bool:
        """Return whether the request is for a page, and the reference lacks some of the objects of other writers."""
        lacking = {*foreign} - ({ROOT_CA} if self._is_complete() else set())
        return bool(lacking and self._request.query.keys() & {"limit", "continue"})

    def note_response(self, operation: Operation, response: Any) -> None:
        """Take a response of the reference."""
        if operation.plural == "configmaps" and (operation.verb == "deletecollection" or operation.name == ROOT_CA):
            self._complete_since.clear()  # A controller restores it at some time.
        if operation.verb in ("get", "list", "table", "watch") or "dryRun" in self._request.query:
            return
        if operation.subresource == "binding" or operation.plural == "bindings":
            if not _is_invented(at(self._sent, "target", "name"), self._request.path):
                self._expose(("pods", operation.name), _RUNNING, may_delete=True)
        for value in list_items(response) or [response]:
            if name_item(value):
                self._note_object(operation.plural, value)

    def _note_object(self, plural: str, value: Any) -> None:
        key = (plural, name_item(value))
        self._created.add(key)
        self._made.update(_MADE.get(plural, ()))
        finalizers = at(value, "metadata", "finalizers") or ()
        is_deleted = bool(at(value, "metadata", "deletionTimestamp"))
        if at(value, "metadata", "ownerReferences") or "orphan" in finalizers or "foregroundDeletion" in finalizers:
            self._expose(key, _COLLECTED, may_delete=True)
        match plural:
            case "pods" if _may_run(value) or (is_deleted and not at(value, "spec", "nodeName")):  # gcUnscheduledTerminating
                self._expose(key, _RUNNING, may_delete=True)
            case "persistentvolumeclaims" | "persistentvolumes" if is_deleted:  # Their protection ends.
                self._doomed.add(key)
            case "persistentvolumeclaims" | "persistentvolumes" if _PROTECTIONS.isdisjoint(finalizers):  # It is restored.
                self._expose(key, _COLLECTED, may_delete=True)
            case "namespaces" if is_deleted:
                self._has_deleted_namespace = True
                self._expose(key, r"status\.conditions|spec\.finalizers", may_delete=True)
            case "clusterroles" if at(value, "aggregationRule"):
                self._expose(key, "rules")
            case "rolebindings" | "clusterrolebindings" if at(value, "roleRef", "kind") == "ClusterRole":
                self._has_aggregated_rights |= ("clusterroles", at(value, "roleRef", "name")) in self._fields
            case "services" if at(value, "spec", "selector"):
                self._expose(("endpoints", key[1]), rf"subsets|metadata\.labels|{_ANNOTATIONS}", may_delete=True)
            case "services":  # The endpoints controller deletes those of any deleted Service.
                self._doomed.add(("endpoints", key[1]))

    def _expose(self, key: tuple[str, str], fields: str, *, may_delete: bool = False) -> None:
        self._fields.setdefault(key, set()).add(fields)
        if may_delete:
            self._doomed.add(key)

    def omit_their_objects(self, operation: Operation, body: Any) -> Any:
        """Return a list, table or watch without the objects that controllers have created."""
        if not self.is_active or not (items := list_items(body)):
            return body
        return replace_items(body, [item for item in items if not self.is_theirs(operation.plural, name_item(item))])

    def is_theirs(self, plural: str, name: str) -> bool:
        """Return whether a controller may have created an object."""
        is_made = plural in self._made or _IN_EACH_NAMESPACE.get(plural) == name
        return self.is_active and bool(name) and is_made and (plural, name) not in self._created

    def blank_their_versions(self, operation: Operation, value: Any) -> Any:
        """Return a response of the reference without the versions that controllers may have replaced.

        The comparison would learn a wrong order from them, and blame the next object whose version does not fit it.
        """
        if not self.is_active or (operation.verb == "create" and not operation.subresource):
            return value
        if items := list_items(value):
            return replace_items(value, [self._blank_version(operation.plural, item) for item in items])
        return self._blank_version(operation.plural, value)

    def _blank_version(self, plural: str, item: Any) -> Any:
        if not name_item(item) or not self._may_change(plural, name_item(item)):
            return item
        if "metadata" not in item:  # an event or a row
            return item | {"object": self._blank_version(plural, item["object"])}
        return item | {"metadata": item["metadata"] | {"resourceVersion": ""}}

    def owns_field(self, operation: Operation, difference: Difference, name: str) -> bool:
        """Return whether controllers write a field of the object with a name. None has seen one that is being created."""
        if not self.is_active or (operation.verb == "create" and not operation.subresource):
            return False
        field = name_field(difference)
        if field == "metadata.resourceVersion":
            return not name or self._may_change(operation.plural, name)  # Each write moves the version of a list.
        if operation.subresource == "status" and self._sets_status(operation, field):
            return False
        patterns = self._list_fields(operation.plural, name)
        if difference.expected is MISSING and isinstance(difference.seen, dict) and difference.seen:
            return all(any(re.match(pattern, f"{field}.{key}") for pattern in patterns) for key in difference.seen)
        return any(re.match(pattern, field) for pattern in patterns)

    def _sets_status(self, operation: Operation, field: str) -> bool:
        """Return whether the request decides a field of the status, whatever was stored before."""
        if operation.verb == "update":
            return field.startswith("status")
        sent = at(self._sent, *field.split(".")) if field.startswith("status.") else None
        return sent is not None and not isinstance(sent, dict | list)

    def may_conflict(self, operation: Operation) -> bool:
        """Return whether a controller's write may have outdated the version, or taken the fields, that a request has."""
        has_version = at(self._sent, "metadata", "resourceVersion") or at(self._sent, "preconditions", "resourceVersion")
        is_conditional = has_version or "resourceVersion" in str(self._sent) or operation.verb == "apply"
        return self.is_active and bool(is_conditional) and self._may_change(operation.plural, operation.name)

    def may_explain_status(self, operation: Operation, expected: int, seen: int) -> bool:
        """Return whether a controller's write can cause another status. None makes a stale version current."""
        if not self.is_active:
            return False
        plural, name = operation.plural, operation.name
        codes = {expected, seen}
        depends_on_existence = _NOT_FOUND in codes or (_CONFLICT in codes and operation.verb == "create") or codes == {200, 201}
        if depends_on_existence and (self._may_delete(plural, name) or self.is_theirs(plural, name)):
            return True
        if operation.subresource == "eviction":
            return self._has_created("poddisruptionbudgets") or self._may_change(plural, name)
        needs_quota = operation.verb not in _TAKE_NOTHING and self._has_created("resourcequotas")
        if _FORBIDDEN in codes and (needs_quota or self._uses_aggregated_rights()):
            return True
        if (operation.resource, operation.verb, expected, seen) == ("nodes", "update", 200, 422):
            return not at(self._sent, "spec", "podCIDR")  # The range allocator may have set one, which no update may remove.
        if seen == _CONFLICT:
            return self.may_conflict(operation) or (operation.subresource == "binding" and self._may_change(plural, name))
        return codes <= {200, 403, 422} and self._is_validated_by_their_status(operation)

    def _is_validated_by_their_status(self, operation: Operation) -> bool:
        """Return whether the validation of an update reads a stored status that a controller may have written."""
        reads_status = operation.subresource in ("status", "resize") or operation.plural in ("persistentvolumeclaims", "jobs")
        is_update = operation.verb not in ("create", "get", "list", "table", "watch", "delete")
        return reads_status and is_update and self._may_change(operation.plural, operation.name)

    def may_explain_body(self, operation: Operation, expected: Any, seen: Any) -> bool:
        """Return whether a response is about other objects, causes or rights, because of what controllers have written."""
        if not self.is_active:
            return False
        if at(expected, "reason") == at(seen, "reason") == "Invalid" and self._is_validated_by_their_status(operation):
            return bool(at(expected, "details", "causes") != at(seen, "details", "causes"))
        if operation.subresource == "eviction" and at(expected, "reason") == at(seen, "reason") == "TooManyRequests":
            return bool(at(expected, "details") != at(seen, "details"))  # They say whether the budget's status is current.
        if operation.name == ROOT_CA and self._paged:  # The reference's copy has no content.
            return True
        if operation.plural.endswith("reviews"):
            return self._has_aggregated_rights and at(expected, "status") != at(seen, "status")
        query = self._request.query
        has_their_objects = operation.plural in self._made or (operation.plural in _IN_EACH_NAMESPACE and not self._is_complete())
        if has_their_objects and query.keys() & {"limit", "continue"} and "labelSelector" not in query:  # They shift the pages.
            return operation.verb != "watch" and name_page(expected) != name_page(seen)
        ours = [*map(name_item, list_items(expected))]
        theirs = [*map(name_item, list_items(seen))]
        uneven = [name for name in {*ours, *theirs} if ours.count(name) != theirs.count(name)]
        return bool(uneven) and all(self._may_change(operation.plural, name) for name in uneven)

    def _is_complete(self) -> bool:
        """Return whether the reference has the controllers' object, too, in the state that the request reads."""
        since = self._complete_since.get(self._request.path)
        version = self._request.query.get("resourceVersion", "")
        return since is not None and not self._has_deleted_namespace and not (version.isdecimal() and int(version) < since)

    def _uses_aggregated_rights(self) -> bool:
        return self._has_aggregated_rights and bool(self._request.headers.keys() & {"impersonate-user", "authorization"})

    def _has_created(self, plural: str) -> bool:
        return any(plural == created for created, _ in self._created)

    def _list_fields(self, plural: str, name: str) -> set[str]:
        fields = {*self._fields.get((plural, name), ()), *filter(None, [_ALWAYS.get(plural)])}
        if self._has_deleted_namespace or (plural in self._made and plural != "events"):
            fields.add(_COLLECTED)
        return fields

    def _may_change(self, plural: str, name: str) -> bool:
        return bool(self._list_fields(plural, name)) or (plural, name) in self._doomed

    def _may_delete(self, plural: str, name: str) -> bool:
        is_adoptable = plural in self._made and (plural, name) in self._created and plural != "events"
        return self._has_deleted_namespace or is_adoptable or (plural, name) in self._doomed


def _may_run(pod: Any) -> bool:
    """Return whether the default scheduler or a kubelet may be responsible for a pod."""
    if node := at(pod, "spec", "nodeName"):
        return not str(node).startswith(str(at(pod, "metadata", "namespace")))
    return bool(at(pod, "spec", "schedulerName") == "default-scheduler")


def _is_invented(node: Any, path: str) -> bool:
    """Return whether a node is named after the random namespace in a path, so that no cluster has it."""
    return str(node).startswith(path.partition("/namespaces/")[2].partition("/")[0])
