"""The plugins that Kubernetes enables by default."""

from collections.abc import Mapping

from kubeproof.impl.scheduler.framework import Plugin, Profile, Setting
from kubeproof.impl.scheduler.plugins.default_binder import DefaultBinder
from kubeproof.impl.scheduler.plugins.default_preemption import DefaultPreemption
from kubeproof.impl.scheduler.plugins.dynamic_resources import DynamicResources
from kubeproof.impl.scheduler.plugins.image_locality import ImageLocality
from kubeproof.impl.scheduler.plugins.inter_pod_affinity import InterPodAffinity
from kubeproof.impl.scheduler.plugins.node_affinity import NodeAffinity
from kubeproof.impl.scheduler.plugins.node_declared_features import NodeDeclaredFeatures
from kubeproof.impl.scheduler.plugins.node_name import NodeName
from kubeproof.impl.scheduler.plugins.node_ports import NodePorts
from kubeproof.impl.scheduler.plugins.node_resources_balanced_allocation import NodeResourcesBalancedAllocation
from kubeproof.impl.scheduler.plugins.node_resources_fit import NodeResourcesFit
from kubeproof.impl.scheduler.plugins.node_unschedulable import NodeUnschedulable
from kubeproof.impl.scheduler.plugins.node_volume_limits import NodeVolumeLimits
from kubeproof.impl.scheduler.plugins.pod_topology_spread import PodTopologySpread
from kubeproof.impl.scheduler.plugins.priority_sort import PrioritySort
from kubeproof.impl.scheduler.plugins.scheduling_gates import SchedulingGates
from kubeproof.impl.scheduler.plugins.taint_toleration import TaintToleration
from kubeproof.impl.scheduler.plugins.volume_binding import VolumeBinding
from kubeproof.impl.scheduler.plugins.volume_restrictions import VolumeRestrictions
from kubeproof.impl.scheduler.plugins.volume_zone import VolumeZone

_IN_ORDER: tuple[type[Plugin], ...] = (
    SchedulingGates,
    PrioritySort,
    NodeUnschedulable,
    NodeName,
    TaintToleration,
    NodeAffinity,
    NodePorts,
    NodeResourcesFit,
    VolumeRestrictions,
    NodeVolumeLimits,
    VolumeBinding,
    VolumeZone,
    PodTopologySpread,
    InterPodAffinity,
    DynamicResources,
    DefaultPreemption,
    NodeResourcesBalancedAllocation,
    ImageLocality,
    DefaultBinder,
    NodeDeclaredFeatures,
)
PLUGINS: Mapping[str, type[Plugin]] = {plugin.name: plugin for plugin in _IN_ORDER}
"""In the order in which they are called (apis/config/v1/default_plugins.go)."""
WEIGHTS = {
    "TaintToleration": 3,
    "NodeAffinity": 2,
    "NodeResourcesFit": 1,
    "PodTopologySpread": 2,
    "InterPodAffinity": 2,
    "NodeResourcesBalancedAllocation": 1,
    "ImageLocality": 1,
    "VolumeBinding": 1,
}
DEFAULT_PROFILE = Profile.of([plugin.configured(Setting()) for plugin in PLUGINS.values()], WEIGHTS)
