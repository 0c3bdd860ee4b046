"""A simulated cloud, and the controllers of the cloud-controller-manager, which connect it with a cluster."""

from kubeproof.impl.client.controller import Controller
from kubeproof.impl.cloud.bugs import AS_RELEASED, NO_BUGS, Bugs
from kubeproof.impl.cloud.cloud import Behaviour, Cloud
from kubeproof.impl.controllers.options import DEFAULT, Options

USER_AGENT = "cloud-controller-manager"


def cloud_controllers(cloud: Cloud, options: Options = DEFAULT, bugs: Bugs = AS_RELEASED) -> tuple[Controller, ...]:
    """All of them, to run in a ControllerManager. Without `cluster_cidr` there are no routes."""
    from kubeproof.impl.cloud import node_lifecycle, nodes, routes, services, volumes  # Most clusters have no cloud.

    period, cluster = options.route_reconciliation_period, options.cluster_cidr
    return (
        *nodes.controllers(cloud, options.node_status_update_frequency),
        node_lifecycle.controller(cloud, options.node_monitor_period, bugs),
        *services.controllers(cloud, bugs),
        *volumes.controllers(cloud),
        *([routes.controller(cloud, period, cluster, bugs)] if cluster else []),
    )


__all__ = ["NO_BUGS", "USER_AGENT", "Behaviour", "Bugs", "Cloud", "Options", "cloud_controllers"]
