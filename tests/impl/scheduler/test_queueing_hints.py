"""Changes that make a rejected pod worth retrying, as the plugin sees it that has rejected the pod."""

import pytest

from kubeproof.impl.scheduler.changes import may_help
from kubeproof.impl.scheduler.framework import Change, ObjectInfo, PodInfo
from kubeproof.impl.scheduler.plugins import DEFAULT_PROFILE
from tests.impl.scheduler.objects import HOSTNAME, REQUIRED, ZONE, node, pod, selecting

PLUGINS = {plugin.name: plugin for plugin in DEFAULT_PROFILE.filter}
TAINTED = {"taints": [{"key": "a", "effect": "NoSchedule"}]}
PORT = {"containers": [{"name": "main", "ports": [{"hostPort": 80}]}]}
DATA = {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]}


def near(app, kind="podAffinity"):
    return {"affinity": {kind: {REQUIRED: [{"topologyKey": HOSTNAME, "labelSelector": selecting(app)}]}}}


def on_ssd():
    terms = [{"matchExpressions": [{"key": "disk", "operator": "In", "values": ["ssd"]}]}]
    return {"affinity": {"nodeAffinity": {REQUIRED: {"nodeSelectorTerms": terms}}}}


def spread():
    constraint = {"topologyKey": ZONE, "maxSkew": 1, "whenUnsatisfiable": "DoNotSchedule", "labelSelector": selecting("web")}
    return {"topologySpreadConstraints": [constraint]}


def named(name, namespace="default", **fields):
    return {"metadata": {"name": name, "namespace": namespace}, **fields}


def csi_node(count):
    return named("a", spec={"drivers": [{"name": "disks", "allocatable": {"count": count}}]})


def volume_in(zone):
    return {"metadata": {"name": "disk", "labels": {ZONE: zone}}}


SSD, HDD = ({"labels": {"disk": disk}} for disk in ("ssd", "hdd"))
HELPS = [
    ("NodeUnschedulable", {}, "nodes", node("a", unschedulable=True), node("a")),
    ("TaintToleration", {}, "nodes", node("a", **TAINTED), node("a")),
    ("TaintToleration", {}, "nodes", None, node("a")),
    ("NodeAffinity", on_ssd(), "nodes", node("a", **HDD), node("a", **SSD)),
    ("NodePorts", PORT, "pods", pod("old", "a", **PORT), None),
    ("NodeResourcesFit", {}, "pods", pod("old", "a"), None),
    ("NodeResourcesFit", {}, "pods", pod("old", "a", cpu="2"), pod("old", "a")),
    ("NodeResourcesFit", {}, "nodes", node("a", cpu="500m"), node("a")),
    ("VolumeRestrictions", DATA, "pods", pod("old", "a", **DATA), None),
    ("NodeVolumeLimits", DATA, "pods", pod("old", "a", **DATA), None),
    ("VolumeBinding", DATA, "persistentvolumeclaims", None, named("data")),
    ("VolumeZone", DATA, "persistentvolumeclaims", named("data"), named("data", spec={"volumeName": "disk"})),
    ("PodTopologySpread", spread(), "pods", None, pod("other", "a", app="web")),
    ("PodTopologySpread", spread(), "nodes", node("a", "1"), node("a", "2")),
    ("InterPodAffinity", near("web"), "pods", None, pod("other", "a", app="web")),
    ("InterPodAffinity", near("web"), "nodes", None, node("a")),
    ("InterPodAffinity", near("web", "podAntiAffinity"), "pods", pod("other", "a", app="web"), None),
    ("InterPodAffinity", {}, "pods", pod("other", "a", **near("web", "podAntiAffinity")), None),
    ("NodePorts", PORT, "nodes", None, node("a")),
    ("NodeVolumeLimits", DATA, "csinodes", None, csi_node(0)),
    ("NodeVolumeLimits", DATA, "csinodes", csi_node(1), csi_node(2)),
    ("NodeVolumeLimits", DATA, "persistentvolumeclaims", None, named("data")),
    ("VolumeBinding", DATA, "nodes", None, node("a")),
    ("VolumeBinding", DATA, "nodes", node("a", "1"), node("a", "2")),
    ("VolumeBinding", DATA, "storageclasses", None, named("fast")),
    ("VolumeBinding", DATA, "storageclasses", named("fast", allowedTopologies=[{}]), named("fast")),
    ("VolumeBinding", DATA, "csistoragecapacities", None, named("pool")),
    ("VolumeBinding", DATA, "csistoragecapacities", named("pool", capacity="1"), named("pool", capacity="2")),
    ("VolumeRestrictions", DATA, "nodes", None, node("a")),
    ("VolumeRestrictions", DATA, "persistentvolumeclaims", None, named("data")),
    ("VolumeZone", DATA, "nodes", None, node("a")),
    ("VolumeZone", DATA, "nodes", node("a", "1"), node("a", "2")),
    ("VolumeZone", DATA, "storageclasses", None, named("fast", volumeBindingMode="WaitForFirstConsumer")),
    ("VolumeZone", DATA, "persistentvolumes", None, volume_in("1")),
    ("VolumeZone", DATA, "persistentvolumes", volume_in("1"), volume_in("2")),
]
DOES_NOT_HELP = [
    ("NodeVolumeLimits", DATA, "csinodes", csi_node(2), csi_node(2)),
    ("NodeVolumeLimits", DATA, "persistentvolumeclaims", None, named("other")),
    ("NodeVolumeLimits", DATA, "persistentvolumeclaims", None, named("data", "other")),
    ("VolumeBinding", DATA, "nodes", node("a"), node("a", cpu="9")),
    ("VolumeBinding", DATA, "storageclasses", named("fast"), named("fast", allowVolumeExpansion=True)),
    ("VolumeBinding", DATA, "csistoragecapacities", named("pool", capacity="2"), named("pool", capacity="2")),
    ("VolumeRestrictions", DATA, "persistentvolumeclaims", None, named("other")),
    ("VolumeRestrictions", DATA, "persistentvolumeclaims", None, named("data", "other")),
    ("VolumeZone", DATA, "nodes", node("a"), None),
    ("VolumeZone", DATA, "nodes", node("a"), node("a", cpu="9")),
    ("VolumeZone", DATA, "storageclasses", None, named("fast", volumeBindingMode="Immediate")),
    ("VolumeZone", DATA, "persistentvolumes", volume_in("1"), volume_in("1")),
    ("NodeVolumeLimits", DATA, "nodes", None, node("a")),  # its CSINode comes later
    ("NodeUnschedulable", {}, "nodes", node("a"), node("a", unschedulable=True)),
    ("TaintToleration", {}, "nodes", node("a", **TAINTED), node("a", cpu="9", **TAINTED)),
    ("NodeAffinity", on_ssd(), "nodes", None, node("a", **HDD)),
    ("NodeAffinity", on_ssd(), "pods", pod("old", "a"), None),
    ("NodePorts", PORT, "pods", pod("old", "a"), None),
    ("NodeResourcesFit", {}, "pods", pod("waiting"), None),
    ("NodeResourcesFit", {}, "pods", None, pod("other", "a")),
    ("NodeResourcesFit", {}, "nodes", node("a"), node("a", cpu="500m")),
    ("VolumeRestrictions", DATA, "pods", pod("old", "a", namespace="other", **DATA), None),
    ("NodeVolumeLimits", DATA, "pods", pod("old", "a"), None),
    ("VolumeBinding", DATA, "persistentvolumeclaims", None, named("other")),
    ("VolumeZone", DATA, "persistentvolumeclaims", None, named("data", "other")),
    ("PodTopologySpread", spread(), "pods", None, pod("other", "a", app="db")),
    ("PodTopologySpread", spread(), "nodes", node("a", "1"), node("a", "1", cpu="9")),
    ("InterPodAffinity", near("web"), "pods", None, pod("waiting", app="web")),
    ("InterPodAffinity", near("web"), "pods", pod("other", "a", app="web"), None),
]


STATUS = {"conditions": [{"type": "PodScheduled", "status": "False"}]}
OF_THE_POD_ITSELF = [
    ("TaintToleration", {"spec": {"tolerations": [{"operator": "Exists"}]}}, True),
    ("NodeUnschedulable", {"spec": {"tolerations": [{"operator": "Exists"}]}}, True),
    ("NodeUnschedulable", {"spec": {"tolerations": [{"key": "other"}]}}, False),
    ("NodeResourcesFit", {"spec": pod("new", cpu="1m")["spec"]}, True),
    ("NodeResourcesFit", {"spec": pod("new", cpu="9")["spec"]}, False),
    ("InterPodAffinity", {"metadata": {"name": "new", "namespace": "default", "labels": {"app": "db"}}}, True),
    *[(name, {"status": STATUS}, False) for name in PLUGINS if name not in ("NodeName", "DynamicResources", "PodTopologySpread")],
]


@pytest.mark.parametrize(("plugin", "change", "helps"), OF_THE_POD_ITSELF)
def test_hints_after_changes_of_the_pod_itself(plugin, change, helps):
    old = PodInfo(pod("new"))
    assert PLUGINS[plugin].queueing_hint(old, Change("pods", old, PodInfo({**old.object, **change}))) is helps


@pytest.mark.parametrize(
    ("plugin", "new", "resource", "old", "changed", "helps"),
    [(*each, True) for each in HELPS] + [(*each, False) for each in DOES_NOT_HELP],
)
def test_hints(plugin, new, resource, old, changed, helps):
    kind = PodInfo if resource == "pods" else ObjectInfo
    change = Change(resource, old and kind(old), changed and kind(changed))
    labels = {"app": "web"} if plugin == "InterPodAffinity" else {}
    rejected = PodInfo(pod("new", **new) | {"metadata": {"name": "new", "namespace": "default", "labels": labels}})
    assert PLUGINS[plugin].queueing_hint(rejected, change) is helps


def test_a_node_that_loses_a_taint_may_help_most_pods():
    """So pods are tried again when a new node becomes ready, also where their plugin expects nothing of it."""
    ready = Change("nodes", ObjectInfo(node("a", **TAINTED)), ObjectInfo(node("a")))
    other = Change("nodes", ObjectInfo(node("a")), ObjectInfo(node("a", **TAINTED)))
    rejected = PodInfo(pod("new"))
    assert may_help(PLUGINS["InterPodAffinity"], rejected, ready)
    assert may_help(PLUGINS["TaintToleration"], rejected, ready)
    assert not may_help(PLUGINS["TaintToleration"], rejected, other)
    assert not may_help(PLUGINS["InterPodAffinity"], rejected, Change("nodes", None, ObjectInfo(node("a"))))
