"""The owner references, finalizers and labels that a controller changes.

Such a write replaces the very field that its sync has read. If it is the first sighting of its object, neither a response nor a
later snapshot has the earlier value, and the search cannot decide. But the request itself says what it takes away.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator

from kubeproof.conformance.systems.kubernetes.explain.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.changes import list_patched
from kubeproof.conformance.systems.kubernetes.explain.fields.evidence import Evidence, Undetermined
from kubeproof.conformance.systems.kubernetes.explain.fields.targets import has_stayed
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.objects.partial import DELETION, FINALIZERS, LABELS, OWNERS
from kubeproof.conformance.systems.kubernetes.rules.authority import WRITABLE
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.controllers.adoption import selects


def check_release(
    resource: Resource, evidence: Evidence, matches: Callable[[Object, Object], bool] = selects
) -> Iterator[Difference]:
    """Check that a workload releases only an object that it may not have matched. Its selector must be immutable."""
    call = evidence.call
    for owner in _find_dropped_owners(evidence, [resource]):
        values = evidence.list_values(call.resource, call.key, LABELS, uid=at(call.body, "metadata", "uid") or "")
        if at(owner, "spec", "selector") and all(matches(owner, value) for value in values):
            yield Difference(OWNERS, None, Bound(f"the owner {_name(owner)}, whose selector matches"))


def check_orphaning(evidence: Evidence) -> Iterator[Difference]:
    """Check that the garbage collector removes the last reference of an object only if that owner is being deleted.

    Beside another owner, it also removes a reference with the right uid and a wrong name, which the patch does not show.
    """
    response = evidence.call.response
    if not at(response, "metadata", "uid") or items(response, *OWNERS):
        raise Undetermined
    for owner in _find_dropped_owners(evidence, [resource for resource, _ in evidence.store.kinds.values()]):
        if has_stayed(evidence, owner["metadata"] | {"apiVersion": owner["apiVersion"], "kind": owner["kind"]}):
            yield Difference(OWNERS, None, Bound(f"the owner {_name(owner)}, which is not deleted"))


def check_protection(finalizer: str, evidence: Evidence) -> Iterator[Difference]:
    """Check that only a claim or a volume that is being deleted loses its protection. An update repeats the cached object."""
    body = evidence.call.body
    if at(body, "metadata", "uid") and not at(body, *DELETION) and finalizer not in items(body, *FINALIZERS):
        yield Difference(FINALIZERS, at(body, *FINALIZERS), Bound(f"{finalizer} until the object is deleted"))


def check_patched(evidence: Evidence) -> Iterator[Difference]:
    """Check that a patch names only fields for which its sender is responsible."""
    call = evidence.call
    allowed = WRITABLE[call.sender][call.resource.plural]
    for field, _ in list_patched(call):
        if ".".join(field[:2]) not in allowed and ".".join(field) not in allowed:
            yield Difference(field, Bound("changed"), Bound("it to stay as it is"))


def _find_dropped_owners(evidence: Evidence, resources: Iterable[Resource]) -> Iterator[Object]:
    """Yield a state, from any time, of each known owner among some collections whose reference a patch removes."""
    dropped = _list_dropped_uids(evidence.call)
    store = evidence.store
    for resource in resources if dropped else ():
        for key in store.list_keys(resource, evidence.call.key.namespace):
            values = (version.value for version in store.list_versions(resource, key))
            if owner := next((value for value in values if at(value, "metadata", "uid") in dropped), None):
                yield owner


def _list_dropped_uids(patch: Call) -> list[str]:
    return [owner["uid"] for owner in items(patch.body, *OWNERS) if at(owner, "$patch") == "delete" and at(owner, "uid")]


def _name(owner: Object) -> str:
    return f"{owner['kind']} {owner['metadata']['name']}"
