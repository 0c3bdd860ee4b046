"""Finds the owners that may have been deleted by a client which a filter has dropped from the logs.

Such a deletion leaves one trace: the garbage collector deletes or orphans the dependents, and the owner never appears again. A
wrong collection differs from that in an owner which is written, read or listed afterwards, or which replaces, adopts or keeps a
dependent.
"""

from collections.abc import Iterable, Mapping
from contextlib import suppress
from typing import NamedTuple

import msgspec

from kubeproof.conformance.systems.kubernetes.logs.facts.facts import Exchange
from kubeproof.conformance.systems.kubernetes.logs.facts.objects import guess_resource
from kubeproof.conformance.systems.kubernetes.objects.edges import UNLOGGED_S

COLLECTOR = "generic-garbage-collector"
Name = tuple[str, str, str]
"""A resource, a namespace and a name."""


class _Owner(msgspec.Struct):
    uid: str = ""
    kind: str = ""
    name: str = ""


class _Metadata(msgspec.Struct, rename="camel"):
    name: str = ""
    owner_references: list[_Owner] | None = None


class _Dependent(msgspec.Struct):
    metadata: _Metadata


class _Collection(NamedTuple):
    """The uid of an owner, the times at which its first and last dependent were collected, and the revision then."""

    uid: str
    began: float
    last: float
    revision: int


_decode_dependent = msgspec.json.Decoder(_Dependent).decode


def find_vanished_owners(exchanges: Iterable[Exchange], listed: Mapping[str, int]) -> dict[str, float]:
    """Return by the uid of each such owner when its first dependent was collected. `listed` has the revisions of snapshots."""
    collections: dict[Name, _Collection] = {}
    deleted: set[Name] = set()
    read: dict[Name, bytes] = {}
    dependents: dict[Name, dict[Name, str]] = {}
    now = 0.0
    revision = 0
    for exchange in exchanges:
        request = exchange.request
        if exchange.code >= 300:
            continue
        now = request.ended
        revision = max(revision, request.at)
        name = exchange.plural, exchange.namespace, exchange.name
        gained: Mapping[Name, str] = {}
        lost: Mapping[Name, str] = {}
        if request.verb == "delete":
            deleted.add(name)
            dependents.pop(name, None)
        elif _may_set_owners(exchange):
            with suppress(ValueError, RecursionError):
                metadata = _decode_dependent(exchange.content).metadata
                name = exchange.plural, exchange.namespace, metadata.name
                old = {} if request.verb == "create" else dependents.get(name, {})
                new = dependents[name] = _name_owners(exchange.namespace, metadata)
                gained = {owner: uid for owner, uid in new.items() if owner not in old}
                lost = {owner: uid for owner, uid in old.items() if owner not in new}
        if request.sender == COLLECTOR and request.verb == "get":
            read[name] = exchange.content  # The response to a deletion may be only a status.
        if request.sender == COLLECTOR and request.verb == "delete":
            with suppress(ValueError, RecursionError):
                lost = _name_owners(exchange.namespace, _decode_dependent(read.pop(name, exchange.content)).metadata)
        if request.sender == COLLECTOR and (lost or request.verb == "delete"):
            for owner, uid in lost.items():
                if owner not in deleted:
                    began = collections[owner].began if owner in collections else request.began
                    collections[owner] = _Collection(uid, began, request.ended, revision)
        elif collections:
            for alive in (name, *gained):
                if alive in collections and request.began > collections[alive].began:
                    del collections[alive]
    keeping = {uid for owners in dependents.values() for uid in owners.values()}
    collections = {name: each for name, each in collections.items() if each.uid not in keeping or now < each.last + UNLOGGED_S}
    return {
        each.uid: each.began
        for name, each in collections.items()
        if name not in deleted and listed.get(each.uid, 0) <= each.revision
    }


def _may_set_owners(exchange: Exchange) -> bool:
    """Whether a request creates an object, or is a patch such as those that adopt, release and orphan one."""
    request = exchange.request
    if request.subresource:
        return False
    return request.verb == "create" or (request.verb == "patch" and b'"ownerReferences"' in exchange.sent)


def _name_owners(namespace: str, metadata: _Metadata) -> dict[Name, str]:
    """Return the uids of an object's owners."""
    return {
        (guess_resource(owner.kind, ""), "" if owner.kind == "Node" else namespace, owner.name): owner.uid
        for owner in metadata.owner_references or ()
    }
