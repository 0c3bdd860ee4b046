"""The only volumes that the binder provisions itself: folders of its own machine, for clusters of one node.

See kubernetes, provisionClaimOperation in pkg/controller/volume/persistentvolume, and pkg/volume/hostpath.
"""

from kubeproof.impl.client.controller import Work, sent_unless_gone
from kubeproof.impl.client.requests import NODES, PERSISTENT_VOLUME_CLAIMS, PERSISTENT_VOLUMES, Object, create, get, replace
from kubeproof.impl.client.view import key_of
from kubeproof.impl.controllers.volume_plugins import HOST_PATH, IN_TREE_FINALIZER, PROVISIONED_BY
from kubeproof.impl.controllers.volumes import BY_CONTROLLER, SELECTED_NODE, refer_to_claim

ATTEMPTS = 5
"""The release waits ten seconds between these, and reads nothing anew."""


def provision_host_path(claim: Object, class_: Object, folder: str) -> Work:
    """Create the volume for a claim that names this provisioner. If that is impossible, let the scheduler try another node."""
    metadata = claim["metadata"]
    name = f"pvc-{metadata['uid']}"
    if (yield from sent_unless_gone(get(PERSISTENT_VOLUMES.path("", name)))) or class_.get("mountOptions"):
        return
    annotations = dict(metadata["annotations"])
    node = annotations.pop(SELECTED_NODE, None)
    if node is not None and not (node and (yield from sent_unless_gone(get(NODES.path("", node))))):
        return
    if claim["spec"].get("volumeMode") != "Block":
        for _ in range(ATTEMPTS):
            response = yield create(PERSISTENT_VOLUMES.path(""), _make_volume(name, claim, class_, folder))
            if response.code < 400 or response.code == 409:
                break
    elif node:
        unplaced = claim | {"metadata": metadata | {"annotations": annotations}}
        yield from sent_unless_gone(replace(PERSISTENT_VOLUME_CLAIMS.path(*key_of(claim)), unplaced))


def _make_volume(name: str, claim: Object, class_: Object, folder: str) -> Object:
    policy = class_["reclaimPolicy"]
    annotations = {"kubernetes.io/createdby": "hostpath-dynamic-provisioner", BY_CONTROLLER: "yes", PROVISIONED_BY: HOST_PATH}
    spec = {
        "accessModes": claim["spec"]["accessModes"],
        "capacity": {"storage": claim["spec"]["resources"]["requests"]["storage"]},
        "claimRef": refer_to_claim(claim),
        "hostPath": {"path": folder},
        "persistentVolumeReclaimPolicy": policy,
        "storageClassName": class_["metadata"]["name"],
    }
    finalizers = [IN_TREE_FINALIZER] if policy == "Delete" else []
    return {"metadata": {"name": name, "annotations": annotations, "finalizers": finalizers}, "spec": spec}
