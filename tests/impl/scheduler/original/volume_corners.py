"""Random cases about all kinds of volumes, each with the profile of its scheduler."""

from tests.impl.scheduler import clusters
from tests.impl.scheduler.clusters import CLAIMS, LATE, ZONE, maybe, nothing, seldom, some
from tests.impl.scheduler.original.cases import TIMES

PLUGINS = ("VolumeRestrictions", "NodeVolumeLimits", "VolumeBinding", "VolumeZone")
BETA_ZONE = "failure-domain.beta.kubernetes.io/zone"
REGIONS = ("failure-domain.beta.kubernetes.io/region", "topology.kubernetes.io/region")
CSI_ZONES = ("topology.ebs.csi.aws.com/zone", "topology.gke.io/zone", "topology.cinder.csi.openstack.org/zone")
ZONES = ("eu-west-a", "eu-west-b")
DRIVER = "csi.example.com"
SOURCES = (
    ("awsElasticBlockStore", "volumeID", "kubernetes.io/aws-ebs", "ebs.csi.aws.com"),
    ("gcePersistentDisk", "pdName", "kubernetes.io/gce-pd", "pd.csi.storage.gke.io"),
    ("azureDisk", "diskURI", "kubernetes.io/azure-disk", "disk.csi.azure.com"),
    ("cinder", "volumeID", "kubernetes.io/cinder", "cinder.csi.openstack.org"),
    ("portworxVolume", "volumeID", "kubernetes.io/portworx-volume", "pxd.portworx.com"),
    ("vsphereVolume", "volumePath", "kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com"),
)
"""Each has the field that names a disk, its in-tree plugin, and the driver that has replaced that."""
COMPLETED = {"pv.kubernetes.io/bind-completed": "yes"}
SELECTED = {"volume.kubernetes.io/selected-node": "n1"}


def make_filtering(r):
    """Return a case with one kind of in-tree volumes. Often only one plugin is enabled, since the first hides the others."""
    source = r.choice(SOURCES)
    names = clusters.NODES[: r.randint(1, 2)]
    new = _make_pod(r, "new", source)
    pods = [_make_pod(r, f"p{number}", source, nodeName=r.choice(names)) for number in range(r.randint(0, 3))]
    cluster, other = (_make_storage(r, source) for _ in range(2))
    changes = [{"resource": "pods", "old": pod, "new": None} for pod in pods]
    for resource, values in cluster.items():
        before, after = r.choice([*zip(values, other[resource], strict=True)])
        old, changed = r.choice(((None, before), (before, None), (before, after)))
        changes.append({"resource": resource, "old": old, "new": changed})
    cluster |= {"nodes": [_make_node(r, name) for name in names], "pods": pods}
    disabled = r.sample(PLUGINS, r.choice((0, 3, 3)))
    profile = {"plugins": {"multiPoint": {"disabled": [{"name": name} for name in disabled]}}}
    if not disabled and seldom(r):
        cluster["persistentvolumeclaims"][-1]["metadata"]["ownerReferences"] = []
    return {"cluster": cluster, "pod": new, "changes": changes}, profile


def make_migration(r):
    """Return a case in which only the topology of a bound in-tree volume decides, and a driver stops reporting its capacity."""
    source = r.choice(SOURCES)
    volume = _make_volume(r, "v1", source)
    while source[0] not in volume["spec"]:
        volume = _make_volume(r, "v1", source)
    claim = {"metadata": {"name": "data", "namespace": "default", "annotations": COMPLETED}, "spec": {"volumeName": "v1"}}
    cluster = {
        "nodes": [_make_node(r, "n1")],
        "csinodes": [_make_csi_node(r, source[2], "other.example.com")],
        "persistentvolumeclaims": [claim],
        "persistentvolumes": [volume],
    }
    volumes = [{"persistentVolumeClaim": {"claimName": "data"}}, {"csi": {"driver": r.choice((DRIVER, source[3]))}}]
    old, new = ({"metadata": {"name": DRIVER}, "spec": {"storageCapacity": reports}} for reports in (True, False))
    changes = [{"resource": "csidrivers", "old": old, "new": new}]
    return {"cluster": cluster, "pod": clusters.pod(r, "new", nothing, lambda _: {"volumes": volumes}), "changes": changes}, {}


def _make_node(r, name):
    node = clusters.node(r, name, nothing)
    node["metadata"]["labels"].pop(ZONE, None)
    node["metadata"]["labels"] |= maybe(r, **dict.fromkeys((ZONE, BETA_ZONE, *REGIONS, *CSI_ZONES), ZONES))
    return node


def _make_pod(r, name, source, **spec):
    def make_volume(r):
        if r.randint(0, 1):
            return {"persistentVolumeClaim": {"claimName": r.choice((*CLAIMS, *CLAIMS, "absent"))}}
        access = {"readOnly": seldom(r)}
        inline = (
            {source[0]: {source[1]: r.choice(("vol-1", "aws://a/vol-1" if source is SOURCES[0] else "vol-2"))} | access},
            {"iscsi": {"iqn": "iqn.2026-01.com.example:disk"} | access},
            {"rbd": {"monitors": r.sample(("m1", "m2", "m3"), r.randint(1, 2)), "pool": "rbd", "image": "disk"} | access},
            {"csi": {"driver": DRIVER}},
        )
        return r.choices(inline, (3, 1, 3, 1))[0]

    volumes = [{"name": f"v{number}"} | volume for number, volume in enumerate(some(r, make_volume, 0, 3))]
    if seldom(r):
        volumes.append({"name": "scratch", "ephemeral": {"volumeClaimTemplate": {}}})
    pod = clusters.pod(r, name, nothing, lambda _: spec | {"volumes": volumes, "priority": r.choice((0, 10))})
    pod["metadata"]["uid"] = f"{pod['metadata']['namespace']}/{name}"
    return pod | {"status": {"startTime": TIMES[0]}}


def _make_storage(r, source):
    _, _, plugin, driver = source
    classes = [{"metadata": {"name": name}} | fields for name, fields in clusters.CLASSES.items()]
    for each in classes[1:3]:
        each["provisioner"] = r.choice((DRIVER, DRIVER, plugin))
        if seldom(r):
            each["allowedTopologies"] = [{"matchLabelExpressions": [{"key": ZONE, "values": [r.choice(ZONES)]}]}]
    sizes = maybe(r, capacity=("2Gi", "9Gi"), maximumVolumeSize=("1Gi",), nodeTopology=({}, {"matchLabels": {ZONE: ZONES[0]}}))
    attached = {"persistentVolumeName": r.choice(("v1", "v2", "gone"))} if r.randint(0, 3) else {"inlineVolumeSpec": {}}
    attachment = {"attacher": r.choice((DRIVER, driver)), "nodeName": "n1", "source": attached}
    return {
        "persistentvolumeclaims": [_make_claim(r, name) for name in (*CLAIMS, "new-scratch")],
        "persistentvolumes": [_make_volume(r, name, source) for name in ("v1", "v2", "v3")],
        "storageclasses": classes,
        "csinodes": [_make_csi_node(r, plugin, driver)],
        "csidrivers": [{"metadata": {"name": DRIVER}, "spec": {"storageCapacity": r.choice((True, False))}}],
        "csistoragecapacities": [{"metadata": {"name": "pool", "namespace": "default"}, "storageClassName": "tracked"} | sizes],
        "volumeattachments": [{"metadata": {"name": "attachment"}, "spec": attachment}],
    }


def _make_csi_node(r, plugin, driver):
    limits = [{"name": name, "nodeID": "n1", "allocatable": {"count": r.randint(0, 2)}} for name in (DRIVER, driver)]
    migrated = {"storage.alpha.kubernetes.io/migrated-plugins": "" if seldom(r) else plugin}
    metadata = {"name": "n1"} | ({} if seldom(r) else {"annotations": migrated})
    return {"metadata": metadata, "spec": {"drivers": limits}}


def _make_claim(r, name):
    claim = clusters.claim(r, name)
    claim["metadata"]["ownerReferences"] = [{"kind": "Pod", "name": "new", "uid": "default/new", "controller": True}]
    match r.randrange(25):
        case 0:
            claim["status"] = {"phase": "Lost"}
        case 1:
            claim["metadata"]["deletionTimestamp"] = TIMES[0]
        case 2:
            del claim["spec"]["storageClassName"]
        case 3:
            claim["metadata"].pop("annotations", None)
    return claim


def _make_volume(r, name, source):
    volume = clusters.volume(r, name)
    volume["metadata"]["labels"] = maybe(r, **{r.choice((ZONE, BETA_ZONE, *REGIONS)): (*ZONES, "__".join(ZONES))})
    if r.randint(0, 1):
        volume["spec"].pop("csi", None)
        volume["spec"][source[0]] = {source[1]: name}
    elif seldom(r):
        volume["metadata"]["labels"] = {ZONE: "a____b"}
    if r.randint(0, 1):
        volume["spec"] |= _require_labels(
            {key: r.choice(ZONES) for key in r.sample((ZONE, BETA_ZONE, *REGIONS), r.randint(1, 2))}
        )
    return volume


def _require_labels(labels):
    expressions = [{"key": key, "operator": "In", "values": [value]} for key, value in labels.items()]
    return {"nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": expressions}]}}}


def make_binding(r):
    """Return a case in which a volume, its claim and the node change while the scheduler waits for the claim to be bound."""
    node = clusters.node(r, "n1", nothing)
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": "late"}
    reference = {"name": "data", "namespace": "default", "uid": "data"}
    claim = {"metadata": reference | {"resourceVersion": "1"}, "spec": spec | {"resources": {"requests": {"storage": "1Gi"}}}}
    volume = {
        "metadata": {"name": "disk", "resourceVersion": "1"},
        "spec": spec | {"capacity": {"storage": "1Gi"}} | maybe(r, claimRef=(reference, reference | {"uid": ""})),
        "status": {"phase": "Available"},
    }
    existing = r.choice((volume, None))
    annotations = r.choice(({}, SELECTED, COMPLETED, SELECTED | COMPLETED, SELECTED | COMPLETED))
    bound_claim = _update(claim, {"volumeName": "disk"} if annotations else {}, annotations=annotations or None)
    affinity = _require_labels({ZONE: "elsewhere"}) if seldom(r) else {}
    bound_volume = _update(volume, {"claimRef": None if seldom(r) else reference} | affinity)
    changes = [
        {"resource": "persistentvolumeclaims", "old": claim, "new": None if seldom(r) else bound_claim},
        {"resource": "persistentvolumes", "old": existing, "new": None if existing and seldom(r) else bound_volume},
    ]
    meanwhile = [change for change in changes if not seldom(r)]
    if not r.randrange(10):
        meanwhile.append({"resource": "nodes", "old": node, "new": None})
    cluster = {
        "nodes": [node],
        "persistentvolumeclaims": [claim],
        "persistentvolumes": [existing] if existing else [],
        "storageclasses": [{"metadata": {"name": "late"}, "provisioner": DRIVER, "volumeBindingMode": LATE}],
    }
    pod = clusters.pod(r, "new", nothing, lambda _: {"volumes": [{"persistentVolumeClaim": {"claimName": "data"}}]})
    profile = {"pluginConfig": [{"name": "VolumeBinding", "args": {"bindTimeoutSeconds": 4}}]}
    return {"cluster": cluster, "pod": pod, "changes": [], "meanwhile": meanwhile}, profile


def _update(value, spec, **metadata):
    """Return a version that is later than the scheduler's own write."""
    return value | {"metadata": value["metadata"] | metadata | {"resourceVersion": "3"}, "spec": value["spec"] | spec}
