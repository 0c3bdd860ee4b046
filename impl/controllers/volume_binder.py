"""Binds claims to volumes: each names the other, in four writes that can be completed after any of them.

See kubernetes, pkg/controller/volume/persistentvolume/pv_controller.go. Drivers outside provision and delete most volumes.
"""

from collections.abc import Callable, Generator, Hashable, Iterable, Iterator
from contextlib import suppress
from functools import partial
from typing import NamedTuple

from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.apiserver.quantities import InvalidQuantity, parse
from kubeproof.impl.apiserver.registry.persistent_volume_claim import OLD_CLASS, storage_class
from kubeproof.impl.client.controller import (
    Change,
    Controller,
    Failed,
    Next,
    Step,
    Watched,
    Work,
    no_keys,
    sent,
    sent_unless_gone,
)
from kubeproof.impl.client.requests import (
    PERSISTENT_VOLUME_CLAIMS,
    PERSISTENT_VOLUMES,
    STORAGE_CLASSES,
    Object,
    Resource,
    delete_by_name,
    get,
    is_addressable,
    replace,
)
from kubeproof.impl.client.view import Key, View, key_of
from kubeproof.impl.controllers.bugs import NO_BUGS, Bugs
from kubeproof.impl.controllers.host_paths import provision_host_path
from kubeproof.impl.controllers.options import Options
from kubeproof.impl.controllers.recycling import POLL_S, Recycling, finish_recycling, start_recycling
from kubeproof.impl.controllers.volume_plugins import (
    HOST_PATH,
    IN_TREE_FINALIZER,
    MIGRATED_TO,
    PROVISIONED_BY,
    PROVISIONERS,
    can_delete,
    find_driver,
    is_left_to_driver,
    migrate_claim,
    migrate_volume,
    remove_finalizer,
)
from kubeproof.impl.controllers.volumes import BY_CONTROLLER, SELECTED_NODE, best_match, fits, is_for, refer_to_claim

COMPLETED = "pv.kubernetes.io/bind-completed"
"""The claim names its volume."""
DEFAULT_CLASSES = ("storageclass.kubernetes.io/is-default-class", "storageclass.beta.kubernetes.io/is-default-class")
PRE_RESIZE_CAPACITY = "volume.alpha.kubernetes.io/pre-resize-capacity"
ATTRIBUTES_CLASS = "currentVolumeAttributesClassName"


class Item(NamedTuple):
    """A claim or a volume."""

    resource: Resource
    key: Key


def volume_binder(options: Options, bugs: Bugs = NO_BUGS, name_folder: Callable[[], str] | None = None) -> Controller:
    """The controller for claims and volumes. With `name_folder` it provisions host paths (--enable-hostpath-provisioner)."""
    watches = (Watched(PERSISTENT_VOLUMES, _volume), Watched(PERSISTENT_VOLUME_CLAIMS, _claim), Watched(STORAGE_CLASSES, no_keys))
    return Controller(
        "persistent-volume-binder", watches, partial(_reconcile, bugs, options.pvclaimbinder_sync_period, name_folder)
    )


def _volume(view: View, change: Change) -> Iterator[Item]:
    """A volume, the claim that it names, and those that name it. The release finds the latter in its periodic resync."""
    key = key_of(change.value)
    yield Item(PERSISTENT_VOLUMES, key)
    if reference := change.value["spec"].get("claimRef"):
        yield Item(PERSISTENT_VOLUME_CLAIMS, _claim_key(reference))
    for claim in view.select(PERSISTENT_VOLUME_CLAIMS, _bound_by_volume, key.name):
        yield Item(PERSISTENT_VOLUME_CLAIMS, key_of(claim))


def _claim(view: View, change: Change) -> Iterator[Item]:
    """A claim, and the volumes that name it."""
    key = key_of(change.value)
    yield Item(PERSISTENT_VOLUME_CLAIMS, key)
    for volume in view.select(PERSISTENT_VOLUMES, by_claim, key):
        yield Item(PERSISTENT_VOLUMES, key_of(volume))


def _claim_key(reference: Object) -> Key:
    """The claim that a claimRef names. The API server accepts one without a namespace or a name."""
    return Key(reference.get("namespace", ""), reference.get("name", ""))


def by_claim(volume: Object) -> Iterable[Hashable]:
    """Volumes by the claim that they name."""
    reference = volume["spec"].get("claimRef")
    return [_claim_key(reference)] if reference else ()


def free_by_class(volume: Object) -> Iterable[Hashable]:
    """Volumes that name no claim by their storage class."""
    return () if "claimRef" in volume["spec"] else (storage_class(volume),)


def _bound_by_volume(claim: Object) -> Iterable[Hashable]:
    """Claims whose binding was completed, by the name of their volume."""
    return (claim["spec"].get("volumeName"),) if COMPLETED in _annotations(claim) else ()


def _reconcile(
    bugs: Bugs,
    period: float,
    name_folder: Callable[[], str] | None,
    view: View,
    recycling: Recycling | None,
    item: Item,
    _now: float,
) -> Step:
    value = view.get(*item)
    if value is None:
        return None
    migrate = migrate_volume if item.resource == PERSISTENT_VOLUMES else migrate_claim
    value = yield from _update(value, migrate(value))
    if item.resource == PERSISTENT_VOLUMES:
        if recycling is Recycling.RUNNING:
            return (yield from _await_recycler(bugs, view, value, period))
        return (yield from _sync_volume(bugs, view, value, period))
    if COMPLETED in _annotations(value):
        yield from _sync_bound(view, value)
        return None
    yield from _sync_pending(view, value, name_folder)
    return Next(after_s=period)  # a volume that is free now does not announce itself to claims


# ---- claims


def _sync_pending(view: View, claim: Object, name_folder: Callable[[], str] | None) -> Work:
    """Bind a claim to the volume that it names, or to the best one."""
    name = claim["spec"].get("volumeName")
    if name:
        volume = view.get(PERSISTENT_VOLUMES, ("", name))
        is_free = volume is not None and "claimRef" not in volume["spec"]
        if volume and (is_for(volume, claim) or (is_free and fits(claim, volume) and _has_same_class(volume, claim))):
            yield from _bind(volume, claim)
        else:
            yield from _set_claim_status(claim, "Pending", None)
        return
    class_ = view.get(STORAGE_CLASSES, ("", storage_class(claim)))
    waits = class_ is not None and class_.get("volumeBindingMode") == "WaitForFirstConsumer"
    reserved = view.select(PERSISTENT_VOLUMES, by_claim, key_of(claim))
    free = view.select(PERSISTENT_VOLUMES, free_by_class, storage_class(claim))
    if volume := best_match(claim, [*reserved, *free], waits_for_pod=waits):
        yield from _bind(volume, claim)
    elif default := _default_class(view, claim):
        spec = claim["spec"] | {"storageClassName": default}
        yield from sent_unless_gone(replace(_path(claim), claim | {"spec": spec}))
    elif not storage_class(claim) or (waits and SELECTED_NODE not in _annotations(claim)):
        yield from _set_claim_status(claim, "Pending", None)
    elif class_ and (driver := find_driver(class_)):
        # Provisioning leaves the status of a claim as it is, even if the class or its plugin is missing (provisionClaim).
        if driver == HOST_PATH and claim["spec"].get("dataSource"):
            return
        requesting = yield from _request_volume(claim, driver)
        if requesting and driver == HOST_PATH and name_folder:
            yield from provision_host_path(requesting, class_, name_folder())


def _request_volume(claim: Object, driver: str) -> Generator[Request, Response, Object | None]:
    """Name the driver that is to provision a volume for a claim (setClaimProvisioner)."""
    if _annotations(claim).get(PROVISIONERS[-1]) == driver:
        return claim
    requesting = migrate_claim(_annotated(claim, dict.fromkeys(PROVISIONERS, driver)))
    return (yield from sent_unless_gone(replace(_path(claim), requesting)))


def _sync_bound(view: View, claim: Object) -> Work:
    """Complete a binding. A claim whose volume is gone, or belongs to another one, is lost for ever."""
    volume = view.get(PERSISTENT_VOLUMES, ("", claim["spec"].get("volumeName", "")))
    if volume and ("claimRef" not in volume["spec"] or volume["spec"]["claimRef"].get("uid") == claim["metadata"]["uid"]):
        yield from _bind(volume, claim)
    elif claim["status"].get("phase") != "Lost":
        yield from _set_claim_status(claim, "Lost", None)


def _has_same_class(volume: Object, claim: Object) -> bool:
    return storage_class(volume) == storage_class(claim)


def _default_class(view: View, claim: Object) -> str:
    """The newest default class, for a claim that names none."""
    if OLD_CLASS in _annotations(claim) or claim["spec"].get("storageClassName") is not None:
        return ""
    defaults = [each for each in view.all(STORAGE_CLASSES) if "true" in map(_annotations(each).get, DEFAULT_CLASSES)]
    newest = max(defaults, key=lambda each: each["metadata"]["creationTimestamp"], default=None)
    return newest["metadata"]["name"] if newest else ""


# ---- the binding


def _bind(volume: Object, claim: Object) -> Work:
    """Let a volume and a claim name each other. What is written already stays as it is."""
    is_reserved = is_for(volume, claim)
    if not (is_reserved and volume["spec"]["claimRef"].get("uid")):
        chosen = volume | {"spec": volume["spec"] | {"claimRef": refer_to_claim(claim)}}
        if not is_reserved and BY_CONTROLLER not in _annotations(volume):
            chosen = _annotated(chosen, {BY_CONTROLLER: "yes"})
        volume = yield from sent(replace(_path(volume), chosen))
    volume = yield from _set_volume_phase(volume, "Bound")
    wanted = {COMPLETED: _annotations(claim).get(COMPLETED, "yes")}
    if not claim["spec"].get("volumeName"):
        wanted[BY_CONTROLLER] = _annotations(claim).get(BY_CONTROLLER, "yes")
    if not wanted.items() <= _annotations(claim).items():
        named = claim | {"spec": claim["spec"] | {"volumeName": volume["metadata"]["name"]}}
        claim = yield from sent(replace(_path(claim), _annotated(named, wanted)))
    yield from _set_claim_status(claim, "Bound", volume)


def _set_claim_status(claim: Object, phase: str, volume: Object | None) -> Work:
    status = claim["status"] | {"phase": phase}
    before = claim["status"].get("phase")
    if volume is None or before == "Pending":
        status.pop(ATTRIBUTES_CLASS, None)
    if volume:
        status["accessModes"] = volume["spec"]["accessModes"]
    else:
        status.pop("accessModes", None)
        status.pop("capacity", None)
    if volume and before != phase:
        status["capacity"] = _find_usable_capacity(volume, status.get("capacity") or {})
        if "volumeAttributesClassName" in volume["spec"] and before == "Pending":
            status[ATTRIBUTES_CLASS] = volume["spec"]["volumeAttributesClassName"]
    if status != claim["status"]:
        yield from sent_unless_gone(replace(f"{_path(claim)}/status", claim | {"status": status}))


def _find_usable_capacity(volume: Object, reported: Object) -> Object:
    """Return the size of a volume's file system, which may not have been expanded yet. `reported` is what the claim says."""
    size = volume["spec"]["capacity"]["storage"]
    if PRE_RESIZE_CAPACITY in _annotations(volume):
        with suppress(InvalidQuantity):
            size = str(parse(_annotations(volume)[PRE_RESIZE_CAPACITY]))
        return reported | {"storage": size}
    return reported if parse(reported.get("storage", 0)).nanos == parse(size).nanos else {"storage": size}


def _set_volume_phase(volume: Object, phase: str) -> Generator[Request, Response, Object]:
    if volume["status"].get("phase") == phase:
        return volume
    status = volume["status"] | {"phase": phase}
    status.pop("message", None)  # It explains the former phase (updateVolumePhase).
    return (yield from sent(replace(f"{_path(volume)}/status", volume | {"status": status})))


# ---- volumes


def _sync_volume(bugs: Bugs, view: View, volume: Object, period: float) -> Step:
    """Keep the phase of a volume, and release it when its claim is gone or has another volume."""
    reference = volume["spec"].get("claimRef")
    if not reference or not reference.get("uid"):
        yield from _set_volume_phase(volume, "Available")
        return None
    if not (_is_released(volume) or is_addressable(*_claim_key(reference))):
        return None  # client-go refuses to ask for such a claim, so the volume is never released.
    claim = yield from _claimant(bugs, view, volume)
    if claim is None and _policy(volume) == "Recycle" and not _annotations(volume).get(MIGRATED_TO):
        return (yield from _recycle(view, volume, period))
    if claim is None:
        yield from _release(volume)
    elif claim["spec"].get("volumeName") == volume["metadata"]["name"]:
        yield from _set_volume_phase(volume, "Bound")
    elif claim["spec"].get("volumeName"):
        if PROVISIONED_BY in _annotations(volume) and _policy(volume) == "Delete":
            yield from _release(volume)
        else:
            yield from _unbind(volume)
    return None


def _is_released(volume: Object) -> bool:
    return volume["status"].get("phase") in ("Released", "Failed")


def _claimant(bugs: Bugs, view: View, volume: Object) -> Generator[Request, Response, Object | None]:
    """The claim that a volume names. Only the API server knows that there is none, so it is asked before a release."""
    reference = volume["spec"]["claimRef"]
    key = _claim_key(reference)
    found = view.get(PERSISTENT_VOLUME_CLAIMS, key)
    if found is None and _is_released(volume):
        return None
    if found is None and bugs.unseen_claims_missing:
        return None
    if not (found and found["metadata"]["uid"] == reference["uid"]):
        found = yield from sent_unless_gone(get(PERSISTENT_VOLUME_CLAIMS.path(*key)))
    return found if found and found["metadata"]["uid"] == reference["uid"] else None


def _release(volume: Object) -> Work:
    """Keep the volume of a claim that is gone, for its data, or delete it. What cannot be deleted has failed."""
    volume = yield from _mark_released(volume)
    if _policy(volume) != "Delete" or is_left_to_driver(volume):
        return
    if not can_delete(volume):
        yield from _set_volume_phase(volume, "Failed")
        return
    # The volume is read again, since it may have been bound anew (deleteVolumeOperation).
    latest = yield from sent_unless_gone(get(_path(volume)))
    if latest and latest["spec"].get("claimRef") == volume["spec"]["claimRef"]:
        try:
            yield from _update(latest, remove_finalizer(latest, IN_TREE_FINALIZER))
        except Failed:
            yield from _set_volume_phase(volume, "Failed")
            raise
        yield from sent_unless_gone(delete_by_name(_path(volume)))


def _mark_released(volume: Object) -> Generator[Request, Response, Object]:
    """A failure stays visible while the binder tries again."""
    if volume["status"].get("phase") == "Failed":
        return volume
    return (yield from _set_volume_phase(volume, "Released"))


def _recycle(view: View, volume: Object, period: float) -> Step:
    """Start to empty a released volume. It is read again, since it may have been bound anew."""
    volume = yield from _mark_released(volume)
    latest = yield from sent_unless_gone(get(_path(volume)))
    if not latest or latest["spec"].get("claimRef") != volume["spec"]["claimRef"]:
        return None
    return (yield from _continue_recycling(latest, (yield from start_recycling(view, latest)), period))


def _await_recycler(bugs: Bugs, view: View, volume: Object, period: float) -> Step:
    """Leave a volume alone that a user has freed meanwhile. The release then writes an outdated version, which is rejected."""
    recycling = yield from finish_recycling(volume)
    if (volume["spec"].get("claimRef") or {}).get("uid") and _is_released(volume):
        return (yield from _continue_recycling(volume, recycling, period))
    following = yield from _sync_volume(bugs, view, volume, period)
    return Next(recycling, POLL_S) if recycling is Recycling.RUNNING else following


def _continue_recycling(volume: Object, recycling: Recycling, period: float) -> Step:
    if recycling is Recycling.RUNNING:
        return Next(recycling, POLL_S)
    if recycling is Recycling.FAILED:
        yield from _set_volume_phase(volume, "Failed")
    elif recycling is Recycling.SUCCEEDED:
        yield from _unbind(volume)
    return Next(None, period)


def _unbind(volume: Object) -> Work:
    unbound = yield from sent(replace(_path(volume), _unbound(volume)))
    yield from _set_volume_phase(unbound, "Available")


def _unbound(volume: Object) -> Object:
    """The volume without its claim. One that a user has reserved stays reserved."""
    annotations, spec = _annotations(volume), volume["spec"]
    if BY_CONTROLLER not in annotations:
        reference = {name: each for name, each in spec["claimRef"].items() if name != "uid"}
        return volume | {"spec": spec | {"claimRef": reference}}
    left = {name: text for name, text in annotations.items() if name != BY_CONTROLLER}
    return volume | {
        "metadata": volume["metadata"] | {"annotations": left},
        "spec": {name: each for name, each in spec.items() if name != "claimRef"},
    }


def _policy(volume: Object) -> str:
    return str(volume["spec"].get("persistentVolumeReclaimPolicy") or "Retain")


# ---- objects


def _update(old: Object, new: Object) -> Generator[Request, Response, Object]:
    if new == old:
        return old
    return (yield from sent(replace(_path(old), new)))


def _annotated(value: Object, annotations: dict[str, str]) -> Object:
    return value | {"metadata": value["metadata"] | {"annotations": _annotations(value) | annotations}}


def _annotations(value: Object) -> dict[str, str]:
    return value["metadata"].get("annotations") or {}


def _path(value: Object) -> str:
    key = key_of(value)
    return (PERSISTENT_VOLUME_CLAIMS if key.namespace else PERSISTENT_VOLUMES).path(*key)
