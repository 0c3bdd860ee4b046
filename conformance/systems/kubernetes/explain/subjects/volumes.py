"""Explains the writes of the controllers of storage: the binder, both protections, ephemeral volumes and attachments."""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from functools import partial

from kubeproof.conformance.systems.kubernetes.explain.calls import Call
from kubeproof.conformance.systems.kubernetes.explain.store import Store
from kubeproof.conformance.systems.kubernetes.explain.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.explain.subjects.owners import find_owner_keys
from kubeproof.conformance.systems.kubernetes.explain.subjects.steering import FORWARD, PreferringView, intercept
from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.impl.apiserver.messages import Request, Response
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object
from kubeproof.impl.client.view import Key
from kubeproof.impl.cloud.attached_volumes import report_volumes
from kubeproof.impl.cloud.volumes import ATTACHMENTS, UNMOUNT_MAX_S, place
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
from kubeproof.impl.controllers.pods import has_ended
from kubeproof.impl.controllers.recycling import RECYCLER, Recycling
from kubeproof.impl.controllers.volume_binder import Item, volume_binder
from kubeproof.impl.controllers.volume_plugins import HOST_PATH, PROVISIONERS
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION

BINDER = volume_binder(DEFAULT)
ATTACHER = "attachdetach-controller"


def _start_binder(attempt: Attempt) -> Steps:
    """A logged creation of a volume shows that the provisioner of host paths is on, and which random folder it has chosen."""
    view = PreferringView(attempt.view, [call.key for call in attempt.calls[:1]])
    binder = BINDER
    if any(map(_may_provision, attempt.calls)):
        folders = (at(call.body, "spec", "hostPath", "path") for call in attempt.calls if call.method == "POST")
        folder = next(filter(None, folders), "")
        binder = volume_binder(DEFAULT, name_folder=lambda: folder)
    return binder.reconcile(view, _recall_recycling(attempt), attempt.key, attempt.now)


def _may_provision(call: Call) -> bool:
    if call.resource == PERSISTENT_VOLUMES:
        return call.method == "POST"
    return bool(at(call.body, "metadata", "annotations", PROVISIONERS[-1]) == HOST_PATH)


def _recall_recycling(attempt: Attempt) -> Recycling | None:
    """Return whether the binder awaits a pod, which it does from its creation to its deletion."""
    last = next((call for call in reversed(attempt.earlier) if call.resource == PODS), None)
    return Recycling.RUNNING if last and last.method == "POST" and last.is_accepted else None


def _find_items(call: Call, _store: Store) -> Iterator[Hashable]:
    """Yield the claim that a written volume names, whose sync binds both, the volume of a recycler, and the written object."""
    if reference := at(call.body, "spec", "claimRef"):
        yield Item(PERSISTENT_VOLUME_CLAIMS, Key(reference.get("namespace", ""), reference.get("name", "")))
    if call.resource == PODS:
        name = call.key.name or at(call.body, "metadata", "name") or ""
        yield Item(PERSISTENT_VOLUMES, Key("", name.removeprefix(RECYCLER)))
    if call.resource in (PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES):
        yield Item(call.resource, call.key)


def _state_binder_doubt(call: Call) -> str:
    if call.resource == PODS and call.method == "POST":
        return "the pod depends on the release, and on the flags --pv-recycler-*"
    is_recycled = at(call.body, "spec", "persistentVolumeReclaimPolicy") == "Recycle"
    if call.resource == PODS or (is_recycled and not call.is_accepted):
        return "a recycling may have started long before"
    return ""


def _start_attacher(attempt: Attempt) -> Steps:
    """Run the sync of a node for one attachment: the release has an operation for each. Its timer is taken to have run out."""
    name = attempt.calls[0].key.name

    def skip_others(request: Request) -> object:
        is_own = request.path.endswith(name) or name.encode() in request.body
        return FORWARD if is_own else Response(200, {})

    return intercept(place(attempt.view, attempt.now - UNMOUNT_MAX_S, attempt.key, attempt.now), skip_others)


def _start_reporter(attempt: Attempt) -> Steps:
    """The operations that have just ended are those for the volumes whose entries the logged patch changes."""
    cached = at(attempt.view.get(NODES, attempt.key), "status") or {}
    patched = cached | (at(attempt.calls[0].body, "status") or {})
    before, after = ({entry.get("name") for entry in items(status, "volumesAttached")} for status in (cached, patched))
    return report_volumes(attempt.view, attempt.key.name, (before ^ after).__contains__)


def _digest_mounts(pod: Object) -> object:
    return pod["spec"].get("nodeName"), pod["spec"].get("volumes"), has_ended(pod)


def _state_attacher_doubt(_call: Call) -> str:
    return "the reference lacks some in-tree volume plugins, and differs after a failed attachment or detachment"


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
    Subject(ATTACHER, _start_attacher, _find_node, claims=lambda call: call.resource == ATTACHMENTS, doubt=_state_attacher_doubt),
    Subject(
        ATTACHER,
        _start_reporter,
        claims=lambda call: call.resource == NODES,
        digests={PODS: _digest_mounts},
        doubt=_state_attacher_doubt,
    ),
)
