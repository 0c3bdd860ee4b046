"""The owner references, finalizers and labels that a controller changes.

Such a write replaces the very field that its sync has read. If it is the first sighting of its object, neither a response nor a
later snapshot has the earlier value, and the search cannot decide. But the request itself says what it takes away.
"""

from collections.abc import Callable, Iterable, Iterator
from itertools import product

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items, uid
from kubeproof.conformance.systems.kubernetes.objects.masks import find_masked_input
from kubeproof.conformance.systems.kubernetes.objects.partial import DELETION, FINALIZERS, LABELS, OWNERS
from kubeproof.conformance.systems.kubernetes.rules.authority import WRITABLE
from kubeproof.conformance.systems.kubernetes.write_validation.accounts import Bound, Difference
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.changes import list_patched
from kubeproof.conformance.systems.kubernetes.write_validation.fields.evidence import Evidence, Undetermined, index_by_uid
from kubeproof.conformance.systems.kubernetes.write_validation.fields.targets import has_stayed
from kubeproof.impl.client.requests import Object, Resource
from kubeproof.impl.controllers.adoption import selects


def check_release(
    resource: Resource, evidence: Evidence, matches: Callable[[Object, Object], bool] = selects
) -> Iterator[Difference]:
    """Check that a workload releases only an object that it may not have matched. Its selector must be immutable.

    Other labels in any response, such as that to the release itself, may come from an edit that the logs lack.
    """
    call = evidence.call
    for owner in _find_dropped_owners(evidence, [resource]):
        values = evidence.list_values(call.resource, call.key, LABELS, uid=at(call.body, "metadata", "uid") or "")
        values += evidence.list_shown(call.resource, call.key)
        if not at(owner, "spec", "selector") or find_masked_input(call.sender, owner, values):
            raise Undetermined
        if all(matches(owner, value) for value in values):
            yield Difference(OWNERS, None, Bound(f"the owner {_name(owner)}, whose selector matches"))


def check_orphaning(evidence: Evidence) -> Iterator[Difference]:
    """Check that the garbage collector removes the last reference of an object only if that owner is being deleted.

    Beside another owner, it also removes a reference with the right uid and a wrong name, which the patch does not show.
    If the owner never appears again, the logs may just omit its deletion.
    """
    response = evidence.call.response
    if not at(response, "metadata", "uid") or items(response, *OWNERS):
        raise Undetermined
    owners = [*_find_dropped_owners(evidence, [resource for resource, _ in evidence.store.kinds.values()])]
    references = [owner["metadata"] | {"apiVersion": owner["apiVersion"], "kind": owner["kind"]} for owner in owners]
    if owners and all(has_stayed(evidence, reference, must_reappear=True) for reference in references):
        yield Difference(OWNERS, None, Bound(f"the owner {_name(owners[0])}, which is not deleted"))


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
    for dropped, resource in product(_list_dropped_uids(evidence.call), resources):
        for key in evidence.select_keys(resource, index_by_uid, dropped):
            if key.namespace == evidence.call.key.namespace:
                values = (version.value for version in evidence.store.list_versions(resource, key))
                yield next(value for value in values if value and uid(value) == dropped)


def _list_dropped_uids(patch: Call) -> list[str]:
    return [owner["uid"] for owner in items(patch.body, *OWNERS) if at(owner, "$patch") == "delete" and at(owner, "uid")]


def _name(owner: Object) -> str:
    return f"{owner['kind']} {owner['metadata']['name']}"
