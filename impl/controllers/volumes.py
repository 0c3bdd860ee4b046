"""Which volume fits a claim (kubernetes, pkg/controller/volume/persistentvolume; component-helpers, storage/volume)."""

from collections.abc import Iterable

from kubeproof.impl.apiserver.label_selectors import selector_of
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.apiserver.registry.persistent_volume_claim import storage_class
from kubeproof.impl.apiserver.selectors import labels_of
from kubeproof.impl.client.requests import Object
from kubeproof.impl.controllers.pods import is_deleted

BY_CONTROLLER = "pv.kubernetes.io/bound-by-controller"
"""The controller has chosen the other side."""
SELECTED_NODE = "volume.kubernetes.io/selected-node"


def refer_to_claim(claim: Object) -> Object:
    """Return the claimRef of a volume that is bound to a claim."""
    own = {name: claim["metadata"][name] for name in ("namespace", "name", "uid", "resourceVersion")}
    return {"kind": "PersistentVolumeClaim", "apiVersion": "v1", **own}


def best_match(claim: Object, volumes: Iterable[Object], *, waits_for_pod: bool) -> Object | None:
    """Of the volumes with the fewest access modes, return one that is reserved for a claim, or else the smallest (findByClaim).

    A claim that waits for its pod gets only what is reserved: the scheduler chooses.
    """
    suitable = [each for each in volumes if fits(claim, each)]
    reserved = [volume for volume in suitable if is_for(volume, claim)]
    selector = selector_of(claim["spec"]["selector"]) if claim["spec"].get("selector") else None
    free = [
        each
        for each in suitable
        if not waits_for_pod
        and "claimRef" not in each["spec"]
        and each["status"].get("phase") == "Available"
        and storage_class(each) == storage_class(claim)
        and (selector is None or selector.matches(labels_of(each)))
    ]
    return min([*reserved, *sorted(free, key=_size)], key=lambda volume: len({*volume["spec"]["accessModes"]}), default=None)


def fits(claim: Object, volume: Object) -> bool:
    """Whether a volume is large enough for a claim, and can be used in the same way."""
    wanted, offered = claim["spec"], volume["spec"]
    requested = parse(wanted["resources"]["requests"]["storage"]).nanos
    return (
        not is_deleted(volume)
        and _size(volume) >= requested
        and {*wanted["accessModes"]} <= {*offered["accessModes"]}
        and _mode(wanted) == _mode(offered)
        and (wanted.get("volumeAttributesClassName") or "") == (offered.get("volumeAttributesClassName") or "")
    )


def is_for(volume: Object, claim: Object) -> bool:
    """Whether a volume names a claim. Without a uid, it is reserved for any claim of this name."""
    reference, metadata = volume["spec"].get("claimRef") or {}, claim["metadata"]
    is_named = (reference.get("namespace"), reference.get("name")) == (metadata["namespace"], metadata["name"])
    return is_named and reference.get("uid", "") in ("", metadata["uid"])


def _size(volume: Object) -> int:
    return parse(volume["spec"]["capacity"]["storage"]).nanos


def _mode(spec: Object) -> str:
    return str(spec.get("volumeMode") or "Filesystem")
