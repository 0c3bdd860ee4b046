"""Explains the writes of the controllers of storage: the binder, both protections, ephemeral volumes and attachments."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from functools import partial

from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.store import Store
from kubeproof.conformance.systems.kubernetes.explain.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.explain.subjects.owners import find_owner_keys
from kubeproof.conformance.systems.kubernetes.explain.subjects.steering import FORWARD, PreferringView, intercept
from kubeproof.conformance.systems.kubernetes.objects.fields import at
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud.volumes import ATTACHMENTS, UNMOUNT_MAX_S, place
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.volume_binder import Item, volume_binder
from kubeproof.impl.controllers.volume_plugins import HOST_PATH, PROVISIONERS
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION

BINDER = volume_binder(DEFAULT)


def _start_binder(attempt: Attempt) -> Steps:
    view = PreferringView(attempt.view, [call.key for call in attempt.calls[:1]])
    return BINDER.reconcile(view, None, attempt.key, attempt.now)


def _find_items(call: Call, _store: Store) -> Iterator[Hashable]:
    """Yield the claim that a written volume names, whose sync binds both, and the written object itself."""
    if reference := at(call.body, "spec", "claimRef"):
        yield Item(PERSISTENT_VOLUME_CLAIMS, Key(reference.get("namespace", ""), reference.get("name", "")))
    if call.resource in (PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES):
        yield Item(call.resource, call.key)


def _state_binder_doubt(call: Call) -> str:
    if call.resource == PODS or at(call.body, "spec", "persistentVolumeReclaimPolicy") == "Recycle":
        return "the reference does not recycle volumes"
    provisioner = at(call.body, "metadata", "annotations", PROVISIONERS[-1])
    return "the reference has no in-tree provisioners" if call.method == "POST" or provisioner == HOST_PATH else ""


def _start_attacher(attempt: Attempt) -> Steps:
    """Run the sync of a node for one attachment: the release has an operation for each. Its timer is taken to have run out."""
    name = attempt.calls[0].key.name

    def skip_others(request: Request) -> object:
        is_own = request.path.endswith(name) or name.encode() in request.body
        return FORWARD if is_own else Response(200, {})

    return intercept(place(attempt.view, attempt.now - UNMOUNT_MAX_S, attempt.key, attempt.now), skip_others)


def _find_node(call: Call, store: Store) -> Iterator[Hashable]:
    values = [call.body, *[version.value for version in store.list_versions(call.resource, call.key)]]
    yield next(filter(None, [at(value, "spec", "nodeName") for value in values]), "")


OF_VOLUMES = (
    Subject(
        BINDER.name,
        _start_binder,
        _find_items,
        doubt=_state_binder_doubt,
        watcher=BINDER,
        synced=(PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES),
        make_key=Item,
        is_namespaced=False,
    ),
    Subject(
        CLAIM_PROTECTION.name,
        lambda attempt: attempt.reconcile(CLAIM_PROTECTION),
        # The reference lacks the condition of the feature gate PersistentVolumeClaimUnusedSinceTime.
        claims=lambda call: not call.subresource,
        watcher=CLAIM_PROTECTION,
    ),
    Subject(VOLUME_PROTECTION.name, lambda attempt: attempt.reconcile(VOLUME_PROTECTION), watcher=VOLUME_PROTECTION),
    Subject(
        EPHEMERAL_VOLUME.name,
        lambda attempt: attempt.reconcile(EPHEMERAL_VOLUME),
        partial(find_owner_keys, "Pod"),
        watcher=EPHEMERAL_VOLUME,
    ),
    Subject(
        "attachdetach-controller",
        _start_attacher,
        _find_node,
        # The reference does not list attached volumes in the status of nodes.
        claims=lambda call: call.resource == ATTACHMENTS,
        doubt=lambda _call: "the reference has no in-tree volume plugins, and differs after a failed attachment or detachment",
    ),
)
