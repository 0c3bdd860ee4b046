"""The table of the forms of a write: each verb, patch type and precondition, with and without finalizers.

The survey, the races and the load all draw from WRITES, so a new row is tried alone, raced against each rival, and sent under
faults. A form builds its request from the copy of the object that its client has last seen, which may be stale.
"""

from collections.abc import Callable, Mapping, Sequence
from enum import Enum, auto
from functools import partial
from typing import Any, NamedTuple

from kubeproof.conformance.conform.apiserver.client import Address, Request
from kubeproof.conformance.conform.apiserver.resources import CUSTOM, FREE_FIELDS, GROUP, NODE, PODS, Resource
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.client.requests import Object

FINALIZER = f"{GROUP}/hold"
HOME = f"{GROUP}/namespace"
"""The label that repeats an object's namespace. A read of all namespaces selects by it, and so gets no objects of others."""
COLOUR = f"{GROUP}/colour"
"""The label that writes change, so that objects enter and leave selectors."""
RED = "red"
BLUE = "blue"
MERGE = "application/merge-patch+json"
STRATEGIC = "application/strategic-merge-patch+json"
UID = ("uid",)
VERSION = ("resourceVersion",)


class State(Enum):
    """Where an object is in its life."""

    ABSENT = auto()
    PLAIN = auto()
    PROTECTED = auto()
    """It has a finalizer."""
    TERMINATING = auto()


class Change(NamedTuple):
    """What a client wants to write, and the copy of the object that it has."""

    address: Address
    mark: dict[str, str]
    known: Mapping[str, Any] = {}
    colour: str = RED

    def get_preconditions(self, names: Sequence[str]) -> Object:
        """Return these fields of the copy's metadata."""
        return {name: at(self.known, "metadata", name) for name in names}

    def apply_to(self, base: Mapping[str, Any], **metadata: Any) -> Object:
        """Return an object or a patch with the mark, the labels, and further metadata."""
        labels = {HOME: self.address.namespace, COLOUR: self.colour}
        metadata["labels"] = (at(base, "metadata", "labels") or {}) | labels
        metadata["annotations"] = (at(base, "metadata", "annotations") or {}) | self.mark
        changed = {**base, "metadata": (base.get("metadata") or {}) | metadata}
        if field := FREE_FIELDS.get(self.address.resource.name):
            changed[field] = (base.get(field) or {}) | self.mark | {"colour": self.colour}
        return changed


def read_state(known: Mapping[str, Any]) -> State:
    """Return the state of a copy, which is empty if there is no object."""
    if not known:
        return State.ABSENT
    if at(known, "metadata", "deletionTimestamp"):
        return State.TERMINATING
    return State.PROTECTED if at(known, "metadata", "finalizers") else State.PLAIN


def create(change: Change, **metadata: Any) -> Request:
    """Build a creation. Of the template's metadata only labels and annotations are kept, since it may come from a cluster."""
    template = change.address.resource.template
    base = {key: value for key, value in template.items() if key != "status"}
    base["metadata"] = {key: at(template, "metadata", key) for key in ("labels", "annotations")}
    return Request("create", change.address, body=change.apply_to(base, name=change.address.name, **metadata))


def patch(change: Change, given: Sequence[str] = (), content_type: str = MERGE, **metadata: Any) -> Request:
    """Build a merge patch with the preconditions that are `given`."""
    body = change.apply_to({}, **change.get_preconditions(given), **metadata)
    return Request("patch", change.address, body=body, content_type=content_type)


def delete(change: Change, given: Sequence[str] = ()) -> Request:
    """Build a deletion. Its policy is explicit, since that of some kinds would leave the rest to the garbage collector."""
    options: Object = {"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background"}
    if change.address.resource.name == PODS:
        options["gracePeriodSeconds"] = 0  # No kubelet would end a bound pod.
    if given:
        options["preconditions"] = change.get_preconditions(given)
    return Request("delete", change.address, body=options)


def bind(pod: Address) -> Request:
    """Build the binding of a pod."""
    binding = {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": pod.name}, "target": {"kind": "Node", "name": NODE}}
    return Request("create", pod, body=binding, subresource="binding")


def update(change: Change, **metadata: Any) -> Request:
    """Build an update of the copy."""
    return Request("update", change.address, body=change.apply_to(change.known, **metadata))


def _update_unconditionally(change: Change) -> Request:
    metadata = {key: value for key, value in change.known["metadata"].items() if key not in UID + VERSION}
    return update(change._replace(known={**change.known, "metadata": metadata}))


def _update_status(change: Change) -> Request:
    return Request("update", change.address, body={**change.known, "status": change.mark}, subresource="status")


def _patch_json(change: Change, given: Sequence[str] = (), *, releases: bool = False) -> Request:
    tested = change.get_preconditions(given)
    steps = [{"op": "test", "path": f"/metadata/{name}", "value": value} for name, value in tested.items()]
    steps += [{"op": "add", "path": f"/metadata/annotations/{key}", "value": value} for key, value in change.mark.items()]
    if releases:
        steps.append({"op": "remove", "path": "/metadata/finalizers"})
    return Request("patch", change.address, body=steps, content_type="application/json-patch+json")


def _apply(change: Change, given: Sequence[str] = ()) -> Request:
    [client] = change.mark
    body = create(change, **change.get_preconditions(given)).body
    return Request("patch", change.address, {"fieldManager": client, "force": "true"}, body, "application/apply-patch+yaml")


def _delete_collection(change: Change) -> Request:
    selectors = {"fieldSelector": f"metadata.name={change.address.name}"}
    return delete(change)._replace(verb="deletecollection", query=selectors)


def delete_by_colour(change: Change) -> Request:
    """Build the deletion of all blue objects. Markers are always red."""
    selectors = {"labelSelector": f"{COLOUR}={BLUE}"}
    return Request("deletecollection", change.address.collection, selectors, delete(change).body)


def _run_dry(build: Callable[[Change], Request], change: Change) -> Request:
    request = build(change).add_query({"dryRun": "All"})
    if request.verb == "delete":  # A server ignores the query of a deletion that has a body.
        return request._replace(body=request.body | {"dryRun": ["All"]})
    return request


class Write(NamedTuple):
    """A form of write, and the state of the object in which it must succeed."""

    name: str
    state: State
    build: Callable[[Change], Request]
    declined_with: tuple[int, ...] = ()
    """The statuses with which a correct server may say that a resource does not offer this form."""
    optional_verb: str = ""
    """Its verb, if the discovery of a resource may lack that."""


DRY_RUNS = (
    Write("dry run of a creation", State.ABSENT, partial(_run_dry, create)),
    Write("dry run of an update", State.PLAIN, partial(_run_dry, update), optional_verb="update"),
    Write("dry run of a patch", State.PLAIN, partial(_run_dry, patch)),
    Write("dry run of a deletion", State.PLAIN, partial(_run_dry, delete)),
)
IDEMPOTENT = (
    Write("apply that creates", State.ABSENT, _apply),
    Write("merge patch", State.PLAIN, patch),
    Write("update", State.PLAIN, update, optional_verb="update"),
)
DELETE_COLLECTION = Write("deletecollection", State.PLAIN, _delete_collection, optional_verb="deletecollection")
WRITES = (
    Write("create", State.ABSENT, create),
    *IDEMPOTENT,
    Write("update without a resourceVersion", State.PLAIN, _update_unconditionally, (409, 422), optional_verb="update"),
    Write("merge patch with a resourceVersion", State.PLAIN, partial(patch, given=VERSION)),
    Write("merge patch with a uid", State.PLAIN, partial(patch, given=UID)),
    Write("strategic merge patch", State.PLAIN, partial(patch, content_type=STRATEGIC), (415,)),
    Write("JSON patch", State.PLAIN, _patch_json),
    Write("JSON patch that tests the resourceVersion", State.PLAIN, partial(_patch_json, given=VERSION)),
    Write("apply", State.PLAIN, _apply),
    Write("apply with a resourceVersion", State.PLAIN, partial(_apply, given=VERSION)),
    Write("patch that adds a finalizer", State.PLAIN, partial(patch, finalizers=[FINALIZER])),
    Write("delete", State.PLAIN, delete),
    Write("delete with a uid", State.PLAIN, partial(delete, given=UID)),
    Write("delete with a resourceVersion", State.PLAIN, partial(delete, given=VERSION)),
    DELETE_COLLECTION,
    Write("delete despite a finalizer", State.PROTECTED, delete),
    Write("delete with both preconditions despite a finalizer", State.PROTECTED, partial(delete, given=UID + VERSION)),
    Write("deletecollection despite a finalizer", State.PROTECTED, _delete_collection, optional_verb="deletecollection"),
    Write("second delete", State.TERMINATING, delete),
    Write(
        "patch of the last finalizer with preconditions", State.TERMINATING, partial(patch, given=UID + VERSION, finalizers=None)
    ),
    Write("patch of the last finalizer", State.TERMINATING, partial(patch, finalizers=None)),
    Write("JSON patch of the last finalizer", State.TERMINATING, partial(_patch_json, given=UID, releases=True)),
    Write("update of the last finalizer", State.TERMINATING, partial(update, finalizers=[]), optional_verb="update"),
    *DRY_RUNS,
)


def list_writes(resource: Resource) -> Sequence[Write]:
    """Return the forms to try. A valid status is known only for the test's own custom resource."""
    if resource.name == CUSTOM:
        return (*WRITES, Write("update of the status", State.PLAIN, _update_status))
    return WRITES
