"""Worlds of the PersistentVolume binder, and of the protection of claims.

`two-claims` has two claims and a few volumes, which match apart from a field or two. In `used-claims`, claims are deleted while
pods may use them.
"""

from collections.abc import Sequence
from typing import Any

from kubeproof.conformance.systems.kubernetes.objects.fields import Object
from kubeproof.conformance.systems.kubernetes.rules import ownership, volumes
from kubeproof.conformance.systems.kubernetes.scripted.objects import (
    ACCOUNT,
    HOLD,
    bind,
    claim,
    metadata_of,
    namespace,
    pod,
    remove,
    report,
    uses,
    volume,
)
from kubeproof.conformance.systems.kubernetes.scripted.script import (
    Action,
    Converge,
    Delay,
    Fail,
    Script,
    Send,
    delete,
    patch,
    together,
)
from kubeproof.conformance.systems.kubernetes.scripted.scripts.volumes import BINDING_RULES, CONTROLLERS
from kubeproof.conformance.systems.kubernetes.scripted.worlds.drawing import POD_LABELS, Draw, Family
from kubeproof.impl.client.requests import PERSISTENT_VOLUME_CLAIMS as CLAIMS
from kubeproof.impl.client.requests import PERSISTENT_VOLUMES as VOLUMES
from kubeproof.impl.client.requests import PODS
from kubeproof.impl.controllers.volume_protection import CLAIM_PROTECTION

TRAITS: dict[str, Sequence[Any]] = {
    "accessModes": (["ReadWriteOnce"], ["ReadOnlyMany"], ["ReadWriteOnce", "ReadOnlyMany"], ["ReadWriteOncePod"]),
    "volumeMode": ("Block", "Block", "Filesystem"),
    "storageClassName": ("fast", "slow"),
    "volumeAttributesClassName": ("gold", "iron"),
}
"""The fields that both volumes and claims have."""


def _draw_claims(draw: Draw) -> Sequence[Action]:
    usual = draw.fields(0.25, **TRAITS)
    varied = draw.choice([*TRAITS])
    claims = "p", draw.one("q", "q", "other/p")

    def draw_traits() -> Object:
        return usual | draw.fields(0.4, **{varied: TRAITS[varied]})

    def create_volume(name: str) -> Send:
        holder = {"namespace": draw.one("default", "other"), "name": draw.choice("ppq")}
        spec = draw_traits() | draw.fields(0.3, claimRef=[holder | draw.fields(0.3, uid=["former"])])
        if draw.chance(0.4):
            # The binder itself deletes only such a volume. Only CSI volumes have attributes.
            source = {} if "volumeAttributesClassName" in spec else {"hostPath": {"path": "/tmp/data"}}
            spec |= source | {"persistentVolumeReclaimPolicy": draw.one("Delete", "Delete", "Retain")}
        return volume(name, draw.one("1Gi", "2Gi", "2Gi", "2000Mi", "3Gi"), labels=draw.fields(0.7, **POD_LABELS), **spec)

    def create_claim(name: str) -> Send:
        wishes = draw.fields(0.3, volumeName="uv", selector=[draw.selector(POD_LABELS)])
        return claim(name, draw.one("1Gi", "1Gi", "2Gi"), **draw_traits(), **wishes)

    created = [*map(create_volume, draw.one("u", "uv", "uv")), *map(create_claim, claims)]
    draw.shuffle(created)
    replaced = together(patch(CLAIMS, "p", metadata={"finalizers": None}), delete(CLAIMS, "p"), create_claim("p"))
    reference = {"namespace": "default", "name": "p", "uid": metadata_of(CLAIMS, "p", "uid")}
    provisioned = together(replaced, volume("new", "9Gi", claimRef=reference, **usual))
    in_use = together(pod("db", nodeName="a", volumes=uses("p")), delete(CLAIMS, "p"))
    changes = draw.changes(
        0,
        2,
        delete(CLAIMS, "p"),
        delete(VOLUMES, "u"),
        replaced,
        provisioned,
        provisioned,
        in_use,
        remove("db"),
        create_volume("w"),
    )
    faults = Delay([VOLUMES.plural]), Fail("PUT", CLAIMS.plural), Fail("PUT", VOLUMES.plural), Fail("GET", CLAIMS.plural)
    # A cache that lags from the start has no earlier claim of a name to mistake for the present one.
    lag = [Delay([CLAIMS.plural])] if draw.chance(0.3) else []
    return [*draw.disturb([*draw.hurry(created), *lag, *changes], *faults), Converge(16)]


def _draw_users(draw: Draw) -> Sequence[Action]:
    def create_pod(name: str) -> Send:
        return pod(name, volumes=uses(*draw.one("p", "p", "q", "pq")), **draw.fields(0.7, nodeName="a"))

    db = draw.one("db", "db", "db", "other/db")
    changes = draw.changes(
        1,
        4,
        bind("web", "a"),
        report("web", "False", "Succeeded"),
        together(delete(PODS, "web"), delete(CLAIMS, "q")),
        remove(db),
        remove("web"),
        together(remove("web"), delete(CLAIMS, "q")),
        together(create_pod("late"), delete(CLAIMS, "q")),
    )
    changes = [*changes, create_pod(db), delete(CLAIMS, "p")]
    draw.shuffle(changes)
    faults = Delay([PODS.plural]), Delay([CLAIMS.plural]), Fail("GET", PODS.plural), Fail("PUT", CLAIMS.plural)
    # Only while the cache of pods lags does it differ from a LIST.
    lag = [Delay([PODS.plural])] if draw.chance(0.4) else []
    held = [patch(CLAIMS, "p", metadata={"finalizers": [volumes.PROTECTION, *HOLD["finalizers"]]})] if draw.chance(0.3) else []
    return [claim("p"), claim("q"), *held, create_pod("web"), *lag, *draw.disturb(changes, *faults), Converge(16)]


_RULES = *BINDING_RULES, volumes.data_is_retained, volumes.claims_in_use_stay
_OF_PROTECTION = volumes.claims_in_use_stay, volumes.unused_claims_are_released, ownership.foreign_finalizers_stay
FAMILIES = {
    "two-claims": Family(Script(_RULES, [ACCOUNT, namespace("other")], (), CONTROLLERS), _draw_claims),
    "used-claims": Family(Script(_OF_PROTECTION, [ACCOUNT, namespace("other")], (), [CLAIM_PROTECTION]), _draw_users),
}
