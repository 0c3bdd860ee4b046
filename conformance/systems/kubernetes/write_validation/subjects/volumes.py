"""Explains the writes of the controllers of storage: the binder, both protections, ephemeral volumes and attachments."""

from collections.abc import Hashable, Iterator
from functools import partial

from kubeproof.conformance.systems.kubernetes.objects.fields import at, items
from kubeproof.conformance.systems.kubernetes.write_validation.calls import Call
from kubeproof.conformance.systems.kubernetes.write_validation.store import Store
from kubeproof.conformance.systems.kubernetes.write_validation.subject import Attempt, Steps, Subject
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.owners import find_owner_keys
from kubeproof.conformance.systems.kubernetes.write_validation.subjects.steering import PreferringView
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS, Object
from kubeproof.impl.client.view import Key, View, by_node
from kubeproof.impl.cloud.attach_detach import UNMOUNT_MAX_S, Memory, Reconciler, is_abandoned, list_mounted
from kubeproof.impl.cloud.attached_volumes import ActualState, Belief, is_attached, list_attached_disks, make_status_patch
from kubeproof.impl.cloud.desired_volumes import find_volumes, is_terminated
from kubeproof.impl.cloud.volumes import ATTACHMENTS, Placement, Volume, by_place, get_volume_name, read_volume
from kubeproof.impl.controllers import DEFAULT
from kubeproof.impl.controllers.ephemeral_volume import EPHEMERAL_VOLUME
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
    """Run the operation for one attachment, with the memory that the nodes show. The time for unmounting is taken to be over."""
    view = attempt.view
    name = attempt.calls[0].key.name or at(attempt.calls[0].body, "metadata", "name")
    node = view.get(NODES, Key("", attempt.key))
    needed = _find_needed(view, attempt.key)
    for placement, volume in needed.items():
        if placement.attachment_name == name:
            reconciler = Reconciler(view, Memory(attempt.now), attempt.now)
            for holder in _list_holders(view, volume):
                reconciler.actual.mark_attached(Placement(placement.disk, holder), volume)
            yield from reconciler.attach(placement, volume)
            return
    if unneeded := _find_placement(view, view.get(ATTACHMENTS, Key("", name))):
        belief = Belief(is_certain=False, is_listed=False, seems_mounted=False, unneeded_since=attempt.now - UNMOUNT_MAX_S)
        actual = ActualState(frozenset({(unneeded, belief)}))
        memory = Memory(attempt.now, mounted=frozenset(list_mounted(node) if node else ()), actual=actual)
        yield from Reconciler(view, memory, attempt.now).detach(unneeded)


def _start_reporter(attempt: Attempt) -> Steps:
    """The operations that have just begun or ended are those for the disks whose entries the logged patch changes."""
    view, name = attempt.view, attempt.key.name
    node = view.get(NODES, attempt.key)
    if node is None:
        return
    listed = {*list_attached_disks(node)}
    patched = node["status"] | (at(attempt.calls[0].body, "status") or {})
    changed = listed ^ {entry.get("name") for entry in items(patched, "volumesAttached")}
    confirmed = [attachment for attachment in view.select(ATTACHMENTS, by_place, name) if is_attached(attachment)]
    attached = {placement.disk for attachment in confirmed if (placement := _find_placement(view, attachment))}
    held = [*_find_needed(view, name), *([] if is_abandoned(node, has_expired=True) else list_mounted(node))]
    kept = (listed - changed) | (listed & attached & {placement.disk for placement in held})
    yield make_status_patch(node, kept | ((attached & changed) - listed))


def _find_needed(view: View, node: str) -> dict[Placement, Volume]:
    pods = [pod for pod in view.select(PODS, by_node, node) if not is_terminated(pod)]
    return {placement: volume for pod in pods for placement, volume in find_volumes(view, pod).items()}


def _list_holders(view: View, volume: Volume) -> Iterator[str]:
    """Yield the nodes that have a confirmed attachment of a volume and list it, so that the controller is certain of it."""
    for attachment in view.select(ATTACHMENTS, by_place, ("volume", volume.name)):
        node = view.get(NODES, Key("", attachment["spec"]["nodeName"]))
        if node and is_attached(attachment) and volume.unique_name in list_attached_disks(node):
            yield node["metadata"]["name"]


def _find_placement(view: View, attachment: Object | None) -> Placement | None:
    if attachment is None:
        return None
    if inline := attachment["spec"]["source"].get("inlineVolumeSpec"):
        volume = read_volume({"metadata": {"name": ""}, "spec": inline})
    else:
        volume = read_volume(view.get(PERSISTENT_VOLUMES, Key("", get_volume_name(attachment))))
    return volume and Placement(volume.unique_name, attachment["spec"]["nodeName"])


def _digest_mounts(pod: Object) -> object:
    return pod["metadata"]["uid"], pod["spec"].get("nodeName"), pod["spec"].get("volumes"), is_terminated(pod)


def _state_attacher_doubt(_call: Call) -> str:
    return "the reference lacks some in-tree volume plugins, and no log shows what the controller remembers"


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
