"""Empties a namespace that is being deleted, and then lets it go: pods first, then everything else.

See kubernetes, pkg/controller/namespace/deletion/namespaced_resources_deleter.go.
"""

from collections import Counter
from collections.abc import Generator, Iterable
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.conditions import Condition, with_conditions
from kubeproof.impl.client.controller import Change, Controller, Failed, Next, Step, Watched, Work, sent, sent_unless_gone
from kubeproof.impl.client.requests import NAMESPACES, PODS, Object, Resource, delete_all, delete_by_name, get, replace
from kubeproof.impl.client.times import seconds, timestamp
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.bugs import Bugs
from kubeproof.impl.controllers.pods import has_ended
from kubeproof.impl.release import Behaviour, Release

GRACE_S = 5
"""Other API servers need this time to see that the namespace is being deleted."""
FINALIZERS_S = 15
"""How long finalizers are expected to take."""
OWN_FINALIZER = "kubernetes"
UNSUPPORTED = (404, 405)
"""After these responses, the objects of a collection are deleted one by one."""


class Remaining(NamedTuple):
    """The objects of a kind that are left after a deletion, and the time that they are expected to need.

    An API that cannot be discovered has failed, and its resource has no plural.
    """

    resource: Resource
    left: int
    finalizers: Counter[str]
    seconds: int
    has_failed: bool = False

    @property
    def is_unexpected(self) -> bool:
        """Whether their deletion has failed, or nothing explains why they are still there."""
        return self.has_failed or not self.seconds


def namespace(bugs: Bugs) -> Controller:
    """The controller that deletes namespaces."""
    return Controller("namespace-controller", (Watched(NAMESPACES, _deleted),), partial(_reconcile, bugs))


def _deleted(_view: View, change: Change) -> Iterable[Key]:
    return (key_of(change.value),) if change.new and "deletionTimestamp" in change.new["metadata"] else ()


def _reconcile(bugs: Bugs, view: View, due: float | None, key: Key, now: float) -> Step:
    """Delete what is left in a namespace. `due` is the time of the next pass."""
    if view.get(NAMESPACES, key) is None:
        return None
    # Each change of the namespace asks for a pass, also the write of its status. The queue keeps the earliest time.
    due = now + GRACE_S if due is None else min(due, now + GRACE_S)
    if now < due:
        return Next(due, due - now)
    found = yield from sent_unless_gone(get(NAMESPACES.path(*key)))
    if not found or "deletionTimestamp" not in found["metadata"] or not found["spec"].get("finalizers"):
        return None
    age = now - seconds(found["metadata"]["deletionTimestamp"])
    remaining = yield from _empty(view.release, key.name, age)
    yield from _report(bugs, view.release, found, remaining, now)
    if not remaining:
        # As in Kubernetes, this is the version from before the write of the status, so the first attempt conflicts.
        yield from _finalize(found)
        return None
    if any(each.is_unexpected for each in remaining):
        return Next(now, has_failed=True)
    pause = max(each.seconds for each in remaining) // 2 + 1
    return Next(now + pause, pause)


def _empty(release: Release, name: str, age: float) -> Generator[Request, Response, list[Remaining]]:
    """Delete everything in a namespace that was deleted `age` seconds ago. A recent release waits for its pods first."""
    pods = (yield from _try_delete(PODS, name, age)) if release.has(Behaviour.PODS_DELETED_FIRST) else None
    if pods and not pods.has_failed:
        return [pods]
    remaining = [pods]
    for resource in (yield from _resources()):
        if not resource.plural:
            remaining.append(Remaining(resource, 0, Counter(), 0, has_failed=True))
        elif resource != PODS or not pods:
            remaining.append((yield from _try_delete(resource, name, age)))
    return [each for each in remaining if each]


def _try_delete(resource: Resource, name: str, age: float) -> Generator[Request, Response, Remaining | None]:
    """Delete all objects of a kind. After an error, none counts as left."""
    try:
        return (yield from _delete(resource, name, age))
    except Failed:
        return Remaining(resource, 0, Counter(), 0, has_failed=True)


def _delete(resource: Resource, namespace: str, age: float) -> Generator[Request, Response, Remaining | None]:
    """Delete all objects of a kind. Returns what is left."""
    path = resource.path(namespace)
    items = (yield from sent(get(path)))["items"]
    graces = [
        each["spec"].get("terminationGracePeriodSeconds") or 0 for each in items if resource == PODS and not has_ended(each)
    ]
    grace = max([each for each in graces if each > age], default=0)
    yield from _delete_collection(path, items)
    items = (yield from sent(get(path)))["items"]
    if not items:
        return None
    finalizers = Counter(name for each in items for name in each["metadata"].get("finalizers") or ())
    return Remaining(resource, len(items), finalizers, grace or (FINALIZERS_S if finalizers else 0))


def _delete_collection(path: str, items: list[Object]) -> Work:
    """Delete some objects at once, or one by one if an aggregated API lacks `deletecollection`. Raises Failed."""
    response = yield delete_all(path, propagationPolicy="Background")
    if response.code in UNSUPPORTED:
        for each in items:
            yield from sent_unless_gone(delete_by_name(f"{path}/{each['metadata']['name']}", propagationPolicy="Background"))
    elif response.code >= 400:
        raise Failed(f"DELETE {path}: {response.code} {response.body.get('message', '')}")


def _resources() -> Generator[Request, Response, list[Resource]]:
    """All kinds whose objects have a namespace and can be deleted, and one without a plural for each API that is down."""
    groups = (yield from sent(get("/apis")))["groups"]
    found = []
    for path in ("/api/v1", *[f"/apis/{each['preferredVersion']['groupVersion']}" for each in groups]):
        response = yield get(path)
        if response.code == 503:
            found.append(Resource(path, ""))
            continue
        if response.code >= 400:
            raise Failed(f"GET {path}: {response.code} {response.body.get('message', '')}")
        resources = response.body["resources"]
        found += [
            Resource(path, each["name"]) for each in resources if each["namespaced"] and {"list", "delete"} <= {*each["verbs"]}
        ]
    return found


def _report(bugs: Bugs, release: Release, value: Object, remaining: list[Remaining], now: float) -> Work:
    """Write what is left into the conditions of the namespace."""
    unexpected = [each for each in remaining if each.is_unexpected and each.resource.plural]
    undiscovered = ", ".join(each.resource.group_version for each in remaining if not each.resource.plural)
    remaining = [kind for kind in remaining if not kind.has_failed]
    waits_for_pods = release.has(Behaviour.PODS_DELETED_FIRST) and any(each.resource == PODS for each in remaining)
    if bugs.remaining_pods_denied and waits_for_pods:
        remaining = []
    objects = ", ".join(f"{each.resource.plural}: {each.left}" for each in remaining)
    finalizers = ", ".join(f"{name}: {count}" for name, count in sorted(_finalizers(remaining).items()))
    wanted = [
        Condition("NamespaceDeletionDiscoveryFailure", "True", "DiscoveryFailed", f"APIs are down: {undiscovered}")
        if undiscovered
        else Condition("NamespaceDeletionDiscoveryFailure", "False", "ResourcesDiscovered", "All resources were found."),
        Condition("NamespaceDeletionGroupVersionParsingFailure", "False", "ParsedGroupVersions", "All versions were read."),
        Condition("NamespaceDeletionContentFailure", "True", "ContentDeletionFailed", "Objects remain that nothing holds.")
        if unexpected
        else Condition(
            "NamespaceDeletionContentFailure", "False", "ContentDeleted", "All objects were deleted, or are about to go."
        ),
        Condition("NamespaceContentRemaining", "True", "SomeResourcesRemain", f"Objects remain: {objects}")
        if objects
        else Condition("NamespaceContentRemaining", "False", "ContentRemoved", "All objects are gone."),
        Condition("NamespaceFinalizersRemaining", "True", "SomeFinalizersRemain", f"Finalizers remain: {finalizers}")
        if finalizers
        else Condition("NamespaceFinalizersRemaining", "False", "ContentHasNoFinalizers", "No finalizers remain."),
    ]
    changed = with_conditions(value, wanted, timestamp(now))
    if changed["status"] != value["status"]:
        # A failure is only logged, so it does not keep an empty namespace from being finalized (deleteAllContent).
        yield replace(f"{NAMESPACES.path(*key_of(value))}/status", changed)


def _finalizers(remaining: list[Remaining]) -> Counter[str]:
    return sum([each.finalizers for each in remaining], Counter())


def _finalize(value: Object) -> Work:
    """Remove the finalizer of this controller. After a conflict, read the namespace and try again (retryOnConflictError)."""
    path = NAMESPACES.path(*key_of(value))
    uid = value["metadata"]["uid"]
    while value["metadata"]["uid"] == uid:
        left = [each for each in value["spec"].get("finalizers") or () if each != OWN_FINALIZER]
        response = yield replace(f"{path}/finalize", value | {"spec": {"finalizers": left}})
        if response.code < 400 or response.code == 404:
            return
        if response.code != 409:
            break
        value = yield from sent(get(path))
    raise Failed(f"{path} could not be finalized")
