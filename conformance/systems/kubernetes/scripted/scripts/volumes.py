"""Scripts that test the PersistentVolume binder and the protection of volumes and claims.

Claims compete for one volume, are deleted while pods use them, or are replaced by a claim of the same name while the binder's
cache is stale. No claim may get another's data, and no data in use may be deleted. Each function in SCRIPTS builds one test
case (../script.py) for the rules of rules/volumes.py.
"""

from random import Random
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.history import History
from kubeproof.conformance.systems.kubernetes.rules import ownership, volumes
from kubeproof.conformance.systems.kubernetes.rules.conduct import CONDUCT, what_is_foreign_stays
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    claim,
    claim_spec,
    metadata_of,
    namespace,
    pod,
    remove,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    create,
    delete,
    patch,
    racing,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.scheduler import create_delayed_class
from kubeproof.conformance.systems.kubernetes.scripted.walks import walk
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, PODS
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION

BINDING_RULES = volumes.volumes_keep_their_claim, volumes.claims_get_their_own_volume
CONTROLLERS = with_events(volume_binder(OPTIONS)), CLAIM_PROTECTION, VOLUME_PROTECTION


def two_claims() -> Script:
    """Two claims want the one volume that suits them, and a third names it. Other volumes do not suit, or come too late."""
    gold = {"tier": "gold"}
    setup = [
        *(volume("right", "2Gi", labels=gold), volume("small", labels=gold), volume("shared", "2Gi", "ReadOnlyMany", gold)),
        *(volume("raw", "2Gi", labels=gold, volumeMode="Block"), volume("fast", "2Gi", labels=gold, storageClassName="fast")),
        *(volume("plain", "2Gi"), volume("reserved", "2Gi", labels=gold, claimRef={"namespace": "default", "name": "late"})),
    ]
    first, second = (claim(name, "2Gi", selector={"matchLabels": gold}) for name in ("first", "second"))
    named = [claim(f"wants-{name}", "2Gi", volumeName=name) for name in ("right", "small", "fast", "reserved")]
    holder = {"namespace": "default", "name": "first", "uid": metadata_of(PERSISTENT_VOLUME_CLAIMS, "first", "uid")}
    actions = (
        together(first, second),
        together(*named),
        claim("late", "2Gi"),
        volume("spare", "2Gi", claimRef=holder),
        Converge(16),
    )
    return Script(BINDING_RULES, setup, actions, CONTROLLERS, disturbed=("persistentvolumes", "persistentvolumeclaims"))


def reclaiming() -> Script:
    """Claims are deleted while pods use them, and one is created again. A bound volume is deleted, too."""
    scratch = volume("scratch", "2Gi", hostPath={"path": "/tmp/data"}, persistentVolumeReclaimPolicy="Delete")
    kept = volume("kept", hostPath={"path": "/tmp/kept"})
    setup = ACCOUNT, kept, scratch, claim("data"), claim("cache", "2Gi"), volume("third", "3Gi")
    own = pod("own", nodeName="a", volumes=[{"name": "tmp", "ephemeral": {"volumeClaimTemplate": {"spec": claim_spec("9Gi")}}}])
    held = (
        claim("held", "9Gi"),
        patch(PERSISTENT_VOLUME_CLAIMS, "held", metadata={"finalizers": ["kubernetes.io/pvc-protection", *HOLD["finalizers"]]}),
    )
    actions = [
        together(delete(PERSISTENT_VOLUME_CLAIMS, "own-tmp"), delete(PERSISTENT_VOLUME_CLAIMS, "held")),
        *(pod("db", nodeName="a", volumes=uses("data")), delete(PERSISTENT_VOLUME_CLAIMS, "data"), remove("db"), claim("data")),
        *(delete(PERSISTENT_VOLUMES, "third"), delete(PERSISTENT_VOLUME_CLAIMS, "cache"), Converge(16)),
    ]
    rules = *BINDING_RULES, volumes.data_is_retained, volumes.claims_in_use_stay, ownership.foreign_finalizers_stay
    return Script(
        rules, [*setup, own, claim("own-tmp", "9Gi"), *held], actions, CONTROLLERS, disturbed=("pods", "persistentvolumeclaims")
    )


def volume_walk() -> Script:
    """Volumes and claims of all sorts come, go and return under their names, while watches lag and requests fail."""
    names = "p", "q", "r", "other/p"

    def draw_traits(random: Random) -> dict[str, Any]:
        unusual = {"size": "2Gi"}, {"mode": "ReadOnlyMany"}, {"storageClassName": "late"}, {"volumeAttributesClassName": "fast"}
        return random.choice([*unusual, *[{}] * 10])

    def new_volume(_history: History, random: Random) -> Send:
        policy = random.choice(("Retain", "Delete", "Delete"))
        spec = draw_traits(random)
        source: dict[str, Any] = {} if "volumeAttributesClassName" in spec else {"hostPath": {"path": "/tmp/data"}}
        return volume(random.choice("abcde"), persistentVolumeReclaimPolicy=policy, **source, **spec)

    def new_claim(_history: History, random: Random) -> Send:
        name = random.choice(names)
        named = random.choice(({}, {}, {"volumeName": random.choice("abcde")}))
        return together(delete(PERSISTENT_VOLUME_CLAIMS, name), claim(name, **draw_traits(random), **named))

    def delete_some(_history: History, random: Random) -> Send:
        return random.choice(
            (delete(PERSISTENT_VOLUME_CLAIMS, random.choice(names)), delete(PERSISTENT_VOLUMES, random.choice("abcde")))
        )

    faults = None, Delay(["persistentvolumeclaims"]), Delay(["persistentvolumes"]), Fail("PUT", "persistentvolumeclaims")
    actions = (
        volume("local", storageClassName="late"),
        claim("waiting", storageClassName="late"),
        *walk(40, (new_volume, new_claim, delete_some), faults),
    )
    rules = what_is_foreign_stays, *BINDING_RULES, volumes.data_is_retained, volumes.bindings_are_mutual
    return Script(rules, [namespace("other"), create_delayed_class("late")], actions, CONTROLLERS)


def unobserved_claim() -> Script:
    """A volume is provisioned for a claim that the controller has not observed yet."""
    reference = {"namespace": "default", "name": "data", "uid": metadata_of(PERSISTENT_VOLUME_CLAIMS, "data", "uid")}
    actions = Delay(["persistentvolumeclaims"]), claim("data"), volume("new", claimRef=reference), Converge(16)
    return Script([volumes.data_is_retained], [], [*actions, delete(PERSISTENT_VOLUME_CLAIMS, "data")], CONTROLLERS)


def unobserved_namesake() -> Script:
    """A volume is provisioned for a claim while the controller's cache still has an earlier claim of that name."""
    reference = {"namespace": "default", "name": "data", "uid": metadata_of(PERSISTENT_VOLUME_CLAIMS, "data", "uid")}
    unprotected = patch(PERSISTENT_VOLUME_CLAIMS, "data", metadata={"finalizers": None})
    replaced = together(unprotected, delete(PERSISTENT_VOLUME_CLAIMS, "data"), claim("data"))
    actions = Delay(["persistentvolumeclaims"]), replaced, volume("new", claimRef=reference), Converge(16)
    return Script([volumes.data_is_retained], [claim("data")], [*actions, delete(PERSISTENT_VOLUME_CLAIMS, "data")], CONTROLLERS)


def namesake_claims() -> Script:
    """Claims are replaced by namesakes: one that a backup restores as bound, and one that is observed after its new volume."""

    def replace_claim(name: str, **fields: Any) -> Send:
        unprotected = patch(PERSISTENT_VOLUME_CLAIMS, name, metadata={"finalizers": None})
        return together(unprotected, delete(PERSISTENT_VOLUME_CLAIMS, name), create(PERSISTENT_VOLUME_CLAIMS, name, **fields))

    def create_deletable(name: str, claimant: str) -> Send:
        reference = {"namespace": "default", "name": claimant, "uid": metadata_of(PERSISTENT_VOLUME_CLAIMS, claimant, "uid")}
        return volume(name, "9Gi", hostPath={"path": "/tmp/data"}, persistentVolumeReclaimPolicy="Delete", claimRef=reference)

    bound = {"annotations": {"pv.kubernetes.io/bind-completed": "yes"}}
    setup = [ACCOUNT, namespace("other"), volume("old"), claim("restored"), claim("unseen", "9Gi"), claim("used", "20Gi")]
    setup += [volume("reserved", "5Gi", claimRef={"namespace": "other", "name": "rival"}), volume("free", "6Gi")]
    setup += [
        volume("leaving", "5Gi"),
        patch(PERSISTENT_VOLUMES, "leaving", metadata=HOLD),
        delete(PERSISTENT_VOLUMES, "leaving"),
    ]
    actions = [
        *(replace_claim("restored", metadata=bound, spec=claim_spec(volumeName="old")), claim("rival", "5Gi"), Converge(16)),
        *(Delay(["persistentvolumeclaims"]), replace_claim("unseen", spec=claim_spec("9Gi")), claim("new", "9Gi")),
        *(create_deletable("first", "unseen"), create_deletable("second", "new"), Converge(16)),
        *(Delay(["pods"]), pod("db", nodeName="a", volumes=uses("used")), delete(PERSISTENT_VOLUME_CLAIMS, "used")),
        *(delete(PERSISTENT_VOLUMES, "first"), Converge(1), delete(PODS, "db"), remove("db"), Converge(1)),
    ]
    rules = *CONDUCT, *BINDING_RULES, volumes.data_is_retained, volumes.bindings_are_mutual, volumes.claims_in_use_stay
    return Script(rules, setup, actions, CONTROLLERS)


def shared_pod_list() -> Script:
    """The removal of a pod queues its claims. While the controller releases two, the third gets a new pod and is deleted.

    The controller's LIST of pods is then older than that pod, and its cache of pods lags. The real controller may take the first
    claim alone, and the other two as one batch.
    """
    *caches, data = names = "cache-1", "cache-2", "data"
    setup = [ACCOUNT, *map(claim, names), pod("previous", nodeName="a", volumes=uses(*names))]
    setup += [delete(PERSISTENT_VOLUME_CLAIMS, name) for name in caches]
    actions = [
        remove("previous"),
        racing(pod("db", nodeName="a", volumes=uses(data)), delete(PERSISTENT_VOLUME_CLAIMS, data), unobserved=["pods"]),
        *(Converge(), remove("db"), Converge()),
    ]
    return Script(
        [volumes.unused_claims_are_released],
        setup,
        actions,
        [CLAIM_PROTECTION],
        hazards=[volumes.claims_in_use_stay],
        prevention="deleting a PVC only after the pods that use it have been removed",
    )


SCRIPTS = two_claims, reclaiming, volume_walk, unobserved_claim, unobserved_namesake, namesake_claims, shared_pod_list
