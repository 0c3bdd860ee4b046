"""A simulated cloud, and the controllers of the cloud-controller-manager, which connect it with a cluster.

These are the known differences from Kubernetes and from real providers:

- Of the in-tree volumes, only PersistentVolumes of EBS, Azure Disk, Cinder and Portworx are attached, whatever a CSINode says.
  In a trace, a difference in attachments is therefore undecided.
- The attach-detach controller runs here, and not in kube-controller-manager. It has no flags, and writes no Events.
  Upstream misses the deletion of a pod that only a new list reveals, and so detaches its disks up to a minute later.
- There are no volume snapshots.
- An Ingress gets no address.
- The simulated cloud provider names a load balancer after the name of its Service, and not after the UID. So after a restart of
  the cloud controller manager, a new Service inherits the leaked load balancer of an earlier one with its name.
- That provider implements `InstancesV2`, never responds with `ImplementedElsewhere`, and has no routes to nodes' addresses
  (`EnableNodeAddresses`). It changes routes one after the other.
"""

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.cloud.bugs import AS_RELEASED, NO_BUGS, Bugs
from kubeproof.impl.cloud.cloud import Behaviour, Cloud
from kubeproof.impl.controllers.options import DEFAULT, Options

USER_AGENT = "cloud-controller-manager"


def cloud_controllers(cloud: Cloud, options: Options = DEFAULT, bugs: Bugs = AS_RELEASED) -> tuple[Controller, ...]:
    """All of them, to run in a ControllerManager. Without `cluster_cidr` there are no routes."""
    # Most clusters have no cloud.
    from kubeproof.impl.cloud import attach_detach, external_attacher, node_lifecycle, nodes, routes, services

    period, cluster = options.route_reconciliation_period, options.cluster_cidr
    return (
        *nodes.controllers(cloud, options.node_status_update_frequency),
        node_lifecycle.controller(cloud, options.node_monitor_period, bugs),
        *services.controllers(cloud, bugs),
        attach_detach.controller(),
        external_attacher.controller(cloud),
        *([routes.controller(cloud, period, cluster, bugs)] if cluster else []),
    )


__all__ = ["NO_BUGS", "USER_AGENT", "Behaviour", "Bugs", "Cloud", "Options", "cloud_controllers"]
