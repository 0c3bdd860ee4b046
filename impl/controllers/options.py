"""The options of kube-controller-manager that matter here, with its defaults. Periods are in seconds."""

from collections.abc import Callable
from datetime import tzinfo
from typing import NamedTuple

from kubeproof.impl.controllers.template_hash import Hashed, keep

TimeZones = Callable[[str], tzinfo]
"""Finds a time zone by its name. Raises KeyError."""


def no_time_zones(name: str) -> tzinfo:
    """For a machine without the files of time zones."""
    raise KeyError(name)


class Options(NamedTuple):
    """Each is named like its flag."""

    node_monitor_period: float = 5
    node_monitor_grace_period: float = 50
    node_startup_grace_period: float = 60
    node_eviction_rate: float = 0.1
    """Nodes of a zone that get a taint NoExecute, per second."""
    secondary_node_eviction_rate: float = 0.01
    unhealthy_zone_threshold: float = 0.55
    large_cluster_size_threshold: int = 50
    terminated_pod_gc_threshold: int = 12500
    pvclaimbinder_sync_period: float = 15
    resource_quota_sync_period: float = 300
    horizontal_pod_autoscaler_sync_period: float = 15
    max_endpoints_per_slice: int = 100
    allocate_node_cidrs: bool = False
    cluster_cidr: str = ""
    node_cidr_mask_size: int = 24
    root_ca: str = "The certificates with which clients verify the API server.\n"
    """The content of the file."""
    route_reconciliation_period: float = 10
    node_status_update_frequency: float = 300
    time_zones: TimeZones = no_time_zones
    """No flag: they are files of the machine."""
    hashed: Hashed = keep
    """No flag either: it is for clusters whose Runs hide values."""


DEFAULT = Options()
