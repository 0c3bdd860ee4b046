"""Finds the owners of a written object, since most controllers write an object in a sync of its owner."""

from collections.abc import Iterator

from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.impl.client.requests import Object
from kubeproof.impl.client.view import Key


def list_metadata(call: Call, store: Store) -> Iterator[Object]:
    """Yield the metadata of the written object: as sent, as returned, and in the versions that a cache may have had."""
    recent = store.list_recent(call.resource, call.key, call.began - store.settings.longest_lag_s, call.began)
    for value in (call.body, call.response, *[version.value for version in recent]):
        if isinstance(value, dict):
            yield value.get("metadata") or {}


def list_owners(call: Call, store: Store) -> Iterator[Object]:
    """Yield the owner references that the written object has or has recently had."""
    for metadata in list_metadata(call, store):
        yield from [owner for owner in metadata.get("ownerReferences") or () if owner.keys() >= {"apiVersion", "kind", "name"}]


def find_owner_keys(kind: str, call: Call, store: Store) -> list[Key]:
    """Return the key of the written object if it is of a kind, and otherwise the keys of its owners of that kind."""
    if call.resource.plural == f"{kind.lower()}s":
        return [call.key]
    return [Key(call.key.namespace, owner["name"]) for owner in list_owners(call, store) if owner["kind"] == kind]
