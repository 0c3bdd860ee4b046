"""Claims that compete for volumes, and are deleted while they are in use."""

from __future__ import annotations

from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    claim,
    claim_spec,
    metadata_of,
    pod,
    remove,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.rules import ownership, volumes
from kubeproof.conformance.systems.kubernetes.scripted.script import Converge, Script, delete, patch, together
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES
from kubeproof.impl.controllers.events import with_events
from kubeproof.impl.controllers.options import DEFAULT as OPTIONS
from kubeproof.impl.controllers.volume_binder import volume_binder
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION, VOLUME_PROTECTION

BINDING = volumes.volumes_keep_their_claim, volumes.claims_get_their_own_volume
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
    return Script(BINDING, setup, actions, CONTROLLERS, disturbed=("persistentvolumes", "persistentvolumeclaims"))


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
    rules = *BINDING, volumes.data_is_retained, volumes.claims_in_use_stay, ownership.foreign_finalizers_stay
    return Script(
        rules, [*setup, own, claim("own-tmp", "9Gi"), *held], actions, CONTROLLERS, disturbed=("pods", "persistentvolumeclaims")
    )


SCRIPTS = two_claims, reclaiming
