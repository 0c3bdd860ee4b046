"""Ownership by selectors: a controller adopts orphans that match, and releases what no longer does.

See pkg/controller/controller_ref_manager.go.
"""

from collections.abc import Callable, Generator, Hashable, Iterable, Iterator

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Failed, Keys, sent
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import REPLICA_SETS, REPLICATION_CONTROLLERS, Object, Resource, get, patch
from kubeproof.impl.client.view import Key, View, by_controller, by_namespace, key_of
from kubeproof.impl.controllers.pods import is_deleted, reference_to

GONE, INVALID = 404, 422


def labels_of(value: Object) -> dict[str, str]:
    """The labels of an object."""
    return value["metadata"].get("labels") or {}


def selects(owner: Object, value: Object) -> bool:
    """Whether the selector of a controller matches an object of its namespace. That of a Job may be empty, and matches all."""
    selector = get_selector(owner)
    if selector and not selector.get("matchExpressions"):  # Each sync asks this of each pod, and most selectors are plain.
        labels = labels_of(value)
        return all(labels.get(key) == wanted for key, wanted in (selector.get("matchLabels") or {}).items())
    return selector_of(selector).matches(labels_of(value))


def get_selector(owner: Object) -> Object | None:
    """Return the label selector of a controller. A ReplicationController has only the labels."""
    selector: Object | None = owner["spec"].get("selector")
    return {"matchLabels": selector} if owner.get("kind") == "ReplicationController" else selector


def candidates(view: View, resource: Resource, owner: Object) -> list[Object]:
    """What a controller owns, and the orphans of its namespace."""
    own = view.select(resource, by_controller, owner["metadata"]["uid"])
    return own + list_orphans(view, resource, owner)


def list_orphans(view: View, resource: Resource, owner: Object) -> list[Object]:
    """Return the objects without a controller in the namespace of an owner."""
    return view.select(resource, by_controller, ("", owner["metadata"]["namespace"]))


def claim(
    owner: Object,
    own: Resource,
    resource: Resource,
    values: Iterable[Object],
    matches: Callable[[Object, Object], bool] = selects,
    finalizer: str = "",
) -> Generator[Request, Response, list[Object]]:
    """Adopt and release. Returns what the controller owns now.

    An orphan is adopted after a fresh read has shown that the owner still exists. `finalizer` comes and goes with the reference.
    An owner that is being deleted adopts and releases nothing. A failed patch is raised after the others were tried (ClaimPods).
    """
    claimed = []
    has_asked = False
    problems: list[str] = []
    for value in values:
        is_owned, is_matching = controller_of(value) == owner["metadata"]["uid"], matches(owner, value)
        if is_owned and is_matching:
            claimed.append(value)
        elif is_deleted(owner) or is_owned == is_matching or (is_matching and is_deleted(value)):
            continue
        elif is_owned:
            yield from _release(owner, resource, value, finalizer, problems)
        else:
            if not has_asked:
                yield from check_present(owner, own)
                has_asked = True
            if (yield from _adopt(owner, resource, value, finalizer, problems)):
                # The controller continues with the cached version, so its next update conflicts (controller_ref_manager.go).
                claimed.append(_add_finalizer(value, finalizer))
    if problems:
        raise Failed(problems[0])
    return claimed


def _add_finalizer(value: Object, finalizer: str) -> Object:
    """Return a cached pod as the Job controller amends it after its adoption (getPodsForJob)."""
    finalizers = value["metadata"].get("finalizers") or []
    if not finalizer or finalizer in finalizers:
        return value
    return value | {"metadata": value["metadata"] | {"finalizers": [*finalizers, finalizer]}}


def check_present(owner: Object, resource: Resource) -> Generator[Request, Response]:
    """Raise Failed unless a fresh read shows that an owner may adopt (RecheckDeletionTimestamp)."""
    fresh = yield from sent(get(resource.path(*key_of(owner))))
    if fresh["metadata"]["uid"] != owner["metadata"]["uid"] or is_deleted(fresh):
        raise Failed(f"{resource.path(*key_of(owner))}: cannot adopt, as it is being deleted")


def _adopt(
    owner: Object, resource: Resource, value: Object, finalizer: str, problems: list[str]
) -> Generator[Request, Response, Object | None]:
    change = {"ownerReferences": [reference_to(owner)]} | ({"finalizers": [finalizer]} if finalizer else {})
    return (yield from _patched(resource, value, change, (GONE,), problems))


def _release(
    owner: Object, resource: Resource, value: Object, finalizer: str, problems: list[str]
) -> Generator[Request, Response]:
    change: Object = {"ownerReferences": [{"$patch": "delete", "uid": owner["metadata"]["uid"]}]}
    if finalizer:
        change["$deleteFromPrimitiveList/finalizers"] = [finalizer]
    yield from _patched(resource, value, change, (GONE, INVALID), problems)


def _patched(
    resource: Resource, value: Object, metadata: Object, accepted: tuple[int, ...], problems: list[str]
) -> Generator[Request, Response, Object | None]:
    """Patch the metadata of an object, or return None if that fails. A code that is not accepted is noted as a problem."""
    uid = value["metadata"]["uid"]
    response = yield patch(resource.path(*key_of(value)), uid, {"metadata": {"uid": uid, **metadata}})
    if response.code >= 400:
        if response.code not in accepted:
            problems.append(f"{resource.path(*key_of(value))}: {response.body.get('message', '')}")
        return None
    body: Object = response.body
    return body


def claimer_keys(kind: str, resource: Resource) -> Keys:
    """The keys of the controllers of a kind that own an object, or have owned it. For an orphan: of those that match it."""

    def keys(view: View, change: Change) -> Iterable[Key]:
        namespace = change.value["metadata"]["namespace"]
        found = dict.fromkeys(resolve_controllers(kind, resource, view, change))
        if change.new is not None and not controller_of(change.new) and _may_be_claimed(change.old, change.new):
            owners = view.select(resource, by_namespace, namespace)
            found |= {key_of(owner): None for owner in owners if selects(owner, change.new)}
        return found

    return keys


def pod_claimer_keys(kind: str, resource: Resource) -> Keys:
    """The same for the controllers that treat each change of a terminating pod as its deletion (updatePod).

    That queues only the pod's present controller. ReplicaSets also queue the former one if the labels have changed.
    """
    claimers = claimer_keys(kind, resource)

    def keys(view: View, change: Change) -> Iterable[Hashable]:
        if change.new is None or not is_deleted(change.new):
            return claimers(view, change)
        is_relabelled = change.old is not None and labels_of(change.old) != labels_of(change.new)
        if not (is_relabelled and resource in (REPLICA_SETS, REPLICATION_CONTROLLERS)):
            change = change._replace(old=None)
        return dict.fromkeys(resolve_controllers(kind, resource, view, change))

    return keys


def resolve_controllers(kind: str, resource: Resource, view: View, change: Change) -> Iterator[Key]:
    """Yield the cached controllers of an object before and after a change. A namesake is none (resolveControllerRef)."""
    for value in filter(None, (change.old, change.new)):
        for reference in value["metadata"].get("ownerReferences") or ():
            if reference.get("controller") and reference["kind"] == kind:
                owner = view.get(resource, Key(value["metadata"]["namespace"], reference["name"]))
                if owner is not None and owner["metadata"]["uid"] == reference["uid"]:
                    yield key_of(owner)


def _may_be_claimed(old: Object | None, new: Object) -> bool:
    return old is None or labels_of(old) != labels_of(new) or controller_of(old) != ""
