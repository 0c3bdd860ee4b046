"""The filters about volumes, each written from the documented facts."""

from tests.impl.scheduler.naive.filters import MAYBE, NEVER
from tests.impl.scheduler.naive.objects import amount, labels, matches_term, name, namespace, selects

ZONES = ("topology.kubernetes.io/zone", "topology.kubernetes.io/region")
BETA = {"failure-domain.beta.kubernetes.io/zone": ZONES[0], "failure-domain.beta.kubernetes.io/region": ZONES[1]}


def claim_names(pod):
    volumes = pod["spec"].get("volumes") or []
    return [each["persistentVolumeClaim"]["claimName"] for each in volumes if "persistentVolumeClaim" in each]


def claims_of(cluster, pod):
    return [cluster.find("persistentvolumeclaims", each, namespace(pod)) for each in claim_names(pod)]


def is_bound(claim):
    """D1."""
    annotations = claim["metadata"].get("annotations") or {}
    return bool(claim["spec"].get("volumeName")) and "pv.kubernetes.io/bind-completed" in annotations


def class_of(cluster, claim):
    return cluster.find("storageclasses", claim["spec"].get("storageClassName"))


def waits(cluster, claim):
    """Whether a claim is bound only when its pod has a node."""
    return (class_of(cluster, claim) or {}).get("volumeBindingMode") == "WaitForFirstConsumer"


def size(claim):
    return amount(claim["spec"]["resources"]["requests"]["storage"])


# ---- refusals for all nodes (D1)


def missing_claim(cluster, pod):
    """VolumeRestrictions."""
    for wanted, claim in zip(claim_names(pod), claims_of(cluster, pod), strict=True):
        if claim is None:
            return f'persistentvolumeclaim "{wanted}" not found'
    return None


def unusable_claim(cluster, pod):
    """VolumeBinding."""
    for wanted, claim in zip(claim_names(pod), claims_of(cluster, pod), strict=True):
        if claim is None:
            return f'persistentvolumeclaim "{wanted}" not found'
        if (claim.get("status") or {}).get("phase") == "Lost":
            return f'persistentvolumeclaim "{wanted}" bound to non-existent persistentvolume "{claim["spec"]["volumeName"]}"'
        if claim["metadata"].get("deletionTimestamp"):
            return f'persistentvolumeclaim "{wanted}" is being deleted'
    for claim in claims_of(cluster, pod):
        if not is_bound(claim) and (claim["spec"].get("volumeName") or not waits(cluster, claim)):
            return "pod has unbound immediate PersistentVolumeClaims"
    return None


def unknown_zone(cluster, pod):
    """VolumeZone."""
    for wanted, claim in zip(claim_names(pod), claims_of(cluster, pod), strict=True):
        if claim is None:
            return f'persistentvolumeclaim "{wanted}" not found'
        volume, storage_class = claim["spec"].get("volumeName"), claim["spec"].get("storageClassName")
        if volume and not cluster.find("persistentvolumes", volume):
            return f'persistentvolume "{volume}" not found'
        if not volume and not storage_class:
            return "PersistentVolumeClaim had no pv name and storageClass name"
        if not volume and not class_of(cluster, claim):
            return f'storageclass.storage.k8s.io "{storage_class}" not found'
        if not volume and not waits(cluster, claim):
            return "PersistentVolume had no name"
    return None


FOR_ALL_NODES = {"VolumeRestrictions": missing_claim, "VolumeBinding": unusable_claim, "VolumeZone": unknown_zone}


# ---- refusals of single nodes


def volume_restrictions(cluster, pod, node):
    """D7, D8."""

    def conflict(one, other):
        both = {kind: (one[kind], other[kind]) for kind in one if kind in other and kind != "name"}
        for kind, (a, b) in both.items():
            writes = not (a.get("readOnly") and b.get("readOnly"))
            match kind:
                case "gcePersistentDisk" if a["pdName"] == b["pdName"] and writes:
                    return True
                case "awsElasticBlockStore" if a["volumeID"] == b["volumeID"]:
                    return True
                case "iscsi" if a["iqn"] == b["iqn"] and writes:
                    return True
                case "rbd" if {*a["monitors"]} & {*b["monitors"]} and writes:
                    if (a.get("pool", "rbd"), a["image"]) == (b.get("pool", "rbd"), b["image"]):
                        return True
        return False

    volumes = pod["spec"].get("volumes") or []
    if any(conflict(one, other) for one in volumes for there in cluster.on(node) for other in there["spec"].get("volumes") or []):
        return MAYBE, ["node(s) had no available disk"]
    alone = [name(each) for each in claims_of(cluster, pod) if "ReadWriteOncePod" in each["spec"].get("accessModes", [])]
    if any(namespace(each) == namespace(pod) and {*alone} & {*claim_names(each)} for each in cluster.pods()):
        reason = "PersistentVolumeClaim with ReadWriteOncePod access mode already in-use by another pod"
        return MAYBE, [f"node(s) unavailable due to {reason}"]
    return None


def volume_limits(cluster, pod, node):
    """D9."""

    def attached(one):
        for claim in claims_of(cluster, one):
            volume = claim and cluster.find("persistentvolumes", claim["spec"].get("volumeName"))
            if volume:
                if "csi" in volume["spec"]:
                    yield volume["spec"]["csi"]["driver"], volume["spec"]["csi"]["volumeHandle"]
            elif claim and class_of(cluster, claim):
                yield class_of(cluster, claim)["provisioner"], (namespace(one), name(claim))

    if missing := missing_claim(cluster, pod):
        wanted = missing.split('"')[1]
        return NEVER, [f"looking up PVC {namespace(pod)}/{wanted}: {missing}"]
    old = {each for other in cluster.on(node) for each in attached(other)}
    new = {*attached(pod)} - old
    for driver in (cluster.find("csinodes", name(node)) or {"spec": {"drivers": []}})["spec"]["drivers"]:
        limit = (driver.get("allocatable") or {}).get("count")
        volumes = [[each for each in group if each[0] == driver["name"]] for group in (old, new)]
        if limit is not None and volumes[1] and len(volumes[0]) + len(volumes[1]) > limit:
            return MAYBE, ["node(s) exceed max volume count"]
    return None


def reaches(volume, node):
    """Whether a volume's node affinity matches the node."""
    required = (volume["spec"].get("nodeAffinity") or {}).get("required")
    return required is None or any(matches_term(term, node) for term in required["nodeSelectorTerms"])


def bound_problem(cluster, claims, node):
    """D2."""
    for claim in claims:
        volume = cluster.find("persistentvolumes", claim["spec"]["volumeName"])
        if volume is None:
            return "node(s) unavailable due to one or more pvc(s) bound to non-existent pv(s)"
        if not reaches(volume, node):
            return "node(s) didn't match PersistentVolume's node affinity"
    return None


def unbound_problem(cluster, claims, node):
    """D3 to D5."""
    nothing = "node(s) didn't find available persistent volumes to bind"

    def suits(volume, claim):
        spec = volume["spec"]
        return (
            (volume.get("status") or {}).get("phase") == "Available"
            and spec.get("storageClassName") == claim["spec"].get("storageClassName")
            and {*claim["spec"]["accessModes"]} <= {*spec["accessModes"]}
            and amount(spec["capacity"]["storage"]) >= size(claim)
            and reaches(volume, node)
        )

    selected = [(claim["metadata"].get("annotations") or {}).get("volume.kubernetes.io/selected-node") for claim in claims]
    if any(each not in (None, name(node)) for each in selected):
        return nothing
    to_provision, taken = [claim for claim, each in zip(claims, selected, strict=True) if each], []
    for claim in sorted([claim for claim, each in zip(claims, selected, strict=True) if not each], key=size):
        free = [each for each in cluster["persistentvolumes"] if each not in taken and suits(each, claim)]
        if free:
            taken.append(min(free, key=lambda each: amount(each["spec"]["capacity"]["storage"])))
        else:
            to_provision.append(claim)
    for claim in to_provision:
        storage_class = class_of(cluster, claim)
        if storage_class["provisioner"] == "kubernetes.io/no-provisioner" or not is_allowed(storage_class, node):
            return nothing
        if not has_capacity(cluster, storage_class, claim, node):
            return "node(s) did not have enough free storage"
    return None


def is_allowed(storage_class, node):
    """Whether the node is in the class' allowedTopologies."""
    allowed = storage_class.get("allowedTopologies") or []
    return not allowed or any(
        all(labels(node).get(each["key"]) in each["values"] for each in term["matchLabelExpressions"]) for term in allowed
    )


def has_capacity(cluster, storage_class, claim, node):
    """D5."""
    driver = cluster.find("csidrivers", storage_class["provisioner"])
    if not (driver and driver["spec"].get("storageCapacity")):
        return True
    return any(
        each["storageClassName"] == name(storage_class)
        and selects(each.get("nodeTopology"), labels(node))
        and amount(each.get("maximumVolumeSize") or each.get("capacity") or "-1") >= size(claim)
        for each in cluster["csistoragecapacities"]
    )


def volume_binding(cluster, pod, node):
    """D2 to D5."""
    claims = claims_of(cluster, pod)
    problems = [
        bound_problem(cluster, [each for each in claims if is_bound(each)], node),
        unbound_problem(cluster, [each for each in claims if not is_bound(each)], node),
    ]
    return (NEVER, [each for each in problems if each]) if any(problems) else None


def volume_zone(cluster, pod, node):
    """D6."""
    if not any(key in labels(node) for key in (*ZONES, *BETA)):
        return None
    for claim in claims_of(cluster, pod):
        volume = cluster.find("persistentvolumes", claim["spec"].get("volumeName"))
        for key, values in labels(volume).items() if volume else ():
            of_node = labels(node).get(key, labels(node).get(BETA.get(key)))
            if key in (*ZONES, *BETA) and of_node not in values.split("__"):
                return NEVER, ["node(s) had no available volume zone"]
    return None


FILTERS = {
    "VolumeRestrictions": volume_restrictions,
    "NodeVolumeLimits": volume_limits,
    "VolumeBinding": volume_binding,
    "VolumeZone": volume_zone,
}
