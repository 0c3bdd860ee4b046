"""What the binder knows of in-tree volume plugins: which CSI drivers have replaced them, and who deletes a volume.

See kubernetes, pkg/controller/volume/persistentvolume, pv_controller_base.go and findDeletablePlugin.
"""

import re

from kubeproof.impl.client.requests import Object
from kubeproof.impl.scheduler.plugins.csi_migration import DRIVERS

PROVISIONED_BY = "pv.kubernetes.io/provisioned-by"
PROVISIONERS = ("volume.beta.kubernetes.io/storage-provisioner", "volume.kubernetes.io/storage-provisioner")
MIGRATED_TO = "pv.kubernetes.io/migrated-to"
BUILT_IN = "kubernetes.io/"
HOST_PATH = "kubernetes.io/host-path"
IN_TREE_FINALIZER = "kubernetes.io/pv-controller"
EXTERNAL_FINALIZER = "external-provisioner.volume.kubernetes.io/finalizer"
DELETABLE = re.compile("/tmp/.+")
"""The host paths whose data the binder deletes itself."""


def find_driver(class_: Object) -> str:
    """Return who provisions the volumes of a class, or "" if nobody does (findProvisionablePlugin)."""
    provisioner: str = class_["provisioner"]
    if provisioner == HOST_PATH:
        return provisioner
    return DRIVERS.get(provisioner, "") if provisioner.startswith(BUILT_IN) else provisioner


def migrate_claim(claim: Object) -> Object:
    """Return a claim that names the driver which has replaced its provisioner (updateClaimMigrationAnnotations)."""
    annotations = claim["metadata"].get("annotations") or {}
    beta, stable = PROVISIONERS
    provisioner = annotations.get(stable, annotations.get(beta))
    return claim if provisioner is None else _name_driver(claim, provisioner)


def migrate_volume(volume: Object) -> Object:
    """Return a volume that names its driver, with the finalizer of whoever deletes it (modifyDeletionFinalizers)."""
    provisioner = (volume["metadata"].get("annotations") or {}).get(PROVISIONED_BY)
    if provisioner is None:
        return volume
    volume = _name_driver(volume, provisioner)
    if provisioner in DRIVERS:
        return remove_finalizer(volume, IN_TREE_FINALIZER)
    if not provisioner.startswith(BUILT_IN):
        return volume
    volume = remove_finalizer(volume, EXTERNAL_FINALIZER)
    if volume["spec"].get("persistentVolumeReclaimPolicy") != "Delete":
        return remove_finalizer(volume, IN_TREE_FINALIZER)
    finalizers = volume["metadata"].get("finalizers") or []
    return volume if IN_TREE_FINALIZER in finalizers else _set_metadata(volume, finalizers=[*finalizers, IN_TREE_FINALIZER])


def remove_finalizer(volume: Object, finalizer: str) -> Object:
    """Return a volume without a finalizer."""
    finalizers = volume["metadata"].get("finalizers") or []
    if finalizer not in finalizers:
        return volume
    return _set_metadata(volume, finalizers=[other for other in finalizers if other != finalizer])


def is_left_to_driver(volume: Object) -> bool:
    """Return whether the binder expects somebody else to delete a released volume (findDeletablePlugin)."""
    annotations = volume["metadata"].get("annotations") or {}
    if annotations.get(MIGRATED_TO):
        return True
    if provisioner := annotations.get(PROVISIONED_BY):
        return not provisioner.startswith(BUILT_IN)
    return MIGRATED_TO in annotations or "csi" in volume["spec"]


def can_delete(volume: Object) -> bool:
    """Return whether an in-tree plugin can delete the data of a volume. Only that of host paths is left."""
    provisioner = (volume["metadata"].get("annotations") or {}).get(PROVISIONED_BY) or HOST_PATH
    path = (volume["spec"].get("hostPath") or {}).get("path", "")
    return provisioner == HOST_PATH and DELETABLE.search(path) is not None


def _name_driver(value: Object, provisioner: str) -> Object:
    annotations = dict(value["metadata"]["annotations"])
    if provisioner in DRIVERS:
        annotations[MIGRATED_TO] = DRIVERS[provisioner]
    elif annotations.get(MIGRATED_TO):
        del annotations[MIGRATED_TO]
    return _set_metadata(value, annotations=annotations)


def _set_metadata(value: Object, **fields: object) -> Object:
    return value | {"metadata": value["metadata"] | fields}
