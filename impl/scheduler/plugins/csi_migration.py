"""In-tree volumes that CSI drivers have taken over, as the scheduler reads them (k8s.io/csi-translation-lib, plugins)."""

from typing import NamedTuple

from kubeproof.impl.scheduler.framework import ObjectInfo, Snapshot, remembered
from kubeproof.impl.scheduler.framework.infos import Object

MIGRATED_PLUGINS = "storage.alpha.kubernetes.io/migrated-plugins"
ZONE = "topology.kubernetes.io/zone"
BETA_ZONE = "failure-domain.beta.kubernetes.io/zone"
CURRENT_REGION = {"failure-domain.beta.kubernetes.io/region": "topology.kubernetes.io/region"}


class Migration(NamedTuple):
    """An in-tree plugin, and the driver that has replaced it."""

    source: str
    plugin: str
    driver: str
    id_field: str = ""
    """The field of the source that identifies a volume. Without one, its volumes count against no limit."""
    zone_label: str = ""
    """The driver's own label for the zone of a node, if the scheduler uses it."""

    def read_handle(self, sources: Object) -> str:
        """Return the driver's name for a volume. That of EBS may be given as aws://ZONE/ID."""
        handle: str = sources[self.source][self.id_field]
        return handle.rpartition("/")[2] if handle.startswith("aws://") else handle


PORTWORX = Migration("portworxVolume", "kubernetes.io/portworx-volume", "pxd.portworx.com", "volumeID")
MIGRATIONS = (
    Migration("awsElasticBlockStore", "kubernetes.io/aws-ebs", "ebs.csi.aws.com", "volumeID", "topology.ebs.csi.aws.com/zone"),
    Migration("azureDisk", "kubernetes.io/azure-disk", "disk.csi.azure.com", "diskURI"),
    Migration("azureFile", "kubernetes.io/azure-file", "file.csi.azure.com"),
    Migration("cinder", "kubernetes.io/cinder", "cinder.csi.openstack.org", "volumeID", "topology.cinder.csi.openstack.org/zone"),
    Migration("gcePersistentDisk", "kubernetes.io/gce-pd", "pd.csi.storage.gke.io", "pdName", "topology.gke.io/zone"),
    PORTWORX,
    Migration("vsphereVolume", "kubernetes.io/vsphere-volume", "csi.vsphere.vmware.com"),
)
DRIVERS = {migration.plugin: migration.driver for migration in MIGRATIONS}
_BY_SOURCE = {migration.source: migration for migration in MIGRATIONS}


def find_migration(sources: Object) -> Migration | None:
    """Return the migration for a volume of a pod, or for the spec of a PersistentVolume."""
    for name, value in sources.items():
        if name in _BY_SOURCE and value:
            return _BY_SOURCE[name]
    return None


def list_migrated_plugins(csi_node: ObjectInfo | None) -> list[str]:
    """Return the plugins that a kubelet leaves to drivers."""
    return csi_node.annotations.get(MIGRATED_PLUGINS, "").split(",") if csi_node else []


def translate_for_node(snapshot: Snapshot, volume: ObjectInfo, node: str) -> ObjectInfo:
    """Return a volume with the node affinity that applies to a node (tryTranslatePVToCSI)."""
    if translation := _translate(volume):
        plugin, translated = translation
        if plugin in list_migrated_plugins(snapshot.get("csinodes", node)):
            return translated
    return volume


@remembered
def _translate(volume: ObjectInfo) -> tuple[str, ObjectInfo] | None:
    """Require the driver's label for the zones in the affinity, or else in the labels (translateTopologyFromInTreeToCSI)."""
    migration = find_migration(volume.spec)
    if migration is None or not migration.zone_label:
        return None
    required = (volume.spec.get("nodeAffinity") or {}).get("required") or {}
    terms = [term.get("matchExpressions") or [] for term in required.get("nodeSelectorTerms") or [{}]]
    expressions = [expression for term in terms for expression in term]
    keys = {expression["key"] for expression in expressions}
    zone = next((label for labels in (keys, volume.labels) for label in (ZONE, BETA_ZONE) if label in labels), ZONE)
    with_values = {expression["key"] for expression in expressions if expression.get("values")}
    successors = {zone: migration.zone_label} | (CURRENT_REGION if zone == BETA_ZONE else {})
    renamed = {old: new for old, new in successors.items() if old in with_values}
    zones = [] if zone in renamed else [*filter(None, volume.labels.get(zone, "").split("__"))]
    if not (renamed or zones):
        return None
    added = [{"key": migration.zone_label, "operator": "In", "values": zones}] if zones else []
    translated = [
        {"matchExpressions": [each | {"key": renamed.get(each["key"], each["key"])} for each in term] + added} for term in terms
    ]
    spec = {**volume.spec, "nodeAffinity": {"required": {"nodeSelectorTerms": translated}}}
    return migration.plugin, ObjectInfo({**volume.object, "spec": spec})
