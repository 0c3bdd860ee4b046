"""Claims stay while a pod uses them, and volumes while they are bound: a finalizer holds them that only this controller removes.

Since 1.32, one LIST of pods serves all queued claims of a namespace. It can be older than the deletion of a claim, which is then
released under its pod if the cache of pods lags, too (findings/claim-lost-under-its-pod.md).

See kubernetes, pkg/controller/volume/pvcprotection and pvprotection.
"""

from collections.abc import Generator, Hashable, Iterable
from functools import partial

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.controller import Change, Controller, Watched, Work, sent, sent_unless_gone
from kubeproof.impl.client.owners import controller_of
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object, Resource, get, replace
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.bugs import AS_RELEASED, Bugs
from kubeproof.impl.controllers.pods import is_deleted
from kubeproof.impl.release import Behaviour

CLAIM, VOLUME = "kubernetes.io/pvc-protection", "kubernetes.io/pv-protection"


def _list_claims(pod: Object) -> Iterable[Hashable]:
    """The index of the pods that have a node, by the claims that they use."""
    metadata, spec = pod["metadata"], pod["spec"]
    for volume in (spec.get("volumes") or ()) if spec.get("nodeName") else ():
        if "persistentVolumeClaim" in volume:
            yield Key(metadata["namespace"], volume["persistentVolumeClaim"]["claimName"])
        elif "ephemeral" in volume and not _is_shut_down(pod):
            yield Key(metadata["namespace"], f"{metadata['name']}-{volume['name']}")


def _is_shut_down(pod: Object) -> bool:
    """A pod that has only ended still holds its ephemeral claims (podIsShutDown)."""
    return is_deleted(pod) and pod["metadata"].get("deletionGracePeriodSeconds") == 0


def _claim_with_work(_view: View, change: Change) -> Iterable[Hashable]:
    """The changed claim, unless its finalizer is as it should be. Such a claim must not join a batch (pvcAddedUpdated)."""
    claim = change.new
    is_settled = claim is not None and is_deleted(claim) != (CLAIM in _finalizers(claim))
    return [] if is_settled else [key_of(change.value)]


def _claims(_view: View, change: Change) -> Iterable[Hashable]:
    """The claims that a pod does not use any more."""
    old, new = [{*_list_claims(each)} if each else set() for each in (change.old, change.new)]
    return sorted(old - new, key=str)


def _protect_claim(bugs: Bugs, view: View, _memory: None, key: Key, _now: float) -> Work:
    claim = view.get(PERSISTENT_VOLUME_CLAIMS, key)
    if claim and is_deleted(claim) and CLAIM in _finalizers(claim) and not (yield from _is_used(view, key, claim, bugs)):
        yield from _release(PERSISTENT_VOLUME_CLAIMS, key, claim, CLAIM)
    elif claim:
        yield from _restore(PERSISTENT_VOLUME_CLAIMS, key, claim, CLAIM)


def _is_used(view: View, key: Key, claim: Object, bugs: Bugs) -> Generator[Request, Response, bool]:
    """Whether a pod uses a claim. Only the API server knows that there is none."""
    if any(_may_use(pod, claim) for pod in view.select(PODS, _list_claims, key)):
        return True
    if bugs.unseen_pods_missing:
        return False
    pods = (yield from sent(get(PODS.path(key.namespace))))["items"]
    pods = [pod for pod in pods if _may_use(pod, claim)]
    return any(key in _list_claims(each) for each in pods)


def _may_use(pod: Object, claim: Object) -> bool:
    """Whether a pod names or owns a claim. Its ephemeral volume never uses a stranger of the same name (VolumeIsForPod)."""
    names = [(volume.get("persistentVolumeClaim") or {}).get("claimName") for volume in pod["spec"].get("volumes") or ()]
    return claim["metadata"]["name"] in names or controller_of(claim) == pod["metadata"]["uid"]


def _protect_volume(view: View, _memory: None, key: Key, _now: float) -> Work:
    volume = view.get(PERSISTENT_VOLUMES, key)
    if volume and is_deleted(volume) and VOLUME in _finalizers(volume) and volume["status"].get("phase") != "Bound":
        yield from _release(PERSISTENT_VOLUMES, key, volume, VOLUME)
    elif volume:
        yield from _restore(PERSISTENT_VOLUMES, key, volume, VOLUME)


def _restore(resource: Resource, key: Key, value: Object, finalizer: str) -> Work:
    """Add the finalizer to an object that has lost it, unless that is being deleted (NeedToAddFinalizer)."""
    if not is_deleted(value) and finalizer not in _finalizers(value):
        metadata = value["metadata"] | {"finalizers": [*_finalizers(value), finalizer]}
        yield from sent_unless_gone(replace(resource.path(*key), value | {"metadata": metadata}))


def _release(resource: Resource, key: Key, value: Object, finalizer: str) -> Work:
    left = [each for each in _finalizers(value) if each != finalizer]
    metadata = value["metadata"] | {"finalizers": left}
    yield from sent_unless_gone(replace(resource.path(*key), value | {"metadata": metadata}))


def _finalizers(value: Object) -> list[str]:
    return value["metadata"].get("finalizers") or []


def claim_protection(bugs: Bugs = AS_RELEASED) -> Controller:
    """Return the controller that keeps the claims that pods use."""
    return Controller(
        "pvc-protection-controller",
        (Watched(PERSISTENT_VOLUME_CLAIMS, _claim_with_work), Watched(PODS, _claims)),
        partial(_protect_claim, bugs),
        shares_reads=lambda release: release.has(Behaviour.POD_LIST_SHARED),
    )


CLAIM_PROTECTION = claim_protection()
VOLUME_PROTECTION = Controller("pv-protection-controller", (Watched(PERSISTENT_VOLUMES),), _protect_volume)
