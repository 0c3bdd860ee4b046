"""Deletes objects whose owners are gone, and lets owners go that wait for their dependents.

A deletion in the foreground leaves the owner, with a finalizer, until no dependent is left that blocks it. A deletion that
orphans leaves it until its dependents have lost their references. See kubernetes, pkg/controller/garbagecollector.
"""

from collections.abc import Collection, Generator, Iterable, Iterator
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import (
    Change,
    Controller,
    Enqueue,
    Failed,
    Next,
    Reporting,
    Step,
    Watched,
    Work,
    sent_unless_gone,
)
from kubeproof.impl.client.requests import Object, Resource, delete, get, merge, patch
from kubeproof.impl.client.view import Key, View, by_owner, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.kinds import STORED, Stored, custom_kinds, definitions_of, kind_of
from kubeproof.impl.release import Behaviour, Release

FOREGROUND, ORPHAN = "foregroundDeletion", "orphan"
BUILT_IN = frozenset(each.resource for each in STORED)
UNWATCHED_PERIOD_S = 30
"""An owner of a kind that is not watched is looked for so often."""
ATTEMPTS = 4
"""How often the removal of a finalizer is sent if it conflicts (client-go's retry.DefaultBackoff)."""


class Item(NamedTuple):
    """An object of any kind."""

    resource: Resource
    key: Key

    @property
    def path(self) -> str:
        """Its address."""
        return self.resource.path(*self.key)


class Bereft(NamedTuple):
    """An object whose owner of a custom kind was seen to go. Once that kind is deleted, too, nobody can be asked about it."""

    item: Item
    owner: str
    """Its uid."""


class Unresolved(NamedTuple):
    """An object that names an owner of a kind that is not watched.

    Kubernetes queues a virtual node for that owner, and not the object. So the object is not looked at until the
    API server knows that kind, even if its reference names another one by then.
    """

    item: Item
    api_version: str
    kind: str
    owner: str
    """Its uid."""


def garbage_collector(bugs: Bugs) -> Controller:
    """The controller for all kinds."""

    def watched(kinds: Iterable[Stored]) -> tuple[Watched, ...]:
        return tuple([Watched(each.resource, partial(_concerned, bugs)) for each in kinds])

    reconcile = partial(_reconcile, bugs)
    return Controller("generic-garbage-collector", watched(STORED), reconcile, custom=lambda view: watched(custom_kinds(view)))


def _concerned(bugs: Bugs, view: View, change: Change) -> Iterator[Item | Bereft | Unresolved]:
    """The dependents of an object that is deleted, the object itself, and owners that need not wait for it any more.

    One that was deleted and created again while its watch was broken has changed its uid.
    """
    old, new = change.old, change.new
    if old and new and _facts(old) == _facts(new):
        return
    key = key_of(change.value)
    if new is None and change.resource not in BUILT_IN:
        yield from [Bereft(item, change.value["metadata"]["uid"]) for item, _ in _dependents(view, change.value)]
    elif new is None or _waits(new):
        yield from [item for item, _ in _dependents(view, change.value)]
    if new and not (bugs.deletions_of_owners_only and old is None):
        yield from _list_looks(view, change, new)
    if old and new and old["metadata"]["uid"] != new["metadata"]["uid"]:
        yield from [item for item, _ in _dependents(view, old)]
    for owner in _owners(old or {"metadata": {}}):
        kind = kind_of(view, owner)
        if kind and (new is None or owner not in _owners(new)):
            item = Item(kind.resource, _owner_key(kind, key.namespace, owner))
            yield item
            yield from _list_blockers(view, item)


def _list_looks(view: View, change: Change, value: Object) -> Iterator[Item | Unresolved]:
    """The keys for an object that is deleted, or has got an owner that is not cached (addDependentToOwners).

    So a late dependent of an owner that already waits stays until that owner is looked at again. References are told apart by
    their uids, so one that only gets another kind or name is not new (referencesDiffs).
    """
    item, old = Item(change.resource, key_of(value)), change.old
    if _is_deleted(value):
        yield item
        return
    known = {owner["uid"] for owner in _owners(old)} if old and old["metadata"]["uid"] == value["metadata"]["uid"] else set()
    for owner in _owners(value):
        if owner["uid"] not in known and (change.is_initial or not _find_cached(view, item.key.namespace, owner)):
            yield item if kind_of(view, owner) else Unresolved(item, owner["apiVersion"], owner["kind"], owner["uid"])


def _list_blockers(view: View, item: Item) -> list[Item]:
    """The dependents for which an owner still waits (processDeletingDependentsItem)."""
    owner = view.get(*item)
    if owner is None or not _waits(owner):
        return []
    return [dependent for dependent, value in _dependents(view, owner) if _blocks(value, owner) and not _is_deleted(value)]


def _facts(value: Object) -> tuple[object, ...]:
    """What this controller depends on."""
    metadata = value["metadata"]
    return tuple([metadata.get(name) for name in ("uid", "deletionTimestamp", "finalizers", "ownerReferences")])


def _reconcile(bugs: Bugs, view: View, _memory: None, key: Item | Bereft | Unresolved, _now: float) -> Reporting:
    item = key if isinstance(key, Item) else key.item
    value = view.get(*item)
    if value is None:
        return None
    if isinstance(key, Unresolved):
        if any(owner["uid"] == key.owner for owner in _owners(value)):
            yield from _discovered({"apiVersion": key.api_version, "kind": key.kind})
            yield Enqueue(item)
        return None
    lost = [each for each in _owners(value) if isinstance(key, Bereft) and each["uid"] == key.owner]
    if lost and not _is_deleted(value) and kind_of(view, lost[0]) is None and not definitions_of(view, lost[0]):
        yield from _forsake(view, item, value, lost[0])
        return None
    return (yield from _look(bugs, view, item, value))


def _forsake(view: View, item: Item, value: Object, owner: Object) -> Work:
    """Delete an object whose only owner is gone with its kind. One that has others loses this one."""
    latest = yield from _read_latest(item, value)
    if latest is None or owner not in _owners(latest):
        return
    if len(_owners(latest)) > 1:
        yield from _disown(item, latest, [owner["uid"]])
    else:
        yield from _delete(view.release, item, latest, _policy(latest))


def _look(bugs: Bugs, view: View, item: Item, value: Object) -> Step:
    """Do what an object calls for."""
    if _is_deleted(value):
        finalizers = _finalizers(value)
        if ORPHAN in finalizers:
            yield from _orphan(view, item, value)
        elif FOREGROUND in finalizers and not any(_blocks(each, value) for _, each in _dependents(view, value)):
            yield from _stop_waiting(item, value)
        return None
    if all(_is_solid(view, item, owner) for owner in _owners(value)):
        return None
    latest = yield from _read_latest(item, value)
    if latest is None or not _owners(latest):
        return None
    return (yield from _collect(bugs, view, item, latest))


def _is_solid(view: View, item: Item, owner: Object) -> bool:
    """Whether the cache has an owner, and it does not wait for its dependents."""
    found = _find_cached(view, item.key.namespace, owner)
    return found is not None and not _waits(found)


def _find_cached(view: View, namespace: str, owner: Object) -> Object | None:
    kind = kind_of(view, owner)
    found = view.get(kind.resource, _owner_key(kind, namespace, owner)) if kind else None
    return found if found and found["metadata"]["uid"] == owner["uid"] else None


def _owner_key(kind: Stored, namespace: str, owner: Object) -> Key:
    return Key(namespace if kind.is_namespaced else "", owner["name"])


def _read_latest(item: Item, value: Object) -> Generator[Request, Response, Object | None]:
    """Read a cached object from the API server. Return None if it is deleted or replaced (attemptToDeleteItem)."""
    latest = yield from sent_unless_gone(get(item.path))
    return latest if latest and latest["metadata"]["uid"] == value["metadata"]["uid"] else None


def _stop_waiting(item: Item, value: Object) -> Work:
    """Release an owner that no cached dependent blocks. One that is not cached yet does not count (k/k#26120)."""
    if (yield from _read_latest(item, value)):
        yield from _finalize(item, FOREGROUND)


def _orphan(view: View, item: Item, value: Object) -> Work:
    """Remove the references to an owner from its cached dependents, then its finalizer.

    A dependent that is not cached yet keeps its reference, and is deleted later (k/k#26120).
    """
    for dependent, each in _dependents(view, value):
        yield from _disown(dependent, each, [value["metadata"]["uid"]])
    yield from _finalize(item, ORPHAN)


def _collect(bugs: Bugs, view: View, item: Item, value: Object) -> Step:
    """Delete an object if none of its owners is left, else remove its references to those that are gone."""
    gone, is_waited_for, is_known = [], False, True
    for owner in _owners(value):
        kind = kind_of(view, owner)
        if kind is None:
            kind, is_known = (yield from _discovered(owner)), False
        if kind.is_namespaced and not item.key.namespace:
            return None  # an object of the whole cluster cannot have such an owner: it is left alone
        found = yield from _found(bugs, view, kind, item.key.namespace, owner)
        if found is None or _waits(found):
            gone.append(owner["uid"])
            is_waited_for = is_waited_for or found is not None
    if len(gone) < len(_owners(value)):
        if gone:
            yield from _disown(item, value, gone)
        return None if is_known else Next(after_s=UNWATCHED_PERIOD_S)
    dependents = [each for _, each in _dependents(view, value)]
    if is_waited_for and dependents:
        if any(_waits(each) for each in dependents):
            yield from _unblock(item, value)  # they own each other: nobody waits for anybody
        yield from _delete(view.release, item, value, "Foreground")
    else:
        yield from _delete(view.release, item, value, _policy(value))
    return None


def _found(bugs: Bugs, view: View, kind: Stored, namespace: str, owner: Object) -> Generator[Request, Response, Object | None]:
    """Read the owner of this name and uid from the API server, even if it is cached (isDangling)."""
    key = _owner_key(kind, namespace, owner)
    if bugs.unseen_owners_missing:
        found = view.get(kind.resource, key)
    else:
        found = yield from sent_unless_gone(get(kind.resource.path(*key)))
    return found if found and found["metadata"]["uid"] == owner["uid"] else None


def _discovered(owner: Object) -> Generator[Request, Response, Stored]:
    """A kind that is not watched. Raises Failed if the API server does not know it, either: it may come."""
    group_version = f"/apis/{owner['apiVersion']}" if "/" in owner["apiVersion"] else f"/api/{owner['apiVersion']}"
    answer = yield from sent_unless_gone(get(group_version))
    for each in (answer or {"resources": ()})["resources"]:
        if each["kind"] == owner["kind"] and "/" not in each["name"]:
            return Stored(Resource(group_version, each["name"]), each["name"], each["namespaced"])
    raise Failed(f"unknown kind of an owner: {owner['apiVersion']} {owner['kind']}")


def _dependents(view: View, owner: Object) -> list[tuple[Item, Object]]:
    uid, kinds = owner["metadata"]["uid"], (*STORED, *custom_kinds(view))
    return [(Item(kind.resource, key_of(each)), each) for kind in kinds for each in view.select(kind.resource, by_owner, uid)]


def _owners(value: Object) -> list[Object]:
    owners: list[Object] = value["metadata"].get("ownerReferences") or []
    return owners


def _finalizers(value: Object) -> list[str]:
    finalizers: list[str] = value["metadata"].get("finalizers") or []
    return finalizers


def _policy(value: Object) -> str:
    """How an object wants its own dependents to be treated."""
    finalizers = _finalizers(value)
    return "Orphan" if ORPHAN in finalizers else "Foreground" if FOREGROUND in finalizers else "Background"


def _is_deleted(value: Object) -> bool:
    return "deletionTimestamp" in value["metadata"]


def _waits(value: Object) -> bool:
    """Whether an object is deleted in the foreground."""
    return _is_deleted(value) and FOREGROUND in _finalizers(value)


def _blocks(value: Object, owner: Object) -> bool:
    uid = owner["metadata"]["uid"]
    return any(each["uid"] == uid and each.get("blockOwnerDeletion") for each in _owners(value))


def _delete(release: Release, item: Item, value: Object, policy: str) -> Work:
    """Delete an object that has not changed since it was read, or else one whose owners have not (deleteObject)."""
    uid = value["metadata"]["uid"]
    if not release.has(Behaviour.GARBAGE_DELETED_BY_VERSION):
        yield from sent_unless_gone(delete(item.path, uid, propagationPolicy=policy))
        return
    preconditions = {"uid": uid, "resourceVersion": value["metadata"]["resourceVersion"]}
    response = yield delete(item.path, uid, preconditions=preconditions, propagationPolicy=policy)
    if response.code != 409:
        _require_success(item, response)
        return
    latest = yield from _read_latest(item, value)
    if latest is None:
        return
    if _owners(latest) != _owners(value):
        raise Failed(f"{item.path}: the owners have changed")
    yield from sent_unless_gone(delete(item.path, uid, propagationPolicy=policy))


def _disown(item: Item, value: Object, owners: Collection[str]) -> Work:
    """Remove the references to owners with these uids."""
    removals = [{"$patch": "delete", "uid": uid} for uid in owners]
    kept = [one for one in _owners(value) if one["uid"] not in owners]
    yield from _patch_owners(item, value, removals, kept)


def _unblock(item: Item, value: Object) -> Work:
    """Let no owner wait for an object. Only the references that block are patched (attemptToDeleteItem)."""
    unblocked = [one | {"blockOwnerDeletion": False} for one in _owners(value)]
    changes = [owner | {"blockOwnerDeletion": False} for owner in _owners(value) if owner.get("blockOwnerDeletion")]
    yield from _patch_owners(item, value, changes, unblocked)


def _patch_owners(item: Item, value: Object, changes: list[Object], result: list[Object]) -> Work:
    """Send the changes as a strategic merge patch. Custom kinds reject that, and get the resulting list (patch.go)."""
    uid = value["metadata"]["uid"]
    response = yield patch(item.path, uid, {"metadata": {"uid": uid} | ({"ownerReferences": changes} if changes else {})})
    if response.code == 415:
        metadata = {"resourceVersion": value["metadata"]["resourceVersion"], "ownerReferences": result}
        response = yield merge(item.path, {"metadata": metadata})
    _require_success(item, response)


def _finalize(item: Item, finalizer: str) -> Work:
    """Remove a finalizer from whichever object has the name now (removeFinalizer)."""
    for _ in range(ATTEMPTS):
        latest = yield from sent_unless_gone(get(item.path))
        if latest is None or finalizer not in _finalizers(latest):
            return
        kept = [one for one in _finalizers(latest) if one != finalizer]
        metadata = {"resourceVersion": latest["metadata"]["resourceVersion"], "finalizers": kept}
        response = yield merge(item.path, {"metadata": metadata})
        if response.code != 409:
            _require_success(item, response)
            return
    raise Failed(f"{item.path}: the removal of {finalizer} conflicts")


def _require_success(item: Item, response: Response) -> None:
    """Raise Failed unless a write has succeeded, or its object is deleted."""
    if response.code >= 400 and response.code != 404:
        raise Failed(f"{item.path}: {response.code} {response.body.get('message', '')}")
