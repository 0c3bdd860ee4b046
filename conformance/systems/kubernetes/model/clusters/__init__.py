"""The clusters that can be explored, by name."""

from kubeproof.conformance.systems.kubernetes.model.cluster import Clusters
from kubeproof.conformance.systems.kubernetes.model.clusters import (
    api_servers,
    controllers,
    decisions,
    endings,
    kubelets,
    nodes,
    rollout,
    scheduler,
    upgrade,
)

CLUSTERS: Clusters = {
    **api_servers.CLUSTERS,
    **controllers.CLUSTERS,
    **rollout.CLUSTERS,
    **nodes.CLUSTERS,
    **kubelets.CLUSTERS,
    **scheduler.CLUSTERS,
    **decisions.CLUSTERS,
    **upgrade.CLUSTERS,
    **endings.CLUSTERS,
}
