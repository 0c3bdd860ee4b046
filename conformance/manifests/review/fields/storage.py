"""The conditions under which a claim contradicts the assumption of `model/cluster/storage.py` that it gets a volume."""

from kubeproof.conformance.manifests.model.cluster.drivers import ALIBABA, AZURE, GOOGLE
from kubeproof.conformance.manifests.review.fields.rows import Use, unmodelled, violates
from kubeproof.conformance.manifests.review.ordering import awaits_unused, find_binding_mode
from kubeproof.conformance.manifests.review.risks import CONTAINERS_CREATED, Effect
from kubeproof.conformance.systems.kubernetes.inputs.applying.environment import IS_DEFAULT
from kubeproof.conformance.systems.kubernetes.inputs.applying.replicas import find_autoscalers
from kubeproof.conformance.systems.kubernetes.objects.references import Json, Ref
from kubeproof.impl.apiserver.quantities import parse
from kubeproof.impl.scheduler.plugins.volume_matching import NO_PROVISIONER

SINGLE_NODE = (*GOOGLE, *AZURE, *ALIBABA, "ebs.csi.aws.com", "kubernetes.io/aws-ebs", "rancher.io/local-path")
"""Provisioners whose file systems only one node can mount."""


def _find_class(use: Use, spec: Json) -> Json:
    found = use.version.by_ref.get(Ref("StorageClass", "", spec.get("storageClassName", "")))
    return found.value if found else {}


@unmodelled(effect=Effect.REMARK)
def needs_given_volume(use: Use) -> object:
    """No volume is provisioned for such a claim, and the input has no PersistentVolume."""
    spec = use.value
    is_static = spec.get("storageClassName") == "" or spec.get("selector")
    return is_static and not spec.get("volumeName") and not use.version.list_kind("PersistentVolume")


@unmodelled()
def mismatches_volume(use: Use) -> object:
    """The volume differs in class, size or modes, or is meant for another claim, so this one may never be bound."""
    volume = use.version.by_ref.get(Ref("PersistentVolume", "", use.value))
    if volume is None:
        return False
    classes = [found.value["metadata"] for found in use.version.list_kind("StorageClass")]
    default = next((own["name"] for own in classes if own.get("annotations", {}).get(IS_DEFAULT) == "true"), "")
    claim = {"storageClassName": default} | use.get_parent()  # Admission adds it even to a claim that names its volume.
    spec = volume.value["spec"]
    if reserved := spec.get("claimRef"):  # Nothing else is compared if both name each other (syncUnboundClaim).
        return use.ref.kind == "PersistentVolumeClaim" and (reserved.get("namespace"), reserved.get("name")) != use.ref[1:]
    rivals = [found for found in use.version.list_kind("PersistentVolumeClaim") if found.ref != use.ref]
    return (
        any(found.value["spec"].get("volumeName") == use.value for found in rivals)
        or any(claim.get(name, "") != spec.get(name, "") for name in ("storageClassName", "volumeMode"))
        or not {*claim["accessModes"]} <= {*spec["accessModes"]}
        or parse(claim["resources"]["requests"]["storage"]).nanos > parse(spec["capacity"]["storage"]).nanos
    )


@unmodelled()
def shares_single_disk(use: Use) -> object:
    """Its class provides disks for one node, and may refuse to provision a shared one."""
    spec = use.get_parent()
    if "ReadWriteMany" not in use.value or spec.get("volumeMode") == "Block" or spec.get("volumeName"):
        return False
    return _find_class(use, spec).get("provisioner") in SINGLE_NODE


@violates(CONTAINERS_CREATED, "use volumeDevices for a claim with volumeMode: Block, and volumeMounts for any other")
def mismatches_mode(use: Use) -> object:
    """The kubelet starts no container that mounts a block volume, or that takes a file system for a device."""
    claims = {claim["metadata"].get("name"): claim for claim in use.owner["spec"].get("volumeClaimTemplates", ())}
    for volume in use.pod.get("volumes", ()):
        name = volume.get("persistentVolumeClaim", {}).get("claimName", "")
        if found := use.version.by_ref.get(Ref("PersistentVolumeClaim", use.ref.namespace, name)):
            claims.setdefault(volume["name"], found.value)
    return use.value in claims and (claims[use.value]["spec"].get("volumeMode") == "Block") != ("volumeDevices" in use.keys)


@unmodelled(effect=Effect.REMARK)
def repeats_claim(use: Use) -> object:
    """An earlier volume of the pod has the same claim, and the kubelet may wait for ever to mount both."""
    return any(
        volume.get("persistentVolumeClaim", {}).get("claimName") == use.value for volume in use.pod["volumes"][: use.keys[-3]]
    )


@unmodelled(in_dumps=True)
def is_restricted(use: Use) -> object:
    """Its claims are taken to fit on every node and into every quota."""
    class_ = _find_class(use, use.value["volumeClaimTemplate"]["spec"])
    quotas = [found.value["spec"] for found in use.version.list_kind("ResourceQuota") if found.ref.namespace == use.ref.namespace]
    is_counted = any(
        name.endswith(("requests.storage", "persistentvolumeclaims")) for spec in quotas for name in spec.get("hard", ())
    )
    return is_counted or "allowedTopologies" in class_ or (class_ and class_["provisioner"] in NO_PROVISIONER)


@unmodelled(events=("scale",), in_dumps=True)
def deletes_claims(use: Use) -> object:
    """The search keeps the claims of a StatefulSet that is scaled down."""
    return use.value == "Delete" and use.ref in find_autoscalers(use.version.objects)


@unmodelled(events=("install",), effect=Effect.REMARK)
def is_awaited_early(use: Use) -> object:
    """The deployer waits until it is bound before it creates its pods, which never ends if its class is WaitForFirstConsumer."""
    claim = use.version.by_ref[use.ref]
    if claim.origin and claim.origin.lender:
        return False
    return find_binding_mode(claim, use.version) is None and awaits_unused(claim, use.version, use.deployer)
