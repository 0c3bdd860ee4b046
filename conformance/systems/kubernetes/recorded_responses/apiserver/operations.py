"""Tells which feature of an API server a request uses, and whether a response says that the server lacks it."""

from typing import Any, NamedTuple

from kubeproof.conformance.run.results.features import NOT_IMPLEMENTED, Feature, Support
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.messages import Request
from kubeproof.impl.apiserver.paths import Target

PATCHES = {
    "application/merge-patch+json": "merge patch",
    "application/strategic-merge-patch+json": "strategic merge patch",
    "application/json-patch+json": "JSON patch",
    "application/apply-patch+yaml": "apply",
}


class Operation(NamedTuple):
    """A verb on a resource. `name` is that of the object, or empty for a whole collection."""

    verb: str
    plural: str
    subresource: str = ""
    name: str = ""

    @property
    def resource(self) -> str:
        return f"{self.plural}/{self.subresource}" if self.subresource else self.plural

    @property
    def feature(self) -> str:
        return f"{self.resource}: {self.verb}"


def identify_operation(request: Request, target: Target | None, body: Any) -> Operation:
    """Return what a request does."""
    if target is None:
        is_document = request.path.count("/") <= 3
        return Operation(request.path, "discovery") if is_document else Operation(request.method.lower(), "unknown paths")
    name = target.name or str(at(body, "metadata", "name") or "")
    return Operation(_name_verb(request, target), target.kind.plural, target.subresource, name)


def _name_verb(request: Request, target: Target) -> str:
    match request.method:
        case "GET" if target.is_watch or request.query.get("watch") in ("1", "true"):
            return "watch"
        case "GET" if "as=Table" in request.headers.get("accept", ""):
            return "table"
        case "GET":
            return "get" if target.name else "list"
        case "POST":
            return "create"
        case "PUT":
            return "update"
        case "PATCH":
            return PATCHES.get(request.headers.get("content-type", ""), "patch")
        case "DELETE":
            return "delete" if target.name else "deletecollection"
    return request.method


class Offer:
    """What a server has served so far. That is never absent, whatever it responds later. Several scripts share `served`."""

    def __init__(self, served: set[str]) -> None:
        self._served = served
        self.absent: dict[str, Feature] = {}

    def note_success(self, operation: Operation) -> None:
        """Record that an operation has worked."""
        self._served |= {operation.resource, operation.feature}

    def has_served(self, resource: str) -> bool:
        """Return whether any operation on a resource has worked."""
        return resource in self._served

    def may_lack(self, operation: Operation, code: int, body: Any) -> bool:
        """Return whether a response is about a path, a verb or a media type that has never worked, and not about an object."""
        if operation.feature in self._served or at(body, "code") not in (None, code) or at(body, "kind") not in (None, "Status"):
            return False
        if code != 404:
            return code in NOT_IMPLEMENTED
        if operation.resource in self.absent:
            return True
        needs_no_object = operation.verb == "create" or not operation.name
        return not at(body, "details", "name") and (needs_no_object or operation.resource not in self._served)

    def note_ended_watch(self, operation: Operation) -> bool:
        """Record a watch that the server has ended without an event, and return whether none has ever worked."""
        if operation.feature in self._served:
            return False
        self.absent[operation.feature] = Feature(operation.feature, Support.ABSENT, "it ends without an event")
        return True

    def note_absence(self, operation: Operation, code: int) -> None:
        """Record that the server lacks an operation, or its whole resource."""
        name = operation.resource if code == 404 and operation.resource not in self._served else operation.feature
        self.absent.setdefault(name, Feature(name, Support.ABSENT, f"status {code}"))
